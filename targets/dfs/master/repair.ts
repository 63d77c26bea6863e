/**
 * Re-replication. The master orders a copy of each chunk that has too few intact replicas on live servers. Chunks with
 * the fewest go first. One copy runs at a time, at a limited rate, so that clients keep most of the bandwidth.
 *
 * A damaged or unreachable replica is given up only when its replacement exists, because it may hold the last intact
 * copy of some block.
 */
import { always, sometimes } from '../../../harness/node/assertions.ts';
import type { NodeId } from '../../../harness/node/program.ts';
import { pause } from '../../lib/calls.ts';
import type { Leases, MasterState } from './leases.ts';
import type { Chunk, ChunkId } from '../messages.ts';
import { HEARTBEAT_MS, settingsOf } from '../settings.ts';

const COPY_BYTES_PER_MS = 8000;

export class Repair {
  readonly #master: MasterState;
  readonly #leases: Leases;
  readonly #replicas: number;
  /** The chunks that may need a replica. A round looks only at these, so an idle master has no work. */
  readonly #candidates = new Set<ChunkId>();
  /** The names of the live servers at the start of the round, joined for comparison. */
  #aliveAtStart = '';

  constructor(master: MasterState, leases: Leases) {
    this.#master = master;
    this.#leases = leases;
    this.#replicas = settingsOf(master.context).replicas;
    master.namespace.observe((id) => this.consider(id));
  }

  consider(id: ChunkId): void {
    this.#candidates.add(id);
  }

  async run(): Promise<never> {
    const { context, roster } = this.#master;
    for (;;) {
      await pause(context.timers, HEARTBEAT_MS);
      for (const { id } of this.#plan()) {
        // A server has died or returned, so other chunks may be more urgent.
        if (roster.alive.join() !== this.#aliveAtStart) break;
        await this.#repair(id);
      }
    }
  }

  #plan(): Chunk[] {
    const { namespace, roster } = this.#master;
    const alive = roster.alive.join();
    // When a server dies or returns, any chunk may need a repair.
    const ids = [...(alive === this.#aliveAtStart ? this.#candidates : namespace.chunks.keys())];
    this.#aliveAtStart = alive;
    this.#candidates.clear();
    const repairable = ids.flatMap((id) => this.#findRepairable(id) ?? []);
    for (const { id } of repairable) this.consider(id);
    return repairable.sort((a, b) => roster.healthy(a).length - roster.healthy(b).length);
  }

  /** The chunk, if it needs a replica and the live servers can make one. */
  #findRepairable(id: ChunkId): Chunk | undefined {
    const { namespace, roster } = this.#master;
    const chunk = namespace.chunks.get(id);
    const { alive } = roster;
    if (chunk?.servers.some((server) => alive.includes(server)) !== true) return undefined;
    return roster.healthy(chunk).length < Math.min(this.#replicas, alive.length) ? chunk : undefined;
  }

  async #repair(id: ChunkId): Promise<void> {
    const { context, namespace, roster, busy } = this.#master;
    const repairable = this.#findRepairable(id);
    if (repairable === undefined || busy.has(id)) return;
    const healthy = roster.healthy(repairable);
    const target = roster.placement().find((server) => !healthy.includes(server));
    if (target === undefined || roster.isQuiet(target)) return;
    busy.add(id);
    // The copy of a growing chunk would miss records.
    await this.#leases.revoke(repairable);
    // Read before the wait: a lease that ends during the wait is not durable, and the next master could undo that.
    const chunk = namespace.chunks.get(id);
    await namespace.durable();
    if (chunk !== undefined && chunk.lease === undefined) await this.#copy(chunk, target);
    busy.delete(id);
    await pause(context.timers, repairable.length / COPY_BYTES_PER_MS);
  }

  async #copy(chunk: Chunk, target: NodeId): Promise<void> {
    const { context, namespace, peers, roster } = this.#master;
    const { id } = chunk;
    always(namespace.isDurable(chunk), 'only a durable version is copied');
    if ((await peers.ask(target, 'copy', chunk)) !== true || !namespace.chunks.has(id)) return;
    context.failPoint('before-copy-logged');
    roster.repaired(target, id);
    // The new replica comes first and unhealthy ones last, so that those are dropped if there are too many.
    const ranked = new Set([target, ...roster.healthy(chunk), ...chunk.servers]);
    const servers = [...ranked].slice(0, this.#replicas);
    always(servers.length >= Math.min(chunk.servers.length, this.#replicas), 'a repair loses no replica');
    const dropsReplica = chunk.servers.some((server) => !servers.includes(server));
    sometimes(dropsReplica, 'a repair replaces a replica');
    namespace.log({ chunk: { ...chunk, servers } });
    context.log.info('chunk-copied', { id, to: target, servers });
  }
}
