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

/** Prefixes the sentence with the checker that found it, if a report shows it under another checker. */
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

/** Turns the frame in the summary of an endless loop into a stack trace. The summary of a crash already has one. */
export function fatalStack(summary: string): string {
  return summary.replace(LOOP_FRAME, '\n    at $1\n');
}

/** Caches the last result, because a node that is down gives the same error thousands of times in a row. */
let latest = { line: '', template: '' };

/** The first line of a message, without the parts that change from run to run. */
export function messageTemplate(message: string): string {
  // Secrets are hidden first, because they cannot be recognized once their digits are removed.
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
