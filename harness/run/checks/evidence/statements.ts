/**
 * Adds database statements to the problems that checkers have found in a run of an application. Checkers see only the
 * history of client operations. A proxy has saved every statement in the run's directory, so after the checks, run.ts
 * calls `addStatements` to give each problem a table (table.ts) of the statements that its operations sent.
 *
 * For a violated invariant, the checker could only guess the operations, so they are found first (culprits.ts).
 *
 * *Background work*, such as a queue worker's, belongs to no operation. Its transactions are shown if they mention the
 * problem's values, and so are writes to HTTP services. An HTTP write comes with its earlier copies, because a retry is
 * often the bug.
 */
import { createReadStream, existsSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { createInterface } from 'node:readline';
import { tryParseJson } from '../../../base/attempt.ts';
import { isJsonObject } from '../../../base/json.ts';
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
  LATE_WORK_NS,
  type AttributedStatement,
  CLOCK_SLACK_NS,
  attributeStatements,
  groupTransactions,
  listCallInputs,
  listCallResults,
  measureMentions,
} from './attribute.ts';
import { type Culprits, findCulprits } from './culprits.ts';
import { describeResends } from './resends.ts';
import { tabulateCalls, tabulateStart } from './table.ts';
import { type Access, listAccesses } from './writes.ts';

// These limits keep a report readable, and bound the work for a check with thousands of problems.
const PROBLEMS_PER_CHECK_MAX = 3;
const CALLS_MAX = 4;
const BACKGROUND_TRANSACTIONS_MAX = 8;
const HTTP_COPIES_MAX = 8;

export interface RunStatements {
  readonly history: History;
  /** All statements of the run, in order of time. */
  readonly statements: readonly AttributedStatement[];
  /** The invariants that were violated, each with the tables that it reads. */
  readonly violated: readonly ViolatedInvariant[];
}

/**
 * Returns the checks with statements added to the first problems of each failed check. The checks stay as they are if
 * the run has no statements, or never began.
 */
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

/** Reads the statements of a stored run, and returns their reads and writes of all tables. */
export async function readAccesses(directory: string, { history, results }: RunRecord): Promise<Access[]> {
  const saved = await readJsonLines<SavedStatement>(join(directory, STATEMENTS_FILE), 'text');
  return listAccesses(attributeStatements(saved, { history, startedMs: results.startedMs ?? 0 }), history);
}

/**
 * Streams a file with one JSON object per line. Skips each line that lacks a string in `requiredField`, such as a last
 * line that was only partly written. A missing file counts as empty.
 */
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

/** Builds the table for the operations that the checker has named, with the related background work. */
function tabulateProblem(problem: Problem, run: RunStatements): NonNullable<Problem['statements']> {
  if (findFailedStart(run.history) !== undefined) return tabulateStart(run.statements);
  const calls = chooseCalls(problem, run.history);
  const background = new Set(chooseBackgroundStatements(problem, calls, run));
  const relevant = run.statements.filter(
    (statement) => background.has(statement) || isSentBy(calls, statement),
  );
  return tabulateCalls(calls, relevant);
}

/** The writes that are blamed for a violated invariant, with the data in which they were found. */
interface InvariantEvidence {
  readonly culprits: Culprits;
  /** The run's statements until shortly after the violation. */
  readonly statements: readonly AttributedStatement[];
  /** What those statements did to the tables that the invariant reads. */
  readonly accesses: readonly Access[];
}

/** Undefined unless the problem is a violated invariant, and the statements show who wrote the offending row. */
function findInvariantEvidence({ kind, window }: Problem, run: RunStatements): InvariantEvidence | undefined {
  // The kind of such a problem is the invariant's name.
  const tablesRead = run.violated.find(({ name }) => name === kind)?.reads;
  const outcome = backgroundEntries<InvariantOutcome>(run.history, INVARIANTS).find(
    ({ value }) => value.name === kind,
  );
  if (tablesRead === undefined || outcome === undefined || window === undefined) return undefined;
  const offendingRow = outcome.value.broken?.rows[0];
  const [, violatedNs] = window;
  // The row belongs to this problem only if the problem's window ends at the moment at which the row was seen.
  if (offendingRow === undefined || violatedNs !== outcome.time) return undefined;
  const statements = run.statements.filter(({ time }) => time <= violatedNs + LATE_WORK_NS);
  const accesses = listAccesses(statements, run.history, tablesRead);
  const culprits = findCulprits(accesses, offendingRow, window);
  return culprits && { culprits, statements, accesses };
}

/** Replaces the checker's guess at who broke an invariant with the writers that the statements show, if they do. */
function withCulprits(problem: Problem, run: RunStatements): Problem | undefined {
  const evidence = findInvariantEvidence(problem, run);
  if (evidence === undefined) return undefined;
  const { writes, decisive, explanation, remark } = evidence.culprits;

  const writerOperations = writes.flatMap(({ statement }) => statement.operation ?? []);
  // If no write could be assigned to an operation, the checker's guess is still the best that there is.
  const keepsGuess = writerOperations.length === 0 && writes.some(({ statement }) => statement.isGuess);
  const operations = keepsGuess ? (problem.operations ?? []) : [...new Set(writerOperations)];
  const calls = callsAt(operations, run.history);
  const hasBackgroundWriter = writes.some(({ sender }) => sender.call === undefined);
  const background = hasBackgroundWriter ? chooseBackgroundStatements(problem, [], run) : [];

  // The system under test has named this file, and reports get published. So only a script below the working directory
  // is quoted.
  const { line } = decisive.statement;
  const mayQuoteLine = line !== undefined && SCRIPT.test(line.file) && !isAbsolute(fromHere(line.file));
  return {
    ...problem,
    explanation: problem.explanation.replace(SUSPECTS_ARE_GUESSED, (guessSentence) =>
      keepsGuess ? `${explanation} ${guessSentence}` : explanation,
    ),
    ...(remark !== '' && { remark }),
    operations: calls.map(({ invoke }) => invoke.index),
    statements: tabulateCulprits(evidence, calls, new Set(background)),
    ...(mayQuoteLine && { place: withoutPasswords(placeAt(line)) }),
  };
}

