/** Says why a run of the tests is not enough for a pass, and what to do about it. */
import { tryReadFile } from '../../../base/attempt.ts';
import { plural } from '../../../base/words.ts';
import { describeForeign, suggestRemedy } from '../../../project/foreign.ts';
import type { RaceSettings } from '../../../history/external/races.ts';
import { describeExit } from '../record/senders.ts';
import { SERVE_HANDLER } from './direct-calls.ts';
import { findFirstError, takeLastLines } from './first-error.ts';
import { explainSkippedTasks } from './monorepo.ts';
import type { RunResult } from './run.ts';

const NO_RUNNER =
  'No hook into Jest, Vitest, Mocha, AVA, lab or node:test took effect. So the requests were raced in a second ' +
  'run, and findings name no test.';
const NOT_LOADED =
  "No Node process of the tests has loaded splitbrain's script. Let their command keep NODE_OPTIONS, or use " +
  '--record for tests in another language or in a container';
const NO_REQUEST =
  "No request reached a server of node:http, Hono's app.request, or the inject of Fastify or hapi in the tests";
const WITHOUT_WRITES =
  `${NO_REQUEST}. ` +
  'Name a command that runs API tests, and keeps NODE_OPTIONS. For tests of a separate server, use --record';
const WITH_WRITES =
  `${NO_REQUEST}, but they changed data. Handlers that tests call directly are not supported; ` +
  `${SERVE_HANDLER}. For tests of a separate server, use --record`;

/** @param hasPairs whether any pair was raced. At a limit, even a request that the test had refused can be. */
export function explainRun(
  result: RunResult,
  { migrate, tests = '' }: RaceSettings,
  hasPairs: boolean,
): string[] {
  const { exit, outputFile, recorder, foreign, wasLoaded, hasRaced, missingTable } = result;
  if (foreign !== undefined)
    return [
      `The tests connect to ${describeForeign(foreign)}, which cannot be redirected, so they were stopped. ` +
        suggestRemedy(foreign, result.variables, tests),
    ];
  const output = tryReadFile(outputFile);
  if (exit !== 0) {
    const when = hasRaced ? 'in every run' : 'with no copy sent';
    const remedy = migrate === undefined ? "; create the tables with --migrate '<command>'" : '';
    const lacksTables = missingTable !== undefined && recorder.writes === 0;
    const hint = lacksTables ? `The database said: ${missingTable}${remedy}. ` : '';
    return [
      `The tests' command ${describeExit(exit)} ${when}, so requests may be missing. ` +
        `${hint}${quoteOutput(output)}Its output is in ${outputFile}`,
    ];
  }
  const skipped = explainSkippedTasks(output, result.loadedTasks);
  if (skipped.length > 0 || hasPairs) return skipped;
  if (!wasLoaded) return [NOT_LOADED];
  return result.hasDirectCalls
    ? []
    : recorder.explainEmpty(result.hasOtherWrites ? WITH_WRITES : WITHOUT_WRITES);
}

/** A sentence with a space after it, or nothing if the tests have printed nothing. */
export function quoteOutput(output: string): string {
  const error = findFirstError(output);
  if (error !== undefined) return `The first error is "${error}". `;
  const last = takeLastLines(output);
  return last && `The last lines are "${last}". `;
}

export function listNotes({ exit, recorder, hasEndedTest, failedTests }: RunResult): string[] {
  if (recorder.writes > 0 && !hasEndedTest) return [NO_RUNNER];
  if (exit !== 0 || failedTests.length === 0) return [];
  return [
    `The command succeeded, but ${plural(failedTests.length, 'test')} failed, so requests may be missing. ` +
      `The first is "${failedTests[0]}".`,
  ];
}
