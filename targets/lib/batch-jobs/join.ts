/** An inner join of two tables. The first word of a line names its table, and the second is the key. */
import type { Pair } from './api.ts';
import { sentence, wordsOf, type Example, type FlowDriver, type RoundsDriver } from './example.ts';

type Table = 'left' | 'right';

/** Throws for a line that is neither empty nor a row, because a join would silently leave it out. */
function parseRow(line: string): { readonly table: string; readonly key: string; readonly text: string }[] {
  const [table = '', key = '', ...words] = wordsOf(line);
  if (table === '') return [];
  if ((table === 'left' || table === 'right') && key !== '') return [{ table, key, text: words.join(' ') }];
  throw new TypeError('expected "left" or "right", a key and a text, separated by spaces or tabs');
}

function parseRowOfTable(wanted: Table, line: string): Pair<string, string>[] {
  return parseRow(line).flatMap(({ table, key, text }) => (table === wanted ? [[key, text]] : []));
}

function joinLines(lines: readonly string[]): string[] {
  const rights = Map.groupBy(
    lines.flatMap((line) => parseRowOfTable('right', line)),
    ([key]) => key,
  );
  return lines
    .flatMap((line) => parseRowOfTable('left', line))
    .flatMap(([key, left]) => (rights.get(key) ?? []).map(([, right]) => `${key} ${left} ${right}`));
}

export const joinRounds: RoundsDriver = {
  parameters: [],
  mapreduce: ({ input, run }) =>
    run<string, string>(input, {
      map: (line) => parseRow(line).map(({ key }) => [key, line]),
      reduce: (_, lines) => joinLines(lines),
    }),
};

export const joinFlow: FlowDriver = {
  parameters: [],
  dataflow: ({ input }) =>
    input
      .flatMap((line) => parseRowOfTable('left', line))
      .join(input.flatMap((line) => parseRowOfTable('right', line)))
      .map(([key, [left, right]]) => `${key} ${left} ${right}`),
};

export const join: Example = {
  ...joinRounds,
  ...joinFlow,
  ordered: false,
  sequential: (input) => ({ lines: joinLines([...input]), counters: {} }),
  *generate(random, lines) {
    for (let line = 0; line < lines; line++)
      yield `${random.pick(['left', 'right'])} ${random.int(Math.ceil(lines / 3))} ${sentence(random, 2)}`;
  },
};
