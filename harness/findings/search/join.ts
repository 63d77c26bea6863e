/**
 * Decides which failures with the same name are one *finding*, which is one entry in the list of bugs that a search
 * reports. triage.ts and `splitbrain merge` both use these rules, which do not depend on the order of the runs.
 *
 * A *trigger* is a set of faults that together cause a failure, such as `kill` and `pause`. It is *proved* if reruns
 * have confirmed it. Different triggers may mean different bugs. But ten entries for one bug would clutter the
 * report, so failures that may be the same bug are joined. The rules, in the order in which they apply:
 *
 * 1. A proved trigger absorbs the triggers that contain it: `kill` explains the same failure under `kill` and `pause`.
 * 2. Failures without proof are one finding if they have a fault in common.
 * 3. The findings that remain become one finding with several alternative triggers, if any of this is true:
 *    - the failure is an error at one place in the code, which is one bug whichever faults lead there;
 *    - it has three or more triggers, at least one of them proved, and so is specific to none of them;
 *    - every trigger has a fault with the same effect, such as killing a process;
 *    - a finding would have no faults in its name, so that a user could not tell it from the other findings.
 *
 * A finding with one trigger stores it in `needs`. A finding with several stores them in `triggers`, and its `needs` is
 * then only the union of their faults. `listTriggers` reads both forms.
 */
import { sum } from '../../base/collections.ts';
import type { Finding, Sightings } from '../finding.ts';
import { type FindingKey, type Triggers, formatFailure, hasFaults } from '../key.ts';
import { RECOVERY } from '../../history/recovery.ts';

/** A finding with its runs and faults. Any further fields, such as an example run, are taken from one of the inputs. */
type SightedFinding = Finding & Sightings;

/** A failure with more unrelated triggers than this is specific to none of them. */
const SPECIFIC_TRIGGERS_MAX = 2;
/** Groups of different faults that can have the same effect. */
const SIMILAR_FAULTS = [
  // A lost reply may be the reply to a commit, or to a statement inside a transaction.
  ['statements:reply', 'statements:commit'],
  ['statements:reply', 'statements:transaction'],
  ['kill', 'terminate', 'crash-point'],
];
/** The fault types whose kinds (`type:kind`) all have the same effect: a server cannot be reached for a while. */
const FAMILIES_WITH_SIMILAR_KINDS = ['outage', 'offline'];
/** The most faults in the name of a finding. A longer list would say little, and make the name hard to read. */
const NAMED_FAULTS_MAX = 4;

/**
 * Joins the findings that are one bug, and puts the triggers of each result into its key. The input may combine several
 * lists that were joined before. The finding that was seen earliest comes first.
 */
export function joinFindings<T extends SightedFinding>(findings: readonly T[]): T[] {
  const byName = Map.groupBy(findings, ({ key }) => formatFailure(key));
  return [...byName.values()]
    .flatMap(joinSameName)
    .map((finding) => ({ ...finding, key: { ...finding.key, triggers: findTriggersForName(finding) } }))
    .sort((a, b) => a.afterMs - b.afterMs);
}

/**
 * Whether the failure is identified by an error message or a place in the code, which the key has as its `origin`. The
 * check `recovery` is the exception: it uses that field for the name of an operation.
 */
export function hasErrorOrigin({ check, origin }: FindingKey): boolean {
  return origin !== undefined && check !== RECOVERY;
}

/** The alternative sets of faults that each cause the finding. */
export function listTriggers({ triggers, needs }: Pick<Sightings, 'triggers' | 'needs'>): Triggers {
  return triggers ?? [needs];
}

/**
 * Groups the items so that all items in a group share a fault. The most frequent fault forms the first group, and so
 * on. If some item has no fault, the failure needs none, and all items are one group.
 */
export function groupByCommonFault<T>(
  items: readonly T[],
  listFaults: (item: T) => readonly string[],
): T[][] {
  if (items.length === 0) return [];
  if (items.some((item) => listFaults(item).length === 0)) return [[...items]];
  // Sorting by name makes the choice between equally frequent faults independent of the order of the items.
  const faults = [...new Set(items.flatMap(listFaults))].sort();
  const groups = faults.map((fault) => new Set(items.filter((item) => hasFaults(listFaults(item), [fault]))));
  const [largest] = groups.sort((a, b) => b.size - a.size);
  const remaining = items.filter((item) => !largest.has(item));
  return [[...largest], ...groupByCommonFault(remaining, listFaults)];
}

/** Applies the three rules to findings that all have the same name. */
function joinSameName<T extends SightedFinding>(findings: readonly T[]): T[] {
  const { proved, unproved } = absorbExplained(findings);
  const remaining = [...proved, ...groupByCommonFault(unproved, ({ needs }) => needs).map(joinUnproved)];
  if (remaining.length === 1) return remaining;
  const triggers = keepMinimalSets(remaining.flatMap(listTriggers));
  return areOneBug(remaining, triggers) ? [joinAlternatives(remaining, triggers)] : remaining;
}

