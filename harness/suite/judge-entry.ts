/**
 * The verdict on one entry, over all its runs in all shards. One violation or one failure of the harness makes it red.
 * Runs without a verdict count by the rule of `explore`, so one inconclusive run on a slow machine does not make it
 * red. Together, the runs must meet the entry's requirements.
 */
import { sum } from '../base/collections.ts';
import { type AssertionCount, listUnmetAssertions } from '../explore/coverage/tally.ts';
import { UnknownRunTally, hasEnoughVerdicts } from '../explore/unknown-runs.ts';
import { capitalized, formatCount, plural } from '../base/words.ts';
import { findRunTraits } from '../history/external/run-traits.ts';
import { type FailedRuns, commandFor } from '../findings/gate/findings.ts';
import type { EntryVerdict } from './gate.ts';
import type { Header, JournalEntry, RunLine } from './journal.ts';
import { listUntestedClaims, namedWords } from './reach.ts';
import {
  OUTDATED_NOTE,
  REGRESSION_REMEDY,
  listRegressionPreconditions,
} from '../repro/run/regression-rules.ts';
import { NoteTally } from '../run/checks/note-tally.ts';
import { Checklist } from '../run/checks/checklist.ts';
import { describeMissing } from '../run/checks/missing-requirements.ts';

export interface EntryEvidence {
  readonly entry: JournalEntry;
  readonly runs: readonly RunLine[];
  readonly failures: readonly FailedRuns[];
  /** The number of runs that did not fit into the budget. */
  readonly noTime: number;
  /** The faults that those runs would have injected. */
  readonly leftFaults: readonly string[];
  /** Whether no shard is missing or cut off. */
  readonly isWhole: boolean;
  /** False if only one shard of several is judged. */
  readonly isAll: boolean;
  /** The entry's known failures that have expired. */
  readonly expired: Header['known'];
  /** The assertions of its program in the whole suite. Empty if only one shard of several is judged. */
  readonly assertions: readonly AssertionCount[];
}

type Ruling = Pick<EntryVerdict, 'state' | 'words' | 'command'>;

const SEEDS_KEPT = 20;

export function judgeEntry(evidence: EntryEvidence): EntryVerdict {
  const { entry, runs, failures, noTime } = evidence;
  const count = (verdict: RunLine['valid']): number => runs.filter(({ valid }) => valid === verdict).length;
  // Only all runs together show that a known failure is too frequent, so `--last-failed` gets none of its seeds.
  const blocking = failures
    .filter(({ blocks, shares }) => blocks && shares === undefined)
    .flatMap((group) => group.runs.slice(0, SEEDS_KEPT));
  const succeeded = new Map<string, number>();
  for (const [f, ok] of runs.flatMap((run) => Object.entries(run.succeeded ?? {})))
    succeeded.set(f, (succeeded.get(f) ?? 0) + ok);
  // The warnings of a search begin alike, so a tally would keep only the first.
  const notes =
    findRunTraits(entry).search !== undefined
      ? [...new Set(runs.flatMap((run) => run.notes ?? []))]
      : runs.reduce((tally, run) => tally.add(run.notes), new NoteTally()).notes;
  const leaderChanges = runs.flatMap((run) => run.leaderChanges ?? []);
  const unreachedFaults = listUnreachedFaults(evidence);
  const ruling = entry.kind === 'caught' ? ofVariant(evidence) : ofTest(evidence);
  return {
    name: entry.name,
    ...ruling,
    runs: { passed: count(true), failed: count(false), unknown: count('unknown'), noTime },
    ...(leaderChanges.length > 0 && { leaderChanges: sum(leaderChanges) }),
    ...(unreachedFaults.length > 0 && { unreachedFaults }),
    untested: entry.kind === 'test' ? listUntestedClaims(entry.claims, runs) : [],
    // Nobody needs remarks on runs that have failed as they should.
    ...(notes.length > 0 && ruling.state !== 'caught' && { notes }),
    succeeded: Object.fromEntries(succeeded),
    ...(entry.assertions && { assertions: evidence.assertions }),
    ms: sum(runs.map(({ ms }) => ms)),
    seeds: [...new Set(blocking.map(({ seed }) => seed))],
  };
}

