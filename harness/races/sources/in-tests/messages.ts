/** Turns the result of one run of the user's tests into sentences for the report. */
import { tryReadFile } from '../../../base/attempt.ts';
import { plural } from '../../../base/words.ts';
import { describeForeign, suggestRemedy } from '../../../project/foreign.ts';
import type { RaceSettings } from '../../../history/external/races.ts';
import { describeExit } from '../record/senders.ts';
import { DIRECT_CALL_REMEDY } from './direct-calls.ts';
import { findFirstError, takeLastLines } from './first-error.ts';
import { explainSkippedTasks } from './monorepo.ts';
import type { RunResult } from './run.ts';

const NO_KNOWN_RUNNER =
  'No hook into Jest, Vitest, Mocha, AVA, lab or node:test took effect. So the requests were raced in a second ' +
  'run, and findings name no test.';
const SCRIPT_NOT_LOADED =
  "No Node process of the tests has loaded splitbrain's script. Let their command keep NODE_OPTIONS, or use " +
  '--record for tests in another language or in a container';
const NO_REQUESTS =
  "No request reached a server of node:http, Hono's app.request, or the inject of Fastify or hapi in the tests";
const NO_REQUESTS_AND_NO_WRITES =
  `${NO_REQUESTS}. ` +
  'Name a command that runs API tests, and keeps NODE_OPTIONS. For tests of a separate server, use --record';
const NO_REQUESTS_BUT_WRITES =
  `${NO_REQUESTS}, but they changed data. Handlers that tests call directly are not supported; ` +
  `${DIRECT_CALL_REMEDY}. For tests of a separate server, use --record`;

/**
 * Returns the reasons why this run is not enough for a pass, or an empty list.
 *
 * `hasPairs` says whether any pair of requests was raced. That can be so although no request of the tests has written,
 * because derived/ may change the data so that a refused request succeeds, and then race that request.
 */
export function listUnknownReasons(
  result: RunResult,
  settings: RaceSettings,
  { hasPairs }: { readonly hasPairs: boolean },
): string[] {
  const { foreign } = result;
  if (foreign !== undefined)
    return [
      `The tests connect to ${describeForeign(foreign)}, which cannot be redirected, so they were stopped. ` +
        suggestRemedy(foreign, result.variables, settings.tests ?? ''),
    ];
  const output = tryReadFile(result.outputFile);
  if (result.exit !== 0) return [explainFailedCommand(result, settings, output)];
  const { failedTests } = result;
  if (failedTests.length > 0)
    return [
      `The command succeeded, but ${plural(failedTests.length, 'test')} failed, so requests may be missing. ` +
        `Fix or skip "${failedTests[0]}". The output is in ${result.outputFile}`,
    ];
  const skippedTaskReasons = explainSkippedTasks(output, result.loadedTasks);
  if (skippedTaskReasons.length > 0) return skippedTaskReasons;
  return hasPairs ? [] : explainMissingPairs(result);
}

/** Says why nothing was raced, although the command has succeeded. */
function explainMissingPairs(result: RunResult): string[] {
  if (!result.wasLoaded) return [SCRIPT_NOT_LOADED];
  // run.ts has already given a reason for each route whose handler a test calls directly.
  if (result.hasDirectCalls) return [];
  const noRequestsReason = result.hasOtherWrites ? NO_REQUESTS_BUT_WRITES : NO_REQUESTS_AND_NO_WRITES;
  return result.recorder.explainEmpty(noRequestsReason);
}

function explainFailedCommand(result: RunResult, { migrate }: RaceSettings, output: string): string {
  const { exit, outputFile, recorder, hasRaced, missingTable } = result;
  // A command that fails after copies were sent has been run again (search.ts), and this is the last of those runs.
  const when = hasRaced ? 'in every run' : 'with no copy sent';
  const remedy = migrate === undefined ? "; create the tables with --migrate '<command>'" : '';
  const lacksTables = missingTable !== undefined && recorder.writeCount === 0;
  const hint = lacksTables ? `The database said: ${missingTable}${remedy}. ` : '';
  return (
    `The tests' command ${describeExit(exit)} ${when}, so requests may be missing. ` +
    `${hint}${quoteOutput(output)}Its output is in ${outputFile}`
  );
}

/**
 * Returns a sentence that quotes the first error in the tests' output, or else its last lines. The sentence ends in a
 * space, so that another sentence can follow. Returns an empty string if the tests have printed nothing.
 */
export function quoteOutput(output: string): string {
  const error = findFirstError(output);
  if (error !== undefined) return `The first error is "${error}". `;
  const lastLines = takeLastLines(output);
  return lastLines === '' ? '' : `The last lines are "${lastLines}". `;
}

export function listRunNotes({ recorder, hasEndedTest }: RunResult): string[] {
  return recorder.writeCount > 0 && !hasEndedTest ? [NO_KNOWN_RUNNER] : [];
}
