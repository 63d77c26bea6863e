/**
 * Registers whose owners change while clients work. They are those of `abd-register`, with three more rules.
 *
 * 1. Every request between nodes carries the sender's view. A node that hears of a newer view adopts it. A node that
 *    gets a request with an older view refuses it and returns its own view, and the sender starts this phase again.
 * 2. During a change, an operation needs a majority of the key's owners before the change and one of those after it.
 *    So no operation has to wait for the data to move.
 * 3. Data moves by a read of every key whose owners change, because a read stores the newest value at both majorities.
 *    The old members list these keys. All but one must answer, so that a majority of each key's owners is among them.
 *    They then refuse the old view. So no further write can succeed under it, and the lists cover every write that did.
 *
 * When all keys are read, the next members can replace the old ones (group.ts).
 */
import { textBytesAtMost, type Json, type JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId, NodeStatus } from '../../harness/node/program.ts';
import { minorityOfOwners, OWNERS } from '../abd-register/owners.ts';
import { Registers, type OwnerRequest } from '../abd-register/registers.ts';
import type { Replica } from '../abd-register/replica.ts';
import { askUntil } from '../lib/quorum.ts';
import { inPieces, pageOf, PIECE_BYTES_MAX } from '../lib/sizes.ts';
import { DEFAULTS, type MoveLimits } from './options.ts';
import type { Placement } from './placement.ts';
import { isView, type View } from './views.ts';

const KEYS_MS = 1000;

/** A key whose owners change, and at most how many bytes its value has. */
type Moving = readonly [key: string, bytes: number];

export class Store extends Registers {
  readonly #placement: Placement;
  readonly #limits: MoveLimits;
  #moved = 0;
  /** The epoch of the last change of members during which a client wrote here. It is logged once, for the claims. */
  #lastBusyEpoch = 0;
  /** Whether too few owners stored the latest value. An owner may then be down, so no other owner may be left out. */
  #lastStoreFailed = false;

  constructor(context: NodeContext, replica: Replica, placement: Placement, limits = DEFAULTS) {
    super(context, replica, (key) => placement.ownersOf(key));
    this.#placement = placement;
    this.#limits = limits;
  }

