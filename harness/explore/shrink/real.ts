/**
 * Shrinks a failing scenario (the description of a run) on real clusters. Unlike in the simulator (shrink.ts), one
 * *try* of a candidate costs seconds, and a failure does not show every time. A try that does not fail is a *miss*. So:
 *
 * 1. Jump to a *guess*, a small excerpt around the checker's evidence (guesses.ts). Measure how often it fails, which
 *    tells how many misses it takes to rule out a candidate.
 * 2. Go through the few passes of simplify/ that remove much, and accept a candidate at its first failure.
 * 3. Measure how often the result fails, and go back to the previous scenario if the result was accepted by luck.
 *
 * A scenario whose workload generates the operations is a *recipe* (run/repro/recipe.ts). As long as no short list of
 * operations fails, the recipe itself gets shorter and lighter, and each of its failures gives new guesses. A run in
 * steps (a fault, a wait, a few operations) always stays a recipe: it loses steps, and keeps its load.
 *
 * Only failures on fresh clusters count. So the best scenario so far is a true result whenever the user interrupts.
 */
import { UsageError } from '../../base/errors.ts';
import { ASSERTIONS } from '../../history/assertions.ts';
import { isKnownFailure } from '../../history/findings/finding.ts';
import { parseName } from '../../history/findings/key.ts';
import { countRunsToFail } from '../../run/repro/recipe.ts';
import type { MeasuredFailureRate } from '../../run/repro/repro.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Outcome } from '../evaluate/evaluate.ts';
import { HARNESS_FAILURE_OUTCOME } from '../explore.ts';
import { type Clock, readRealTime } from './clock.ts';
import { hashScenario, type ShrinkProgress } from './session.ts';
import type { Shrunk } from './shrink.ts';
import { fewerPhases } from './simplify/cluster.ts';
import { fewerFamilies, fewerFaults, withFaults } from './simplify/faults.ts';
import { listLighterLoads, shorterLoad } from './simplify/load.ts';
import {
  fewerFunctions,
  fewerKeys,
  fewerOperations,
  listSetupOperations,
  oneKey,
} from './simplify/operations.ts';
import type { Cursor, Pass, PassRules, Simplification } from './simplify/pass.ts';
import { earlierEnd, laterStart, measureLengthMs, lessIdle } from './simplify/times.ts';
import { countListed, countPerformed, countPhases, exceedsLimit, hasDoneLess } from './size.ts';

/** One run of a scenario. */
export interface Try {
  readonly outcome: Outcome;
  /** Smaller scenarios that the run's failure suggests, in the order in which to try them. Empty if the run passed. */
  readonly guesses: readonly Scenario[];
  /** Whether the check that failed had operations to judge, and so could have passed on a fixed system. */
  readonly hasJudged?: boolean;
  /** Whether the cluster was started for this try, so that no earlier try has left data on it. */
  readonly isFresh: boolean;
}

/** Makes the runs. tries.ts implements this interface. */
export interface Trier {
  /** A run that the harness could not make has `harnessFailed`. Rejects with a UsageError if the target looks wrong. */
  attempt(scenario: Scenario, needsFresh: boolean): Promise<Try>;
}

export interface RealOptions {
  readonly budgetMs: number;
  readonly signal: AbortSignal;
  /** Is called after each try. */
  readonly progress?: (state: ShrinkProgress) => void;
  /** The clock on which the budget is measured. Default: real time. */
  readonly now?: Clock;
}

/** A scenario that has failed on a fresh cluster. */
export interface FailingScenario extends Omit<Try, 'isFresh'> {
  readonly scenario: Scenario;
}

interface AcceptedScenario extends FailingScenario {
  /** How long one try takes. */
  tryMs: number;
  /** How often the reruns have failed. The try that got the scenario accepted would be a bias, and is left out. */
  fails: MeasuredFailureRate;
}

/** A candidate is accepted when it has this many failures, and rejected when it has this many misses. */
interface Threshold {
  readonly failures: number;
  readonly misses: number;
}

/** A measurement makes `runs` reruns. As long as none has failed, it goes on up to `runsWithoutFailure`. */
interface Measurement {
  readonly runs: number;
  readonly runsWithoutFailure: number;
}

