/** A cache server. It has nothing on disk, so after a restart it is empty, and begins a new session at the store. */
import type { JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeContext } from '../../harness/node/program.ts';
import { pause, type Calls } from '../lib/calls.ts';
import { Backlog } from '../lib/backlog.ts';
import { PIECE_BYTES_MAX } from '../lib/sizes.ts';
import { optionalNumberOf } from '../lib/requests.ts';
import type { Entries, Found } from './entries.ts';
import type { Changes, Joined, Row, ServerRequest, Update } from './messages.ts';
import { Placement, STORE } from './placement.ts';
import { parseKey, parseRow, parseToken } from './requests.ts';

const POLL_MS = 50;
const WRITE_MS = 2000;
/** A search sometimes uses these values instead. */
const RARE = { pollMs: 400, writeMs: 2 };

export interface ServerParts extends Joined {
  readonly context: NodeContext;
  readonly calls: Calls;
  readonly entries: Entries;
}

export class CacheServer {
  protected readonly context: NodeContext;
  readonly #calls: Calls;
  readonly #session: number;
  readonly #entries: Entries;
  readonly #backlog = new Backlog(PIECE_BYTES_MAX);
  /** The writes that wait for the store. The oldest comes first. */
  readonly #pendingWrites = new Set<number>();
  #placement: Placement;
  #writes = 0;
  #heard: number;

  constructor({ context, calls, session, members, entries }: ServerParts) {
    this.context = context;
    this.#placement = new Placement(members.servers);
    this.#calls = calls;
    this.#session = session;
    this.#entries = entries;
    // The server was empty when its session began, so earlier changes do not concern it.
    this.#heard = session;
  }

  /** The server has heard of all changes up to this version. */
  get heard(): number {
    return this.#heard;
  }

  get(body: JsonObject): Found {
    return this.#entries.find(this.#requireOwned(parseKey(body)));
  }

  fill(body: JsonObject): JsonObject {
    const ttlMs = optionalNumberOf(body, 'ttlMs');
    return {
      taken: this.#entries.fill(this.#requireOwned(parseKey(body)), parseToken(body), parseRow(body), ttlMs),
    };
  }

  write(update: Update, ttlMs?: number): Promise<null> {
    const name = this.#requireOwned(update.name);
    return this.#backlog.admit(update, async () => {
      // The lease keeps this copy from replacing a later value that arrives during the write.
      const token = this.#entries.lease(name);
      const row = await this.writeToStore(update, rarely('give up a write early') ? RARE.writeMs : WRITE_MS);
      this.context.failPoint('written-through');
      this.#entries.fill(name, token, row, ttlMs);
      return null;
    });
  }

  async listen(): Promise<never> {
    for (;;) {
      const since = this.#heard;
      const asked = this.context.clock.monotonic();
      const { upTo, changed, members } = (await this.#ask({ f: 'changes', since })) as Changes;
      always(upTo >= since, 'the versions of the store only grow');
      if (members !== undefined) {
        const sizeBefore = this.#entries.size;
        this.#placement = new Placement(members.servers);
        const isOwned = (name: string): boolean => this.#placement.serverOf(name) === this.context.id;
        // A key may return to this server later, and the server gets no invalidations for it in between.
        this.#entries.forget((name) => !isOwned(name));
        sometimes(this.#entries.size < sizeBefore, 'a server loses keys to another one');
        always(this.#entries.names.every(isOwned), 'a server holds only its own keys');
      }
      this.#entries.invalidate(changed, asked);
      this.#heard = upTo;
      await pause(this.context.timers, rarely('ask for changes late') ? RARE.pollMs : POLL_MS);
    }
  }

  /** Resolves with the row when the update is durable. Rejects if the outcome is unknown. */
  protected async writeToStore(update: Update, timeoutMs = WRITE_MS): Promise<Row> {
    const write = ++this.#writes;
    const heard = this.#heard;
    const [oldest] = this.#pendingWrites.add(write);
    const isOldest = this.#pendingWrites.values().every((pending) => pending >= oldest);
    always(isOldest, 'a server gives up no write that it waits for');
    const id = { session: this.#session, write, oldest };
    const row = await this.#ask({ f: 'write', update, id }, timeoutMs);
    this.#pendingWrites.delete(write);
    if (row === undefined) throw new Error('the store did not answer in time');
    const { version } = row as Row;
    always(version === 0 || version > heard, 'a write through the cache gets a new version');
    return row as Row;
  }

  #ask(request: ServerRequest, timeoutMs?: number): Promise<JsonObject | undefined> {
    return this.#calls.ask(STORE, request, timeoutMs);
  }

  /** Refuses keys of other servers, because only a key's own server gets its invalidations. */
  #requireOwned(name: string): string {
    const server = this.#placement.serverOf(name);
    if (server === this.context.id) return name;
    throw new Refusal(`misdirected: key ${name} belongs to ${server}`, { server });
  }
}
