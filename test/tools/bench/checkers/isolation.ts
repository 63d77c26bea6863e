/**
 * `splitbrain check` on transactions of 100 clients: time and memory of the whole process on one core, reading
 * included. The histories come from the simulated databases of the tests.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Operation } from '../../../../harness/history/operation.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { recordHistory } from '../../../unit/checkers/isolation/clients.ts';
import type { Benchmark, Measurement } from '../benchmark.ts';
import { measureCheck, writeHistory } from './check-file.ts';

const GOAL_MIB = 2048;
const STEPS = 4;
const CLIENTS = 100;
const KEYS = 10_000;

interface Case {
  readonly transactions: number;
  readonly registers?: true;
  /** Reads that miss the latest element. */
  readonly stale?: number;
  readonly goalMs?: number;
}

const CASES: readonly Case[] = [
  { transactions: 10_000 },
  { transactions: 100_000 },
  { transactions: 1_000_000, goalMs: 10_000 },
  { transactions: 1_000_000, stale: 10_000, goalMs: 20_000 },
  { transactions: 100_000, registers: true },
];

type Step = readonly [f: string, key: Json, value: Json];

/** Takes the latest element away from a read, once in `every` transactions that have such a read. */
function* withStaleReads(history: Iterable<Operation>, every: number): Generator<Operation, void> {
  let count = 0;
  for (const entry of history) {
    const steps = entry.value as readonly Step[];
    const stale = entry.type !== 'ok' ? -1 : steps.findIndex(([f, , value]) => f === 'r' && isLong(value));
    if (stale === -1 || ++count % every !== 0) yield entry;
    else yield { ...entry, value: steps.map((step, place) => (place === stale ? shortened(step) : step)) };
  }
}

const isLong = (value: Json): boolean => Array.isArray(value) && value.length > 1;
const shortened = ([f, key, value]: Step): Json => [f, key, (value as readonly Json[]).slice(0, -1)];

function historyOf({ transactions, registers = false, stale }: Case): Iterable<Operation> {
  const options = { transactions, registers, clients: CLIENTS, stepsMin: STEPS, stepsMax: STEPS, keys: KEYS };
  const history = recordHistory({ ...options, seed: 'isolation', crashes: 0, aborts: 0 });
  return stale === undefined ? history : withStaleReads(history, Math.floor(transactions / stale / 2));
}

function nameOf({ transactions, registers, stale }: Case): string {
  const kind = registers === true ? 'rw-register' : 'list-append';
  const wrong = stale === undefined ? '' : `, ${stale.toLocaleString('en')} stale reads`;
  return `splitbrain check, ${kind}, ${transactions.toLocaleString('en')}${wrong}`;
}

export const isolation: Benchmark = {
  name: 'isolation',
  async *run(): AsyncGenerator<Measurement> {
    const directory = await mkdtemp(join(tmpdir(), 'splitbrain-bench-'));
    const path = join(directory, 'transactions.jsonl');
    try {
      for (const each of CASES) {
        await writeHistory(path, (take) => {
          for (const entry of historyOf(each)) take(entry);
        });
        yield measureCheck({
          name: nameOf(each),
          path,
          operations: each.transactions,
          code: each.stale === undefined ? 0 : 1,
          ...(each.goalMs === undefined ? {} : { goalMs: each.goalMs }),
          goalMiB: GOAL_MIB,
          onOneCore: true,
        });
      }
    } finally {
      await rm(directory, { recursive: true });
    }
  },
};
