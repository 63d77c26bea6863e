/**
 * Builds the report's notes about the files to which *copies* have written. A copy is a test's request that splitbrain
 * sends again for a race. splitbrain undoes a copy's writes to databases, but not its writes to files, so the user must
 * be told about those. preload/file-writes.ts detects the writes, and search.ts passes them on to this class.
 */
import { dirname } from 'node:path';
import { getOrInsert } from '../../../base/collections.ts';
import { fromHere } from '../../../base/shell.ts';
import { formatList, plural } from '../../../base/words.ts';

/**
 * If a directory has more files than this that were written only once, such as uploads with random names, the note
 * gives their number instead of their names.
 */
const NAMED_SINGLE_WRITES_MAX = 3;
/** The summary cuts a long note to one line. So entries beyond this number go into a second note. */
const FIRST_NOTE_ENTRIES_MAX = 3;

interface NoteEntry {
  readonly route: string;
  /** Such as "`ledger.sqlite` (8 times)" or "4 files in `uploads` (once each)". */
  readonly description: string;
}

export class WrittenFiles {
  /** For each route, and then for each file's path: how many of the route's copies have written to the file. */
  readonly #writeCounts = new Map<string, Map<string, number>>();

  /** Call it once for each copy and file. */
  add(route: string, file: string): void {
    const countsByFile = getOrInsert(this.#writeCounts, route, () => new Map<string, number>());
    countsByFile.set(file, (countsByFile.get(file) ?? 0) + 1);
  }

  listNotes(): string[] {
    const entries = [...this.#writeCounts].flatMap(([route, countsByFile]) =>
      describeFiles(countsByFile).map((description) => ({ route, description })),
    );
    if (entries.length === 0) return [];
    const firstEntries = entries.slice(0, FIRST_NOTE_ENTRIES_MAX);
    const furtherEntries = entries.slice(FIRST_NOTE_ENTRIES_MAX);
    const notes = [
      `Copies wrote to files, which splitbrain neither undoes nor compares: ${formatEntries(firstEntries)}.`,
    ];
    if (furtherEntries.length > 0)
      notes.push(`Copies made more such writes: ${formatEntries(furtherEntries)}.`);
    return notes;
  }
}

/** Returns a text such as "POST /pay to `a` (2 times) and `b` (1 time); PUT /name to `a` (1 time)". */
function formatEntries(entries: readonly NoteEntry[]): string {
  const phrases = [...Map.groupBy(entries, ({ route }) => route)].map(([route, routeEntries]) => {
    const descriptions = routeEntries.map(({ description }) => description);
    return `${route} to ${formatList(descriptions)}`;
  });
  return phrases.join('; ');
}

function describeFiles(countsByFile: ReadonlyMap<string, number>): string[] {
  const filesByDirectory = Map.groupBy(countsByFile, ([file]) => dirname(file));
  return [...filesByDirectory].flatMap(([directory, files]) => {
    const repeatedFiles = files.filter(([, count]) => count > 1);
    const singleWrites = files.length - repeatedFiles.length;
    if (singleWrites <= NAMED_SINGLE_WRITES_MAX) return files.map(describeFile);
    const summary = `${plural(singleWrites, 'file')} in \`${fromHere(directory)}\` (once each)`;
    return [...repeatedFiles.map(describeFile), summary];
  });
}

function describeFile([file, count]: readonly [file: string, count: number]): string {
  return `\`${fromHere(file)}\` (${plural(count, 'time')})`;
}
