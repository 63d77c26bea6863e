/**
 * Shrinks a failure on real clusters, with the passes that shrink.ts uses in the simulator. Here a try costs seconds,
 * and a failure does not show every time. So the steps are:
 *
 * - jump to a lead (leads.ts), and measure how often that fails, which tells how many tries a candidate deserves;
 * - go through the few passes that remove things, and take a candidate at its first failure;
 * - measure how often the result fails, and step back if it was taken by luck.
 *
 * A generated run begins as a recipe (repro/recipe.ts). While no short list of its operations fails, the recipe gets
 * shorter and lighter, and each of its failures gives new leads.
 *
 * A run in steps stays a recipe. It loses steps, and keeps its load.
 *
 * Only failures on fresh clusters count. So the smallest scenario so far is a true result whenever the user stops.
 */
import { UsageError } from '../../base/errors.ts';
import type { Outcome } from '../evaluate/evaluate.ts';
import { UNMADE } from '../explore.ts';
import { countRunsToFail } from '../../run/repro/recipe.ts';
import type { Share } from '../../run/repro/repro.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { digestOf, type ShrinkProgress } from './search.ts';
import type { Shrunk } from './shrink.ts';
import { countPhases } from './size.ts';
import { fewerPhases } from './simplify/cluster.ts';
import { fewerFamilies, fewerFaults, withFaults } from './simplify/faults.ts';
import { lighterLoad, shorterLoad } from './simplify/load.ts';
import { fewerFunctions, fewerKeys, fewerOperations, oneKey, preparing } from './simplify/operations.ts';
import type { Cursor, Pass, Rules, Simplification } from './simplify/pass.ts';
import { earlierEnd, laterStart, lengthOf, lessIdle } from './simplify/times.ts';
import { countPerformed, exceeds, isSmaller, stepsOf } from './size.ts';
import { ASSERTIONS } from '../../history/assertions.ts';
import { isKnownFailure } from '../../history/findings/finding.ts';
import { parseName } from '../../history/findings/key.ts';

/** One run of a scenario. */
export interface Try {
  readonly outcome: Outcome;
  /** Smaller scenarios that the failure suggests, the boldest first. */
  readonly leads: readonly Scenario[];
  /** Whether the check that failed had something to judge, and so could also have passed. */
  readonly hasJudged?: boolean;
  /** Whether no earlier try has left data on its cluster. */
  readonly isFresh: boolean;
}

export interface Trier {
  /** A run that the harness could not make has `harnessFailed`. Rejects with a UsageError if the target looks wrong. */
  attempt(scenario: Scenario, needsFresh: boolean): Promise<Try>;
}

export interface RealOptions {
  readonly budgetMs: number;
  readonly signal: AbortSignal;
  /** Called after each try. */
  readonly progress?: (state: ShrinkProgress) => void;
  /** Milliseconds; default: real time. */
  readonly now?: () => number;
}

/** A scenario that has failed on a fresh cluster. */
export interface Failing extends Omit<Try, 'isFresh'> {
  readonly scenario: Scenario;
}

interface Accepted extends Failing {
  /** The time of one try. */
  ms: number;
  /** Counts only the runs that measured it. The run that got it accepted would flatter it. */
  fails: Share;
}

/** A candidate is accepted at this many failures, and rejected at this many misses. */
interface Bar {
  readonly failures: number;
  readonly misses: number;
}

/** Less load makes a race rarer, so one lucky failure must not cost a recipe that fails reliably. */
const RELIABLE: Bar = { failures: 3, misses: 1 };
/** Every failure brings new leads, which resemble those that have missed already. */
const ONCE: Bar = { failures: 1, misses: 1 };
/** The most of the budget for the lists that one recipe suggests: the first recipe, and each later one. */
const LISTING_SHARE = { first: 0.25, later: 0.1 };
/** A start can take ten seconds, so with a small budget the first lists get this much, or half of it. */
const FIRST_LISTING_MS = 60_000;
/** Tries of a lead before anything is measured, and the most tries of any candidate. */
const TRIES = { first: 2, most: 6 };
/**
 * The tries of each candidate in steps. Costs count in steps. A run without faults seldom fails, so it counts as
 * costly.
 */
