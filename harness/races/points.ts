/**
 * Where a request is held or broken. A hold before a write or a commit that conflicts with the other request shows the
 * races that a hold anywhere would, in the applications that were measured, with a tenth of the trials.
 *
 * Statements conflict if they touch one table, and one of them writes. Their text tells the tables, and errs towards
 * more: every word that names a table counts as a read. All of Redis counts as one table, and so does a mock.
 */
import type { Cue } from '../cluster/application.ts';
import type { Schema } from '../external/databases/change.ts';
import type { Noise } from './judge/noise.ts';
import type { Observation } from './observation.ts';
import { type Sent, findEffect } from './traffic.ts';

const ANY = '*';
const WRITE =
  /(?:^|[(;)] )(?:insert into|update|delete from|merge into|truncate|copy)(?: table| only)* (?:\S+ \. )?(\S+)/g;
/** The text of these does not tell what they run. */
const OPAQUE = /^(?:call|do|execute)\b/;
/** A write that decides by what it reads. */
const CONDITIONAL = /^with |\bselect\b/;
/** Of a statement in a loop, the first two and the last are enough. */
const LOOP_HEAD = 2;
/** With fewer requests, an update that they all send may be their business, and pruning saves little. */
const COMMON_MIN = 6;

export interface Point extends Omit<Cue, 'action'> {
  /** Whether the statement runs first, and is held between its write and its own commit. */
  readonly isInside: boolean;
}

/** A run with its statements as they were sent. `isLate`: after the response, or by a worker. */
export interface Traced extends Observation {
  readonly sent: readonly (Sent & { readonly by: number | undefined; readonly isLate: boolean })[];
}

/** Tables as `service table`. */
interface Footprint {
  readonly reads: readonly string[];
  readonly writes: readonly string[];
}

interface Step extends Footprint {
  readonly statement: Traced['sent'][number];
  readonly occurrence: number;
  /** Its writes are then those of its transaction. */
  readonly isCommit: boolean;
}

export class Points {
  readonly #schemas: ReadonlyMap<string, { readonly schema: Schema }>;
  readonly #noise: Noise;
  readonly #footprints = new Map<string, Footprint>();
  #commonUpdates = new Set<string>();

  constructor(schemas: ReadonlyMap<string, { readonly schema: Schema }>, noise: Noise) {
    this.#schemas = schemas;
    this.#noise = noise;
  }

