/**
 * Options of a node. All have defaults that suit a local cluster. An unknown or impossible option is an error
 * that names it, because a node that ignored half of its options would test something else.
 */
import { UsageError } from '../../harness/base/errors.ts';
import type { Json, JsonObject } from '../../harness/base/json.ts';

/** The type of an option: a test, and its description for error messages. */
export interface Setting {
  readonly expected: string;
  readonly accepts: (value: Json) => boolean;
}

const isPositive = (value: Json): boolean => typeof value === 'number' && value > 0;

/** A duration in milliseconds, or another quantity above zero. */
export const positive: Setting = { expected: 'a positive number', accepts: isPositive };

export const count: Setting = {
  expected: 'a positive whole number',
  accepts: (value) => isPositive(value) && Number.isSafeInteger(value),
};

export const natural: Setting = {
  expected: 'a whole number from 0',
  accepts: (value) => Number.isSafeInteger(value) && Number(value) >= 0,
};

export const flag: Setting = { expected: 'true or false', accepts: (value) => typeof value === 'boolean' };

/** Two durations, the shorter one first. */
export const range: Setting = {
  expected: '[low, high] in milliseconds',
  accepts(value) {
    const [low = 0, high = 0, ...rest] = Array.isArray(value) ? (value as Json[]) : [];
    return rest.length === 0 && isPositive(low) && isPositive(high) && Number(low) <= Number(high);
  },
};

/** The options of every target that elects a leader. */
type Timing = { readonly heartbeatMs?: number; readonly electionTimeoutMs?: readonly [number, number] };

/**
 * Merges the given options into the defaults. Throws a UsageError that names an unknown or impossible option.
 */
export function optionsOf<T extends object>(
  target: string,
  defaults: T,
  settings: Readonly<Record<keyof T, Setting>>,
  given: JsonObject,
): T {
  const known = new Map(Object.entries<Setting>(settings));
  for (const [name, value] of Object.entries(given)) {
    const setting = known.get(name);
    if (setting === undefined) {
      throw new UsageError(`${target} has no option "${name}"; it has ${[...known.keys()].join(', ')}`);
    }
    if (!setting.accepts(value)) {
      throw new UsageError(
        `${target} option "${name}" is ${JSON.stringify(value)}; expected ${setting.expected}`,
      );
    }
  }
  const options: T = { ...defaults, ...given };
  const { heartbeatMs = 0, electionTimeoutMs = [Infinity, Infinity] }: Timing = options;
  if (heartbeatMs >= electionTimeoutMs[0]) {
    throw new UsageError(`${target} option "heartbeatMs" must be below the shortest election time-out`);
  }
  return options;
}
