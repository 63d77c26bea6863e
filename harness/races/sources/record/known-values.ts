/**
 * Learns which values of a recording are ids and which are secrets, from its requests, responses, rows and statements.
 * An id's creator is the index of the request for which the application has generated it. A request that sends the id
 * cannot be raced from data that is older than its creator.
 */
import { listScalars } from '../../../base/json.ts';
import { isSecret, listCredentials } from '../../../base/passwords.ts';
import { learnCredential } from '../../../base/secrets/learn.ts';
import type { HttpResponse } from '../../../cluster/access.ts';
import type { Change } from '../../../databases/change.ts';
import type { Reading } from '../../../history/external/statement.ts';
import { isInserted } from '../../observation/state.ts';
import { type Field, listResponseFields } from './contents.ts';
import { isLookup } from './namer.ts';

/** Limits the memory of a long recording. Beyond this number, the oldest ids are forgotten. */
const KNOWN_IDS_MAX = 100_000;
/** Reports hide a known secret wherever it appears. A shorter value would match too many harmless texts. */
const SECRET_LENGTH_MIN = 6;
/** Matches the name of a field or a column that identifies something, such as `id`, `user_name` or `orderId`. */
export const IDENTIFYING_FIELD =
  /(?:^|[_-])(?:id|uuid|slug|key|code|sku|(?:user)?name|login|handle|email)$|[a-z](?:Id|ID)$/;
/**
 * Matches a column by which a statement looks up a row's id. `name` and `key` are missing, because permissions and
 * settings are looked up by those columns, and are often named like routes.
 */
const LOOKUP_COLUMN = /(?:id|slug|code|sku|username|login|handle|email)$/;

export class KnownValues {
  readonly #secrets: Set<string>;
  /** Maps each known id to its creator, or to undefined if no recorded request is known to have created it. */
  readonly #creatorsById = new Map<string, number | undefined>();

  /** Each secret that is learned is added to `secrets`. */
  constructor(secrets: Set<string>) {
    this.#secrets = secrets;
  }

  isId(value: string): boolean {
    return this.#creatorsById.has(value);
  }

  isSecret(value: string): boolean {
    return this.#secrets.has(value);
  }

  /** Returns the latest request that has created one of the values, or undefined if no request has. */
  findLatestCreator(values: ReadonlySet<string>): number | undefined {
    const creators = [...values].flatMap((value) => this.#creatorsById.get(value) ?? []);
    return creators.sort((a, b) => a - b).at(-1);
  }

  forgetIds(): void {
    this.#creatorsById.clear();
  }

  /** @param credentials the secrets in the request's headers */
  learnFromRequest(credentials: readonly string[], fields: readonly Field[]): void {
    for (const credential of credentials) this.#learnSecret(credential);
    for (const field of fields) if (holdsSecret(field)) this.#learnSecret(field[1]);
  }

  /** Returns the secrets that the response has issued. */
  learnFromResponse(response: HttpResponse): Field[] {
    const grants: Field[] = [];
    for (const [name, values] of Object.entries(response.headers))
      for (const value of [values ?? []].flat()) grants.push(...this.#learnFromHeader(name, value));
    for (const field of listResponseFields(response)) {
      const [name, value] = field;
      if (holdsSecret(field)) {
        this.#learnSecret(value);
        grants.push(field);
      }
      if (IDENTIFYING_FIELD.test(name)) this.#learnId(value);
    }
    return grants;
  }

  /**
   * Learns from a row that a request has changed, and returns the row's ids. A secret in the row counts as an id too.
   *
   * @param sentValues all values in that request
   */
  learnFromRow(change: Change, requestIndex: number, sentValues: ReadonlySet<string>): string[] {
    const ids: string[] = [];
    for (const [column, value] of listScalars(change.after ?? change.before)) {
      const isToken = holdsSecret([column, value]);
      if (isToken) this.#learnSecret(value);
      // Any other id in the row, such as `user_id`, refers to a row that some earlier request has created.
      const identifiesThisRow = isToken || change.key.includes(column);
      if (!identifiesThisRow && !IDENTIFYING_FIELD.test(column)) continue;
      // The application has generated a value if it is in a new row, and the client has not sent it.
      const isGenerated = isInserted(change) && !sentValues.has(value);
      this.#learnId(value, identifiesThisRow && isGenerated ? requestIndex : undefined);
      ids.push(value);
    }
    return ids;
  }

  /**
   * Learns the ids of rows that the tests have inserted directly. Such an id shows only when a request looks it up.
   *
   * @param candidates the values of the request that may be such ids
   */
  learnFromLookups(readings: readonly Reading[], candidates: readonly string[]): void {
    for (const { picks } of readings.filter(isLookup))
      for (const [column, values] of Object.entries(picks ?? {})) {
        if (!LOOKUP_COLUMN.test(column)) continue;
        for (const value of values) if (candidates.includes(value)) this.#learnId(value);
      }
  }

  /** Returns the secret in a response's header, if it has one. A cookie is returned under the name of the cookie. */
  #learnFromHeader(name: string, value: string): Field[] {
    // `Set-Cookie: session=abc; HttpOnly` is read as the header that the client will send: `Cookie: session=abc`.
    const isCookie = name === 'set-cookie';
    const credentials = listCredentials(isCookie ? ['cookie', value.split(';', 1)[0]] : [name, value]);
    for (const credential of credentials) this.#learnSecret(credential);
    if (credentials.length === 0) return [];
    const grantName = isCookie ? value.split('=', 1)[0] : name;
    return [[grantName, credentials[0]]];
  }

  #learnSecret(value: string): void {
    this.#secrets.add(value);
    learnCredential(value);
  }

  #learnId(id: string, creatorIndex?: number): void {
    const creators = this.#creatorsById;
    // A new id is first seen in the response, without a creator, and then in its row. A known creator is kept.
    if (id !== '' && creators.get(id) === undefined) creators.set(id, creatorIndex);
    if (creators.size > KNOWN_IDS_MAX) {
      const [oldestId] = creators.keys();
      creators.delete(oldestId);
    }
  }
}

function holdsSecret([name, value]: Field): boolean {
  return value.length >= SECRET_LENGTH_MIN && isSecret(name, value);
}
