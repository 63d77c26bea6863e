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
 *
 * `linearizable-timeouts` has banks and counters in which 5% or 20% of the operations timed out; SEED picks others.
 * Each history gets two rows. The whole `command` has the goal above, whose 0.2 s are for the start of Node. The bare
 * `check`, ours in a warm process, has no allowance. The driver must print the milliseconds of its check.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Benchmark, Measurement } from '../benchmark.ts';
import { writeHistory } from './check-file.ts';
import { measureCheck, type Load } from './check-load.ts';
import { type CommandRun, packagedCommand, runCommand, runInTurns } from './commands.ts';
import { PLACES, longLoads } from './loads.ts';
import { makeTimeoutLoad, sumKinds } from './sums.ts';

const LIMIT_S = 10;
const ALLOWANCE_MS = 200;
/** Where Porcupine is ahead by this much, noise could decide the goal. So the median of ROUNDS new runs counts. */
const CLOSE_MS = 100;
const ROUNDS = 3;
const TIMED_OUT = 124;
const TIMEOUT_SHAPES = [
  { operations: 200, clients: 5 },
  { operations: 2000, clients: 10 },
];
/** With timeouts, Porcupine is stopped this long after our command would have ended. */
const LEAD_S = 1;

/** Our command and, if there is a driver, Porcupine's. */
function commandsFor({ model, init }: Load, path: string): { ours: string[]; theirs?: string[] } {
  const { PORCUPINE = '' } = process.env;
  const initial = init === undefined ? [] : [JSON.stringify(init)];
  const ours = [
    ...packagedCommand(),
    'check',
    path,
    '--model',
    model,
    ...initial.map((text) => `--init=${text}`),
  ];
  return PORCUPINE === '' ? { ours } : { ours, theirs: [PORCUPINE, path, model, ...initial] };
}

/** Our run and, if there is a driver, Porcupine's. */
function runBoth(load: Load, path: string): readonly CommandRun[] {
  const { PORCUPINE_WAIT } = process.env;
  const { ours, theirs } = commandsFor(load, path);
  const own = runCommand(ours, LIMIT_S);
  if (theirs === undefined) return [own];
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

function* timeoutLoads(): Iterable<Load> {
  const { SEED: seed = '1' } = process.env;
  for (const kind of sumKinds) {
    for (const percent of [5, 20]) {
      for (const shape of TIMEOUT_SHAPES) {
        for (const place of PLACES.slice(0, 2))
          yield makeTimeoutLoad(kind, { ...shape, percent, place, seed });
      }
    }
  }
}

async function compareTwice(load: Load, path: string): Promise<readonly Measurement[]> {
  const expected = load.valid ? 0 : 1;
  const { ours, theirs } = commandsFor(load, path);
  const check = { ...(await measureCheck(load)), name: `${load.name}: check` };
  const { ms, cpuMs, peakMiB, code } = runCommand(ours, LIMIT_S);
  const wrong = code === expected ? undefined : `exit code ${code}`;
  const command = {
    name: `${load.name}: command`,
    operations: check.operations,
    ms,
    peakMiB,
    values: { cpuMs },
    wrong,
  };
  if (theirs === undefined) return [check, command];
  const peer = runCommand(theirs, ms / 1000 + LEAD_S);
  return [check, command].map((own) => {
    if (peer.code === TIMED_OUT)
      return { ...own, outcome: `Porcupine stopped after ${peer.ms.toFixed(0)} ms` };
    if (peer.code !== expected) return { ...own, wrong: `Porcupine's exit code is ${peer.code}` };
    const peerMs = own === check ? Number(peer.stdout) : peer.ms;
    const goalMs = own === check ? peerMs : peerMs + ALLOWANCE_MS;
    return { ...own, outcome: `Porcupine ${peerMs.toFixed(1)} ms`, goalMs };
  });
}

/** @param measure gets each load and the path of its file */
function onFiles(
  name: string,
  loads: () => Iterable<Load>,
  measure: (load: Load, path: string) => readonly Measurement[] | Promise<readonly Measurement[]>,
): Benchmark {
  return {
    name,
    async *run() {
      const directory = await mkdtemp(join(tmpdir(), 'splitbrain-bench-'));
      const path = join(directory, 'history.jsonl');
      try {
        for (const load of loads()) {
          await writeHistory(path, (take) => load.history.forEach(take));
          yield* await measure(load, path);
        }
      } finally {
        await rm(directory, { recursive: true });
      }
    },
  };
}

export const porcupine = onFiles('linearizable-porcupine', longLoads, (load, path) => [compare(load, path)]);

export const timeouts = onFiles('linearizable-timeouts', timeoutLoads, compareTwice);
