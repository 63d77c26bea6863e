/**
 * Gives each recorded request a name, such as `POST /orders/:id/pay`, and extracts what relates it to other requests:
 * its ids, its user and its tables. A replay records again and selects its pairs by name, so ids and secrets, which
 * differ between recordings, are replaced by `:id`.
 */
import { attempt } from '../../../base/attempt.ts';
import { listCredentials } from '../../../base/passwords.ts';
import type { HttpResponse } from '../../../cluster/access.ts';
import type { Position } from '../../../external/change-log.ts';
import type { Change } from '../../../databases/change.ts';
import type { Reading, TableUse } from '../../../history/external/statement.ts';
import { type TableRef, listTables } from '../../observation/state.ts';
import type { Noise } from '../../profile/noise.ts';
import { type Field, findGraphqlError, findGraphqlOperation, listRequestFields } from './contents.ts';
import { type Exchange, READING_METHODS, type SentRequest } from './exchange.ts';
import { KnownValues } from './known-values.ts';
import { type NamerOptions, RequestNamer } from './namer.ts';
import { looksHandwritten } from './route-words.ts';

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
  readonly tables: readonly TableRef[];
  /** Summarises the changes without their values, such as `insert payment,update orders status`. */
  readonly effect: string;
  /** The tables that the request's statements name, each with its action. A refused request has them too. */
  readonly uses: readonly TableUse[];
  /** The known ids in the request's path, query and body. */
  readonly sentIds: readonly string[];
  /** `sentIds`, and the ids in the rows that the request has changed. */
  readonly ids: ReadonlySet<string>;
  /** The credentials in the request's headers, which identify its user. Empty for an anonymous request. */
  readonly user: string;
  /** The tokens and cookies that the response has issued. */
  readonly grants: readonly Field[];
  /** The index of the latest request that has created an id or a token that this request sends, if there is one. */
  readonly dependsOnIndex: number | undefined;
}

export interface ReaderOptions extends NamerOptions {
  /** Tells real changes from changes that are not compared, such as a worker's heartbeat. */
  readonly noise: Noise;
}

interface RequestValues {
  /** The parts of the path between its slashes, as they were sent. */
  readonly encodedParts: readonly string[];
  /** The same parts without percent-encoding. */
  readonly pathParts: readonly string[];
  /** The fields of the query and of the body. */
  readonly fields: readonly Field[];
  /** The secrets in the headers. */
  readonly credentials: readonly string[];
  /** `pathParts`, and the values of `fields`. */
  readonly plainValues: readonly string[];
}

export class RequestReader {
  readonly #known: KnownValues;
  readonly #options: ReaderOptions;
  #namer: RequestNamer;
  #requestCount = 0;

  /** @param secrets gets the cookies, tokens and passwords that the reader sees */
  constructor(options: ReaderOptions, secrets = new Set<string>()) {
    this.#options = options;
    this.#namer = new RequestNamer(options, '');
    this.#known = new KnownValues(secrets);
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
    const { encodedParts, pathParts, fields, credentials, plainValues } = parseValues(request);
    const sentValues = new Set([...plainValues, ...credentials]);
    const known = this.#known;
    const dependsOnIndex = known.findLatestCreator(sentValues);
    // The request's own ids and secrets are learned before it is named, because they may be in its own path.
    known.learnFromRequest(credentials, fields);
    const grants = response === undefined ? [] : known.learnFromResponse(response);
    const writtenIds = writes.flatMap((change) => known.learnFromRow(change, index, sentValues));
    known.learnFromLookups(readings, pathParts);
    const sentIds = plainValues.filter((value) => known.isId(value));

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
    this.#known.forgetIds();
    this.#namer = new RequestNamer(this.#options, file);
  }

  /** Drops the tables whose changes no comparison would see, such as the time of a session's last use. */
  #dropNoise(changes: readonly Change[], begunMs: number): Change[] {
    // `hasEffect` takes the observation of a whole trial, but needs only its changes and its time span here.
    const span = [begunMs, Date.now()] as const;
    const observation = { requests: [], outcomes: [], results: [], ids: [], sent: [], span };
    return [...Map.groupBy(changes, ({ table }) => table).values()]
      .filter((tableChanges) => this.#options.noise.hasEffect({ ...observation, changes: tableChanges }))
      .flat();
  }

  #isId(pathPart: string): boolean {
    const isKnown = this.#known.isId(pathPart) || this.#known.isSecret(pathPart);
    return isKnown || !looksHandwritten(pathPart);
  }
}

function parseValues(request: SentRequest): RequestValues {
  const [pathWithoutQuery] = request.path.split('?', 1);
  const encodedParts = pathWithoutQuery.split('/');
  const pathParts = encodedParts.map(decodePathPart);
  const fields = listRequestFields(request);
  const credentials = Object.entries(request.headers).flatMap(listCredentials);
  const plainValues = [...pathParts, ...fields.map(([, value]) => value)];
  return { encodedParts, pathParts, fields, credentials, plainValues };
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
