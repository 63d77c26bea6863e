/**
 * Adds to a problem of an application the statements of its operations. For a violated invariant, it first finds those
 * operations (culprits.ts), because a checker sees no statements and can only guess them.
 *
 * A worker has no operations. Its transactions get a column of their own if they mention the problem's values, and so
 * do other writes to HTTP services. Such a write comes with its earlier copies, because a retry often is the bug.
 */
import { createReadStream, existsSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { createInterface } from 'node:readline';
import { tryParseJson } from '../../../base/attempt.ts';
import { isJsonObject, listScalars } from '../../../base/json.ts';
import { SCRIPT } from '../../../base/loading/compile.ts';
import { fromHere } from '../../../base/shell.ts';
import { findReading } from '../../../databases/statements/decode.ts';
import type { Problem } from '../../../history/checker.ts';
import {
  INVARIANTS,
  type InvariantOutcome,
  SUSPECTS_ARE_GUESSED,
  type ViolatedInvariant,
  backgroundEntries,
  roleOf,
} from '../../../history/external/background.ts';
import { findFailedStart } from '../../../history/external/startup.ts';
import { STATEMENTS_FILE, type SavedStatement, wasBroken } from '../../../history/external/statement.ts';
import { type Call, type History, callsAt, isClient } from '../../../history/operation.ts';
import { placeAt, withoutPasswords } from '../../../platform/read-place.ts';
import { RUN_FILES } from '../../../store/directory.ts';
import type { RunRecord } from '../../../store/reporter.ts';
import type { CheckResult } from '../../../store/results.ts';
import {
  AFTERMATH_NS,
  type AttributedStatement,
  SLACK_NS,
  attributeStatements,
  groupTransactions,
  listValues,
  measureMentions,
} from './attribute.ts';
import { findCulprits } from './culprits.ts';
import { describeResends } from './resends.ts';
import { tabulateCalls, tabulateStart } from './table.ts';
import { type Access, listAccesses } from './writes.ts';

const SHOWN = { problems: 3, operations: 4, background: 8 };

export interface RunStatements {
  readonly history: History;
  readonly statements: readonly AttributedStatement[];
  readonly violated: readonly ViolatedInvariant[];
}

export async function addStatements(
  checks: readonly CheckResult[],
  directory: string,
  { history, startedMs }: { readonly history: History; readonly startedMs?: number | undefined },
): Promise<readonly CheckResult[]> {
  const file = join(directory, STATEMENTS_FILE);
  if (startedMs === undefined || !existsSync(file) || checks.every(({ valid }) => valid !== false))
    return checks;
  const statements = attributeStatements(await readLines<SavedStatement>(file, 'text'), {
    history,
    startedMs,
  });
  const violated = await readLines<ViolatedInvariant>(join(directory, RUN_FILES.violated), 'name');
  const add = (problem: Problem, position: number): Problem =>
    position < SHOWN.problems ? withStatements(problem, { history, statements, violated }) : problem;
  return checks.map((check) =>
    check.valid === false ? { ...check, problems: check.problems.map(add) } : check,
  );
}

/** What the statements of a stored run have done to any table. */
export async function readAccesses(directory: string, { history, results }: RunRecord): Promise<Access[]> {
  const saved = await readLines<SavedStatement>(join(directory, STATEMENTS_FILE), 'text');
  return listAccesses(attributeStatements(saved, { history, startedMs: results.startedMs ?? 0 }), history);
}

/** The objects that have this field. The file may be large, and its last line torn. */
async function readLines<Line>(file: string, field: keyof Line & string): Promise<Line[]> {
  const lines: Line[] = [];
  if (!existsSync(file)) return lines;
  for await (const line of createInterface({ input: createReadStream(file) })) {
    const parsed = tryParseJson(line);
    if (isJsonObject(parsed) && typeof parsed[field] === 'string') lines.push(parsed as Line);
  }
  return lines;
}

export function withStatements(problem: Problem, run: RunStatements): Problem {
  const found = withCulprits(problem, run) ?? { ...problem, statements: tabulate(problem, run) };
  const shown = found.statements?.shape === 'table' && found.statements.rows.length > 0 ? found : problem;
  const resent = describeResends(shown, run.statements, run.history);
  if (resent === undefined) return shown;
  const remark = `${resent} ${shown.remark ?? ''}`.trimEnd();
  return { ...shown, explanation: `${shown.explanation} ${resent}`, remark };
}

function tabulate(problem: Problem, run: RunStatements): NonNullable<Problem['statements']> {
  if (findFailedStart(run.history) !== undefined) return tabulateStart(run.statements);
  const calls = chooseCalls(problem, run.history);
  const background = new Set(chooseBackground(problem, calls, run));
  const sent = run.statements.filter((one) => background.has(one) || isSentBy(calls, one));
  return tabulateCalls(calls, sent);
}

/** Undefined unless the problem is a violated invariant, and the statements show who wrote its rows. */
function withCulprits(problem: Problem, run: RunStatements): Problem | undefined {
  const { history, statements, violated } = run;
  const { kind, window } = problem;
  const reads = violated.find(({ name }) => name === kind)?.reads;
  const outcome = backgroundEntries<InvariantOutcome>(history, INVARIANTS).find(
    ({ value }) => value.name === kind,
  );
  const row = outcome?.value.broken?.rows[0];
  if (reads === undefined || row === undefined || window === undefined || window[1] !== outcome?.time)
    return undefined;
  const early = statements.filter(({ time }) => time <= window[1] + AFTERMATH_NS);
  const accesses = listAccesses(early, history, reads);
  const culprits = findCulprits(accesses, row, window);
  if (culprits === undefined) return undefined;

  const { writes, decisive, explanation, remark } = culprits;
  const known = writes.flatMap(({ statement }) => statement.operation ?? []);
  const isUnknown = known.length === 0 && writes.some(({ statement }) => statement.isGuess);
  const operations = isUnknown ? (problem.operations ?? []) : [...new Set(known)];
  const calls = callsAt(operations, history);
  const written = new Set(writes.map(({ statement }) => statement));
  const transactions = new Set(writes.flatMap(({ transaction }) => transaction));
  const touching = new Set(accesses.map(({ statement }) => statement));
  const isBackground = writes.some(({ sender }) => sender.call === undefined);
  const background = new Set(isBackground ? chooseBackground(problem, [], run) : []);
  const sent = early.filter((one) => transactions.has(one) || background.has(one) || isSentBy(calls, one));
  const weigh = (one: AttributedStatement): number =>
    [transactions.has(one), touching.has(one), wasBroken(one), written.has(one)].lastIndexOf(true);
  const { line } = decisive.statement;
  // The system under test has named this file, and reports get published.
  const isOwn = line !== undefined && SCRIPT.test(line.file) && !isAbsolute(fromHere(line.file));
  return {
    ...problem,
    explanation: problem.explanation.replace(SUSPECTS_ARE_GUESSED, (guess) =>
      isUnknown ? `${explanation} ${guess}` : explanation,
    ),
    ...(remark !== '' && { remark }),
    operations: calls.map(({ invoke }) => invoke.index),
    statements: tabulateCalls(calls, sent, weigh),
    ...(isOwn && { place: withoutPasswords(placeAt(line)) }),
  };
}

function isHttpWrite(statement: AttributedStatement): boolean {
  return findReading(statement).tables?.at(0)?.[0] === 'request';
}

function isSentBy(calls: readonly Call[], { operation }: AttributedStatement): boolean {
  return calls.some(({ invoke }) => invoke.index === operation);
}

function chooseCalls({ operations = [], culprit }: Problem, history: History): Call[] {
  const last = callsAt(operations, history).slice(-SHOWN.operations + (culprit === undefined ? 0 : 1));
  return callsAt(
    [...last.map(({ invoke }) => invoke.index), ...(culprit === undefined ? [] : [culprit])],
    history,
  );
}

/** From the first of the calls, or the start of the problem, to its end. Background work may outlast a call. */
function findSpan({ window }: Problem, calls: readonly Call[]): readonly [number, number] {
  const from = Math.min(window?.[0] ?? Infinity, ...calls.map(({ invoke }) => invoke.time));
  const ends = calls.map(({ invoke, completion = invoke }) => completion.time + AFTERMATH_NS);
  return [from - SLACK_NS, (window?.[1] ?? Math.max(...ends)) + SLACK_NS];
}

function chooseBackground(
  problem: Problem,
  calls: readonly Call[],
  { history, statements }: RunStatements,
): AttributedStatement[] {
  const [from, to] = findSpan(problem, calls);
  const serving = new Set(
    history.flatMap((entry) => (isClient(entry) && entry.node !== undefined ? roleOf(entry.node) : [])),
  );
  const isOtherWork = (one: AttributedStatement): boolean =>
    one.isGuess ? !serving.has(roleOf(one.from)) : one.operation === undefined;
  const all = statements.filter((one) => one.time <= to && (isHttpWrite(one) || isOtherWork(one)));
  const ofCalls = calls.flatMap((call) => [
    ...listValues(call),
    ...listScalars(call.completion?.value ?? null).map(([, scalar]) => scalar),
  ]);
  const recent = groupTransactions(all.filter(({ time }) => time >= from));
  const mentioning = (values: readonly string[]): AttributedStatement[][] =>
    recent.filter((own) => measureMentions(values, own.map(({ text }) => text).join('\n')) > 0);
  const choices = [mentioning(problem.clues ?? []), mentioning(ofCalls)];
  const chosen = (choices.find(({ length }) => length > 0) ?? []).slice(-SHOWN.background).flat();
  const writes = new Set(chosen.filter(isHttpWrite).map(({ to: mock, text }) => `${mock} ${text}`));
  const copies = all.filter((one) => writes.has(`${one.to} ${one.text}`)).slice(-SHOWN.background);
  return [...chosen, ...copies];
}
