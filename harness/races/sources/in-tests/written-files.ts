/** Counts the writes of copies to files (preload/file-writes.ts), for a note. */
import { dirname } from 'node:path';
import { getOrInsert } from '../../../base/collections.ts';
import { fromHere } from '../../../base/shell.ts';
import { formatList, plural } from '../../../base/words.ts';

/** If more files of a directory were written only once, as uploads with random names are, the note counts them. */
const NAMED_MAX = 3;
/** The most files in the first note. The summary cuts a long note to one line, so other files go into a second note. */
const BRIEF_MAX = 3;

export class WrittenFiles {
  /** By route and file: how many copies have written. */
  readonly #counts = new Map<string, Map<string, number>>();

  add(route: string, file: string): void {
    const counts = getOrInsert(this.#counts, route, () => new Map<string, number>());
    counts.set(file, (counts.get(file) ?? 0) + 1);
  }

  listNotes(): string[] {
    const writes = [...this.#counts].flatMap(([route, counts]) =>
      describeFiles(counts).map((file) => ({ route, file })),
    );
    if (writes.length === 0) return [];
    const first = writes.slice(0, BRIEF_MAX);
    const rest = writes.slice(BRIEF_MAX);
    return [
      `Copies wrote to files, which splitbrain neither undoes nor compares: ${formatWrites(first)}.`,
      ...(rest.length === 0 ? [] : [`Copies made more such writes: ${formatWrites(rest)}.`]),
    ];
  }
}

function formatWrites(writes: readonly { route: string; file: string }[]): string {
  return [...Map.groupBy(writes, ({ route }) => route)]
    .map(([route, ofRoute]) => `${route} to ${formatList(ofRoute.map(({ file }) => file))}`)
    .join('; ');
}

function describeFiles(counts: ReadonlyMap<string, number>): string[] {
  return [...Map.groupBy(counts, ([file]) => dirname(file))].flatMap(([directory, files]) => {
    const repeated = files.filter(([, count]) => count > 1);
    const named = files.length - repeated.length > NAMED_MAX ? repeated : files;
    const others = files.length - named.length;
    return [
      ...named.map(([file, count]) => `\`${fromHere(file)}\` (${plural(count, 'time')})`),
      ...(others === 0 ? [] : [`${plural(others, 'file')} in \`${fromHere(directory)}\` (once each)`]),
    ];
  });
}
