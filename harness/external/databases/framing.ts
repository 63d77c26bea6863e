/**
 * What the statement proxy knows of a connection's protocol. A framing only reads: it sees the bytes of both directions
 * in chunks of any size, and says which statements and replies they complete.
 */
import { HIDDEN, hidePasswords, isSecret, listSecretSettings } from '../../base/passwords.ts';

/** Characters of a statement that are kept. */
export const TEXT_MAX = 500;

export interface Reply {
  /** In a few words: `UPDATE 1`, `error: deadlock detected`. */
  readonly outcome: string;
  /** Whether it acknowledges a change that is now permanent. */
  readonly isCommit: boolean;
  /** Present if it may acknowledge such a change, but need not. Says why, such as `add_charge()`, without values. */
  readonly doubt?: string | undefined;
}

/** The server's catalog (cluster/application.ts). A name that it lacks is in doubt. */
export type Effects = ReadonlyMap<string, 'read' | 'write'>;

/** Returns undefined while the server has not been asked, or if it would not say. */
export type GetEffects = () => Effects | undefined;

export interface Framing {
  /** The statements that these bytes of the client complete, without passwords. Throws if they are malformed. */
  sent(bytes: Buffer): string[];
  /** One reply for each statement, in order. Throws if the server's bytes are malformed. */
  received(bytes: Buffer): Reply[];
  /** Whether the replies so far leave the connection inside a transaction. */
  readonly isInTransaction: boolean;
  /** PostgreSQL: the SQL of each statement that `sent` has just returned. One that is too long ends with `…`. */
  readonly sources?: readonly (string | undefined)[];
  /** PostgreSQL: the id of the server's process. */
  readonly backend?: number | undefined;
}

/**
 * The fallback for unknown and encrypted protocols. A request is what the client sends after the server has last
 * spoken. Any request may be a write, or part of a transaction. Its content is never kept, because it may be a login.
 */
export class ByteFraming implements Framing {
  isInTransaction = false;
  #isAsking = false;

  sent(bytes: Buffer): string[] {
    if (this.#isAsking) return [];
    this.#isAsking = true;
    return [`a request of ${bytes.length} bytes`];
  }

  received(bytes: Buffer): Reply[] {
    if (!this.#isAsking) return [];
    this.#isAsking = false;
    this.isInTransaction = true;
    return [{ outcome: `${bytes.length} bytes`, isCommit: true }];
  }
}

/** A value as a part of a statement's text. */
export function showValue(bytes: Buffer): string {
  const text = bytes.toString('utf8', 0, 60);
  if (/[^\P{Cc}\s]|\uFFFD./u.test(text)) return '(binary)';
  return bytes.length > 60 ? `${text}…` : text;
}

/**
 * Appends the values of a prepared statement to its text, without the secret ones.
 *
 * @param findNames the names that the text has for a parameter; undefined if the statement names no secret
 */
export function addValues<Sql extends { readonly text: string; readonly secrets?: readonly string[] }>(
  sql: Sql,
  values: readonly string[],
  findNames: ((position: number) => string | undefined) | undefined,
): Sql {
  if (values.length === 0) return sql;
  const { text, secrets = [] } = sql;
  const settings = listSecretSettings(text, values);
  // A parameter has no names if its part of the statement was not kept.
  const isHidden = (value: string, at: number): boolean =>
    settings.includes(value) || (findNames !== undefined && isSecret(findNames(at) ?? 'token', value));
  const shown = values
    .map((value, at) => (isHidden(value, at) ? HIDDEN : hidePasswords(value)))
    .join(', ')
    .slice(0, TEXT_MAX / 2);
  return {
    ...sql,
    text: `${text.slice(0, TEXT_MAX - shown.length - 4)} -- ${shown}`,
    secrets: [...secrets, ...values.filter(isHidden)],
  };
}
