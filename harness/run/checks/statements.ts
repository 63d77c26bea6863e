/**
 * Adds to a problem the statements of its operations, side by side, in the order in which the databases got them.
 *
 * A proxy sees connections and not requests, and the application may be in any language. So each transaction, or single
 * statement, goes to the operation that its instance was working on at that time, and whose values it mentions.
 */
import { createReadStream, existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { tryParseJson } from '../../base/attempt.ts';
import { getOrInsert } from '../../base/collections.ts';
import { isJsonObject, listScalars } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Problem } from '../../history/checker.ts';
import type { Cell, TableFigure } from '../../history/figure.ts';
import { type Call, type History, callsAt, pairCalls } from '../../history/operation.ts';
import { findFailedStart } from '../../history/external/startup.ts';
import { STATEMENTS_FILE, type SavedStatement, wasBroken } from '../../history/external/statement.ts';
import { callWords, keyText, nodeOf } from '../../history/words.ts';
import type { CheckResult } from '../../store/results.ts';

const SHOWN = { problems: 3, operations: 4, rows: 40, characters: 140 };
/** The proxies' clock and the history's are aligned to about a millisecond. */
const SLACK_NS = 2 * NANOS_PER_MS;
/** An instance may go on with an operation that its client has given up. */
const AFTERMATH_NS = 3000 * NANOS_PER_MS;

/** A statement with its time in the history. */
type Timed = SavedStatement & { readonly time: number };

export async function addStatements(
  checks: readonly CheckResult[],
  directory: string,
  { history, startedMs }: { readonly history: History; readonly startedMs?: number | undefined },
): Promise<readonly CheckResult[]> {
  const file = join(directory, STATEMENTS_FILE);
  if (startedMs === undefined || !existsSync(file)) return checks;
  const add = async (problem: Problem, position: number): Promise<Problem> =>
    position < SHOWN.problems
      ? withStatements(problem, readStatements(file), { history, startedMs })
      : problem;
  return Promise.all(
    checks.map(async (check) =>
      check.valid === false ? { ...check, problems: await Promise.all(check.problems.map(add)) } : check,
    ),
  );
}

export async function withStatements(
  problem: Problem,
  all: Iterable<SavedStatement> | AsyncIterable<SavedStatement>,
  { history, startedMs }: { readonly history: History; readonly startedMs: number },
): Promise<Problem> {
  const isStart = findFailedStart(history) !== undefined;
  const calls = chooseCalls(problem, history);
  if (!isStart && calls.length === 0) return problem;
  const found: Timed[] = [];
  for await (const statement of all) {
    const time = Math.round((statement.atMs - startedMs) * NANOS_PER_MS);
    const mayHaveSent = (call: Call): boolean => nodeOf(call) === statement.from && isAtWork(call, time);
    if (isStart || calls.some(mayHaveSent)) found.push({ ...statement, time });
  }
  found.sort((a, b) => a.time - b.time);
  const statements = isStart ? tabulateStart(found) : compare(calls, found, history);
  return statements.rows.length === 0 ? problem : { ...problem, statements };
}

/** A start has no operations, so each instance gets a column. A retry loop must not push out the race before it. */
function tabulateStart(sent: readonly Timed[]): TableFigure {
  const repeats = Map.groupBy(sent, ({ from, text, outcome }) => `${from}\n${text}\n${outcome}`);
  const firsts = sent.length <= SHOWN.rows ? sent : [...repeats.values()].map(([first]) => first);
  const shown = firsts.toSpliced(SHOWN.rows / 2, Math.max(0, firsts.length - SHOWN.rows));
  const instances = [...new Set(shown.map(({ from }) => from))].sort();
  const part =
    shown.length < sent.length ? ` (${shown.length} of ${sent.length}; see ${STATEMENTS_FILE})` : '';
  return {
    shape: 'table',
    title: `The statements of the start, in the order in which the database got them${part}`,
    columns: ['time', ...instances],
    rows: shown.map((one) => [
      { at: one.time },
      ...instances.map((from) => (from === one.from ? toCell(one) : '')),
    ]),
  };
}

function chooseCalls({ operations = [], culprit }: Problem, history: History): Call[] {
  const last = callsAt(operations, history).slice(-SHOWN.operations + (culprit === undefined ? 0 : 1));
  return callsAt(
    [...last.map(({ invoke }) => invoke.index), ...(culprit === undefined ? [] : [culprit])],
    history,
  );
}

