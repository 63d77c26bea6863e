/** What a node of the sharded store keeps on disk: lists, placements, and its unfinished transactions and moves. */
import { NODES, SELF } from '../common/cluster.ts';
import { WriteAheadLog } from '../common/wal.ts';
import { type Handover, type Lists, type Placement, SHARD_COUNT, type Step, findShard } from './protocol.ts';

/** The steps of a transaction that run on this node. */
export interface Part {
  readonly id: string;
  readonly coordinator: number;
  readonly steps: readonly Step[];
}

type Change =
  | { readonly type: 'prepare'; readonly part: Part }
  | { readonly type: 'commit' | 'abort' | 'forget'; readonly id: string }
  | { readonly type: 'decide'; readonly id: string; readonly participants: readonly number[] }
  | { readonly type: 'merge'; readonly lists: Lists; readonly placements: readonly Placement[] }
  | { readonly type: 'hand-over'; readonly handover: Handover }
  | { readonly type: 'taken-over'; readonly shard: number };

/** If a power failure loses one of these changes, the node only repeats a message. */
const UNSYNCED = new Set<Change['type']>(['abort', 'forget', 'taken-over']);

export class Storage {
  /** Only committed elements. The lists of a shard that this node does not own are copies, and may be outdated. */
  readonly lists = new Map<number, readonly number[]>();
  /** By shard. A placement that names another node may be outdated. */
  readonly placements = Array.from({ length: SHARD_COUNT }, (_, shard): Placement => ({
    shard,
    owner: shard % NODES.length,
    epoch: 0,
  }));
  /** Each of these parts locks its keys. */
  readonly prepared = new Map<string, Part>();
  /** The transactions that this node has decided to commit, with the participants that have not confirmed that. */
  readonly decisions = new Map<string, Set<number>>();
  /** By shard, until the new owner confirms them. */
  readonly handovers = new Map<number, Handover>();
  readonly #wal = new WriteAheadLog<Change>((change) => this.#apply(change));

  owns(shard: number): boolean {
    return this.placements[shard].owner === SELF;
  }

  read(key: number): readonly number[] {
    return this.lists.get(key) ?? [];
  }

  readShard(shard: number): Lists {
    return [...this.lists].filter(([key]) => findShard(key) === shard);
  }

  save(change: Change): void {
    this.#wal.write(change);
    if (!UNSYNCED.has(change.type)) this.#wal.sync();
    this.#apply(change);
    if (this.#wal.isLong) this.#compact();
  }

  #compact(): void {
    const changes: Change[] = [];
    // Handovers come first, because their shards may have returned since.
    for (const handover of this.handovers.values()) changes.push({ type: 'hand-over', handover });
    changes.push({ type: 'merge', lists: [...this.lists], placements: this.placements });
    for (const part of this.prepared.values()) changes.push({ type: 'prepare', part });
    for (const [id, nodes] of this.decisions) changes.push({ type: 'decide', id, participants: [...nodes] });
    this.#wal.rewrite(changes);
  }

  #apply(change: Change): void {
    if (change.type === 'prepare') this.prepared.set(change.part.id, change.part);
    else if (change.type === 'decide') this.decisions.set(change.id, new Set(change.participants));
    else if (change.type === 'merge') this.#merge(change.lists, change.placements);
    else if (change.type === 'hand-over') this.#handOver(change.handover);
    else if (change.type === 'taken-over') this.handovers.delete(change.shard);
    else if (change.type === 'forget') this.decisions.delete(change.id);
    else if (change.type === 'abort') this.prepared.delete(change.id);
    else this.#commit(change.id);
  }

  #commit(id: string): void {
    for (const [action, key, element] of this.prepared.get(id)?.steps ?? [])
      if (action === 'append') this.lists.set(key, [...this.read(key), element]);
    this.prepared.delete(id);
  }

  #merge(lists: Lists, placements: readonly Placement[]): void {
    // Lists only grow, so the longer list is the newer one. The copy of an abandoned move can arrive late.
    for (const [key, list] of lists) if (list.length > this.read(key).length) this.lists.set(key, list);
    for (const placement of placements) this.placements[placement.shard] = placement;
  }

  #handOver(handover: Handover): void {
    const { shard } = handover.placement;
    this.placements[shard] = handover.placement;
    this.handovers.set(shard, handover);
    for (const [key] of this.readShard(shard)) this.lists.delete(key);
  }
}
