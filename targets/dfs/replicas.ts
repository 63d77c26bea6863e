/**
 * The replicas on a chunk server's disk. Each is a file with only the chunk's bytes. A logged index has its version,
 * its length, and a checksum for each block. No byte leaves this class before its block has been checked.
 *
 * The index decides what exists: bytes beyond the logged length are left over from an append that failed. A replica
 * enters the index before its file is made and leaves it after its file is gone, so a crash leaves no unknown file.
 * Operations on one replica run one at a time. A disk error ends the node, as in lib/storage/journal.ts.
 */
import { equal } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { ByteRange, NodeContext } from '../../harness/node/program.ts';
import { crc32 } from '../lib/storage/checksum.ts';
import { DurableState } from '../lib/storage/durable-state.ts';
import type { Chunk, ChunkId, Request } from './messages.ts';
import type { Settings } from './settings.ts';

type Limits = Pick<Settings, 'blockBytes' | 'tombstonesKept' | 'journalSlackBytes'>;

/** A replica's entry in the index. Each change makes a new object, so `remove` can detect changes. */
export type Replica = Readonly<{
  id: ChunkId;
  version: number;
  length: number;
  checksums: readonly number[];
}>;
/** The index's journal has replicas, tombstones with the version that was `removed`, and the value of `#forgotten`. */
type Entry = Replica | Readonly<{ id: ChunkId; removed: number }> | Readonly<{ forgotten: ChunkId }>;

const fileOf = (id: ChunkId): string => `chunk-${id}`;
const emptyReplica = (id: ChunkId, version: number): Replica => ({ id, version, length: 0, checksums: [] });

/** Extends the last block's checksum without reading the block, so that damage in it can still be found. */
function extended(replica: Replica, bytes: Uint8Array, { blockBytes }: Limits): Replica {
  const checksums = [...replica.checksums];
  for (let at = 0; at < bytes.length;) {
    const block = Math.floor((replica.length + at) / blockBytes);
    const end = (block + 1) * blockBytes - replica.length;
    checksums[block] = crc32(bytes.subarray(at, end), checksums.at(block));
    at = end;
  }
  return { ...replica, length: replica.length + bytes.length, checksums };
}

export class Replicas {
  /** The replicas that have failed a check, or that should be here and are not. */
  readonly damaged = new Set<ChunkId>();
  readonly #context: NodeContext;
  readonly #limits: Limits;
  readonly #state: DurableState;
  readonly #index = new Map<ChunkId, Replica>();
  /** The versions of removed replicas. Without them, a late message could revive a lease that has ended. */
  readonly #tombstones = new Map<ChunkId, number>();
  /** The highest chunk whose tombstone was dropped. No chunk up to it gets a new lease here. */
  #forgotten = 0;
  readonly #queues = new Map<ChunkId, Promise<unknown>>();

  constructor(context: NodeContext, limits: Limits) {
    this.#limits = limits;
    this.#context = context;
    const image = (): Entry[] => [
      { forgotten: this.#forgotten },
      ...Array.from(this.#tombstones, ([id, removed]) => ({ id, removed })),
      ...this.#index.values(),
    ];
    this.#state = new DurableState(context.disk, 'replicas', image, limits.journalSlackBytes);
  }

  get index(): ReadonlyMap<ChunkId, Replica> {
    return this.#index;
  }

  recover(): Promise<void> {
    return this.#state.recover((entry) => this.#apply(entry as Entry));
  }

  /** Null if the replica is missing, stale, too short or damaged. */
  read({ id, version, range }: Request<'read'>): Promise<Uint8Array | null> {
    return this.#serially(id, async (replica) => {
      if (replica === undefined || replica.version < version) return null;
      return this.#readVerified(replica, range);
    });
  }

