/**
 * What the statement proxy knows of a connection's protocol. A framing only reads: it sees the bytes of both directions
 * in chunks of any size, and says which statements and replies they complete.
 */
import { decodeIfText } from '../base/binary.ts';
import type { Reading, Reply, Traits } from '../history/external/statement.ts';

/** Characters of a statement that are kept. */
export const TEXT_MAX = 500;
/** Characters that are kept of each value in a statement. */
export const VALUE_MAX = 60;

export interface Framed {
  /** Shortened, and without passwords. */
  readonly text: string;
  readonly reading: Reading;
  /** The whole SQL, with the quotes of PostgreSQL. It may hold secrets. */
  readonly source?: string | undefined;
  /** See `TracedStatement.database`. */
  readonly database?: string | undefined;
}

export interface Outcome {
  readonly reply: Reply;
  /** In a few words: `UPDATE 1`, `error: deadlock detected`. */
  readonly outcome: string;
}

export interface Effect {
  /** Whether it acknowledges a change that is now permanent. */
  readonly isCommit: boolean;
  /** Present if it is unknown whether the statement wrote. Names the cause without values, such as `add_charge()`. */
  readonly doubt?: string | undefined;
}

export interface FramedReply extends Outcome, Effect {
  /** The checksum of the reply's data. Present only with `wantsChecksums`. */
  readonly checksum?: number | undefined;
}

/** Whether each function in the server's catalog reads or writes. A function that is not listed may do either. */
export type Effects = ReadonlyMap<string, 'read' | 'write'>;

/** Returns undefined while the server has not been asked, or if it would not say. */
export type GetEffects = () => Effects | undefined;

export interface Framing {
  /** The statements that these bytes of the client complete. Throws if they are malformed. */
  sent(bytes: Buffer): Framed[];
  /** One reply for each statement, in order. Throws if the server's bytes are malformed. */
  received(bytes: Buffer, wantsChecksums?: boolean): FramedReply[];
  /** Whether the replies so far leave the connection inside a transaction. */
  readonly isInTransaction: boolean;
  /** The id that an SQL server has for the connection. */
  readonly backend?: number | undefined;
}

/** The reading of a request in an unknown protocol. */
export const UNKNOWN: Reading = { kind: 'other', isPartial: true };
export const OK: Reply = { status: 'ok' };
export const NO_REPLIES = { pending: '', missing: 'no reply', unsent: 'never arrived', skipped: 'skipped' };

export function withoutReply(status: keyof typeof NO_REPLIES): Outcome {
  return { outcome: NO_REPLIES[status], reply: { status } };
}

export function toFailure(message: string, missingTable?: string, errorCode?: string): Outcome {
  const reply = { status: 'error', missingTable } as const;
  return { outcome: `error: ${message}`, reply: errorCode === undefined ? reply : { ...reply, errorCode } };
}

export const withoutIds = (text: string): string =>
  text.replaceAll(/[\w-]+/g, (word) => (/\d/.test(word) ? '*' : word));

/** The template is a command with the first part of its key, or the method of a call. The rest may be random. */
export function readCommandTraits(text: string): Traits {
  return {
    template: /^\S+(?: [a-z]+:)?/i.exec(text)?.[0] ?? '',
    pollName: withoutIds(text.split(' ', 2).join(' ')),
  };
}

/**
 * The fallback for unknown and encrypted protocols. A request is what the client sends after the server has last
 * spoken. Any request may be a write, or part of a transaction. Its content is never kept, because it may be a login.
 */
export class ByteFraming implements Framing {
  isInTransaction = false;
  #awaitsReply = false;

  sent(bytes: Buffer): Framed[] {
    if (this.#awaitsReply) return [];
    this.#awaitsReply = true;
    return [{ text: `a request of ${bytes.length} bytes`, reading: UNKNOWN }];
  }

  received(bytes: Buffer): FramedReply[] {
    if (!this.#awaitsReply) return [];
    this.#awaitsReply = false;
    this.isInTransaction = true;
    return [{ outcome: `${bytes.length} bytes`, reply: OK, isCommit: true }];
  }
}

export function showValue(bytes: Buffer): string {
  const text = decodeIfText(bytes.subarray(0, VALUE_MAX), bytes.length > VALUE_MAX);
  if (text === undefined) return '(binary)';
  return bytes.length > VALUE_MAX ? `${text}…` : text;
}
