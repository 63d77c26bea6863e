/**
 * Follows the database statements while the user's tests run and no race takes place. The application serves one
 * request at a time, so a statement belongs either to that request or to the tests themselves, as for fixtures.
 */
import { sleep } from '../../../base/time.ts';
import { toRoute } from '../../../databases/route.ts';
import type { Reading } from '../../../history/external/statement.ts';
import type { AppSession } from '../../execution/app-session.ts';
import { type SentStatement, isWrite } from '../../observation/statement.ts';
import type { RequestHead } from './protocol.ts';

// Longer waits would catch more of a request's late work. But the test waits meanwhile, and its timeout runs.
/** A request's work counts as finished when no statement has come for this long after the response. */
const QUIET_AFTER_RESPONSE_MS = 3;
/** A timer's work counts as finished when no statement has come for this long after the timer's delay. */
const QUIET_AFTER_TIMER_MS = 200;
/** The longest wait for such a silence to begin, or for open transactions to end. */
const WAIT_MS_MAX = 200;

/** The public fields are results for the callers to read. Only this class changes them. */
export class TestStatements {
  /** Whether the last recorded request has sent a write, and a transaction was still uncommitted after it. */
  hasUncommittedWrites = false;
  /** The database's first error message about a table that does not exist. */
  missingTable: string | undefined;
  /** The statements that `finishRequest` has found for the last recorded request. */
  lastRequestStatements: readonly SentStatement[] = [];
  /** When the latest write outside the recorded requests came, in ms since 1970. Undefined if none has. */
  lastTestWriteAtMs: number | undefined;
  readonly #session: AppSession;
  /** The timers that have fired without sending a statement, each identified by its request's route and its delay. */
  readonly #silentTimers = new Set<string>();

  constructor(session: AppSession) {
    this.#session = session;
  }

  /**
   * Takes note of writes and missing tables among the statements that have come so far. It then discards the
   * statements, so that the next request begins with none. Call it regularly between requests.
   */
  async drain(): Promise<void> {
    const { traffic, log } = this.#session;
    await traffic.refresh();
    for (const statement of traffic.statements) {
      const { service, atMs, traits, text, isOpen, reply } = statement;
      // A statement such as DROP DATABASE waits for all connections to leave that database, so the harness leaves.
      if (isOpen && traits.changesDatabase === true) await log.sql.get(service)?.release?.(text);
      this.missingTable ??= reply.missingTable;
      if (isWrite(statement) && !this.#belongsToLastRequest(statement))
        this.lastTestWriteAtMs = Math.max(this.lastTestWriteAtMs ?? atMs, atMs);
    }
    traffic.clear();
  }

  /** Waits briefly until no transaction has uncommitted work, and then drains. Returns false if the wait timed out. */
  async waitForCommits(): Promise<boolean> {
    const { traffic } = this.#session;
    const isCommitted = await traffic.until(() => !traffic.hasUncommitted, WAIT_MS_MAX);
    await this.drain();
    return isCommitted;
  }

  /** Call it after a request's response. It waits for late statements, and returns all of them in parsed form. */
  async finishRequest(): Promise<Reading[]> {
    const { traffic } = this.#session;
    await traffic.settle(QUIET_AFTER_RESPONSE_MS, WAIT_MS_MAX);
    this.lastRequestStatements = traffic.statements;
    const readings = this.lastRequestStatements.map(({ reading }) => reading);
    this.hasUncommittedWrites = traffic.hasUncommitted && readings.some(({ kind }) => kind === 'write');
    return readings;
  }

  /**
   * Waits until the timers that a request has set have fired. Returns `delayMs` if they have sent statements, and
   * otherwise 0. Most timers belong to a connection pool or to a timeout, so a silent timer is waited for only once.
   *
   * @param delayMs the longest delay among the timers, or 0 if there are no timers
   */
  async waitForTimers({ method, path }: RequestHead, delayMs: number): Promise<number> {
    const { traffic } = this.#session;
    const timerKey = `${method} ${toRoute(path)} ${delayMs}`;
    if (delayMs === 0 || this.#silentTimers.has(timerKey)) return 0;
    await traffic.refresh();
    const countBefore = traffic.statements.length;
    await sleep(delayMs);
    await traffic.settle(QUIET_AFTER_TIMER_MS, WAIT_MS_MAX);
    if (traffic.statements.length > countBefore) return delayMs;
    this.#silentTimers.add(timerKey);
    return 0;
  }

  #belongsToLastRequest({ id, service }: SentStatement): boolean {
    return this.lastRequestStatements.some(
      (statement) => statement.id === id && statement.service === service,
    );
  }
}
