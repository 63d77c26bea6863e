/**
 * The store behind the caches: a database with a durable log. Every write has a version, which is its place in the log.
 *
 * Each cache server asks the store which of its keys have changed after some version. The store rebuilds the recent
 * changes from its log when it restarts, so no invalidation is lost.
 *
 * The list of cache servers is in the same log, and a server gets a new list together with the changes. So a server
 * has heard of every change to the keys that its own list assigns to it, even while other servers use another list.
 *
 * A write takes effect at once, but no answer leaves the store before everything that it shows is on disk.
 */
import { equal, type Json, type JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId, NodeStatus } from '../../harness/node/program.ts';
import { DurableState, markOf } from '../lib/storage/durable-state.ts';
import { AppliedWrites, type Origin } from './applied-writes.ts';
import type { Changed, Changes, Joined, Members, Row, ServerRequest, Update } from './messages.ts';
import { changedServers, firstMembers } from './members.ts';
import { Placement } from './placement.ts';
import { RecentChanges, type SavedChanges } from './recent-changes.ts';

/** A record of the log. Without other fields, it only uses up a version. */
type LogRecord = {
  readonly version: number;
  /** The key that gets the row. Without a row, the key is deleted. */
  readonly name?: string;
  readonly row?: Row;
  readonly origin?: Origin;
  readonly members?: Members;
  /** Only at the end of a rewritten log, which has no records of deleted keys. */
  readonly recent?: SavedChanges;
};

const NO_ROW: Row = { value: null, version: 0 };
/** The assertion about invalidations reads all rows, so it leaves out larger stores. */
const CHECKED_ROWS_MAX = 1000;

export class Store {
  protected readonly context: NodeContext;
  protected readonly recent: RecentChanges;
  readonly #log: DurableState;
  readonly #rows = new Map<string, Row>();
  readonly #applied = new AppliedWrites();
  #members: Members;
  #placement: Placement;
  #version = 0;
  #reads = 0;

  constructor(context: NodeContext) {
    this.context = context;
    this.recent = new RecentChanges(Number(context.options.changesMax));
    this.#members = firstMembers(context);
    this.#placement = new Placement(this.#members.servers);
    this.#log = new DurableState(context.disk, 'store', () => this.#image());
  }

  recover(): Promise<void> {
    return this.#log.recover((record) => this.#replay(record as LogRecord));
  }

  #replay(record: LogRecord): void {
    this.#apply(record);
    if (record.name !== undefined) this.recent.add(record.name, record.version);
  }

  /** Returns a function that tells whether everything so far has reached the disk. */
  mark(): () => boolean {
    return markOf(this.#log);
  }

  status(): NodeStatus {
    const counts = { version: this.#version, reads: this.#reads, keys: this.#rows.size };
    return { role: 'primary', ...counts, members: this.#members };
  }

  read(name: string): Promise<Row> {
    this.#reads += 1;
    return this.#durableRow(name);
  }

  async write(update: Update): Promise<null> {
    await this.change(update);
    return null;
  }

  /** No values move: a server begins without the keys that it takes over. */
  changeMembers(body: JsonObject): Promise<Members> {
    const servers = changedServers(this.context, this.#members.servers, body);
    const version = this.#version + 1;
    if (servers.length !== this.#members.servers.length) {
      this.#record({ version, members: { epoch: version, servers } });
    }
    return this.#whenDurable(this.#members);
  }

  async serve(server: NodeId, request: ServerRequest): Promise<JsonObject> {
    const members = this.#members;
    if (request.f === 'join') return this.#whenDurable<Joined>({ session: this.advance(), members });
    if (request.f === 'changes') {
      const changes = { upTo: this.#version, changed: this.changedAfter(request.since, server) };
      this.#checkChanges(request.since, server, changes.changed);
      return this.#whenDurable<Changes>(request.since < members.epoch ? { ...changes, members } : changes);
    }
    const origin = { ...request.id, server };
    const isNew = this.#applied.isNew(origin);
    sometimes(!isNew, 'the store ignores a late or repeated write');
    if (isNew) await this.change(request.update, origin);
    return this.#durableRow(request.update.name);
  }

  #checkChanges(since: number, server: NodeId, changed: Changed): void {
    always(since <= this.#version, 'the store has every version that a server asks about');
    sometimes(changed === 'all', 'a server has missed too many changes');
    if (changed === 'all' || since === this.#version || this.#rows.size > CHECKED_ROWS_MAX) return;
    for (const [name, { version }] of this.#rows) {
      if (version > since && this.#placement.serverOf(name) === server)
        always(changed[name] >= version, 'a server hears of every write to its keys');
    }
  }

  protected async change(update: Update, origin?: Origin): Promise<void> {
    this.recent.add(update.name, this.enter(update, origin));
    this.context.failPoint('write-recorded');
    await this.durable();
    this.context.failPoint('write-durable');
  }

  /** Logs an update and applies it. Returns its version. */
  protected enter({ name, value }: Update, origin?: Origin): number {
    const version = this.#version + 1;
    const row = value === undefined ? {} : { row: { value, version } };
    this.#record({ version, name, ...row, ...(origin && { origin }) });
    return version;
  }

  protected changedAfter(since: number, server: NodeId): Changed {
    return this.recent.after(since, (name) => this.#placement.serverOf(name) === server);
  }

  protected advance(): number {
    this.#record({ version: this.#version + 1 });
    return this.#version;
  }

  protected durable(): Promise<void> {
    return this.#log.durable();
  }

  #durableRow(name: string): Promise<Row> {
    const { value, version } = this.#rows.get(name) ?? NO_ROW;
    return this.#whenDurable({ value, version });
  }

  async #whenDurable<Answer>(answer: Answer): Promise<Answer> {
    await this.durable();
    return answer;
  }

  #record(record: LogRecord): void {
    always(record.version === this.#version + 1, 'each record has the next version');
    this.#log.record(record);
    this.#apply(record);
    always(this.#members.servers.length > 0, 'a cache server remains');
  }

  #apply({ version, name, row, origin, members, recent }: LogRecord): void {
    this.#version = version;
    if (name !== undefined) {
      if (row === undefined) this.#rows.delete(name);
      else this.#rows.set(name, row);
    }
    if (origin !== undefined) this.#applied.add(origin);
    if (recent !== undefined) this.recent.restore(recent);
    if (members === undefined) return;
    this.#members = members;
    this.#placement = new Placement(members.servers);
  }

  #image(): LogRecord[] {
    const version = this.#version;
    const image: LogRecord[] = [
      ...[...this.#rows].map(([name, row]) => ({ version: row.version, name, row })),
      ...this.#applied.all().map((origin) => ({ version, origin })),
      { version, members: this.#members, recent: this.recent.save() },
    ];
    const rebuilt = new Store(this.context);
    for (const record of image) rebuilt.#replay(record);
    always(equal(rebuilt.#summary(), this.#summary()), 'a shortened log rebuilds the store');
    return image;
  }

  #summary(): Json {
    return [this.#version, [...this.#rows], this.#applied.all(), this.#members, this.recent.save()];
  }
}
