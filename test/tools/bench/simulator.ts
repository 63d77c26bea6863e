/**
 * The speed of a search, in simulated seconds per second of processor time, beside that of the release f7fbe93.
 *
 * Both versions simulate and check the same scenarios, which the release's `explore` draws with its defaults. They take
 * turns, run by run, so that a busy machine slows both alike. A version could gain by doing less, so a row is WRONG if
 * the two differ much in operations or simulated time, or if this checkout checks fewer runs to the end.
 *
 * For a quick look: SPLITBRAIN_TARGETS=raft,dfs narrows the targets, SPLITBRAIN_SEEDS=4 sets the measured runs of each,
 * and SPLITBRAIN_BASE=../other names a checkout to compare with in place of the release.
 */
import { join, resolve } from 'node:path';
import type { Outcome } from '../../../harness/explore/evaluate/evaluate.ts';
import type { Scenario } from '../../../harness/repro/run/scenario.ts';
import { targets } from '../../../targets/index.ts';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import type { Benchmark, Measurement } from './benchmark.ts';
import { Contender, functionIn, unpackRelease } from './simulator/version.ts';

const RELEASE = 'f7fbe93';
const SEEDS = 12;
/** Runs of each target before the measured ones, with other seeds. */
const WARM_UPS = 4;
/** The defaults of `splitbrain explore` in the release. */
const DEFAULTS = { timeLimit: '20s', operationTimeout: '3s', shrink: false };
/** The Raft of the manual's figure. It is no part of the mean. */
const RAFT = { nodes: '5', workload: 'kv', rate: '100' };
/** The release's search asks for the behaviours of every nth run. Both sides do so here. */
const LOOK_AT = 4;
/** Share by which the work of the two versions may differ. Their targets differ, and so do their histories. */
const TOLERANCE = 0.1;

/** What one version did in the measured runs of a target. */
interface Work {
  readonly ms: number;
  readonly seconds: number;
  readonly operations: number;
  /** Runs that passed, or in which too little happened. In the others, a check failed or gave up. */
  readonly checked: number;
}

interface Comparison {
  readonly base: Work;
  readonly here: Work;
  /** Number of runs that had the same checksum in both versions. */
  readonly same: number;
}

async function byTurns(both: readonly Contender[], scenarios: readonly Scenario[]): Promise<Outcome[][]> {
  const outcomes = both.map((): Outcome[] => []);
  for (const [at, scenario] of scenarios.entries()) {
    for (const side of at % 2 === 0 ? [0, 1] : [1, 0])
      outcomes[side].push(await both[side].evaluate(scenario, { features: at % LOOK_AT === 0 }));
  }
  return outcomes;
}

async function compare(both: readonly Contender[], scenarios: readonly Scenario[]): Promise<Comparison> {
  for (const contender of both) await contender.turnTo(scenarios[0].target);
  await byTurns(both, scenarios.slice(0, WARM_UPS));
  const before = both.map(({ usedMs }) => usedMs);
  const outcomes = await byTurns(both, scenarios.slice(WARM_UPS));
  const [base, here] = outcomes.map((runs, side): Work => ({
    ms: both[side].usedMs - before[side],
    seconds: runs.reduce((sum, run) => sum + run.simulatedMs / 1000, 0),
    operations: runs.reduce((sum, run) => sum + run.operations, 0),
    checked: runs.filter(({ valid, thin }) => valid === true || thin === true).length,
  }));
  return {
    base,
    here,
    same: outcomes[0].filter((run, at) => run.checksum === outcomes[1][at].checksum).length,
  };
}

const speedOf = ({ seconds, ms }: Work): number => (1000 * seconds) / ms;

/** How the work of the two versions differs, where it differs too much for a fair comparison. */
function unequalWork({ base, here }: Comparison): string[] {
  const differs = (field: keyof Work): boolean => !(Math.abs(here[field] / base[field] - 1) <= TOLERANCE);
  const words = (field: keyof Work, what: string): string =>
    `${here[field].toFixed(0)} ${what} against ${base[field].toFixed(0)}`;
  return [
    ...(differs('operations') ? [words('operations', 'operations')] : []),
    ...(differs('seconds') ? [words('seconds', 'simulated seconds')] : []),
    ...(here.checked < base.checked ? [words('checked', 'checked runs')] : []),
  ];
}

/** The geometric mean of the speeds. For a single comparison, that is its own speed. */
function rowOf(name: string, comparisons: readonly Comparison[], wrong: readonly string[]): Measurement {
  const meanOf = (value: (each: Comparison) => number): number =>
    Math.exp(comparisons.reduce((sum, each) => sum + Math.log(value(each)), 0) / comparisons.length);
  const base = meanOf((each) => speedOf(each.base));
  const here = meanOf((each) => speedOf(each.here));
  // The ratio of runs per second gains nothing from simulated time in which little happens.
  const byRuns = meanOf((each) => each.base.ms / each.here.ms);
  const ms = comparisons.reduce((sum, each) => sum + each.here.ms, 0);
  const same = comparisons.reduce((sum, each) => sum + each.same, 0);
  const ratio = here / base;
  return {
    name: `simulated seconds: ${name}`,
    operations: (here * ms) / 1000,
    ms,
    outcome:
      `${ratio.toFixed(2)} times the base's ${base.toFixed(0)} /s (${byRuns.toFixed(2)} by runs), ` +
      `${same} runs with its checksum`,
    values: { speed: here, baseSpeed: base, ratio, byRuns },
    ...(wrong.length > 0 && { wrong: wrong.join('; ') }),
  };
}

async function* measureIn(scratch: string): AsyncGenerator<Measurement> {
  const { SPLITBRAIN_TARGETS, SPLITBRAIN_SEEDS, SPLITBRAIN_BASE } = process.env;
  const names = SPLITBRAIN_TARGETS?.split(',') ?? Object.keys(targets);
  const seeds = Number(SPLITBRAIN_SEEDS ?? SEEDS);
  if (!Number.isInteger(seeds) || seeds < 1)
    throw new Error('SPLITBRAIN_SEEDS: expected a number of runs, such as 4');
  const root = SPLITBRAIN_BASE === undefined ? unpackRelease(RELEASE, scratch) : resolve(SPLITBRAIN_BASE);
  const prepare = await functionIn(root, 'prepareExploration');
  const draw = await functionIn(root, 'drawScenario');
  await using base = await Contender.start(root, names[0]);
  await using here = await Contender.start(ROOT, names[0]);
  const run = async (target: string, options = {}): Promise<Comparison> => {
    const { space } = await prepare(target, { ...DEFAULTS, ...options, out: join(scratch, 'store') });
    const scenarios = Array.from({ length: WARM_UPS + seeds }, (_, at) => draw(space, String(at + 1)));
    return compare([base, here], scenarios);
  };
  const all: Comparison[] = [];
  for (const name of names) {
    const comparison = await run(name);
    all.push(comparison);
    yield rowOf(name, [comparison], unequalWork(comparison));
  }
  if (names.includes('raft')) {
    const raft = await run('raft', RAFT);
    yield rowOf('five Raft nodes, 100 requests/s', [raft], unequalWork(raft));
  }
  const unequal = names.filter((_, at) => unequalWork(all[at]).length > 0);
  yield rowOf(
    `geometric mean of ${names.length} targets`,
    all,
    unequal.map((name) => `unequal work in ${name}`),
  );
}

export const simulator: Benchmark = {
  name: 'simulator',
  async *run() {
    const directory = temporaryDirectory();
    try {
      yield* measureIn(directory.path);
    } finally {
      directory.remove();
    }
  },
};
