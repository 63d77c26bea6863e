/**
 * Joins the journals of shards into the runs of one suite, and names what is missing. A shard may have been started
 * several times. Its later runs then replace the earlier ones, but never a failure.
 */
import { listFew, plural } from '../base/words.ts';
import type { Header, Journal, RunLine } from './journal.ts';

export interface Expected {
  readonly commit?: string | undefined;
  /** The expected digest of the plan. If it matches, a journal may lack its commit, because an image has no git. */
  readonly plan?: string | undefined;
  /** Only this shard is judged. */
  readonly shard?: number | undefined;
}

export interface JournalRun {
  readonly header: Header;
  readonly run: RunLine;
}

export interface Joined {
  /** The journals of the suite that is judged, the oldest first. */
  readonly judged: readonly Journal[];
  /** The journals with another commit or plan, by suite. */
  readonly otherSuites: readonly (readonly Journal[])[];
  readonly runs: readonly JournalRun[];
  /** For each shard, its last attempt that was not cut off. */
  readonly completeAttempts: readonly Journal[];
  readonly problems: readonly string[];
  readonly notes: readonly string[];
}

const NAMED_SHARDS_MAX = 10;
const START_FRESH = 'Start each shard with an empty results directory.';

export function joinAttempts(journals: readonly Journal[], expected: Expected = {}): Joined {
  const suites = groupBySuite(journals);
  // Of the suites that match, the one with the most shards is judged.
  const matching = suites.filter(([{ header }]) => isExpected(header, expected));
  const judged = matching.sort((a, b) => groupByShard(a).size - groupByShard(b).size).at(-1) ?? [];
  const otherSuites = suites.filter((suite) => suite !== judged);
  const attemptsByShard = groupByShard(judged);
  return {
    judged,
    otherSuites,
    runs: listCountedRuns(judged),
    completeAttempts: [...attemptsByShard.values()].flatMap((attempts) => attempts.findLast(hasEnded) ?? []),
    problems: [
      ...(journals.length === 0 ? ['No shard results were found, so nothing was tested.'] : []),
      ...describeMissingShards(judged, expected),
      ...otherSuites.map((suite) => describeOtherSuite(suite, judged.at(0)?.header, expected)),
    ],
    notes: describeRepeatedShards(attemptsByShard),
  };
}

function groupBySuite(journals: readonly Journal[]): Journal[][] {
  // A journal may have been copied while it was written. Of the copies with one id, the map keeps the longest.
  const shortestFirst = journals.toSorted((a, b) => countLines(a) - countLines(b));
  const byId = new Map(shortestFirst.map((journal) => [journal.header.id, journal]));
  const oldestFirst = [...byId.values()].sort((a, b) => a.header.started.localeCompare(b.header.started));
  return [...Map.groupBy(oldestFirst, ({ header }) => identifySuite(header)).values()];
}

function hasEnded({ end }: Journal): boolean {
  return end !== undefined;
}

function countLines(journal: Journal): number {
  return journal.lines.length + Number(hasEnded(journal));
}

/** Journals belong to the same suite exactly if this string is equal. */
export function identifySuite({ checkout, plan, shard }: Header): string {
  return JSON.stringify([checkout?.commit, checkout?.dirty, plan, shard.count]);
}

function isExpected({ checkout, plan }: Header, expected: Expected): boolean {
  if (expected.plan !== undefined && plan !== expected.plan) return false;
  if (expected.commit === undefined) return true;
  return checkout === undefined ? expected.plan !== undefined : checkout.commit.startsWith(expected.commit);
}

function groupByShard(journals: readonly Journal[]): Map<number, Journal[]> {
  return Map.groupBy(journals, ({ header }) => header.shard.index);
}

