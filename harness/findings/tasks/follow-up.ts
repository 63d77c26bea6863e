/**
 * Turns the symptoms of a search into findings, each with a stored run, a report and a smallest repro. All symptoms are
 * stored before the first is shrunk, because the user may stop the command.
 */
import type { SearchFinding, SearchSymptom } from '../../../reports/index.ts';
import { listFailureNames } from '../../explore/evaluate/evaluate.ts';
import { findSymptoms } from '../../store/results.ts';
import { type FollowedUp, followUp } from '../../tasks/failure/follow-up.ts';
import type { ShrunkFailure } from '../../tasks/failure/shrink.ts';
import type { StoredFailure } from '../../tasks/failure/store.ts';
import { summarizeFailure } from '../../tasks/failure/summary.ts';
import type { Evidence, Symptom } from '../finding.ts';
import { formatFailure, formatName, hasFaults } from '../key.ts';
import type { TriagedSymptom } from '../search/failure-record.ts';
import { type SymptomGroup, groupSymptoms } from '../search/group.ts';
import { joinSymptoms, listTriggers } from '../search/join.ts';
import { hasNoFaultAtAll, keepFaults, listPlannedKinds, listSuspectedFaults } from '../search/scenarios.ts';
import type { Triage } from '../search/triage.ts';
import { type StoreContext, storeSymptoms } from './store.ts';

/** Limits for shrinking, in real time: for each failure, and for all together. */
export interface ShrinkTimes {
  readonly eachMs: number;
  readonly allMs: number;
}

interface FindingsContext extends StoreContext {
  readonly shrinking?: ShrinkTimes | undefined;
}

type SymptomWithExample = Symptom & Pick<SearchSymptom, 'example'>;

export async function followUpFindings(triage: Triage, context: FindingsContext): Promise<SearchFinding[]> {
  const { symptoms, runCount } = triage;
  const stored = await storeSymptoms(symptoms, runCount, context);
  // What is known about each symptom so far. Following a symptom up replaces its value.
  const followed = new Map<TriagedSymptom, SymptomWithExample>(
    symptoms.map((symptom) => [symptom, withoutWitness(symptom)]),
  );
  const waiting = new Map(stored);
  let leftMs = context.shrinking?.allMs ?? 0;
  while (waiting.size > 0) {
    const { symptom, run, toShrinkCount } = pickNext(followed, waiting, { runCount, hasTime: leftMs > 0 });
    waiting.delete(symptom);
    let budgetMs: number | undefined;
    // The remaining time is divided anew each time, so later symptoms get what earlier ones did not need.
    if (context.shrinking !== undefined && toShrinkCount > 0)
      budgetMs = Math.min(context.shrinking.eachMs, Math.max(1, leftMs / toShrinkCount));
    const failure = await followUp(run, { ...context, budgetMs });
    leftMs -= failure.shrunk?.tookMs ?? 0;
    followed.set(symptom, describeFollowed(symptom, failure, context));
  }
  return groupSymptoms(joinSymptoms([...followed.values()]), runCount).map(describeFinding);
}

/** A witness holds a whole scenario, which a finding does not report. */
function withoutWitness({ witness: _witness, ...symptom }: TriagedSymptom): Symptom {
  return symptom;
}

/**
 * The symptom to follow up next. Each repro may join groups, so they are formed anew each time. The first symptom of
 * each group is shrunk. Any time that is left goes to the symptoms that have joined their group only by shared runs,
 * which is the weakest evidence. `toShrinkCount` is the number of symptoms that divide the remaining time, or 0 if this
 * symptom is not to be shrunk.
 */
