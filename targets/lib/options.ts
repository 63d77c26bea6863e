/**
 * Options of a node. All have defaults that suit a local cluster. An unknown or impossible option is an error
 * that names it, because a node that ignored half of its options would test something else.
 *
 * A target declares each option once, in a table such as `{ leaseMs: option(positive, 5000) }`.
 */
import { UsageError } from '../../harness/base/errors.ts';
import type { Json, JsonObject } from '../../harness/base/json.ts';

export interface Setting {
  readonly expected: string;
  readonly accepts: (value: Json) => boolean;
}

const isPositive = (value: Json): boolean => typeof value === 'number' && value > 0;

export const positive: Setting = { expected: 'a positive number', accepts: isPositive };

export const count: Setting = {
  expected: 'a positive integer',
  accepts: (value) => isPositive(value) && Number.isSafeInteger(value),
};

export const natural: Setting = {
  expected: 'a non-negative integer',
  accepts: (value) => Number.isSafeInteger(value) && Number(value) >= 0,
};

export function between(low: number, high: number): Setting {
  return {
    expected: `an integer from ${low} to ${high}`,
    accepts: (value) => Number.isInteger(value) && Number(value) >= low && Number(value) <= high,
  };
}

export const flag: Setting = { expected: 'true or false', accepts: (value) => typeof value === 'boolean' };

/** Two durations, the shorter one first. */
export const range: Setting = {
  expected: '[low, high] in milliseconds',
  accepts(value) {
    const [low = 0, high = 0, ...rest] = Array.isArray(value) ? (value as Json[]) : [];
    return rest.length === 0 && isPositive(low) && isPositive(high) && Number(low) <= Number(high);
  },
};

type Option<T> = Setting & { readonly default: T };
type OptionTable = Readonly<Record<string, Option<unknown>>>;

export type OptionValues<Table extends OptionTable> = {
  readonly [Name in keyof Table]: Table[Name]['default'];
};

export function option<T>(setting: Setting, defaultValue: T): Option<T> {
  return { ...setting, default: defaultValue };
}

export function defaultValues<Table extends OptionTable>(table: Table): OptionValues<Table> {
  const entries = Object.entries(table).map(([name, row]) => [name, row.default]);
  return Object.fromEntries(entries) as OptionValues<Table>;
}

/** Separates the options in this table from those of a service below, such as Raft. */
export function splitOptions(table: OptionTable, given: JsonObject): [own: JsonObject, others: JsonObject] {
  const part = (isOwn: boolean): JsonObject =>
    Object.fromEntries(Object.entries(given).filter(([name]) => Object.hasOwn(table, name) === isOwn));
  return [part(true), part(false)];
}

/** The options that every target with a leader has. Their defaults below let other targets pass the check. */
type Timing = { readonly heartbeatMs?: number; readonly electionTimeoutMs?: readonly [number, number] };

/** Merges the given options into the defaults. Throws a UsageError that names an unknown or impossible option. */
export function parseOptions<Table extends OptionTable>(
  target: string,
  table: Table,
  given: JsonObject,
): OptionValues<Table> {
  const known = new Map(Object.entries(table));
  for (const [name, value] of Object.entries(given)) {
    const setting = known.get(name);
    if (setting === undefined) {
      throw new UsageError(
        `${target} has no option "${name}"; its options are ${[...known.keys()].join(', ')}`,
      );
    }
    if (!setting.accepts(value)) {
      throw new UsageError(
        `${target} option "${name}" is ${JSON.stringify(value)}; expected ${setting.expected}`,
      );
    }
  }
  const options = { ...defaultValues(table), ...given };
  const { heartbeatMs = 0, electionTimeoutMs = [Infinity, Infinity] }: Timing = options;
  if (heartbeatMs >= electionTimeoutMs[0]) {
    throw new UsageError(
      `${target} option "heartbeatMs" must be less than the shortest election timeout in "electionTimeoutMs"`,
    );
  }
  return options;
}

export function createOptionParser<Table extends OptionTable>(
  target: string,
  table: Table,
): (given: JsonObject) => OptionValues<Table> {
  return (given) => parseOptions(target, table, given);
}
