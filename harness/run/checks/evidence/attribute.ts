/**
 * Finds the client operation behind each statement that an application's instance has sent to a database.
 *
 * Instances that run on Node.js are traced, so their statements already name the operation (external/origins). For
 * other programs, only the proxy in front of the database has seen the statements, and it sees connections and not
 * requests. Then each transaction, or single statement, is assigned to an operation that its instance was working on at
 * that time. Among several, it goes to the operation whose values it mentions: while `buy 17` and `buy 42` are both
 * open, `UPDATE stock … WHERE id = 42` goes to `buy 42`. Such an assignment is marked as a guess, unless nothing else
 * was going on in the instance.
 */
import { NANOS_PER_MS } from '../../../base/time.ts';
import type { SavedStatement } from '../../../history/external/statement.ts';
import { type Call, type History, pairCalls } from '../../../history/operation.ts';
import { nodeOf } from '../../../history/words.ts';
import { listCallInputs, measureMentions } from './mentions.ts';

/** The tolerance in comparing a statement's time with the history's. The two clocks agree to about a millisecond. */
export const CLOCK_SLACK_NS = 2 * NANOS_PER_MS;
/**
 * How long an instance is assumed to go on with an operation after its client has stopped waiting. A longer time would
 * catch more late statements, but give more statements a wrong candidate.
 */
export const LATE_WORK_NS = 3000 * NANOS_PER_MS;

export interface AttributedStatement extends Omit<SavedStatement, 'operation'> {
  /** When the statement reached the database, in nanoseconds since the start of the test. */
  readonly time: number;
  /**
   * The history index of the operation's invocation. Undefined for background work, such as a worker's. If `isGuess` is
   * true, undefined may also mean that the operation is unknown.
   */
  readonly operation: number | undefined;
  /** Whether `operation` was inferred from times and values, and so may be wrong. */
  readonly isGuess: boolean;
}

type MutableStatement = { -readonly [Field in keyof AttributedStatement]: AttributedStatement[Field] };

interface Candidate {
  readonly call: Call;
  readonly values: readonly string[];
  /** The text of each transaction that has been assigned to the call so far. */
  readonly transactionTexts: Set<string>;
  /** When the last of those transactions ended. */
  busyUntilNs: number;
}

/** Returns the statements with their operations, in order of time. `startedMs` is the wall time of the start. */
export function attributeStatements(
  saved: Iterable<SavedStatement>,
  { history, startedMs }: { readonly history: History; readonly startedMs: number },
): AttributedStatement[] {
  const statements = Array.from(saved, (statement): MutableStatement => ({
    ...statement,
    time: Math.round((statement.atMs - startedMs) * NANOS_PER_MS),
    // A saved `operation` is null for traced background work, and absent if the statement was not traced. So at first,
    // `isGuess` is true for exactly the untraced statements.
    operation: statement.operation ?? undefined,
    isGuess: statement.operation === undefined,
  })).sort((a, b) => a.time - b.time);
  const callsByInstance = Map.groupBy(pairCalls(history), nodeOf);
  for (const [instance, instanceStatements] of Map.groupBy(statements, ({ from }) => from))
    if (instanceStatements.some(({ isGuess }) => isGuess))
      guessOperations(instanceStatements, callsByInstance.get(instance) ?? []);
  return statements;
}

/** Sets `operation` on the untraced statements of one instance. Both lists must be in order of time. */
function guessOperations(statements: readonly MutableStatement[], calls: readonly Call[]): void {
  const openCalls = new OpenCalls(calls);
  const withSingleCandidate: MutableStatement[] = [];
  let hasBackgroundWork = false;
  for (const transaction of groupTransactions(statements)) {
    const candidates = openCalls.advanceTo(transaction[0].time, transaction[transaction.length - 1].time);
    const traced = transaction.find(({ isGuess }) => !isGuess);
    let isBackgroundWork: boolean;
    if (traced === undefined) {
      const operation = assignToCandidate(transaction, candidates);
      for (const statement of transaction) statement.operation = operation;
      if (candidates.length === 1) for (const statement of transaction) withSingleCandidate.push(statement);
      isBackgroundWork = candidates.length === 0;
    } else {
      // A transaction belongs to one request, so one traced statement decides for the whole transaction.
      for (const statement of transaction) if (statement.isGuess) statement.operation = traced.operation;
      isBackgroundWork = traced.operation === undefined;
    }
    // Statements before the first call belong to the instance's start, and are not a sign of background work.
    if (isBackgroundWork && openCalls.hasAnyBegun) hasBackgroundWork = true;
  }

  // If only one call was open, the statement is certain to be that call's, unless the instance also does background
  // work. But background work shows only in a statement that comes while no call is open. A busy instance has no such
  // moments, so the conclusion is drawn only if most statements came while a single call was open.
  const statementsDuringTest = statements.filter(({ time }) => time >= 0).length;
  const wasLightlyLoaded = withSingleCandidate.length > statementsDuringTest / 2;
  if (!hasBackgroundWork && wasLightlyLoaded)
    for (const statement of withSingleCandidate) statement.isGuess = false;
}

