/**
 * Collects the statements that the application sends through the proxies in front of its databases, which are the
 * search's only view into the application. The proxies buffer them, so all state here is as of the last `refresh`.
 */
import { sleep } from '../../base/time.ts';
import type { Application, TracedStatement } from '../../cluster/application.ts';
import { PROTOCOLS } from '../../databases/wire.ts';
import {
  type ClassifiedStatement,
  type SentStatement,
  toConnectionKey,
  toStatementKey,
} from '../observation/statement.ts';
import type { Classifier } from './classifier.ts';

/** Most waits take milliseconds, so `until` checks often at first. A long wait needs less precision, and less CPU. */
const REFRESH_INTERVAL = { fastMs: 2, slowMs: 10, slowAfterMs: 100 };
const TRANSACTION_CONTROLS = ['begin', 'commit', 'rollback'];

/** Returns the statements of this turn, or all statements if the turn is undefined. */
export function filterByTurn(
  statements: ClassifiedStatement[],
  turn: number | undefined,
): ClassifiedStatement[] {
  return turn === undefined ? statements : statements.filter((statement) => statement.turn === turn);
}

export class Traffic {
  /** The turn that new statements get. Undefined while both requests run. Call `refresh` before you change it. */
  turn: number | undefined;
  /** Whether more bytes wait behind the paused statement, on the same connection. */
  hasDataBehindHold = false;
  readonly #application: Application;
  readonly #protocolNames: readonly string[];
  readonly #classifier: Classifier;
  /** The statements since the last `clear`, by `toStatementKey`. */
  readonly #statementsByKey = new Map<string, ClassifiedStatement>();
  /** The transactions that contain more than idle traffic. */
  readonly #workingTransactions = new Set<string>();
  /** When anything but idle traffic was last seen, by `performance.now()`. */
  #lastActivityMs = 0;
  /** The key of the statement that a proxy has last paused or given a fault, if any. */
  #breakpointKey: string | undefined;
  #heldConnection: string | undefined;
  /** The key of the latest statement of each open transaction. */
  #openTransactionKeys: readonly string[] = [];
  /** Like `#openTransactionKeys`, but only for the transactions that have written or taken a lock. */
  #uncommittedKeys: readonly string[] = [];

  /** @param protocolNames for each of `application.services`: the name of its protocol in `PROTOCOLS` */
  constructor(application: Application, protocolNames: readonly string[], classifier: Classifier) {
    this.#application = application;
    this.#protocolNames = protocolNames;
    this.#classifier = classifier;
  }

