/**
 * Finds the client operation behind each statement that an application's instance has sent to a database. The other
 * files in this folder use the result to show which requests caused a violation.
 *
 * Instances that run on Node.js are traced, so their statements already name the operation (external/origins). For
 * other programs, and in older runs, only the proxy in front of the database has seen the statements, and it sees
 * connections and not requests. Then each transaction, or single statement, is assigned to an operation that its
 * instance was working on at that time. Among several, it goes to the operation whose values it mentions: while
 * `buy 17` and `buy 42` are both open, `UPDATE stock … WHERE id = 42` goes to `buy 42`. Such an assignment is marked as
 * a guess, unless nothing else was going on in the instance.
 */
import { listScalars } from '../../../base/json.ts';
import { NANOS_PER_MS } from '../../../base/time.ts';
import type { SavedStatement } from '../../../history/external/statement.ts';
import { type Call, type History, pairCalls } from '../../../history/operation.ts';
import { keyText, nodeOf } from '../../../history/words.ts';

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

/** A call (an operation's invocation and completion) that an instance is working on. */
interface Candidate {
  readonly call: Call;
  /** The call's key and arguments, as text. */
  readonly values: readonly string[];
  /** The text of each transaction that has been assigned to the call so far. */
  readonly transactionTexts: Set<string>;
  /** When the last of those transactions ended. */
  busyUntilNs: number;
}

/**
 * Returns the statements with their operations, in order of time. Simultaneous statements keep their order.
 *
 * @param startedMs milliseconds since the epoch at time 0 of the history
 */
export function attributeStatements(
  saved: Iterable<SavedStatement>,
  { history, startedMs }: { readonly history: History; readonly startedMs: number },
): AttributedStatement[] {
  const statements = Array.from(saved, (statement): MutableStatement => ({
    ...statement,
    time: Math.round((statement.atMs - startedMs) * NANOS_PER_MS),
    // A saved `operation` is null for traced background work, and absent if the statement was not traced.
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
  const withSingleCandidate: MutableStatement[] = [];
  let openCalls: Candidate[] = [];
  let begunCallCount = 0;
  let hasBackgroundWork = false;
  for (const transaction of groupTransactions(statements)) {
    const startNs = transaction[0].time;
    const endNs = transaction[transaction.length - 1].time;
    while (begunCallCount < calls.length && calls[begunCallCount].invoke.time - CLOCK_SLACK_NS <= startNs) {
      const call = calls[begunCallCount++];
      openCalls.push({ call, values: listCallInputs(call), transactionTexts: new Set(), busyUntilNs: 0 });
    }
    openCalls = openCalls.filter(({ call }) => isAtWork(call, startNs));
    const candidates = openCalls.filter(({ call }) => isAtWork(call, endNs));

    // A transaction belongs to one request, so one traced statement decides for the whole transaction.
    const traced = transaction.find(({ isGuess }) => !isGuess);
    const operation = traced === undefined ? assignToCandidate(transaction, candidates) : traced.operation;
    const belongsToNoCall = traced === undefined ? candidates.length === 0 : operation === undefined;
    // Statements before the first call belong to the instance's start, and are not a sign of background work.
    if (belongsToNoCall && begunCallCount > 0) hasBackgroundWork = true;
    for (const statement of transaction.filter(({ isGuess }) => isGuess)) {
      statement.operation = operation;
      if (traced === undefined && candidates.length === 1) withSingleCandidate.push(statement);
    }
  }

  // A single candidate is certain if the instance does no background work. Such work shows only while no call is open,
  // so its absence means something only in a lightly loaded instance, where most statements had a single candidate.
  const statementsDuringTest = statements.filter(({ time }) => time >= 0).length;
  const wasLightlyLoaded = withSingleCandidate.length > statementsDuringTest / 2;
  if (!hasBackgroundWork && wasLightlyLoaded)
    for (const statement of withSingleCandidate) statement.isGuess = false;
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
function isAtWork({ invoke, completion }: Call, timeNs: number): boolean {
  if (timeNs < invoke.time - CLOCK_SLACK_NS) return false;
  if (completion === undefined) return true;
  // The type `info` means that the client got no definite response, for example after a timeout.
  return timeNs <= completion.time + (completion.type === 'info' ? LATE_WORK_NS : CLOCK_SLACK_NS);
}

/** Returns a key that identifies the statement's connection among the connections to all databases. */
export function connectionKey({ to, connection }: Pick<SavedStatement, 'to' | 'connection'>): string {
  return `${to} ${connection}`;
}

/**
 * Groups statements into transactions, in the order of their first statements. A statement outside any transaction
 * forms a group by itself.
 */
export function groupTransactions<Statement extends Pick<SavedStatement, 'to' | 'connection' | 'continues'>>(
  statements: readonly Statement[],
): Statement[][] {
  const transactions: Statement[][] = [];
  const latestByConnection = new Map<string, Statement[]>();
  for (const statement of statements) {
    const connection = connectionKey(statement);
    const continued = statement.continues ? latestByConnection.get(connection) : undefined;
    if (continued === undefined) {
      const transaction = [statement];
      transactions.push(transaction);
      latestByConnection.set(connection, transaction);
    } else continued.push(statement);
  }
  return transactions;
}

/** Returns the call's key, and each string, number and boolean in its argument, as text. */
export function listCallInputs({ invoke: { key, value } }: Call): string[] {
  return [...(key === undefined ? [] : [keyText(key)]), ...listScalars(value).map(([, text]) => text)];
}

/** Returns each string, number and boolean in the call's result, as text. Empty if the call never completed. */
export function listCallResults({ completion }: Call): string[] {
  return listScalars(completion?.value ?? null).map(([, text]) => text);
}

/**
 * Returns the total length of the values that the text mentions as whole words, so that a long id outweighs a small
 * number. 0 means that the text mentions none of the values.
 */
export function measureMentions(values: readonly string[], text: string): number {
  const mentioned = values.filter((value) => value !== '' && hasWord(text, value));
  return mentioned.reduce((sum, { length }) => sum + length, 0);
}

/** A word does not count after a dollar sign, so that the placeholder `$1` is no mention of the value 1. */
function hasWord(text: string, word: string): boolean {
  for (let index = text.indexOf(word); index >= 0; index = text.indexOf(word, index + 1)) {
    const before = text.charAt(index - 1);
    const after = text.charAt(index + word.length);
    if (!/[\w$]/.test(before) && !/\w/.test(after)) return true;
  }
  return false;
}
