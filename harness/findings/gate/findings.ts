/**
 * Groups the failed runs of a suite, and decides which failures block a merge. A run is excused only if all its
 * failures are excused. Otherwise a new bug could hide behind a known or an old one.
 */
import { sum } from '../../base/collections.ts';
import { plural } from '../../base/words.ts';
import { quoted } from '../../base/shell.ts';
import { isFatal } from '../../explore/evaluate/death.ts';
import { PROGRESS } from '../../history/progress.ts';
import type { GateFinding } from '../../suite/gate.ts';
import type { BaseLine, FindingLine, Header, JournalEntry, Line, RunLine } from '../../suite/journal.ts';
import type { JudgedShare } from './known-shares.ts';
import { type RunPart, createSplitter, readFinding } from './split-runs.ts';
import { type Finding, isNamed, isSameFinding } from '../finding.ts';
import { covers, formatFailure, parseName, withoutPlace } from '../key.ts';

export type Rules = Pick<Header, 'entries' | 'known' | 'oldFailures'>;
type KnownFailure = Header['known'][number];
type RunFacts = Pick<RunLine, 'entry' | 'faultKinds' | 'findings'>;

export interface FailedRuns extends Pick<GateFinding, 'failure' | 'status' | 'blocks' | 'note'> {
  readonly entry: number;
  readonly runs: readonly RunPart[];
  readonly finding?: FindingLine | undefined;
  /** The shares of the known failures in these runs. Absent if the runs block whatever the shares are. */
  readonly shares?: readonly JudgedShare[];
}

/** The failure by which a failed run is grouped, and the run's status before it is tried on the base commit. */
export function findLeadingFailure(
  rules: Rules,
  run: RunFacts & Pick<RunLine, 'failures'>,
): Pick<GateFinding, 'failure' | 'status'> {
  const { entry, failures = [] } = run;
  const { kind, caughtBy } = rules.entries[entry];
  const [first = 'no problem named'] = failures;
  // An entry of this kind tests a variant with a deliberate bug, which the checker `caughtBy` must catch.
  if (kind === 'caught') {
    const catching = failures.find((failure) => isExpected(readFinding(run, failure), caughtBy, run));
    // A variant that fails in another way may be broken by accident, and so proves nothing about its checker.
    return { failure: catching ?? first, status: catching === undefined ? 'failed' : 'caught' };
  }
  const unexcused =
    failures.find((failure) => isRegressionFailure(rules.entries[entry], readFinding(run, failure))) ??
    failures.find((failure) => findExcuse(rules, run, failure) === undefined);
  if (unexcused !== undefined) return { failure: unexcused, status: 'failed' };
  return { failure: first, status: failures.length > 0 ? 'known' : 'failed' };
}

/** These checks fail for any program that crashes, hangs or does not start, whatever its deliberate bug is. */
const CHECKS_OF_HEALTH: readonly string[] = [
  'uncaught',
  'stats',
  'errors',
  'log-patterns',
  'recovery',
  'startup',
  PROGRESS,
];

function isExpected(finding: Finding, caughtBy: string | undefined, { faultKinds }: RunFacts): boolean {
  const { check } = finding.key;
  if (caughtBy === undefined) return !CHECKS_OF_HEALTH.includes(check) && !isFatal(check);
  return check === caughtBy || isNamed(finding, caughtBy, faultKinds);
}

function findExcuse(rules: Rules, run: RunFacts, failure: string): KnownFailure | undefined {
  const finding = readFinding(run, failure);
  return isRegressionFailure(rules.entries[run.entry], finding) ? undefined : findKnown(rules, run, finding);
}

function findKnown({ known }: Rules, run: RunFacts, finding: Finding): KnownFailure | undefined {
  return known.find(
    ({ entries, failures }) =>
      entries.includes(run.entry) && failures.some((name) => isNamed(finding, name, run.faultKinds)),
  );
}

/** Whether this may be the failure that a regression guards against, which no known failure can excuse. */
export function isRegressionFailure({ kind, kept }: JournalEntry, { key }: Finding): boolean {
  // The regression may have stored its failure with fewer details.
  const keys = [key, withoutPlace(key), { check: key.check }];
  return kind === 'regression' && (kept === undefined || keys.map(formatFailure).includes(kept.failure));
}

/** A name without a message in brackets may excuse only one bug. If it matches several, any of them may be new. */
function withoutAmbiguousNames(rules: Rules, runs: readonly RunLine[]): Rules {
  const known = rules.known.map((knownFailure) => {
    const coveredRuns = runs.filter(({ entry }) => knownFailure.entries.includes(entry));
    const failures = knownFailure.failures.filter((name) => !isAmbiguous(name, coveredRuns));
    return { ...knownFailure, failures };
  });
  return { ...rules, known };
}

function isAmbiguous(name: string, runs: readonly RunLine[]): boolean {
  if (parseName(name, 'user').origin !== undefined) return false;
  const matches = runs.flatMap((run) =>
    (run.failures ?? [])
      .map((failure) => readFinding(run, failure))
      .filter((finding) => finding.key.origin !== undefined && isNamed(finding, name, run.faultKinds)),
  );
  return new Set(matches.map(({ key }) => formatFailure(withoutPlace(key)))).size > 1;
}

