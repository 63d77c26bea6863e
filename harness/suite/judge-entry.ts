/**
 * The verdict on one entry, over all its runs in all shards. One violation or one failure of the harness prevents a
 * pass. A few runs may have an unknown verdict, as in `explore`, so that one such run on a slow machine does not
 * block a merge. Together, the runs must meet the entry's requirements.
 */
import { sum } from '../base/collections.ts';
import { type AssertionCount, listUnmetAssertions } from '../explore/coverage/tally.ts';
import { UnknownRunTally, hasEnoughVerdicts } from '../explore/unknown-runs.ts';
import { capitalized, formatCount, plural } from '../base/words.ts';
import { findRunTraits } from '../history/external/run-traits.ts';
import { type FailedRuns, formatRunCommand } from '../findings/gate/findings.ts';
import type { EntryVerdict } from './gate.ts';
import type { Header, JournalEntry, RunLine } from './journal.ts';
import { listUntestedClaims, formatAssertionNames } from './reach.ts';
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
  readonly areShardsComplete: boolean;
  /** False if only one shard of several is judged. */
  readonly hasAllShards: boolean;
  readonly expired: Header['known'];
  /** The assertions of its program in the whole suite. Empty if only one shard of several is judged. */
  readonly assertions: readonly AssertionCount[];
}

type Ruling = Pick<EntryVerdict, 'state' | 'words' | 'command'>;

const SEEDS_KEPT = 20;

const unknownBecause = (words: string): Ruling => ({ state: 'unknown', words });

export function judgeEntry(evidence: EntryEvidence): EntryVerdict {
  const { entry, runs, failures, noTime } = evidence;
  const count = (verdict: RunLine['valid']): number => runs.filter(({ valid }) => valid === verdict).length;
  // The seeds for `--last-failed`. A known failure that is too frequent gives none, since no single run shows that.
  const blocking = failures
    .filter(({ blocks, shares }) => blocks && shares === undefined)
    .flatMap((group) => group.runs.slice(0, SEEDS_KEPT));
  const notes = collectNotes(evidence);
  const leaderChanges = runs.flatMap((run) => run.leaderChanges ?? []);
  const unreachedFaults = listUnreachedFaults(evidence);
  const ruling = entry.kind === 'caught' ? judgeExpectedFailure(evidence) : judgeTest(evidence);
  return {
    name: entry.name,
    ...ruling,
    runs: { passed: count(true), failed: count(false), unknown: count('unknown'), noTime },
    ...(leaderChanges.length > 0 && { leaderChanges: sum(leaderChanges) }),
    ...(unreachedFaults.length > 0 && { unreachedFaults }),
    untested: entry.kind === 'test' ? listUntestedClaims(entry.claims, runs) : [],
    // Remarks on runs that have failed as expected are of no use.
    ...(notes.length > 0 && ruling.state !== 'caught' && { notes }),
    succeeded: countSuccesses(runs),
    ...(entry.assertions && { assertions: evidence.assertions }),
    ms: sum(runs.map(({ ms }) => ms)),
    seeds: [...new Set(blocking.map(({ seed }) => seed))],
  };
}

function countSuccesses(runs: readonly RunLine[]): EntryVerdict['succeeded'] {
  const totals = new Map<string, number>();
  for (const [f, ok] of runs.flatMap((run) => Object.entries(run.succeeded ?? {})))
    totals.set(f, (totals.get(f) ?? 0) + ok);
  return Object.fromEntries(totals);
}

