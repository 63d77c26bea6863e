/**
 * Groups the symptoms of a search into findings, by the evidence for a common cause. A search and `splitbrain merge`
 * both use these rules, which do not depend on the order of the symptoms.
 *
 * A wrong join is worse than a missed one: the user fixes one bug, and believes that both are gone. So the strongest
 * evidence is applied first, and no join may bring two symptoms together that are known to differ. Without that rule,
 * one vague symptom, such as a node that does not recover, would connect every bug that leads to it.
 */
import { ASSERTIONS } from '../../history/assertions.ts';
import { INVARIANTS } from '../../history/external/background.ts';
import { EVIDENCE, type Evidence, type Symptom } from '../finding.ts';
import { type Triggers, formatFailure, formatName, hasFaults } from '../key.ts';
import { hasErrorOrigin, haveSimilarFaults, listTriggers } from './join.ts';

export interface SymptomGroup<T> {
  /** The symptom that explains the bug best comes first. Each other has the evidence that brought it into the group. */
  readonly members: readonly { readonly symptom: T; readonly evidence?: Evidence }[];
  /** The first symptoms of other groups that may have the same cause, although the evidence does not decide. */
  readonly similar: readonly T[];
}

interface Link<T> {
  readonly pair: readonly [T, T];
  readonly evidence: Evidence;
}

/** The kinds of problem of these checks only describe how their single rule was broken. */
const SINGLE_RULE_CHECKS = ['isolation', 'linearizable'];
/** A symptom accompanies another if the other shows in at least this share of its runs. */
const SHARED_RUNS_MIN = 1 / 2;
/** Shared runs are evidence by themselves only from this share on, and only if chance explains them this rarely. */
const SAME_RUNS = { shareMin: 3 / 4, chanceMax: 0.01 };

/**
 * The group that was seen earliest comes first.
 *
 * @param runCount the number of runs of the search, whether they have failed or not
 */
export function groupSymptoms<T extends Symptom>(
  symptoms: readonly T[],
  runCount: number,
): SymptomGroup<T>[] {
  const ranked = symptoms.toSorted(compareClarity);
  const pairs = ranked.flatMap((first, index) =>
    ranked.slice(index + 1).map((later) => [first, later] as const),
  );
  const links = pairs.flatMap((pair): Link<T> | [] => {
    const evidence = findEvidence(...pair, runCount);
    return evidence === undefined ? [] : { pair, evidence };
  });
  links.sort((a, b) => EVIDENCE.indexOf(a.evidence) - EVIDENCE.indexOf(b.evidence));

  const groupBySymptom = new Map(ranked.map((symptom) => [symptom, [symptom]]));
  const accepted: Link<T>[] = [];
  for (const link of links) {
    const [left = [], right = []] = link.pair.map((symptom) => groupBySymptom.get(symptom));
    const isRefuted = left.some((a) => right.some((b) => areKnownToDiffer(a, b, link.evidence, runCount)));
    if (left === right || isRefuted) continue;
    const joined = [...left, ...right].sort(compareClarity);
    for (const symptom of joined) groupBySymptom.set(symptom, joined);
    accepted.push(link);
  }

  const firstSeenMs = (group: readonly T[]): number => Math.min(...group.map(({ afterMs }) => afterMs));
  const groups = [...new Set(groupBySymptom.values())].sort((a, b) => firstSeenMs(a) - firstSeenMs(b));
  return groups.map((group) => ({
    members: listMembers(group[0], accepted),
    similar: groups
      .filter((other) => other !== group && other.some((a) => group.some((b) => mayBeOneBug(a, b))))
      .map(([first]) => first),
  }));
}

/** The accepted links of a group form a tree, so exactly one of them leads from the first symptom to each other. */
function listMembers<T>(first: T, links: readonly Link<T>[]): SymptomGroup<T>['members'] {
  const members = new Map<T, SymptomGroup<T>['members'][number]>([[first, { symptom: first }]]);
  for (const member of members.keys())
    for (const { pair, evidence } of links.filter((link) => link.pair.includes(member)))
      for (const symptom of pair) members.getOrInsert(symptom, { symptom, evidence });
  return [...members.values()];
}

/** Sorts the symptom first that tells the user most: it points into the code, has a small repro, or is frequent. */
function compareClarity(a: Symptom, b: Symptom): number {
  return (
    Number(isRaisedByCode(b)) - Number(isRaisedByCode(a)) ||
    Number(b.smallest !== undefined) - Number(a.smallest !== undefined) ||
    b.runs - a.runs ||
    formatName(a.key).localeCompare(formatName(b.key))
  );
}

function isRaisedByCode({ key }: Symptom): boolean {
  return key.check === ASSERTIONS || hasErrorOrigin(key);
}

