/**
 * Shrinks a failing scenario to a small one that fails in the same way. fast-check drives the search, one candidate
 * after another. The candidates that it will ask for next are evaluated ahead, so that all processes of the evaluator
 * have work.
 *
 * A simpler scenario can make a larger run, because a run stops at its failure, which may then come later. Shrinking
 * may pass through such a scenario, but never ends with one that does more than the given run.
 */
import fc from 'fast-check';
import { STARTUP } from '../../history/external/startup.ts';
import { PROGRESS } from '../../history/progress.ts';
import { findKind } from '../../run/kind.ts';
import { hasDatabase } from '../../run/target/load-target.ts';
import type { KeptRepro, Repro, Share } from '../../run/repro/repro.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { rangesByWorkload } from '../../run/target/search-options.ts';
import { labelFault } from '../../store/fault-record.ts';
import type { Evaluator, Failure } from '../evaluate/evaluate.ts';
import { type FailingRun, ScenarioArbitrary, type TestbedRules } from './arbitrary.ts';
import { Search, type ShrinkOptions, type ShrinkProgress } from './search.ts';
import { countPorted, portableFaults } from './simplify/faults.ts';
import { countPerformed, estimateCost, isSmaller } from './size.ts';
import { unscheduledOf } from './troubles.ts';
import { plansRemoval } from '../../run/phases/audit/plan.ts';

/** If even the smallest run starts its databases and instances, tidying it would take the time that its cause needs. */
const COSTLY = { seedsMax: 1, fewSteps: 12 };
/** Without a database, a small run is cheap enough for more seeds. */
const WITHOUT_DATABASE = { ...COSTLY, seedsMax: 6 };

export interface Shrunk extends ShrinkProgress {
  /** Whether shrinking ended because no simpler scenario fails, rather than because the time was over. */
  readonly finished: boolean;
  /** Present if nothing smaller than the given run failed. */
  readonly unchanged?: true;
  /** True if shrinking finished, and removing any one of the remaining faults made the failing check pass. */
  readonly needsEachFault: boolean;
  /** In the simulator: the same for each trouble (troubles.ts), whether shrinking finished or not. */
  readonly isProved?: boolean;
  /** On real clusters: how often the result failed, if there was time to measure that. */
  readonly fails?: Share;
  /** On real clusters: the failure of the harness that ended shrinking. */
  readonly trouble?: string;
}

export function rulesOf({ families, target }: ShrinkOptions['testbed']): TestbedRules {
  const { hasAlikeNodes, isCostly } = findKind(target);
  const nodes = hasAlikeNodes
    ? { families, nodesMin: target.nodesMin ?? 1 }
    : { families: [], nodesMin: Infinity };
  const costly = target.system !== undefined && hasDatabase(target.system) ? COSTLY : WITHOUT_DATABASE;
  const pollingWorkloads = target.workloads.flatMap(({ name, background }) =>
    background?.devices ? name : [],
  );
  return { ...nodes, pollingWorkloads, ...(isCostly ? costly : { ranges: rangesByWorkload(target) }) };
}

/**
 * Shrinks a scenario that failed in this way. Resolves with the smallest one that was found within the budget. Rejects
 * like the evaluator when the scenario cannot be run, and with an Error when it does not fail.
 */
export async function shrink(
  scenario: Scenario,
  failure: Failure,
  evaluator: Evaluator,
  options: ShrinkOptions,
): Promise<Shrunk> {
  const search = new Search(evaluator, failure, options);
  const deadline = search.now() + options.budgetMs;
  const followed = options.leads && estimateCost(scenario, options.leads.performed.operations);
  const rules = { ...rulesOf(options.testbed), processes: options.processes, followed };
  const isInSteps = scenario.steps !== undefined;
  if (isInSteps || !(await search.follow(deadline))) await search.start(scenario);
  await search.dropSteps();
  // A failed start has no operations and no faults to remove, and each try may take a whole `readyTimeoutMs`.
  if (failure.kind === STARTUP) await search.spellOut();
  const finished = failure.kind === STARTUP || (await reduce(search, rules));
  if (finished && !isInSteps) await retryWithPortableFaults(search, scenario, rules);
  await search.time();
  search.stepBack();
  const isFew = finished || search.hasFewFaults;
  const isProved = isFew && (await search.prove(finished ? Infinity : deadline + (options.proofMs ?? 0)));
  const shrunk = { ...search.state, finished, needsEachFault: finished && isProved, isProved };
  return isSmaller(shrunk, scenario, search.limit) ? shrunk : { ...shrunk, unchanged: true };
}

