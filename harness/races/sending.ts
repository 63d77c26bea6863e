/**
 * Sends the requests of one trial by its plan. In a schedule, the first request runs up to its point and is held there.
 * The second runs until it ends or has to wait for the first. Then both go on freely.
 */
import { sum } from '../base/collections.ts';
import type { SystemAccess } from '../cluster/access.ts';
import type { Application } from '../cluster/application.ts';
import type { IdRange } from '../external/databases/change.ts';
import type { ChangeLog } from '../external/databases/change-log.ts';
import type { RaceStatement } from '../history/external/races.ts';
import { findFootprint } from './footprint.ts';
import type { Point, Traced } from './points.ts';
import type { RaceRequest } from './requests.ts';
import { type Response, send } from './send.ts';
import type { Sent, Traffic } from './traffic.ts';

/** Nothing shows a wait for a mutex, or for a pool. A request that only hashes slowly must not look like one. */
const SILENCE = { ms: 2000, perUsualMs: 5 };
/** A statement that is younger is not worth asking PostgreSQL about. */
const BLOCKED_MS = 3;
/** A request that has sent one statement this much more often than usual is retrying for a lock. */
const SPINS = 3;
/** Work that merely keeps coming has a pause in this time. */
const STUCK_MS = 500;

export interface Plan {
  /** The positions of the requests, in the order in which they begin. */
  readonly order: readonly number[];
  /** The request at position 0 goes to this instance, and the other one to the next. Default: 0. */
  readonly instance?: number;
  /** Where the first request is held, or where a single one loses its connection. */
  readonly point?: Point;
  /** The ids that the sequences leave out, so that the run gets other ones than the run that it repeats. */
  readonly skips?: readonly IdRange[];
  /** Whether the hold counts even if the second request has to wait for the connection. */
  readonly mayQueue?: boolean;
  /** For a hold: the serial runs of the pair. */
  readonly usual?: readonly Pick<Sendings, 'sent' | 'tookMs'>[];
}

/**
 * `missed`: the statement did not come. `queued`: the second request needed the connection that was held, so it has
 * only run afterwards.
 */
export type Hold = 'reached' | 'missed' | 'queued';

export interface Sendings extends Pick<Traced, 'sent'> {
  readonly statements: readonly RaceStatement[];
  /** The one that each request has gone to. */
  readonly instances: readonly string[];
  readonly responses: readonly Response[];
  readonly hold: Hold | undefined;
  /** Of the slowest request. */
  readonly tookMs: number;
  readonly isSettled: boolean;
  /** Whether a statement, or a transaction that has written, is still open. */
  readonly isStuck: boolean;
  /** The longest silence before a statement that came after a response. Absent if none came. */
  readonly lateGapMs: number | undefined;
  /** Whether the statements of a single request came from another instance than its own. */
  readonly isPinned: boolean;
}

interface Site {
  readonly system: SystemAccess;
  readonly application: Application;
  readonly log: ChangeLog;
  readonly traffic: Traffic;
}

interface SendingOptions {
  readonly requests: readonly (readonly [string, RaceRequest])[];
  readonly timeoutMs: number;
  /** The silence after which the work of a request is over. */
  readonly quietMs: number;
  readonly settleLimitMs: number;
}

interface Running {
  readonly instance: string;
  readonly begunMs: number;
  readonly response: Promise<Response>;
  endedMs?: number;
}

export const isBreak = ({ order, point }: Plan): boolean => point !== undefined && order.length === 1;

/** The clock of the statements. */
const now = (): number => performance.timeOrigin + performance.now();
const identify = ({ service, id }: Sent): string => `${service} ${id}`;

export class Sending {
  readonly #site: Site;
  readonly #plan: Plan;
  readonly #options: SendingOptions;
  /** By position. */
  readonly #running: Running[] = [];
  readonly #waited = new Set<string>();

  constructor(site: Site, plan: Plan, options: SendingOptions) {
    this.#site = site;
    this.#plan = plan;
    this.#options = options;
  }

