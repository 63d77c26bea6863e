/** Follows the statements outside trials: those of the tests' requests, and those that the tests send themselves. */
import { sleep } from '../../../base/time.ts';
import { toRoute } from '../../../databases/route.ts';
import type { Reading } from '../../../history/external/statement.ts';
import type { AppSession } from '../../execution/app-session.ts';
import { type SentStatement, isWrite } from '../../observation/statement.ts';
import type { Head } from './protocol.ts';

/** The silence after which the work of a request is over. A test waits meanwhile, and its timeout runs. */
const SETTLE = { quietMs: 3, afterTimerMs: 200, limitMs: 200 };

export class TestStatements {
  /** Whether the last request has written, and a transaction is still open. */
  hasOpenWrites = false;
  missingTable: string | undefined;
  /** Those of the last request. */
  ofRequest: readonly SentStatement[] = [];
  /** When the latest write came from outside the recorded requests. 0 if none has. */
  wroteMs = 0;
  readonly #session: AppSession;
  readonly #idleTimers = new Set<string>();

  constructor(session: AppSession) {
    this.#session = session;
  }

  /** Takes the statements that the tests have sent themselves. */
  async take(): Promise<void> {
    const { traffic, log } = this.#session;
    await traffic.poll();
    for (const statement of traffic.statements) {
      const { service, id, atMs, traits, text, isOpen, reply } = statement;
      if (isOpen && traits.changesDatabase === true) await log.sql.get(service)?.release?.(text);
      this.missingTable ??= reply.missingTable;
      if (isWrite(statement) && !this.ofRequest.some((other) => other.id === id && other.service === service))
        this.wroteMs = Math.max(this.wroteMs, atMs);
    }
    traffic.clear();
  }

  async isCommitted(): Promise<boolean> {
    const { traffic } = this.#session;
    const isCommitted = await traffic.until(() => !traffic.hasUncommitted, SETTLE.limitMs);
    await this.take();
    return isCommitted;
  }

  async settle(): Promise<Reading[]> {
    const { traffic } = this.#session;
    await traffic.settle(SETTLE.quietMs, SETTLE.limitMs);
    this.ofRequest = traffic.statements;
    const readings = this.ofRequest.map(({ reading }) => reading);
    this.hasOpenWrites = traffic.hasUncommitted && readings.some(({ kind }) => kind === 'write');
    return readings;
  }

  /** Returns the delay if the timers send statements, and otherwise 0. Most timers belong to a pool or to a timeout. */
  async awaitTimers({ method, path }: Head, delayMs: number): Promise<number> {
    const { traffic } = this.#session;
    const key = `${method} ${toRoute(path)} ${delayMs}`;
    if (delayMs === 0 || this.#idleTimers.has(key)) return 0;
    await traffic.poll();
    const count = traffic.statements.length;
    await sleep(delayMs);
    await traffic.settle(SETTLE.afterTimerMs, SETTLE.limitMs);
    if (traffic.statements.length > count) return delayMs;
    this.#idleTimers.add(key);
    return 0;
  }
}
