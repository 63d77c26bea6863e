/**
 * Takes the reading of a saved statement from its text, which has its parameters after ` -- `. The logs of releases
 * have nothing else. Newer logs leave out a reading that the text gives back, and so stay as small.
 */
import type { Wire } from '../../cluster/application.ts';
import { type Reading, type Statement, isHttpWrite } from '../../history/external/statement.ts';
import { PROTOCOLS } from '../databases/protocols.ts';

/** The proxy writes the commands of Redis in upper case. SET could be either, and is taken for one of those. */
const LIKE_SQL =
  /^(?:[^A-Z]|.[a-z]|(?:SELECT|WITH|INSERT|UPDATE|DELETE|BEGIN|START|COMMIT|ROLLBACK|SAVEPOINT|SHOW)\b)/;

/** @param wire of the statement's service, where the caller knows it */
export function findReading({ reading, text }: Pick<Statement, 'reading' | 'text'>, wire?: string): Reading {
  return reading ?? decode(text, wire ?? guessWire(text));
}

/** Undefined if `findReading` does not need it. */
export function findReadingToSave({ reading, text }: Statement, wire: string): Reading | undefined {
  const decoded = decode(text, wire);
  const guess = guessWire(text);
  const isPlain =
    JSON.stringify(decoded) === JSON.stringify(reading) &&
    (guess === wire || decode(text, guess).kind === decoded.kind);
  return isPlain ? undefined : reading;
}

function guessWire(text: string): string {
  if (isHttpWrite({ text })) return 'http';
  if (text.startsWith('a request of ')) return 'bytes';
  return LIKE_SQL.test(text) ? 'postgres' : 'redis';
}

/** A stored run may name any protocol. */
function decode(text: string, wire: string): Reading {
  return PROTOCOLS[Object.hasOwn(PROTOCOLS, wire) ? (wire as Wire) : 'bytes'].decode(text);
}
