/**
 * Garbage collection. A replica is garbage unless the namespace lists it, or may list it soon. This one rule covers
 * removed files, stale replicas, and the remains of writes and copies that failed.
 *
 * The master never orders a removal, because a late order could remove a newer replica. Instead, a server lists
 * replicas in its heartbeat. The master responds with those that are garbage, and with those that the server should
 * list next (`review`). If that response is lost, the server's next complete report has these replicas too.
 *
 * A deposed master would regard the chunks of its successor as garbage. So the response waits until the log is durable.
 */
import { always, rarely } from '../../../harness/node/assertions.ts';
import type { NodeId } from '../../../harness/node/program.ts';
import type { MasterState } from './leases.ts';
import type { Answer, Chunk, ChunkId, Heartbeat } from '../messages.ts';
import type { File } from './metadata.ts';
import { UPLOADS } from '../paths.ts';
import { settingsOf, takeReport } from '../settings.ts';

export class Garbage {
  readonly #master: MasterState;
  /** The new chunks that are in no file yet, each with its time, the oldest first. A new master has none. */
  readonly #reserved = new Map<ChunkId, number>();
  /** The uploads at the last tick, each with the time since which it has not grown. */
  #uploads = new Map<File, { readonly chunks: number; readonly since: number }>();
  readonly #review: ReadonlyMap<NodeId, Set<ChunkId>>;
  readonly #fullyReported = new Set<NodeId>();
  /** The replicas that each server was last told to remove. Only an assertion uses them. */
  readonly #lastGarbage = new Map<NodeId, ReadonlySet<ChunkId>>();
  readonly #abandonedMs: number;
  readonly #reportMax: number;

  constructor(master: MasterState) {
    this.#master = master;
    const { servers, abandonedMs, reportMax } = settingsOf(master.context);
    this.#abandonedMs = abandonedMs;
    this.#reportMax = reportMax;
    this.#review = new Map(servers.map((server) => [server, new Set()]));
    master.namespace.observe((id, before, after) => {
      this.#reserved.delete(id);
      if (before === undefined && after !== undefined) {
        const wasGarbage = after.servers.some((server) => this.#lastGarbage.get(server)?.has(id) === true);
        always(!wasGarbage, 'no replica of a new chunk was called garbage', { id });
      }
      for (const server of before?.servers ?? []) {
        if (after?.servers.includes(server) !== true) this.#review.get(server)?.add(id);
      }
    });
  }

  /** Returns the id for a new chunk, and protects its replicas from collection while they are being written. */
  reserve(): ChunkId {
    const id = this.#master.namespace.nextId();
    this.#reserved.set(id, this.#master.context.clock.monotonic());
    return id;
  }

  release(chunks: readonly Chunk[]): void {
    for (const { id, servers } of chunks) {
      this.#reserved.delete(id);
      for (const server of servers) this.#review.get(server)?.add(id);
    }
  }

  isReserved(id: ChunkId): boolean {
    return this.#reserved.has(id);
  }

  expire(): void {
    const { context, namespace } = this.#master;
    const now = context.clock.monotonic();
    for (const [id, since] of this.#reserved) {
      if (now - since < this.#abandonedMs && !rarely('give up a new chunk early')) break;
      this.#reserved.delete(id);
    }
    const earlier = this.#uploads;
    this.#uploads = new Map();
    for (const file of namespace.under(UPLOADS)) {
      const seen = earlier.get(file);
      const since = seen?.chunks === file.chunks.length ? seen.since : now;
      if (now - since > this.#abandonedMs || rarely('give up an upload early'))
        namespace.log({ change: { f: 'remove', path: file.path } });
      else this.#uploads.set(file, { chunks: file.chunks.length, since });
    }
  }

  answer(server: NodeId, { held, isComplete }: Heartbeat): Answer<'heartbeat'> {
    const { namespace, busy } = this.#master;
    const isListed = (id: ChunkId): boolean => namespace.chunks.get(id)?.servers.includes(server) === true;
    const review = this.#review.get(server) ?? new Set();
    if (isComplete) {
      this.#fullyReported.add(server);
      // A server with a new disk learns here which replicas it has lost.
      const reported = new Set(held);
      for (const id of namespace.chunks.keys()) if (!reported.has(id) && isListed(id)) review.add(id);
    }
    const garbage = held.filter((id) => !isListed(id) && !busy.has(id) && !this.isReserved(id));
    if (garbage.length > 0) this.#lastGarbage.set(server, new Set(garbage));
    return {
      garbage,
      review: takeReport(review, this.#reportMax),
      wantsAll: !this.#fullyReported.has(server),
    };
  }
}
