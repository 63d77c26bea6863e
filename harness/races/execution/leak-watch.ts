/**
 * Finds *leaked transactions*: SQL transactions that a request begins and never ends. After each *trial* (a run of one
 * or two requests), trial-runner.ts calls `awaitEnds`, and app-session.ts then calls `findLeaks`.
 *
 * A transaction counts as leaked if it began during its request, and stays open and silent long after the response.
 * That excludes the transactions of tests and of workers, and a commit that comes shortly after the response.
 *
 * A driver without autocommit leaves a transaction open after each read, and continues it in a later request. At the
 * database proxy, that looks like a leak until the connection is used again. So if a transaction has only read, the
 * trial is repeated. It is a leak only if the application never returns to it, or begins another transaction inside it.
 */
import { ProcessTracer } from '../../external/origins/tracer.ts';
import {
  type ObservedStatement,
  type SentStatement,
  hasFailed,
  hasWritten,
  now,
  toConnectionKey,
} from '../observation/statement.ts';
import type { Response } from './response.ts';
import type { Traffic } from './traffic.ts';

/**
 * How often a trial is repeated until the application must have come back to a connection. This is twice the size of a
 * typical pool, and more than the threads of a typical server.
 */
const REPETITIONS_MAX = 20;
/** The silence after which an open transaction counts as leaked. Any work may go on this long after a response. */
const LEAK_SILENCE_MS = 5000;
/** A transaction that still sends statements this long after the response is in use, so it is not reported. */
const LATE_STATEMENTS_MS = 1000;
/** Matches a text such as `COMMIT; BEGIN`, of which the parser reports only the last part. */
const END_BEFORE_NEXT_STATEMENT = /\b(?:commit|rollback)\s*;/i;

type Statements = readonly ObservedStatement[];
/** For each request of a trial: when it responded, or undefined if it has no response. */
type ResponseTimes = readonly (number | undefined)[];

export interface OpenTransaction {
  /** The statement that has begun the transaction. */
  readonly opener: ObservedStatement;
  /** The transaction's latest statement. */
  readonly last: ObservedStatement;
  /** Whether the transaction has written, holds a lock or has failed, so that no later request can safely reuse it. */
  readonly isHarmful: boolean;
  /** When the transaction was last used or its request responded, whichever was later. */
  readonly silentSinceMs: number;
}

/** The part of `TrialRecord` (trial-runner.ts) that is needed here. */
interface TrialResult {
  readonly sent: Statements;
  readonly responses: readonly Response[];
  readonly isStuck: boolean;
  readonly hasTimedOut: boolean;
  readonly openTransactions: readonly OpenTransaction[];
}

export class LeakWatch {
  readonly #traffic: Traffic;
  readonly #tracer: object | undefined;
  readonly #isInTests: boolean;
  /** The connections on which a later request has continued an open transaction, by `toConnectionKey`. */
  readonly #reusedConnections = new Set<string>();
  /** Whether `findLeaks` is repeating a trial. A repetition does not look for leaks of its own. */
  #isRepeating = false;

  /**
   * @param tracer finds the line of code that has sent a statement, if the application is traced
   * @param isInTests whether the application runs inside the process of the user's tests
   */
  constructor(traffic: Traffic, tracer: object | undefined, isInTests: boolean) {
    this.#traffic = traffic;
    this.#tracer = tracer;
    this.#isInTests = isInTests;
  }

