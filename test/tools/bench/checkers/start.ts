/** How long the commands of the package take to start, beside a Node that does nothing. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Operation } from '../../../../harness/history/operation.ts';
import type { Benchmark } from '../benchmark.ts';
import { writeHistory } from './check-file.ts';
import { packagedCommand, runInTurns } from './commands.ts';

const OPERATIONS = 1000;
const CLIENTS = 5;
const ROUNDS = 15;
/** A check may take this many starts of Node. */
const GOAL = 3;

/** All clients work at once. In each round, the first writes and the others read its value. */
function play(take: (entry: Operation) => void): void {
  for (let index = 0; index < 2 * OPERATIONS; index++) {
    const [round, process] = [Math.floor(index / (2 * CLIENTS)), index % CLIENTS];
    const type = index % (2 * CLIENTS) < CLIENTS ? 'invoke' : 'ok';
    const f = process === 0 ? 'write' : 'read';
    take({
      index,
      time: index * 1e6,
      process,
      type,
      f,
      value: f === 'read' && type === 'invoke' ? null : round,
    });
  }
}

export const start: Benchmark = {
  name: 'start',
  async run() {
    const directory = mkdtempSync(join(tmpdir(), 'splitbrain-start-'));
    try {
      const path = join(directory, 'history.jsonl');
      await writeHistory(path, play);
      const lines = [['check', path, '--model', 'register'], ['--version'], ['--help'], ['list']];
      const commands = lines.map((line) => [...packagedCommand(), ...line]);
      const [node, ...runs] = runInTurns([[process.execPath, '-e', '0'], ...commands], ROUNDS);
      return [
        { name: 'bare Node', operations: 1, ms: node.ms, peakMiB: node.peakMiB },
        ...runs.map(({ ms, peakMiB, code }, at) => ({
          name: `splitbrain ${lines[at][0]}`,
          ...(at === 0 ? { operations: OPERATIONS, goalMs: GOAL * node.ms } : { operations: 1 }),
          ms,
          peakMiB,
          outcome: `${(ms / node.ms).toFixed(1)} times bare Node`,
          ...(code !== 0 && { wrong: `exit code ${String(code)}` }),
        })),
      ];
    } finally {
      rmSync(directory, { recursive: true });
    }
  },
};