  /** Adopts a newer view. When a change is over, drops the keys that now belong to others. */
  adopt(view: View): void {
    const { epoch } = this.#placement.view;
    const isNew = this.#placement.adopt(view);
    const newestEpoch = Math.max(epoch, view.epoch);
    always(this.#placement.view.epoch === newestEpoch, 'a node follows the newest view it knows');
    if (!isNew) return;
    const held = this.replica.keys();
    const dropped = this.replica.retain((key) =>
      this.#placement.ownersOf(key).some((owners) => owners.includes(this.context.id)),
    );
    const owned = held.filter((key) => this.#owns(key));
    always(owned.length === held.length - dropped, 'a node keeps exactly its own keys');
    sometimes(dropped > 0, 'a node drops keys after a change');
    this.context.log.info('view-adopted', { ...view, dropped });
    this.context.failPoint('view-adopted');
  }

  #owns(key: string): boolean {
    return this.#placement.ownersOf(key).flat().includes(this.context.id);
  }

  override write(key: string, value: Json): Promise<void> {
    const { epoch, next } = this.#placement.view;
    if (next !== null && epoch !== this.#lastBusyEpoch) {
      this.#lastBusyEpoch = epoch;
      this.context.log.info('move-met', { epoch });
    }
    return super.write(key, value);
  }

  protected override async askOwners(request: OwnerRequest): Promise<readonly JsonObject[] | undefined> {
    for (;;) {
      const { view } = this.#placement;
      const isOutdated = (): boolean => this.#placement.view !== view;
      const answers = await super.askOwners(request, isOutdated);
      sometimes(isOutdated() && request.type === 'keep', 'a value is stored again under a newer view');
      if (isOutdated()) continue;
      if (request.type === 'keep') this.#lastStoreFailed = answers === undefined;
      always(view.epoch === this.#placement.view.epoch, 'a phase begins and ends under one view');
      const owners = Math.min(OWNERS, Math.max(view.members.length, view.next?.length ?? 0));
      always(answers === undefined || 2 * answers.length > owners, 'a phase has the answers of a majority');
      return answers;
    }
  }

  /** Adds the view to a request. Resolves with undefined if the other node refuses it. */
  protected override async ask(
    node: NodeId,
    request: JsonObject,
    timeoutMs: number,
  ): Promise<JsonObject | undefined> {
    const { view } = this.#placement;
    // A search sometimes skips an owner. That leaves the value on a bare majority, which a later move must not miss.
    const storesValue = view.next === null && request['type'] === 'keep';
    if (storesValue && rarely('leave out an owner') && this.#mayLeaveOut(node, request)) return undefined;
    const answer = await super.ask(node, { ...request, view }, timeoutMs);
    if (!isView(answer?.['newer'])) return answer;
    this.adopt(answer['newer']);
    return undefined;
  }

  /** Only the last owner of a key may be left out, so that the other owners are a majority. */
  #mayLeaveOut(node: NodeId, { key }: JsonObject): boolean {
    return !this.#lastStoreFailed && this.#placement.ownersOf(key as string)[0].at(OWNERS - 1) === node;
  }

  protected override async answer({ view, ...request }: JsonObject): Promise<JsonObject | undefined> {
    if (!isView(view)) return undefined;
    this.adopt(view);
    const isOutdated = view.epoch < this.#placement.view.epoch;
    const isOnDisk = this.#placement.mark();
    const answer = isOutdated ? { newer: this.#placement.view } : await this.#answerInView(view, request);
    // A response guarantees that this node will refuse older views, so the view must be on disk first.
    await this.#placement.durable();
    always(isOnDisk(), 'a node answers only under a durable view');
    return answer;
  }

  #answerInView({ epoch }: View, request: JsonObject): Promise<JsonObject | undefined> {
    always(epoch === this.#placement.view.epoch, 'a request has an effect only under its own view');
    if (request['type'] !== 'moving-keys') return super.answer(request);
    const after = typeof request['after'] === 'string' ? request['after'] : '';
    const moving = this.replica.keys().filter((key) => key > after && this.#placement.isMoving(key));
    const keys = moving.sort().map((key): Moving => [key, textBytesAtMost(this.replica.get(key).value)]);
    const page = pageOf(keys.slice(0, this.#limits.keysPerPage));
    return Promise.resolve({ keys: page, isLast: page.length === keys.length });
  }

  /** Brings the data to the next members of this view. Returns whether they have it. */
  async move(view: View): Promise<boolean> {
    this.adopt(view);
    const keys = await this.#movingKeys(view);
    if (keys === undefined) return false;
    const unread = new Set(keys.keys());
    for (const batch of inPieces([...keys], ([, bytes]) => bytes, PIECE_BYTES_MAX, this.#limits.keysAtOnce)) {
      sometimes(unread.size < keys.size, 'keys move in several batches');
      await Promise.all(batch.map(([key]) => this.read(key).then(() => unread.delete(key))));
      this.context.failPoint('keys-moved');
    }
    if (this.#placement.view.epoch !== view.epoch) return false;
    always(unread.size === 0, 'a move reads every listed key');
    this.#moved += keys.size;
    this.context.log.info('moved', { epoch: view.epoch, keys: keys.size });
    return true;
  }

  /** The keys whose owners change; undefined if too few members list theirs. */
  async #movingKeys({ members }: View): Promise<ReadonlyMap<string, number> | undefined> {
    const needed = members.length - minorityOfOwners(members.length);
    const answers = await askUntil(
      members,
      (member) => this.#listKeysAt(member),
      (given) => given.size >= needed,
    );
    if (answers === undefined) return undefined;
    const silent = members.length - answers.size;
    const isMinority = 2 * silent < Math.min(OWNERS, members.length);
    always(isMinority, 'a majority of the owners of every key lists its keys');
    sometimes(silent > 0, 'keys move without the list of one member');
    const all = [...answers.values()].flatMap(({ keys }) => keys as readonly Moving[]);
    // The owners of a key may hold different values. The map keeps the largest size.
    return new Map(all.sort(([, a], [, b]) => a - b));
  }

  async #listKeysAt(member: NodeId): Promise<JsonObject | undefined> {
    const { view } = this.#placement;
    // For an assertion: when a node lists its own keys, it can check that the pages omit none.
    const localKeys = member === this.context.id ? this.replica.keys() : [];
    const expected = localKeys.filter((key) => this.#hasNewOwner(key));
    let keys: readonly Moving[] = [];
    for (;;) {
      const page = await this.ask(member, { type: 'moving-keys', after: keys.at(-1)?.[0] ?? '' }, KEYS_MS);
      if (page === undefined) return undefined;
      keys = keys.concat(page['keys'] as readonly Moving[]);
      sometimes(page['isLast'] === false, 'a member lists its keys in pages');
      if (page['isLast'] !== true) continue;
      const isSorted = keys.every(([key], at) => at === 0 || key > keys[at - 1][0]);
      always(isSorted, 'pages list each key once, in order');
      const isComplete = new Set(expected).isSubsetOf(new Map(keys));
      always(isComplete || view !== this.#placement.view, 'pages list every key that moves');
      return { keys };
    }
  }

  #hasNewOwner(key: string): boolean {
    const groups = this.#placement.ownersOf(key);
    return new Set(groups.flat()).size > groups[0].length;
  }

  override status(): NodeStatus {
    return { ...super.status(), view: this.#placement.view, moved: this.#moved };
  }
}
