/**
 * Analyses each request that recorder.ts records. It gives the request a name, such as `POST /orders/:id/pay`, and
 * extracts what relates the request to other requests: its ids, its user and its tables. states.ts picks the pairs to
 * race from these facts.
 *
 * A replay records again and selects its pairs by name, so a name must contain nothing that differs between recordings.
 * The reader therefore remembers the ids and secrets that it sees in rows, responses and statements, and replaces them
 * by `:id` in paths.
 */
import { attempt } from '../../../base/attempt.ts';
import { listScalars } from '../../../base/json.ts';
import { isSecret, listCredentials } from '../../../base/passwords.ts';
import type { HttpResponse } from '../../../cluster/access.ts';
import type { Position } from '../../../external/change-log.ts';
import type { Change } from '../../../databases/change.ts';
import type { Reading, TableUse } from '../../../history/external/statement.ts';
import { type TableRef, isInserted, listTables } from '../../observation/state.ts';
import type { Noise } from '../../profile/noise.ts';
import {
  type Field,
  findGraphqlError,
  findGraphqlOperation,
  listRequestFields,
  listResponseFields,
} from './contents.ts';
import type { Exchange } from './exchange.ts';
import { type NamerOptions, RequestNamer, isLookup } from './namer.ts';
import { isPlainWords, looksHandwritten } from './route-words.ts';

/** Limits the memory of a long recording. Beyond this number, the oldest ids are forgotten. */
const KNOWN_IDS_MAX = 100_000;
/** Reports hide a known secret wherever it appears. A shorter value would match too many harmless texts. */
const SECRET_LENGTH_MIN = 6;
/** Matches the name of a field or a column that identifies something, such as `id`, `user_name` or `orderId`. */
export const ID_FIELD =
  /(?:^|[_-])(?:id|uuid|slug|key|code|sku|(?:user)?name|login|handle|email)$|[a-z](?:Id|ID)$/;
/**
 * Matches a column by which a statement looks up a row's id. `name` and `key` are missing, because permissions and
 * settings are looked up by those columns, and are often named like routes.
 */
const LOOKUP_COLUMN = /(?:id|slug|code|sku|username|login|handle|email)$/;
const READING_METHODS = ['GET', 'HEAD', 'OPTIONS'];
/** Stands for the index of a request where there is no such request. It is lower than any index. */
const NO_REQUEST = -1;

export interface RecordedRequest extends Omit<Exchange, 'response'> {
  /** The number of requests that were recorded before this request. */
  readonly index: number;
  readonly name: string;
  /** Separates requests that have one name, but may be different routes. See `RequestName.variant`. */
  readonly variant: string;
  /** The position of the databases' change log just before the request. */
  readonly start: Position;
  /** `unfinished` means that no response was recorded, because the request was too large or too slow. */
  readonly outcome: 'ok' | 'refused' | 'failed' | 'unfinished';
  /** Whether the request has changed data, or is of a type that might on other data, such as a POST. */
  readonly mayWrite: boolean;
  /** Whether the request has succeeded and has changed data. */
  readonly hasWritten: boolean;
  /** The tables that the request has changed. */
  readonly tables: readonly TableRef[];
  /** Summarises the changes without their values, such as `insert payment,update orders status`. */
  readonly effect: string;
  /** The tables that the request's statements name. Unlike `tables`, this also tells about a refused request. */
  readonly uses: readonly TableUse[];
  /** The known ids in the request's path, query and body. */
  readonly sentIds: readonly string[];
  /** `sentIds`, and the ids in the rows that the request has changed. */
  readonly ids: ReadonlySet<string>;
  /** The credentials in the request's headers, which identify its user. Empty for an anonymous request. */
  readonly user: string;
  /** The tokens and cookies that the response has issued. */
  readonly grants: readonly Field[];
  /** The index of the latest request that has created an id or a token that this request sends, or -1 if none has. */
  readonly dependsOnIndex: number;
}

export const isUnfinishedWrite = ({ outcome, mayWrite }: RecordedRequest): boolean =>
  outcome === 'unfinished' && mayWrite;

export interface ReaderOptions extends NamerOptions {
  /** Tells real changes from changes that are not compared, such as a worker's heartbeat. */
  readonly noise: Noise;
  /**
   * Whether the recording runs inside the user's tests, and is raced after each test. Only then does an ordinary word
   * count as an id once a statement looks it up. Users' regressions from `--record` have such words in their names.
   */
  readonly isCutByTests?: boolean;
}