  /** @param orders the serial runs of a pair; the first one begins with the request `held` */
  listHolds(orders: readonly Traced[], held: number): Point[] {
    const own = this.#listSteps(orders[0], held);
    // A request with itself has one order, in which the repetition may be refused before it writes.
    const others = [
      ...orders.flatMap((run) => this.#listSteps(run, 1 - held)),
      ...(orders.length === 1 ? own : []),
    ];
    const touched = this.#listTouched(orders, own);
    const keep = (tables: readonly string[]): string[] => tables.filter((table) => !touched.has(table));
    const read = [...new Set(others.flatMap(({ reads }) => reads))];
    const written = keep([...new Set(others.flatMap(({ writes }) => writes))]);
    const writesShared = ({ writes }: Step): boolean => overlap(keep(writes), [...read, ...written]);
    const first = own.findIndex((step) => writesShared(step) || overlap(step.reads, written));
    const writing = own.filter(writesShared);
    // A hold before the first conflict is a serial order. But an earlier read of Redis may have been taken for a poll.
    const before = writing.filter((step) => step !== own[first] || step.statement.wire === 'redis');
    const single = writing.filter(isAutocommit);
    const inside = single.filter((step) => before.length === 0 || decides(step));
    return [...toPoints(before, false), ...toPoints(inside, true)];
  }

  /** A response cannot tell of work that comes after it. */
  listBreaks(alone: Traced): Point[] {
    return toPoints(
      this.#listSteps(alone, 0).filter(({ writes, statement }) => writes.length > 0 && !statement.isLate),
      false,
    );
  }

  /** Whether any statement of the run may have written. */
  hasWrite({ sent }: Traced): boolean {
    return sent.some((statement) => this.#findFootprint(statement).writes.length > 0);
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
    return new Set(tables.filter((table) => !table.endsWith(ANY) && !hasEffect(table)));
  }

  #listSteps({ sent, changes }: Traced, by: number): Step[] {
    const named = sent.flatMap((statement) => this.#findFootprint(statement).writes);
    // Cascades and partitions change tables that no statement names.
    const unnamed = [...new Set(changes.map(nameChanged))].filter((table) => !overlap([table], named));
    const counts = new Map<string, number>();
    const uncommitted = new Map<string, readonly string[]>();
    // In a serial run, what a worker does belongs to the request whose turn it is.
    const mine = sent.filter((one) => (one.by ?? one.turn) === by);
    return mine.map((statement) => {
      const { service, template, connection, continues } = statement;
      const { reads, writes: own } = this.#findFootprint(statement);
      const writes = own.length === 0 ? own : [...own, ...unnamed];
      const occurrence = (counts.get(`${service} ${template}`) ?? 0) + 1;
      counts.set(`${service} ${template}`, occurrence);
      const earlier = continues ? (uncommitted.get(`${service} ${connection}`) ?? []) : [];
      uncommitted.set(`${service} ${connection}`, [...new Set([...earlier, ...writes])]);
      const isCommit = template.startsWith('commit ');
      return { statement, occurrence, isCommit, reads, writes: isCommit ? earlier : writes };
    });
  }

  #findFootprint(statement: Sent): Footprint {
    const { service, template } = statement;
    const schema = this.#schemas.get(service)?.schema;
    const qualify = (tables: readonly string[]): string[] => tables.map((table) => `${service} ${table}`);
    if (schema === undefined) {
      const effect = findEffect(statement);
      return { reads: qualify(effect ? [ANY] : []), writes: qualify(effect === 'write' ? [ANY] : []) };
    }
    let footprint = this.#footprints.get(`${service} ${template}`);
    if (footprint === undefined) {
      const { reads, writes } = readFootprint(template, schema);
      footprint = { reads: qualify(reads), writes: qualify(writes) };
      this.#footprints.set(`${service} ${template}`, footprint);
    }
    return footprint;
  }
}

function readFootprint(template: string, schema: Schema): Footprint {
  if (template.startsWith('commit ')) return { reads: [], writes: [] };
  const mentions = (name: string): boolean => ` ${template} `.includes(` ${name.toLowerCase()} `);
  const tables = new Map(
    Object.entries(schema.tables).map(([name, parents]) => [name.toLowerCase(), parents.map(toLowerCase)]),
  );
  const targets = [...template.matchAll(WRITE)].map(([, name]) => name);
  // A target that is not a table is a view, a temporary table, or a name with odd signs.
  const isOpaque =
    OPAQUE.test(template) ||
    schema.functions.some((name) => mentions(`${name} (`)) ||
    targets.some((name) => !tables.has(name) || schema.triggered.map(toLowerCase).includes(name));
  if (isOpaque) return { reads: [ANY], writes: [ANY] };
  const parents = targets.flatMap((name) => tables.get(name) ?? []);
  const children = [...tables.keys()].filter((name) =>
    tables.get(name)?.some((one) => targets.includes(one)),
  );
  const isUnclear = template.endsWith('…') || schema.views.some(mentions);
  return {
    reads: isUnclear ? [ANY] : [...[...tables.keys()].filter(mentions), ...parents],
    // A deletion also affects the rows that another request is about to add.
    writes: /\b(?:delete from|truncate) /.test(template) ? [...targets, ...children] : targets,
  };
}

function toLowerCase(name: string): string {
  return name.toLowerCase();
}

function nameChanged({ service, table }: Observation['changes'][number]): string {
  return `${service} ${table.slice(table.lastIndexOf('.') + 1).toLowerCase()}`;
}

function overlap(some: readonly string[], others: readonly string[]): boolean {
  const covers = (all: string, table: string): boolean =>
    all.endsWith(ANY) && table.startsWith(all.slice(0, -1));
  return some.some((one) =>
    others.some((other) => one === other || covers(one, other) || covers(other, one)),
  );
}

function isAutocommit({ statement: { wire, continues, outcome }, isCommit }: Step): boolean {
  return wire === 'postgres' && !continues && !isCommit && !/^error|^[A-Z]+(?: 0)+$/.test(outcome);
}

function decides({ statement, writes }: Step): boolean {
  return CONDITIONAL.test(statement.template) || writes.some((table) => table.endsWith(ANY));
}

function toPoints(steps: readonly Step[], isInside: boolean): Point[] {
  // Statements that a driver sends in one piece can only be held together.
  const apart = Map.groupBy(steps, ({ statement: { service, connection, bytes } }) =>
    [service, connection, bytes].join(),
  );
  const loops = Map.groupBy(
    apart.values(),
    ([{ statement }]) => `${statement.service} ${statement.template}`,
  );
  return [...loops.values()]
    .flatMap((loop) => loop.filter((_, at) => at < LOOP_HEAD || at === loop.length - 1))
    .map(
      ([
        {
          statement: { service, template },
          occurrence,
        },
      ]) => ({ service, template, occurrence, isInside }),
    );
}
