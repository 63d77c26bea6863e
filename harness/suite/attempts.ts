/**
 * Joins the journals of shards into the runs of one suite, and names what is missing. A shard may have been started
 * several times. Its later runs then replace the earlier ones, but never a failure.
 */
import { listFew, plural } from '../base/words.ts';
import type { Header, Journal, RunLine } from './journal.ts';

/** What the shards must have been run with. */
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
  /** The journals of the suite, the oldest first. */
  readonly own: readonly Journal[];
  /** The journals of other suites, grouped by suite. */
  readonly foreign: readonly (readonly Journal[])[];
  readonly runs: readonly JournalRun[];
  /** For each shard, its last attempt that was not cut off. */
  readonly whole: readonly Journal[];
  readonly problems: readonly string[];
  readonly notes: readonly string[];
}

const NAMED_MAX = 10;
const FRESH = 'Start each shard with an empty results directory.';

export function joinAttempts(journals: readonly Journal[], expected: Expected = {}): Joined {
  // Prefers the longest copy of a journal, which may have been copied while it was written.
  const longest = journals.toSorted((left, right) => lengthOf(left) - lengthOf(right));
  const distinct = [...new Map(longest.map((journal) => [journal.header.id, journal])).values()].sort(
    (left, right) => left.header.started.localeCompare(right.header.started),
  );
  const suites = [...Map.groupBy(distinct, ({ header }) => identityOf(header)).values()];
  const fitting = suites.filter(([{ header }]) => fits(header, expected));
  const own = fitting.sort((left, right) => byShard(left).size - byShard(right).size).at(-1) ?? [];
  const attempts = byShard(own);
  const whole = [...attempts.values()].flatMap((all) => all.findLast(({ end }) => end !== undefined) ?? []);
  const foreign = suites.filter((suite) => suite !== own);
  return {
    own,
    foreign,
    runs: runsOf(own),
    whole,
    problems: [
      ...(journals.length === 0 ? ['No shard results were found, so nothing was tested.'] : []),
      ...gapsIn(own, expected),
      ...foreign.map((suite) => foreignWords(suite, own.at(0)?.header, expected)),
    ],
    notes: repetitionsIn(attempts),
  };
}

function lengthOf({ lines, end }: Journal): number {
  return lines.length + (end === undefined ? 0 : 1);
}

export function identityOf({ checkout, plan, shard }: Header): string {
  return JSON.stringify([checkout?.commit, checkout?.dirty, plan, shard.count]);
}

function fits({ checkout, plan }: Header, expected: Expected): boolean {
  if (expected.plan !== undefined && plan !== expected.plan) return false;
  if (expected.commit === undefined) return true;
  return checkout === undefined ? expected.plan !== undefined : checkout.commit.startsWith(expected.commit);
}

function byShard(journals: readonly Journal[]): Map<number, Journal[]> {
  return Map.groupBy(journals, ({ header }) => header.shard.index);
}

function runsOf(journals: readonly Journal[]): JournalRun[] {
  const runs = new Map<string, JournalRun>();
  const failures = new Map<string, JournalRun>();
  for (const { header, lines } of journals) {
    for (const run of lines) {
      if (run.line !== 'run') continue;
      const key = `${run.entry} ${header.shard.index} ${run.run}`;
      if (run.valid !== false) runs.set(key, { header, run });
      else {
        runs.delete(key);
        failures.set(`${key} ${run.seed} ${String(run.failures)}`, { header, run });
      }
    }
  }
  const failed = new Set([...failures.values()].map(({ run }) => `${run.entry} ${run.seed}`));
  return [
    ...failures.values(),
    ...[...runs.values()].filter(({ run }) => !failed.has(`${run.entry} ${run.seed}`)),
  ];
}

function gapsIn(own: readonly Journal[], { shard }: Expected): string[] {
  const attempts = byShard(own);
  const count = own.at(0)?.header.shard.count ?? 0;
  const all = shard === undefined ? Array.from({ length: count }, (_, place) => place + 1) : [shard];
  const missing = all.filter((index) => !attempts.has(index));
  const cut = all.filter((index) => attempts.get(index)?.every(({ end }) => end === undefined));
  const why = 'interrupted or killed, or its results file is corrupt';
  if (count === 1 && cut.length === 1)
    return [`The suite did not finish (${why}). Its finished runs count toward the verdict.`];
  return [
    ...(missing.length === 0
      ? []
      : [`Missing: ${shardWords(missing, count)}. Pass the results directory of every shard to merge.`]),
    ...(cut.length === 0
      ? []
      : [`Incomplete (${why}): ${shardWords(cut, count)}. Rerun the incomplete shards.`]),
  ];
}

function foreignWords(suite: readonly Journal[], own: Header | undefined, expected: Expected): string {
  const [{ header }] = suite;
  const shards = shardWords([...byShard(suite).keys()], header.shard.count);
  const commit = own === undefined ? expected.commit : own.checkout?.commit;
  const isSameCommit =
    own === undefined
      ? fits(header, { ...expected, plan: expected.plan && header.plan })
      : commitWords(own.checkout) === commitWords(header.checkout);
  const failed = suite
    .flatMap(({ lines }) => lines)
    .filter((line) => line.line === 'run' && line.valid === false);
  const lost = failed.length === 0 ? '' : ` (with ${plural(failed.length, 'failed run')})`;
  if (isSameCommit) {
    const same = 'configuration, targets, profile, filters, durations and number of shards';
    return `Run with different settings: ${shards}${lost}. All shards need the same ${same}. ${FRESH}`;
  }
  const wanted = commitWords(own?.checkout ?? (commit === undefined ? undefined : { commit, dirty: false }));
  return `Run on a different commit: ${shards}${lost} tested ${commitWords(header.checkout)}, not ${wanted}. ${FRESH}`;
}

export function commitWords(checkout: Header['checkout']): string {
  if (checkout === undefined) return 'an unknown commit';
  return `commit ${checkout.commit.slice(0, 10)}${checkout.dirty ? ' with uncommitted changes' : ''}`;
}

function repetitionsIn(attempts: ReadonlyMap<number, readonly Journal[]>): string[] {
  const repeated = [...attempts.values()]
    .filter(({ length }) => length > 1)
    .map(([{ header }]) => header.shard);
  if (repeated.length === 0) return [];
  const shards = shardWords(
    repeated.map(({ index }) => index),
    repeated[0].count,
  );
  return [`Started more than once: ${shards}. The violations of every attempt count.`];
}

/** Names shards for a message: `shards 2 and 5 of 20`. */
function shardWords(indices: readonly number[], count: number): string {
  const named = listFew(indices.toSorted((left, right) => left - right).map(String), NAMED_MAX);
  return `${indices.length === 1 ? 'shard' : 'shards'} ${named} of ${count}`;
}
