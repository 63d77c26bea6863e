/** Adds up the rounds of the track record. */
import { ResultFile } from '../figures/result-file.ts';
import type { Bug } from './bugs.ts';
import type { Round } from './round.ts';
import type { Subject } from './subjects.ts';

/** The searches of a bug's buggy version. */
export interface BugResult {
  readonly name: string;
  readonly runtime: string;
  readonly budgetMs: number;
  /** For each search, the time until the find, or null after a miss. */
  readonly seconds: readonly (number | null)[];
}

export const BUG_RESULTS = new ResultFile<BugResult>(new URL('./results.json', import.meta.url));

const withRuntime = (name: string, runtime?: string): string => (runtime ? `${name} on ${runtime}` : name);
/** The manual shows the searches in a guest beside the others. */
export const nameResult = ({ name }: Bug, { runtime }: Pick<Subject, 'runtime'>): string =>
  runtime === 'vm' ? withRuntime(name, runtime) : name;
const toSeconds = (ms: number): number => Math.round(ms / 100) / 10;

export function describeRound({ subject, tookMs, cpuMs, words, findings }: Round): string {
  const time = `${toSeconds(tookMs)} s (CPU ${toSeconds(cpuMs)} s)`;
  const lines = findings.map(
    ({ bug, name, afterMs, directory = 'not stored' }) =>
      `  ${bug ? `found ${bug.name}` : 'other'} after ${toSeconds(afterMs)} s: ${name} (${directory})`,
  );
  return [`${withRuntime(subject.name, subject.runtime)}, ${time}: ${words}`, ...new Set(lines)].join('\n');
}

export function listSeconds(bug: Bug, rounds: readonly Round[]): BugResult['seconds'] {
  return rounds.map(({ findings }) => {
    const finding = findings.find((one) => one.bug === bug);
    return finding === undefined ? null : toSeconds(finding.afterMs);
  });
}

/** Whether more than half of the planned searches agree on each bug, so that the others cannot change the total. */
export function isSettled({ buggy, good }: Subject, rounds: readonly Round[], planned: number): boolean {
  const counted = buggy.filter(({ isExtra }) => !isExtra);
  const hasMajority = (bug: Bug): boolean => {
    const misses = listSeconds(bug, rounds).filter((seconds) => seconds === null).length;
    return 2 * Math.max(misses, rounds.length - misses) > planned;
  };
  return good.length === 0 && counted.length > 0 && counted.every(hasMajority);
}

const hasOtherFinding = ({ findings }: Round): boolean => findings.some(({ bug }) => bug === undefined);

/** Whether the version has passed, or failed only by its own published bugs. */
const hasPassed = (round: Round): boolean =>
  round.findings.length === 0 ? round.passed : !hasOtherFinding(round);

function count(rounds: readonly Round[], counts: (round: Round) => unknown): string {
  return rounds.length === 0 ? '-' : `${rounds.filter(counts).length} of ${rounds.length}`;
}

/** A table with a row for each bug and runtime. */
export function summarize(rounds: readonly Round[]): string[][] {
  const rows = [...Map.groupBy(rounds, ({ subject }) => subject.runtime).values()].flatMap(listRows);
  return [['bug', 'found', 'seconds', 'other findings', 'good passed'], ...rows];
}

function listRows(rounds: readonly Round[]): string[][] {
  const bugs = new Set(rounds.flatMap(({ subject }) => [...subject.buggy, ...subject.good]));
  return [...bugs].map((bug) => {
    const buggy = rounds.filter(({ subject }) => subject.buggy.includes(bug));
    const good = rounds.filter(({ subject }) => subject.good.includes(bug));
    const seconds = listSeconds(bug, buggy)
      .filter((one) => one !== null)
      .sort((a, b) => a - b);
    return [
      withRuntime(bug.name, rounds[0].subject.runtime),
      count(buggy, ({ findings }) => findings.some((one) => one.bug === bug)),
      seconds.join(' ') || '-',
      count(buggy, hasOtherFinding),
      count(good, hasPassed),
    ];
  });
}

/** The searches in which a good or recent version did not pass. A miss is a result, and no surprise. */
export function listSurprises(rounds: readonly Round[]): string[] {
  const mustPass = ({ buggy, good }: Subject): boolean =>
    good.length === 0 ? buggy.length === 0 : good.some(({ goodStillHas }) => goodStillHas === undefined);
  return rounds.filter((round) => mustPass(round.subject) && !hasPassed(round)).map(describeRound);
}
