/**
 * Finds the operation behind each statement. Node instances are traced, so their statements name it (external/origins).
 *
 * For other programs and older runs there is only the proxy, which sees connections and not requests. A transaction
 * belongs to one request. So each transaction, or single statement, goes to the operation that its instance was working
 * on at that time, and among several to the one whose values it mentions. That is a guess, unless nothing else was
 * going on in the instance.
 */
import { getOrInsert } from '../../../base/collections.ts';
import { listScalars } from '../../../base/json.ts';
import { NANOS_PER_MS } from '../../../base/time.ts';
import type { SavedStatement } from '../../../history/external/statement.ts';
import { type Call, type History, pairCalls } from '../../../history/operation.ts';
import { keyText, nodeOf } from '../../../history/words.ts';

/** The proxies' clock and the history's are aligned to about a millisecond. */
export const SLACK_NS = 2 * NANOS_PER_MS;
/** An instance may go on with an operation that its client has given up. */
export const AFTERMATH_NS = 3000 * NANOS_PER_MS;

export interface AttributedStatement extends Omit<SavedStatement, 'operation'> {
  /** Nanoseconds in the history. */
  readonly time: number;
  /** The index of the invocation. Undefined for other work, and with `isGuess` also if nothing tells. */
  readonly operation: number | undefined;
  readonly isGuess: boolean;
}

type Draft = { -readonly [Field in keyof AttributedStatement]: AttributedStatement[Field] };

/** A call that an instance is working on, and the transactions that it has got so far. */
interface Candidate {
  readonly call: Call;
  readonly values: readonly string[];
  readonly texts: Set<string>;
  busyUntil: number;
}

/** Returns the statements in order of time. Simultaneous ones keep their order. */
export function attributeStatements(
  statements: Iterable<SavedStatement>,
  { history, startedMs }: { readonly history: History; readonly startedMs: number },
): AttributedStatement[] {
  const all = Array.from(statements, (statement): Draft => ({
    ...statement,
    time: Math.round((statement.atMs - startedMs) * NANOS_PER_MS),
    operation: statement.operation ?? undefined,
    isGuess: statement.operation === undefined,
  })).sort((a, b) => a.time - b.time);
  const calls = Map.groupBy(pairCalls(history), nodeOf);
  for (const [instance, own] of Map.groupBy(all, ({ from }) => from))
    if (own.some(({ isGuess }) => isGuess)) guessOperations(own, calls.get(instance) ?? []);
  return all;
}

/** The statements of one instance, and its calls, both in order of time. */
function guessOperations(statements: readonly Draft[], calls: readonly Call[]): void {
  const unrivalled: Draft[] = [];
  let atWork: Candidate[] = [];
  let next = 0;
  let hasBackgroundWork = false;
  for (const transaction of groupTransactions(statements)) {
    const [start, end] = [transaction[0].time, transaction[transaction.length - 1].time];
    for (; next < calls.length && calls[next].invoke.time - SLACK_NS <= start; next++)
      atWork.push({ call: calls[next], values: listValues(calls[next]), texts: new Set(), busyUntil: 0 });
    atWork = atWork.filter(({ call }) => isAtWork(call, start));
    const candidates = atWork.filter(({ call }) => isAtWork(call, end));
    const traced = transaction.find(({ isGuess }) => !isGuess);
    const operation = traced === undefined ? chooseCandidate(transaction, candidates) : traced.operation;
    // What comes before the first call is the start.
    hasBackgroundWork ||=
      next > 0 && (traced === undefined ? candidates.length === 0 : operation === undefined);
    for (const statement of transaction.filter(({ isGuess }) => isGuess)) {
      statement.operation = operation;
      if (traced === undefined && candidates.length === 1) unrivalled.push(statement);
    }
  }
  // With that many calls at work, background work would not have shown.
  const wasOftenAlone = unrivalled.length * 2 > statements.filter(({ time }) => time >= 0).length;
  if (!hasBackgroundWork && wasOftenAlone) for (const statement of unrivalled) statement.isGuess = false;
}

function chooseCandidate(
  transaction: readonly Draft[],
  candidates: readonly Candidate[],
): number | undefined {
  const text = transaction.map((statement) => statement.text).join('\n');
  const best = candidates
    .map((candidate) => ({
      candidate,
      score: measureMentions(candidate.values, text),
      // A request rarely has two transactions at once, or sends the same one twice.
      isBusy: candidate.texts.has(text) || candidate.busyUntil > transaction[0].time,
    }))
    .sort((a, b) => b.score - a.score || Number(a.isBusy) - Number(b.isBusy))
    .at(0);
  if (best === undefined || (best.score === 0 && candidates.length > 1)) return undefined;
  best.candidate.texts.add(text);
  best.candidate.busyUntil = Math.max(best.candidate.busyUntil, transaction[transaction.length - 1].time);
  return best.candidate.call.invoke.index;
}

export function isAtWork({ invoke, completion }: Call, time: number): boolean {
  const end =
    completion === undefined
      ? Infinity
      : completion.time + (completion.type === 'info' ? AFTERMATH_NS : SLACK_NS);
  return invoke.time - SLACK_NS <= time && time <= end;
}

/** In order of their first statements. A statement outside a transaction is one by itself. */
export function groupTransactions<One extends Pick<SavedStatement, 'to' | 'connection' | 'continues'>>(
  statements: readonly One[],
): One[][] {
  const transactions: One[][] = [];
  const open = new Map<string, One[]>();
  for (const statement of statements) {
    const connection = `${statement.to} ${statement.connection}`;
    if (!statement.continues) open.delete(connection);
    getOrInsert(open, connection, () => transactions[transactions.push([]) - 1]).push(statement);
  }
  return transactions;
}

export function listValues({ invoke: { key, value } }: Call): string[] {
  return [...(key === undefined ? [] : [keyText(key)]), ...listScalars(value).map(([, scalar]) => scalar)];
}

/** How many characters of the values the text mentions as whole words. A long id outweighs a small number. */
export function measureMentions(values: readonly string[], text: string): number {
  const mentions = (word: string): boolean => {
    for (let at = text.indexOf(word); at >= 0; at = text.indexOf(word, at + 1))
      if (!/[\w$]/.test(text.charAt(at - 1)) && !/\w/.test(text.charAt(at + word.length))) return true;
    return false;
  };
  return values.reduce((sum, word) => sum + (word !== '' && mentions(word) ? word.length : 0), 0);
}
