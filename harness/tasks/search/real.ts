/**
 * The parts of `splitbrain explore` that differ on real clusters. A real run cannot be made again, so each one keeps
 * its directory, as after `splitbrain test`.
 */
import type { ExplorationReport } from '../../../reports/index.ts';
import { fromHere } from '../../base/shell.ts';
import { version } from '../../base/version.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import type { Evaluator, Outcome } from '../../explore/evaluate/evaluate.ts';
import { outcomeOfRun } from '../../explore/evaluate/real-evaluator.ts';
import { writeRun } from '../../explore/evaluate/write-run.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { createRun } from '../../run/run.ts';
import type { Watch } from '../common/cluster-steps.ts';
import { reporters } from '../../stock/registry.ts';
import type { ExploreOptions, PreparedExploration } from './plan.ts';
import { commandOf } from './report.ts';

export class RealRuns implements Evaluator {
  /** Clusters side by side would disturb each other's timing, and a running cluster exists only once. */
  readonly width = 1;
  readonly runtime: Runtime;
  /** The directory of each run, by its seed. */
  readonly directories = new Map<string, string>();
  readonly #prepared: PreparedExploration;
  readonly #options: ExploreOptions;
  readonly #watch: Watch;
  /** The families of which a valid run had a confirmed fault. */
  readonly #confirmed = new Set<string>();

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
    if (outcome.valid === true) for (const family of outcome.confirmed ?? []) this.#confirmed.add(family);
    const word = { true: 'PASS', false: 'FAIL', unknown: 'UNKNOWN' }[`${outcome.valid}`];
    observer.phase(`${word} ${fromHere(run.directory)}`);
    return outcome;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  get reach(): Omit<NonNullable<ExplorationReport['real']>, 'missing'> {
    const { parts, rareParts = [] } = this.#prepared.space;
    const families = [...parts, ...rareParts].map(({ family }) => family.name);
    return {
      runtime: this.runtime.name,
      confirmed: families.filter((name) => this.#confirmed.has(name)),
      unconfirmed: families.filter((name) => !this.#confirmed.has(name)),
    };
  }
}