/** Explains a failure that blocks although `knownFailures` seems to list it. Empty for any other failure. */
function explainUnexcused(rules: Rules, run: RunFacts, finding: Finding): string {
  if (findKnown(rules, run, finding) === undefined) {
    const withOtherFaults = rules.known
      .flatMap(({ entries, failures }) => (entries.includes(run.entry) ? failures : []))
      .find((name) => covers({ ...parseName(name, 'user'), triggers: undefined }, finding.key));
    return withOtherFaults === undefined
      ? ''
      : `knownFailures has "${withOtherFaults}", but these runs did not have those faults.`;
  }
  return isRegressionFailure(rules.entries[run.entry], finding)
    ? 'knownFailures does not excuse the failure of a regression. Fix the bug, or remove the file.'
    : 'The name in knownFailures matches several different failures. Use the full name, with its message in brackets.';
}

export function groupFailures(
  givenRules: Rules,
  runs: readonly RunLine[],
  lines: readonly Line[],
): FailedRuns[] {
  const rules = withoutAmbiguousNames(givenRules, runs);
  const failed = runs
    .filter(({ valid }) => valid === false)
    .flatMap(createSplitter(lines))
    .map((run) => ({ run, ...findLeadingFailure(rules, run) }));
  const groups = Map.groupBy(
    failed,
    ({ run, failure, status }) => `${run.entry} ${status} ${run.finding?.name ?? failure}`,
  );
  // A line with `known` measures the share of a known failure (known-shares.ts), and is not about one group.
  const baseLines = lines.filter((line) => line.line === 'base').filter(({ known }) => known === undefined);
  return [...groups.values()].map((members) => {
    const [{ run, failure, status }] = members;
    const { entry, finding } = run;
    const groupRuns = members.map((member) => member.run);
    const group = { entry, failure, finding, status, runs: groupRuns, blocks: false, note: '' };
    // Whether a variant was caught is judged over all its runs.
    if (rules.entries[entry].kind === 'caught') return group;
    const excuse = status === 'known' ? findExcuse(rules, run, failure) : undefined;
    if (excuse !== undefined) return { ...group, note: `Known until ${excuse.expires}: ${excuse.reason}` };
    const groupBaseLines = baseLines
      .filter((line) => line.entry === entry && line.failure === failure)
      .filter(({ seed }) => seed === undefined || groupRuns.some((groupRun) => groupRun.seed === seed));
    const note = explainUnexcused(givenRules, run, readFinding(run, failure));
    return { ...group, blocks: true, note, ...compareWithBase(rules, group, groupBaseLines) };
  });
}

/** A failure is old if half of its runs fail on the base too. Not all must, since any change shifts the timing. */
function compareWithBase(
  rules: Rules,
  { runs }: FailedRuns,
  lines: readonly BaseLine[],
): Partial<FailedRuns> {
  const tried = sum(lines.map((line) => line.tried));
  const same = sum(lines.map((line) => line.same));
  const whyNoExcuse = lines.find((line) => line.doubt !== undefined)?.doubt;
  if (tried === 0)
    return whyNoExcuse === undefined ? {} : { note: `Not rerun on the base commit: ${whyNoExcuse}.` };
  const share = `${same} of ${plural(tried, 'run')} repeated on the base commit failed in the same way`;
  if (same < tried / 2) return { status: 'new', note: `New: ${share}.` };

  const seen = lines.flatMap((line) => line.seen).map((name) => parseName(name));
  const isNew = (run: RunPart, failure: string): boolean =>
    findExcuse(rules, run, failure) === undefined &&
    !seen.some((key) => isSameFinding(readFinding(run, failure), key));
  const unseen = runs.flatMap((run) => run.failures?.filter((failure) => isNew(run, failure)) ?? []).at(0);
  if (unseen !== undefined)
    return { status: 'new', note: `Partly new: the base commit did not show "${unseen}".` };

  const whyBlocking = rules.oldFailures === 'block' ? "oldFailures is not 'report'" : whyNoExcuse;
  if (whyBlocking === undefined) return { status: 'old', blocks: false, note: `Old: ${share}.` };
  const note = `Old: ${share}. It still fails the suite, because ${whyBlocking}.`;
  return { status: 'old', blocks: true, note };
}

export function applyShares(group: FailedRuns, allShares: readonly JudgedShare[]): FailedRuns {
  if (group.blocks) return group;
  const shares = allShares.filter(
    ({ entry, seeds }) => entry === group.entry && group.runs.some(({ seed }) => seeds.has(seed)),
  );
  return { ...group, shares, blocks: shares.some(({ blocks }) => blocks) };
}

/** The command that makes the entry's run with this seed again. The neighbours of a regression have none. */
export function formatRunCommand({ command, kind, kept }: JournalEntry, seed: string): string | undefined {
  if (kept !== undefined && seed !== kept.seed) return undefined;
  if (command === undefined || kind === 'regression') return command;
  // The stored command ends with the flag that takes the seed. Only a search has `--seeds`.
  const seedFlag = command.split(' ').at(-1);
  if (seedFlag !== '--seeds') return `${command} ${quoted(seed)}`;
  // `explore` takes only numbers for seeds.
  return /^\d+$/.test(seed) ? `${command} ${seed}..${seed}` : undefined;
}
