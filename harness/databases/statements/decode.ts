/**
 * Takes the facts of a saved statement from its words: the reading from its text, and the reply from its outcome. The
 * logs leave out the facts that the words give back, and so stay small.
 */
import { type Reading, type Reply, type Statement, isHttpWrite } from '../../history/external/statement.ts';
import { NO_REPLIES } from '../framing.ts';
import type { WireProtocol } from '../protocol.ts';
import { PROTOCOLS } from '../wire.ts';

/** The proxy writes the commands of Redis in upper case. SET could be either, and is taken for one of those. */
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

/** Each is undefined if the words give it back, also to a reader that has to guess the protocol. */
export function listFactsToSave(statement: Statement, wire: string): Pick<Statement, 'reading' | 'reply'> {
  const { reading, reply, text, outcome } = statement;
  const isAlike = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);
  const decoded = findReading({ text }, wire);
  const guess = guessWire(text);
  const isPlain =
    isAlike(decoded, reading) && (guess === wire || findReading({ text }).kind === decoded.kind);
  const hasPlainReply = [wire, guess].every((given) => isAlike(findReply({ text, outcome }, given), reply));
  return { reading: isPlain ? undefined : reading, reply: hasPlainReply ? undefined : reply };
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