export class RequestReader {
  /** The cookies, tokens and passwords that the reader has seen. */
  readonly secrets: Set<string>;
  /** Maps each known id to the index of the request for which the application has generated it, or to `NO_REQUEST`. */
  readonly #creatorsById = new Map<string, number>();
  readonly #options: ReaderOptions;
  #namer: RequestNamer;
  #requestCount = 0;

  constructor(options: ReaderOptions, secrets = new Set<string>()) {
    this.#options = options;
    this.#namer = new RequestNamer(options, '');
    this.secrets = secrets;
  }

  /**
   * Call this for each request in order, as soon as the request's work is over.
   *
   * @param changes what has changed in the databases since `start`
   * @param begunMs when the request was sent, by `Date.now()`
   * @param readings the request's parsed statements
   */
  read(
    { request, response, ...exchangeExtras }: Exchange,
    start: Position,
    changes: readonly Change[],
    begunMs = Date.now(),
    readings: readonly Reading[] = [],
  ): RecordedRequest {
    const index = this.#requestCount++;
    const writes = this.#dropNoise(changes, begunMs);
    const encodedParts = request.path.split('?', 1)[0].split('/');
    const pathParts = encodedParts.map(decodePathPart);
    const fields = listRequestFields(request);
    const credentials = Object.entries(request.headers).flatMap(listCredentials);
    const values = [...pathParts, ...fields.map(([, value]) => value)];
    const sentValues = new Set([...values, ...credentials]);
    const dependsOnIndex = this.#findLatestCreator(sentValues);

    // The request's own ids and secrets are learned first, because they may be in its own path.
    for (const credential of credentials) this.secrets.add(credential);
    for (const field of fields) this.#learnSecret(field);
    const grants = response === undefined ? [] : this.#learnFromResponse(response);
    const writtenIds = writes.flatMap((change) => this.#learnFromRow(change, index, sentValues));
    this.#learnFromLookups(readings, pathParts);
    const sentIds = values.filter((value) => this.#creatorsById.has(value));

    const operation = findGraphqlOperation(request);
    const isReadingRequest = operation ? !operation.isMutation : READING_METHODS.includes(request.method);
    const outcome = classifyResponse(response, operation !== undefined);
    const { name, variant } = this.#namer.name({
      method: request.method,
      operation: operation?.name,
      routeParts: encodedParts.map((part, partIndex) => (this.#isId(pathParts[partIndex]) ? ':id' : part)),
      pathParts,
      readings,
      writes: outcome === 'ok' ? writes : [],
    });
    return {
      ...exchangeExtras,
      index,
      name,
      variant,
      request,
      start,
      outcome,
      mayWrite: !isReadingRequest || writes.length > 0,
      hasWritten: outcome === 'ok' && writes.length > 0,
      tables: listTables(writes).map(({ service, table }) => ({ service, table })),
      effect: [...new Set(writes.map(summarizeChange))].sort().join(),
      uses: readings.flatMap(({ tables = [] }) => tables),
      sentIds,
      ids: new Set([...sentIds, ...writtenIds]),
      user: credentials.join(),
      grants,
      dependsOnIndex,
    };
  }

  /** Forgets the ids from other test files, but not their secrets. */
  enterFile(file: string): void {
    this.#creatorsById.clear();
    this.#namer = new RequestNamer(this.#options, file);
  }

  /** Drops the tables whose changes no comparison would see, such as the time of a session's last use. */
  #dropNoise(changes: readonly Change[], begunMs: number): Change[] {
    // `hasEffect` takes a whole run. Of that run, only the changes and the time span matter here.
    const span = [begunMs, Date.now()] as const;
    const run = { requests: [], outcomes: [], results: [], ids: [], sent: [], span };
    return [...Map.groupBy(changes, ({ table }) => table).values()]
      .filter((tableChanges) => this.#options.noise.hasEffect({ ...run, changes: tableChanges }))
      .flat();
  }

  #findCreator(id: string): number {
    return this.#creatorsById.get(id) ?? NO_REQUEST;
  }

  #findLatestCreator(values: ReadonlySet<string>): number {
    return [...values].reduce((latest, value) => Math.max(latest, this.#findCreator(value)), NO_REQUEST);
  }

  #isId(pathPart: string): boolean {
    const isKnown = this.#creatorsById.has(pathPart) || this.secrets.has(pathPart);
    return isKnown || !looksHandwritten(pathPart);
  }

  /** Learns the ids of rows that the tests have inserted directly. Such an id shows only when a request looks it up. */
  #learnFromLookups(readings: readonly Reading[], pathParts: readonly string[]): void {
    const conditions = readings.filter(isLookup).flatMap(({ picks }) => Object.entries({ ...picks }));
    const keys = conditions.flatMap(([column, values]) => (LOOKUP_COLUMN.test(column) ? values : []));
    for (const key of keys.filter((value) => pathParts.includes(value)))
      if (this.#options.isCutByTests === true || !isPlainWords(key)) this.#learnId(key, NO_REQUEST);
  }

  /** Learns the ids and the secrets in a response, and returns the secrets. */
  #learnFromResponse(response: HttpResponse): Field[] {
    const grants: Field[] = [];
    for (const [name, values] of Object.entries(response.headers))
      for (const value of [values ?? []].flat()) grants.push(...this.#learnFromHeader(name, value));
    for (const field of listResponseFields(response)) {
      const [name, value] = field;
      if (this.#learnSecret(field)) grants.push(field);
      if (ID_FIELD.test(name)) this.#learnId(value, NO_REQUEST);
    }
    return grants;
  }

  /** Returns the secret in a response's header, if it has one. A cookie is returned under the name of the cookie. */
  #learnFromHeader(name: string, value: string): Field[] {
    // `Set-Cookie: session=abc; HttpOnly` is read as the header that the client will send: `Cookie: session=abc`.
    const isCookie = name === 'set-cookie';
    const credentials = listCredentials(isCookie ? ['cookie', value.split(';', 1)[0]] : [name, value]);
    for (const credential of credentials) this.secrets.add(credential);
    if (credentials.length === 0) return [];
    const grantName = isCookie ? value.split('=', 1)[0] : name;
    return [[grantName, credentials[0]]];
  }

  /** Learns the ids and the secrets in a row that the request has changed, and returns both. */
  #learnFromRow(change: Change, requestIndex: number, sentValues: ReadonlySet<string>): string[] {
    const ids: string[] = [];
    for (const [column, value] of listScalars(change.after ?? change.before)) {
      const identifiesRow = this.#learnSecret([column, value]) || change.key.includes(column);
      if (!identifiesRow && !ID_FIELD.test(column)) continue;
      // The application has generated a value if it is in a new row, and the client has not sent it.
      const isGenerated = isInserted(change) && !sentValues.has(value);
      this.#learnId(value, identifiesRow && isGenerated ? requestIndex : NO_REQUEST);
      ids.push(value);
    }
    return ids;
  }

