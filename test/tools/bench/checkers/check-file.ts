/** Runs `splitbrain check` on a large file, and measures time and memory of the whole process, reading included. */
import { writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { formatLine } from '../../../../harness/history/formats/jsonl.ts';
import type { Operation } from '../../../../harness/history/operation.ts';
import type { Measurement } from '../benchmark.ts';
import { packagedCommand, runCommand } from './commands.ts';

const CHUNK = 1 << 20;

/** Writes a text that may not fit into memory. `play` calls back with each piece. */
export async function writePieces(
  path: string,
  play: (take: (piece: string) => void) => void,
): Promise<void> {
  const file = await open(path, 'w');
  let text = '';
  play((piece) => {
    text += piece;
    if (text.length < CHUNK) return;
    writeFileSync(file.fd, text);
    text = '';
  });
  writeFileSync(file.fd, text);
  // Otherwise the disk would still be busy during the measurement.
  await file.sync();
  await file.close();
}

/** `play` calls back with each entry. */
export function writeHistory(path: string, play: (take: (entry: Operation) => void) => void): Promise<void> {
  return writePieces(path, (take) => play((entry) => take(formatLine(entry))));
}

export interface CheckedFile {
  readonly name: string;
  readonly path: string;
  /** Arguments after the path. */
  readonly args?: readonly string[];
  readonly operations: number;
  /** The right exit code. Default 0. */
  readonly code?: number;
  readonly goalMs?: number;
  readonly goalMiB: number;
  /** Keeps all threads of the process on one core. Linux only. */
  readonly onOneCore?: true;
}

export function measureCheck(file: CheckedFile): Measurement {
  const { name, path, args = [], operations, code: expected = 0, goalMs, goalMiB, onOneCore } = file;
  const pinned = onOneCore === true && process.platform === 'linux' ? ['taskset', '-c', '0'] : [];
  const { ms, peakMiB, code } = runCommand([...pinned, ...packagedCommand(), 'check', path, ...args]);
  const wrong = [
    ...(code === expected ? [] : [`exit code ${String(code)}`]),
    ...(peakMiB > goalMiB ? [`more than ${goalMiB} MiB`] : []),
  ];
  return {
    name,
    operations,
    ms,
    peakMiB,
    ...(goalMs === undefined ? {} : { goalMs }),
    ...(wrong.length === 0 ? {} : { wrong: wrong.join(', ') }),
  };
}