/** Each distinct failure of any attempt, and the latest attempt of each run whose seed has never failed. */
function listCountedRuns(journals: readonly Journal[]): JournalRun[] {
  const notFailed = new Map<string, JournalRun>();
  const failures = new Map<string, JournalRun>();
  for (const { header, lines } of journals) {
    for (const run of lines.filter((line) => line.line === 'run')) {
      const key = `${run.entry} ${header.shard.index} ${run.run}`;
      if (run.valid === false) {
        notFailed.delete(key);
        failures.set(`${key} ${run.seed} ${String(run.failures)}`, { header, run });
      } else {
        notFailed.set(key, { header, run });
      }
    }
  }
  const toSeedKey = ({ run }: JournalRun): string => `${run.entry} ${run.seed}`;
  const failedSeeds = new Set(failures.values().map(toSeedKey));
  return [...failures.values(), ...notFailed.values().filter((run) => !failedSeeds.has(toSeedKey(run)))];
}

function describeMissingShards(journals: readonly Journal[], { shard }: Expected): string[] {
  const attemptsByShard = groupByShard(journals);
  const count = journals.at(0)?.header.shard.count ?? 0;
  const wanted = shard === undefined ? Array.from({ length: count }, (_, index) => index + 1) : [shard];
  const missing = wanted.filter((index) => !attemptsByShard.has(index));
  const unfinished = wanted.filter((index) => attemptsByShard.get(index)?.some(hasEnded) === false);
  const why = 'interrupted or killed, or its results file is corrupt';
  if (count === 1 && unfinished.length === 1)
    return [`The suite did not finish (${why}). Its finished runs count toward the verdict.`];
  const problems: string[] = [];
  if (missing.length > 0)
    problems.push(
      `Missing: ${formatShards(missing, count)}. Pass the results directory of every shard to merge.`,
    );
  if (unfinished.length > 0)
    problems.push(`Incomplete (${why}): ${formatShards(unfinished, count)}. Rerun the incomplete shards.`);
  return problems;
}

/** @param judged a header of the suite that is judged. Undefined if no suite matches what is expected. */
function describeOtherSuite(
  suite: readonly Journal[],
  judged: Header | undefined,
  expected: Expected,
): string {
  const [{ header }] = suite;
  const failedCount = suite
    .flatMap(({ lines }) => lines)
    .filter((line) => line.line === 'run' && line.valid === false).length;
  const failedText = failedCount === 0 ? '' : ` (with ${plural(failedCount, 'failed run')})`;
  const shards = formatShards([...groupByShard(suite).keys()], header.shard.count) + failedText;
  // With this suite's plan in place of the expected one, `isExpected` compares only the commit.
  const isSameCommit =
    judged === undefined
      ? isExpected(header, { ...expected, plan: expected.plan && header.plan })
      : describeCommit(judged.checkout) === describeCommit(header.checkout);
  if (isSameCommit) {
    const settings = 'configuration, targets, profile, filters, durations and number of shards';
    return `Run with different settings: ${shards}. All shards need the same ${settings}. ${START_FRESH}`;
  }
  const expectedCheckout =
    expected.commit === undefined ? undefined : { commit: expected.commit, dirty: false };
  const wanted = describeCommit(judged === undefined ? expectedCheckout : judged.checkout);
  const tested = describeCommit(header.checkout);
  return `Run on a different commit: ${shards} tested ${tested}, not ${wanted}. ${START_FRESH}`;
}

export function describeCommit(checkout: Header['checkout']): string {
  if (checkout === undefined) return 'an unknown commit';
  return `commit ${checkout.commit.slice(0, 10)}${checkout.dirty ? ' with uncommitted changes' : ''}`;
}

function describeRepeatedShards(attemptsByShard: ReadonlyMap<number, readonly Journal[]>): string[] {
  const repeated = [...attemptsByShard.values()]
    .filter(({ length }) => length > 1)
    .map(([{ header }]) => header.shard);
  if (repeated.length === 0) return [];
  const indexes = repeated.map(({ index }) => index);
  const shards = formatShards(indexes, repeated[0].count);
  return [`Started more than once: ${shards}. The violations of every attempt count.`];
}

/** For example, `shards 2 and 5 of 20`. */
function formatShards(indices: readonly number[], count: number): string {
  const named = listFew(indices.toSorted((a, b) => a - b).map(String), NAMED_SHARDS_MAX);
  return `${indices.length === 1 ? 'shard' : 'shards'} ${named} of ${count}`;
}
