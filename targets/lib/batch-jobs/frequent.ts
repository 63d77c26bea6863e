/**
 * The words that are at least as frequent as the average word, each with the lengths of its lines. The driver needs two
 * totals before it can go on, so it reads an accumulator between two actions. A word of digits is a number, and so keys
 * of both kinds meet in one sort.
 */
import type { Accumulator, Key, Pair } from './api.ts';
import {
  counted,
  sentence,
  wordsOf,
  zipf,
  type Example,
  type FlowDriver,
  type RoundsDriver,
} from './example.ts';
import { rangePartitioner } from './keys.ts';

type Uses = Pair<Key, number[]>;

const keyOf = (word: string): Key => (/^\d{1,9}$/.test(word) ? Number(word) : word);
const lineOf = ([key, lengths]: Uses): string => [key, ...lengths].join(' ');

function usesIn(words: Accumulator): (line: string) => Iterable<Pair<Key, number>> {
  return function* (line) {
    for (const word of wordsOf(line)) {
      words.add();
      yield [keyOf(word), line.length];
    }
  };
}

export const frequentRounds: RoundsDriver = {
  parameters: [],
  mapreduce({ input, partitions, accumulator, read, run }) {
    const words = accumulator('words');
    const groups = run(input, { map: usesIn(words), reduce: (...uses) => [JSON.stringify(uses)] });
    const keys = read(groups).map((line) => (JSON.parse(line) as Uses)[0]);
    const mean = words.value() / keys.length;
    return run(groups, {
      map: (line) => [JSON.parse(line) as Uses].filter(([, lengths]) => lengths.length >= mean),
      partition: rangePartitioner(keys, partitions),
      reduce: (key, [lengths]) => [lineOf([key, lengths])],
    });
  },
};

export const frequentFlow: FlowDriver = {
  parameters: [],
  dataflow({ input, accumulator }) {
    const words = accumulator('words');
    const groups = input.flatMap(usesIn(words)).groupByKey().cache();
    const different = groups.count();
    const mean = words.value() / different;
    return groups
      .filter(([, lengths]) => lengths.length >= mean)
      .sortByKey()
      .map(lineOf);
  },
};

export const frequent: Example = {
  ...frequentRounds,
  ...frequentFlow,
  ordered: true,
  sequential(input) {
    const uses = [...input].flatMap((line) =>
      wordsOf(line).map((word) => [keyOf(word), line.length] as const),
    );
    const groups = Map.groupBy(uses, ([key]) => key);
    const keys = [...groups].filter(([, own]) => own.length >= uses.length / groups.size).map(([key]) => key);
    const numbers = keys.filter((key) => typeof key === 'number').sort((a, b) => a - b);
    const texts = keys.filter((key) => typeof key === 'string').sort();
    return {
      lines: [...numbers, ...texts].map((key) =>
        lineOf([key, (groups.get(key) ?? []).map(([, length]) => length)]),
      ),
      counters: counted('words', uses.length),
    };
  },
  *generate(random, lines) {
    for (let line = 0; line < lines; line++)
      yield `${zipf(random, 4) ** 3 * 2} ${sentence(random, 1 + random.int(4))}`;
  },
};
