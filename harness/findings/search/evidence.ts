/** Weighs the evidence that two symptoms have one cause. group.ts forms the findings from it. */
import { ASSERTIONS } from '../../history/assertions.ts';
import { INVARIANTS } from '../../history/external/background.ts';
import type { Evidence, Symptom } from '../finding.ts';
import { type Triggers, formatFailure, hasFaults } from '../key.ts';
import { hasErrorOrigin, haveSimilarFaults, listTriggers } from './join.ts';

/** A symptom with the values that its comparisons need, computed once because a search can have hundreds of them. */
export interface Profile<T extends Symptom = Symptom> {
  readonly symptom: T;
  readonly failure: string;
  readonly seeds: ReadonlySet<string>;
  readonly frequency: number;
  /** The sets of faults that reruns or shrinking have shown to be necessary. */
  readonly proved: Triggers;
  /** Whether an error message or a place in the code identifies the failure. */
  readonly isError: boolean;
}

/** The kinds of problem of these checks only describe how their single rule was broken. */
const SINGLE_RULE_CHECKS = ['isolation', 'linearizable'];
/** Two symptoms *occur together* if at least this share of the rarer symptom's runs also shows the other. */
const SHARED_RUNS_MIN = 1 / 2;
/** Shared runs are evidence by themselves only if chance explains them at most this often. */
const CHANCE_MAX = 0.05;

export function createProfile<T extends Symptom>(symptom: T, runCount: number): Profile<T> {
  const { key, seeds, runs, isProved, smallest } = symptom;
  const reproTriggers = smallest === undefined || smallest.needsSettings === true ? [] : [smallest.faults];
  return {
    symptom,
    failure: formatFailure(key),
    seeds: new Set(seeds),
    frequency: runs / runCount,
    proved: [...(isProved ? listTriggers(symptom) : []), ...reproTriggers],
    isError: hasErrorOrigin(key),
  };
}

export function isRaisedByCode({ symptom, isError }: Profile): boolean {
  return isError || symptom.key.check === ASSERTIONS;
}

export function findEvidence(a: Profile, b: Profile): Evidence | undefined {
  if (isShownByRepro(a, b) || isShownByRepro(b, a)) return 'repro';
  // One helper function can throw many different errors.
  if (haveSameLine(a, b) && !haveSameCheck(a, b)) return 'line';
  // Two symptoms with one name are those that join.ts has told apart by their faults.
  if (a.failure === b.failure || areSeparateRules(a, b) || needDifferentFaults(a, b)) return undefined;
  const occurTogether = measureSharedRuns(a, b) >= SHARED_RUNS_MIN;
  if (haveSameCheck(a, b) && SINGLE_RULE_CHECKS.includes(a.symptom.key.check)) {
    if (explainsFaults(a, b) || explainsFaults(b, a)) return 'faults';
    return occurTogether ? 'runs' : undefined;
  }
  if (!occurTogether) return undefined;
  if (needSameFaults(a, b) && !a.isError && !b.isError) return 'faults';
  return measureChance(a, b) <= CHANCE_MAX ? 'runs' : undefined;
}

/** Whether two symptoms must not end up in one finding through a link between other symptoms. */
export function areKnownToDiffer(a: Profile, b: Profile, linkedBy: Evidence): boolean {
  const isLinkCertain = linkedBy === 'repro' || linkedBy === 'line';
  const seemToDiffer = areSeparateRules(a, b) || (!isLinkCertain && needDifferentFaults(a, b));
  return seemToDiffer && findEvidence(a, b) === undefined;
}

export function mayBeOneBug(a: Profile, b: Profile): boolean {
  if (haveSameLine(a, b)) return true;
  const occurTogether = measureSharedRuns(a, b) >= SHARED_RUNS_MIN;
  if (occurTogether && (!needDifferentFaults(a, b) || measureChance(a, b) <= CHANCE_MAX)) return true;
  return !areSeparateRules(a, b) && (haveSameCheck(a, b) || needSameFaults(a, b));
}

/** Whether the smallest repro of `shrunk` shows `other`, and not just the same failure under other faults. */
function isShownByRepro(shrunk: Profile, other: Profile): boolean {
  const { smallest } = shrunk.symptom;
  if (smallest === undefined || !smallest.failures.includes(other.failure)) return false;
  const hasItsFaults = listTriggers(other.symptom).some((needs) => hasFaults(smallest.faults, needs));
  return hasItsFaults || (!other.symptom.isProved && shrunk.failure !== other.failure);
}

function haveSameLine(a: Profile, b: Profile): boolean {
  return a.symptom.codeLine !== undefined && a.symptom.codeLine === b.symptom.codeLine;
}

function haveSameCheck(a: Profile, b: Profile): boolean {
  return a.symptom.key.check === b.symptom.key.check;
}

/** Different invariants of an application count as different bugs, and so do different error messages or places. */
function areSeparateRules(a: Profile, b: Profile): boolean {
  return (a.isError && b.isError) || (haveSameCheck(a, b) && a.symptom.key.check === INVARIANTS);
}

function needSameFaults(a: Profile, b: Profile): boolean {
  return a.proved.some((triggerA) => b.proved.some((triggerB) => triggerA.join() === triggerB.join()));
}

/** Whether the faults that are enough for `cause` are among those that `other` needs, or has had in all its runs. */
function explainsFaults(cause: Profile, other: Profile): boolean {
  const { smallest } = cause.symptom;
  // Any fault can lose or delay a message. So a bug that needs only lost or late messages shows under every fault.
  if (smallest?.needsSettings === true && smallest.faults.length === 0) return true;
  const triggers = other.proved.length > 0 ? other.proved : listTriggers(other.symptom);
  const isContained = (needs: readonly string[]): boolean =>
    needs.length > 0 && triggers.some((faults) => hasFaults(faults, needs));
  return needSameFaults(cause, other) || cause.proved.some(isContained);
}

function needDifferentFaults(a: Profile, b: Profile): boolean {
  if (a.proved.length === 0 || b.proved.length === 0) {
    // A failure without faults differs from a failure that has always had some, even if those are not proved necessary.
    const needsNone = [...a.proved, ...b.proved].some(({ length }) => length === 0);
    const { symptom: unproved } = a.proved.length === 0 ? a : b;
    return needsNone && unproved.needs.length > 0 && measureSharedRuns(a, b) < 1;
  }
  const overlap = (triggerA: readonly string[], triggerB: readonly string[]): boolean =>
    triggerA.some((fault) => triggerB.includes(fault)) || haveSimilarFaults([triggerA, triggerB]);
  return (
    !needSameFaults(a, b) &&
    !a.proved.some((triggerA) => b.proved.some((triggerB) => overlap(triggerA, triggerB)))
  );
}

function measureSharedRuns(a: Profile, b: Profile): number {
  return a.seeds.intersection(b.seeds).size / Math.min(a.seeds.size, b.seeds.size);
}

/** An upper bound for the probability that two unrelated symptoms share this many runs. */
function measureChance(a: Profile, b: Profile): number {
  const rarerRuns = Math.min(a.seeds.size, b.seeds.size);
  const share = measureSharedRuns(a, b);
  const frequency = Math.max(a.frequency, b.frequency);
  if (share <= frequency) return 1;
  // Chernoff's bound on the tail of the binomial distribution.
  return ((frequency / share) ** share * ((1 - frequency) / (1 - share)) ** (1 - share)) ** rarerRuns;
}
