/** The user's shell: commands that can be pasted into it, and its width. */
import { relative } from 'node:path';

/** The text as a single word in a POSIX shell. */
export function quoted(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

/** The path relative to the working directory, if it is below it. */
export function fromHere(path: string): string {
  const short = relative('', path);
  return short === '' || short.startsWith('..') ? path : short;
}

/** Columns of the terminal. Other outputs have a width only if COLUMNS names one. */
export function knownWidth(): number | undefined {
  const columns = process.stdout.isTTY ? process.stdout.columns : Number(process.env['COLUMNS']);
  return Number.isInteger(columns) && columns > 0 ? columns : undefined;
}
