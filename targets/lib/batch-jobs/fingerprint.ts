/**
 * Counts the lines of each key, and hashes them in their order. A combiner cannot do that, so all lines of a key go to
 * one task. The task folds them one by one, so a key's lines need not fit into its memory.
 */
import { fnv1a } from '../../../harness/base/fnv.ts';
import type { Pair } from './api.ts';
import { fieldsOf, sentence, zipf, type Example, type FlowDriver, type RoundsDriver } from './example.ts';

type State = readonly [lines: number, hash: number];

const KEYS = 5;

const start = (): State => [0, 0];

function keyByFirstField(line: string): Pair<string, string>[] {
  const key = fieldsOf(line).at(0);
  return key === undefined ? [] : [[key, line]];
}

function fold([lines, hash]: State, line: string): State {
  return [lines + 1, (Math.imul(hash, 31) + fnv1a(line)) >>> 0];
}

function finish(key: string, [lines, hash]: State): string[] {
  return [`${key} ${lines} ${hash.toString(16)}`];
}

export const fingerprintRounds: RoundsDriver = {
  parameters: [],
  mapreduce: ({ input, run }) => run(input, { map: keyByFirstField, start, fold, finish }),
};

export const fingerprintFlow: FlowDriver = {
  parameters: [],
  dataflow: ({ input }) =>
    input
      .flatMap(keyByFirstField)
      .foldByKey(start, fold)
      .flatMap(([key, state]) => finish(key, state)),
};

export const fingerprint: Example = {
  ...fingerprintRounds,
  ...fingerprintFlow,
  ordered: false,
  sequential(input) {
    const states = new Map<string, State>();
    for (const inputLine of input)
      for (const [key, line] of keyByFirstField(inputLine))
        states.set(key, fold(states.get(key) ?? start(), line));
    return { lines: [...states].flatMap(([key, state]) => finish(key, state)), counters: {} };
  },
  *generate(random, lines) {
    for (let line = 0; line < lines; line++) yield `key${zipf(random, KEYS)} ${sentence(random, 6)}`;
  },
};
