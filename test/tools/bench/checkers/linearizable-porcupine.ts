/**
 * Whole commands on the long generated histories: ours from the package, with its explanation, beside Porcupine's bare
 * verdict on the same file. Ours should be at least as fast, or within 0.2 s.
 *
 * Porcupine is a library, so PORCUPINE gives the path of a driver. Without it, our command runs alone. The driver is
 * called as `driver FILE MODEL [INIT]`, with a history in our JSON lines, the name of one of our models, and its
 * initial value as JSON. It exits with 0 if the history is linearizable, and with 1 if not.
 *
 * Porcupine reaches the time limit on many of these histories, which takes long and needs gigabytes. So it is stopped
 * once it has clearly lost. With PORCUPINE_WAIT=1 it always gets the whole limit.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Benchmark, Measurement } from '../benchmark.ts';
import { writeHistory } from './check-file.ts';
import type { Load } from './check-load.ts';
import { type CommandRun, packagedCommand, runCommand, runInTurns } from './commands.ts';
import { longLoads } from './linearizable-generated.ts';

const LIMIT_S = 10;
const ALLOWANCE_MS = 200;
/** Where Porcupine is ahead by this much, noise could decide the goal. So the median of ROUNDS new runs counts. */
const CLOSE_MS = 100;
const ROUNDS = 3;
const TIMED_OUT = 124;

/** Our run and, if there is a driver, Porcupine's. */
function runBoth({ model, init }: Load, path: string): readonly CommandRun[] {
  const { PORCUPINE = '', PORCUPINE_WAIT } = process.env;
  const initial = init === undefined ? [] : [JSON.stringify(init)];
  const ours = [
    ...packagedCommand(),
    'check',
    path,
    '--model',
    model,
    ...initial.map((text) => `--init=${text}`),
  ];
  const own = runCommand(ours, LIMIT_S);
  if (PORCUPINE === '') return [own];
  const theirs = [PORCUPINE, path, model, ...initial];
  const lostS = Math.min(LIMIT_S, (own.ms + ALLOWANCE_MS) / 1000);
  const peer = runCommand(theirs, PORCUPINE_WAIT === '1' ? LIMIT_S : lostS);
  const isClose = own.code !== TIMED_OUT && own.ms > peer.ms + CLOSE_MS;
  return isClose ? runInTurns([ours, theirs], ROUNDS, LIMIT_S) : [own, peer];
}

function compare(load: Load, path: string): Measurement {
  const runs = runBoth(load, path);
  const [{ ms, peakMiB, code }, peer] = [runs[0], runs.at(1)];
  const expected = load.valid ? 0 : 1;
  const operations = load.history.filter(({ type }) => type === 'invoke').length;
  const own = {
    name: load.name,
    operations,
    ms,
    peakMiB,
    ...(code !== expected && { wrong: `exit code ${code}` }),
  };
  if (peer === undefined) return own;
  const took = `${peer.ms.toFixed(0)} ms`;
  if (peer.code === TIMED_OUT) return { ...own, outcome: `Porcupine stopped after ${took}` };
  if (peer.code !== expected) return { ...own, wrong: `exit code ${code}, Porcupine's ${peer.code}` };
  return {
    ...own,
    outcome: `Porcupine ${took}`,
    goalMs: peer.ms + ALLOWANCE_MS,
    values: { porcupineMs: peer.ms },
  };
}

export const porcupine: Benchmark = {
  name: 'linearizable-porcupine',
  async *run() {
    const directory = await mkdtemp(join(tmpdir(), 'splitbrain-bench-'));
    const path = join(directory, 'history.jsonl');
    try {
      for (const load of longLoads()) {
        await writeHistory(path, (take) => load.history.forEach(take));
        yield compare(load, path);
      }
    } finally {
      await rm(directory, { recursive: true });
    }
  },
};
