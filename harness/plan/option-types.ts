/** The types of run options. Each reads both the text of a flag and the typed value of a program. */
import { UsageError } from '../base/errors.ts';
import { type Limit, withinLimit } from '../base/limits.ts';
import { parseParam } from '../base/loading/parameters.ts';
import { parseDuration } from '../base/time.ts';
import { duration, wholeNumber } from './values.ts';

export interface OptionType<Typed = unknown, Value = unknown> {
  /** Follows the flag in the help. Absent if the flag takes no value. */
  readonly placeholder?: string;
  readonly choices?: readonly string[];
  /** Whether a suite's configuration may have this value. If not, the error message says what is `expected`. */
  readonly accepts: (value: unknown) => value is Typed;
  readonly expected: string;
  /** Whether a suite must give a single value, and not a list of alternatives. */
  readonly isSingle?: true;
  /** Adds the text of a flag to that of its earlier uses. Default: the last use counts. */
  readonly collect?: (input: string, earlier: string | undefined) => string;
  /** Throws a UsageError that begins with the flag. */
  readonly parse: (flag: string, input: unknown) => Value;
}

type Single<Value> = OptionType<Value, Value> & { readonly isSingle: true };

export const isText = (value: unknown): value is string => typeof value === 'string' && value.trim() !== '';

export function text(placeholder: string): OptionType<string, string> {
  return { placeholder, accepts: isText, expected: 'a string', parse: (_, input) => String(input) };
}

/** The value stays a string, because only the target knows the names and types of its parameters. */
export const PARAM: OptionType<string, string> & Required<Pick<OptionType, 'collect'>> = {
  ...text('<name=value>'),
  expected: "a string such as 'a=1,b=2'",
  collect(input, earlier) {
    // This throws for a flag without a name, which after joining would look like a part of the previous value.
    parseParam(input);
    return earlier === undefined ? input : `${earlier},${input}`;
  },
};

export function choice<Word extends string>(...choices: Word[]): Single<Word> {
  return {
    placeholder: '<which>',
    choices,
    accepts: (value): value is Word => choices.includes(value as Word),
    expected: choices.map((word) => `'${word}'`).join(' or '),
    isSingle: true,
    parse: (_, input) => input as Word,
  };
}

export const FLAG: Single<boolean> = {
  accepts: (value) => typeof value === 'boolean',
  expected: 'true or false',
  isSingle: true,
  parse: (_, input) => input === true,
};

const NUMBER = {
  placeholder: '<number>',
  // A configuration may take a number from an environment variable.
  accepts: (value: unknown): value is number => Number.isSafeInteger(value) || isText(value),
  expected: 'an integer',
};

export function count(least: number, limit: Limit): OptionType<number, number> {
  return { ...NUMBER, parse: (flag, input) => wholeNumber(flag, String(input), least, limit) };
}

/** A flag must be a whole number, but a program may give a fraction. */
export function rate(limit: Limit): OptionType<number, number> {
  const parse = (flag: string, input: unknown): number =>
    typeof input === 'number' && input > 0
      ? withinLimit(limit, flag, input)
      : count(1, limit).parse(flag, input);
  return { ...NUMBER, parse };
}

/** `10`, or `2n` for two on each node. The value is a function, because a search varies the number of nodes. */
export function countPerNode(limit: Limit): OptionType<number | `${number}n`, (nodes: number) => number> {
  return {
    ...NUMBER,
    parse(flag, input) {
      const perNode = /^(\d+)n$/.exec(String(input))?.[1];
      const value = wholeNumber(flag, perNode ?? String(input), 1, limit);
      return (nodes) => (perNode === undefined ? value : withinLimit(limit, flag, value * nodes));
    },
  };
}

export const SEED: OptionType<number | string, string> = {
  placeholder: '<seed>',
  accepts: NUMBER.accepts,
  expected: 'an integer or a word',
  parse(flag, input) {
    if (isText(String(input))) return String(input);
    throw new UsageError(`${flag}: expected a number or a word; omit the option to use a random seed`);
  },
};

export const DURATION: OptionType<string, number> = {
  placeholder: '<duration>',
  // A bare number could be meant as seconds or as milliseconds.
  accepts: (value): value is string => isText(value) && (parseDuration(value) ?? 0) > 0,
  expected: "a duration such as '30s' or '10m'",
  parse: (flag, input) => duration(flag, String(input)),
};

export const DURATION_OR_ZERO: OptionType<string | 0, number> = {
  ...DURATION,
  accepts: (value): value is string | 0 => value === 0 || value === '0' || DURATION.accepts(value),
  expected: `0 or ${DURATION.expected}`,
  parse: (flag, input) => (parseDuration(String(input)) === 0 ? 0 : DURATION.parse(flag, input)),
};
