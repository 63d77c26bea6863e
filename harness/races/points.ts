/**
 * Where a request is held or broken. It is held before each write and commit that conflicts with the other request, and
 * before each read whose result the other request changes. Statements conflict if they may touch one table, and one of
 * them writes (footprint.ts).
 */
import type { Cue } from '../cluster/application.ts';
import type { Traced } from './statements/statement.ts';
import { ANY } from './footprint.ts';
import { Jobs } from './jobs/jobs.ts';
import { matchStatements, reads as readsFrom } from './judge/bookkeeping.ts';
import type { Noise } from './judge/noise.ts';
import { listTables } from './judge/state.ts';
import { type Observation, nameStatement } from './observation.ts';

/** Of a statement in a loop, the first two and the last are enough. */
const LOOP_HEAD = 2;
/** With fewer requests, an update that they all send may be their business, and pruning saves little. */
const COMMON_MIN = 6;

export interface Point extends Omit<Cue, 'action'> {
  /** Whether the statement runs first, and is held between its write and its own commit. */
  readonly isInside: boolean;
  /** A cache may spare the request a read, so such a point need not be reached. */
  readonly isRead: boolean;
  /** Whether it lies in a job. */
  readonly isLate: boolean;
}

/** Tables are written as `service table`. */
interface Step {
  readonly reads: readonly string[];
  /** Those of a commit are those of its transaction. */
  readonly writes: readonly string[];
  readonly statement: Traced['sent'][number];
  readonly occurrence: number;
}

export class Points {
  readonly #noise: Noise;
  readonly #jobs: Jobs;
  #commonUpdates = new Set<string>();

  constructor(noise: Noise, jobs = new Jobs()) {
    this.#jobs = jobs;
    this.#noise = noise;
  }

