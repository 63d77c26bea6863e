/**
 * The statements that an application sends, as the search sees them. They tell when a request is held, when it waits,
 * and when its work is over, which may be long after its response.
 */
import { sleep } from '../../base/time.ts';
import type { Application, TracedStatement } from '../../cluster/application.ts';
import type { ChangeLog } from '../../databases/change-log.ts';
import { findFootprint } from '../../databases/footprint.ts';
import { PROTOCOLS } from '../../databases/wire.ts';
import {
  type ClassifiedStatement,
  type SentStatement,
  digestReply,
  isRead,
} from '../observation/statement.ts';
import type { AppProfile } from '../profile/profile.ts';

const POLL_MS = 2;
/** Long waits need no precision. */
const SLOW_POLL = { afterMs: 100, ms: 10 };
const CONTROLS = ['begin', 'commit', 'rollback'];

/** Without a turn, all statements. */
export function filterTurn(
  statements: ClassifiedStatement[],
  turn: number | undefined,
): ClassifiedStatement[] {
  return turn === undefined ? statements : statements.filter((statement) => statement.turn === turn);
}

export class Traffic {
  /** See `SentStatement.turn`. Poll before you change it. */
  turn: number | undefined;
  /** See `Trace.hasQueue`. */
  hasQueue = false;
  readonly #application: Application;
  readonly #wires: readonly string[];
  readonly #log: ChangeLog;
  readonly #profile: AppProfile;
  readonly #sent = new Map<string, ClassifiedStatement>();
  /** For each connection: its latest transaction. */
  readonly #transactions = new Map<string, string>();
  /** The transactions that have more than idle traffic. */
  readonly #working = new Set<string>();
  /** The claims that have only read, since the last work. */
  readonly #looks = new Set<string>();
  /** When anything but idle traffic was last seen, by `performance.now()`. */
  #activeMs = 0;
  #breakpointKey = '';
  #heldConnection: string | undefined;
  #uncommitted: readonly string[] = [];
  #unended: readonly string[] = [];

  /** @param wires of the application's services */
  constructor(application: Application, wires: readonly string[], log: ChangeLog, profile: AppProfile) {
    this.#application = application;
    this.#wires = wires;
    this.#log = log;
    this.#profile = profile;
  }