function isAtWork({ invoke, completion }: Call, time: number): boolean {
  const end =
    completion === undefined
      ? Infinity
      : completion.time + (completion.type === 'info' ? AFTERMATH_NS : SLACK_NS);
  return invoke.time - SLACK_NS <= time && time <= end;
}

/** The file may be large. */
async function* readStatements(file: string): AsyncIterable<SavedStatement> {
  for await (const line of createInterface({ input: createReadStream(file) })) {
    const parsed = tryParseJson(line);
    if (isJsonObject(parsed) && typeof parsed['text'] === 'string') yield parsed as unknown as SavedStatement;
  }
}

function groupTransactions(statements: readonly Timed[]): Timed[][] {
  const transactions: Timed[][] = [];
  const open = new Map<string, Timed[]>();
  for (const statement of statements) {
    const connection = `${statement.to} ${statement.connection}`;
    const begun = statement.continues ? open.get(connection) : undefined;
    if (begun === undefined) open.set(connection, transactions[transactions.push([statement]) - 1]);
    else begun.push(statement);
  }
  return transactions;
}

/** How many characters of the call's values the text mentions as whole words. A long id outweighs a small number. */
function measureMentions({ invoke: { key, value } }: Call, text: string): number {
  const values = [
    ...(key === undefined ? [] : [keyText(key)]),
    ...listScalars(value).map(([, scalar]) => scalar),
  ];
  const mentions = (word: string): boolean =>
    new RegExp(
      `(?<![\\w$])${word.replaceAll(/\W/g, (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`)}(?!\\w)`,
    ).test(text);
  return values.reduce((sum, word) => sum + (word !== '' && mentions(word) ? word.length : 0), 0);
}

function compare(shown: readonly Call[], statements: readonly Timed[], history: History): TableFigure {
  const [from, to] = [statements.at(0)?.time ?? 0, statements.at(-1)?.time ?? 0];
  const rivals = pairCalls(history).filter(
    (call) => call.invoke.time <= to + SLACK_NS && isAtWork(call, Math.max(from, call.invoke.time)),
  );
  /** By the index of the invocation: its transactions so far. */
  const taken = new Map<number, { text: string; end: number }[]>();
  const rows = new Map<Timed, Cell[]>();
  for (const transaction of groupTransactions(statements)) {
    const text = transaction.map((statement) => statement.text).join('\n');
    const candidates = rivals
      .filter(
        (call) =>
          nodeOf(call) === transaction[0].from && transaction.every(({ time }) => isAtWork(call, time)),
      )
      .map((call) => ({
        index: call.invoke.index,
        score: measureMentions(call, text),
        // A request rarely has two transactions at once, or sends the same one twice.
        isBusy: (taken.get(call.invoke.index) ?? []).some(
          (own) => own.text === text || own.end > transaction[0].time,
        ),
      }))
      .sort((a, b) => b.score - a.score || Number(a.isBusy) - Number(b.isBusy));
    const best = candidates.at(0);
    if (best === undefined || (best.score === 0 && candidates.length > 1)) continue;
    getOrInsert(taken, best.index, () => []).push({ text, end: transaction[transaction.length - 1].time });
    if (!shown.some(({ invoke }) => invoke.index === best.index)) continue;
    for (const statement of transaction)
      rows.set(
        statement,
        shown.map(({ invoke }) => (invoke.index === best.index ? toCell(statement) : '')),
      );
  }
  return {
    shape: 'table',
    title:
      'Their statements, in the order in which the database got them (matched by instance, time and values)',
    columns: ['time', ...shown.map((call) => `${callWords(call)} on ${nodeOf(call) ?? '?'}`)],
    // Simultaneous statements keep the order in which they were recorded.
    rows: statements
      .filter((statement) => rows.has(statement))
      .slice(-SHOWN.rows)
      .map((statement) => [{ at: statement.time }, ...(rows.get(statement) ?? [])]),
  };
}

function toCell(statement: Timed): Cell {
  const { text, outcome, fault } = statement;
  // The values of a statement stand at its end, and matter more than the middle.
  const half = SHOWN.characters / 2;
  const short = text.length > SHOWN.characters ? `${text.slice(0, half)} … ${text.slice(-half)}` : text;
  const words = `${short} → ${outcome.slice(0, half)}${fault === '' ? '' : ` (${fault})`}`;
  return wasBroken(statement) ? { wrong: words } : words;
}