  /**
   * Gives the transactions of a trial's requests time to end, and returns those that stay open and silent.
   *
   * @param listSent returns the trial's statements so far
   */
  async awaitEnds(listSent: () => Statements, respondedMs: ResponseTimes): Promise<OpenTransaction[]> {
    const traffic = this.#traffic;
    if (this.#isRepeating) return [];
    if (!traffic.allStatements.some((statement) => traffic.isLatestOfOpenTransaction(statement))) return [];
    const listOpen = (): OpenTransaction[] =>
      groupByConnection(listSent()).flatMap((statements) => this.#findOpen(statements, respondedMs) ?? []);
    const hasWaitedEnough = ({ isHarmful, silentSinceMs }: OpenTransaction): boolean => {
      // A reused connection shows a driver without autocommit. Nearly every request then leaves a harmless transaction
      // open, and waiting for each would be slow. `findLeaks` repeats the trial first, and waits only if it must.
      const skipsWait = !isHarmful && this.#reusedConnections.size > 0;
      return now() - silentSinceMs >= (skipsWait ? 0 : LEAK_SILENCE_MS);
    };
    await traffic.until(() => listOpen().every(hasWaitedEnough), LEAK_SILENCE_MS + LATE_STATEMENTS_MS);
    return listOpen().filter(hasWaitedEnough);
  }

  /**
   * Returns the first statement of each leaked transaction. If there is any, the application needs a restart.
   *
   * @param repeatTrial undefined if the trial cannot be repeated without a restart
   */
  async findLeaks(
    trial: TrialResult,
    repeatTrial: (() => Promise<TrialResult>) | undefined,
  ): Promise<ObservedStatement[]> {
    // Inside tests, every open transaction is a leak. They run on Node, whose drivers have autocommit. Repetitions
    // would also drain the tests' connection pool, which no restart can refill.
    const leaks = trial.openTransactions.filter(({ isHarmful }) => isHarmful || this.#isInTests);
    for (const transaction of trial.openTransactions) {
      if (leaks.length > 0 || repeatTrial === undefined) break;
      if (await this.#isAbandoned(transaction, trial, repeatTrial)) leaks.push(transaction);
    }
    // The instances know which lines of code have sent the statements, and the restart would lose that.
    if (leaks.length > 0 && this.#tracer instanceof ProcessTracer) await this.#tracer.flush();
    return leaks.map(({ opener }) => opener);
  }

  /** Repeats the trial until the application returns to the connection of a transaction that has only read. */
  async #isAbandoned(
    { last, silentSinceMs }: OpenTransaction,
    trial: TrialResult,
    repeatTrial: () => Promise<TrialResult>,
  ): Promise<boolean> {
    const connection = toConnectionKey(last);
    const isUntouched = (): boolean => this.#traffic.isLatestOfOpenTransaction(last);
    for (let count = 0; count < REPETITIONS_MAX && isUntouched(); count++) {
      this.#isRepeating = true;
      const repetition = await repeatTrial().finally(() => (this.#isRepeating = false));
      const hasNewFailure = countFailedRequests(repetition) > countFailedRequests(trial);
      const isPoolExhausted = repetition.isStuck || repetition.hasTimedOut || hasNewFailure;
      if (isPoolExhausted) return true;

      const laterStatements = repetition.sent.filter(
        (statement) => toConnectionKey(statement) === connection,
      );
      if (laterStatements.at(0)?.continues !== true) continue;
      // A BEGIN inside the open transaction shows that the application does not know about that transaction.
      const firstBoundary = laterStatements.find(isTransactionBoundary);
      if (firstBoundary !== undefined && beginsTransaction(firstBoundary)) return true;
      this.#reusedConnections.add(connection);
    }
    const remainingSilenceMs = silentSinceMs + LEAK_SILENCE_MS - now();
    const isUsedAgain = await this.#traffic.until(() => !isUntouched(), remainingSilenceMs);
    return !isUsedAgain;
  }

  /** Takes the statements of one connection. Returns its open transaction if that may be the leak of a request. */
  #findOpen(statements: Statements, respondedMs: ResponseTimes): OpenTransaction | undefined {
    const last = statements[statements.length - 1];
    if (last.dataKind !== 'row' || !this.#traffic.isLatestOfOpenTransaction(last)) return undefined;
    if (last.isOpen) return undefined;
    const opener = findOpener(statements);
    if (opener === undefined || opener.isJob) return undefined;
    const responseMs = respondedMs[opener.by];
    if (responseMs === undefined) return undefined;
    const hasError = statements.slice(statements.indexOf(opener)).some(hasFailed);
    const isHarmful = this.#traffic.isLatestOfUncommitted(last) || hasError;
    if (!isHarmful && this.#reusedConnections.has(toConnectionKey(last))) return undefined;
    return { opener, last, isHarmful, silentSinceMs: Math.max(responseMs, last.endedMs ?? 0) };
  }
}

/** Whether these statements of one request begin an SQL transaction that they do not end. */
export function hasUnendedBegin(sent: readonly SentStatement[]): boolean {
  return groupByConnection(sent.filter(({ dataKind }) => dataKind === 'row')).some(
    (statements) => statements.findLastIndex(beginsTransaction) > statements.findLastIndex(endsTransaction),
  );
}

/**
 * Takes the statements of a connection that is inside a transaction, and returns the statement that has begun that
 * transaction. Returns undefined if none of these statements is to blame for it.
 */
function findOpener(statements: Statements): ObservedStatement | undefined {
  const lastEndIndex = statements.findLastIndex(endsTransaction);
  const sinceLastEnd = statements.slice(lastEndIndex + 1);
  const explicitBegin = sinceLastEnd.findLast(beginsTransaction);
  // Without autocommit, MySQL begins a transaction with any statement. That is to blame only if there was a write.
  const opener = explicitBegin ?? sinceLastEnd.findLast(({ continues }) => !continues);
  if (opener === undefined) return undefined;
  if (sinceLastEnd.slice(sinceLastEnd.indexOf(opener)).some(hasWritten)) return opener;

  // A request that finds a transaction open, ends it and begins another has left the connection as it was.
  const [first] = statements;
  const wasOpenBefore = first.continues && !beginsTransaction(first);
  const hasEndedEarlierOne = lastEndIndex >= 0 && statements[lastEndIndex].by === opener.by;
  return wasOpenBefore && hasEndedEarlierOne ? undefined : explicitBegin;
}

/** Whether the statement is a BEGIN, and does not itself end an earlier transaction as `COMMIT; BEGIN` does. */
function beginsTransaction(statement: SentStatement): boolean {
  const { kind, control } = statement.reading;
  // Inside a MySQL transaction, BEGIN commits implicitly, so it has the kind `commit` and the control `begin`.
  const isBegin = kind === 'begin' || (kind === 'commit' && control === 'begin');
  return isBegin && !END_BEFORE_NEXT_STATEMENT.test(statement.text);
}

function endsTransaction({ reading }: SentStatement): boolean {
  const control = reading.control ?? reading.kind;
  return control === 'commit' || control === 'rollback';
}

function isTransactionBoundary(statement: SentStatement): boolean {
  if (END_BEFORE_NEXT_STATEMENT.test(statement.text)) return true;
  return beginsTransaction(statement) || endsTransaction(statement);
}

function groupByConnection<Statement extends SentStatement>(statements: readonly Statement[]): Statement[][] {
  return [...Map.groupBy(statements, toConnectionKey).values()];
}

function countFailedRequests({ responses }: TrialResult): number {
  return responses.filter(({ outcome }) => outcome.type === 'failed').length;
}