  /** Since `clear`, with the idle traffic. */
  get withIdle(): ClassifiedStatement[] {
    return [...this.#sent.values()];
  }

  /** Since `clear`, without the idle traffic, in the order in which they have arrived. */
  get statements(): ClassifiedStatement[] {
    return this.withIdle.filter((statement) => !this.#isIdle(statement)).sort((a, b) => a.atMs - b.atMs);
  }

  get hasUncommitted(): boolean {
    return this.#uncommitted.length > 0;
  }

  get atBreakpoint(): ClassifiedStatement | undefined {
    return this.#sent.get(this.#breakpointKey);
  }

  /** Whether the statement belongs to a transaction that has more than idle traffic. */
  isAtWork({ transaction }: SentStatement): boolean {
    return this.#working.has(transaction);
  }

  /** Whether the statement is the latest of a transaction that is still open. */
  isUnended({ service, id }: SentStatement): boolean {
    return this.#unended.includes(`${this.#application.services.indexOf(service)} ${id}`);
  }

  /** Whether that transaction has also written, or taken a lock. */
  isUncommitted({ service, id }: SentStatement): boolean {
    return this.#uncommitted.includes(`${this.#application.services.indexOf(service)} ${id}`);
  }

  clear(): void {
    for (const part of [this.#sent, this.#transactions, this.#working]) part.clear();
  }

  async poll(): Promise<void> {
    const traces = await this.#application.takeTraces();
    for (const [at, { statements }] of traces.entries())
      for (const statement of statements) this.#add(statement, at);
    this.#uncommitted = traces.flatMap(({ uncommitted }, at) => uncommitted.map((id) => `${at} ${id}`));
    this.#unended = traces.flatMap(({ unended }, at) => unended.map((id) => `${at} ${id}`));
    this.hasQueue = traces.some(({ hasQueue }) => hasQueue);
  }

  /** Polls until the condition holds. Returns false if it does not within the limit, or before the signal. */
  async until(
    condition: () => boolean | Promise<boolean>,
    limitMs: number,
    signal?: AbortSignal,
  ): Promise<boolean> {
    for (const begunMs = performance.now(); signal?.aborted !== true;) {
      await this.poll();
      if (await condition()) return true;
      const waitedMs = performance.now() - begunMs;
      if (waitedMs >= limitMs) break;
      await sleep(waitedMs > SLOW_POLL.afterMs ? SLOW_POLL.ms : POLL_MS);
    }
    return false;
  }

  /** Whether no statement or transaction of this turn, or of any turn, is open, and nothing has come for a while. */
  isQuiet(quietMs: number, sinceMs: number, turn?: number): boolean {
    if (performance.now() - Math.max(this.#activeMs, sinceMs) < quietMs) return false;
    const open = [
      ...this.withIdle.filter(({ isOpen }) => isOpen),
      ...this.#uncommitted.flatMap((key) => this.#sent.get(key) ?? []),
    ];
    return filterTurn(open, turn).every((statement) => this.#isIdle(statement));
  }

  /** Waits until it is quiet. Returns false if that takes longer than the limit. */
  settle(quietMs: number, limitMs: number): Promise<boolean> {
    const sinceMs = performance.now();
    return this.until(() => this.isQuiet(quietMs, sinceMs), quietMs + limitMs);
  }

  #add(traced: TracedStatement, at: number): void {
    const service = this.#application.services[at];
    const protocol = PROTOCOLS[this.#wires[at]];
    const key = `${at} ${traced.id}`;
    const connection = `${at} ${traced.connection}`;
    const earlier = this.#sent.get(key);
    const transaction =
      earlier?.transaction ?? (traced.continues ? this.#transactions.get(connection) : undefined) ?? key;
    this.#transactions.set(connection, transaction);
    // A poll belongs to the turn in which it finds its job.
    const { turn } = earlier === undefined || earlier.role === 'idle' ? this : earlier;
    const footprint = findFootprint(traced, protocol, this.#log.sql.get(service)?.schema);
    const name = `${service} ${traced.template}`;
    // Each trace has its own objects, and copies would slow a request with hundreds of statements.
    const sent = Object.assign(traced, {
      service,
      name,
      dataKind: protocol.dataKind,
      footprint,
      turn,
      transaction,
    });
    const statement = Object.assign(sent, {
      role: this.#findRole(sent),
      poll: this.#profile.idle.findPoll(sent),
    });
    this.#sent.set(key, statement);
    if (statement.role !== 'idle') this.#working.add(transaction);
    if (statement.isAtBreakpoint) {
      this.#breakpointKey = key;
      this.#heldConnection = statement.isOpen ? connection : undefined;
    }
    // A hold keeps back all that the driver has sent in one piece.
    const isHeld = statement.isOpen && connection === this.#heldConnection;
    if (!isHeld && !this.#isIdle(statement)) this.#activeMs = performance.now();
  }

  #findRole(statement: SentStatement): ClassifiedStatement['role'] {
    const { idle, queues } = this.#profile;
    const role = queues.isMaintenance(statement) ? 'idle' : idle.findRole(statement);
    if (role === 'work') this.#looks.clear();
    if (role !== 'claim' || !isRead(statement)) return role;
    // A timer that reads the same rows again, and does nothing about them, only watches the data.
    const look = `${statement.from} ${statement.template} ${digestReply(statement)}`;
    if (this.#looks.has(look)) return 'idle';
    this.#looks.add(look);
    return role;
  }

  /** A job begins and ends its transaction with the same statements as an empty poll. */
  #isIdle(statement: ClassifiedStatement): boolean {
    if (statement.role !== 'idle') return false;
    return !(CONTROLS.includes(statement.reading.kind) && this.isAtWork(statement));
  }
}