/** Walks through the calls of one instance in order of time, and keeps those that the instance is working on. */
class OpenCalls {
  readonly #calls: readonly Call[];
  #begunCount = 0;
  #open: Candidate[] = [];

  constructor(calls: readonly Call[]) {
    this.#calls = calls;
  }

  get hasAnyBegun(): boolean {
    return this.#begunCount > 0;
  }

  /** Returns the calls that are open during this whole period. `startNs` must not decrease from one use to the next. */
  advanceTo(startNs: number, endNs: number): Candidate[] {
    for (; this.#begunCount < this.#calls.length; this.#begunCount++) {
      const call = this.#calls[this.#begunCount];
      if (!hasBegun(call, startNs)) break;
      this.#open.push({ call, values: listCallInputs(call), transactionTexts: new Set(), busyUntilNs: 0 });
    }
    this.#open = this.#open.filter(({ call }) => isAtWork(call, startNs));
    return this.#open.filter(({ call }) => isAtWork(call, endNs));
  }
}

function hasBegun({ invoke }: Call, timeNs: number): boolean {
  return invoke.time - CLOCK_SLACK_NS <= timeNs;
}

/**
 * Assigns the transaction to the candidate whose values it mentions most, and returns that call's invocation index.
 * Undefined if there is no candidate, or if there are several and the transaction mentions none of them.
 */
function assignToCandidate(
  transaction: readonly MutableStatement[],
  candidates: readonly Candidate[],
): number | undefined {
  const text = transaction.map((statement) => statement.text).join('\n');
  const best = candidates
    .map((candidate) => ({
      candidate,
      score: measureMentions(candidate.values, text),
      // This breaks ties: a request rarely has two transactions at once, or sends the same transaction twice.
      isBusy: candidate.transactionTexts.has(text) || candidate.busyUntilNs > transaction[0].time,
    }))
    .sort((a, b) => b.score - a.score || Number(a.isBusy) - Number(b.isBusy))
    .at(0);
  if (best === undefined) return undefined;
  if (best.score === 0 && candidates.length > 1) return undefined;
  const { candidate } = best;
  candidate.transactionTexts.add(text);
  candidate.busyUntilNs = Math.max(candidate.busyUntilNs, transaction[transaction.length - 1].time);
  return candidate.call.invoke.index;
}

/** Whether the call's instance may have been working on the call at this time. */
function isAtWork(call: Call, timeNs: number): boolean {
  const { completion } = call;
  if (!hasBegun(call, timeNs)) return false;
  if (completion === undefined) return true;
  // The type `info` means that the client got no definite response, for example after a timeout.
  return timeNs <= completion.time + (completion.type === 'info' ? LATE_WORK_NS : CLOCK_SLACK_NS);
}

export function connectionKey({ to, connection }: Pick<SavedStatement, 'to' | 'connection'>): string {
  return `${to} ${connection}`;
}

/** Groups statements into transactions, in their order. A statement outside any transaction forms a group by itself. */
export function groupTransactions<Statement extends Pick<SavedStatement, 'to' | 'connection' | 'continues'>>(
  statements: readonly Statement[],
): Statement[][] {
  const transactions: Statement[][] = [];
  const latestByConnection = new Map<string, Statement[]>();
  for (const statement of statements) {
    const connection = connectionKey(statement);
    const continued = statement.continues ? latestByConnection.get(connection) : undefined;
    const transaction = continued ?? [];
    transaction.push(statement);
    latestByConnection.set(connection, transaction);
    if (continued === undefined) transactions.push(transaction);
  }
  return transactions;
}