  /** All statements since the last `clear`, including the idle traffic. */
  get allStatements(): ClassifiedStatement[] {
    return [...this.#statementsByKey.values()];
  }

  /** The statements since the last `clear`, without the idle traffic, in the order of arrival. */
  get statements(): ClassifiedStatement[] {
    return this.allStatements.filter((statement) => !this.#isIdle(statement)).sort((a, b) => a.atMs - b.atMs);
  }

  /** Whether any transaction that has written or taken a lock is still open. */
  get hasUncommitted(): boolean {
    return this.#uncommittedKeys.length > 0;
  }

  /** The statement that was paused or got a fault since the last `clear`, if any. */
  get atBreakpoint(): ClassifiedStatement | undefined {
    return this.#breakpointKey === undefined ? undefined : this.#statementsByKey.get(this.#breakpointKey);
  }

  isInWorkingTransaction({ transaction }: SentStatement): boolean {
    return this.#workingTransactions.has(transaction);
  }

  isLatestOfOpenTransaction(statement: SentStatement): boolean {
    return this.#openTransactionKeys.includes(toStatementKey(statement));
  }

  /** Whether the statement is the latest of an open transaction that has written or taken a lock. */
  isLatestOfUncommitted(statement: SentStatement): boolean {
    return this.#uncommittedKeys.includes(toStatementKey(statement));
  }

  /** Forgets the statements so far. A statement that still awaits its reply comes back with the next `refresh`. */
  clear(): void {
    this.#statementsByKey.clear();
    this.#classifier.forgetTransactions();
    this.#workingTransactions.clear();
  }

  async refresh(): Promise<void> {
    const traces = await this.#application.takeTraces();
    for (const [serviceIndex, { statements }] of traces.entries())
      for (const statement of statements) this.#add(statement, serviceIndex);
    const toKeys = (ids: readonly number[], serviceIndex: number): string[] =>
      ids.map((id) => toStatementKey({ service: this.#application.services[serviceIndex], id }));
    this.#uncommittedKeys = traces.flatMap(({ uncommitted }, index) => toKeys(uncommitted, index));
    this.#openTransactionKeys = traces.flatMap(({ unended }, index) => toKeys(unended, index));
    this.hasDataBehindHold = traces.some(({ hasQueue }) => hasQueue);
  }

  /** Refreshes until the condition holds. Returns false if the limit passes first, or the signal aborts. */
  async until(
    condition: () => boolean | Promise<boolean>,
    limitMs: number,
    signal?: AbortSignal,
  ): Promise<boolean> {
    const { fastMs, slowMs, slowAfterMs } = REFRESH_INTERVAL;
    const begunMs = performance.now();
    while (signal?.aborted !== true) {
      await this.refresh();
      if (await condition()) return true;
      const waitedMs = performance.now() - begunMs;
      if (waitedMs >= limitMs) break;
      await sleep(waitedMs > slowAfterMs ? slowMs : fastMs);
    }
    return false;
  }

  /**
   * Whether nothing but idle traffic has come for `quietMs`, and no other statement or uncommitted write is open.
   *
   * @param sinceMs the silence counts from this moment at the earliest, by `performance.now()`
   * @param turn if given, the open statements and transactions of other turns do not count
   */
  isQuiet(quietMs: number, sinceMs: number, turn?: number): boolean {
    if (performance.now() - Math.max(this.#lastActivityMs, sinceMs) < quietMs) return false;
    const unfinished = [
      ...this.allStatements.filter(({ isOpen }) => isOpen),
      ...this.#uncommittedKeys.flatMap((key) => this.#statementsByKey.get(key) ?? []),
    ];
    return filterByTurn(unfinished, turn).every((statement) => this.#isIdle(statement));
  }

  /** Waits for a silence of `quietMs`. Returns false if no such silence begins within `limitMs`. */
  settle(quietMs: number, limitMs: number): Promise<boolean> {
    const sinceMs = performance.now();
    return this.until(() => this.isQuiet(quietMs, sinceMs), quietMs + limitMs);
  }

  /** Stores a statement. The proxy reports a statement in each trace until it has ended, so this may be an update. */
  #add(traced: TracedStatement, serviceIndex: number): void {
    const service = this.#application.services[serviceIndex];
    const key = toStatementKey({ service, id: traced.id });
    const statement = this.#classifier.classify(traced, {
      service,
      protocol: PROTOCOLS[this.#protocolNames[serviceIndex]],
      currentTurn: this.turn,
      earlierVersion: this.#statementsByKey.get(key),
    });
    this.#statementsByKey.set(key, statement);
    if (statement.role !== 'idle') this.#workingTransactions.add(statement.transaction);

    const connection = toConnectionKey(statement);
    if (statement.isAtBreakpoint) {
      this.#breakpointKey = key;
      this.#heldConnection = statement.isOpen ? connection : undefined;
    }
    // A paused statement is not activity. Nor are the statements that the driver has sent in the same batch.
    const isHeld = statement.isOpen && connection === this.#heldConnection;
    if (!isHeld && !this.#isIdle(statement)) this.#lastActivityMs = performance.now();
  }

  #isIdle(statement: ClassifiedStatement): boolean {
    if (statement.role !== 'idle') return false;
    // An empty poll and a real job send the same BEGIN and COMMIT. The rest of the transaction tells which it is.
    const beginsOrEndsWork =
      TRANSACTION_CONTROLS.includes(statement.reading.kind) && this.isInWorkingTransaction(statement);
    return !beginsOrEndsWork;
  }
}
