/** Names the failures of a run, and takes out of their messages what changes from run to run. */
import { formatName } from '../findings/key.ts';
import { problemKind, type Titled } from './problem-kind.ts';
import { PLACEHOLDER } from '../base/passwords.ts';
import { hideValues } from '../base/secrets/hide.ts';

const ORIGIN_MAX = 120;
/** Quoted values, lists, and words with a digit, such as numbers, ids and addresses. */
const VARYING = /"(?:[^"\\]|\\.)*"|\[[^\]]*\]|\{.*\}|[\w.:/-]*\d[\w.:/-]*/g;
/** The frame, function and file in the summary of an endless loop, which simulator/guard/run-away.ts writes. */
const LOOP_FRAME = /, in (([^(]*)\((?:.*\/)?(.+):\d+\))\. /;

export function failureName(checker: string, problem: Titled): string {
  const when = problem.afterCrash === true ? ' after a crash' : '';
  return formatName({ check: checker, kind: problemKind(problem) + when, origin: problem.origin });
}

/** Evidence that stands under the name or the claim of another check must say whose it is. */
export function attribute(sentence: string, foundBy: string, shownUnder: string): string {
  return foundBy === shownUnder ? sentence : `From another check, "${foundBy}": ${sentence}`;
}

/** The name of a failure that ended its process, and so has only a summary. */
export function fatalName(kind: string, summary: string): string {
  const place = LOOP_FRAME.exec(summary);
  const message = /^.*error.*$/im.exec(summary)?.[0] ?? '';
  const origin = place === null ? messageTemplate(message) : `${place[2]}in ${place[3]}`;
  return formatName({ check: kind, origin });
}

/** The summary of such a failure as a stack. That of a crash has one, and that of an endless loop names its frame. */
export function fatalStack(summary: string): string {
  return summary.replace(LOOP_FRAME, '\n    at $1\n');
}

/** A node that is down gives the same error thousands of times in a row. */
let latest = { line: '', template: '' };

/** The first line of a message, without the parts that change from run to run. */
export function messageTemplate(message: string): string {
  // Without its digits, a secret would no longer be recognized.
  const line = hideValues(message.slice(0, 4 * ORIGIN_MAX).split('\n', 1)[0]);
  if (line !== latest.line) latest = { line, template: removeVaryingParts(line) };
  return latest.template;
}

function removeVaryingParts(line: string): string {
  return line
    .replaceAll(PLACEHOLDER, '…')
    .replaceAll(VARYING, '…')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/…(?:,? ?…)+/g, '…')
    .slice(0, ORIGIN_MAX)
    .trim();
}
