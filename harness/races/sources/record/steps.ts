/**
 * Turns each exchange into a *step*: a request with a name, and with what relates it to others. A replay records again
 * and picks its pairs by name, so a name has nothing that differs between two recordings.
 */
import { attempt } from '../../../base/attempt.ts';
import { listScalars } from '../../../base/json.ts';
import { isSecret } from '../../../base/passwords.ts';
import type { HttpResponse } from '../../../cluster/access.ts';
import type { Position } from '../../../external/databases/change-log.ts';
import type { Change } from '../../../external/databases/change.ts';
import { toRoute } from '../../../external/databases/route.ts';
import { listCredentials } from '../../../external/http/users.ts';
import type { Reading, TableUse } from '../../../history/external/statement.ts';
import type { Noise } from '../../profile/noise.ts';
import {
  type Field,
  findGraphqlError,
  findOperation,
  listRequestFields,
  listResponseFields,
} from './contents.ts';
import type { Exchange, SentRequest } from './proxy.ts';

/** Older ids are forgotten. */
const IDS_MAX = 100_000;
/** A shorter secret is hidden only under its name, because it would match too much. */
const SECRET_MIN = 6;
const ID_FIELD = /(?:^|[_-])(?:id|uuid|slug|key|code|sku|(?:user)?name|login|handle|email)$|[a-z](?:Id|ID)$/;
/** Without `name` and `key`, by which permissions and settings are looked up. Those are often named like routes. */
const KEY_COLUMN = /(?:id|slug|code|sku|username|login|handle|email)$/;
/** Such as `sendOTP`, `getURLById`, `sha256`, `3ds` and `v1beta2`. */
const IDENTIFIER = new RegExp(
  String.raw`^(?![a-f\d]{4,}$)(?:v?\d(?=[a-z]))?(?:[A-Z]?[a-z]{2,20}|[A-Z]{2,5}|$)` +
    String.raw`(?:\d?[A-Z]{0,5}(?:[A-Z][a-z]{2,15}|By|Id|In|Up|To|Of)){0,5}(?:\d?[A-Z]{2,5}s?|[A-Z]?\d{1,3})?$`,
);

const NO_REQUEST = { requests: [], outcomes: [], results: [], ids: [], sent: [] };

export interface Step extends Pick<Exchange, 'resend' | 'findObstacle' | 'lateMs'> {
  readonly index: number;
  readonly name: string;
  readonly request: SentRequest;
  readonly start: Position;
  /** `unfinished`: it was too large, or lost its turn. */
  readonly outcome: 'ok' | 'refused' | 'failed' | 'unfinished';
  /** Whether it has written, or looks as if it might in another state. */
  readonly mayWrite: boolean;
  /** The tables that it has written to. */
  readonly tables: readonly string[];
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
  /** The index of the latest step that has made an id or a token that this one sends, or -1. */
  readonly needs: number;
}

export class StepReader {
  readonly secrets: Set<string>;
  /** Each id, with the index of the step for which the application has made it up, or -1. */
  readonly #ids = new Map<string, number>();
  readonly #noise: Noise;
  readonly #looksUpWords: boolean;
  #count = 0;

  /** @param looksUpWords false for `--record`, whose regressions have such words in their names */
  constructor(noise: Noise, secrets = new Set<string>(), looksUpWords = false) {
    this.#looksUpWords = looksUpWords;
    this.secrets = secrets;
    this.#noise = noise;
  }

