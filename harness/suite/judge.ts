/**
 * The verdict of a suite, from the journals of its shards. It is green only if every shard has ended and every entry
 * has evidence. A violation outranks everything else in the exit code.
 */
import { sum } from '../base/collections.ts';
import { EXIT } from '../base/errors.ts';
import { worst } from '../history/checker.ts';
import { listFew, plural } from '../base/words.ts';
import { formatDuration } from '../base/time.ts';
import { OUTDATED_NOTE } from '../repro/run/regression-rules.ts';
import { type Expected, type Joined, commitWords, joinAttempts } from './attempts.ts';
import { type FailedRuns, applyShares, groupFailures } from '../findings/gate/findings.ts';
import { listGateFindings } from '../findings/gate/list.ts';
import { ENTRY_STATES, type EntryState, type EntryVerdict, type Gate } from './gate.ts';
import type { Header, RunLine } from './journal.ts';
import { judgeEntry } from './judge-entry.ts';
import { hasFailure, judgeShare, measureShares } from '../findings/gate/known-shares.ts';
import { assertionsOf, listNeverTested, unreachedNotes } from './reach.ts';

const STATES = Object.keys(ENTRY_STATES) as EntryState[];
const FAULTS_NAMED_MAX = 5;

/** A gate, with the evidence that its pages list. */
export interface Judgement {
  readonly gate: Gate;
  readonly joined: Joined;
  /** For each of the gate's findings, in their order, its runs among `joined.runs`. */
  readonly runsOfFindings: readonly (readonly RunLine[])[];
}

/** @param store where the runs of the journals are */
export function judgeSuite(joined: Joined, store: string, expected: Expected = {}): Gate {
  return judgeJournals(joined, store, expected).gate;
}

export function judgeJournals(joined: Joined, store: string, { shard }: Expected = {}): Judgement {
  const header = joined.own.at(-1)?.header;
  const { entries, findings, notes, untested, unreached, runsOfFindings } =
    header === undefined ? NOTHING : judgeOwn(joined, header, store, shard);
  const { problems } = joined;
  const verdicts = entries.map(({ state }) => ENTRY_STATES[state].valid);
  const valid = worst([...verdicts, problems.length === 0 || 'unknown', !isBrokenElsewhere(joined, store)]);
  const has = (wanted: EntryState): boolean => entries.some(({ state }) => state === wanted);
  const doubt = has('refused') ? EXIT.usage : has('harness') ? EXIT.harness : EXIT.unknown;
  const gate: Gate = {
    valid,
    exitCode: valid === 'unknown' ? doubt : valid ? EXIT.valid : EXIT.invalid,
    headline: headlineOf(entries, joined, shard),
    entries: entries.toSorted((left, right) => STATES.indexOf(left.state) - STATES.indexOf(right.state)),
    findings,
    problems,
    notes: [...joined.notes, ...notes],
    untested,
    unreached,
    effort: effortOf(entries, joined),
    ...originOf(joined),
  };
  return { gate, joined, runsOfFindings };
}

const NOTHING = { entries: [], findings: [], notes: [], untested: [], unreached: [], runsOfFindings: [] };

function judgeOwn(
  { own, whole, runs: all }: Joined,
  header: Header,
  store: string,
  shard: number | undefined,
): Pick<Gate & Judgement, keyof typeof NOTHING> {
  const runs = all.map(({ run }) => run);
  const lines = own.flatMap((journal) => journal.lines.filter(({ line }) => line !== 'run'));
  const runsOf = Map.groupBy(runs, ({ entry }) => entry);
  const expired = header.known.filter(({ expires }) => expires < header.started.slice(0, 10));
  const isWhole = whole.length === (shard === undefined ? header.shard.count : 1);
  // A single shard has too few runs to say that a failure is gone, or that a requirement is never met.
  const isAll = shard === undefined || header.shard.count === 1;
  const shares = measureShares(header, runs).map((share) => judgeShare(share, header, lines, isAll));
  const groups = groupFailures(header, runs, lines).map((group) => applyShares(group, shares));
  const assertions = isAll ? assertionsOf(header, runs) : [];
  const entries = header.entries.flatMap((entry, place) =>
    shard !== undefined && entry.share === 0
      ? []
      : judgeEntry({
          entry,
          runs: runsOf.get(place) ?? [],
          failures: groups.filter((group) => group.entry === place),
          noTime: sum(whole.map(({ end }) => end?.left.at(place) ?? 0)),
          leftFaults: whole.flatMap(({ end }) => end?.leftFaults?.at(place) ?? []),
          isWhole,
          isAll,
          expired: expired.filter((known) => known.entries.includes(place)),
          assertions: assertions.at(place) ?? [],
        }),
  );
  const leftOut = `Filters skipped ${plural(header.leftOut, 'entry', 'entries')}.`;
  const gone = isAll ? goneFailures(header, groups, runsOf) : [];
  const outdated = header.entries.flatMap(({ name, isOutdated }) =>
    isOutdated ? `The ${name} ${OUTDATED_NOTE}` : [],
  );
  const unreached = unreachedNotes(header, assertions);
  const findings = listGateFindings(header, groups, runs, lines, store);
  return {
    entries,
    findings: findings.map(({ shown }) => shown),
    runsOfFindings: findings.map((finding) => finding.runs),
    notes: [
      ...(header.warnings ?? []),
      ...(header.leftOut === 0 ? [] : [leftOut]),
      ...gone,
      ...outdated,
      ...unreached,
    ],
    untested: listNeverTested(header, runs),
    unreached,
  };
}

