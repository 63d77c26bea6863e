/**
 * Decides which failures with the same name are one symptom. The result does not depend on the order of the runs.
 *
 * Different triggers may mean different bugs. But ten entries for one bug would clutter the report, so failures that
 * may be the same bug are joined. The rules, in the order in which they apply:
 *
 * 1. A proved trigger absorbs the triggers that contain it: `kill` explains the same failure under `kill` and `pause`.
 * 2. Failures without proof are one symptom if they have a fault in common.
 * 3. The symptoms that remain become one symptom with several alternative triggers, if any of this is true:
 *    - the failure is an error at one place in the code, which is one bug whichever faults lead there;
 *    - it has three or more triggers, at least one of them proved, and so is specific to none of them;
 *    - every trigger has a fault with the same effect, such as killing a process;
 *    - a symptom would have no faults in its name, so that a user could not tell it from the other symptoms.
 *
 * A symptom with one trigger stores it in `needs`. A symptom with several stores them in `triggers`, and its `needs` is
 * then only the union of their faults. `listTriggers` reads both forms.
 */
import { sum } from '../../base/collections.ts';
import type { Sightings, Symptom } from '../finding.ts';
import { type FindingKey, type Triggers, formatFailure, hasFaults } from '../key.ts';
import { RECOVERY } from '../../history/recovery.ts';

/** A failure with more unrelated triggers than this is specific to none of them. */
const SPECIFIC_TRIGGERS_MAX = 2;
const SIMILAR_FAULTS = [
  // A lost reply may be the reply to a commit, or to a statement inside a transaction.
  ['statements:reply', 'statements:commit'],
  ['statements:reply', 'statements:transaction'],
  ['kill', 'terminate', 'crash-point'],
];
/** The fault types whose kinds (`type:kind`) all have the same effect: a server cannot be reached for a while. */
const FAMILIES_WITH_SIMILAR_KINDS = ['outage', 'offline'];
/** The most faults in the name of a symptom. A longer list would say little, and make the name hard to read. */
const NAMED_FAULTS_MAX = 4;

/** Joins the symptoms that are one bug, and puts their triggers into their keys. The input may be joined already. */
export function joinSymptoms<T extends Symptom>(symptoms: readonly T[]): T[] {
  const byName = Map.groupBy(symptoms, ({ key }) => formatFailure(key));
  return [...byName.values()]
    .flatMap(joinSameName)
    .map((symptom) => ({ ...symptom, key: { ...symptom.key, triggers: findTriggersForName(symptom) } }))
    .sort((a, b) => a.afterMs - b.afterMs);
}

/** Whether `origin` is an error message or a place in the code. For `recovery`, it is the name of an operation. */
export function hasErrorOrigin({ check, origin }: FindingKey): boolean {
  return origin !== undefined && check !== RECOVERY;
}

export function listTriggers({ triggers, needs }: Pick<Sightings, 'triggers' | 'needs'>): Triggers {
  return triggers ?? [needs];
}

/** The most frequent fault forms the first group, and so on. If some item has no fault, all are one group. */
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

function joinSameName<T extends Symptom>(symptoms: readonly T[]): T[] {
  const { proved, unproved } = absorbExplained(symptoms);
  const remaining = [...proved, ...groupByCommonFault(unproved, ({ needs }) => needs).map(joinUnproved)];
  if (remaining.length === 1) return remaining;
  const triggers = keepMinimalSets(remaining.flatMap(listTriggers));
  return areOneBug(remaining, triggers) ? [joinAlternatives(remaining, triggers)] : remaining;
}

/** Rule 1. Returns the symptoms that no simpler proved symptom explains, with the runs of those that they absorb. */
function absorbExplained<T extends Symptom>(symptoms: readonly T[]): { proved: T[]; unproved: T[] } {
  const proved: T[] = [];
  const unproved: T[] = [];
  // In this order, a symptom comes after every symptom that could absorb it.
  const ordered = [
    ...symptoms.filter(({ isProved }) => isProved).sort(compareSimplicity),
    ...symptoms.filter(({ isProved }) => !isProved),
  ];
  for (const symptom of ordered) {
    const simplerIndex = proved.findIndex((simpler) => explains(simpler, symptom));
    if (simplerIndex >= 0) proved[simplerIndex] = mergeRuns([proved[simplerIndex], symptom]);
    else if (symptom.isProved) proved.push(symptom);
    else unproved.push(symptom);
  }
  return { proved, unproved };
}

