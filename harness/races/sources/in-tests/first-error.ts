/**
 * Picks the first error from the output of tests. Applications log errors in tests that pass, so a runner's own report
 * of a failure comes before any line that only looks like an error.
 */
import { stripVTControlCharacters } from 'node:util';
import { hidePasswords } from '../../../base/passwords.ts';

const LINES_MAX = 7;
const LENGTH_MAX = 350;
/** Turborepo's `api:test: `. */
const TASK_PREFIX = /^[\w@/.-]+:[\w:-]+:(?: |$)/;
/** Where a runner begins to report its failures. Only a line with the group `title` is a part of the first failure. */
const HEADINGS = [
  /^(?<title>● (?!Console$|(?:Validation|Deprecation) Warning))/, // Jest
  /^⎯+ (?:Failed (?:Tests|Suites)|Startup Error|Unhandled (?:Rejection|Error\b)|Uncaught Exception)/, // Vitest
  /^\d+ failing$/, // Mocha
  /^✖ failing tests:$/, // node:test
  /^(?<title>not ok \d+ )(?!.*# TODO)/, // TAP, in which this directive marks an expected failure
  /^(?<title>Uncaught exception in )|^─$/, // AVA
  /^Failures:$/, // Jasmine
];
/** All that node:test says of a file that has crashed. The file's own output has the error. */
const CRASHED = /'test failed'$/;
const ERROR = /^(?:# )?(?:Uncaught )?[\w.]*(?:error|exception)\b[^:]{0,40}: /i;
const STACK = /^(?:# +)?(?:at |❯ |› |stack:|Require stack:|⎯|\.\.\.$)/;
/** Excerpts of code, and the fields of TAP that tell nothing. */
const CLUTTER =
  /^(?:>? ?\d+ ?[|:]|[|^]|---$|test at |(?:duration_ms|type|location|failureType|exitCode|signal):)/;

/** One line, without colours and secrets. Undefined if the output shows no error. */
export function findFirstError(output: string): string | undefined {
  const lines = listLines(output);
  const reported = findReported(lines);
  const isCrash = reported.some((line) => CRASHED.test(line));
  if (reported.length > 0 && !isCrash) return join(reported);
  const at = lines.findIndex((line) => ERROR.test(line));
  if (at >= 0) return join(takeMessage(lines.slice(at)));
  return isCrash ? join(reported) : undefined;
}

/** Empty if there is no output. */
export function takeLastLines(output: string): string {
  const isOfNpm = (line: string): boolean => /^npm (?:error|ERR!|notice)/.test(line);
  const lines = listLines(output).filter((line) => !isOfNpm(line));
  return join(lines.slice(-2));
}

function listLines(output: string): string[] {
  const lines = stripVTControlCharacters(output).split('\n');
  return lines.map((line) => line.replace(TASK_PREFIX, '').trim()).filter(Boolean);
}

function findReported(lines: readonly string[]): string[] {
  for (const [at, line] of lines.entries())
    for (const heading of HEADINGS) {
      const match = heading.exec(line);
      if (match !== null) return takeMessage(lines.slice(match.groups?.['title'] ? at : at + 1));
    }
  return [];
}

function takeMessage(lines: readonly string[]): string[] {
  const message = [];
  for (const line of lines) {
    if (message.length === LINES_MAX || STACK.test(line)) break;
    // Vitest lists all tests that have the same error above it.
    const isRepeated = message.length > 0 && line.startsWith('FAIL ');
    if (!isRepeated && !CLUTTER.test(line)) message.push(line);
  }
  return message;
}

/** Cuts only between words, because reports would not recognize a part of a secret. */
function join(lines: readonly string[]): string {
  const text = lines.map(hidePasswords).join(' | ').replaceAll(/\s+/g, ' ');
  if (text.length <= LENGTH_MAX) return text;
  return `${text.slice(0, text.lastIndexOf(' ', LENGTH_MAX) + 1)}…`;
}
