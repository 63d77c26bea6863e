/** Finds levels by their names: ours, Adya's, and others that Elle accepts. */
import { UsageError } from '../../harness/base/errors.ts';
import { levels, type Level } from './levels.ts';

const ALIASES: Readonly<Record<string, Level>> = {
  'PL-1': 'read-uncommitted',
  'PL-2': 'read-committed',
  'PL-CS': 'cursor-stability',
  'PL-2L': 'monotonic-view',
  'PL-FCV': 'forward-consistent-view',
  'PL-3U': 'update-serializable',
  'PL-2+': 'consistent-view',
  'PL-2.99': 'repeatable-read',
  'PL-SI': 'snapshot-isolation',
  'PL-3': 'serializable',
  'PL-SS': 'strict-serializable',
  'conflict-serializable': 'serializable',
  'strong-serializable': 'strict-serializable',
  'strong-session-PL-1': 'strong-session-read-uncommitted',
  'strong-session-PL-2': 'strong-session-read-committed',
  'strong-PL-1': 'strong-read-uncommitted',
  'strong-PL-2': 'strong-read-committed',
};

/** Returns the isolation level with this name, or undefined if there is none. */
export function levelNamed(name: string): Level | undefined {
  return levels.find((level) => level === name) ?? (Object.hasOwn(ALIASES, name) ? ALIASES[name] : undefined);
}

/** The level with this name. Throws a UsageError that lists the levels. `place` says where the name was given. */
export function requireLevel(name: unknown, place: string): Level {
  const level = typeof name === 'string' ? levelNamed(name) : undefined;
  if (level !== undefined) return level;
  throw new UsageError(
    `${place}: ${JSON.stringify(name)} is not an isolation level; expected one of ${levels.join(', ')}`,
  );
}
