/**
 * A chunk server. It serves its replicas, is the primary of some, and reports to the master in heartbeats. Most
 * heartbeats carry only changes, so their cost does not grow with the number of replicas.
 */
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeStatus } from '../../harness/node/program.ts';
import { pause } from '../lib/calls.ts';
import type { MasterLink } from './master-link.ts';
import type { Chunk, ChunkId, Handlers, Heartbeat, Receipt, ServerProtocol } from './messages.ts';
import type { Peers } from './peers.ts';
import { Primary } from './primary.ts';
import type { Replica, Replicas } from './replicas.ts';
import { HEARTBEAT_MS, settingsOf, takeReport } from './settings.ts';

const SCRUB_MS = 1000;
/** One in this many heartbeats begins a report of all replicas. */
const COMPLETE_EVERY = 60;

export class ChunkServer {
  readonly #context: NodeContext;
  readonly #peers: Peers;
  readonly #master: MasterLink;
  readonly #replicas: Replicas;
  readonly #incarnation: string;
  readonly #primaries = new Map<ChunkId, Primary>();
  /** The chunks whose leases were used since the last heartbeat. */
  readonly #used = new Set<ChunkId>();
  /** Removals run one at a time, so that a large folder does not use up the file descriptors. */
  #removals = Promise.resolve();

  readonly handlers: Handlers<keyof ServerProtocol> = {
    ping: () => true,
    store: (id, _from, bytes) =>
      this.#logWrite({ id, version: 0, length: bytes.length }, this.#replicas.store(id, 0, bytes)),
    read: (request) => this.#replicas.read(request),
    copy: async ({ id, version, servers, length }) => {
      const bytes = await this.#peers.read(servers, { id, version, range: { offset: 0, length } });
      return bytes === undefined ? null : this.#replicas.store(id, version, bytes);
    },
    advance: async (chunk) => {
      const length = await this.#replicas.advance(chunk);
      const primary = this.#primaries.get(chunk.id);
      if (length !== null && primary?.chunk.version === chunk.version)
        always(length >= primary.committed, 'a lease ends with all that its primary has acknowledged');
      return length === null ? null : { length, life: this.#incarnation };
    },
    append: ({ chunk, record }, _from, bytes) => {
      this.#used.add(chunk.id);
      return this.#primaryOf(chunk)?.append(record, bytes) ?? null;
    },
    committed: (chunk) => this.#primaryOf(chunk)?.committed ?? null,
    mutate: (request, _from, bytes) => {
      const { id, version, offset } = request;
      const receipt = { id, version, length: offset + bytes.length };
      return this.#logWrite(receipt, this.#replicas.mutate(request, bytes));
    },
  };

  constructor(context: NodeContext, peers: Peers, master: MasterLink, replicas: Replicas) {
    this.#context = context;
    this.#peers = peers;
    this.#master = master;
    this.#replicas = replicas;
    this.#incarnation = `${context.clock.wall()}/${context.random.next()}`;
  }

  async start(): Promise<void> {
    await this.#replicas.recover();
    this.#context.log.info('chunk-server-started', { replicas: this.#replicas.index.size });
    void this.#sendHeartbeats();
    void this.#scrub();
  }

  status(): NodeStatus {
    const { index, damaged } = this.#replicas;
    return { role: 'chunk-server', replicas: index.size, damaged: damaged.size };
  }

  /** Logs a write once it is on disk. The checker `chunk-replication` counts these entries. */
  async #logWrite(receipt: Receipt, writing: Promise<true | null>): Promise<true | null> {
    const isWritten = await writing;
    if (isWritten) this.#context.log.info('replica-written', receipt);
    return isWritten;
  }

  /** This server's primary for the chunk, if it has the lease. The client passes the lease on, to save a message. */
  #primaryOf(chunk: Chunk): Primary | undefined {
    const known = this.#primaries.get(chunk.id);
    if (known?.chunk.version === chunk.version) return known;
    if (chunk.lease?.life !== this.#incarnation || !this.#isCurrent(chunk)) return undefined;
    always(chunk.lease.primary === this.#context.id, 'only the holder of a lease acts as primary');
    const primary = new Primary(this.#context, this.#peers, chunk);
    this.#primaries.set(chunk.id, primary);
    return primary;
  }

  #isCurrent({ id, version }: Chunk): boolean {
    return this.#replicas.index.get(id)?.version === version;
  }

  async #sendHeartbeats(): Promise<never> {
    const { index, damaged } = this.#replicas;
    const { reportMax } = settingsOf(this.#context);
    const unreported = new Set<ChunkId>();
    let wantsAll = false;
    for (let beat = 0; ; beat++) {
      const isComplete = wantsAll || beat % COMPLETE_EVERY === 0 || rarely('report all replicas');
      if (isComplete) for (const id of index.keys()) unreported.add(id);
      const lost = takeReport(new Set(damaged), reportMax);
      // Remembers each replica as it is now, so that `remove` can skip one that changes before the response arrives.
      const seen = new Map([...takeReport(unreported, reportMax), ...lost].map((id) => [id, index.get(id)]));
      sometimes(unreported.size > 0, 'a report needs several heartbeats');
      const heartbeat: Heartbeat = {
        held: [...seen.keys()],
        isComplete,
        damaged: lost,
        used: takeReport(this.#used, reportMax),
      };
      const answer = await this.#master.ask('heartbeat', heartbeat, Infinity);
      wantsAll = answer?.wantsAll === true;
      for (const id of answer?.garbage ?? []) this.#remove(id, seen.get(id));
      for (const id of answer?.review ?? []) {
        // The master expects this replica here. If it is not in the index, it is lost.
        if (index.has(id)) unreported.add(id);
        else damaged.add(id);
      }
      for (const [id, { chunk }] of this.#primaries) if (!this.#isCurrent(chunk)) this.#primaries.delete(id);
      await pause(this.#context.timers, HEARTBEAT_MS);
    }
  }

  #remove(id: ChunkId, seen: Replica | undefined): void {
    this.#removals = this.#removals.then(() => this.#replicas.remove(id, seen));
  }

  /** Finds damage in replicas that no client reads. The order is random, so that restarts do not starve any replica. */
  async #scrub(): Promise<never> {
    const { random, timers } = this.#context;
    let round: ChunkId[] = [];
    for (;;) {
      await pause(timers, SCRUB_MS);
      if (round.length === 0) round = random.shuffle([...this.#replicas.index.keys()]);
      const id = round.pop();
      if (id === undefined) continue;
      await this.#replicas.scrub(id);
      // A false alarm only costs a copy.
      if (rarely('take a replica for damaged')) this.#replicas.damaged.add(id);
    }
  }
}