  async run(): Promise<Sendings> {
    const { traffic, application } = this.#site;
    const { order, point } = this.#plan;
    const { quietMs, settleLimitMs } = this.#options;
    await traffic.poll();
    traffic.clear();
    let hold: Hold | undefined;
    const settled: boolean[] = [];
    if (point !== undefined) {
      await application.steer({ ...point, action: isBreak(this.#plan) ? 'break' : 'hold' });
      hold = await this.#follow(point).finally(() => application.steer());
    }
    const finish = async (): Promise<void> => {
      await Promise.all(this.#running.flatMap(({ response }) => [response]));
      settled.push(await traffic.settle(quietMs, settleLimitMs));
    };
    if (point !== undefined) await finish();
    for (const position of order.filter((one) => !(one in this.#running))) {
      this.#begin(position);
      await finish();
    }
    const responses = await Promise.all(this.#running.map(({ response }) => response));
    const tookMs = Math.max(...this.#running.map(({ begunMs, endedMs = begunMs }) => endedMs - begunMs));
    const isSettled = !settled.includes(false);
    const isStuck = !isSettled && !(await traffic.settle(0, STUCK_MS));
    const described = this.#describe();
    traffic.clear();
    return { responses, hold, tookMs, isSettled, isStuck, ...described };
  }

  #begin(position: number): Running {
    const { system, traffic } = this.#site;
    const { requests, timeoutMs } = this.#options;
    const instance = system.entries[(position + (this.#plan.instance ?? 0)) % system.entries.length];
    // The first request of a schedule also waits for the second one.
    const access = system.access(instance, this.#plan.usual === undefined ? timeoutMs : 2 * timeoutMs);
    traffic.turn = position;
    const running: Running = {
      instance,
      begunMs: now(),
      response: send(...requests[position], access).finally(() => (running.endedMs = now())),
    };
    return (this.#running[position] = running);
  }

  /** Ends when the point has played its part. */
  async #follow({ service, isInside }: Point): Promise<Hold> {
    const { traffic, application, log } = this.#site;
    const [first] = this.#plan.order;
    this.#begin(first);
    const { timeoutMs, settleLimitMs } = this.#options;
    await traffic.until(
      () => traffic.cued !== undefined || this.#isOver(first),
      2 * timeoutMs + settleLimitMs,
    );
    const { cued } = traffic;
    if (cued === undefined) return 'missed';
    if (isBreak(this.#plan)) return 'reached';
    if (!isInside) return this.#runSecond();
    const sql = log.sql.get(service);
    const { backend } = cued;
    if (sql === undefined || backend === undefined) return 'missed';
    const release = await sql.holdCommit(backend);
    try {
      await application.steer();
      const isOver = (): boolean => traffic.cued?.isOpen !== true;
      await traffic.until(async () => isOver() || sql.isBlocked([backend]), timeoutMs);
      return isOver() ? 'missed' : await this.#runSecond();
    } finally {
      await release();
    }
  }

  async #runSecond(): Promise<Hold> {
    const { traffic } = this.#site;
    const [first, position] = this.#plan.order;
    const { timeoutMs } = this.#options;
    const begunMs = performance.now();
    const second = this.#begin(position);
    const isShared = second.instance === this.#running[first].instance;
    const isQueued = (): boolean => isShared && traffic.hasQueue && second.endedMs === undefined;
    const usualMs = Math.max(0, ...(this.#plan.usual ?? []).map(({ tookMs }) => tookMs));
    const isSilent = (): boolean =>
      traffic.isQuiet(SILENCE.ms + SILENCE.perUsualMs * usualMs, begunMs, position);
    await traffic.until(
      async () => this.#isOver(position) || isQueued() || isSilent() || this.#waits(position),
      timeoutMs,
    );
    traffic.turn = second.endedMs === undefined ? undefined : first;
    // A pool of one queues inside the instance. Only a transaction gives the first request a right to its connection.
    const hasSent = second.endedMs !== undefined || traffic.statements.some(({ turn }) => turn === position);
    const isKeptOut = isShared && !hasSent && traffic.cued?.continues === false;
    return (isQueued() || isKeptOut) && this.#plan.mayQueue !== true ? 'queued' : 'reached';
  }

  /** Whether the request has ended, with all its late work. */
  #isOver(position: number): boolean {
    const { endedMs } = this.#running[position];
    if (endedMs === undefined) return false;
    return this.#site.traffic.isQuiet(this.#options.quietMs, endedMs - performance.timeOrigin, position);
  }

  /** Whether the request waits for a lock, in PostgreSQL or by trying again and again. */
  async #waits(position: number): Promise<boolean> {
    const { traffic, log } = this.#site;
    const own = traffic.statements.filter(({ turn }) => turn === position);
    const last = own.at(-1);
    const count = (all: readonly Sent[]): number =>
      sum(all.map(({ template }) => Number(template === last?.template)));
    const usual = Math.max(...(this.#plan.usual ?? []).map(({ sent }) => count(sent)));
    if (count(own) >= usual + SPINS) return true;
    for (const statement of own.filter(({ isOpen, atMs }) => isOpen && now() - atMs > BLOCKED_MS)) {
      const { service, backend } = statement;
      if (backend === undefined || (await log.sql.get(service)?.isBlocked([backend])) !== true) continue;
      this.#waited.add(identify(statement));
      return true;
    }
    return false;
  }

  /** Gives each statement to its request: by its instance if those differ, and otherwise by turn and connection. */
  #describe(): Pick<Sendings, 'sent' | 'statements' | 'instances' | 'lateGapMs' | 'isPinned'> {
    const { traffic, system, log } = this.#site;
    const all = traffic.statements.sort((a, b) => a.atMs - b.atMs);
    const instances = this.#running.map(({ instance }) => instance);
    const isEachSeen = instances.every((instance) => all.some(({ from }) => from === instance));
    const goesByInstance = isEachSeen && new Set(instances).size === 2;
    const owners = new Map<string, number>();
    let previousMs = 0;
    let lateGapMs: number | undefined;
    const sent = all.map((statement) => {
      const { from, service, connection, continues, turn, atMs } = statement;
      const owner = owners.get(`${service} ${connection}`);
      const mayOverlap = continues && this.#plan.point !== undefined;
      const guessed = (mayOverlap ? (owner ?? turn) : (turn ?? owner)) ?? this.#plan.order[0];
      const position = goesByInstance && instances.includes(from) ? instances.indexOf(from) : guessed;
      owners.set(`${service} ${connection}`, position);
      const isOfWorker = !system.entries.includes(from);
      const { endedMs = Infinity } = this.#running[position];
      const isLate = isOfWorker || atMs > endedMs;
      if (isLate) lateGapMs = Math.max(lateGapMs ?? 0, atMs - Math.max(previousMs, endedMs));
      previousMs = atMs;
      const footprint = findFootprint(statement, log.sql.get(service)?.schema);
      return { ...statement, by: isOfWorker ? undefined : position, isLate, footprint };
    });
    const statements = sent.map((statement): RaceStatement => {
      const {
        by,
        from: instance,
        service,
        text,
        outcome,
        reading: { kind },
      } = statement;
      const event = this.#findEvent(statement);
      return {
        ...(by !== undefined && { by }),
        instance,
        service,
        text,
        kind,
        outcome,
        ...(event && { event }),
      };
    });
    const isPinned = instances.length === 1 && !isEachSeen && sent.some(({ isLate }) => !isLate);
    return { sent, statements, instances, lateGapMs, isPinned };
  }

  #findEvent(statement: Sent): RaceStatement['event'] {
    if (!statement.isCued) return this.#waited.has(identify(statement)) ? 'waited' : undefined;
    if (isBreak(this.#plan)) return 'broken';
    return this.#plan.point?.isInside === true ? 'held inside' : 'held';
  }
}
