/**
 * Gives each recorded request a name, and reads what relates it to other requests. A replay records again and picks its
 * pairs by name, so a name has nothing that differs between two recordings.
 */
import { attempt } from '../../../base/attempt.ts';
import { listScalars } from '../../../base/json.ts';
import { isSecret, listCredentials } from '../../../base/passwords.ts';
import type { HttpResponse } from '../../../cluster/access.ts';
import type { Position } from '../../../databases/change-log.ts';
import type { Change } from '../../../databases/change.ts';
import { toRoute } from '../../../databases/route.ts';
import type { Reading, TableUse } from '../../../history/external/statement.ts';
import { type InTable, isInserted, listTables } from '../../observation/state.ts';
import type { Noise } from '../../profile/noise.ts';
import {
  type Field,
  findGraphqlError,
  findOperation,
  listRequestFields,
  listResponseFields,
} from './contents.ts';
import type { Exchange } from './exchange.ts';
import { RequestNamer, type NamerOptions } from './namer.ts';

/** Older ids are forgotten. */
const IDS_MAX = 100_000;
/** A shorter secret is hidden only under its name, because it would match too much. */
const SECRET_MIN = 6;
export const ID_FIELD =
  /(?:^|[_-])(?:id|uuid|slug|key|code|sku|(?:user)?name|login|handle|email)$|[a-z](?:Id|ID)$/;
/** Without `name` and `key`, by which permissions and settings are looked up. Those are often named like routes. */
const KEY_COLUMN = /(?:id|slug|code|sku|username|login|handle|email)$/;
/** Such as `sendOTP`, `getURLById`, `sha256`, `3ds` and `v1beta2`. */
const IDENTIFIER = new RegExp(
  String.raw`^(?![a-f\d]{4,}$)(?:v?\d(?=[a-z]))?(?:[A-Z]?[a-z]{2,20}|[A-Z]{2,5}|$)` +
    String.raw`(?:\d?[A-Z]{0,5}(?:[A-Z][a-z]{2,15}|A[st]|By|I[dns]|M[ey]|O[fnr]|To|Up)){0,5}` +
    String.raw`(?:\d?[A-Z]{2,5}s?|[A-Z]?\d{1,3})?$`,
);

const EMPTY_RUN = { requests: [], outcomes: [], results: [], ids: [], sent: [] };

export interface RecordedRequest extends Omit<Exchange, 'response'> {
  readonly index: number;
  readonly name: string;
  /** See `RequestName`. */
  readonly variant: string;
  readonly start: Position;
  /** `unfinished`: it was too large, or lost its turn. */
  readonly outcome: 'ok' | 'refused' | 'failed' | 'unfinished';
  /** Whether it has written, or looks as if it might in another state. */
  readonly mayWrite: boolean;
  /** Whether it has succeeded and written. */
  readonly hasWritten: boolean;
  /** The tables that it has written to. */
  readonly tables: readonly InTable[];
  /** What it has written, without the values. */
  readonly effect: string;
  /** What its statements name. Unlike its changes, these also tell about a request that was refused. */
  readonly uses: readonly TableUse[];
  /** The ids in its path and its fields. */
  readonly sentIds: readonly string[];
  /** Those, and the ids in the rows that it has written. */
  readonly ids: ReadonlySet<string>;
  /** The credentials in its headers. */
  readonly user: string;
  /** The tokens and cookies that its response has handed out. */
  readonly grants: readonly Field[];
  /** The index of the latest request that has made an id or a token that this request sends, or -1. */
  readonly needs: number;
}

export const isUnfinishedWrite = ({ outcome, mayWrite }: RecordedRequest): boolean =>
  outcome === 'unfinished' && mayWrite;

export interface ReaderOptions extends NamerOptions {
  /** Knows the tables that change by themselves. */
  readonly noise: Noise;
  /**
   * Whether each test ends a segment. Only then is a plain word an id in all paths once a statement looks it up. The
   * regressions of `--record` have such words in their names.
   */
  readonly isCutByTests?: boolean;
}

export class RequestReader {
  readonly secrets: Set<string>;
  /** Each id, with the index of the request for which the application has made it up, or -1. */
  readonly #ids = new Map<string, number>();
  readonly #options: ReaderOptions;
  #namer: RequestNamer;
  #count = 0;

  constructor(options: ReaderOptions, secrets = new Set<string>()) {
    this.#options = options;
    this.#namer = new RequestNamer(options, '');
    this.secrets = secrets;
  }