function pickNext(
  followed: ReadonlyMap<TriagedSymptom, SymptomWithExample>,
  waiting: ReadonlyMap<TriagedSymptom, StoredFailure>,
  { runCount, hasTime }: { readonly runCount: number; readonly hasTime: boolean },
): { symptom: TriagedSymptom; run: StoredFailure; toShrinkCount: number } {
  const members = groupSymptoms([...followed.values()], runCount).flatMap((group) => group.members);
  const listWaiting = (wanted: Evidence | undefined): [TriagedSymptom, StoredFailure][] =>
    [...waiting].filter(([triaged]) =>
      members.some(({ symptom, evidence }) => symptom === followed.get(triaged) && evidence === wanted),
    );
  // The first symptom of a group is the only one without evidence.
  const firsts = listWaiting(undefined);
  const toShrink = firsts.length === 0 && hasTime ? listWaiting('runs') : firsts;
  const [symptom, run] = toShrink.at(0) ?? [...waiting][0];
  return { symptom, run, toShrinkCount: toShrink.length };
}

function describeFollowed(
  symptom: TriagedSymptom,
  failure: StoredFailure & FollowedUp,
  context: FindingsContext,
): SymptomWithExample {
  const { record, shrunk } = failure;
  const example = {
    ...summarizeFailure(failure, context.runtime),
    seed: symptom.witness.seed,
    after: symptom.witness.after,
    names: record && findSymptoms(record.results)?.names,
  };
  return {
    ...withoutWitness(symptom),
    ...correctNeeds(symptom, shrunk, context),
    codeLine: example.place && `${example.place.file}:${example.place.line}`,
    smallest: shrunk && describeSmallest(shrunk, context),
    example,
  };
}

/** Undefined if the repro still has unnecessary parts, in which another bug could show. */
function describeSmallest(shrunk: ShrunkFailure, { testbed }: FindingsContext): Symptom['smallest'] {
  const { scenario, outcome, isProved, finished, unchanged } = shrunk;
  if (unchanged === true || !(finished || isProved === true)) return undefined;
  const faults = listSuspectedFaults(listPlannedKinds(scenario), testbed.families);
  const needsSettings = !hasNoFaultAtAll(keepFaults(scenario, []));
  return { failures: listFailureNames(outcome), faults, needsSettings };
}

function describeFinding({ members, similar }: SymptomGroup<SymptomWithExample>): SearchFinding {
  const symptoms = members.map(({ symptom: { key, ...fields }, evidence }): SearchSymptom => {
    return { name: formatName(key), failure: formatFailure(key), ...fields, evidence };
  });
  const [first] = symptoms;
  const seeds = [...new Set(symptoms.flatMap((symptom) => symptom.seeds ?? []))];
  const also = [...new Set(symptoms.map(({ failure }) => failure))].slice(1);
  return {
    ...first,
    runs: seeds.length,
    seeds,
    afterMs: Math.min(...symptoms.map(({ afterMs }) => afterMs)),
    ...(also.length > 0 && { also }),
    symptoms,
    mayBeOneWith: similar.map(({ key }) => formatName(key)),
  };
}

/** Updates the symptom's needs if its shrunk run fails without a fault that seemed to be needed. */
function correctNeeds(
  symptom: TriagedSymptom,
  shrunk: ShrunkFailure | undefined,
  { testbed, runtime }: FindingsContext,
): Partial<TriagedSymptom> {
  // A shrunk run that another failure decides says nothing about this symptom.
  if (shrunk?.outcome.symptoms?.names[0] !== formatFailure(symptom.key)) return {};
  if (hasNoFaultAtAll(shrunk.scenario)) return { needs: [], triggers: undefined, isProved: true };
  const remainingFaults = listSuspectedFaults(listPlannedKinds(shrunk.scenario), testbed.families);
  // Other runs of a symptom with several triggers had other faults.
  if (listTriggers(symptom).length > 1 || !hasFaults(symptom.needs, remainingFaults)) return {};
  const isProved = symptom.isProved || (runtime.simulates === true && shrunk.isProved === true);
  return { needs: remainingFaults, isProved: isProved && remainingFaults.length > 0 };
}
