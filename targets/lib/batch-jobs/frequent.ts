/**
 * Finds the words that are at least as frequent as the average word, each with the lengths of the lines that use it.
 * This job tests two engine features: its driver reads an accumulator between two actions, and its sort has both
 * numbers and strings as keys, because a word of digits becomes a number.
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

function mapToUses(words: Accumulator): (line: string) => Iterable<Pair<Key, number>> {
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
    const groups = run(input, { map: mapToUses(words), reduce: (...uses) => [JSON.stringify(uses)] });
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
    const groups = input.flatMap(mapToUses(words)).groupByKey().cache();
    const distinctWords = groups.count();
    const mean = words.value() / distinctWords;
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
    const mean = uses.length / groups.size;
    const frequentWords = [...groups]
      .map(([key, group]): Uses => [key, group.map(([, length]) => length)])
      .filter(([, lengths]) => lengths.length >= mean);
    // The engines sort with `compareKeys`, so the expected order must not depend on it.
    const numbers = frequentWords.filter(([key]) => typeof key === 'number');
    const texts = frequentWords.filter(([key]) => typeof key === 'string');
    numbers.sort(([a], [b]) => Number(a) - Number(b));
    texts.sort(([a], [b]) => (a < b ? -1 : 1));
    return { lines: [...numbers, ...texts].map(lineOf), counters: counted('words', uses.length) };
  },
  *generate(random, lines) {
    for (let line = 0; line < lines; line++)
      yield `${zipf(random, 4) ** 3 * 2} ${sentence(random, 1 + random.int(4))}`;
  },
};