  read(
    { request, response, ...rest }: Exchange,
    start: Position,
    changes: readonly Change[],
    begunMs = Date.now(),
    readings: readonly Reading[] = [],
  ): RecordedRequest {
    const span = [begunMs, Date.now()] as const;
    const index = this.#count++;
    const operation = findOperation(request);
    const isRead = operation ? !operation.isMutation : ['GET', 'HEAD', 'OPTIONS'].includes(request.method);
    // The judge must see an effect. It sees none in the touch of a session, or in a table that changes by itself.
    const writes = [...Map.groupBy(changes, ({ table }) => table).values()]
      .filter((rows) => this.#options.noise.hasEffect({ ...EMPTY_RUN, span, changes: rows }))
      .flat();

    const segments = request.path.split('?', 1)[0].split('/');
    const decoded = segments.map(decode);
    const fields = listRequestFields(request);
    const credentials = Object.entries(request.headers).flatMap(listCredentials);
    const values = [...decoded, ...fields.map(([, value]) => value)];
    const sent = new Set([...values, ...credentials]);
    const needs = [...sent].reduce((latest, value) => Math.max(latest, this.#ids.get(value) ?? -1), -1);
    for (const word of credentials) this.secrets.add(word);
    for (const field of fields) this.#learnSecret(field);
    const grants = response === undefined ? [] : this.#learnFromResponse(response);
    const written = writes.flatMap((change) => this.#learnFromRow(change, index, sent));
    this.#learnFromLookups(readings, decoded);
    const sentIds = values.filter((value) => this.#ids.has(value));

    const route = segments.map((segment, at) => (this.#isId(decoded[at]) ? ':id' : segment));
    const outcome = classify(response, operation !== undefined);
    return {
      ...rest,
      index,
      ...this.#namer.name({
        method: request.method,
        operation: operation?.name,
        route,
        values: decoded,
        readings,
        writes: outcome === 'ok' ? writes : [],
      }),
      request,
      start,
      outcome,
      mayWrite: !isRead || writes.length > 0,
      hasWritten: outcome === 'ok' && writes.length > 0,
      tables: listTables(writes).map(({ service, table }) => ({ service, table })),
      effect: [...new Set(writes.map(describeEffect))].sort().join(),
      uses: readings.flatMap(({ tables = [] }) => tables),
      sentIds,
      ids: new Set([...sentIds, ...written]),
      user: credentials.join(),
      grants,
      needs,
    };
  }

  enterFile(file: string): void {
    this.#ids.clear();
    this.#namer = new RequestNamer(this.#options, file);
  }

  #isId(value: string): boolean {
    return this.#ids.has(value) || this.secrets.has(value) || !mayBeName(value);
  }

  /** Rows that the tests have inserted themselves show only when a request looks for them. */
  #learnFromLookups(readings: readonly Reading[], segments: readonly string[]): void {
    const lookups = readings.filter(({ tables = [] }) => tables.every(([action]) => action !== 'insert'));
    const picked = lookups.flatMap(({ picks }) => Object.entries({ ...picks }));
    const keys = picked.flatMap(([column, values]) => (KEY_COLUMN.test(column) ? values : []));
    for (const key of keys.filter((value) => segments.includes(value)))
      if (this.#options.isCutByTests === true || toRoute(key) !== key) this.#learnId(key, -1);
  }

  /** Returns its secrets. A cookie goes by its own name. */
  #learnFromResponse(response: HttpResponse): Field[] {
    const grants: Field[] = [];
    for (const [name, value] of Object.entries(response.headers))
      for (const text of [value ?? []].flat()) {
        const header: Field = name === 'set-cookie' ? ['cookie', text.split(';', 1)[0]] : [name, text];
        const words = listCredentials(header);
        for (const word of words) this.secrets.add(word);
        if (words.length > 0) grants.push([name === 'set-cookie' ? text.split('=', 1)[0] : name, words[0]]);
      }
    for (const field of listResponseFields(response)) {
      if (this.#learnSecret(field)) grants.push(field);
      if (ID_FIELD.test(field[0])) this.#learnId(field[1], -1);
    }
    return grants;
  }

  /** Returns the ids in the row. */
  #learnFromRow(change: Change, index: number, sent: ReadonlySet<string>): string[] {
    return listScalars(change.after ?? change.before).flatMap(([column, value]) => {
      const identifies = this.#learnSecret([column, value]) || change.key.includes(column);
      const isMadeUp = isInserted(change) && !sent.has(value);
      if (identifies) this.#learnId(value, isMadeUp ? index : -1);
      else if (ID_FIELD.test(column)) this.#learnId(value, -1);
      else return [];
      return [value];
    });
  }

  #learnId(value: string, madeBy: number): void {
    // The response has shown a new id just before its row.
    if (value !== '' && (this.#ids.get(value) ?? -1) === -1) this.#ids.set(value, madeBy);
    if (this.#ids.size > IDS_MAX) this.#ids.delete(this.#ids.keys().next().value as string);
  }

  #learnSecret([name, value]: Field): boolean {
    if (value.length < SECRET_MIN || !isSecret(name, value)) return false;
    this.secrets.add(value);
    return true;
  }
}

/** No data has a token that is only hashed, or the id of a missing row. Only their looks tell them from names. */
function mayBeName(segment: string): boolean {
  return toRoute(segment) === segment || segment.split(/[-_.:$]/).every((part) => IDENTIFIER.test(part));
}

export function classify(response: HttpResponse | undefined, isGraphql: boolean): RecordedRequest['outcome'] {
  if (response === undefined) return 'unfinished';
  if (isGraphql && findGraphqlError(response) !== undefined) return 'refused';
  return response.status < 400 ? 'ok' : response.status < 500 ? 'refused' : 'failed';
}

function describeEffect({ table, before, after }: Change): string {
  if (before === null) return `insert ${table}`;
  if (after === null) return `delete ${table}`;
  const differs = (column: string): boolean =>
    JSON.stringify(before[column]) !== JSON.stringify(after[column]);
  return `update ${table} ${Object.keys(after).filter(differs).join(' ')}`;
}

function decode(segment: string): string {
  return attempt(() => decodeURIComponent(segment)) ?? segment;
}