/** A search has about a hundred kinds of faults. So a family that no run has reached is named once, and comes first. */
function listUnreachedFaults({ runs, leftFaults }: EntryEvidence): string[] {
  const familyOf = (kind: string): string => kind.split(':', 1)[0];
  const reachedKinds = new Set(runs.flatMap((run) => run.faultKinds ?? []));
  const reachedFamilies = new Set([...reachedKinds].map(familyOf));
  const families = leftFaults.map(familyOf).filter((family) => !reachedFamilies.has(family));
  const kinds = leftFaults.filter((kind) => reachedFamilies.has(familyOf(kind)) && !reachedKinds.has(kind));
  return [...new Set([...families.sort(), ...kinds.sort()])];
}

function ofTest(evidence: EntryEvidence): Ruling {
  const { entry, runs, failures, expired } = evidence;
  const blocking = failures.filter(({ blocks }) => blocks);
  if (blocking.length > 0) {
    const excesses = blocking.flatMap(({ shares = [] }) => shares.filter(({ blocks }) => blocks));
    const words = [failedWords(blocking, runs), ...new Set(excesses.map((share) => share.words))];
    return { state: 'failed', words: words.join(' ') };
  }
  if (expired.length > 0) {
    const [{ failures: kinds, expires, reason }] = expired;
    const remedy = 'Fix the bug and remove it from knownFailures, or extend its expiry date.';
    return {
      state: 'expired',
      words: `The known failure "${kinds[0]}" (${reason}) expired on ${expires}. ${remedy}`,
    };
  }
  const doubt =
    troubleIn(evidence) ??
    doubtOf(evidence) ??
    findTooFewRuns(evidence) ??
    findMissing(evidence) ??
    unmetIn(evidence);
  if (doubt !== undefined) return doubt;
  if (failures.length > 0) {
    const state = failures.some(({ status }) => status === 'old') ? 'old' : 'known';
    return { state, words: `${failedWords(failures, runs)} ${failures[0].note}` };
  }
  const mark = entry.isOutdated === true ? ` The regression ${OUTDATED_NOTE}` : '';
  if (entry.kind === 'regression')
    return { state: 'passed', words: `The bug did not occur in ${plural(runs.length, 'run')}.${mark}` };
  const passed = runs.filter(({ valid }) => valid === true).length;
  const rest = passed === runs.length ? '' : `, and ${runs.length - passed} had an unknown verdict`;
  return { state: 'passed', words: `${plural(passed, 'run')} passed${rest}.` };
}

function ofVariant(evidence: EntryEvidence): Ruling {
  const { entry, runs, failures, noTime, isWhole } = evidence;
  const trouble = troubleIn(evidence);
  const caught = failures.find(({ status }) => status === 'caught');
  if (caught !== undefined)
    return (
      trouble ?? { state: 'caught', words: `Caught within ${plural(runs.length, 'run')}: ${caught.failure}.` }
    );
  // Runs that fail in another way often lack evidence too, but more runs would not help then.
  const doubt = trouble ?? doubtOf(evidence) ?? (failures.length === 0 ? findMissing(evidence) : undefined);
  if (doubt !== undefined) return doubt;
  const by = entry.caughtBy === undefined ? '' : ` by ${entry.caughtBy}`;
  const missed = `The deliberate bug was not caught${by} in ${plural(runs.length, 'run')}`;
  if (noTime > 0)
    return { state: 'unknown', words: `${missed}, and there was no time for more. Raise the budget.` };
  if (!isWhole) return { state: 'unknown', words: `${missed}, and its shard may not have finished.` };
  const remedy =
    failures.length === 0
      ? 'Increase `runs`, or choose a workload and faults that trigger the bug.'
      : `If you expect another failure, name it in the entry's \`caughtBy\`. ${failedWords(failures, runs)}`;
  return { state: 'missed', words: `${missed}, so the suite may miss such a bug. ${remedy}` };
}

function failedWords(groups: readonly FailedRuns[], runs: readonly RunLine[]): string {
  const own = groups.flatMap((group) => group.runs);
  const failed = new Set(own.map((run) => run.whole ?? run)).size;
  const names = groups.map(({ failure, finding }) => finding?.name ?? failure);
  return `${failed} of ${plural(runs.length, 'run')} failed: ${names.join('; ')}.`;
}

function troubleIn({ entry, runs }: EntryEvidence): Ruling | undefined {
  const run =
    runs.find(({ trouble }) => trouble === 'usage') ?? runs.find(({ trouble }) => trouble === 'harness');
  if (run === undefined) return undefined;
  const [state, lead] =
    run.trouble === 'usage'
      ? (['refused', 'The test cannot be run'] as const)
      : (['harness', 'splitbrain itself failed'] as const);
  return { state, words: `${lead}: ${run.sentence ?? ''}`, command: commandFor(entry, run.seed) };
}