  /** @param orders the serial runs of a pair; the first one begins with the request `held` */
  listHolds(orders: readonly Traced[], held: number): Point[] {
    const own = this.#listRacing(orders[0], held);
    // A request with itself has one order, in which the repetition may be refused before it writes.
    const others = [
      ...orders.flatMap((run) => this.#listRacing(run, 1 - held)),
      ...(orders.length === 1 ? own : []),
    ];
    const touched = this.#listTouched(orders, own);
    const keep = (tables: readonly string[]): string[] => tables.filter((table) => !touched.has(table));
    const read = [...new Set(others.flatMap(({ reads }) => reads))];
    const written = keep([...new Set(others.flatMap(({ writes }) => writes))]);
    const writesShared = ({ writes }: Step): boolean => overlap(keep(writes), [...read, ...written]);
    const first = own.findIndex((step) => writesShared(step) || overlap(step.reads, written));
    const writing = own.filter((step) => writesShared(step) && step.statement.role !== 'claim');
    // A hold before the first conflict is a serial order. But an earlier read of Redis may have been taken for a poll.
    const before = writing.filter((step) => step !== own[first] || step.statement.wire === 'redis');
    const single = writing.filter(isAutocommit);
    const inside = single.filter((step) => before.length === 0 || decides(step));
    const reading = this.#listChangedReads(orders, held, own, written);
    // The lock of a whole table also stops the other's reads, so a later hold would be a serial order.
    const locking = own.filter(
      ({ statement }, at) => first >= 0 && at > first && statement.template.startsWith('lock '),
    );
    return [...toPoints([...before, ...locking]), ...toPoints(inside, true), ...toPoints(reading)];
  }

  /**
   * The reads that get another result when the other request has run first. Of those that the request does not get as
   * far as then, the first of each table stands for all. After its last write, only a row that comes or goes counts.
   */
  #listChangedReads(
    orders: readonly Traced[],
    held: number,
    own: readonly Step[],
    written: string[],
  ): Step[] {
    const [run, by] = orders.length === 1 ? [orders[0], 1 - held] : [orders[1], held];
    const changed = new Set(
      orders.flatMap((each) => listTables(this.#noise.mask([each])[0]).map(nameChanged)),
    );
    const tables = [...changed].filter((table) => overlap([table], written));
    const later = matchStatements(
      own.map(({ statement }) => statement),
      run.sent.filter((one) => one.by === by),
    );
    const lastWrite = own.findLastIndex(({ writes }) => writes.length > 0);
    const seen = new Set<string>();
    const isChanged = ({ statement, reads }: Step, at: number): boolean => {
      const other = later[at];
      if (statement.footprint.kind !== 'read' || statement.role === 'claim' || !overlap(reads, tables))
        return false;
      if (other === undefined) return reads.filter((table) => !seen.has(table) && seen.add(table)).length > 0;
      if (at < lastWrite) return other.footprint.reply !== statement.footprint.reply;
      return other.outcome.split(':', 1)[0] !== statement.outcome.split(':', 1)[0];
    };
    // Until the request has met the other's data, a hold is a serial order.
    const first = own.findIndex(
      ({ statement, reads, writes }, at) =>
        overlap(writes, written) ||
        (overlap(reads, tables) && later[at]?.footprint.reply !== statement.footprint.reply),
    );
    return first < 0 ? [] : own.filter((step, at) => at > first && isChanged(step, at));
  }

  /** Whether one of two requests, as they run alone, changes a table that the other reads. */
  sharesData(alone: readonly Traced[]): boolean {
    const changed = alone.map((run) => listTables(this.#noise.mask([run])[0]));
    return alone.some(({ sent }, at) =>
      sent.some((one) => changed[1 - at].some((table) => readsFrom(one, table))),
    );
  }

  /** Each write and commit of the request and its jobs. A poll that fails is only sent again. */
  listBreaks(alone: Traced): Point[] {
    const steps = this.#listUsual(alone);
    return toPoints(steps.filter(({ writes, statement }) => writes.length > 0 && statement.role !== 'claim'));
  }

  /** The commits, the writes outside transactions, and the calls, of the request and its jobs. */
  listEffects(alone: Traced): Point[] {
    return toPoints(this.#listUsual(alone).filter(isEffect));
  }

  /** The first statement of each job. There is none if the worker has only read the job, so that another can too. */
  listJobStarts(alone: Traced): Point[] {
    const late = this.#listSteps(alone, 0).filter(
      ({ statement, reads }) =>
        statement.isLate && reads.length > 0 && !this.#jobs.isStray(alone.requests[0], statement),
    );
    const isTaken = ({ statement: { role, reading } }: Step): boolean =>
      role === 'claim' && !reading.tables?.every(([action]) => action === 'read');
    const starts = late.filter(
      ({ statement }, at) => statement.role === 'work' && (at === 0 || isTaken(late[at - 1])),
    );
    return toPoints(starts);
  }

  /** The last statement for each service that comes before the point, and writes nothing. */
  listReadsBefore(alone: Traced, point: Point): Point[] {
    const reads = this.#listStepsBefore(alone, 0, point).filter(
      ({ writes, statement }) => writes.length === 0 && statement.template !== '',
    );
    return toPoints([...new Map(reads.map((step) => [step.statement.service, step])).values()]);
  }

  /** The statements that the request sends to the point's service before the point. */
  listEarlier(run: Traced, by: number, point: Point): Point[] {
    const steps = this.#listStepsBefore(run, by, point);
    return toPoints(
      steps.filter(({ statement, reads }) => statement.service === point.service && reads.length > 0),
    );
  }

  #listStepsBefore(run: Traced, by: number, point: Point): Step[] {
    const steps = this.#listSteps(run, by);
    const end = steps.findIndex(
      (step) =>
        nameStatement(step.statement) === nameStatement(point) && step.occurrence === point.occurrence,
    );
    return steps.slice(0, end);
  }

  /** Whether any statement of the run may have written. */
  hasWrite({ sent }: Traced): boolean {
    return sent.some((statement) => statement.footprint.mayWrite.length > 0);
  }

  /** Call with a run of each request alone. */
  learnCommonUpdates(alone: readonly Traced[]): void {
    const updates = alone.map(({ sent }) =>
      sent.map(({ template }) => template).filter((one) => one.startsWith('update ')),
    );
    const common =
      updates.length < COMMON_MIN
        ? []
        : updates[0].filter((one) => updates.every((own) => own.includes(one)));
    this.#commonUpdates = new Set(common);
  }

  /**
   * Tables that every request updates without effect, such as a token's last use. All pairs would conflict there. A
   * time that only some requests set may be a guard, as that of the last reward is.
   */
  #listTouched(orders: readonly Traced[], own: readonly Step[]): Set<string> {
    const alike = own.filter(({ statement }) => this.#commonUpdates.has(statement.template));
    const hasEffect = (table: string): boolean =>
      orders.some((run) => {
        const changes = run.changes.filter((change) => nameChanged(change) === table);
        return this.#noise.hasEffect({ ...run, changes });
      });
    const tables = alike.flatMap(({ writes }) => writes);
    return new Set(tables.filter((table) => !table.endsWith(` ${ANY}`) && !hasEffect(table)));
  }

  /** How workers share a queue is tested with a single request (single.ts). */
  #listRacing(run: Traced, by: number): Step[] {
    const { queues } = this.#jobs;
    const sent = run.sent.map((one) =>
      queues.owns(one) && (one.isLate || this.#jobs.isStray(run.requests[one.by], one))
        ? { ...one, footprint: { ...one.footprint, mayRead: [], mayWrite: [] } }
        : one,
    );
    return this.#listSteps({ ...run, sent }, by);
  }

  /** A blocking command is at the server before its job is, so nothing can be timed by it. */
  #listUsual(alone: Traced): Step[] {
    return this.#listSteps(alone, 0).filter(
      ({ statement }) =>
        statement.poll?.isBlocking !== true && !this.#jobs.isStray(alone.requests[0], statement),
    );
  }

