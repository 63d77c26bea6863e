/**
 * Finds SQL transactions that began during a request, and stay open and silent long after its response.
 *
 * A driver without autocommit leaves a transaction open after each read, and continues it in a later request, which
 * looks like a leak until then. So if a transaction has only read, the trial is repeated. It is a leak only if the
 * application never returns to it, or begins another transaction inside it.
 */
import { ProcessTracer } from '../../external/origins/tracer.ts';
import { type ObservedStatement, hasFailed, now, toConnectionKey } from '../observation/statement.ts';
import type { Response } from './response.ts';
import type { Traffic } from './traffic.ts';
import { beginsTransaction, findOpener, groupByConnection, isTransactionBoundary } from './transactions.ts';

/**
 * How often a trial is repeated until the application must have come back to a connection. This is twice the size of a
 * typical pool, and more than the threads of a typical server.
 */
const REPETITIONS_MAX = 20;
/** The silence after which an open transaction counts as leaked. Any work may go on this long after a response. */
const LEAK_SILENCE_MS = 5000;
/** A transaction that still sends statements this long after the response is in use, so it is not reported. */
const LATE_STATEMENTS_MS = 1000;

type Statements = readonly ObservedStatement[];
/** For each request of a trial: when it responded, or undefined if it has no response. */
type ResponseTimes = readonly (number | undefined)[];

export interface OpenTransaction {
  readonly opener: ObservedStatement;
  readonly last: ObservedStatement;
  /** Whether the transaction has written, holds a lock or has failed, so that no later request can safely reuse it. */
  readonly isHarmful: boolean;
  /** When the transaction was last used or its request responded, whichever was later. */
  readonly silentSinceMs: number;
}

interface TrialResult {
  readonly sent: Statements;
  readonly responses: readonly Response[];
  readonly isStuck: boolean;
  readonly hasTimedOut: boolean;
  readonly openTransactions: readonly OpenTransaction[];
}

type RepeatTrial = () => Promise<TrialResult>;

/**
 * What a repetition of the trial shows about a transaction that has only read:
 * - `leaked`: the application does not know about the transaction, or has run out of connections.
 * - `continued`: a later request has gone on with the transaction, as drivers without autocommit do.
 * - `nothing`: no request has used the transaction.
 */
type Evidence = 'leaked' | 'continued' | 'nothing';

export class LeakWatch {
  readonly #traffic: Traffic;
  readonly #tracer: object | undefined;
  readonly #isInTests: boolean;
  /** The connections on which a later request has continued an open transaction, by `toConnectionKey`. */
  readonly #reusedConnections = new Set<string>();
  /** Whether `findLeaks` is repeating a trial. A repetition does not look for leaks of its own. */
  #isRepeating = false;

  /** @param tracer finds the line of code that has sent a statement, if the application is traced */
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
      const requiredSilenceMs = skipsWait ? 0 : LEAK_SILENCE_MS;
      return now() - silentSinceMs >= requiredSilenceMs;
    };
    await traffic.until(() => listOpen().every(hasWaitedEnough), LEAK_SILENCE_MS + LATE_STATEMENTS_MS);
    return listOpen().filter(hasWaitedEnough);
  }

  /**
   * Returns the first statement of each leaked transaction. If there is any, the application needs a restart.
   *
   * @param repeatTrial undefined if the trial cannot be repeated without a restart
   */
  async findLeaks(trial: TrialResult, repeatTrial: RepeatTrial | undefined): Promise<ObservedStatement[]> {
    const leaks = await this.#selectLeaks(trial, repeatTrial);
    // The instances know which lines of code have sent the statements, and the restart would lose that.
    if (leaks.length > 0 && this.#tracer instanceof ProcessTracer) await this.#tracer.flush();
    return leaks.map(({ opener }) => opener);
  }

  /** Returns the certain leaks if there are any, or else the first leak that repetitions of the trial reveal. */
  async #selectLeaks(trial: TrialResult, repeatTrial: RepeatTrial | undefined): Promise<OpenTransaction[]> {
    // Inside tests, every open transaction is a leak. They run on Node, whose drivers have autocommit. Repetitions
    // would also drain the tests' connection pool, which no restart can refill.
    const certainLeaks = trial.openTransactions.filter(({ isHarmful }) => isHarmful || this.#isInTests);
    if (certainLeaks.length > 0 || repeatTrial === undefined) return certainLeaks;
    for (const transaction of trial.openTransactions)
      if (await this.#isAbandoned(transaction, trial, repeatTrial)) return [transaction];
    return [];
  }

  /** Repeats the trial until the application returns to the connection of a transaction that has only read. */
  async #isAbandoned(
    { last, silentSinceMs }: OpenTransaction,
    trial: TrialResult,
    repeatTrial: RepeatTrial,
  ): Promise<boolean> {
    const connection = toConnectionKey(last);
    const isUntouched = (): boolean => this.#traffic.isLatestOfOpenTransaction(last);
    for (let count = 0; count < REPETITIONS_MAX && isUntouched(); count++) {
      this.#isRepeating = true;
      const repetition = await repeatTrial().finally(() => (this.#isRepeating = false));
      const evidence = readEvidence(connection, trial, repetition);
      if (evidence === 'leaked') return true;
      if (evidence === 'continued') this.#reusedConnections.add(connection);
    }
    // `awaitEnds` may have skipped the wait for a long silence, so the rest of that wait follows here.
    const remainingSilenceMs = silentSinceMs + LEAK_SILENCE_MS - now();
    const isUsedAgain = await this.#traffic.until(() => !isUntouched(), remainingSilenceMs);
    return !isUsedAgain;
  }

  /** Takes the statements of one connection. Returns its open transaction if that may be the leak of a request. */
  #findOpen(statements: Statements, respondedMs: ResponseTimes): OpenTransaction | undefined {
    const last = statements[statements.length - 1];
    const isInSqlTransaction = last.dataKind === 'row' && this.#traffic.isLatestOfOpenTransaction(last);
    // A transaction whose statement still awaits its reply is in use.
    if (!isInSqlTransaction || last.isOpen) return undefined;
    const opener = findOpener(statements);
    if (opener === undefined || opener.isJob) return undefined;
    // A request without a response may still be working.
    const responseMs = respondedMs[opener.by];
    if (responseMs === undefined) return undefined;
    const hasError = statements.slice(statements.indexOf(opener)).some(hasFailed);
    const isHarmful = this.#traffic.isLatestOfUncommitted(last) || hasError;
    if (!isHarmful && this.#reusedConnections.has(toConnectionKey(last))) return undefined;
    return { opener, last, isHarmful, silentSinceMs: Math.max(responseMs, last.endedMs ?? responseMs) };
  }
}

/** @param connection the connection of the open transaction, by `toConnectionKey` */
function readEvidence(connection: string, trial: TrialResult, repetition: TrialResult): Evidence {
  const hasNewFailure = countFailedRequests(repetition) > countFailedRequests(trial);
  const isPoolExhausted = repetition.isStuck || repetition.hasTimedOut || hasNewFailure;
  if (isPoolExhausted) return 'leaked';
  const laterStatements = repetition.sent.filter((statement) => toConnectionKey(statement) === connection);
  if (laterStatements.at(0)?.continues !== true) return 'nothing';
  // A BEGIN inside the open transaction shows that the application does not know about that transaction.
  const firstBoundary = laterStatements.find(isTransactionBoundary);
  return firstBoundary !== undefined && beginsTransaction(firstBoundary) ? 'leaked' : 'continued';
}

function countFailedRequests({ responses }: TrialResult): number {
  return responses.filter(({ outcome }) => outcome.type === 'failed').length;
}
