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

const BYTES_PER_MS = 8000;

export class Repair {
  readonly #master: MasterState;
  readonly #leases: Leases;
  readonly #replicas: number;
  /** The chunks that may need a replica. A round looks only at these, so an idle master has no work. */
  readonly #doubtful = new Set<ChunkId>();
  /** The live servers at the start of the round. */
  #alive = '';

  constructor(master: MasterState, leases: Leases) {
    this.#master = master;
    this.#leases = leases;
    this.#replicas = settingsOf(master.context).replicas;
    master.namespace.observe((id) => this.consider(id));
  }

  consider(id: ChunkId): void {
    this.#doubtful.add(id);
  }

  async run(): Promise<never> {
    const { context, roster } = this.#master;
    for (;;) {
      await pause(context.timers, HEARTBEAT_MS);
      for (const { id } of this.#plan()) {
        // A server has died or returned, so other chunks may be more urgent.
        if (roster.alive.join() !== this.#alive) break;
        await this.#repair(id);
      }
    }
  }

  #plan(): Chunk[] {
    const { namespace, roster } = this.#master;
    const alive = roster.alive.join();
    const ids = [...(alive === this.#alive ? this.#doubtful : namespace.chunks.keys())];
    this.#alive = alive;
    this.#doubtful.clear();
    const needy = ids.flatMap((id) => this.#needy(id) ?? []);
    for (const { id } of needy) this.consider(id);
    return needy.sort((a, b) => roster.healthy(a).length - roster.healthy(b).length);
  }

  /** The chunk, if it needs a replica and the live servers can make one. */
  #needy(id: ChunkId): Chunk | undefined {
    const { namespace, roster } = this.#master;
    const chunk = namespace.chunks.get(id);
    const { alive } = roster;
    if (chunk?.servers.some((server) => alive.includes(server)) !== true) return undefined;
    return roster.healthy(chunk).length < Math.min(this.#replicas, alive.length) ? chunk : undefined;
  }

  async #repair(id: ChunkId): Promise<void> {
    const { context, namespace, roster, busy } = this.#master;
    const needy = this.#needy(id);
    if (needy === undefined || busy.has(id)) return;
    const healthy = roster.healthy(needy);
    const target = roster.placement().find((server) => !healthy.includes(server));
    if (target === undefined || roster.isQuiet(target)) return;
    busy.add(id);
    // The copy of a growing chunk would miss records.
    await this.#leases.revoke(needy);
    // The end of a lease during the wait would not be durable, and the next master could find another length.
    const chunk = namespace.chunks.get(id);
    await namespace.durable();
    if (chunk !== undefined && chunk.lease === undefined) await this.#copy(chunk, target);
    busy.delete(id);
    await pause(context.timers, needy.length / BYTES_PER_MS);
  }

  async #copy(chunk: Chunk, target: NodeId): Promise<void> {
    const { context, namespace, peers, roster } = this.#master;
    const { id } = chunk;
    always(namespace.isDurable(chunk), 'only a durable version is copied');
    if ((await peers.ask(target, 'copy', chunk)) !== true || !namespace.chunks.has(id)) return;
    context.failPoint('before-copy-logged');
    roster.repaired(target, id);
    const servers = [...new Set([target, ...roster.healthy(chunk), ...chunk.servers])].slice(
      0,
      this.#replicas,
    );
    always(servers.length >= Math.min(chunk.servers.length, this.#replicas), 'a repair loses no replica');
    sometimes(
      chunk.servers.some((server) => !servers.includes(server)),
      'a repair replaces a replica',
    );
    namespace.log({ chunk: { ...chunk, servers } });
    context.log.info('chunk-copied', { id, to: target, servers });
  }
}