/** For less load, which makes a race rarer. One lucky failure must not replace a recipe that fails reliably. */
const ALWAYS_FAILS: Threshold = { failures: 3, misses: 1 };
/** For later guesses. Every failure brings new guesses, and they resemble the guesses that have missed already. */
const SINGLE_TRY: Threshold = { failures: 1, misses: 1 };
/** The tries of a candidate before any failure rate is measured. */
const INITIAL_TRIES = 2;
/** The most tries that a measured rate gives a candidate, however rare the failure is. */
const TRIES_MAX = 6;
/** The accepted chance of rejecting a candidate that fails as often as the measured scenario does. */
const MISS_CHANCE = 0.15;

/** The early measurement sets the number of tries. The final measurement gives the rate that the user sees. */
const EARLY_MEASUREMENT: Measurement = { runs: 3, runsWithoutFailure: 6 };
const FINAL_MEASUREMENT: Measurement = { runs: 5, runsWithoutFailure: 10 };
/** The most of the budget that an early measurement takes, and that is set aside for the final measurement. */
const MEASUREMENT_BUDGET_SHARE = { early: 0.2, final: 0.3 };
/** A recipe gets less load only if at least this share of its reruns has failed. */
const RELIABLE_FAILURE_RATE = 0.5;

/** The share of the budget for the lists of operations that the original recipe, and each later recipe, suggests. */
const LISTS_BUDGET_SHARE = { original: 0.25, later: 0.1 };
/** A cluster can take ten seconds to start. So the original's lists get at least `ms`, up to a share of the budget. */
const ORIGINAL_LISTS_MIN = { ms: 60_000, budgetShare: 0.5 };

/** The number of tries for each candidate of a run in steps. */
const TRIES_PER_STEP_CANDIDATE = 3;
/**
 * Such a try costs its number of faults, but at least `least`, for the start of the cluster. A candidate without faults
 * seldom fails, so it is given a high cost to make it wait.
 */
const STEP_TRY_COST = { least: 4, withoutFaults: 12 };

/** A guess, or a candidate that only saves time, is worth its tries if it is below this share of the best scenario. */
const WORTHWHILE_SHARE = 0.75;
/** In a shorter run, cutting off the beginning or the end saves less time than the tries cost. */
const LONG_RUN_MS = 5000;
/** Shrinking gives up after the harness has failed in this many tries in a row. */
const HARNESS_FAILURES_MAX = 3;
/** The passes that are used here need to know neither the fault families nor the target. */
const PASS_RULES: PassRules = { families: [], nodesMin: 1, partsMax: Infinity };
const UNMEASURED: MeasuredFailureRate = { times: 0, of: 0 };

/** Resolves with the smallest failing scenario that was found within the budget. */
export function shrinkReal(original: FailingScenario, trier: Trier, options: RealOptions): Promise<Shrunk> {
  return new RealShrinker(original, trier, options).run();
}

/** How many tries a candidate needs to show a failure that occurs at this rate. */
export function countTriesNeeded(fails: MeasuredFailureRate): number {
  return Math.min(TRIES_MAX, countRunsToFail(fails, MISS_CHANCE));
}

class RealShrinker {
  readonly #trier: Trier;
  readonly #options: RealOptions;
  readonly #now: Clock;
  readonly #deadlineMs: number;
  /** The original scenario, and then each accepted scenario. The last entry is the best. */
  readonly #path: AcceptedScenario[];
  /** The misses of each candidate, by its hash. Infinity rules out a candidate although it has failed. */
  readonly #misses = new Map<string, number>();
  #triesPerCandidate = INITIAL_TRIES;
  #triedCount = 0;
  /** The reasons for the current series of failures of the harness, the latest first. */
  #harnessFailures: string[] = [];
  /** Whether shrinking has left candidates untried, as when the time was up. */
  #isUnfinished = false;

  constructor(original: FailingScenario, trier: Trier, options: RealOptions) {
    this.#trier = trier;
    this.#options = options;
    this.#now = options.now ?? readRealTime;
    this.#deadlineMs = this.#now() + options.budgetMs;
    this.#path = [{ ...original, tryMs: measureLengthMs(original.scenario), fails: UNMEASURED }];
  }