  #learnId(id: string, creatorIndex: number): void {
    const ids = this.#creatorsById;
    // A new id is first seen in the response, without a creator, and then in its row. A known creator is kept.
    if (id !== '' && this.#findCreator(id) === NO_REQUEST) ids.set(id, creatorIndex);
    if (ids.size > KNOWN_IDS_MAX) {
      const [oldestId] = ids.keys();
      ids.delete(oldestId);
    }
  }

  /** Remembers the field's value if it is a secret, and returns whether it is. */
  #learnSecret([name, value]: Field): boolean {
    if (value.length < SECRET_LENGTH_MIN || !isSecret(name, value)) return false;
    this.secrets.add(value);
    return true;
  }
}

/** A 4xx status or an error of GraphQL is a refusal, and a 5xx status is a failure. */
export function classifyResponse(
  response: HttpResponse | undefined,
  isGraphql: boolean,
): RecordedRequest['outcome'] {
  if (response === undefined) return 'unfinished';
  if (isGraphql && findGraphqlError(response) !== undefined) return 'refused';
  if (response.status < 400) return 'ok';
  return response.status < 500 ? 'refused' : 'failed';
}

function summarizeChange({ table, before, after }: Change): string {
  if (before === null) return `insert ${table}`;
  if (after === null) return `delete ${table}`;
  const hasChanged = (column: string): boolean =>
    JSON.stringify(before[column]) !== JSON.stringify(after[column]);
  return `update ${table} ${Object.keys(after).filter(hasChanged).join(' ')}`;
}

/** Returns the part unchanged if its percent-encoding is invalid. */
function decodePathPart(part: string): string {
  return attempt(() => decodeURIComponent(part)) ?? part;
}