function goneFailures(
  { known, entries: all }: Header,
  groups: readonly FailedRuns[],
  runsOf: ReadonlyMap<number, readonly unknown[]>,
): string[] {
  return known.flatMap(({ entries, failures }) => {
    const own = groups.filter(({ entry }) => entries.includes(entry)).flatMap(({ runs }) => runs);
    const runs = sum(entries.map((entry) => runsOf.get(entry)?.length ?? 0));
    const gone = failures.filter((kind) => runs > 0 && !own.some((run) => hasFailure(run, kind)));
    return gone.map(
      (kind) =>
        `The known failure "${kind}" of ${all[entries[0]].targetName} did not occur in ${plural(runs, 'run')}. ` +
        'If the bug is fixed, remove it from knownFailures.',
    );
  });
}

/** Whether another suite found a violation in the same commit. That counts, whatever its plan was. */
function isBrokenElsewhere({ own, foreign }: Joined, store: string): boolean {
  const commit = own.at(0)?.header.checkout;
  return foreign
    .filter(([{ header }]) => own.length > 0 && commitWords(header.checkout) === commitWords(commit))
    .some((suite) => judgeSuite(joinAttempts(suite), store).findings.some(({ blocks }) => blocks));
}

const COUNTED: Readonly<Record<EntryState, string>> = {
  failed: 'failed',
  missed: 'not caught',
  expired: 'with an expired known failure',
  refused: 'refused',
  harness: 'with an error in splitbrain',
  unknown: 'unknown',
  old: 'with old failures',
  known: 'with known failures',
  caught: 'caught as expected',
  passed: 'passed',
};

function headlineOf(
  entries: readonly EntryVerdict[],
  { own, problems, runs }: Joined,
  shard?: number,
): string {
  const counts = STATES.flatMap((wanted) => {
    const { length } = entries.filter(({ state }) => state === wanted);
    return length === 0 ? [] : `${length} ${COUNTED[wanted]}`;
  });
  const count = own.at(0)?.header.shard.count ?? 1;
  const isPart = shard !== undefined && count > 1;
  return [
    ...(isPart ? [`Shard ${shard} of ${count}.`] : []),
    ...(problems.length > 0 ? ['The results are incomplete.'] : []),
    counts.length === 0
      ? 'No entry has run.'
      : `${plural(entries.length, 'entry', 'entries')}: ${counts.join(', ')}.`,
    ...describeShortfall(entries, runs.length),
    ...(isPart ? ['Run `splitbrain merge` on all shards for the final verdict.'] : []),
  ].join(' ');
}

/** A pass after a part of the runs proves less, so the verdict's own line says what the budget has left out. */
function describeShortfall(entries: readonly EntryVerdict[], made: number): string[] {
  const left = sum(entries.map(({ runs }) => runs.noTime));
  if (left === 0) return [];
  const faults = entries.flatMap(({ unreachedFaults = [] }) => unreachedFaults);
  return [
    `The budget allowed only ${made} of ${plural(made + left, 'run')}.`,
    ...(faults.length === 0 ? [] : [`Faults not reached: ${listFew(faults, FAULTS_NAMED_MAX)}.`]),
  ];
}

function effortOf(entries: readonly EntryVerdict[], { runs, whole, own }: Joined): string {
  const times = whole.map(({ end }) => end?.elapsedMs ?? 0);
  const [least, most] = [Math.min(...times), Math.max(...times)].map(formatDuration);
  const took = times.length > 1 ? ` in ${times.length} shards of ${least} to ${most}` : ` in ${most}`;
  const made = `${plural(runs.length, 'run')}${times.length === 0 ? '' : took}.`;
  const short = entries.filter((entry) => entry.runs.noTime > 0);
  if (short.length === 0) return made;
  const budget = formatDuration(own.at(-1)?.header.budgetMs ?? 0);
  const left = plural(sum(short.map((entry) => entry.runs.noTime)), 'more run');
  const named = short.map(({ name, runs: { noTime } }) => `${noTime} of ${name}`);
  return `${made} In the budget of ${budget} there was no time for ${left}: ${named.join('; ')}.`;
}

const SEED_SOURCES: Readonly<Record<Header['seedFrom'], string>> = {
  tree: "from the commit's tree",
  commit: 'from the commit',
  plan: 'from the configuration and the targets',
  fresh: 'fresh',
  given: 'as given',
};

function originOf({ own }: Joined): Pick<Gate, 'origin' | 'profile' | 'seeds'> {
  const header = own.at(-1)?.header;
  if (header === undefined) return { origin: 'None.', seeds: [] };
  const { checkout, seedFrom, profile } = header;
  const seeds = [...new Set(own.map((journal) => journal.header.seed))];
  const which =
    seeds.length === 1
      ? `Seed ${seeds[0]}, ${SEED_SOURCES[seedFrom]}`
      : 'A seed for each shard (see gate.json)';
  const parts = [which, commitWords(checkout), ...(profile === undefined ? [] : [`profile ${profile}`])];
  return { origin: `${parts.join('; ')}.`, profile, seeds };
}