  read(
    { request, response, ...rest }: Exchange,
    start: Position,
    changes: readonly Change[],
    begunMs = Date.now(),
    readings: readonly Reading[] = [],
  ): Step {
    const span = [begunMs, Date.now()] as const;
    const index = this.#count++;
    const operation = findOperation(request);
    const isRead = operation ? !operation.isMutation : ['GET', 'HEAD', 'OPTIONS'].includes(request.method);
    // The judge must see an effect. It sees none in the touch of a session, or in a table that changes by itself.
    const writes = [...Map.groupBy(changes, ({ table }) => table).values()]
      .filter((rows) => this.#noise.hasEffect({ ...NO_REQUEST, span, changes: rows }))
      .flat();

    const segments = request.path.split('?', 1)[0].split('/');
    const fields = listRequestFields(request);
    const credentials = Object.entries(request.headers).flatMap(listCredentials);
    const values = [...segments.map(decode), ...fields.map(([, value]) => value)];
    const sent = new Set([...values, ...credentials]);
    const needs = [...sent].reduce((latest, value) => Math.max(latest, this.#ids.get(value) ?? -1), -1);
    for (const word of credentials) this.secrets.add(word);
    for (const field of fields) this.#learnSecret(field);
    if (response !== undefined) this.#learnFromResponse(response);
    const written = writes.flatMap((change) => this.#learnFromRow(change, index, sent));
    this.#learnFromLookups(readings, segments.map(decode));
    const sentIds = values.filter((value) => this.#ids.has(value));

    const route = segments.map((each) => (this.#isId(decode(each)) ? ':id' : each)).join('/');
    const isRefused =
      operation !== undefined && response !== undefined && findGraphqlError(response) !== undefined;
    return {
      ...rest,
      index,
      name: [request.method, route, operation?.name].filter(Boolean).join(' '),
      request,
      start,
      outcome: isRefused ? 'refused' : classify(response),
      mayWrite: !isRead || writes.length > 0,
      tables: [...new Set(writes.map(({ service, table }) => `${service} ${table}`))],
      effect: [...new Set(writes.map(describeEffect))].sort().join(),
      uses: readings.flatMap(({ tables = [] }) => tables),
      sentIds,
      ids: new Set([...sentIds, ...written]),
      user: credentials.join(),
      needs,
    };
  }

  #isId(value: string): boolean {
    return this.#ids.has(value) || this.secrets.has(value) || !mayBeName(value);
  }

  /** Rows that the tests have inserted themselves show only when a request looks for them. */
  #learnFromLookups(readings: readonly Reading[], segments: readonly string[]): void {
    const lookups = readings.filter(({ tables = [] }) => tables.every(([action]) => action !== 'insert'));
    for (const [column, values] of lookups.flatMap(({ picks }) => Object.entries({ ...picks })))
      for (const value of values)
        if (
          segments.includes(value) &&
          KEY_COLUMN.test(column) &&
          (this.#looksUpWords || toRoute(value) !== value)
        )
          this.#learnId(value, -1);
  }

  #learnFromResponse(response: HttpResponse): void {
    for (const [name, value] of Object.entries(response.headers))
      for (const text of [value ?? []].flat()) {
        const header: Field = name === 'set-cookie' ? ['cookie', text.split(';', 1)[0]] : [name, text];
        for (const word of listCredentials(header)) this.secrets.add(word);
      }
    for (const field of listResponseFields(response)) {
      this.#learnSecret(field);
      if (ID_FIELD.test(field[0])) this.#learnId(field[1], -1);
    }
  }

  /** Returns the ids in the row. */
  #learnFromRow({ key, before, after }: Change, index: number, sent: ReadonlySet<string>): string[] {
    return listScalars(after ?? before).flatMap(([column, value]) => {
      const identifies = this.#learnSecret([column, value]) || key.includes(column);
      if (!identifies && !ID_FIELD.test(column)) return [];
      this.#learnId(value, identifies && before === null && !sent.has(value) ? index : -1);
      return [value];
    });
  }

  #learnId(value: string, madeBy: number): void {
    // The response has shown a new id just before its row.
    if (value !== '' && (this.#ids.get(value) ?? -1) === -1) this.#ids.set(value, madeBy);
    if (this.#ids.size > IDS_MAX) this.#ids.delete(this.#ids.keys().next().value as string);
  }

  #learnSecret([name, value]: Field): boolean {
    const isOne = value.length >= SECRET_MIN && isSecret(name, value);
    if (isOne) this.secrets.add(value);
    return isOne;
  }
}

/** No data has a token that is only hashed, or the id of a missing row. Only their looks tell them from names. */
function mayBeName(segment: string): boolean {
  return toRoute(segment) === segment || segment.split(/[-_.:$]/).every((part) => IDENTIFIER.test(part));
}

function classify(response: HttpResponse | undefined): Step['outcome'] {
  if (response === undefined) return 'unfinished';
  return response.status < 400 ? 'ok' : response.status < 500 ? 'refused' : 'failed';
}

function describeEffect({ table, before, after }: Change): string {
  if (before === null || after === null) return `${before === null ? 'insert' : 'delete'} ${table}`;
  const differs = (column: string): boolean =>
    JSON.stringify(before[column]) !== JSON.stringify(after[column]);
  return `update ${table} ${Object.keys(after).filter(differs).join(' ')}`;
}

function decode(segment: string): string {
  return attempt(() => decodeURIComponent(segment)) ?? segment;
}