const STEP_TRIES = { each: 3, startCost: 4, calmCost: 12 };
/** The accepted chance to miss a candidate that fails as often as the measured scenario. */
const MISS = 0.15;
/** Runs of a measurement. It goes on for twice as many while none has failed. */
const MEASURED = { early: 3, last: 5 };
/** The most of the budget that the early measurement takes, and that is set aside for the last one. */
const MEASURING_SHARE = { early: 0.2, last: 0.3 };
/** A candidate that removes nothing must cut the time to this share. A lead must cut the time or the steps so. */
const SMALLER = 0.75;
/** In a shorter run, cutting off the beginning or the end saves less than the tries cost. */
const LONG_MS = 5000;
const HARNESS_FAILURES_MAX = 3;
/** These passes need neither the families nor the target. */
const RULES: Rules = { families: [], nodesMin: 1, partsMax: Infinity };
const UNMEASURED: Share = { times: 0, of: 0 };

/** Resolves with the smallest scenario that was found within the budget. */
export function shrinkReal(first: Failing, trier: Trier, options: RealOptions): Promise<Shrunk> {
  return new Shrinker(first, trier, options).run();
}

/** How many tries find a failure that has shown this often. */
export function triesFor(fails: Share): number {
  return Math.min(TRIES.most, countRunsToFail(fails, MISS));
}

class Shrinker {
  readonly #trier: Trier;
  readonly #options: RealOptions;
  readonly #now: () => number;
  readonly #deadline: number;
  /** The first scenario, and each one that was accepted. */
  readonly #path: Accepted[];
  /** For each candidate by its digest: the tries that were made as planned and did not count as its failure. */
  readonly #misses = new Map<string, number>();
  #tries = TRIES.first;
  #tried = 0;
  /** Why the harness has failed in the latest tries. */
  #troubles: string[] = [];
  #isCutShort = false;

  constructor(first: Failing, trier: Trier, options: RealOptions) {
    this.#trier = trier;
    this.#options = options;
    this.#now = options.now ?? (() => performance.now());
    this.#deadline = this.#now() + options.budgetMs;
    this.#path = [{ ...first, ms: lengthOf(first.scenario), fails: UNMEASURED }];
  }