  scrub(id: ChunkId): Promise<void> {
    return this.#serially(id, async (replica) => {
      if (replica !== undefined) await this.#readVerified(replica, { offset: 0, length: replica.length });
    });
  }

  /** Stores a whole replica. A late request never shortens a newer replica or lowers its version. */
  store(id: ChunkId, version: number, bytes: Uint8Array): Promise<true | null> {
    return this.#serially(id, async (old = emptyReplica(id, version)) => {
      if (old.version > version && old.length !== bytes.length) return null;
      const stored = extended(emptyReplica(id, Math.max(version, old.version)), bytes, this.#limits);
      if (old.version >= version && old.length === bytes.length)
        always(equal(old.checksums, stored.checksums), 'the bytes of a chunk never change', { id, version });
      await this.#log(stored);
      this.#context.failPoint('before-chunk-stored');
      await this.#context.disk.replace(fileOf(id), bytes);
      this.damaged.delete(id);
      return true;
    });
  }

  /**
   * Moves the replica to the chunk's next version, and returns its length. If a lease begins, the replica is cut to
   * the chunk's length. A damaged replica refuses, because the master may give up all others for it.
   */
  advance({ id, version, length, lease }: Chunk): Promise<number | null> {
    return this.#serially(id, async (replica = emptyReplica(id, 0)) => {
      const beginsLease = lease === undefined;
      const kept = beginsLease ? length : replica.length;
      const isRepeated = replica.version === version + 1 && replica.length === kept;
      if (isRepeated) return kept;
      if (replica.version !== version || (this.#tombstones.get(id) ?? 0) > version) return null;
      if (beginsLease && id <= this.#forgotten) return null;
      always(replica.length >= length, 'a current replica has all committed bytes', { id, version });
      sometimes(replica.length > kept, 'a new lease cuts a replica');
      const bytes = await this.#readVerified(replica, { offset: 0, length: kept });
      if (bytes === null) return null;
      // Replacing the file closes the descriptor that the appends of the lease have kept open.
      if (!beginsLease) await this.#context.disk.replace(fileOf(id), bytes);
      await this.#log(extended(emptyReplica(id, version + 1), bytes, this.#limits));
      return kept;
    });
  }

  mutate({ id, version, offset }: Request<'mutate'>, bytes: Uint8Array): Promise<true | null> {
    const { disk, failPoint } = this.#context;
    return this.#serially(id, async (replica) => {
      if (replica?.version !== version) return null;
      const isNextOrOld = offset === replica.length || offset + bytes.length <= replica.length;
      always(isNextOrOld, 'a replica has all earlier mutations of its lease', { id, version, offset });
      if (offset > replica.length) return null;
      // A primary uses each offset once, so this is a duplicate of an earlier request.
      if (offset < replica.length) return true;
      if (!(await this.#trim(replica))) return null;
      disk.append(fileOf(id), bytes);
      await disk.sync(fileOf(id));
      failPoint('before-mutation-logged');
      const { blockBytes } = this.#limits;
      sometimes(offset % blockBytes > 0 && offset > blockBytes, 'an append extends a later block');
      await this.#log(extended(replica, bytes, this.#limits));
      return true;
    });
  }

  /** Removes the replica, unless it has changed since it was `seen`. */
  remove(id: ChunkId, seen: Replica | undefined): Promise<void> {
    return this.#serially(id, async (replica) => {
      if (replica !== seen) return;
      this.damaged.delete(id);
      if (replica === undefined) return;
      await this.#context.disk.remove(fileOf(id));
      void this.#log({ id, removed: Math.max(replica.version, this.#tombstones.get(id) ?? 0) });
    });
  }

  protected isIntact(block: Uint8Array, checksum: number): boolean {
    return crc32(block) === checksum;
  }

  async #readVerified(replica: Replica, { offset, length }: ByteRange): Promise<Uint8Array | null> {
    const { id, checksums } = replica;
    const { blockBytes } = this.#limits;
    if (offset + length > replica.length) return null;
    if (length === 0) return new Uint8Array();
    const start = offset - (offset % blockBytes);
    const end = Math.min(replica.length, Math.ceil((offset + length) / blockBytes) * blockBytes);
    const bytes = await this.#context.disk.read(fileOf(id), { offset: start, length: end - start });
    if (bytes?.length !== end - start) return this.#markDamaged(id, start, 'length');
    for (let at = start; at < end; at += blockBytes) {
      const block = bytes.subarray(at - start, at - start + blockBytes);
      if (!this.isIntact(block, checksums[at / blockBytes])) return this.#markDamaged(id, at, 'checksum');
    }
    if (bytes.length === replica.length) this.damaged.delete(id);
    return bytes.subarray(offset - start, offset - start + length);
  }

  #markDamaged(id: ChunkId, offset: number, cause: 'length' | 'checksum'): null {
    if (!this.damaged.has(id)) this.#context.log.warn('replica-damaged', { id, offset, cause });
    this.damaged.add(id);
    return null;
  }

  /** Drops the bytes beyond the logged length. False if the replica turns out to be damaged. */
  async #trim(replica: Replica): Promise<boolean> {
    const { disk } = this.#context;
    const { id, length } = replica;
    if ((await disk.read(fileOf(id), { offset: length, length: 1 }))?.length !== 1) return true;
    const bytes = await this.#readVerified(replica, { offset: 0, length });
    if (bytes !== null) await disk.replace(fileOf(id), bytes);
    return bytes !== null;
  }

  #log(entry: Entry): Promise<void> {
    if ('version' in entry) {
      const { id, version, length, checksums } = entry;
      always(version >= (this.#index.get(id)?.version ?? 0), 'the version of a replica never falls', { id });
      always(checksums.length === Math.ceil(length / this.#limits.blockBytes), 'each block has a checksum');
    }
    this.#apply(entry);
    this.#state.record(entry);
    return this.#state.durable();
  }

  #apply(entry: Entry): void {
    if ('forgotten' in entry) this.#forgotten = entry.forgotten;
    else if ('removed' in entry) this.#addTombstone(entry.id, entry.removed);
    else this.#index.set(entry.id, entry);
  }

  #addTombstone(id: ChunkId, version: number): void {
    this.#index.delete(id);
    if (version > 0) this.#tombstones.set(id, version);
    if (this.#tombstones.size <= this.#limits.tombstonesKept) return;
    const lowest = Math.min(...this.#tombstones.keys());
    sometimes(true, 'a tombstone is dropped');
    this.#tombstones.delete(lowest);
    this.#forgotten = Math.max(this.#forgotten, lowest);
  }

  async #serially<T>(id: ChunkId, work: (replica: Replica | undefined) => Promise<T>): Promise<T> {
    const queued = Promise.resolve(this.#queues.get(id)).then(() => work(this.#index.get(id)));
    this.#queues.set(id, queued);
    const result = await queued;
    if (this.#queues.get(id) === queued) this.#queues.delete(id);
    return result;
  }
}
