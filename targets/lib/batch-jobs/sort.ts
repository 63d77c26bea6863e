/** A distributed sort, like TeraSort: a sample of the lines gives each partition a range. */
import { rangePartitioner } from './keys.ts';
import { sentence, type Example, type FlowDriver, type RoundsDriver } from './example.ts';

const SAMPLE_PER_PARTITION = 50;

export const sortRounds: RoundsDriver = {
  parameters: [],
  mapreduce: ({ input, partitions, read, run }) =>
    run(input, {
      map: (line) => [[line, 0]],
      partition: rangePartitioner(read(input, SAMPLE_PER_PARTITION * partitions), partitions),
      reduce: (line: string, copies) => copies.map(() => line),
    }),
};

export const sortFlow: FlowDriver = {
  parameters: [],
  dataflow: ({ input }) =>
    input
      .map((line) => [line, 0])
      .sortByKey()
      .map(([line]) => line),
};

export const sort: Example = {
  ...sortRounds,
  ...sortFlow,
  ordered: true,
  sequential: (input) => ({ lines: [...input].sort(), counters: {} }),
  *generate(random, lines) {
    for (let line = 0; line < lines; line++)
      yield `${random.int(2 ** 32).toString(36)} ${sentence(random, 12)}`;
  },
};