function unmetIn({ entry, assertions }: EntryEvidence): Ruling | undefined {
  const missing = listUnmetAssertions(assertions, entry.required ?? []);
  if (missing.length === 0) return undefined;
  const remedy = 'Increase `runs`, or choose a workload and faults that make the condition true.';
  return {
    state: 'unknown',
    words: `Required assertions were never true in a checked run: ${namedWords(missing)}. ${remedy}`,
  };
}

/** Why the runs prove too little. */
function doubtOf(evidence: EntryEvidence): Ruling | undefined {
  const { entry, runs, noTime } = evidence;
  const state = 'unknown';
  if (runs.length === 0) {
    const why =
      noTime > 0
        ? 'The time budget ran out before this test started. Raise the budget, or add shards.'
        : 'The test did not run.';
    return { state, words: why };
  }
  if (findRunTraits(entry).isExhaustive) return findOpenPart(evidence);
  // The runs of a regression are too short to earn a pass each. But any of them may be the one that shows its bug.
  if (entry.kind === 'regression') {
    const words = `The time budget was too short for ${noTime} of this test's runs. Raise the budget, or add shards.`;
    return noTime === 0 ? undefined : { state, words };
  }
  const tally = new UnknownRunTally();
  for (const { seed, workload, valid, families, planned = families, sentence = '' } of runs)
    tally.add(
      { seed, workload, faults: planned.map((family) => ({ plan: { family } })) },
      { valid, unknown: sentence },
    );
  const { state: unjudged } = tally;
  if (hasEnoughVerdicts(runs.length, unjudged)) return undefined;
  const [{ reason, seeds }] = unjudged.reasons;
  const part = unjudged.untested.at(0);
  const words = part
    ? `The verdict is unknown for the ${plural(part.runs, 'run')} with ${part.part}.`
    : `Unknown verdict in ${unjudged.runs} of ${plural(runs.length, 'run')}: ${reason}`;
  return { state, words, command: commandFor(entry, (part?.seeds ?? seeds)[0]) };
}

/** No part of an exhaustive search can stand in for another, because each has other pairs. */
function findOpenPart({ entry, runs, noTime, isWhole }: EntryEvidence): Ruling | undefined {
  const state = 'unknown';
  const open = runs.find(({ valid, doubt }) => valid === 'unknown' || doubt !== undefined);
  if (open !== undefined)
    return { state, words: open.doubt ?? open.sentence ?? '', command: commandFor(entry, open.seed) };
  if (noTime > 0) return { state, words: 'Some pairs were not tried. Raise the budget, or add shards.' };
  return isWhole ? undefined : { state, words: 'A shard has not finished, so some pairs may be untried.' };
}

/** A run without a verdict has tested nothing, so it does not count towards `minRuns`. */
function findTooFewRuns({
  entry: { minRuns = 0 },
  runs,
  noTime,
  isWhole,
  isAll,
}: EntryEvidence): Ruling | undefined {
  const judged = runs.filter(({ valid }) => valid !== 'unknown').length;
  if (!isAll || judged >= minRuns) return undefined;
  const remedy = !isWhole
    ? 'A shard has not finished.'
    : judged + noTime >= minRuns
      ? 'Raise the budget, or add shards.'
      : 'Raise `runs`, because some runs had an unknown verdict.';
  return {
    state: 'unknown',
    words: `Only ${plural(judged, 'run')} had a verdict, and minRuns is ${formatCount(minRuns)}. ${remedy}`,
  };
}

function findMissing({ entry, runs, noTime, isAll }: EntryEvidence): Ruling | undefined {
  if (!isAll) return undefined;
  const { requires, kind } = entry;
  const checklist = new Checklist(
    requires,
    kind === 'regression' ? listRegressionPreconditions(requires) : undefined,
  );
  for (const run of runs) checklist.add(run.shown, run.seed);
  const { missing } = checklist;
  if (missing.length === 0) return undefined;
  const more = `${noTime > 0 ? 'raise the budget' : 'give it more runs'}, or change its faults`;
  const words = `${capitalized(describeMissing(missing, kind === 'regression' ? REGRESSION_REMEDY : more))}.`;
  return { state: 'unknown', words, command: commandFor(entry, missing[0].seed ?? runs[0].seed) };
}
