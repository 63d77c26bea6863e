/**
 * Decides which failures with the same name are one *finding*, which is one entry in the list of bugs that a search
 * reports. triage.ts and `splitbrain merge` use the same rules, which do not depend on the order of the runs.
 *
 * Each input has a *trigger*: the set of faults that it `needs` together, such as `kill` and `pause`. The trigger is
 * *proved* if reruns have confirmed it. Different triggers may mean different bugs. But nobody reads a list in which
 * one bug has ten entries, so in case of doubt the failures are joined:
 *
 * - A failure that needs `kill` explains the same failure under `kill` and `pause`.
 * - An error at one place in the code is one bug, whichever faults lead there.
 * - A failure under two faults that can have the same effect, such as losing the reply to a commit, is one bug.
 * - A failure with three unrelated triggers, at least one of them proved, is one bug that is specific to none of them.
 * - Failures without proof are one finding if they have a fault in common.
 */
import { sum } from '../../base/collections.ts';
import type { Finding, Sightings } from '../../history/findings/finding.ts';
import { type FindingKey, type Triggers, formatFailure, hasFaults } from '../../history/findings/key.ts';
import { RECOVERY } from '../../history/recovery.ts';

/** A finding with its runs and faults. Any further fields, such as an example run, are taken from one of the inputs. */
type SightedFinding = Finding & Sightings;

/** A failure with more unrelated triggers than this is specific to none of them. */
const SPECIFIC_TRIGGERS_MAX = 2;
/** Groups of faults that can have the same effect. The name of a family stands for all of its kinds. */
const SIMILAR_FAULTS = [
  // A lost reply may be the reply to a commit, or to a statement inside a transaction.
  ['statements:reply', 'statements:commit'],
  ['statements:reply', 'statements:transaction'],
  ['kill', 'terminate', 'crash-point'],
  ['outage'],
  ['offline'],
];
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
    .map((finding) => ({ ...finding, key: { ...finding.key, triggers: findKeyTriggers(finding) } }))
    .sort((a, b) => a.afterMs - b.afterMs);
}

/** Whether the key has an error message or a place in the code. The origin of `recovery` only names an operation. */
export function hasErrorOrigin({ check, origin }: FindingKey): boolean {
  return origin !== undefined && check !== RECOVERY;
}

/** The sets of faults that each cause the finding. The field `triggers` is present only if there are several sets. */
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

/** Applies the rules at the top of this file to findings that all have the same name. */
function joinSameName<T extends SightedFinding>(findings: readonly T[]): T[] {
  const proved: T[] = [];
  const unproved: T[] = [];
  const simplestProvedFirst = findings.filter(({ isProved }) => isProved).sort(compareSimplicity);
  for (const finding of [...simplestProvedFirst, ...findings.filter(({ isProved }) => !isProved)]) {
    const simplerIndex = proved.findIndex((simpler) => explains(simpler, finding));
    if (simplerIndex >= 0) proved[simplerIndex] = mergeRuns([proved[simplerIndex], finding]);
    else if (finding.isProved) proved.push(finding);
    else unproved.push(finding);
  }
  const distinct = [...proved, ...groupByCommonFault(unproved, ({ needs }) => needs).map(joinUnproved)];
  if (distinct.length === 1) return distinct;

  const triggers = keepMinimalSets(distinct.flatMap(listTriggers));
  if (!areOneBug(distinct, triggers)) return distinct;
  return [
    {
      ...mergeRuns(distinct),
      needs: [...new Set(triggers.flat())].sort(),
      triggers: triggers.length > 1 ? triggers : undefined,
      isProved: unproved.length === 0,
    },
  ];
}

/** Joins unproved findings that share a fault. The result needs only the faults that all of them have. */
function joinUnproved<T extends SightedFinding>(group: readonly T[]): T {
  const [first] = group;
  const needs = first.needs.filter((need) => group.every((finding) => hasFaults(finding.needs, [need])));
  return { ...mergeRuns(group), needs, triggers: group.length === 1 ? first.triggers : undefined };
}

/** Whether findings with the same name should be reported as one, although their triggers differ. */
function areOneBug(findings: readonly SightedFinding[], triggers: Triggers): boolean {
  if (hasErrorOrigin(findings[0].key)) return true;
  const isUnspecific = findings.some(({ isProved }) => isProved) && triggers.length > SPECIFIC_TRIGGERS_MAX;
  if (isUnspecific) return true;
  const isInEveryTrigger = (similar: readonly string[]): boolean =>
    triggers.every((trigger) => similar.some((fault) => hasFaults(trigger, [fault])));
  if (SIMILAR_FAULTS.some(isInEveryTrigger)) return true;
  // Only the faults in their names tell the findings apart, so each finding must have faults in its name.
  return findings.some((finding) => findKeyTriggers(finding) === undefined);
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
function mergeRuns<T extends SightedFinding>(findings: readonly T[]): T {
  const [first] = findings;
  const also = [...new Set(findings.flatMap((finding) => finding.also ?? []))];
  const areSeedsKnown = findings.every(({ seeds }) => seeds !== undefined);
  const seeds = areSeedsKnown ? [...new Set(findings.flatMap((finding) => finding.seeds ?? []))] : undefined;
  return {
    ...first,
    runs: seeds?.length ?? sum(findings.map(({ runs }) => runs)),
    ...(first.seeds && { seeds }),
    afterMs: Math.min(...findings.map(({ afterMs }) => afterMs)),
    ...(also.length > 0 && { also }),
  };
}

/** The triggers for the finding's name. Undefined if they are too long, or if "without faults" would be unproved. */
function findKeyTriggers(finding: Sightings): Triggers | undefined {
  const { needs, isProved } = finding;
  const isUnprovedFaultless = needs.length === 0 && !isProved;
  return needs.length > NAMED_FAULTS_MAX || isUnprovedFaultless ? undefined : listTriggers(finding);
}
