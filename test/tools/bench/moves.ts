/**
 * The longest interruption of a key while data moves, in stores that move it between nodes. There are no faults. In
 * containers if there are any on this machine, otherwise in local processes. The harness and all nodes share this
 * machine, so a busy one makes interruptions longer.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { interruption } from '../../../checkers/index.ts';
import { dockerRuntime } from '../../../harness/programs/docker/runtime.ts';
import type { Verdict } from '../../../harness/history/checker.ts';
import { loadRun } from '../../../harness/store/load.ts';
import { splitbrain } from '../mutants/command.ts';
import type { Benchmark, Measurement } from './benchmark.ts';

const LOAD = ['--time-limit', '30s', '--rate', '200', '--seed', 'moves'];
/** Longest time for which clients should have to wait for a key. */
const GOAL_MS = 500;

interface Subject {
  readonly target: string;
  /** What makes data move. */
  readonly nemesis: readonly string[];
  /** What moves. Nodes log `moved` with this number. */
  readonly unit: 'shards' | 'keys';
}

const SUBJECTS: readonly Subject[] = [
  { target: 'sharded-kv', nemesis: ['none'], unit: 'shards' },
  { target: 'hash-ring', nemesis: ['membership:join', '--interval', '5s'], unit: 'keys' },
];

async function measured({ target, nemesis, unit }: Subject, runtime: string): Promise<Measurement> {
  const store = mkdtempSync(join(tmpdir(), 'splitbrain-bench-'));
  try {
    const how = ['--runtime', runtime, '--nemesis', ...nemesis, ...LOAD, '--out', store, '--json'];
    await splitbrain(['test', target, ...how], new AbortController().signal);
    const { history, logs, results } = await loadRun(join(store, 'latest'));
    const { summary, details } = interruption.check(history, { logs, timeoutMs: Infinity }) as Verdict;
    const moved = Object.values(logs)
      .flat()
      .filter(({ event }) => event === 'moved')
      .reduce((sum, entry) => sum + Number(entry[unit]), 0);
    return {
      name: `${target}, longest interruption, ${runtime}`,
      operations: 1,
      ms: Number(details?.['lengthMs']),
      goalMs: GOAL_MS,
      outcome: `${moved} ${unit} moved. ${summary}`,
      ...(results.valid === true ? {} : { wrong: `the test is ${results.valid}` }),
    };
  } finally {
    rmSync(store, { recursive: true, force: true });
  }
}

export const moves: Benchmark = {
  name: 'moves',
  async *run() {
    const runtime = (await dockerRuntime.probe()).available ? 'docker' : 'process';
    for (const subject of SUBJECTS) yield await measured(subject, runtime);
  },
};
