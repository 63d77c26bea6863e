/**
 * Decides which failures of one name are one finding. A search and `merge` use the same rules, which do not depend on
 * the order of the runs. A list in which one bug has ten entries is not read, so in doubt failures are joined:
 *
 * - A failure that needs fewer faults explains the one that needs those and more.
 * - An error at one place in the code is one bug, whichever faults lead there.
 * - So is a failure under two kinds of fault that can do the same, such as losing the reply to a commit.
 * - So is a failure that three unrelated sets of faults trigger, because it is not specific to any of them.
 */
import { sum } from '../../base/collections.ts';
import { type Triggers, checkerInName, hasFaults, withFaultsInName } from '../../history/failure-name.ts';
import { RECOVERY } from '../../history/recovery.ts';

/** A finding, as far as joining reads it. Other fields, such as an example, come from the simplest of those joined. */
export interface Joinable {
  readonly name: string;
  readonly failure: string;
  readonly runs: number;
  /** The seeds of those runs. */
  readonly seeds?: readonly string[] | undefined;
  readonly needs: readonly string[];
  /** Present if several sets of faults each trigger it. `needs` then has the faults of all. */
  readonly triggers?: Triggers | undefined;
  /** Other failures of the same check that came with it. */
  readonly also?: readonly string[] | undefined;
  readonly isProved: boolean;
  readonly afterMs: number;
}

const SPECIFIC_TRIGGERS_MAX = 2;
/** A reply that is cut may be that of a commit, or one inside a transaction. A family stands for all its kinds. */
const OVERLAPPING = [
  ['statements:reply', 'statements:commit'],
  ['statements:reply', 'statements:transaction'],
  ['kill', 'terminate', 'crash-point'],
  ['outage'],
];
/** A longer list of faults would hide the failure in its name, and say little. */
const NAMED_FAULTS_MAX = 4;

/** Joins findings, also those of several lists, and names them anew. The earliest comes first. */
export function joinFindings<Finding extends Joinable>(findings: readonly Finding[]): Finding[] {
  return [...Map.groupBy(findings, ({ failure }) => failure).values()]
    .flatMap(joinAlike)
    .map((finding) => ({ ...finding, name: nameFinding(finding) }))
    .sort((a, b) => a.afterMs - b.afterMs);
}

/** Whether the name has a message or a place in the code. The brackets of `recovery` only name an operation. */
export function hasPlace(failure: string): boolean {
  return failure.endsWith(']') && checkerInName(failure) !== RECOVERY;
}

export function listTriggers({ triggers, needs }: Pick<Joinable, 'triggers' | 'needs'>): Triggers {
  return triggers ?? [needs];
}

function joinAlike<Finding extends Joinable>(alike: readonly Finding[]): Finding[] {
  const proved = alike.filter(({ isProved }) => isProved);
  const distinct: Finding[] = [];
  const guessed: Finding[] = [];
  const absorb = (finding: Finding): boolean => {
    const at = distinct.findIndex((simpler) => explains(simpler, finding));
    if (at >= 0) distinct[at] = addUp([distinct[at], finding]);
    return at >= 0;
  };
  for (const finding of proved.sort(compareSimplicity)) if (!absorb(finding)) distinct.push(finding);
  for (const finding of alike) if (!finding.isProved && !absorb(finding)) guessed.push(finding);
  if (guessed.length > 0) {
    const needs = guessed[0].needs.filter((need) => guessed.every((one) => hasFaults(one.needs, [need])));
    const triggers = guessed.length === 1 ? guessed[0].triggers : undefined;
    distinct.push({ ...addUp(guessed), needs, triggers });
  }
  if (distinct.length === 1) return distinct;
  const triggers = keepSimplest(distinct.flatMap(listTriggers));
  const isOneBug =
    hasPlace(alike[0].failure) ||
    triggers.length > SPECIFIC_TRIGGERS_MAX ||
    OVERLAPPING.some((group) => triggers.every((faults) => group.some((one) => hasFaults(faults, [one])))) ||
    // Two such findings would have the same name.
    distinct.some((one) => nameFinding(one) === one.failure);
  if (!isOneBug) return distinct;
  const needs = [...new Set(triggers.flat())].sort();
  const isProved = guessed.length === 0;
  return [{ ...addUp(distinct), needs, triggers: triggers.length > 1 ? triggers : undefined, isProved }];
}

function compareSimplicity(a: Joinable, b: Joinable): number {
  const countLeast = (one: Joinable): number => Math.min(...listTriggers(one).map(({ length }) => length));
  return countLeast(a) - countLeast(b) || listTriggers(b).length - listTriggers(a).length;
}

function explains(simpler: Joinable, finding: Joinable): boolean {
  return listTriggers(finding).every((faults) =>
    listTriggers(simpler).some((needs) => hasFaults(faults, needs)),
  );
}

/** Without the sets that contain another one. */
function keepSimplest(triggers: Triggers): Triggers {
  const sorted = triggers.toSorted((a, b) => a.length - b.length || a.join().localeCompare(b.join()));
  return sorted.filter((faults, at) => !sorted.slice(0, at).some((needs) => hasFaults(faults, needs)));
}

/** The first finding, with the runs of all. */
function addUp<Finding extends Joinable>(findings: readonly Finding[]): Finding {
  const also = [...new Set(findings.flatMap((one) => one.also ?? []))];
  const hasSeeds = findings.every(({ seeds }) => seeds !== undefined);
  const seeds = hasSeeds ? [...new Set(findings.flatMap((one) => one.seeds ?? []))] : undefined;
  return {
    ...findings[0],
    runs: seeds?.length ?? sum(findings.map(({ runs }) => runs)),
    ...(findings[0].seeds && { seeds }),
    afterMs: Math.min(...findings.map(({ afterMs }) => afterMs)),
    ...(also.length > 0 && { also }),
  };
}

/** Only a run without faults shows that none is needed. */
function nameFinding(finding: Joinable): string {
  const { failure, needs, isProved } = finding;
  const isVague = needs.length > NAMED_FAULTS_MAX || (needs.length === 0 && !isProved);
  return isVague ? failure : withFaultsInName(failure, listTriggers(finding));
}
