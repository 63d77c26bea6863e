/**
 * The verdict of a suite, from the journals of its shards. The suite passes only if every shard has ended and every
 * entry has evidence. A violation outranks everything else in the exit code.
 */
import { sum } from '../base/collections.ts';
import { EXIT } from '../base/errors.ts';
import { type Validity, worst } from '../history/checker.ts';
import { listFew, plural } from '../base/words.ts';
import { formatDuration } from '../base/time.ts';
import { OUTDATED_NOTE } from '../repro/run/regression-rules.ts';
import { type Expected, type Joined, describeCommit, joinAttempts } from './attempts.ts';
import { type FailedRuns, applyShares, groupFailures } from '../findings/gate/findings.ts';
import { listGateFindings } from '../findings/gate/list.ts';
import { ENTRY_STATES, type EntryState, type EntryVerdict, type Gate } from './gate.ts';
import type { Header, RunLine } from './journal.ts';
import { judgeEntry } from './judge-entry.ts';
import { hasFailure, judgeShare, measureShares } from '../findings/gate/known-shares.ts';
import { countAssertionsByEntry, listNeverTested, describeUnreachedAssertions } from './reach.ts';

const STATES = Object.keys(ENTRY_STATES) as EntryState[];
const FAULTS_NAMED_MAX = 5;

export interface Judgement {
  readonly gate: Gate;
  readonly joined: Joined;
  /** For each of the gate's findings, in their order, its runs among `joined.runs`. */
  readonly runsOfFindings: readonly (readonly RunLine[])[];
}

export function judgeSuite(joined: Joined, store: string, expected: Expected = {}): Gate {
  return judgeJournals(joined, store, expected).gate;
}

export function judgeJournals(joined: Joined, store: string, { shard }: Expected = {}): Judgement {
  const header = joined.judged.at(-1)?.header;
  const { entries, findings, notes, untested, unreached, runsOfFindings } =
    header === undefined ? NO_RESULTS : judgeEntries(joined, header, store, shard);
  const { problems } = joined;
  const verdicts: Validity[] = entries.map(({ state }) => ENTRY_STATES[state].valid);
  if (problems.length > 0) verdicts.push('unknown');
  verdicts.push(!hasViolationInOtherSuite(joined, store));
  const valid = worst(verdicts);
  const gate: Gate = {
    valid,
    exitCode: chooseExitCode(valid, entries),
    headline: formatHeadline(entries, joined, shard),
    entries: entries.toSorted((left, right) => STATES.indexOf(left.state) - STATES.indexOf(right.state)),
    findings,
    problems,
    notes: [...joined.notes, ...notes],
    untested,
    unreached,
    effort: describeEffort(entries, joined),
    ...describeOrigin(joined),
  };
  return { gate, joined, runsOfFindings };
}

function chooseExitCode(valid: Validity, entries: readonly EntryVerdict[]): number {
  if (valid !== 'unknown') return valid ? EXIT.valid : EXIT.invalid;
  if (entries.some(({ state }) => state === 'refused')) return EXIT.usage;
  return entries.some(({ state }) => state === 'harness') ? EXIT.harness : EXIT.unknown;
}

const NO_RESULTS = { entries: [], findings: [], notes: [], untested: [], unreached: [], runsOfFindings: [] };

/** @param shard the only shard to judge. Default: all. */
function judgeEntries(
  joined: Joined,
  header: Header,
  store: string,
  shard: number | undefined,
): Pick<Gate & Judgement, keyof typeof NO_RESULTS> {
  const { completeAttempts } = joined;
  const endLines = completeAttempts.flatMap(({ end }) => end ?? []);
  const runs = joined.runs.map(({ run }) => run);
  const lines = joined.judged.flatMap((journal) => journal.lines.filter(({ line }) => line !== 'run'));
  const runsByEntry = Map.groupBy(runs, ({ entry }) => entry);
  // `started` begins with the date, and dates in ISO 8601 compare as text.
  const expired = header.known.filter(({ expires }) => expires < header.started.slice(0, 10));
  const areShardsComplete = completeAttempts.length === (shard === undefined ? header.shard.count : 1);
  // A single shard has too few runs to say that a failure is gone, or that a requirement is never met.
  const hasAllShards = shard === undefined || header.shard.count === 1;
  const shares = measureShares(header, runs).map((share) => judgeShare(share, header, lines, hasAllShards));
  const groups = groupFailures(header, runs, lines).map((group) => applyShares(group, shares));
  const assertions = hasAllShards ? countAssertionsByEntry(header, runs) : [];
  const entries = header.entries.flatMap((entry, index) => {
    const isOnlyInOtherShards = shard !== undefined && entry.share === 0;
    if (isOnlyInOtherShards) return [];
    return judgeEntry({
      entry,
      runs: runsByEntry.get(index) ?? [],
      failures: groups.filter((group) => group.entry === index),
      noTime: sum(endLines.map(({ left }) => left.at(index) ?? 0)),
      leftFaults: endLines.flatMap(({ leftFaults }) => leftFaults?.at(index) ?? []),
      areShardsComplete,
      hasAllShards,
      expired: expired.filter((known) => known.entries.includes(index)),
      assertions: assertions.at(index) ?? [],
    });
  });
  const leftOut =
    header.leftOut === 0 ? [] : [`Filters skipped ${plural(header.leftOut, 'entry', 'entries')}.`];
  const absent = hasAllShards ? describeAbsentKnownFailures(header, groups, runsByEntry) : [];
  const outdated = header.entries
    .filter(({ isOutdated }) => isOutdated)
    .map(({ name }) => `The ${name} ${OUTDATED_NOTE}`);
  const unreached = describeUnreachedAssertions(header, assertions);
  const findings = listGateFindings(header, groups, runs, lines, store);
  return {
    entries,
    findings: findings.map(({ shown }) => shown),
    runsOfFindings: findings.map((finding) => finding.runs),
    notes: [...(header.warnings ?? []), ...leftOut, ...absent, ...outdated, ...unreached],
    untested: listNeverTested(header, runs),
    unreached,
  };
}

