/** `splitbrain races`: a whole search of Better Auth, and what a large table adds to a trial. */
import assert from 'node:assert/strict';
import { placeRoles } from '../../../../harness/external/roles.ts';
import { loadRaceSubject } from '../../../../harness/plan/races.ts';
import { Noise } from '../../../../harness/races/judge/noise.ts';
import { Points } from '../../../../harness/races/points.ts';
import { prepareRequests } from '../../../../harness/races/send.ts';
import { Habits, Stage } from '../../../../harness/races/stage.ts';
import { BETTER_AUTH, TEN_RACES, listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { type Benchmark, type Measurement, medianOf } from '../benchmark.ts';

const GOAL = { searchMs: 120_000, findMs: 20_000, ratio: 2 };
const ROWS = { small: 10, large: 1_000_000 };
const TRIALS = 100;
const TIMEOUT_MS = 60_000;

/** Both times begin with the command. */
async function searchBetterAuth(): Promise<Measurement[]> {
  const begunMs = performance.now();
  let printed = '';
  let foundMs: number | undefined;
  const watch = (text: string): void => {
    printed += text;
    if (printed.includes('found: ')) foundMs ??= performance.now() - begunMs;
  };
  const report = await searchRaces(BETTER_AUTH, [], { started: (child) => child.stderr?.on('data', watch) });
  const ms = performance.now() - begunMs;
  const { requests, pairs, doubts } = report;
  const schedules = pairs.reduce((sum, pair) => sum + pair.schedules, 0);
  return [
    {
      name: `${requests.length} requests`,
      operations: pairs.length,
      ms,
      goalMs: GOAL.searchMs,
      outcome: `${schedules} schedules, ${listPairs(report, 'failed').length} of ${pairs.length} pairs failed`,
      wrong: doubts.at(0)?.sentence,
    },
    {
      name: 'until the first finding',
      operations: 1,
      ms: foundMs ?? ms,
      goalMs: GOAL.findMs,
      wrong: foundMs === undefined ? 'nothing was found' : undefined,
    },
  ];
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
  const noise = new Noise();
  const stage = await Stage.open(cluster, {
    invariants: [],
    timeoutMs: TIMEOUT_MS,
    signal: new AbortController().signal,
    habits: new Habits(),
    noise,
    checkTime: () => undefined,
  });
  stack.defer(() => stage.close());
  await stage.enter({ start: await stage.log.mark(), requests, pairs: [] });
  const pair = ['deposit', 'deposit'];
  const usual = [await stage.run(pair, { order: [0, 1] })];
  const [point] = new Points(noise).listHolds(usual, 0);
  return async () => {
    const begunMs = performance.now();
    const { hold, changes } = await stage.run(pair, { order: [0, 1], point, usual });
    assert(hold === 'reached' && changes.length === 1, 'the trial has held a request and changed a row');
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
  { name: 'races-better-auth', run: searchBetterAuth },
  { name: 'races-large-table', run: compareTables },
];
