/**
 * What the example jobs share. Each job has a sequential version, which uses no engine and gives the expected output.
 * The jobs compute with whole numbers, so that the order of additions cannot change a result.
 */
import type { SequentialJob } from '../../../checkers/computation/batch-flaws.ts';
import type { JsonObject } from '../../../harness/base/json.ts';
import type { Random } from '../../../harness/base/random.ts';
import type { AnyRound, DataflowJob, MapReduceJob } from './api.ts';

const VOCABULARY_SIZE = 20_000;
const SYLLABLES = 'ba de fi go ku la me ni po ru sa te vi wo zu an el ir'.split(' ');

/** The part of an example that an engine runs. */
export type Driver<Job> = Job & { readonly parameters: readonly string[] };
export type RoundsDriver = Driver<Exclude<MapReduceJob, AnyRound>>;
export type FlowDriver = Driver<Exclude<DataflowJob, AnyRound>>;

export type Example = Driver<DataflowJob | (DataflowJob & MapReduceJob)> &
  SequentialJob & {
    generate(random: Random, lines: number): Iterable<string>;
  };

export function wordsOf(line: string): string[] {
  return line.match(/\S+/g) ?? [];
}

/**
 * The words of a line that begins with a name, such as that of a page. Throws for a row of a CSV file or a comment,
 * which would otherwise be parsed as one long name.
 */
export function fieldsOf(line: string): string[] {
  const words = wordsOf(line);
  const forbidden = /^["#]|[,;|]/.exec(words.at(0) ?? '')?.[0];
  if (forbidden === undefined) return words;
  if (forbidden === '#')
    throw new TypeError('a name cannot begin with #: remove the comments from the input');
  throw new TypeError(
    `the first field has a ${forbidden} in it: separate fields by spaces or tabs, and use no quotes`,
  );
}

export function add(a: number, b: number): number {
  return a + b;
}

/** The counters of a sequential run. An accumulator appears only if something was added to it. */
export function counted(name: string, amount: number): Record<string, number> {
  return amount === 0 ? {} : { [name]: amount };
}

export function countParameter(parameters: JsonObject, name: string, defaultValue: number): number {
  const value = parameters[name] ?? defaultValue;
  if (typeof value === 'number' && Number.isInteger(value) && value >= 1) return value;
  throw new RangeError(`parameter ${name}: expected a positive integer, got ${JSON.stringify(value)}`);
}

/** A random whole number below `bound`. Small numbers are more likely, as in Zipf's law for word frequencies. */
export function zipf(random: Random, bound: number): number {
  return Math.floor((bound + 1) ** random.next()) - 1;
}

export function sentence(random: Random, words: number): string {
  return Array.from({ length: words }, () => wordAt(zipf(random, VOCABULARY_SIZE))).join(' ');
}

export function wordAt(rank: number): string {
  const rest = Math.floor(rank / SYLLABLES.length);
  return SYLLABLES[rank % SYLLABLES.length] + (rest === 0 ? '' : wordAt(rest));
}
