/**
 * The parts of `splitbrain explore` that differ on real clusters. A real run cannot be made again, so each one keeps
 * its directory, as after `splitbrain test`. A search has only a few runs, so a pass needs each workload and each
 * requested family of faults in a valid one.
 */
import type { ExplorationReport } from '../../../reports/index.ts';
import { fromHere } from '../../base/shell.ts';
import { version } from '../../base/version.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import type { Evaluator, Outcome } from '../../explore/evaluate/evaluate.ts';
import { outcomeOfRun } from '../../explore/evaluate/real-evaluator.ts';
import { writeRun } from '../../explore/evaluate/write-run.ts';
import type { SearchSpace } from '../../explore/swarm.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { createRun } from '../../run/run.ts';
import type { Watch } from '../common/cluster-steps.ts';
import { reporters } from '../common/registry.ts';
import type { ExploreOptions, PreparedExploration } from './plan.ts';
import { commandOf } from './words.ts';

type Tested = Pick<Scenario, 'workload'> & Pick<Outcome, 'confirmed'>;

export class RealRuns implements Evaluator {
  /** Clusters side by side would disturb each other's timing, and a running cluster exists only once. */
  readonly width = 1;
  readonly runtime: Runtime;
  /** The directory of each run, by its seed. */
  readonly directories = new Map<string, string>();
  readonly #prepared: PreparedExploration;
  readonly #options: ExploreOptions;
  readonly #watch: Watch;
  readonly #valid: Tested[] = [];

  constructor(runtime: Runtime, prepared: PreparedExploration, options: ExploreOptions, watch: Watch) {
    this.runtime = runtime;
    this.#prepared = prepared;
    this.#options = options;
    this.#watch = watch;
  }

  async evaluate(scenario: Scenario): Promise<Outcome> {
    const { testbed } = this.#prepared;
    const { observer, signal } = this.#watch;
    const { seed, workload, faults } = scenario;
    const run = createRun(this.#options.out, testbed.target.name, seed);
    this.directories.set(seed, run.directory);
    const families = [...new Set(faults.map(({ plan }) => plan.family))].join(',') || 'none';
    observer.phase(`run ${this.directories.size}, seed ${seed}: workload ${workload}, faults ${families}`);
    const { record } = await writeRun(scenario, testbed, {
      run,
      runtime: this.runtime,
      store: this.#options.out,
      command: commandOf(scenario.target, this.#options, { seeds: `${seed}..${seed}` }),
      version: version(),
      reporters,
      observer,
      signal,
    });
    const outcome = outcomeOfRun(record);
    if (outcome.valid !== false) signal.throwIfAborted();
    if (outcome.valid === true) this.#valid.push({ workload, confirmed: outcome.confirmed ?? [] });
    const word = { true: 'PASS', false: 'FAIL', unknown: 'UNKNOWN' }[`${outcome.valid}`];
    observer.phase(`${word} ${fromHere(run.directory)}`);
    return outcome;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  get reach(): NonNullable<ExplorationReport['real']> {
    const isAsked = this.#options.nemesis !== undefined;
    return { runtime: this.runtime.name, ...reachOf(this.#valid, this.#prepared.space, isAsked) };
  }
}

/** @param isAsked whether the user has named the families. Otherwise one of them is enough for a pass. */
export function reachOf(
  valid: readonly Tested[],
  { workloads, parts, rareParts = [] }: Pick<SearchSpace, 'workloads' | 'parts' | 'rareParts'>,
  isAsked: boolean,
): Omit<NonNullable<ExplorationReport['real']>, 'runtime'> {
  const families = [...parts, ...rareParts].map(({ family }) => family.name);
  const confirmed = families.filter((name) => valid.some((run) => run.confirmed?.includes(name)));
  const unconfirmed = families.filter((name) => !confirmed.includes(name));
  const isTested = (name: string): boolean =>
    valid.some((run) => run.workload === name && (families.length === 0 || run.confirmed?.length !== 0));
  const under = families.length === 0 ? '' : ' under a confirmed fault';
  const missing = [
    ...workloads.filter((name) => !isTested(name)).map((name) => `the workload ${name}${under}`),
    ...(isAsked ? unconfirmed.map((name) => `a confirmed fault of the family ${name}`) : []),
  ];
  return { confirmed, unconfirmed, missing };
}
