/**
 * Adds to a problem the statements of its operations, side by side, in the order in which the databases got them.
 *
 * A proxy sees connections and not requests, and the application may be in any language. So each transaction, or single
 * statement, goes to the operation that its instance was working on at that time, and whose values it mentions.
 *
 * A worker has no operations. Its transactions get a column of their own if they mention the problem's values, and so
 * do other writes to HTTP services. Such a write comes with its earlier copies, because a retry often is the bug.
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
import { type Call, type History, callsAt, isClient, pairCalls } from '../../history/operation.ts';
import { roleOf } from '../../history/external/background.ts';
import { findFailedStart } from '../../history/external/startup.ts';
import {
  STATEMENTS_FILE,
  type SavedStatement,
  isHttpWrite,
  wasBroken,
} from '../../history/external/statement.ts';
import { callWords, keyText, nodeOf } from '../../history/words.ts';
import type { CheckResult } from '../../store/results.ts';

const SHOWN = { problems: 3, operations: 4, rows: 40, background: 8, characters: 140 };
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
  if (!isStart && calls.length === 0 && problem.window === undefined) return problem;
  const [from, to] = findSpan(problem, calls);
  const serving = new Set(
    history.flatMap((entry) => (isClient(entry) && entry.node !== undefined ? roleOf(entry.node) : [])),
  );
  const found: Timed[] = [];
  const others: Timed[] = [];
  for await (const statement of all) {
    const time = Math.round((statement.atMs - startedMs) * NANOS_PER_MS);
    const mayHaveSent = (call: Call): boolean => nodeOf(call) === statement.from && isAtWork(call, time);
    const timed = { ...statement, time };
    if (isStart || calls.some(mayHaveSent)) found.push(timed);
    if (time <= to && (isHttpWrite(statement) || (time >= from && !serving.has(roleOf(statement.from)))))
      others.push(timed);
  }
  for (const list of [found, others]) list.sort((a, b) => a.time - b.time);
  const statements = isStart
    ? tabulateStart(found)
    : compare(calls, assign(calls, found, history), chooseBackground(problem, calls, others, from));
  return statements.rows.length === 0 ? problem : { ...problem, statements };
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
  all: readonly Timed[],
  from: number,
): Timed[] {
  const ofCalls = calls.flatMap((call) => [
    ...listValues(call),
    ...listScalars(call.completion?.value ?? null).map(([, scalar]) => scalar),
  ]);
  const recent = groupTransactions(all.filter(({ time }) => time >= from));
  const mentioning = (values: readonly string[]): Timed[][] =>
    recent.filter((own) => measureMentions(values, own.map(({ text }) => text).join('\n')) > 0);
  const choices = [mentioning(problem.clues ?? []), mentioning(ofCalls)];
  const chosen = (choices.find(({ length }) => length > 0) ?? []).slice(-SHOWN.background).flat();
  const writes = new Set(chosen.filter(isHttpWrite).map(({ to, text }) => `${to} ${text}`));
  const copies = all.filter(({ to, text }) => writes.has(`${to} ${text}`)).slice(-SHOWN.background);
  return [...new Set([...chosen, ...copies])];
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

function listValues({ invoke: { key, value } }: Call): string[] {
  return [...(key === undefined ? [] : [keyText(key)]), ...listScalars(value).map(([, scalar]) => scalar)];
}

/** How many characters of the values the text mentions as whole words. A long id outweighs a small number. */
function measureMentions(values: readonly string[], text: string): number {
  const mentions = (word: string): boolean =>
    new RegExp(
      `(?<![\\w$])${word.replaceAll(/\W/g, (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`)}(?!\\w)`,
    ).test(text);
  return values.reduce((sum, word) => sum + (word !== '' && mentions(word) ? word.length : 0), 0);
}

/** The statements of the shown calls, each with the position of its call. */
function assign(shown: readonly Call[], statements: readonly Timed[], history: History): Map<Timed, number> {
  const [from, to] = [statements.at(0)?.time ?? 0, statements.at(-1)?.time ?? 0];
  const rivals = pairCalls(history).filter(
    (call) => call.invoke.time <= to + SLACK_NS && isAtWork(call, Math.max(from, call.invoke.time)),
  );
  /** By the index of the invocation: its transactions so far. */
  const taken = new Map<number, { text: string; end: number }[]>();
  const rows = new Map<Timed, number>();
  for (const transaction of groupTransactions(statements)) {
    const text = transaction.map((statement) => statement.text).join('\n');
    const candidates = rivals
      .filter(
        (call) =>
          nodeOf(call) === transaction[0].from && transaction.every(({ time }) => isAtWork(call, time)),
      )
      .map((call) => ({
        index: call.invoke.index,
        score: measureMentions(listValues(call), text),
        // A request rarely has two transactions at once, or sends the same one twice.
        isBusy: (taken.get(call.invoke.index) ?? []).some(
          (own) => own.text === text || own.end > transaction[0].time,
        ),
      }))
      .sort((a, b) => b.score - a.score || Number(a.isBusy) - Number(b.isBusy));
    const best = candidates.at(0);
    if (best === undefined || (best.score === 0 && candidates.length > 1)) continue;
    getOrInsert(taken, best.index, () => []).push({ text, end: transaction[transaction.length - 1].time });
    const column = shown.findIndex(({ invoke }) => invoke.index === best.index);
    if (column >= 0) for (const statement of transaction) rows.set(statement, column);
  }
  // Simultaneous statements keep the order in which they were recorded.
  return new Map(statements.flatMap((one) => (rows.has(one) ? [[one, rows.get(one) as number]] : [])));
}

function compare(
  shown: readonly Call[],
  assigned: ReadonlyMap<Timed, number>,
  background: readonly Timed[],
): TableFigure {
  const others = background.filter((statement) => !assigned.has(statement));
  const senders = [...new Set(others.map(({ from }) => from))].sort();
  const columns = [
    ...shown.map((call) => `${callWords(call)} on ${nodeOf(call) ?? '?'}`),
    ...senders.map((node) => `other work on ${node}`),
  ];
  return {
    shape: 'table',
    title:
      'Their statements, in the order in which the database got them (matched by instance, time and values)',
    columns: ['time', ...columns],
    rows: [...assigned.keys(), ...others]
      .sort((a, b) => a.time - b.time)
      .slice(-SHOWN.rows)
      .map((statement) => {
        const own = assigned.get(statement) ?? shown.length + senders.indexOf(statement.from);
        return [{ at: statement.time }, ...columns.map((_, at) => (at === own ? toCell(statement) : ''))];
      }),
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