/** Rule 2. The trigger of the result has only the faults that all symptoms of the group have. */
function joinUnproved<T extends Symptom>(group: readonly T[]): T {
  const [first] = group;
  const needs = first.needs.filter((fault) => group.every((symptom) => hasFaults(symptom.needs, [fault])));
  // A symptom that is alone in its group keeps the alternatives that an earlier join gave it.
  return { ...mergeRuns(group), needs, triggers: group.length === 1 ? first.triggers : undefined };
}

/** The condition of rule 3. `triggers` are the triggers of all these symptoms. */
function areOneBug(symptoms: readonly Symptom[], triggers: Triggers): boolean {
  const isOneError = hasErrorOrigin(symptoms[0].key);
  const isUnspecific = triggers.length > SPECIFIC_TRIGGERS_MAX && symptoms.some(({ isProved }) => isProved);
  const lacksDistinctName = symptoms.some((symptom) => findTriggersForName(symptom) === undefined);
  return isOneError || isUnspecific || haveSimilarFaults(triggers) || lacksDistinctName;
}

/** Whether one effect is in every trigger. `hasFaults` lets the name of a fault type match each of its kinds. */
export function haveSimilarFaults(triggers: Triggers): boolean {
  const everyTriggerHasOneOf = (faults: readonly string[]): boolean =>
    triggers.every((trigger) => faults.some((fault) => hasFaults(trigger, [fault])));
  return (
    SIMILAR_FAULTS.some(everyTriggerHasOneOf) ||
    FAMILIES_WITH_SIMILAR_KINDS.some((family) => everyTriggerHasOneOf([family]))
  );
}

/** The result of rule 3: one symptom that each of the triggers causes. */
function joinAlternatives<T extends Symptom>(symptoms: readonly T[], triggers: Triggers): T {
  const faultsOfAllTriggers = [...new Set(triggers.flat())].sort();
  return {
    ...mergeRuns(symptoms),
    needs: faultsOfAllTriggers,
    triggers: triggers.length > 1 ? triggers : undefined,
    isProved: symptoms.every(({ isProved }) => isProved),
  };
}

/** Sorts the symptom with the smallest trigger first, and among equals the symptom with more triggers. */
function compareSimplicity(a: Sightings, b: Sightings): number {
  const smallestSize = (symptom: Sightings): number =>
    Math.min(...listTriggers(symptom).map(({ length }) => length));
  return smallestSize(a) - smallestSize(b) || listTriggers(b).length - listTriggers(a).length;
}

function explains(simpler: Sightings, symptom: Sightings): boolean {
  return listTriggers(symptom).every((trigger) =>
    listTriggers(simpler).some((simplerTrigger) => hasFaults(trigger, simplerTrigger)),
  );
}

function keepMinimalSets(triggers: Triggers): Triggers {
  const sorted = triggers.toSorted((a, b) => a.length - b.length || a.join().localeCompare(b.join()));
  return sorted.filter(
    (trigger, index) => !sorted.slice(0, index).some((earlier) => hasFaults(trigger, earlier)),
  );
}

/** A copy of the first symptom that has the runs of all symptoms. A run counts only once if the seeds are known. */
function mergeRuns<T extends Symptom>(symptoms: readonly T[]): T {
  const [first] = symptoms;
  const otherNames = [...new Set(symptoms.flatMap(({ also }) => also ?? []))];
  const areSeedsKnown = symptoms.every(({ seeds }) => seeds !== undefined);
  const seeds = areSeedsKnown ? [...new Set(symptoms.flatMap((symptom) => symptom.seeds ?? []))] : undefined;
  return {
    ...first,
    runs: seeds?.length ?? sum(symptoms.map(({ runs }) => runs)),
    ...(first.seeds && { seeds }),
    afterMs: Math.min(...symptoms.map(({ afterMs }) => afterMs)),
    ...(otherNames.length > 0 && { also: otherNames }),
  };
}

/**
 * The triggers that the symptom's name lists, as in `… under kill or pause` and `… without faults`. Undefined if the
 * name says nothing about faults: there are too many to list, or "without faults" would be a claim without proof.
 */
export function findTriggersForName(
  symptom: Pick<Sightings, 'triggers' | 'needs' | 'isProved'>,
): Triggers | undefined {
  const faultCount = symptom.needs.length;
  const isUnprovedFaultless = faultCount === 0 && !symptom.isProved;
  return faultCount > NAMED_FAULTS_MAX || isUnprovedFaultless ? undefined : listTriggers(symptom);
}