/** The content of `repro.json` after this failure was shrunk. */
export function reproOf(
  { scenario, outcome, finished, needsEachFault, isProved, fails }: Shrunk,
  failure: Failure,
  notes: Pick<NonNullable<Repro['shrunk']>, 'recipe' | 'unchanged' | 'added'> = {},
): KeptRepro {
  const { faults, families } = outcome;
  const named = families?.map((family, place) => labelFault(family, faults[place])) ?? faults;
  // List the simulator's own troubles and the progress phase as faults, though no schedule has them. Otherwise a report
  // could say that none is needed.
  const others = isProved === undefined ? [] : unscheduledOf(scenario).map(({ words }) => words);
  // A run may stop before those phases, and a lone node has no minority to take away.
  const { hasRemoval = scenario.progressLimitMs > 0 || plansRemoval(scenario) } = outcome;
  const alone = hasRemoval ? [labelFault(PROGRESS, 'a majority left alone at the end')] : [];
  const shrunk = {
    operations: countPerformed({ scenario, outcome }).operations,
    nodes: scenario.nodes.length,
    faults: [...named, ...others, ...alone],
    finished: needsEachFault,
    ...(!finished && { stoppedEarly: true as const }),
    ...notes,
  };
  return { scenario, failure: outcome.failure ?? failure, shrunk, ...(fails && { fails }) };
}

/** Shrinks the search's scenario as far as the time allows. Returns whether no simpler one fails. */
async function reduce(search: Search, rules: TestbedRules): Promise<boolean> {
  await search.spellOut();
  // The later rounds try many seeds. They gain most once the final operations can be removed too.
  let finished = await simplify(search, { ...rules, isHasty: true });
  if (finished) await search.unroll();
  const wasGenerated = search.isGenerated;
  finished &&= await simplify(search, rules);
  if (finished && wasGenerated !== search.isGenerated) finished = await simplify(search, rules);
  if (finished && (await search.unroll())) finished = await simplify(search, rules);
  await search.end();
  return search.stepBack() && finished ? reduce(search, rules) : finished;
}

/**
 * Another kind of fault rarely meets the few operations that are left at the right moment, but often meets one of the
 * whole run. So if the result has faults that processes lack, shrinking begins again without them.
 */
async function retryWithPortableFaults(search: Search, given: Scenario, rules: TestbedRules): Promise<void> {
  const first = search.state;
  for (const { scenario } of portableFaults(given, [], { ...rules, partsMax: 1 })) {
    if (countPorted(scenario, first.scenario, rules.processes) === 0 || !search.hasTimeToRetry) return;
    if (!(await search.fails(scenario))) continue;
    if (!(await reduce(search, rules))) search.accept(first);
    return;
  }
}

/**
 * Moves to ever simpler failing scenarios, until the end or until generated operations could be written out. Returns
 * false when it was stopped before that.
 */
async function simplify(search: Search, rules: TestbedRules): Promise<boolean> {
  const arbitrary = new Prefetching(search, rules);
  const property = fc.asyncProperty(arbitrary, async (candidate) => !(await search.fails(candidate)));
  await fc.check(property, { numRuns: 1 });
  return !search.stops();
}

/** Shrinks the search's smallest scenario. The next candidates are evaluated before they are asked for. */
class Prefetching extends ScenarioArbitrary {
  readonly #search: Search;

  constructor(search: Search, rules: TestbedRules) {
    const { state, isGenerated } = search;
    const goesOn = (): boolean => !search.stops() && search.isGenerated === isGenerated;
    const describeRun = (): FailingRun => ({
      operations: search.state.outcome.operations,
      leads: search.leads,
    });
    super(() => state.scenario, { ...rules, describeRun }, goesOn);
    this.#search = search;
  }

  override shrink(value: Scenario, context?: unknown): fc.Stream<fc.Value<Scenario>> {
    return fc.stream(this.#prefetch(super.shrink(value, context)));
  }

  *#prefetch(candidates: Iterable<fc.Value<Scenario>>): Generator<fc.Value<Scenario>, void> {
    const waiting: fc.Value<Scenario>[] = [];
    for (const candidate of candidates) {
      this.#search.begin(candidate.value);
      waiting.push(candidate);
      while (this.#search.busy) {
        const next = waiting.shift();
        if (next === undefined) break;
        yield next;
      }
    }
    yield* waiting;
  }
}
