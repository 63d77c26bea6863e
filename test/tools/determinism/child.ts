/** Makes runs in a new process, which has none of this one's caches. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { V8_FLAGS } from '../groups/v8-flags.ts';
import type { Job, Transcript } from './transcript.ts';

const MAIN = join(import.meta.dirname, 'child-main.ts');

export async function transcribeInChild(jobs: readonly Job[]): Promise<Transcript[]> {
  const child = spawn(process.execPath, [...V8_FLAGS, MAIN, JSON.stringify(jobs)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [lines, [code, signal]] = await Promise.all([
    Array.fromAsync(createInterface(child.stdout)),
    once(child, 'close'),
  ]);
  if (code !== 0 || lines.length !== jobs.length)
    throw new Error(`the process ended with ${signal ?? code} after ${lines.length} of ${jobs.length} runs`);
  return lines.map((line) => JSON.parse(line));
}
