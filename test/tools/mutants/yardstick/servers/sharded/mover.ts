/**
 * Moves shards between nodes. The owner sends a copy while it still serves the shard. It then freezes the shard, waits
 * for the prepared transactions, and hands over the lists that have changed since the copy.
 *
 * Until the handover is stored, a timeout or a restart abandons the move. Afterwards there is no way back, because the
 * new owner may already serve the shard. So the node repeats the handover until the new owner confirms it.
 */
import { randomUUID } from 'node:crypto';
import { OTHERS, SELF } from '../common/cluster.ts';
import { type Message, type Placement, type Send, findShard } from './protocol.ts';
import type { Storage } from './storage.ts';

const MOVE_TIMEOUT_MS = 1500;

interface Move {
  readonly id: string;
  /** The placement after the move. */
  readonly placement: Placement;
  readonly copy: ReadonlyMap<number, readonly number[]>;
  readonly deadline: number;
  isFrozen: boolean;
}

const pickAtRandom = <Item>(items: readonly Item[]): Item => items[Math.floor(Math.random() * items.length)];

export class Mover {
  readonly #storage: Storage;
  readonly #send: Send;
  #move: Move | undefined;

  constructor(storage: Storage, send: Send) {
    this.#storage = storage;
    this.#send = send;
  }

  isServing(shard: number): boolean {
    const isFrozen = this.#move?.placement.shard === shard && this.#move.isFrozen;
    return this.#storage.owns(shard) && !isFrozen;
  }

  /** Begins to move some shard to some other node. Returns false if this node has no shard, or is moving one. */
  begin(): boolean {
    const owned = this.#listOwned();
    if (this.#move !== undefined || owned.length === 0) return false;
    const { shard, epoch } = pickAtRandom(owned);
    const id = randomUUID();
    const placement = { shard, owner: pickAtRandom(OTHERS), epoch: epoch + 1 };
    const lists = this.#storage.readShard(shard);
    const deadline = performance.now() + MOVE_TIMEOUT_MS;
    this.#move = { id, placement, copy: new Map(lists), deadline, isFrozen: false };
    this.#send(placement.owner, { type: 'copy', id, placement, lists });
    return true;
  }

  tick(): void {
    if (this.#move !== undefined && performance.now() >= this.#move.deadline) this.#move = undefined;
    for (const handover of this.#storage.handovers.values())
      this.#send(handover.placement.owner, { type: 'hand-over', ...handover });
    this.#announce();
  }

  handleCopy({ id, placement, lists }: Message<'copy'>, from: number): void {
    if (!this.#isNew(placement)) return;
    this.#storage.save({ type: 'merge', lists, placements: [] });
    this.#send(from, { type: 'copied', id });
  }

  handleCopied({ id }: Message<'copied'>): void {
    if (this.#move?.id !== id) return;
    this.#move.isFrozen = true;
    this.handOverIfIdle();
  }

  handOverIfIdle(): void {
    if (!this.#move?.isFrozen) return;
    const { placement, copy } = this.#move;
    const locks = [...this.#storage.prepared.values()].flatMap(({ steps }) => steps);
    if (locks.some(([, key]) => findShard(key) === placement.shard)) return;
    const current = this.#storage.readShard(placement.shard);
    const lists = current.filter(([key, list]) => list.length !== copy.get(key)?.length);
    this.#storage.save({ type: 'hand-over', handover: { placement, lists } });
    this.#send(placement.owner, { type: 'hand-over', placement, lists });
    this.#move = undefined;
  }

  handleHandover({ placement, lists }: Message<'hand-over'>, from: number): void {
    if (this.#isNew(placement)) {
      this.#storage.save({ type: 'merge', lists, placements: [placement] });
      this.#announce();
    }
    this.#send(from, { type: 'taken-over', placement });
  }

  handleTakenOver({ placement: { shard, epoch } }: Message<'taken-over'>): void {
    if (this.#storage.handovers.get(shard)?.placement.epoch === epoch)
      this.#storage.save({ type: 'taken-over', shard });
  }

  handleAnnouncement(announcement: Message<'announce'>): void {
    const placements = announcement.placements.filter((placement) => this.#isNew(placement));
    if (placements.length > 0) this.#storage.save({ type: 'merge', lists: [], placements });
  }

  /** A node announces only its own shards, so that no node hears that it owns a shard before it has the data. */
  #announce(): void {
    for (const node of OTHERS) this.#send(node, { type: 'announce', placements: this.#listOwned() });
  }

  #listOwned(): Placement[] {
    return this.#storage.placements.filter(({ owner }) => owner === SELF);
  }

  #isNew({ shard, epoch }: Placement): boolean {
    return epoch > this.#storage.placements[shard].epoch;
  }
}