  async run(): Promise<Shrunk> {
    this.#options.progress?.(this.#state);
    if (this.#best.scenario.steps !== undefined) await this.#shrinkSteps();
    else if (this.#isRecipe) await this.#shrinkRecipe();
    if (!this.#isRecipe) await this.#shrinkList();

    // The operations of a recipe vary from run to run, so a recipe always gets the larger number of reruns.
    const { runsWithoutFailure } = FINAL_MEASUREMENT;
    const runs = this.#isRecipe ? runsWithoutFailure : FINAL_MEASUREMENT.runs;
    await this.#measure({ runs, runsWithoutFailure }, this.#deadlineMs);
    while (this.#discardIfLucky(runsWithoutFailure)) {
      this.#isUnfinished = true;
      await this.#measure(FINAL_MEASUREMENT, this.#deadlineMs);
    }
    return this.#buildResult();
  }

  get #best(): AcceptedScenario {
    return this.#path[this.#path.length - 1];
  }

  get #isRecipe(): boolean {
    return this.#best.scenario.operations === undefined;
  }

  get #isHarnessBroken(): boolean {
    return this.#harnessFailures.length >= HARNESS_FAILURES_MAX;
  }

  get #state(): ShrinkProgress {
    const { scenario, outcome } = this.#best;
    return { scenario, outcome, tried: this.#triedCount, accepted: this.#path.length - 1 };
  }

