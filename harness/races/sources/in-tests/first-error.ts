/**
 * Picks the first error from the output of the user's tests. Applications also log errors in tests that pass, so a
 * failure that the test runner reports is preferred to any line that only looks like an error.
 */
import { stripVTControlCharacters } from 'node:util';

/** The limits of a quote. It should hold a test's title and a short assertion, and still fit into a summary. */
const QUOTE_MAX = { lines: 7, characters: 350 };
const LAST_LINES = 2;

/** What Turborepo puts before each line of a task, such as `api:test: `. */
const TASK_PREFIX = /^[\w@/.-]+:[\w:-]+:(?: |$)/;
/**
 * The lines at which test runners begin to report their failures. If the group `title` matches, the line itself names
 * the first failure, and is quoted. Otherwise the quote begins with the next line.
 */
const FAILURE_HEADINGS = [
  /^(?<title>● (?!Console$|(?:Validation|Deprecation) Warning))/, // Jest
  /^⎯+ (?:Failed (?:Tests|Suites)|Startup Error|Unhandled (?:Rejection|Error\b)|Uncaught Exception)/, // Vitest
  /^\d+ failing$/, // Mocha
  /^✖ failing tests:$/, // node:test
  /^(?<title>not ok \d+ )(?!.*# TODO)/, // TAP, in which this directive marks an expected failure
  /^(?<title>Uncaught exception in )|^─$/, // AVA
  /^Failures:$/, // Jasmine
];
/** node:test says no more than this about a file that has crashed. The error is in the file's own output. */
const CRASHED_FILE = /'test failed'$/;
/** Such as `TypeError: x is not a function` or `Error [ERR_MODULE_NOT_FOUND]: …`. TAP puts `# ` before such a line. */
const ERROR_LINE = /^(?:# )?(?:Uncaught )?[\w.]*(?:error|exception)\b[^:]{0,40}: /i;
/** A line that ends an error's message: a stack frame in the style of any runner, or a separator. */
const END_OF_MESSAGE = /^(?:# +)?(?:at |❯ |› |stack:|Require stack:|⎯|\.\.\.$)/;
/** Lines that are left out of a quote: excerpts of code, such as `> 12 | expect(…)`, and TAP's metadata. */
const CLUTTER =
  /^(?:>? ?\d+ ?[|:]|[|^]|---$|test at |(?:duration_ms|type|location|failureType|exitCode|signal):)/;
/** npm ends the output of a failed script with such lines, which say nothing about the cause. */
const NPM_MESSAGE = /^npm (?:error|ERR!|notice)/;

/** Returns the error as one line, without colours. Returns undefined if the output shows no error. */
export function findFirstError(output: string): string | undefined {
  const lines = splitIntoPlainLines(output);
  const runnerReport = findRunnerReport(lines);
  const isCrash = runnerReport.some((line) => CRASHED_FILE.test(line));
  if (runnerReport.length > 0 && !isCrash) return joinIntoQuote(runnerReport);
  const errorIndex = lines.findIndex((line) => ERROR_LINE.test(line));
  if (errorIndex >= 0) return joinIntoQuote(takeMessage(lines.slice(errorIndex)));
  return isCrash ? joinIntoQuote(runnerReport) : undefined;
}

/** Returns the end of the output as one line, or an empty string if there is no output. */
export function takeLastLines(output: string): string {
  const lines = splitIntoPlainLines(output).filter((line) => !NPM_MESSAGE.test(line));
  return joinIntoQuote(lines.slice(-LAST_LINES));
}

function splitIntoPlainLines(output: string): string[] {
  const lines = stripVTControlCharacters(output).split('\n');
  return lines.map((line) => line.replace(TASK_PREFIX, '').trim()).filter(Boolean);
}

/** Returns the lines of the first failure that a test runner reports, or an empty list. */
function findRunnerReport(lines: readonly string[]): string[] {
  for (const [index, line] of lines.entries())
    for (const heading of FAILURE_HEADINGS) {
      const match = heading.exec(line);
      if (match === null) continue;
      const firstIndex = match.groups?.['title'] ? index : index + 1;
      return takeMessage(lines.slice(firstIndex));
    }
  return [];
}

function takeMessage(lines: readonly string[]): string[] {
  const message = [];
  for (const line of lines) {
    if (message.length === QUOTE_MAX.lines || END_OF_MESSAGE.test(line)) break;
    // If several tests have the same error, Vitest prints a FAIL line for each of them above that error.
    const isFurtherTitle = message.length > 0 && line.startsWith('FAIL ');
    if (!isFurtherTitle && !CLUTTER.test(line)) message.push(line);
  }
  return message;
}

/** A long quote is cut between words. Reports hide known secrets, and would not recognise half of a secret. */
function joinIntoQuote(lines: readonly string[]): string {
  const text = lines.join(' | ').replaceAll(/\s+/g, ' ');
  if (text.length <= QUOTE_MAX.characters) return text;
  const lastSpace = text.lastIndexOf(' ', QUOTE_MAX.characters);
  return `${text.slice(0, lastSpace + 1)}…`;
}
