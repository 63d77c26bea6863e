/**
 * The CPU time of each test file, which decides the order and the shards. Unlike elapsed time, it hardly depends on
 * what runs beside a file. The times are committed, because all shards must compute the same split.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { tryReadFile } from '../../../harness/base/attempt.ts';

/** Milliseconds by file. */
export type CpuTimes = Readonly<Record<string, number>>;

const TICK_MS = 10;

export function readCpuTimes(path: string): CpuTimes {
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : {};
}

/** Keeps the times of the files that did not run, unless they are gone. */
export function recordCpuTimes(path: string, measured: CpuTimes): void {
  const all = { ...readCpuTimes(path), ...measured };
  const files = Object.keys(all).filter((file) => existsSync(file));
  writeFileSync(path, `${JSON.stringify(all, files.sort(), 2)}\n`);
}

/** What a process and its descendants have used, including those that have ended. 0 without Linux's /proc. */
export function measureCpuMs(pid: number | string): number {
  const fields = tryReadFile(`/proc/${pid}/stat`).split(') ').at(-1).split(' ');
  const ownAndEnded = fields.slice(11, 15).map((ticks) => Number(ticks) * TICK_MS);
  const children = tryReadFile(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
  return [...ownAndEnded, ...children.map(measureCpuMs)].reduce((sum, ms) => sum + ms, 0);
}