function findEvidence(a: Symptom, b: Symptom, runCount: number): Evidence | undefined {
  if (isShownByRepro(a, b) || isShownByRepro(b, a)) return 'repro';
  // One helper function can throw many different errors.
  if (a.codeLine !== undefined && a.codeLine === b.codeLine && a.key.check !== b.key.check) return 'line';
  // join.ts has decided that the faults tell these two apart.
  if (formatFailure(a.key) === formatFailure(b.key)) return undefined;
  const areTogether = measureSharedRuns(a, b) >= SHARED_RUNS_MIN;
  const isOneRule = a.key.check === b.key.check && SINGLE_RULE_CHECKS.includes(a.key.check);
  const faults = compareFaults(a, b);
  if (faults === 'different') return undefined;
  if (isOneRule) return faults === 'same' ? 'faults' : areTogether ? 'runs' : undefined;
  if (areSeparateRules(a, b)) return undefined;
  if (faults === 'same' && areTogether && !hasErrorOrigin(a.key) && !hasErrorOrigin(b.key)) return 'faults';
  return areTooOftenTogether(a, b, runCount) ? 'runs' : undefined;
}

/** Whether the smallest repro of `symptom` shows `other`, and not just the same failure under other faults. */
function isShownByRepro({ key, smallest }: Symptom, other: Symptom): boolean {
  if (smallest === undefined || !smallest.failures.includes(formatFailure(other.key))) return false;
  const hasItsFaults = listTriggers(other).some((needs) => hasFaults(smallest.faults, needs));
  return hasItsFaults || (!other.isProved && formatFailure(key) !== formatFailure(other.key));
}

/** Each invariant of an application is a check of its own, and each error message or place is a bug of its own. */
function areSeparateRules(a: Symptom, b: Symptom): boolean {
  const areInvariants = a.key.check === INVARIANTS && b.key.check === INVARIANTS;
  return areInvariants || (hasErrorOrigin(a.key) && hasErrorOrigin(b.key));
}

/** Whether two symptoms must not end up in one group through a link between two symptoms of their groups. */
function areKnownToDiffer(a: Symptom, b: Symptom, linkedBy: Evidence, runCount: number): boolean {
  if (findEvidence(a, b, runCount) !== undefined) return false;
  const isLinkCertain = linkedBy === 'repro' || linkedBy === 'line';
  return areSeparateRules(a, b) || (!isLinkCertain && compareFaults(a, b) === 'different');
}

function mayBeOneBug(a: Symptom, b: Symptom): boolean {
  if (a.codeLine !== undefined && a.codeLine === b.codeLine) return true;
  const isSameCheck = a.key.check === b.key.check && !areSeparateRules(a, b);
  return isSameCheck || compareFaults(a, b) === 'same' || measureSharedRuns(a, b) >= SHARED_RUNS_MIN;
}

function compareFaults(a: Symptom, b: Symptom): 'same' | 'different' | 'unknown' {
  const own = listProvedTriggers(a);
  const others = listProvedTriggers(b);
  const isSame = (left: readonly string[], right: readonly string[]): boolean => left.join() === right.join();
  if (own.some((left) => others.some((right) => isSame(left, right)))) return 'same';
  if (own.length === 0 || others.length === 0) {
    // A failure without faults differs from a failure that has always had some, even if those are not proved necessary.
    const needsNone = [...own, ...others].some(({ length }) => length === 0);
    const unproved = own.length === 0 ? a : b;
    return needsNone && unproved.needs.length > 0 && measureSharedRuns(a, b) < 1 ? 'different' : 'unknown';
  }
  const overlap = (left: readonly string[], right: readonly string[]): boolean =>
    left.some((fault) => right.includes(fault)) || haveSimilarFaults([left, right]);
  return own.some((left) => others.some((right) => overlap(left, right))) ? 'unknown' : 'different';
}

/** The sets of faults that reruns or shrinking have shown to be necessary. */
function listProvedTriggers(symptom: Symptom): Triggers {
  const { isProved, smallest } = symptom;
  // Settings of the simulator, such as lost messages, can stand in for many faults.
  const ofRepro = smallest === undefined || smallest.needsSettings === true ? [] : [smallest.faults];
  return [...(isProved ? listTriggers(symptom) : []), ...ofRepro];
}

/** The share of the rarer symptom's runs that also show the other symptom. */
function measureSharedRuns(a: Symptom, b: Symptom): number {
  const shared = new Set(a.seeds).intersection(new Set(b.seeds)).size;
  return shared / Math.min(a.runs, b.runs);
}

/** A symptom that most runs have would meet every other symptom, so the rarer it is, the more a meeting means. */
function areTooOftenTogether(a: Symptom, b: Symptom, runCount: number): boolean {
  const share = measureSharedRuns(a, b);
  const chance = (Math.max(a.runs, b.runs) / runCount) ** (share * Math.min(a.runs, b.runs));
  return share >= SAME_RUNS.shareMin && chance <= SAME_RUNS.chanceMax;
}
