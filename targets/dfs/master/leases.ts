/**
 * The master's side of leases. A lease lets one replica, the primary, append to the last chunk of a file without the
 * master. Both ends of a lease move the replicas to a new version, and a replica that misses this is stale.
 *
 * - To grant a lease, the master truncates the replicas to the chunk's length, so that they are equal. It logs the
 *   lease before any client learns of it.
 * - To revoke it, the master asks the replicas for their lengths, and logs the shortest. An acknowledged record is on
 *   all replicas, so it lies within that length. One replica with the new version is enough to stop the old primary.
 *
 * So the master need not wait for a lease to run out, and safety does not depend on clocks. Leases and versions are in
 * the log, so a new master inherits them. A replica moves only from the version that the request names, so a late
 * request of an earlier master at most repeats a step that the present one would take too.
 */
import { always, rarely, sometimes } from '../../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../../harness/node/program.ts';
import type { Answer, Chunk, ChunkId, Located } from '../messages.ts';
import type { File } from './metadata.ts';
import type { Namespace } from './namespace.ts';
import type { Peers } from '../peers.ts';
import type { Roster } from './roster.ts';
import { settingsOf, type Settings } from '../settings.ts';

const ADVANCE_MS = 1500;

export interface MasterState {
  readonly context: NodeContext;
  readonly peers: Peers;
  readonly namespace: Namespace;
  readonly roster: Roster;
  /** The chunks that are getting a lease or a replica. Each gets one at a time, and is not collected meanwhile. */
  readonly busy: Set<ChunkId>;
}

function runOnce<Key>(running: Map<Key, Promise<void>>, key: Key, work: () => Promise<void>): Promise<void> {
  return running.getOrInsertComputed(key, () => work().finally(() => running.delete(key)));
}

export class Leases {
  readonly #master: MasterState;
  readonly #settings: Settings;
  readonly #leases = new Map<ChunkId, { readonly chunk: Chunk; usedAt: number }>();
  readonly #granting = new Map<File, Promise<void>>();
  readonly #revoking = new Map<ChunkId, Promise<void>>();

  constructor(master: MasterState) {
    this.#master = master;
    this.#settings = settingsOf(master.context);
    master.namespace.observe((id, _before, chunk) => {
      if (chunk?.lease === undefined) this.#leases.delete(id);
      else this.#leases.set(id, { chunk, usedAt: master.context.clock.monotonic() });
    });
  }

  get size(): number {
    return this.#leases.size;
  }

  /** Returns the last chunk of the file, and grants a lease for it if necessary. Null if too few servers answer. */
  async leaseLastChunk(file: File): Promise<Located | null> {
    await runOnce(this.#granting, file, () => this.#ensureLease(file));
    const last = this.#master.namespace.locate(file, -1).at(0);
    return last?.chunk.lease === undefined ? null : last;
  }

  extend(id: ChunkId): void {
    const lease = this.#leases.get(id);
    if (lease !== undefined) lease.usedAt = this.#master.context.clock.monotonic();
  }

  expire(): void {
    const now = this.#master.context.clock.monotonic();
    for (const { chunk, usedAt } of this.#leases.values())
      if (now - usedAt > this.#settings.leaseMs || rarely('end a lease early')) void this.revoke(chunk);
  }

  /** Ends the lease of this version. The lease stays if no replica answers. */
  async revoke({ id, version }: Chunk): Promise<void> {
    const { context, namespace } = this.#master;
    const chunk = this.#leases.get(id)?.chunk;
    if (chunk?.version !== version) return;
    await runOnce(this.#revoking, id, async () => {
      const replicas = await this.#advance(chunk);
      if (replicas.size === 0 || !namespace.chunks.has(id)) return;
      const length = Math.min(...Array.from(replicas.values(), (replica) => replica.length));
      const ended = { id, version: version + 1, servers: [...replicas.keys()], length };
      sometimes(ended.servers.length < chunk.servers.length, 'a replica misses the end of a lease');
      namespace.log({ chunk: ended });
      context.log.info('lease-ended', ended);
    });
  }

  /** Continues the last chunk if all its replicas take part, and else begins a new one. */
  async #ensureLease(file: File): Promise<void> {
    const { namespace, roster, busy } = this.#master;
    const last = namespace.locate(file, -1).at(0)?.chunk;
    if (last?.lease !== undefined) return;
    const hasRoom =
      last !== undefined && last.length < this.#settings.fullBytes && !rarely('leave a chunk early');
    if (hasRoom && !busy.has(last.id) && (await this.#grant(file, last, last.servers.length))) return;
    const fresh = { id: namespace.nextId(), version: 0, servers: roster.placement(), length: 0 };
    await this.#grant(file, fresh, 0);
  }

  async #grant(file: File, chunk: Chunk, needed: number): Promise<boolean> {
    const { context, namespace, busy } = this.#master;
    busy.add(chunk.id);
    const replicas = await this.#advance(chunk);
    busy.delete(chunk.id);
    const { path } = file;
    if (replicas.size < Math.max(needed, this.#settings.replicasMin) || namespace.files.get(path) !== file)
      return false;
    const [primary, { life }] = context.random.pick([...replicas]);
    const servers = [...replicas.keys()];
    const leased = { ...chunk, version: chunk.version + 1, servers, lease: { primary, life } };
    always(leased.servers.length >= this.#settings.replicasMin, 'a lease has enough replicas');
    if (namespace.chunks.has(chunk.id)) namespace.log({ chunk: leased });
    else namespace.log({ change: { f: 'add', path, offset: namespace.lengthOf(file), chunks: [leased] } });
    context.log.info('lease-granted', { path, ...leased });
    return true;
  }

  /** Moves the replicas to the next version, and returns those that did. It is safe to repeat after a crash. */
  async #advance(chunk: Chunk): Promise<Map<NodeId, Answer<'advance'>>> {
    const { context, namespace, peers } = this.#master;
    await namespace.durable();
    always(namespace.isDurable(chunk), 'replicas move on only from a durable version');
    const { replicas: wanted, replicasMin: needed } = this.#settings;
    const gathering = { wanted, needed, timeoutMs: ADVANCE_MS };
    const replicas = await peers.gather(chunk.servers, 'advance', chunk, gathering);
    context.failPoint('before-version-logged');
    return replicas;
  }
}