/** Rule 1. Returns the findings that no simpler proved finding explains, with the runs of those that they absorb. */
function absorbExplained<T extends SightedFinding>(findings: readonly T[]): { proved: T[]; unproved: T[] } {
  const proved: T[] = [];
  const unproved: T[] = [];
  // In this order, a finding comes after every finding that could absorb it.
  const ordered = [
    ...findings.filter(({ isProved }) => isProved).sort(compareSimplicity),
    ...findings.filter(({ isProved }) => !isProved),
  ];
  for (const finding of ordered) {
    const simplerIndex = proved.findIndex((simpler) => explains(simpler, finding));
    if (simplerIndex >= 0) proved[simplerIndex] = mergeRuns([proved[simplerIndex], finding]);
    else if (finding.isProved) proved.push(finding);
    else unproved.push(finding);
  }
  return { proved, unproved };
}

/** Rule 2. The trigger of the result has only the faults that all findings of the group have. */
function joinUnproved<T extends SightedFinding>(group: readonly T[]): T {
  const [first] = group;
  const needs = first.needs.filter((fault) => group.every((finding) => hasFaults(finding.needs, [fault])));
  // A finding that is alone in its group keeps the alternatives that an earlier join gave it.
  return { ...mergeRuns(group), needs, triggers: group.length === 1 ? first.triggers : undefined };
}

/** The condition of rule 3. `triggers` are the triggers of all these findings. */
function areOneBug(findings: readonly SightedFinding[], triggers: Triggers): boolean {
  const isOneError = hasErrorOrigin(findings[0].key);
  const isUnspecific = triggers.length > SPECIFIC_TRIGGERS_MAX && findings.some(({ isProved }) => isProved);
  const lacksDistinctName = findings.some((finding) => findTriggersForName(finding) === undefined);
  return isOneError || isUnspecific || haveSimilarFaults(triggers) || lacksDistinctName;
}

/** Whether one effect is in every trigger. `hasFaults` lets the name of a fault type match each of its kinds. */
function haveSimilarFaults(triggers: Triggers): boolean {
  const everyTriggerHasOneOf = (faults: readonly string[]): boolean =>
    triggers.every((trigger) => faults.some((fault) => hasFaults(trigger, [fault])));
  return (
    SIMILAR_FAULTS.some(everyTriggerHasOneOf) ||
    FAMILIES_WITH_SIMILAR_KINDS.some((family) => everyTriggerHasOneOf([family]))
  );
}

/** The result of rule 3: one finding that each of the triggers causes. */
function joinAlternatives<T extends SightedFinding>(findings: readonly T[], triggers: Triggers): T {
  const faultsOfAllTriggers = [...new Set(triggers.flat())].sort();
  return {
    ...mergeRuns(findings),
    needs: faultsOfAllTriggers,
    triggers: triggers.length > 1 ? triggers : undefined,
    isProved: findings.every(({ isProved }) => isProved),
  };
}

/** Sorts the finding with the smallest trigger first, and among equals the finding with more triggers. */
function compareSimplicity(a: Sightings, b: Sightings): number {
  const smallestSize = (finding: Sightings): number =>
    Math.min(...listTriggers(finding).map(({ length }) => length));
  return smallestSize(a) - smallestSize(b) || listTriggers(b).length - listTriggers(a).length;
}

/** Whether each trigger of `finding` contains a trigger of `simpler`. */
function explains(simpler: Sightings, finding: Sightings): boolean {
  return listTriggers(finding).every((trigger) =>
    listTriggers(simpler).some((simplerTrigger) => hasFaults(trigger, simplerTrigger)),
  );
}

/** Removes each set of faults that contains another set, and sorts the remaining sets. */
function keepMinimalSets(triggers: Triggers): Triggers {
  const sorted = triggers.toSorted((a, b) => a.length - b.length || a.join().localeCompare(b.join()));
  return sorted.filter(
    (trigger, index) => !sorted.slice(0, index).some((earlier) => hasFaults(trigger, earlier)),
  );
}

/** A copy of the first finding that has the runs of all findings. A run counts only once if the seeds are known. */
export function mergeRuns<T extends SightedFinding>(findings: readonly T[]): T {
  const [first] = findings;
  const companionNames = [...new Set(findings.flatMap(({ also }) => also ?? []))];
  const areSeedsKnown = findings.every(({ seeds }) => seeds !== undefined);
  const seeds = areSeedsKnown ? [...new Set(findings.flatMap((finding) => finding.seeds ?? []))] : undefined;
  return {
    ...first,
    runs: seeds?.length ?? sum(findings.map(({ runs }) => runs)),
    ...(first.seeds && { seeds }),
    afterMs: Math.min(...findings.map(({ afterMs }) => afterMs)),
    ...(companionNames.length > 0 && { also: companionNames }),
  };
}

/**
 * The triggers that the finding's name lists, as in `… under kill or pause` and `… without faults`. Undefined if the
 * name says nothing about faults: there are too many to list, or "without faults" would be a claim without proof.
 */
export function findTriggersForName(
  finding: Pick<Sightings, 'triggers' | 'needs' | 'isProved'>,
): Triggers | undefined {
  const faultCount = finding.needs.length;
  const isUnprovedFaultless = faultCount === 0 && !finding.isProved;
  return faultCount > NAMED_FAULTS_MAX || isUnprovedFaultless ? undefined : listTriggers(finding);
}