/** Which statements stay in a table of culprits that is too long. A higher number is more important. */
const IMPORTANCE = {
  blamedWrite: 4,
  brokenByFault: 3,
  usesInvariantTable: 2,
  inBlamedTransaction: 1,
  other: 0,
};

/** Builds a table of the blamed transactions, all statements of `calls`, and the `background` statements. */
function tabulateCulprits(
  { culprits, statements, accesses }: InvariantEvidence,
  calls: readonly Call[],
  background: ReadonlySet<AttributedStatement>,
): NonNullable<Problem['statements']> {
  const blamedWrites = new Set(culprits.writes.map(({ statement }) => statement));
  const inBlamedTransactions = new Set(culprits.writes.flatMap(({ transaction }) => transaction));
  const usingInvariantTables = new Set(accesses.map(({ statement }) => statement));
  const relevant = statements.filter(
    (statement) =>
      inBlamedTransactions.has(statement) || background.has(statement) || isSentBy(calls, statement),
  );
  return tabulateCalls(calls, relevant, (statement) => {
    if (blamedWrites.has(statement)) return IMPORTANCE.blamedWrite;
    if (wasBroken(statement)) return IMPORTANCE.brokenByFault;
    if (usingInvariantTables.has(statement)) return IMPORTANCE.usesInvariantTable;
    return inBlamedTransactions.has(statement) ? IMPORTANCE.inBlamedTransaction : IMPORTANCE.other;
  });
}

function isHttpWrite(statement: AttributedStatement): boolean {
  const [action] = findReading(statement).tables?.at(0) ?? [];
  return action === 'request';
}

function isSentBy(calls: readonly Call[], { operation }: AttributedStatement): boolean {
  return calls.some(({ invoke }) => invoke.index === operation);
}

/** Returns at most `CALLS_MAX` calls: the problem's culprit, and the last of its other operations. */
function chooseCalls({ operations = [], culprit }: Problem, history: History): Call[] {
  const culpritIndices = culprit === undefined ? [] : [culprit];
  const lastCalls = callsAt(operations, history).slice(-(CALLS_MAX - culpritIndices.length));
  return callsAt([...lastCalls.map(({ invoke }) => invoke.index), ...culpritIndices], history);
}

/**
 * Returns the period in which background work may have caused the problem. It begins with the problem's window or with
 * the first call. It ends with the window, or else a while after the last call, since background work may outlast it.
 */
function findRelevantPeriod({ window }: Problem, calls: readonly Call[]): { fromNs: number; toNs: number } {
  const [windowStartNs = Infinity, windowEndNs] = window ?? [];
  const startNs = Math.min(windowStartNs, ...calls.map(({ invoke }) => invoke.time));
  const callEndsNs = calls.map(({ invoke, completion = invoke }) => completion.time + LATE_WORK_NS);
  const endNs = windowEndNs ?? Math.max(...callEndsNs);
  return { fromNs: startNs - CLOCK_SLACK_NS, toNs: endNs + CLOCK_SLACK_NS };
}

/**
 * Returns the background transactions and HTTP writes that mention the problem's clues (values such as the id of a
 * wrong row), or else the values of the calls. Earlier copies of those HTTP writes are included.
 */
function chooseBackgroundStatements(
  problem: Problem,
  calls: readonly Call[],
  { history, statements }: RunStatements,
): AttributedStatement[] {
  const { fromNs, toNs } = findRelevantPeriod(problem, calls);
  const rolesWithClients = new Set(
    history.flatMap((entry) => (isClient(entry) && entry.node !== undefined ? roleOf(entry.node) : [])),
  );
  // Without a trace, a statement is known to be background work only if its instance's role serves no clients.
  const isBackground = ({ isGuess, from, operation }: AttributedStatement): boolean =>
    isGuess ? !rolesWithClients.has(roleOf(from)) : operation === undefined;
  const candidates = statements.filter(
    (statement) => statement.time <= toNs && (isHttpWrite(statement) || isBackground(statement)),
  );

  const transactions = groupTransactions(candidates.filter(({ time }) => time >= fromNs));
  const listMentioning = (values: readonly string[]): AttributedStatement[][] =>
    transactions.filter(
      (transaction) => measureMentions(values, transaction.map(({ text }) => text).join('\n')) > 0,
    );
  const withClues = listMentioning(problem.clues ?? []);
  const callValues = calls.flatMap((call) => [...listCallInputs(call), ...listCallResults(call)]);
  const related = withClues.length > 0 ? withClues : listMentioning(callValues);
  const chosen = related.slice(-BACKGROUND_TRANSACTIONS_MAX).flat();

  const requestKey = ({ to, text }: AttributedStatement): string => `${to} ${text}`;
  const chosenRequests = new Set(chosen.filter(isHttpWrite).map(requestKey));
  const copies = candidates.filter((statement) => chosenRequests.has(requestKey(statement)));
  return [...chosen, ...copies.slice(-HTTP_COPIES_MAX)];
}
