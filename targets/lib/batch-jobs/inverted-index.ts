/** An inverted index. It is a single MapReduce round, so both engines run it without a driver. */
import type { Round } from './api.ts';
import { fieldsOf, sentence, type Driver, type Example } from './example.ts';

export const invertedIndexRound: Driver<Round<string, string>> = {
  parameters: [],
  map(line) {
    const [document, ...words] = fieldsOf(line);
    return [...new Set(words)].map((word) => [word, document]);
  },
  reduce: (word: string, documents: string[]) => [`${word} ${[...new Set(documents)].join(' ')}`],
};

export const invertedIndex: Example = {
  ...invertedIndexRound,
  ordered: false,
  sequential(input) {
    const index = new Map<string, Set<string>>();
    for (const line of input) {
      const [document, ...words] = fieldsOf(line);
      for (const word of words) index.set(word, (index.get(word) ?? new Set<string>()).add(document));
    }
    return { lines: Array.from(index, ([word, documents]) => [word, ...documents].join(' ')), counters: {} };
  },
  *generate(random, lines) {
    for (let line = 0; line < lines; line++) yield `doc${line} ${sentence(random, 6)}`;
  },
};
