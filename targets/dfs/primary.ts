/**
 * The primary of a chunk, for one lease. It gives each record its offset, and so decides the order on all replicas.
 * Records that arrive during one mutation share the next. A record is acknowledged when all replicas have it on disk.
 *
 * After a mutation has failed, the replicas may differ. The primary then takes no further record, and its clients ask
 * the master for a new lease.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext } from '../../harness/node/program.ts';
import type { Chunk } from './messages.ts';
import type { Peers } from './peers.ts';
import { settingsOf } from './settings.ts';

export const MUTATION_MS = 1000;

export class Primary {
  readonly chunk: Chunk;
  readonly #context: NodeContext;
  readonly #peers: Peers;
  readonly #fullBytes: number;
  /** The offset of each record by its name, so that a duplicate request appends nothing. */
  readonly #offsets = new Map<string, number>();
  readonly #waiting: Uint8Array[] = [];
  #end: number;
  #committed: number;
  /** Resolves after all mutations so far, with whether they succeeded. */
  #mutations = Promise.resolve(true);

  constructor(context: NodeContext, peers: Peers, chunk: Chunk) {
    this.chunk = chunk;
    this.#context = context;
    this.#peers = peers;
    this.#fullBytes = settingsOf(context).fullBytes;
    this.#end = this.#committed = chunk.length;
  }

  get committed(): number {
    return this.#committed;
  }

  /** The offset of the record. Null if the chunk is full, or if a replica has failed. */
  async append(record: string, bytes: Uint8Array): Promise<number | null> {
    sometimes(this.#offsets.has(record), 'a primary gets a record twice');
    if (!this.#offsets.has(record) && this.#end < this.#fullBytes) {
      this.#offsets.set(record, this.#end);
      this.#end += bytes.length;
      this.#waiting.push(bytes);
      if (this.#waiting.length === 1) this.#mutations = this.#mutations.then((ok) => ok && this.#mutate());
    }
    // This also waits if the record does not fit. Its client will revoke the lease, which would fail earlier records.
    await this.#mutations;
    const offset = this.#offsets.get(record);
    return offset !== undefined && offset < this.#committed ? offset : null;
  }

  async #mutate(): Promise<boolean> {
    const { id, version, servers } = this.chunk;
    sometimes(this.#waiting.length > 1, 'records share a mutation');
    const bytes = Buffer.concat(this.#waiting.splice(0));
    always(this.#committed + bytes.length === this.#end, 'a mutation puts each record at its offset');
    const mutation = { id, version, offset: this.#committed };
    const answers = await Promise.all(
      servers.map((server) => this.#peers.ask(server, 'mutate', mutation, { bytes, timeoutMs: MUTATION_MS })),
    );
    if (answers.some((answer) => answer !== true)) return false;
    this.#context.failPoint('before-append-reply');
    this.#committed += bytes.length;
    return true;
  }
}
