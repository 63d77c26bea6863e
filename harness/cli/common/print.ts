import { printableIndented } from '../../base/words.ts';

/** Writes a result to standard output: a text as it is, and anything else as one line of JSON. */
export function print(result: string | object): void {
  process.stdout.write(`${typeof result === 'string' ? result : JSON.stringify(result)}\n`);
}

const LABEL_WIDTH = 12;

export function printLabelled(
  label: string,
  lines: readonly string[],
  stream: NodeJS.WritableStream = process.stdout,
): void {
  for (const [index, line] of lines.entries())
    stream.write(`${(index === 0 ? label : '').padEnd(LABEL_WIDTH)}${line}\n`);
}

export function printNote(text: string): void {
  process.stderr.write(`note: ${printableIndented(text)}\n`);
}

/** The message may quote the system under test. */
export function printError({ message }: Error): void {
  process.stderr.write(`splitbrain: ${printableIndented(message)}\n`);
}
