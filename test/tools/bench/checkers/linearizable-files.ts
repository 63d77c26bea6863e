/** `splitbrain check` on large files of a key-value store. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Benchmark } from '../benchmark.ts';
import { measureCheck, writeHistory } from './check-file.ts';
import { playHistory } from './histories.ts';
import { kvSubject } from './registers.ts';

const KEYS = 1000;
const CLIENTS = 50;
const GOAL_MIB = 1024;
const CASES = [
  { operations: 100_000, goalMs: 1000 },
  { operations: 1_000_000, goalMs: 5000 },
];

/** An operation is two lines of a file. */
export const files: Benchmark = {
  name: 'linearizable-files',
  async *run() {
    const directory = await mkdtemp(join(tmpdir(), 'splitbrain-bench-'));
    try {
      for (const { operations, goalMs } of CASES) {
        const path = join(directory, `${operations}.jsonl`);
        const options = { operations, clients: CLIENTS, seed: `file ${operations}` };
        await writeHistory(path, (take) => void playHistory(kvSubject(KEYS), options, take));
        const name = `splitbrain check, kv, ${KEYS} keys, ${operations.toLocaleString('en')}`;
        yield measureCheck({
          name,
          path,
          args: ['--model', 'kv'],
          operations,
          goalMs,
          goalMiB: GOAL_MIB,
        });
      }
    } finally {
      await rm(directory, { recursive: true });
    }
  },
};
