/**
 * Adds database statements to the problems that checkers have found in a run of an application. Checkers see only the
 * history, but a proxy has saved every statement in the run's directory. Each problem gets a table (table.ts) of the
 * statements that its operations sent, with the related background work (related-statements.ts).
 */
import { createReadStream, existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { tryParseJson } from '../../../base/attempt.ts';
import { isJsonObject } from '../../../base/json.ts';
import type { Problem } from '../../../history/checker.ts';
import type { ViolatedInvariant } from '../../../history/external/background.ts';
import { findFailedStart } from '../../../history/external/startup.ts';
import { STATEMENTS_FILE, type SavedStatement } from '../../../history/external/statement.ts';
import { type Call, type History, callsAt } from '../../../history/operation.ts';
import { RUN_FILES } from '../../../store/directory.ts';
import type { RunRecord } from '../../../store/reporter.ts';
import type { CheckResult } from '../../../store/results.ts';
import { attributeStatements } from './attribute.ts';
import { describeResends } from './resends.ts';
import { tabulateCalls, tabulateStart } from './table.ts';
import { type Access, listAccesses } from './accesses.ts';
import { type RunStatements, isSentBy, chooseBackgroundStatements } from './related-statements.ts';
import { withCulprits } from '../../../invariants/run/data-evidence.ts';

// These limits keep a report readable, and bound the work for a check with thousands of problems.
const PROBLEMS_PER_CHECK_MAX = 3;
const CALLS_MAX = 4;

/** Adds statements to the first problems of each failed check, if the run has any statements. */
export async function addStatements(
  checks: readonly CheckResult[],
  directory: string,
  { history, startedMs }: { readonly history: History; readonly startedMs?: number | undefined },
): Promise<readonly CheckResult[]> {
  const file = join(directory, STATEMENTS_FILE);
  if (startedMs === undefined || !existsSync(file)) return checks;
  if (checks.every(({ valid }) => valid !== false)) return checks;
  const saved = await readJsonLines<SavedStatement>(file, 'text');
  const statements = attributeStatements(saved, { history, startedMs });
  const violated = await readJsonLines<ViolatedInvariant>(join(directory, RUN_FILES.violated), 'name');
  const addToProblem = (problem: Problem, index: number): Problem =>
    index < PROBLEMS_PER_CHECK_MAX ? withStatements(problem, { history, statements, violated }) : problem;
  return checks.map((check) =>
    check.valid === false ? { ...check, problems: check.problems.map(addToProblem) } : check,
  );
}

export async function readAccesses(directory: string, { history, results }: RunRecord): Promise<Access[]> {
  const saved = await readJsonLines<SavedStatement>(join(directory, STATEMENTS_FILE), 'text');
  return listAccesses(attributeStatements(saved, { history, startedMs: results.startedMs ?? 0 }), history);
}

/** Skips each line that lacks a string in `requiredField`, such as a torn last line. A missing file counts as empty. */
async function readJsonLines<Line>(file: string, requiredField: keyof Line & string): Promise<Line[]> {
  const lines: Line[] = [];
  if (!existsSync(file)) return lines;
  for await (const line of createInterface({ input: createReadStream(file) })) {
    const parsed = tryParseJson(line);
    if (isJsonObject(parsed) && typeof parsed[requiredField] === 'string') lines.push(parsed as Line);
  }
  return lines;
}

/** Returns the problem with its table of statements, if any, and with a sentence about a write that was sent twice. */
export function withStatements(problem: Problem, run: RunStatements): Problem {
  const withTable = withCulprits(problem, run) ?? { ...problem, statements: tabulateProblem(problem, run) };
  const hasRows = withTable.statements?.shape === 'table' && withTable.statements.rows.length > 0;
  const result = hasRows ? withTable : problem;
  const resendNote = describeResends(result, run.statements, run.history);
  if (resendNote === undefined) return result;
  const remark = `${resendNote} ${result.remark ?? ''}`.trimEnd();
  return { ...result, explanation: `${result.explanation} ${resendNote}`, remark };
}

/** Builds the table for a failed start, or else for the problem's operations with the related background work. */
function tabulateProblem(problem: Problem, run: RunStatements): NonNullable<Problem['statements']> {
  if (findFailedStart(run.history) !== undefined) return tabulateStart(run.statements);
  const calls = chooseCalls(problem, run.history);
  const background = new Set(chooseBackgroundStatements(problem, calls, run));
  const relevant = run.statements.filter(
    (statement) => background.has(statement) || isSentBy(calls, statement),
  );
  return tabulateCalls(calls, relevant);
}

function chooseCalls({ operations = [], culprit }: Problem, history: History): Call[] {
  const culpritIndices = culprit === undefined ? [] : [culprit];
  const lastCalls = callsAt(operations, history).slice(-(CALLS_MAX - culpritIndices.length));
  return callsAt([...lastCalls.map(({ invoke }) => invoke.index), ...culpritIndices], history);
}