function collectNotes({ entry, runs }: EntryEvidence): readonly string[] {
  // A tally merges notes that begin alike. All warnings of a search for races do, so it would keep only the first.
  const isRaceSearch = findRunTraits(entry).search !== undefined;
  if (isRaceSearch) return [...new Set(runs.flatMap((run) => run.notes ?? []))];
  return runs.reduce((tally, run) => tally.add(run.notes), new NoteTally()).notes;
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

function judgeTest(evidence: EntryEvidence): Ruling {
  const { entry, runs, failures, expired } = evidence;
  const blocking = failures.filter(({ blocks }) => blocks);
  if (blocking.length > 0) {
    const excesses = blocking.flatMap(({ shares = [] }) => shares.filter(({ blocks }) => blocks));
    const words = [describeFailedRuns(blocking, runs), ...new Set(excesses.map((share) => share.words))];
    return { state: 'failed', words: words.join(' ') };
  }
  if (expired.length > 0) {
    const [{ failures: kinds, expires, reason }] = expired;
    const remedy = 'Fix the bug and remove it from knownFailures, or extend its expiry date.';
    const words = `The known failure "${kinds[0]}" (${reason}) expired on ${expires}. ${remedy}`;
    return { state: 'expired', words };
  }
  const unknown =
    findRunError(evidence) ??
    findTooFewVerdicts(evidence) ??
    findTooFewRuns(evidence) ??
    findUnmetRequirements(evidence) ??
    findUnmetAssertions(evidence);
  if (unknown !== undefined) return unknown;
  if (failures.length > 0) {
    const state = failures.some(({ status }) => status === 'old') ? 'old' : 'known';
    return { state, words: `${describeFailedRuns(failures, runs)} ${failures[0].note}` };
  }
  if (entry.kind === 'regression') {
    const note = entry.isOutdated === true ? ` The regression ${OUTDATED_NOTE}` : '';
    return { state: 'passed', words: `The bug did not occur in ${plural(runs.length, 'run')}.${note}` };
  }
  const passed = runs.filter(({ valid }) => valid === true).length;
  const rest = passed === runs.length ? '' : `, and ${runs.length - passed} had an unknown verdict`;
  return { state: 'passed', words: `${plural(passed, 'run')} passed${rest}.` };
}

function judgeExpectedFailure(evidence: EntryEvidence): Ruling {
  const { entry, runs, failures, noTime, areShardsComplete } = evidence;
  const runError = findRunError(evidence);
  if (runError !== undefined) return runError;
  const caught = failures.find(({ status }) => status === 'caught');
  if (caught !== undefined)
    return { state: 'caught', words: `Caught within ${plural(runs.length, 'run')}: ${caught.failure}.` };
  // Runs that fail in another way often miss requirements too, but the advice to make more runs would not help then.
  const unknown =
    findTooFewVerdicts(evidence) ?? (failures.length === 0 ? findUnmetRequirements(evidence) : undefined);
  if (unknown !== undefined) return unknown;
  const by = entry.caughtBy === undefined ? '' : ` by ${entry.caughtBy}`;
  const missed = `The deliberate bug was not caught${by} in ${plural(runs.length, 'run')}`;
  if (noTime > 0) return unknownBecause(`${missed}, and there was no time for more. Raise the budget.`);
  if (!areShardsComplete) return unknownBecause(`${missed}, and its shard may not have finished.`);
  const remedy =
    failures.length === 0
      ? 'Increase `runs`, or choose a workload and faults that trigger the bug.'
      : `If you expect another failure, name it in the entry's \`caughtBy\`. ${describeFailedRuns(failures, runs)}`;
  return { state: 'missed', words: `${missed}, so the suite may miss such a bug. ${remedy}` };
}

function describeFailedRuns(groups: readonly FailedRuns[], runs: readonly RunLine[]): string {
  // A run with several findings is split into parts, which refer to it as `whole`. It counts once.
  const failed = new Set(groups.flatMap((group) => group.runs).map((run) => run.whole ?? run)).size;
  const names = groups.map(({ failure, finding }) => finding?.name ?? failure);
  return `${failed} of ${plural(runs.length, 'run')} failed: ${names.join('; ')}.`;
}

/** A run that could not be made, because of an error in the user's test or in the harness. */
function findRunError({ entry, runs }: EntryEvidence): Ruling | undefined {
  const run =
    runs.find(({ trouble }) => trouble === 'usage') ?? runs.find(({ trouble }) => trouble === 'harness');
  if (run === undefined) return undefined;
  const { sentence = '' } = run;
  const command = formatRunCommand(entry, run.seed);
  return run.trouble === 'usage'
    ? { state: 'refused', words: `The test cannot be run: ${sentence}`, command }
    : { state: 'harness', words: `splitbrain itself failed: ${sentence}`, command };
}

function findUnmetAssertions({ entry, assertions }: EntryEvidence): Ruling | undefined {
  const missing = listUnmetAssertions(assertions, entry.required ?? []);
  if (missing.length === 0) return undefined;
  const remedy = 'Increase `runs`, or choose a workload and faults that make the condition true.';
  const names = formatAssertionNames(missing);
  return unknownBecause(`Required assertions were never true in a checked run: ${names}. ${remedy}`);
}

function findTooFewVerdicts(evidence: EntryEvidence): Ruling | undefined {
  const { entry, runs, noTime } = evidence;
  const tooLate = 'The time budget ran out before this test started. Raise the budget, or add shards.';
  if (runs.length === 0) return unknownBecause(noTime > 0 ? tooLate : 'The test did not run.');
  if (findRunTraits(entry).isExhaustive) return findUntriedPairs(evidence);
  // The runs of a regression are too short for a verdict each. But any of them may show its bug, so all must be made.
  if (entry.kind === 'regression') {
    const words = `The time budget was too short for ${noTime} of this test's runs. Raise the budget, or add shards.`;
    return noTime === 0 ? undefined : unknownBecause(words);
  }
  const tally = new UnknownRunTally();
  for (const { seed, workload, valid, families, planned = families, sentence = '' } of runs)
    tally.add(
      { seed, workload, faults: planned.map((family) => ({ plan: { family } })) },
      { valid, unknown: sentence },
    );
  const unknownRuns = tally.state;
  if (hasEnoughVerdicts(runs.length, unknownRuns)) return undefined;
  const [{ reason, seeds }] = unknownRuns.reasons;
  // A workload or a fault family whose runs all lack a verdict explains more than the commonest reason.
  const untested = unknownRuns.untested.at(0);
  const words = untested
    ? `The verdict is unknown for the ${plural(untested.runs, 'run')} with ${untested.part}.`
    : `Unknown verdict in ${unknownRuns.runs} of ${plural(runs.length, 'run')}: ${reason}`;
  return { state: 'unknown', words, command: formatRunCommand(entry, (untested?.seeds ?? seeds)[0]) };
}

/** Each run of an exhaustive search for races tries other pairs of requests, so a pass needs all of them. */
function findUntriedPairs({ entry, runs, noTime, areShardsComplete }: EntryEvidence): Ruling | undefined {
  const incomplete = runs.find(({ valid, doubt }) => valid === 'unknown' || doubt !== undefined);
  if (incomplete !== undefined) {
    const words = incomplete.doubt ?? incomplete.sentence ?? '';
    return { state: 'unknown', words, command: formatRunCommand(entry, incomplete.seed) };
  }
  if (noTime > 0) return unknownBecause('Some pairs were not tried. Raise the budget, or add shards.');
  if (!areShardsComplete) return unknownBecause('A shard has not finished, so some pairs may be untried.');
  return undefined;
}

/** A run without a verdict has tested nothing, so it does not count towards `minRuns`. */
function findTooFewRuns(evidence: EntryEvidence): Ruling | undefined {
  const { entry, runs, noTime, areShardsComplete, hasAllShards } = evidence;
  const { minRuns = 0 } = entry;
  const judged = runs.filter(({ valid }) => valid !== 'unknown').length;
  if (!hasAllShards || judged >= minRuns) return undefined;
  let remedy = 'Raise `runs`, because some runs had an unknown verdict.';
  if (!areShardsComplete) remedy = 'A shard has not finished.';
  else if (judged + noTime >= minRuns) remedy = 'Raise the budget, or add shards.';
  const words = `Only ${plural(judged, 'run')} had a verdict, and minRuns is ${formatCount(minRuns)}.`;
  return unknownBecause(`${words} ${remedy}`);
}

function findUnmetRequirements({ entry, runs, noTime, hasAllShards }: EntryEvidence): Ruling | undefined {
  if (!hasAllShards) return undefined;
  const { requires, kind } = entry;
  const checklist = new Checklist(
    requires,
    kind === 'regression' ? listRegressionPreconditions(requires) : undefined,
  );
  for (const run of runs) checklist.add(run.shown, run.seed);
  const { missing } = checklist;
  if (missing.length === 0) return undefined;
  const testRemedy = `${noTime > 0 ? 'raise the budget' : 'give it more runs'}, or change its faults`;
  const remedy = kind === 'regression' ? REGRESSION_REMEDY : testRemedy;
  const words = `${capitalized(describeMissing(missing, remedy))}.`;
  return { state: 'unknown', words, command: formatRunCommand(entry, missing[0].seed ?? runs[0].seed) };
}
