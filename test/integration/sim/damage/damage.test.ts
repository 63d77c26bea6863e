/**
 * The checkers prove that they can fail. Every stock workload gets a short simulated run that passes. Each damage of
 * damages.ts then changes that run, and the workload's own checkers must not pass the result.
 *
 * The test has no table of workloads. It takes them from the registries. Each damage is strong enough to be certain,
 * and says why. Three general arguments settle the cases in which a history may stay legal:
 *
 * - A renamed function breaks no promise, and some checkers rightly know operations by their values. But a new name
 *   must never hide a violation. So each function is renamed in each damaged history, which must still not pass.
 * - If the checkers accept the written values in any order, they judge a set. A repeated addition does not harm it.
 * - If all checkers pass a run without its history, and not without its logs, the promise is about the logs. Then the
 *   logs are damaged.
 */
import assert from 'node:assert/strict';
import { simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { listCheckers, type Testbed } from '../../../../harness/run/testbed.ts';
import { nothing, type Generator } from '../../../../harness/generator/index.ts';
import { worst, type Checker, type Validity } from '../../../../harness/history/checker.ts';
import { moduleBeside } from '../../../../harness/base/module-url.ts';
import { filterApplicable, runChecker } from '../../../../harness/run/checks/run-checker.ts';
import type { CheckResult } from '../../../../harness/store/results.ts';
import type { Workload } from '../../../../harness/run/target/workload.ts';
import { NANOS_PER_MS } from '../../../../harness/base/time.ts';
import { targets } from '../../../../targets/index.ts';
import * as maelstrom from '../../../../targets/maelstrom/index.ts';
import { outsideLock, queue, workloads } from '../../../../targets/workloads/index.ts';
import { scenarioOf, testbedOf } from '../../../support/simulate.ts';
import {
  damagedHistories,
  damagedLogs,
  readsIn,
  renamed,
  type Damaged,
  type Run,
  type Whole,
} from './damages.ts';
import { REDELIVERY_MS, standInFor, withBackgroundWork } from './stand-in.ts';

/** The next seed is tried if no answer changes in a run, as when no read meets a job before its end. */
const SEEDS = [1, 2, 3, 4];
const RATE = 50;
const WORK_MS = { whole: 2000, shorter: 700 };
const CHECK_MS = 60_000;
const SHARE_MIN = 0.4;

/** A workload, and the target that runs it. Without a target, the stand-in does. */
interface Subject {
  readonly workload: Workload;
  readonly testbed?: Testbed | undefined;
}

const testbeds = await Promise.all(Object.keys(targets).map(testbedOf));
/** The stand-in needs a cluster only for its clock. */
const idle = await testbedOf(moduleBeside(import.meta.url, '../../../fixtures/targets/gossip-target'));

/** The workloads of all targets, and the other stock ones. These run on a target with a workload of the same name. */
function allSubjects(): Subject[] {
  const own = testbeds.flatMap((testbed) =>
    testbed.target.workloads.map((workload) => ({ workload, testbed })),
  );
  const lock = outsideLock({
    leaseMs: 1000,
    acquire: () => Promise.resolve(1),
    release: () => undefined,
    token: Number,
  });
  const acked = queue.with({ redeliveryMs: REDELIVERY_MS });
  const others = [...workloads, lock.workload, acked, ...Object.values(maelstrom)].map((workload) => ({
    workload,
    testbed: workload.client ? undefined : own.find((one) => one.workload.name === workload.name)?.testbed,
  }));
  return [...Map.groupBy([...own, ...others], ({ workload }) => workload).values()].map(([first]) => first);
}

async function runOf({ workload, testbed }: Subject, seed: number, timeLimitMs: number): Promise<Whole> {
  const host = testbed ?? { ...idle, target: { ...idle.target, client: standInFor(workload) } };
  const bed = { ...host, target: { ...host.target, workloads: [workload] } };
  const run = await simulate(scenarioOf(bed, { seed, nemesis: 'none', timeLimitMs, rate: RATE }), bed);
  assert.deepEqual(run.problems, []);
  const history = workload.background === undefined ? run.history : withBackgroundWork(run.history);
  return { history, logs: run.logs, finalFrom: timeLimitMs * NANOS_PER_MS };
}

/** A whole run, and a shorter one whose final operations are those of the whole one. */
async function runsOf(
  { workload, testbed }: Subject,
  seed = SEEDS[0],
): Promise<[whole: Whole, shorter: Whole]> {
  let final: Generator | undefined;
  const sameEnd: Workload = {
    ...workload,
    finalGenerator: (options) => (final ??= workload.finalGenerator?.(options) ?? nothing),
  };
  const subject = { workload: sameEnd, testbed };
  return [await runOf(subject, seed, WORK_MS.whole), await runOf(subject, seed, WORK_MS.shorter)];
}

function checksOf(checkers: readonly Checker[], { history, logs }: Run): Promise<CheckResult[]> {
  return Promise.all(checkers.map((checker) => runChecker(checker, history, { logs, timeoutMs: CHECK_MS })));
}

/** A run to which no checker applies has tested nothing. */
async function verdictOf(checkers: readonly Checker[], run: Run): Promise<Validity> {
  const checks = await checksOf(filterApplicable(checkers, run.history), run);
  return checks.length === 0 ? 'unknown' : worst(checks.map(({ valid }) => valid));
}

async function readsOnlyLogs(checkers: readonly Checker[], run: Run): Promise<boolean> {
  const withoutHistory = await checksOf(checkers, { ...run, history: [] });
  return (
    withoutHistory.every(({ valid }) => valid === true) &&
    (await verdictOf(checkers, { ...run, logs: {} })) !== true
  );
}

/** The damaged runs that these checkers must not pass. */
async function damagedRuns(checkers: readonly Checker[], run: Whole, shorter: Whole): Promise<Damaged[]> {
  if (await readsOnlyLogs(checkers, run)) return damagedLogs(run);
  const all: Damaged[] = [];
  for (const damaged of damagedHistories(run, shorter)) {
    if (damaged.unless === undefined || (await verdictOf(checkers, damaged.unless)) !== true)
      all.push(damaged);
  }
  return all;
}

/** The damages that these checkers misjudge, each with their verdict. */
async function misjudged(checkers: readonly Checker[], all: readonly Damaged[]): Promise<string[]> {
  const found: string[] = [];
  for (const damaged of all) {
    const { name, isViolation, history } = damaged;
    const valid = await verdictOf(checkers, damaged);
    if (isViolation ? valid !== false : valid === true) found.push(`${name}: ${valid}`);
    if (valid === true) continue;
    for (const f of new Set(history.map((entry) => entry.f))) {
      if ((await verdictOf(checkers, renamed(damaged, f))) === true)
        found.push(`${name}, and rename ${f}: true`);
    }
  }
  return found;
}

const alwaysTrue: Checker = {
  name: 'always-true',
  check: (history) => ({
    valid: true,
    summary: 'Fine.',
    problems: [],
    examined: { judged: history.length + 1 },
  }),
};

/** Functions whose results a checker skips unless they have their shape. It must then withhold its pass. */
const SHAPED: Readonly<Record<string, readonly string[]>> = {
  fencing: ['acquire', 'campaign'],
  'lost-update': ['update', 'cas-update', 'read'],
  'reader-isolation': ['examine'],
  watches: ['watch', 'set'],
  sessions: ['register', 'list'],
  'sequential-order': ['create', 'children'],
  'record-append': ['append', 'read'],
  'record-integrity': ['read'],
};

const namesOf = (all: readonly Damaged[]): string[] => all.map(({ name }) => name);

describe('the checkers of stock workloads', () => {
  const subjects = allSubjects();
  /** The number of workloads that met each damage. */
  const met = new Map<string, number>();

  for (const subject of subjects) {
    const { workload, testbed } = subject;
    const { checkers } = workload;

    describe(`${workload.name}, run by ${testbed?.target.name ?? 'the stand-in'}`, () => {
      let [run, shorter]: Whole[] = [];
      let damaged: Damaged[] = [];
      let lacking: string[] = [];
      before(async () => {
        for (const seed of SEEDS) {
          [run, shorter] = await runsOf(subject, seed);
          damaged = await damagedRuns(checkers, run, shorter);
          lacking = ['remove all reads'];
          if (readsIn(run.history).length > 0) lacking.push('invent a value');
          if (lacking.length > 1 && !(await readsOnlyLogs(checkers, run))) lacking.push('turn a read back');
          lacking = lacking.filter((name) => !namesOf(damaged).includes(name));
          if (lacking.length === 0) break;
        }
      });

      it('should pass the whole run, and say what they examined', async () => {
        for (const { checker, valid, summary } of await checksOf(checkers, run))
          assert.equal(valid, true, `${checker}: ${summary}`);
        const all = testbed === undefined ? checkers : listCheckers(testbed, workload);
        const passed = (await checksOf(filterApplicable(all, run.history), run)).filter(
          ({ valid }) => valid === true,
        );
        assert.deepEqual(
          passed.filter(({ examined }) => examined === undefined).map(({ checker }) => checker),
          [],
        );
      });

      it('should meet the damages that fit its operations', () => {
        assert.deepEqual(lacking, []);
        for (const name of namesOf(damaged)) met.set(name, (met.get(name) ?? 0) + 1);
        for (const { history, logs } of damaged)
          assert.notDeepEqual([history, logs], [run.history, run.logs]);
      });

      it('should pass no damaged run', async () => {
        assert.deepEqual(await misjudged(checkers, damaged), []);
      });

      for (const checker of checkers.filter(({ name }) => name in SHAPED)) {
        it(`should not pass ${checker.name} if one result is nil`, async () => {
          const results = SHAPED[checker.name].flatMap(
            (f) => run.history.find((entry) => entry.type === 'ok' && entry.f === f) ?? [],
          );
          assert.notDeepEqual(results, []);
          for (const entry of results) {
            const history = run.history.with(entry.index, { ...entry, value: null });
            assert.notEqual(await verdictOf([checker], { ...run, history }), true, entry.f);
          }
        });
      }

      it('should be told from a checker that always says true', async () => {
        const all = await damagedRuns([alwaysTrue], run, shorter);
        assert.notDeepEqual(all, []);
        assert.deepEqual(
          await misjudged([alwaysTrue], all),
          namesOf(all).map((name) => `${name}: true`),
        );
      });
    });
  }

  describe('all together', () => {
    // Losses and repetitions fit only some workloads. A mistake in these damages must not make them fit none.
    it('should meet every damage in many workloads', () => {
      assert.equal(met.size, 5);
      for (const [name, count] of met)
        assert.ok(count >= subjects.length * SHARE_MIN, `${name}: only ${count}`);
    });
  });
});
