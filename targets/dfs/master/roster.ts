/**
 * What the master knows about the chunk servers from their heartbeats. It guides placement and repair, but safety does
 * not depend on it. Silence is counted in ticks, so that a master that was paused does not declare all servers dead.
 */
import { rarely } from '../../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../../harness/node/program.ts';
import type { Chunk, ChunkId } from '../messages.ts';
import { settingsOf } from '../settings.ts';

/** Ticks of silence until a server is quiet (gets new replicas last) or dead (its replicas are replaced). */
const SILENT_TICKS = { quiet: 3, dead: 10 };

export class Roster {
  readonly #context: NodeContext;
  readonly #servers = new Map<NodeId, { silence: number; readonly damaged: Set<ChunkId> }>();

  constructor(context: NodeContext) {
    this.#context = context;
    for (const server of settingsOf(context).servers) this.heard(server, []);
  }

  heard(server: NodeId, damaged: readonly ChunkId[]): void {
    this.#servers.set(server, { silence: 0, damaged: new Set(damaged) });
  }

  repaired(server: NodeId, id: ChunkId): void {
    this.#servers.get(server)?.damaged.delete(id);
  }

  tick(): void {
    for (const [server, state] of this.#servers) {
      if (rarely('take a server for dead')) state.silence = Math.max(state.silence, SILENT_TICKS.dead - 1);
      if (++state.silence === SILENT_TICKS.dead) this.#context.log.warn('server-dead', { server });
    }
  }

  get alive(): NodeId[] {
    return [...this.#servers.keys()].filter((server) => this.#heardWithin(server, SILENT_TICKS.dead));
  }

  isQuiet(server: NodeId): boolean {
    return !this.#heardWithin(server, SILENT_TICKS.quiet);
  }

  /** All servers, with the best for a new replica first. A replica on the writer's node saves a transfer. */
  placement(writer?: NodeId): NodeId[] {
    const rank = (server: NodeId): number => (server === writer ? -1 : Number(this.isQuiet(server)));
    return this.#context.random.shuffle([...this.#servers.keys()]).sort((a, b) => rank(a) - rank(b));
  }

  healthy({ id, servers }: Chunk): NodeId[] {
    return servers.filter(
      (server) =>
        this.#heardWithin(server, SILENT_TICKS.dead) && this.#servers.get(server)?.damaged.has(id) !== true,
    );
  }

  #heardWithin(server: NodeId, ticks: number): boolean {
    return (this.#servers.get(server)?.silence ?? Infinity) < ticks;
  }
}
