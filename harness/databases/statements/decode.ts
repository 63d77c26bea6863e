/**
 * Derives the `reading` of a stored statement from its `text`, and the `reply` from its `outcome`. To stay small, the
 * stored files leave out these two fields wherever they can be derived.
 */
import { type Reading, type Reply, type Statement, isHttpWrite } from '../../history/external/statement.ts';
import { NO_REPLIES } from '../framing.ts';
import type { WireProtocol } from '../protocol.ts';
import { PROTOCOLS } from '../wire.ts';

/** The proxy writes the commands of Redis in upper case. SET could be SQL too, but counts as Redis. */
const LIKE_SQL =
  /^(?:[^A-Z]|.[a-z]|(?:SELECT|WITH|INSERT|UPDATE|DELETE|BEGIN|START|COMMIT|ROLLBACK|SAVEPOINT|SHOW)\b)/;
const STATUSES = new Map(
  Object.entries(NO_REPLIES).map(([status, words]) => [words, status as Reply['status']]),
);

/** @param wire of the statement's service, where the caller knows it */
export function findReading({ reading, text }: Pick<Statement, 'reading' | 'text'>, wire?: string): Reading {
  return reading ?? findProtocol(text, wire).decode(text);
}

export function findReply(
  { reply, text, outcome }: Pick<Statement, 'reply' | 'text' | 'outcome'>,
  wire?: string,
): Reply {
  if (reply !== undefined) return reply;
  const status = outcome.startsWith('error') ? 'error' : STATUSES.get(outcome);
  return status === undefined ? findProtocol(text, wire).decodeReply(outcome, text) : { status };
}

/** Returns the fields that cannot be derived, even by a reader that has to guess the protocol. */
export function listFactsToSave(statement: Statement, wire: string): Pick<Statement, 'reading' | 'reply'> {
  const { reading, reply, text, outcome } = statement;
  const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);
  const decoded = findReading({ text }, wire);
  const guess = guessWire(text);
  const canDeriveReading =
    isSame(decoded, reading) && (guess === wire || findReading({ text }).kind === decoded.kind);
  const canDeriveReply = [wire, guess].every((given) => isSame(findReply({ text, outcome }, given), reply));
  return { reading: canDeriveReading ? undefined : reading, reply: canDeriveReply ? undefined : reply };
}

function guessWire(text: string): string {
  if (isHttpWrite({ text })) return 'http';
  if (text.startsWith('a request of ')) return 'bytes';
  return LIKE_SQL.test(text) ? 'postgres' : 'redis';
}

/** A stored run may name any protocol. */
export function findProtocol(text: string, wire = guessWire(text)): WireProtocol {
  return PROTOCOLS[Object.hasOwn(PROTOCOLS, wire) ? wire : 'bytes'];
}
