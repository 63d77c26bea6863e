/**
 * Judges how often each known failure has occurred. A new bug can have the symptom of a rare known one, and then only
 * the share of failed runs tells them apart. So a known failure excuses nothing once its share exceeds its `maxShare`,
 * or has risen against the base commit by more than chance.
 *
 * Each entry has a share of its own, so that neither filters nor entries without the failure can dilute it.
 */
import { sum } from '../../base/collections.ts';
import { plural } from '../../base/words.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { isNamed } from '../finding.ts';
import type { BaseLine, Header, Line, RunLine } from '../../suite/journal.ts';
import { readFinding } from './split-runs.ts';

const SIGNIFICANCE_LEVEL = 0.01;

/** Of `runs` runs with a verdict, `failed` had the known failure. */
export interface Tally {
  readonly failed: number;
  readonly runs: number;
}

export interface KnownShare extends Tally {
  readonly entry: number;
  /** The index of the known failure in the header. */
  readonly known: number;
  readonly seeds: ReadonlySet<string>;
}

export interface JudgedShare extends KnownShare {
  readonly blocks: boolean;
  readonly words: string;
}

export function hasFailure(
  run: Pick<RunLine, 'failures' | 'findings' | 'faultKinds'>,
  name: string,
): boolean {
  return run.failures?.some((failure) => isNamed(readFinding(run, failure), name, run.faultKinds)) ?? false;
}

/** Leaves out the known failures that have not occurred, and searches for races, whose runs are not samples. */
export function measureShares(
  { known: knownFailures, entries }: Pick<Header, 'known' | 'entries'>,
  runs: readonly RunLine[],
): KnownShare[] {
  const judgedByEntry = Map.groupBy(
    runs.filter(({ valid }) => valid !== 'unknown'),
    ({ entry }) => entry,
  );
  return knownFailures.flatMap(({ entries: entryIndexes, failures }, known) =>
    entryIndexes.flatMap((entry) => {
      const judged = judgedByEntry.get(entry) ?? [];
      const failed = judged.filter((run) => failures.some((name) => hasFailure(run, name)));
      if (failed.length === 0 || findRunTraits(entries[entry]).isExhaustive) return [];
      const seeds = new Set(failed.map(({ seed }) => seed));
      return { entry, known, seeds, failed: failed.length, runs: judged.length };
    }),
  );
}

/** @param hasAllShards false for one shard of several, whose runs are too few to block */
export function judgeShare(
  share: KnownShare,
  { known, entries }: Pick<Header, 'known' | 'entries'>,
  lines: readonly Line[],
  hasAllShards: boolean,
): JudgedShare {
  const { failures, maxShare = 1 } = known[share.known];
  const { doubt: baseProblem, ...base } = tallyBase(share, lines);
  // The limit is rounded up to a whole run. Otherwise no limit would allow a failure in an entry with one run.
  const isTooHigh = hasAllShards && (share.failed - 1) / share.runs >= maxShare;
  const isRisen = hasAllShards && hasRisen(share, base);
  const name = `"${failures[0]}"${failures.length > 1 ? ` (or ${failures.length - 1} more)` : ''}`;
  const onBase = base.runs === 0 ? '' : `, and in ${describeTally(base)} on the base commit`;
  const sentences = [
    `The known failure ${name} occurred in ${describeTally(share)} of ${entries[share.entry].name}${onBase}.`,
  ];
  if (isTooHigh) sentences.push(`That fails the suite, because its maxShare is ${maxShare}.`);
  if (isRisen)
    sentences.push(
      `That rise fails the suite, because chance does not explain it (p < ${SIGNIFICANCE_LEVEL}).`,
    );
  if (baseProblem !== undefined)
    sentences.push(`${base.runs === 0 ? 'Not compared with the base commit' : 'But'}: ${baseProblem}.`);
  return { ...share, blocks: isTooHigh || isRisen, words: sentences.join(' ') };
}

/** A shard that was started twice has made the same runs on the base twice, and they count once. */
function tallyBase({ entry, known }: KnownShare, lines: readonly Line[]): Tally & Pick<BaseLine, 'doubt'> {
  const baseLines = lines
    .filter((line) => line.line === 'base')
    .filter((line) => line.entry === entry && line.known === known);
  const distinct = [...new Map(baseLines.map((line) => [line.seed, line])).values()];
  return {
    failed: sum(distinct.map(({ same }) => same)),
    runs: sum(distinct.map(({ tried }) => tried)),
    doubt: distinct.find(({ doubt }) => doubt !== undefined)?.doubt,
  };
}

function describeTally({ failed, runs }: Tally): string {
  const percent = (100 * failed) / runs;
  const rounded = percent < 1 ? Number(percent.toPrecision(1)) : Math.floor(percent);
  return `${failed} of ${plural(runs, 'run')} (${rounded}%)`;
}

/** Whether the change fails more often than the base commit, by Fisher's one-sided exact test. */
export function hasRisen(change: Tally, base: Tally): boolean {
  const failed = change.failed + base.failed;
  const logTotal = logChoose(change.runs + base.runs, failed);
  // Sums the hypergeometric probabilities of all splits of the failures that give the base at most as many as it has.
  let chance = 0;
  for (let onBase = Math.max(0, failed - change.runs); onBase <= base.failed; onBase++)
    chance += Math.exp(logChoose(base.runs, onBase) + logChoose(change.runs, failed - onBase) - logTotal);
  return chance < SIGNIFICANCE_LEVEL;
}

/** The logarithm of the binomial coefficient, which itself overflows from about a thousand runs on. */
function logChoose(n: number, k: number): number {
  let log = 0;
  for (let i = 1; i <= k; i++) log += Math.log((n - k + i) / i);
  return log;
}
