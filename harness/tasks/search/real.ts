/**
 * The parts of `splitbrain explore` that differ on real clusters. A real run cannot be made again, so each one keeps
 * its directory, as after `splitbrain test`. The runs of a server may share a cluster (cluster-reuse.ts).
 */
import type { ExplorationReport } from '../../../reports/index.ts';
import { verdictWords } from '../../../reports/words.ts';
import { sum } from '../../base/collections.ts';
import { fromHere } from '../../base/shell.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { ClusterReuse } from '../../explore/evaluate/cluster-reuse.ts';
import type { Evaluator, Outcome } from '../../explore/evaluate/evaluate.ts';
import { markKnown } from '../../explore/evaluate/outcome.ts';
import { summarizeRecord } from '../../explore/evaluate/real-evaluator.ts';
import type { PairTally } from '../../explore/pairs.ts';
import { RealBudget } from '../../explore/strategies/real-budget.ts';
import { listParts } from '../../explore/strategies/strategy.ts';
import { listRecoveryWaits } from '../../history/recovery.ts';
import { explainLeftOut } from '../../plan/search.ts';
import type { MissingRequirement } from '../../run/checks/checklist.ts';
import { abortAfter } from '../../run/drive/cut.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { CLIENTS_AND_NEMESIS, type Driver } from '../../run/test-request.ts';
import { createRun } from '../../run/new-run.ts';
import type { WrittenRun } from '../../run/write-run.ts';
import type { Watch } from '../common/cluster-steps.ts';
import { runAndStore } from '../common/runs.ts';
import { type PreparedExploration, seedDestination } from './plan.ts';

export class RealRuns implements Evaluator {
  /** Clusters side by side would disturb each other's timing, and a running cluster exists only once. */
  readonly width = 1;
  /** The directory of each run, by its seed. */
  readonly directories = new Map<string, string>();
  readonly clusters: ClusterReuse;
  readonly budget: RealBudget | undefined;
  readonly #prepared: PreparedExploration;
  readonly #watch: Watch;

  constructor(prepared: PreparedExploration, watch: Watch) {
    this.#prepared = prepared;
    this.#watch = watch;
    this.budget =
      prepared.budgetMs === undefined
        ? undefined
        : new RealBudget(prepared.budgetMs, prepared.workloads.length);
    this.clusters = new ClusterReuse({
      ...prepared,
      ...watch,
      store: prepared.flags.out,
      parts: listParts(prepared.space),
    });
  }

  async evaluate(scenario: Scenario): Promise<Outcome> {
    const { observer, signal } = this.#watch;
    const { directory, record } = await this.clusters.run(scenario, (runtime) =>
      this.#store(scenario, runtime),
    );
    this.budget?.recordClosingTime(measureClosingMs(record));
    const outcome = markKnown(summarizeRecord(record), scenario.known);
    if (outcome.valid !== false) signal.throwIfAborted();
    observer.phase(`${outcome.isKnown ? 'KNOWN' : verdictWords(outcome.valid).word} ${fromHere(directory)}`);
    return outcome;
  }

  #store(scenario: Scenario, runtime: Runtime): Promise<WrittenRun> {
    const { testbed, flags, createScenario } = this.#prepared;
    const { seed, workload, faults } = scenario;
    const run = createRun(flags.out, testbed.target.name, seed);
    this.directories.set(seed, run.directory);
    const families = [...new Set(faults.map(({ plan }) => plan.family))].join(',') || 'none';
    this.#watch.observer.phase(
      `run ${this.directories.size}, seed ${seed}: workload ${workload}, faults ${families}`,
      'routine',
    );
    // The seed alone does not repeat a run that avoids the faults of a finding.
    const hasAllFaultsOfSeed = faults.length === createScenario(seed).faults.length;
    const destination = hasAllFaultsOfSeed ? seedDestination(this.#prepared, seed) : { store: flags.out };
    const options = { ...destination, run, runtime, driver: this.#createDriver(scenario) };
    return runAndStore(scenario, testbed, options, this.#watch);
  }

  /** The time limits begin when the driver is called, that is, once the nodes are ready. */
  #createDriver(scenario: Scenario): Driver {
    return {
      drive: (run, ...rest) => {
        const { workMs, allMs } = this.budget?.limitRun(scenario) ?? {};
        return CLIENTS_AND_NEMESIS.drive(
          { ...run, mainPhaseTimeUp: abortAfter(workMs), timeUp: abortAfter(allMs) },
          ...rest,
        );
      },
    };
  }

  close(): Promise<void> {
    return this.clusters.close();
  }
}

/** How long the run's closing phase took, without the faults that the audit injects. 0 if it had no such phase. */
function measureClosingMs({ history, results: { startedMs, faults } }: WrittenRun['record']): number {
  const endNs = listRecoveryWaits(history).at(-1)?.value.limit;
  if (startedMs === undefined || endNs === undefined) return 0;
  const removalsNs = sum(faults.map(({ start, end = start }) => (start > endNs ? end - start : 0)));
  return Date.now() - startedMs - (endNs + removalsNs) / NANOS_PER_MS;
}

/** The field `real` of the JSON report. Programs read it, so the wording and the order of `missing` must not change. */
export function describeReach(
  prepared: PreparedExploration,
  { confirmed }: PairTally,
  missing: readonly MissingRequirement[],
): NonNullable<ExplorationReport['real']> {
  const families = listParts(prepared.space).map(({ family }) => family.name);
  const listMissing = (prefix: string): string[] =>
    missing.flatMap(({ requirement }) =>
      requirement.startsWith(prefix) ? requirement.slice(prefix.length) : [],
    );
  return {
    runtime: prepared.runtime.name,
    confirmed: families.filter((name) => confirmed.has(name)),
    leftOut: explainLeftOut(prepared),
    unconfirmed: families.filter((name) => !confirmed.has(name)),
    missing: [
      ...listMissing('workload ').map((name) => `the workload ${name}`),
      ...listMissing('fault ').map((name) => `a confirmed fault of the family ${name}`),
    ],
  };
}
