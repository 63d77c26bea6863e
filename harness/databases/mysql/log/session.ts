/** The connection of MySQL's log, and what it can tell about the other connections. */
import type { Socket } from 'node:net';
import { sum } from '../../../base/collections.ts';
import { oneAtATime } from '../../../base/settle.ts';
import { sleep } from '../../../base/time.ts';
import { FRESH_STATISTICS, type MysqlClient, dial, logIn } from '../client.ts';

export const LOCK_TIMEOUT = 1205;
/** A variable that is set only in the log's session. Every trigger tests it, and then does nothing. */
export const IS_HARNESS = '@splitbrain_is_harness';
/** Accepts every value that a table can hold, such as an id of 0. */
export const SQL_MODE = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES';
/** Without the checks of foreign keys, nothing cascades either. */
const SETTINGS = `${FRESH_STATISTICS}; SET NAMES utf8mb4; SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ;
  SET ${IS_HARNESS} = 1, foreign_key_checks = 0, time_zone = '+00:00', sql_mode = '${SQL_MODE}',
    sql_safe_updates = 0, wait_timeout = 86400`;
const DDL = '(create|alter|drop|rename|truncate)';
const DDL_COUNTS = `STATUS WHERE variable_name RLIKE '^Com_${DDL}'`;
const RUNNING_DDL = new RegExp(String.raw`^(?:\s|/\*[^]*?\*/|(?:--|#).*\n)*${DDL}\s`, 'i');
/** The states of a wait for GET_LOCK, for metadata and for a whole table. */
const WAITING = /^User lock|^Waiting for .*lock/;
const ROW_WAITS = "SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'";
const ROW_WAITERS = `
  SELECT trx_mysql_thread_id AS Id FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT'`;
/** The server refreshes innodb_trx only after 100 ms in which that table was not read. */
const REFRESH_MS = 110;

interface Process {
  readonly Id: number;
  readonly State: string | null;
  readonly Info: string | null;
}

export const findErrno = (error: unknown): number => (error as { errno?: number }).errno ?? 0;

export class Session {
  readonly #socket: Socket;
  readonly #client: Promise<MysqlClient>;
  readonly #lockTimeoutS: number;
  readonly #inTurn = oneAtATime();
  #refreshesAtMs = 0;

  constructor(address: string, lockTimeoutMs: number) {
    const seconds = Math.ceil(lockTimeoutMs / 1000);
    this.#lockTimeoutS = seconds;
    const timeouts = `SET lock_wait_timeout = ${seconds}, innodb_lock_wait_timeout = ${seconds}`;
    this.#socket = dial(address);
    this.#client = logIn(this.#socket, address, { multipleStatements: true }).then(async (client) => {
      await client.query(`${SETTINGS}; ${timeouts}`);
      return client;
    });
  }

  async query<Row>(sql: string, values?: unknown[]): Promise<Row[]> {
    const client = await this.#client;
    const [rows] = await client.query(sql, values);
    return rows as Row[];
  }

  async inTransaction<T>(work: () => Promise<T>): Promise<T> {
    await this.query('START TRANSACTION');
    try {
      const result = await work();
      await this.query('COMMIT');
      return result;
    } catch (error) {
      await this.query('ROLLBACK').catch(() => undefined);
      throw error;
    }
  }

  /** Does nothing if a transaction that has used the table stays open for a second. */
  async alterUnlessUsed(sql: string): Promise<void> {
    try {
      await this.query(`SET lock_wait_timeout = 1; ${sql}`);
    } catch (error) {
      if (findErrno(error) !== LOCK_TIMEOUT) throw error;
    } finally {
      await this.query(`SET lock_wait_timeout = ${this.#lockTimeoutS}`);
    }
  }

  /** How many statements of DDL the other connections have begun. No trigger fires for those. */
  async countDdl(): Promise<number> {
    const lists = await this.query<{ Value: string }[]>(
      `SHOW GLOBAL ${DDL_COUNTS}; SHOW SESSION ${DDL_COUNTS}`,
    );
    const [ofServer, ofSession] = lists.map((counts) => sum(counts.map(({ Value }) => Number(Value))));
    return ofServer - ofSession;
  }

  async isDdlRunning(): Promise<boolean> {
    return (await this.query<Process>('SHOW FULL PROCESSLIST')).some(({ Info }) =>
      RUNNING_DDL.test(Info ?? ''),
    );
  }

  listBlocked(): Promise<number[]> {
    return this.#inTurn(async () => {
      const forRows = await this.#listRowWaiters();
      const processes = await this.query<Process>('SHOW PROCESSLIST');
      return [...forRows, ...processes.filter(({ State }) => WAITING.test(State ?? ''))].map(({ Id }) => Id);
    });
  }

  /** Reads innodb_trx despite its cache, because SHOW ENGINE INNODB STATUS omits transactions without writes. */
  async #listRowWaiters(): Promise<Pick<Process, 'Id'>[]> {
    const [waits] = await this.query<{ Value: string }>(ROW_WAITS);
    // That counter leaves out a wait for the lock of AUTO_INCREMENT, so it only decides whether to wait for a refresh.
    if (waits.Value === '0' && performance.now() < this.#refreshesAtMs) return [];
    await sleep(Math.max(0, this.#refreshesAtMs - performance.now()));
    const waiters = await this.query<Pick<Process, 'Id'>>(ROW_WAITERS);
    this.#refreshesAtMs = performance.now() + REFRESH_MS;
    return waiters;
  }

  close(): void {
    this.#socket.destroy();
  }
}
