/** What the shrinking that `test` does by default adds to the whole command. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EXIT } from '../../../../harness/base/errors.ts';
import { readResults } from '../../../../harness/store/shapes.ts';
import type { Benchmark } from '../benchmark.ts';
import { packagedCommand, runInTurns } from '../checkers/commands.ts';

const VARIANTS = [
  'raft stale-vote',
  'saga volatile-keys',
  'mapreduce both-commit',
  'lease-lock volatile-table',
];
const ROUNDS = 3;
const GOAL_MS = 5000;

export const quickShrinking: Benchmark = {
  name: 'quick-shrinking',
  run() {
    const store = mkdtempSync(join(tmpdir(), 'splitbrain-quick-'));
    try {
      const rows = VARIANTS.map((name) => {
        const words = `test ${name.replace(' ', ' --variant ')} --runtime sim --seed 2`.split(' ');
        const command = [...packagedCommand(), ...words, '--out', store];
        const [plain, { ms, peakMiB, code }] = runInTurns([[...command, '--no-shrink'], command], ROUNDS);
        const { needs, certain } = readResults(join(store, 'latest')).diagnosis ?? {};
        const found = `${needs ? 'a' : 'no'} cause, ${certain ? 'an' : 'no'} event`;
        const outcome = `${((ms - plain.ms) / 1000).toFixed(1)} s more than with --no-shrink; ${found}`;
        const wrong = code !== EXIT.invalid && { wrong: `exit code ${String(code)}` };
        return { name, operations: 1, ms, goalMs: plain.ms + GOAL_MS, peakMiB, outcome, ...wrong };
      });
      return Promise.resolve(rows);
    } finally {
      rmSync(store, { recursive: true });
    }
  },
};
