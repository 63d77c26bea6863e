/**
 * A cache server. It has nothing on disk: after a restart it is empty, and begins a new session at the store.
 *
 * Clients use it in two ways. A client that looks aside asks for a value here, reads the store on a miss, and writes to
 * the store. A client that writes through sends its write here, and the server passes it on to the store.
 *
 * A spare, or a server that has left, runs like the others but owns no keys.
 */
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
import { nameOf, rowOf, tokenOf } from './requests.ts';

/** Time between two polls for changes. */
const NEWS_GAP_MS = 50;
/** Time for a write at the store. After it, the outcome is unknown. */
const WRITE_MS = 2000;
/** The same two times on rare paths. */
const RARE = { newsGapMs: 400, writeMs: 2 };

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
  readonly #open = new Set<number>();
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

  /** Answers `get`: the value, or what to do without one. */
  get(body: JsonObject): Found {
    return this.#entries.find(this.#own(nameOf(body)));
  }

  /** Answers `fill`: takes the value that a client has read from the store. */
  fill(body: JsonObject): JsonObject {
    const ttlMs = optionalNumberOf(body, 'ttlMs');
    return { taken: this.#entries.fill(this.#own(nameOf(body)), tokenOf(body), rowOf(body), ttlMs) };
  }

  /** Answers `write` and `delete`: passes the update on to the store, and keeps a copy of the result. */
  write(update: Update, ttlMs?: number): Promise<null> {
    const name = this.#own(update.name);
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
        const held = this.#entries.size;
        this.#placement = new Placement(members.servers);
        // A key may come back, and the server hears nothing of it in between.
        this.#entries.forget((name) => this.#placement.serverOf(name) !== this.context.id);
        sometimes(this.#entries.size < held, 'a server loses keys to another one');
        always(
          this.#entries.names.every((name) => this.#placement.serverOf(name) === this.context.id),
          'a server holds only its own keys',
        );
      }
      this.#entries.invalidate(changed, asked);
      this.#heard = upTo;
      await pause(this.context.timers, rarely('ask for changes late') ? RARE.newsGapMs : NEWS_GAP_MS);
    }
  }

  /** Resolves with the row when the update is durable. Rejects if the outcome is unknown. */
  protected async writeToStore(update: Update, timeoutMs = WRITE_MS): Promise<Row> {
    const [write, heard] = [++this.#writes, this.#heard];
    const [oldest] = this.#open.add(write);
    always(
      [...this.#open].every((open) => open >= oldest),
      'a server gives up no write that it waits for',
    );
    const row = await this.#ask(
      { f: 'write', update, id: { session: this.#session, write, oldest } },
      timeoutMs,
    );
    this.#open.delete(write);
    if (row === undefined) throw new Error('the store did not answer in time');
    const { version } = row as Row;
    always(version === 0 || version > heard, 'a write through the cache gets a new version');
    return row as Row;
  }

  #ask(request: ServerRequest, timeoutMs?: number): Promise<JsonObject | undefined> {
    return this.#calls.ask(STORE, request, timeoutMs);
  }

  /** Refuses keys of other servers, because only a key's own server gets its invalidations. */
  #own(name: string): string {
    const server = this.#placement.serverOf(name);
    if (server === this.context.id) return name;
    throw new Refusal(`misdirected: key ${name} belongs to ${server}`, { server });
  }
}