function describeAbsentKnownFailures(
  { known, entries }: Header,
  groups: readonly FailedRuns[],
  runsByEntry: ReadonlyMap<number, readonly RunLine[]>,
): string[] {
  return known.flatMap(({ entries: indexes, failures }) => {
    const runCount = sum(indexes.map((index) => runsByEntry.get(index)?.length ?? 0));
    if (runCount === 0) return [];
    const failedRuns = groups.filter(({ entry }) => indexes.includes(entry)).flatMap(({ runs }) => runs);
    const { targetName } = entries[indexes[0]];
    const absent = failures.filter((name) => !failedRuns.some((run) => hasFailure(run, name)));
    const rest = `did not occur in ${plural(runCount, 'run')}. If the bug is fixed, remove it from knownFailures.`;
    return absent.map((name) => `The known failure "${name}" of ${targetName} ${rest}`);
  });
}

/** Whether another suite found a violation in the same commit. That counts, whatever its plan was. */
function hasViolationInOtherSuite({ judged, otherSuites }: Joined, store: string): boolean {
  if (judged.length === 0) return false;
  const commit = describeCommit(judged[0].header.checkout);
  return otherSuites
    .filter(([{ header }]) => describeCommit(header.checkout) === commit)
    .some((suite) => judgeSuite(joinAttempts(suite), store).findings.some(({ blocks }) => blocks));
}

function formatHeadline(
  entries: readonly EntryVerdict[],
  { judged, problems, runs }: Joined,
  shard?: number,
): string {
  const counts = STATES.flatMap((wanted) => {
    const { length } = entries.filter(({ state }) => state === wanted);
    return length === 0 ? [] : `${length} ${ENTRY_STATES[wanted].counted}`;
  });
  const shardCount = judged.at(0)?.header.shard.count ?? 1;
  const isOneOfSeveral = shard !== undefined && shardCount > 1;
  const sentences: string[] = [];
  if (isOneOfSeveral) sentences.push(`Shard ${shard} of ${shardCount}.`);
  if (problems.length > 0) sentences.push('The results are incomplete.');
  if (counts.length === 0) sentences.push('No entry has run.');
  else sentences.push(`${plural(entries.length, 'entry', 'entries')}: ${counts.join(', ')}.`);
  sentences.push(...describeShortfall(entries, runs.length));
  if (isOneOfSeveral) sentences.push('Run `splitbrain merge` on all shards for the final verdict.');
  return sentences.join(' ');
}

/** A pass after only some of the runs proves less, so the headline says what the budget has left out. */
function describeShortfall(entries: readonly EntryVerdict[], made: number): string[] {
  const left = sum(entries.map(({ runs }) => runs.noTime));
  if (left === 0) return [];
  const faults = entries.flatMap(({ unreachedFaults = [] }) => unreachedFaults);
  return [
    `The budget allowed only ${made} of ${plural(made + left, 'run')}.`,
    ...(faults.length === 0 ? [] : [`Faults not reached: ${listFew(faults, FAULTS_NAMED_MAX)}.`]),
  ];
}

function describeEffort(
  entries: readonly EntryVerdict[],
  { runs, completeAttempts, judged }: Joined,
): string {
  const elapsedMs = completeAttempts.map(({ end }) => end?.elapsedMs ?? 0);
  const made = `${plural(runs.length, 'run')}${describeElapsed(elapsedMs)}.`;
  const unfinished = entries.filter((entry) => entry.runs.noTime > 0);
  if (unfinished.length === 0) return made;
  const budget = formatDuration(judged.at(-1)?.header.budgetMs ?? 0);
  const left = plural(sum(unfinished.map((entry) => entry.runs.noTime)), 'more run');
  const named = unfinished.map(({ name, runs: { noTime } }) => `${noTime} of ${name}`);
  return `${made} In the budget of ${budget} there was no time for ${left}: ${named.join('; ')}.`;
}

function describeElapsed(msByShard: readonly number[]): string {
  if (msByShard.length === 0) return '';
  const longest = formatDuration(Math.max(...msByShard));
  if (msByShard.length === 1) return ` in ${longest}`;
  return ` in ${msByShard.length} shards of ${formatDuration(Math.min(...msByShard))} to ${longest}`;
}

const SEED_SOURCES: Readonly<Record<Header['seedFrom'], string>> = {
  tree: "from the commit's tree",
  commit: 'from the commit',
  plan: 'from the configuration and the targets',
  fresh: 'fresh',
  given: 'as given',
};

function describeOrigin({ judged }: Joined): Pick<Gate, 'origin' | 'profile' | 'seeds'> {
  const header = judged.at(-1)?.header;
  if (header === undefined) return { origin: 'None.', seeds: [] };
  const { checkout, seedFrom, profile } = header;
  const seeds = [...new Set(judged.map((journal) => journal.header.seed))];
  const sharedSeed = `Seed ${seeds[0]}, ${SEED_SOURCES[seedFrom]}`;
  const seedText = seeds.length === 1 ? sharedSeed : 'A seed for each shard (see gate.json)';
  const parts = [
    seedText,
    describeCommit(checkout),
    ...(profile === undefined ? [] : [`profile ${profile}`]),
  ];
  return { origin: `${parts.join('; ')}.`, profile, seeds };
}
