/** `splitbrain races`: a whole search beside that of a release, and what large tables cost. */
import assert from 'node:assert/strict';
import { chmodSync, symlinkSync } from 'node:fs';
import { join, relative } from 'node:path';
import { placeRoles } from '../../../../harness/external/roles.ts';
import { loadRaceSubject } from '../../../../harness/races/kind/plan.ts';
import { AppProfile } from '../../../../harness/races/profile/profile.ts';
import { HoldPlanner } from '../../../../harness/races/planning/holds.ts';
import { prepareRequests } from '../../../../harness/races/execution/send.ts';
import { AppSession } from '../../../../harness/races/execution/app-session.ts';
import { BETTER_AUTH, TEN_RACES, listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { type Benchmark, type Measurement, medianOf } from '../benchmark.ts';
import { unpackRelease } from '../simulator/version.ts';

const RELEASE = '5d2d113';
const GOAL = { findMs: 20_000, ofRelease: 1.3, ratio: 2 };
const ROWS = { small: 10, large: 1_000_000 };
const TRIALS = 100;
const TIMEOUT_MS = 60_000;

/** Both times begin with the command. */
async function timeSearch(target: string, flags: readonly string[] = [], root = ROOT) {
  const begunMs = performance.now();
  let printed = '';
  let foundMs: number | undefined;
  const watch = (text: string): void => {
    printed += text;
    if (printed.includes('found: ')) foundMs ??= performance.now() - begunMs;
  };
  const started = (child) => child.stderr?.on('data', watch);
  const report = await searchRaces(join(root, relative(ROOT, target)), flags, { root, started });
  return { report, foundMs, ms: performance.now() - begunMs };
}

function unpackWithLibraries(commit: string, directory: string): string {
  // PostgreSQL runs as another user.
  chmodSync(directory, 0o755);
  const root = unpackRelease(commit, directory);
  symlinkSync(join(ROOT, 'test/libraries/node_modules'), join(root, 'test/libraries/node_modules'));
  return root;
}

/** Each pair that fails with the release must still fail. */
async function compareWithRelease(target: string, pair: string, findGoalMs?: number): Promise<Measurement[]> {
  const scratch = temporaryDirectory();
  try {
    const release = unpackWithLibraries(RELEASE, scratch.path);
    // The first run of each version migrates, and fills the caches.
    for (const root of [release, ROOT]) await timeSearch(target, [`--only=${pair}`], root);
    const before = await timeSearch(target, [], release);
    const { report, foundMs, ms } = await timeSearch(target);
    const { requests, pairs, doubts } = report;
    const failed = listPairs(report, 'failed');
    const lost = listPairs(before.report, 'failed').filter((one) => !failed.includes(one));
    const schedules = pairs.reduce((sum, each) => sum + each.schedules, 0);
    const share = `${(ms / before.ms).toFixed(2)} of ${RELEASE}`;
    return [
      {
        name: `${requests.length} requests`,
        operations: pairs.length,
        ms,
        goalMs: GOAL.ofRelease * before.ms,
        outcome: `${share}; ${schedules} schedules, ${failed.length} of ${pairs.length} pairs failed`,
        wrong: lost.length > 0 ? `${lost.join(' ')} no longer failed` : doubts.at(0)?.sentence,
      },
      {
        name: 'until the first finding',
        operations: 1,
        ms: foundMs ?? ms,
        goalMs: findGoalMs,
        wrong: foundMs === undefined ? 'nothing was found' : undefined,
      },
    ];
  } finally {
    scratch.remove();
  }
}

/** Starts the application. The returned function times one trial of its lost update, with the read and the undo. */
async function prepareTrial(rows: number, stack: AsyncDisposableStack): Promise<() => Promise<number>> {
  const options = { param: `rows=${rows}`, runtime: 'process' };
  const { testbed, runtime } = await loadRaceSubject(TEN_RACES, options, { budgetMs: TIMEOUT_MS });
  const { system, requests: prepare } = testbed.target;
  assert(system?.kind === 'roles' && prepare !== undefined);
  const cluster = runtime.create({
    runId: `bench-races-${process.pid}-${rows}`,
    nodes: placeRoles(system).flatMap(({ nodes }) => nodes),
    options: {},
    seed: '1',
    directory: '',
    progress: () => undefined,
  });
  stack.defer(() => cluster.stop());
  await cluster.start();
  assert(cluster.system !== undefined);
  const { requests } = await prepareRequests(prepare, cluster.system, TIMEOUT_MS);
  const profile = new AppProfile();
  const session = await AppSession.open(cluster, {
    invariants: [],
    timeoutMs: TIMEOUT_MS,
    signal: new AbortController().signal,
    profile,
    isInTests: false,
    showProgress: () => undefined,
    checkTime: () => undefined,
  });
  stack.defer(() => session.close());
  await session.enter({ start: await session.log.mark(), requests, pairs: [] });
  const pair = ['deposit', 'deposit'];
  const serialRuns = [await session.run(pair, { order: [0, 1] })];
  const [breakpoint] = new HoldPlanner(profile).listHolds(serialRuns, 0);
  return async () => {
    const begunMs = performance.now();
    const { breakpointResult, changes } = await session.run(pair, { order: [0, 1], breakpoint, serialRuns });
    assert(
      breakpointResult === 'reached' && changes.length === 1,
      'the trial has held a request and changed a row',
    );
    return performance.now() - begunMs;
  };
}

/** The two applications take turns, so that a busy machine slows both alike. */
async function compareTables(): Promise<Measurement[]> {
  await using stack = new AsyncDisposableStack();
  const trials = [await prepareTrial(ROWS.small, stack), await prepareTrial(ROWS.large, stack)];
  const times = trials.map((): number[] => []);
  for (let round = 0; round < TRIALS; round++)
    for (const [at, trial] of trials.entries()) times[at].push(await trial());
  const [smallMs, largeMs] = times.map(medianOf);
  return [
    { name: 'a trial on a small table', operations: 1, ms: smallMs },
    {
      name: 'a trial on a table of a million rows',
      operations: 1,
      ms: largeMs,
      goalMs: GOAL.ratio * smallMs,
      outcome: `${(largeMs / smallMs).toFixed(2)} times as long`,
    },
  ];
}

export const races: readonly Benchmark[] = [
  { name: 'races-better-auth', run: () => compareWithRelease(BETTER_AUTH, 'rename,rename', GOAL.findMs) },
  { name: 'races-large-table', run: compareTables },
];
