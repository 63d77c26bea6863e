/**
 * The statements that an application sends, as the search sees them. They tell when a request is held, when it waits,
 * and when its work is over, which may be long after its response.
 */
import { sleep } from '../../base/time.ts';
import type { Application, TracedStatement, Wire } from '../../cluster/application.ts';
import type { ChangeLog } from '../../external/databases/change-log.ts';
import { findFootprint } from '../footprint.ts';
import type { Poll, Role, Seen, Sent } from './statement.ts';

const POLL_MS = 2;
/** Long waits need no precision. */
const SLOW_POLL = { afterMs: 100, ms: 10 };
const CONTROLS = ['begin', 'commit', 'rollback'];

/** See jobs/jobs.ts. */
interface Jobs {
  readonly routine: { findRole(statement: Sent): Role; findPoll(statement: Sent): Poll | undefined };
  readonly queues: { isMaintenance(statement: Sent): boolean };
}

export class Traffic {
  /** See `Sent.turn`. Poll before you change it. */
  turn: number | undefined;
  hasQueue = false;
  /** When anything but the routine was last seen, by `performance.now()`. */
  activeMs = 0;
  readonly #application: Application;
  readonly #wires: readonly Wire[];
  readonly #log: ChangeLog;
  readonly #jobs: Jobs;
  readonly #sent = new Map<string, Seen>();
  /** For each connection: its latest transaction. */
  readonly #transactions = new Map<string, string>();
  /** The transactions that have more than the routine. */
  readonly #working = new Set<string>();
  /** The claims that have only read, since the last work. */
  readonly #looks = new Set<string>();
  #cued = '';
  #held: string | undefined;
  #uncommitted: readonly string[] = [];

  /** @param wires of the application's services */
  constructor(application: Application, wires: readonly Wire[], log: ChangeLog, jobs: Jobs) {
    this.#application = application;
    this.#wires = wires;
    this.#log = log;
    this.#jobs = jobs;
  }

  /** Since `clear`, with the routine. */
  get all(): Seen[] {
    return [...this.#sent.values()];
  }

  /** Since `clear`, without the routine, in the order in which they have arrived. */
  get statements(): Seen[] {
    return this.all.filter((one) => !this.#isRoutine(one)).sort((a, b) => a.atMs - b.atMs);
  }

  get hasUncommitted(): boolean {
    return this.#uncommitted.length > 0;
  }

  get cued(): Seen | undefined {
    return this.#sent.get(this.#cued);
  }

  /** Whether the statement belongs to a transaction that has more than the routine. */
  isAtWork({ transaction }: Seen): boolean {
    return this.#working.has(transaction);
  }

  clear(): void {
    for (const part of [this.#sent, this.#transactions, this.#working]) part.clear();
  }

  async poll(): Promise<void> {
    const traces = await this.#application.takeTraces();
    for (const [at, { statements }] of traces.entries()) for (const one of statements) this.#add(one, at);
    this.#uncommitted = traces.flatMap(({ uncommitted }, at) => uncommitted.map((id) => `${at} ${id}`));
    this.hasQueue = traces.some(({ hasQueue }) => hasQueue);
  }

  /** Polls until the condition holds. Returns false if it does not within the limit. */
  async until(condition: () => boolean | Promise<boolean>, limitMs: number): Promise<boolean> {
    for (const begunMs = performance.now(); ;) {
      await this.poll();
      if (await condition()) return true;
      const waitedMs = performance.now() - begunMs;
      if (waitedMs >= limitMs) return false;
      await sleep(waitedMs > SLOW_POLL.afterMs ? SLOW_POLL.ms : POLL_MS);
    }
  }

  /** Whether no statement or transaction of this turn, or of any, is open, and nothing has come for a while. */
  isQuiet(quietMs: number, sinceMs: number, turn?: number): boolean {
    if (performance.now() - Math.max(this.activeMs, sinceMs) < quietMs) return false;
    const open = [
      ...this.all.filter(({ isOpen }) => isOpen),
      ...this.#uncommitted.flatMap((key) => this.#sent.get(key) ?? []),
    ];
    return !open.some((one) => (turn === undefined || one.turn === turn) && !this.#isRoutine(one));
  }

  /** Waits until it is quiet. Returns false if that takes longer than the limit. */
  settle(quietMs: number, limitMs: number): Promise<boolean> {
    const sinceMs = performance.now();
    return this.until(() => this.isQuiet(quietMs, sinceMs), quietMs + limitMs);
  }

  #add(statement: TracedStatement, at: number): void {
    const service = this.#application.services[at];
    const key = `${at} ${statement.id}`;
    const connection = `${at} ${statement.connection}`;
    const earlier = this.#sent.get(key);
    const open = statement.continues ? this.#transactions.get(connection) : undefined;
    const transaction = earlier?.transaction ?? open ?? key;
    this.#transactions.set(connection, transaction);
    // A poll belongs to the turn in which it finds its job.
    const { turn } = earlier === undefined || earlier.role === 'routine' ? this : earlier;
    // Each trace has its own objects, and copies would slow a request with hundreds of statements.
    const sent = Object.assign(statement, { service, wire: this.#wires[at], turn, transaction });
    const placed = Object.assign(sent, {
      footprint: findFootprint(sent, this.#log.sql.get(service)?.schema),
    });
    const seen = Object.assign(placed, {
      role: this.#findRole(placed),
      poll: this.#jobs.routine.findPoll(placed),
    });
    this.#sent.set(key, seen);
    if (seen.role !== 'routine') this.#working.add(transaction);
    if (seen.isCued) this.#cued = key;
    // A hold keeps back all that the driver has sent in one piece.
    if (seen.isCued) this.#held = seen.isOpen ? connection : undefined;
    if (!this.#isRoutine(seen) && !(seen.isOpen && connection === this.#held))
      this.activeMs = performance.now();
  }

  #findRole(statement: Sent): Role {
    const { routine, queues } = this.#jobs;
    const { from, template, footprint } = statement;
    const role = queues.isMaintenance(statement) ? 'routine' : routine.findRole(statement);
    if (role === 'work') this.#looks.clear();
    if (role !== 'claim' || footprint.kind !== 'read') return role;
    // A timer that reads the same rows again, and does nothing about them, only watches the data.
    const look = `${from} ${template} ${footprint.reply}`;
    if (this.#looks.has(look)) return 'routine';
    this.#looks.add(look);
    return role;
  }

  /** A job begins and ends its transaction with the same statements as an empty poll. */
  #isRoutine(statement: Seen): boolean {
    if (statement.role !== 'routine') return false;
    return !(CONTROLS.includes(statement.reading.kind) && this.isAtWork(statement));
  }
}
