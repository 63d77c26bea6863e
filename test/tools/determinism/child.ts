/** Makes runs in a new process, which has none of this one's caches. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Job, Transcript } from './transcript.ts';

const MAIN = join(import.meta.dirname, 'child-main.ts');

export async function transcribeInChild(
  jobs: readonly Job[],
  node = process.execPath,
): Promise<Transcript[]> {
  const { stdout } = await promisify(execFile)(node, [MAIN, JSON.stringify(jobs)], {
    maxBuffer: Infinity,
  }).catch(({ code, signal, stderr }) =>
    Promise.reject(new Error(`the runs ended with ${signal ?? code}:\n${stderr}`)),
  );
  const lines = stdout.match(/.+/g) ?? [];
  if (lines.length !== jobs.length)
    throw new Error(`expected ${jobs.length} transcripts, got ${lines.length} lines`);
  return lines.map((line) => JSON.parse(line));
}