  async #shrinkSteps(): Promise<void> {
    // The first guess has just the steps that the failed run took (steps.ts). It has failed already, and needs no try.
    const [asItRan = this.#best.scenario, ...candidates] = this.#best.guesses;
    this.#path[this.#path.length - 1] = { ...this.#best, scenario: asItRan };
    for (const { scenario, tryNumber } of orderStepTries(candidates)) {
      if (this.#isUnfinished) return;
      if (await this.#tryCandidate(scenario, { failures: 1, misses: tryNumber })) return this.#shrinkSteps();
    }
  }

  /** Ends when a list of operations has replaced the recipe, or when no lighter recipe fails. */
  async #shrinkRecipe(): Promise<void> {
    const leastShare = Math.min(
      ORIGINAL_LISTS_MIN.budgetShare,
      ORIGINAL_LISTS_MIN.ms / this.#options.budgetMs,
    );
    if (await this.#replaceRecipeByList(Math.max(leastShare, LISTS_BUDGET_SHARE.original))) return;
    const guessedRecipes: Pass = () => toSimplifications(this.#best.guesses);
    const lighterLoad: Pass = (best) => {
      const operationsPerSecond = (1000 * this.#best.outcome.operations) / best.timeLimitMs;
      return toSimplifications(listLighterLoads(best, operationsPerSecond));
    };
    for (let hasChanged = true; hasChanged;) {
      const pathLength = this.#path.length;
      for (const pass of [guessedRecipes, fewerFamilies, fewerFaults]) await this.#applyPass(pass);
      if (await this.#replaceRecipeByList(LISTS_BUDGET_SHARE.later)) return;
      await this.#measureEarly(EARLY_MEASUREMENT);
      const hasDiscarded = this.#discardIfLucky(EARLY_MEASUREMENT.runsWithoutFailure);
      const { fails } = this.#best;
      if (fails.times >= RELIABLE_FAILURE_RATE * fails.of)
        for (const pass of [shorterLoad, lighterLoad, fewerPhases]) await this.#applyPass(pass, ALWAYS_FAILS);
      hasChanged = hasDiscarded || this.#path.length > pathLength;
    }
  }

  /** Tries the guesses that list their operations, and returns whether one of them has replaced the recipe. */
  async #replaceRecipeByList(budgetShare: number): Promise<boolean> {
    const untilMs = this.#now() + budgetShare * this.#options.budgetMs;
    const lists = this.#best.guesses.filter(({ operations }) => operations !== undefined);
    // Every list gets its first try before any list gets its second.
    for (let misses = 1; misses <= INITIAL_TRIES; misses++) {
      for (const list of lists) {
        if (this.#isUnfinished || this.#now() > untilMs) return false;
        if (!(await this.#tryCandidate(list, { failures: 1, misses }))) continue;
        // The list must fail a second time. Otherwise it has won a race by luck.
        await this.#measureEarly({ ...EARLY_MEASUREMENT, runs: 1 });
        if (!this.#discardIfLucky(EARLY_MEASUREMENT.runs)) return true;
      }
    }
    return false;
  }

  async #shrinkList(): Promise<void> {
    const isOriginal = this.#path.length === 1;
    await this.#applyPass(this.#guessedLists, isOriginal ? undefined : SINGLE_TRY);
    await this.#measureEarly(EARLY_MEASUREMENT);
    if (this.#best.fails.of > 0) this.#triesPerCandidate = countTriesNeeded(this.#best.fails);
    await this.#applyListPasses();
    // Few candidates are left by now, so each can have one more try.
    this.#triesPerCandidate++;
    await this.#applyListPasses();
  }

  /** A pass that offers the best scenario's guesses. A guess that keeps most of it is left to the other passes. */
  readonly #guessedLists: Pass = (best) => {
    const isMuchSmaller = (guess: Scenario): boolean =>
      countListed(guess) < WORTHWHILE_SHARE * countListed(best) || isMuchShorter(guess, best);
    const lists = this.#best.guesses.filter(({ operations }) => operations !== undefined);
    return toSimplifications(lists.filter(isMuchSmaller));
  };

  /** Goes through the passes again and again, until none of them finds a candidate that fails. */
  async #applyListPasses(): Promise<void> {
    // If there are guesses, one of them ends the run at its violation already.
    const earlierEndUnlessGuessed: Pass = (...args) =>
      this.#best.guesses.length === 0 ? earlierEnd(...args) : [];
    const passes = [
      this.#guessedLists,
      fewerFamilies,
      fewerFaults,
      fewerFunctions,
      this.#guessedLists,
      fewerPhases,
      lessIdleUnlessDelayed,
      onlyForLongRuns(earlierEndUnlessGuessed),
      onlyForLongRuns(laterStart),
      oneKey,
      fewerKeys,
      fewerOperations,
    ];
    let pathLength: number;
    do {
      pathLength = this.#path.length;
      for (const pass of passes)
        await this.#applyPass(pass, pass === this.#guessedLists ? SINGLE_TRY : undefined);
    } while (this.#path.length > pathLength);
  }

  /** Tries the pass's candidates. After a candidate is accepted, the pass continues on that candidate. */
  async #applyPass(
    pass: Pass,
    threshold: Threshold = { failures: 1, misses: this.#triesPerCandidate },
    startCursor: Cursor = [],
  ): Promise<void> {
    for (const { scenario, cursor } of pass(this.#best.scenario, startCursor, PASS_RULES)) {
      if (this.#isUnfinished) return;
      if (isWorthTrying(scenario, this.#best.scenario) && (await this.#tryCandidate(scenario, threshold)))
        return this.#applyPass(pass, threshold, cursor);
    }
  }

  /** Runs a candidate until it reaches the threshold, and returns whether it was accepted. Earlier misses count. */
  async #tryCandidate(scenario: Scenario, threshold: Threshold): Promise<boolean> {
    const hash = hashScenario(scenario);
    const countMisses = (): number => this.#misses.get(hash) ?? 0;
    // A repro that leaves its check nothing to judge can never show that the bug is fixed. A guess is accepted all the
    // same, because it saves most of the time.
    const mustJudge = this.#best.hasJudged === true && !this.#best.guesses.includes(scenario);
    // Old data changes how a system takes load, and could hide the failure of a recipe.
    let needsFresh = scenario.operations === undefined;
    let failures = 0;
    while (countMisses() < threshold.misses) {
      const latestStartMs = this.#deadlineMs - this.#reserveForFinalMeasurementMs - measureLengthMs(scenario);
      const startMs = this.#now();
      const tried = await this.#runAsPlanned(scenario, { needsFresh, latestStartMs });
      if (tried === undefined) {
        this.#isUnfinished = true;
        return false;
      }
      const isMiss = !this.#hasOriginalFailure(tried) || (mustJudge && tried.hasJudged !== true);
      if (isMiss) this.#misses.set(hash, countMisses() + 1);
      else if (this.#exceedsOriginal({ ...tried, scenario })) this.#misses.set(hash, Infinity);
      // Old data may have caused this failure, so a fresh cluster must confirm it.
      else if (!tried.isFresh) needsFresh = true;
      else if (++failures >= threshold.failures) {
        this.#path.push({ ...tried, scenario, tryMs: this.#now() - startMs, fails: UNMEASURED });
        this.#options.progress?.(this.#state);
        return true;
      }
    }
    return false;
  }

  get #reserveForFinalMeasurementMs(): number {
    const neededMs = FINAL_MEASUREMENT.runs * this.#best.tryMs;
    return Math.min(neededMs, MEASUREMENT_BUDGET_SHARE.final * this.#options.budgetMs);
  }

  /**
   * Whether the same checker fails as in the original run. The kind of problem may change: a lost write shows as an
   * impossible read among many operations, and as a stale read among few, and there is no time to find a path on which
   * the kind stays. But another assertion, another error message or a known failure is another bug.
   */
  #hasOriginalFailure({ outcome: { failure, symptoms } }: Try): boolean {
    const [original] = this.#path;
    if (failure === undefined || failure.kind !== original.outcome.failure?.kind) return false;
    const name = symptoms?.names[0];
    if (name === undefined || name === original.outcome.symptoms?.names[0]) return true;
    const nameIdentifiesBug = failure.kind === ASSERTIONS || parseName(name).origin !== undefined;
    return !nameIdentifiesBug && !isKnownFailure(original.scenario.known ?? [], name);
  }

  /** A smaller scenario can do more, because the original run may have stopped early at its failure. */
  #exceedsOriginal(run: FailingScenario): boolean {
    const limit = countPerformed(this.#path[0]);
    // The operations of a recipe are not compared, because their number varies from run to run.
    return exceedsLimit(
      run,
      run.scenario.operations === undefined ? { ...limit, operations: Infinity } : limit,
    );
  }

  /** Discards the best scenario if it has had at least this many reruns and none has failed. Returns whether it did. */
  #discardIfLucky(rerunsMin: number): boolean {
    const { scenario, fails } = this.#best;
    const wasLucky = fails.times === 0 && fails.of >= rerunsMin;
    if (!wasLucky || this.#path.length === 1) return false;
    this.#path.pop();
    this.#misses.set(hashScenario(scenario), Infinity);
    return true;
  }

  #measureEarly(measurement: Measurement): Promise<void> {
    const untilMs = this.#now() + MEASUREMENT_BUDGET_SHARE.early * this.#options.budgetMs;
    return this.#measure(measurement, Math.min(this.#deadlineMs, untilMs));
  }

  /** Reruns the best scenario on fresh clusters, as far as the time allows, and adds the results to its `fails`. */
  async #measure({ runs, runsWithoutFailure }: Measurement, untilMs: number): Promise<void> {
    const best = this.#best;
    while (best.fails.of < (best.fails.times > 0 ? runs : runsWithoutFailure)) {
      const startMs = this.#now();
      const tried = await this.#runAsPlanned(best.scenario, {
        needsFresh: true,
        latestStartMs: untilMs - best.tryMs,
      });
      if (tried === undefined) return;
      best.tryMs = this.#now() - startMs;
      best.fails = {
        times: best.fails.times + Number(this.#hasOriginalFailure(tried)),
        of: best.fails.of + 1,
      };
    }
  }

  /**
   * Makes a try, and repeats it if the harness failed and no check did. Undefined if no try can begin in time, if the
   * user has interrupted, or if the harness keeps failing.
   */
  async #runAsPlanned(
    scenario: Scenario,
    { needsFresh, latestStartMs }: { needsFresh: boolean; latestStartMs: number },
  ): Promise<Try | undefined> {
    const { signal, progress } = this.#options;
    const canStart = (): boolean => !signal.aborted && !this.#isHarnessBroken && this.#now() <= latestStartMs;
    while (canStart()) {
      const tried = await this.#attempt(scenario, needsFresh);
      if (signal.aborted) break;
      this.#triedCount++;
      progress?.(this.#state);
      const { valid, harnessFailed = false, unknown: reason = '' } = tried.outcome;
      const isUsable = !harnessFailed || valid === false;
      this.#harnessFailures = isUsable ? [] : [reason, ...this.#harnessFailures];
      if (isUsable) return tried;
    }
    return undefined;
  }

  /**
   * In a small run, a wrong response of the system can look like a bug in the user's target, because no correct
   * response comes before it. Such a UsageError is only a miss for a candidate, and must not lose the result so far.
   */
  async #attempt(scenario: Scenario, needsFresh: boolean): Promise<Try> {
    try {
      return await this.#trier.attempt(scenario, needsFresh);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      // The best scenario has run without this error before, so there it counts as a failure of the harness.
      const harnessFailed = scenario === this.#best.scenario;
      return {
        outcome: { ...HARNESS_FAILURE_OUTCOME, unknown: error.message, harnessFailed },
        guesses: [],
        isFresh: true,
      };
    }
  }

  #buildResult(): Shrunk {
    const [original] = this.#path;
    const { fails } = this.#best;
    const finished = !this.#isUnfinished;
    // The counts of a recipe vary from run to run, so they prove nothing. But only a lighter recipe is ever accepted.
    const hasShrunk = this.#isRecipe
      ? this.#best !== original
      : hasDoneLess(this.#best, original.scenario, countPerformed(original));
    return {
      ...this.#state,
      finished,
      needsEachFault: finished && this.#needsEachFault(),
      ...(!hasShrunk && { unchanged: true }),
      ...(fails.of > 0 && { fails }),
      ...(this.#isHarnessBroken && { harnessFailure: this.#harnessFailures[0] }),
    };
  }

  /** Whether the best scenario was tried without each of its faults, and missed every time. */
  #needsEachFault(): boolean {
    const { scenario, fails } = this.#best;
    // A guess may add a delay to widen a race. The original run has failed without that fault.
    const originalFamilies = this.#path[0].outcome.families;
    if (scenario.faults.some(({ plan }) => originalFamilies?.includes(plan.family) === false)) return false;
    // If the scenario itself can miss, a few misses without a fault may be chance.
    const failsReliably = fails.times > 0 && (!this.#isRecipe || fails.times === fails.of);
    const hasMissedWithout = (index: number): boolean => {
      const without = withFaults(scenario, scenario.faults.toSpliced(index, 1));
      return Number.isFinite(this.#misses.get(hashScenario(without)));
    };
    return failsReliably && [...scenario.faults.keys()].every(hasMissedWithout);
  }
}

function onlyForLongRuns(pass: Pass): Pass {
  return (scenario, cursor, rules) =>
    measureLengthMs(scenario) > LONG_RUN_MS ? pass(scenario, cursor, rules) : [];
}

/** The gap after delayed requests is not idle time. If the delay ended sooner, the requests would race only by luck. */
const lessIdleUnlessDelayed: Pass = (scenario, cursor, rules) => {
  const hasDelay = scenario.faults.some(({ plan }) => plan.kind === 'delay');
  const pass = hasDelay ? onlyForLongRuns(lessIdle) : lessIdle;
  return pass(scenario, cursor, rules);
};

/**
 * Every try of every candidate of a run in steps, in order. Small candidates are cheap, but a failure often needs luck,
 * and more steps give it more chances. So each size gets an equal share of the effort, and the candidates of one size
 * take turns. `tryNumber` counts the tries of one candidate, from 1.
 */
function orderStepTries(candidates: readonly Scenario[]): { scenario: Scenario; tryNumber: number }[] {
  const bySize = Map.groupBy(candidates, ({ faults }) => faults.length);
  const tries = [...bySize].flatMap(([faultCount, sameSize]) => {
    const cost = faultCount === 0 ? STEP_TRY_COST.withoutFaults : Math.max(faultCount, STEP_TRY_COST.least);
    return Array.from({ length: TRIES_PER_STEP_CANDIDATE * sameSize.length }, (_, index) => ({
      scenario: sameSize[index % sameSize.length],
      tryNumber: 1 + Math.floor(index / sameSize.length),
      effortSoFar: (index + 1) * cost,
    }));
  });
  return tries.sort((a, b) => a.effortSoFar - b.effortSoFar);
}

function toSimplifications(scenarios: readonly Scenario[]): Simplification[] {
  return scenarios.map((scenario) => ({ scenario }));
}

/** A candidate must list less, take much less time, or have fewer phases than the best scenario. So shrinking ends. */
function isWorthTrying(candidate: Scenario, best: Scenario): boolean {
  // Without its setup, a correct system could fail too.
  if (listSetupOperations(candidate.operations).length < listSetupOperations(best.operations).length)
    return false;
  if (best.operations === undefined) return isLighterRecipe(candidate, best);
  if (countListed(candidate) !== countListed(best)) return countListed(candidate) < countListed(best);
  if (isMuchShorter(candidate, best)) return true;
  return measureLengthMs(candidate) === measureLengthMs(best) && countPhases(candidate) < countPhases(best);
}

function isMuchShorter(candidate: Scenario, best: Scenario): boolean {
  return measureLengthMs(candidate) < WORTHWHILE_SHARE * measureLengthMs(best);
}

/** Whether the candidate is a recipe that is smaller in some way, and has neither more time nor more faults. */
function isLighterRecipe(candidate: Scenario, best: Scenario): boolean {
  const { operations, faults, timeLimitMs, concurrency, rate = Infinity } = candidate;
  if (operations !== undefined) return false;
  if (timeLimitMs > best.timeLimitMs || faults.length > best.faults.length) return false;
  return (
    faults.length < best.faults.length ||
    isMuchShorter(candidate, best) ||
    concurrency < best.concurrency ||
    rate < (best.rate ?? Infinity) ||
    countPhases(candidate) < countPhases(best)
  );
}