  #listSteps({ sent, changes }: Traced, by: number): Step[] {
    const { ignored } = this.#noise;
    const qualify = (service: string, tables: readonly string[]): string[] =>
      tables.flatMap((table) => (table !== ANY && ignored.hasTable(table) ? [] : `${service} ${table}`));
    const named = [
      ...new Set(sent.flatMap(({ service, footprint }) => qualify(service, footprint.mayWrite))),
    ];
    // Cascades change tables that no statement names.
    const compared = ignored.filter(changes).filter((change) => !this.#jobs.queues.has(change));
    const unnamed = [...new Set(compared.map(nameChanged))].filter((table) => !overlap([table], named));
    const counts = new Map<string, number>();
    const uncommitted = new Map<string, readonly string[]>();
    const mine = sent.filter((one) => one.by === by);
    return mine.map((statement) => {
      const { service, template, connection, continues, footprint } = statement;
      const own = qualify(service, footprint.mayWrite);
      const writes = own.length === 0 ? own : [...own, ...unnamed];
      const occurrence = (counts.get(`${service} ${template}`) ?? 0) + 1;
      counts.set(`${service} ${template}`, occurrence);
      const earlier = continues ? (uncommitted.get(`${service} ${connection}`) ?? []) : [];
      uncommitted.set(`${service} ${connection}`, [...new Set([...earlier, ...writes])]);
      const reads = qualify(service, footprint.mayRead);
      return { statement, occurrence, reads, writes: footprint.kind === 'commit' ? earlier : writes };
    });
  }
}

function nameChanged({ service, table }: Observation['changes'][number]): string {
  return `${service} ${table}`;
}

function overlap(some: readonly string[], others: readonly string[]): boolean {
  const covers = (all: string, table: string): boolean =>
    all.endsWith(` ${ANY}`) && table.startsWith(all.slice(0, -1));
  return some.some((one) =>
    others.some((other) => one === other || covers(one, other) || covers(other, one)),
  );
}

/** Only a backend can be held between a write and its own commit. */
function isAutocommit({ statement: { backend, continues, footprint } }: Step): boolean {
  const { kind, hasFailed, hasMissed } = footprint;
  return backend !== undefined && !continues && kind !== 'commit' && !hasFailed && !hasMissed;
}

/** Whether the statement makes a change permanent. What a transaction writes is lost with its connection. */
function isEffect({ writes, statement: { continues, footprint } }: Step): boolean {
  const { kind, hasFailed, hasMissed } = footprint;
  return writes.length > 0 && !hasFailed && !hasMissed && (kind === 'commit' || !continues);
}

function decides({ statement: { footprint } }: Step): boolean {
  return footprint.isConditional || footprint.mayWrite.includes(ANY);
}

function toPoints(steps: readonly Step[], isInside = false): Point[] {
  // Statements that a driver sends in one piece can only be held together.
  const apart = Map.groupBy(steps, ({ statement: { service, connection, bytes } }) =>
    [service, connection, bytes].join(),
  );
  const firsts = [...apart.values()].map(([step]) => step);
  return [...Map.groupBy(firsts, ({ statement }) => nameStatement(statement)).values()]
    .flatMap((loop) => loop.filter((_, at) => at < LOOP_HEAD || at === loop.length - 1))
    .map(({ statement: { service, template, footprint, isLate, role }, occurrence }) => ({
      service,
      template,
      occurrence,
      isInside,
      isRead: footprint.kind === 'read',
      isLate,
      isClaim: role === 'claim',
    }));
}
