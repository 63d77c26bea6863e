/** Word count. The combiner makes the shuffle as small as the vocabulary. */
import type { JobContext, Pair } from './api.ts';
import {
  add,
  counted,
  sentence,
  wordsOf,
  type Example,
  type FlowDriver,
  type RoundsDriver,
} from './example.ts';

function occurrences({ accumulator }: JobContext): (line: string) => Pair<string, number>[] {
  const lines = accumulator('lines');
  return (line) => {
    lines.add();
    return wordsOf(line).map((word) => [word, 1]);
  };
}

export const wordCountRounds: RoundsDriver = {
  parameters: [],
  mapreduce: (rounds) =>
    rounds.run(rounds.input, {
      map: occurrences(rounds),
      combine: add,
      reduce: (word, counts) => [`${word} ${counts.reduce(add)}`],
    }),
};

export const wordCountFlow: FlowDriver = {
  parameters: [],
  dataflow: (flow) =>
    flow.input
      .flatMap(occurrences(flow))
      .reduceByKey(add)
      .map(([word, count]) => `${word} ${count}`),
};

export const wordCount: Example = {
  ...wordCountRounds,
  ...wordCountFlow,
  ordered: false,
  sequential(input) {
    const counts = new Map<string, number>();
    let lines = 0;
    for (const line of input) {
      lines++;
      for (const word of wordsOf(line)) counts.set(word, (counts.get(word) ?? 0) + 1);
    }
    return { lines: Array.from(counts, (entry) => entry.join(' ')), counters: counted('lines', lines) };
  },
  *generate(random, lines) {
    for (let line = 0; line < lines; line++) yield sentence(random, 13);
  },
};
