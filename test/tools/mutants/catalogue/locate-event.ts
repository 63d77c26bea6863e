/**
 * A program that events.ts starts with a patch applied. It shrinks the repro that its argument names in place, unless
 * that is shrunk already. Then it prints whether the event of the diagnosis runs a patched statement.
 */
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { findCertain } from '../../../../harness/explore/diagnose/certainty.ts';
import { ProgramEventLog, type Handled } from '../../../../harness/explore/evaluate/events.ts';
import { poolEvaluator } from '../../../../harness/explore/evaluate/pool.ts';
import { simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { reproOf, shrink } from '../../../../harness/explore/shrink/shrink.ts';
import { readRepro, writeRepro } from '../../../../harness/run/repro/repro.ts';
import type { Scenario } from '../../../../harness/run/repro/scenario.ts';
import type { SimEvent } from '../../../../harness/simulator/event-queue.ts';
import { findTestbed } from '../../../../harness/stock/testbed.ts';
import type { NodeEvent } from '../../../../harness/store/diagnosis.ts';

export interface Located {
  readonly result: 'missed' | 'atEvent' | 'before' | 'elsewhere' | 'noEvent';
  /** The share of all events of the small run that run a patched statement. */
  readonly chance: number;
}

/** The flags that the probes of patch.ts set. */
declare const plantedPassed: boolean[];

const SHRINK_RUNS = 200;
const HOUR_MS = 3_600_000;

/** Also collects the events in which a patched statement ran. */
class ProbedLog extends ProgramEventLog {
  readonly faulty = new Set<Handled>();
  #turn = 0;

  override event(event: SimEvent): void {
    super.event(event);
    this.#turn++;
    plantedPassed.length = 0;
  }

  settled(): void {
    const event = this.byTurn.get(this.#turn);
    if (event !== undefined && plantedPassed.length > 0) this.faulty.add(event);
  }
}

const file = process.argv[2];
const repro = readRepro(file);
const testbed = await findTestbed(repro.scenario.target);
const pool = poolEvaluator(testbed.modules, { jobs: 1 });

async function shrinkRepro(): Promise<Scenario> {
  const enough = new AbortController();
  const shrunk = await shrink(repro.scenario, repro.failure, pool, {
    testbed,
    budgetMs: HOUR_MS,
    signal: enough.signal,
    progress({ tried }) {
      if (tried >= SHRINK_RUNS) enough.abort();
    },
  });
  writeRepro(dirname(file), reproOf(shrunk, repro.failure));
  return shrunk.scenario;
}

async function locate(scenario: Scenario): Promise<Located> {
  const { witnessed, checksum } = await pool.evaluate(scenario, { witness: true });
  if (witnessed === undefined) return { result: 'noEvent', chance: 0 };
  const log = new ProbedLog();
  const run = await simulate(scenario, testbed, { observer: log, journal: log });
  // A run ends within its last event.
  log.settled();
  assert.equal(run.checksum, checksum);
  const isFaulty = (event: NodeEvent): boolean =>
    [...log.faulty].some(
      (one) =>
        one.time - run.startedNs === event.time &&
        (['node', 'what', 'name', 'from', 'content'] as const).every((field) => one[field] === event[field]),
    );
  const chance = log.faulty.size / new Set(log.byTurn.values()).size;
  const certain = await findCertain(scenario, witnessed, pool, () => false);
  if (certain === undefined) return { result: 'noEvent', chance };
  if (isFaulty(certain.event)) return { result: 'atEvent', chance };
  return { result: certain.earlier.some(isFaulty) ? 'before' : 'elsewhere', chance };
}

try {
  const small = repro.shrunk === undefined ? await shrinkRepro() : repro.scenario;
  process.stdout.write(JSON.stringify(await locate(small)));
} finally {
  await pool.close();
}