  async run(): Promise<Shrunk> {
    this.#options.progress?.(this.#state);
    if (this.#best.scenario.steps !== undefined) await this.#shrinkSteps();
    else if (this.#isRecipe) await this.#shrinkRecipe();
    if (!this.#isRecipe) await this.#shrinkList();
    await this.#measure(this.#isRecipe ? 2 * MEASURED.last : MEASURED.last, this.#deadline);
    while (this.#stepsBack(2 * MEASURED.last)) {
      this.#isCutShort = true;
      await this.#measure(MEASURED.last, this.#deadline);
    }
    return this.#result;
  }

  /** The first lead is the run as far as it came (steps.ts). It has failed already, and so needs no try. */
  async #shrinkSteps(): Promise<void> {
    const [ran = this.#best.scenario, ...candidates] = this.#best.leads;
    this.#path[this.#path.length - 1] = { ...this.#best, scenario: ran };
    for (const { scenario, misses } of orderStepTries(candidates)) {
      if (this.#isCutShort) return;
      if (await this.#accepts(scenario, { failures: 1, misses })) return this.#shrinkSteps();
    }
  }

  async #shrinkRecipe(): Promise<void> {
    const least = Math.min(0.5, FIRST_LISTING_MS / this.#options.budgetMs);
    if (await this.#findsList(Math.max(least, LISTING_SHARE.first))) return;
    const recipes: Pass = () => offer(this.#best.leads);
    const lighter: Pass = (best) =>
      offer(lighterLoad(best, (1000 * this.#best.outcome.operations) / best.timeLimitMs));
    for (let accepted = 0; accepted < this.#path.length;) {
      accepted = this.#path.length;
      for (const pass of [recipes, fewerFamilies, fewerFaults]) await this.#apply(pass);
      if (await this.#findsList(LISTING_SHARE.later)) return;
      await this.#measureEarly();
      if (this.#stepsBack(2 * MEASURED.early)) accepted = 0;
      if (2 * this.#best.fails.times < this.#best.fails.of) continue;
      for (const pass of [shorterLoad, lighter, fewerPhases]) await this.#apply(pass, RELIABLE);
    }
  }

  /** Whether a list of operations has replaced the recipe. It must fail again, or it has won a race by luck. */
  async #findsList(share: number): Promise<boolean> {
    const until = this.#now() + share * this.#options.budgetMs;
    const lists = this.#best.leads.filter(({ operations }) => operations !== undefined);
    for (let misses = 1; misses <= TRIES.first; misses++) {
      for (const list of lists) {
        if (this.#isCutShort || this.#now() > until) return false;
        if (!(await this.#accepts(list, { failures: 1, misses }))) continue;
        await this.#measureEarly(1);
        if (!this.#stepsBack(MEASURED.early)) return true;
      }
    }
    return false;
  }

  async #shrinkList(): Promise<void> {
    await this.#apply(this.#leads, this.#path.length === 1 ? undefined : ONCE);
    await this.#measureEarly();
    if (this.#best.fails.of > 0) this.#tries = triesFor(this.#best.fails);
    await this.#simplify();
    // Few candidates are left by now, so each can have one more try.
    this.#tries++;
    await this.#simplify();
  }

  /** Discards the smallest scenario if none of its reruns has failed, after at least `runs` of them. */
  #stepsBack(runs: number): boolean {
    const { scenario, fails } = this.#best;
    if (this.#path.length === 1 || fails.times > 0 || fails.of < runs) return false;
    this.#path.pop();
    this.#misses.set(digestOf(scenario), Infinity);
    return true;
  }

  get #isRecipe(): boolean {
    return this.#best.scenario.operations === undefined;
  }

  get #best(): Accepted {
    return this.#path[this.#path.length - 1];
  }

  get #state(): ShrinkProgress {
    const { scenario, outcome } = this.#best;
    return { scenario, outcome, tried: this.#tried, accepted: this.#path.length - 1 };
  }

  get #result(): Shrunk {
    const { scenario, fails } = this.#best;
    const finished = !this.#isCutShort;
    const [first] = this.#path;
    // The operations of a recipe vary from run to run, and only one with less load is accepted.
    const hasShrunk = this.#isRecipe
      ? this.#best !== first
      : isSmaller(this.#best, first.scenario, countPerformed(first));
    // A lead may add a delay to widen a race. The first run has failed without it.
    const { families } = first.outcome;
    const hasAdded = scenario.faults.some(({ plan }) => families?.includes(plan.family) === false);
    const isNeeded = (place: number): boolean =>
      Number.isFinite(this.#misses.get(digestOf(withFaults(scenario, scenario.faults.toSpliced(place, 1)))));
    return {
      ...this.#state,
      finished,
      // A race can miss a few runs without a fault by chance.
      needsEachFault:
        finished &&
        !hasAdded &&
        (!this.#isRecipe || fails.times === fails.of) &&
        fails.times > 0 &&
        [...scenario.faults.keys()].every(isNeeded),
      ...(!hasShrunk && { unchanged: true }),
      ...(fails.of > 0 && { fails }),
      ...(this.#isBroken && { trouble: this.#troubles[0] }),
    };
  }

  get #isBroken(): boolean {
    return this.#troubles.length >= HARNESS_FAILURES_MAX;
  }

  /** A lead that keeps most of the scenario is left to the other passes. */
  readonly #leads: Pass = (best) =>
    offer(
      this.#best.leads.filter(
        (lead) =>
          lead.operations !== undefined &&
          [stepsOf, lengthOf].some((sizeOf) => sizeOf(lead) < SMALLER * sizeOf(best)),
      ),
    );

  /**
   * Whether the same checker fails. Its kind of problem may change: a lost write is an impossible answer among many
   * operations, and a stale read among few. There is no time to find a path on which the kind stays. But another
   * invariant, another message or a known failure is another bug.
   */
  #fails({ outcome: { failure, symptoms } }: Try): boolean {
    const [{ scenario, outcome: first }] = this.#path;
    if (failure === undefined || failure.kind !== first.failure?.kind) return false;
    const name = symptoms?.names[0];
    if (name === undefined || name === first.symptoms?.names[0]) return true;
    const hasMessage = parseName(name).origin !== undefined;
    return failure.kind !== ASSERTIONS && !hasMessage && !isKnownFailure(scenario.known ?? [], name);
  }

  /** Goes through the passes until none finds anything. */
  async #simplify(): Promise<void> {
    const ifLong =
      (pass: Pass): Pass =>
      (scenario, ...rest) =>
        lengthOf(scenario) > LONG_MS ? pass(scenario, ...rest) : [];
    // A lead has cut the run at its violation already.
    const cutEnd: Pass = (...all) => (this.#best.leads.length === 0 ? earlierEnd(...all) : []);
    const faults = [fewerFamilies, fewerFaults];
    // The gap after delayed requests is not idle. If their delay ended sooner, they would race only by luck.
    const cutGaps: Pass = (best, ...rest) =>
      (best.faults.some(({ plan }) => plan.kind === 'delay') ? ifLong(lessIdle) : lessIdle)(best, ...rest);
    const times = [fewerPhases, cutGaps, ifLong(cutEnd), ifLong(laterStart)];
    const operations = [oneKey, fewerKeys, fewerOperations];
    for (let accepted = 0; accepted < this.#path.length;) {
      accepted = this.#path.length;
      for (const pass of [this.#leads, ...faults, fewerFunctions, this.#leads, ...times, ...operations])
        await this.#apply(pass, pass === this.#leads ? ONCE : undefined);
    }
  }

  async #apply(
    pass: Pass,
    bar: Bar = { failures: 1, misses: this.#tries },
    from: Cursor = [],
  ): Promise<void> {
    for (const { scenario, cursor } of pass(this.#best.scenario, from, RULES)) {
      if (this.#isCutShort) return;
      if (isWorthTrying(scenario, this.#best.scenario) && (await this.#accepts(scenario, bar)))
        return this.#apply(pass, bar, cursor);
    }
  }

  async #accepts(scenario: Scenario, bar: Bar): Promise<boolean> {
    const digest = digestOf(scenario);
    // A repro that leaves its check nothing to judge cannot show that the bug is mended.
    // A lead is taken all the same, because it saves most of the time.
    const mustJudge = this.#best.hasJudged === true && !this.#best.leads.includes(scenario);
    // Old data changes how a system takes load, and could hide the failure of a recipe.
    let needsFresh = scenario.operations === undefined;
    let failures = 0;
    while ((this.#misses.get(digest) ?? 0) < bar.misses) {
      const reserveMs = Math.min(
        MEASURED.last * this.#best.ms,
        MEASURING_SHARE.last * this.#options.budgetMs,
      );
      const begun = this.#now();
      const tried = await this.#try(scenario, needsFresh, this.#deadline - reserveMs - lengthOf(scenario));
      this.#isCutShort ||= tried === undefined;
      if (tried === undefined) return false;
      if (!this.#fails(tried) || (mustJudge && tried.hasJudged !== true))
        this.#misses.set(digest, (this.#misses.get(digest) ?? 0) + 1);
      else if (this.#hasGrown({ ...tried, scenario })) this.#misses.set(digest, Infinity);
      else if (!tried.isFresh) needsFresh = true;
      else if (++failures >= bar.failures) {
        this.#path.push({ ...tried, scenario, ms: this.#now() - begun, fails: UNMEASURED });
        this.#options.progress?.(this.#state);
        return true;
      }
    }
    return false;
  }

  /** The first run may have stopped early. The operations of a recipe are not counted: they vary from run to run. */
  #hasGrown(run: Failing): boolean {
    const limit = countPerformed(this.#path[0]);
    return exceeds(run, run.scenario.operations === undefined ? { ...limit, operations: Infinity } : limit);
  }

  #measureEarly(runs = MEASURED.early): Promise<void> {
    const until = Math.min(this.#deadline, this.#now() + MEASURING_SHARE.early * this.#options.budgetMs);
    return this.#measure(runs, until, 2 * MEASURED.early);
  }

  /** Runs the smallest scenario on fresh clusters, as far as the time allows. */
  async #measure(runs: number, until: number, runsMax = 2 * MEASURED.last): Promise<void> {
    const best = this.#best;
    while (best.fails.of < (best.fails.times > 0 ? runs : runsMax)) {
      const begun = this.#now();
      const tried = await this.#try(best.scenario, true, until - best.ms);
      if (tried === undefined) return;
      best.ms = this.#now() - begun;
      const { times, of } = best.fails;
      best.fails = { times: times + Number(this.#fails(tried)), of: of + 1 };
    }
  }

  /** A try that was made as planned, or that failed all the same. Undefined if none can begin by that time. */
  async #try(scenario: Scenario, needsFresh: boolean, latest: number): Promise<Try | undefined> {
    const { signal, progress } = this.#options;
    const isStopped = (): boolean => signal.aborted;
    while (!isStopped() && !this.#isBroken && this.#now() <= latest) {
      const tried = await this.#attempt(scenario, needsFresh);
      if (isStopped()) break;
      this.#tried++;
      progress?.(this.#state);
      const { valid, harnessFailed = false, unknown = '' } = tried.outcome;
      const isSpoilt = harnessFailed && valid !== false;
      this.#troubles = isSpoilt ? [unknown, ...this.#troubles] : [];
      if (!isSpoilt) return tried;
    }
    return undefined;
  }

  /**
   * In a small run, a wrong answer of the system can look like a mistake in the target, because no right answer comes
   * before it. That rules out a candidate, and must not cost the result.
   */
  async #attempt(scenario: Scenario, needsFresh: boolean): Promise<Try> {
    try {
      return await this.#trier.attempt(scenario, needsFresh);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      const harnessFailed = scenario === this.#best.scenario;
      return { outcome: { ...UNMADE, unknown: error.message, harnessFailed }, leads: [], isFresh: true };
    }
  }
}

/**
 * Each try of each candidate. A failure in steps often needs luck, and more steps give it more chances. So each round
 * tries one candidate of each size, and the next round takes the next candidate of that size.
 */
function orderStepTries(candidates: readonly Scenario[]): { scenario: Scenario; misses: number }[] {
  const tries = [...Map.groupBy(candidates, ({ faults }) => faults.length)].flatMap(([size, alike]) =>
    Array.from({ length: STEP_TRIES.each * alike.length }, (_, round) => ({
      scenario: alike[round % alike.length],
      misses: 1 + Math.floor(round / alike.length),
      due: (round + 1) * (size === 0 ? STEP_TRIES.calmCost : Math.max(size, STEP_TRIES.startCost)),
    })),
  );
  return tries.sort((a, b) => a.due - b.due);
}

function offer(scenarios: readonly Scenario[]): Simplification[] {
  return scenarios.map((scenario) => ({ scenario }));
}

/** Whether the candidate is a recipe that is smaller in some way, and larger in none. */
function isLessLoad(candidate: Scenario, best: Scenario): boolean {
  const { operations, faults, timeLimitMs, concurrency, rate = Infinity } = candidate;
  if (operations !== undefined || timeLimitMs > best.timeLimitMs || faults.length > best.faults.length)
    return false;
  return (
    faults.length < best.faults.length ||
    timeLimitMs < SMALLER * best.timeLimitMs ||
    concurrency < best.concurrency ||
    rate < (best.rate ?? Infinity) ||
    countPhases(candidate) < countPhases(best)
  );
}

/** Each accepted candidate has fewer steps, or takes less time, or is simpler otherwise. So shrinking ends. */
function isWorthTrying(candidate: Scenario, best: Scenario): boolean {
  if (preparing(candidate.operations).length < preparing(best.operations).length) return false;
  if (best.operations === undefined) return isLessLoad(candidate, best);
  if (stepsOf(candidate) !== stepsOf(best)) return stepsOf(candidate) < stepsOf(best);
  const [ms, bestMs] = [lengthOf(candidate), lengthOf(best)];
  return ms < SMALLER * bestMs || (ms === bestMs && countPhases(candidate) < countPhases(best));
}
