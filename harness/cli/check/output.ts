/**
 * Prints the verdicts of `splitbrain check`: one history in detail with its evidence, or several with one line each and
 * a summary.
 */
import { printable } from '../../base/words.ts';
import type { Validity } from '../../history/checker.ts';
import { judgedWords, leftOutWords } from '../../history/examined.ts';
import { STANDARD_INPUT } from '../../history/formats/input.ts';
import type { Rechecked } from '../../tasks/common/recheck.ts';
import type { Description } from '../../tasks/check/evidence.ts';
import { formatFileCount } from '../../tasks/check/files.ts';
import type { Checked } from '../../tasks/check/check-file.ts';
import { getAdjective, getProperty } from '../../tasks/check/properties.ts';

const RUN_LABELS = { true: 'PASS', false: 'FAIL', unknown: 'UNKNOWN' } as const;
const NOT_PASSED_LABELS = { true: '', false: 'failed  ', unknown: 'unknown ', unread: 'not read' } as const;
const SCREEN_LINES = 20;
const NOT_PASSED_NAMED = 8;
/** Control characters from a file must not reach the terminal. */
const CONTROL_CHARACTERS = /[^ -~\u00a0-\uffff]/g;

function formatVerdict(adjective: string, valid: Validity): string {
  if (valid === 'unknown') return valid;
  return `${valid ? '' : 'NOT '}${adjective}`;
}

/** A result that is withheld is replaced by the reason. */
function describeResult(checked: Checked, witness: boolean): Description {
  const { withheld } = checked;
  const description = getProperty(checked).describe(checked, witness);
  if (withheld === undefined) return description;
  return {
    ...description,
    summary: withheld,
    brief: `(${description.measured})  ${withheld}`,
    evidence: () => [],
    proof: undefined,
  };
}

/** The evidence for a pass: `Checked: 12 reads. Skipped: ping (3).` Empty for other verdicts. */
function formatExamined({ valid, examined }: Checked): readonly string[] {
  if (valid !== true || examined === undefined) return [];
  const { leftOut = [] } = examined;
  return [
    `Checked: ${judgedWords(examined)}.${leftOut.length === 0 ? '' : ` Skipped: ${leftOutWords(leftOut)}.`}`,
  ];
}

const displayPath = (path: string): string => (path === STANDARD_INPUT ? 'standard input' : path);

/** One history with its evidence. `witness`: the user asked for an order of the operations. */
export function formatDetails(checked: Checked, witness = false, verbose = true): string {
  const { valid, notes } = checked;
  const description = describeResult(checked, witness);
  const shortProof = verbose ? undefined : description.proof;
  return [
    `${displayPath(checked.path)}: ${formatVerdict(getAdjective(checked), valid)}`,
    `  ${description.summary}`,
    `  ${description.measured}`,
    ...formatExamined(checked).map((line) => `  ${line}`),
    ...notes.map((note) => `  Note: ${note}`),
    ...(shortProof ?? description.evidence()),
  ].join('\n');
}

/** The line for one history, when several files are checked. */
export function formatBrief(checked: Checked): string {
  const { path, valid } = checked;
  const adjective = getAdjective(checked);
  const rule = checked.workload === undefined ? [] : [`Rule: Maelstrom's ${checked.workload}.`];
  const what = [describeResult(checked, false).brief, ...formatExamined(checked), ...rule].join('  ');
  return formatRow(formatVerdict(adjective, valid), path, what, adjective);
}

export function formatRunBrief({ directory, valid, checks }: Rechecked): string {
  const notPassed = checks.filter((check) => check.valid !== true).map(({ checker }) => checker);
  const what = notPassed.length === 0 ? `${checks.length} checkers` : notPassed.join(', ');
  return formatRow(RUN_LABELS[`${valid}`], directory, `(${what})`);
}

/** A check that ended without a result. `isOne`: no other file is checked. */
export function formatEnded(path: string, summary: string, isSingleFile: boolean): string {
  return isSingleFile ? `${displayPath(path)}: unknown\n  ${summary}` : formatRow('unknown', path, summary);
}

/** Aligns the lines of runs with those of histories that were checked for linearizability. */
function formatRow(word: string, path: string, what: string, adjective = 'linearizable'): string {
  return `${word.padEnd(formatVerdict(adjective, false).length)}  ${path}  ${what}`;
}

export interface FileVerdict {
  readonly path: string;
  /** Undefined if the file could not be read. */
  readonly valid: Validity | undefined;
}

/**
 * Several verdicts in one line: `120 files: 118 linearizable, 1 failed, 1 unknown`. If the lines about single files may
 * have left the screen, those that need a look are named again.
 *
 * @param adjective what a history is called that passes
 */
export function formatTotals(verdicts: readonly FileVerdict[], adjective = 'linearizable'): string {
  const formatCountOf = (valid: Validity | undefined, word: string): string[] => {
    const count = verdicts.filter((file) => file.valid === valid).length;
    return count === 0 && valid !== true ? [] : [`${count} ${word}`];
  };
  const counts = [
    ...formatCountOf(true, adjective),
    ...formatCountOf(false, 'failed'),
    ...formatCountOf('unknown', 'unknown'),
    ...formatCountOf(undefined, 'not read'),
  ];
  const listedAgain = verdicts.length <= SCREEN_LINES ? [] : verdicts.filter(({ valid }) => valid !== true);
  const more = listedAgain.length - NOT_PASSED_NAMED;
  return [
    `${formatFileCount(verdicts.length)}: ${counts.join(', ')}`,
    ...listedAgain
      .slice(0, NOT_PASSED_NAMED)
      .map(({ path, valid }) => `  ${NOT_PASSED_LABELS[`${valid ?? 'unread'}`]}  ${path}`),
    ...(more > 0 ? [`  … and ${more} more`] : []),
  ].join('\n');
}

/** Breaks the long lines of a text between words, and leaves nothing out. The pieces keep the line's indentation. */
export function fold(text: string, width: number): string {
  const pieces = (line: string): string[] => {
    const indent = ' '.repeat(line.length - line.trimStart().length);
    const room = Math.max(20, width - indent.length);
    const found = line.match(new RegExp(`\\S.{0,${room - 1}}(?= |$)|\\S+`, 'g')) ?? [];
    return found.map((piece) => indent + piece.trimEnd());
  };
  return text
    .split('\n')
    .map((line) => printable(line.replaceAll(CONTROL_CHARACTERS, ' ')))
    .flatMap((line) => (line.length <= width ? [line] : pieces(line)))
    .join('\n');
}
