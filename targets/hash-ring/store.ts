/**
 * Registers whose owners change while clients work. They are those of `abd-register`, with three more rules.
 *
 * 1. Every request between nodes carries the sender's view. A node that hears of a newer view adopts it. A node that
 *    gets a request with an older view refuses it and tells its own, and the sender starts this phase again.
 * 2. During a change, an operation needs a majority of the key's owners before the change and one of those after it.
 *    So no operation has to wait for the data to move.
 * 3. Data moves by a read of every key whose owners change, because a read stores the newest value at both majorities.
 *    The old members list these keys. All but one must answer, so that a majority of each key's owners is among them.
 *    They then refuse the old view. So no further write can succeed under it, and the lists cover every write that did.
 *
 * When all keys are read, the next members can replace the old ones (group.ts).
 */
import { textBytesAtMost, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { NodeContext, NodeId, NodeStatus } from '../../harness/node/program.ts';
import { minorityOfOwners } from '../abd-register/owners.ts';
import { Registers, type OwnerRequest } from '../abd-register/registers.ts';
import type { Replica } from '../abd-register/replica.ts';
import { askUntil } from '../lib/quorum.ts';
import { inPieces, pageOf, PIECE_BYTES_MAX } from '../lib/sizes.ts';
import type { Placement } from './placement.ts';
import { isView, type View } from './views.ts';

/** How long an old member may take for a page of its keys. */
const KEYS_MS = 1000;
/** The most keys that are read at the same time. Their values must also fit into one piece together. */
const BATCH = 64;

/** A key whose owners change, and at most how many bytes its value has. */
type Moving = readonly [key: string, bytes: number];

export class Store extends Registers {
  readonly #placement: Placement;
  #moved = 0;
  /** The epoch of the last change during which a client wrote here. */
  #metEpoch = 0;

  constructor(context: NodeContext, replica: Replica, placement: Placement) {
    super(context, replica, (key) => placement.ownersOf(key));
    this.#placement = placement;
  }

  /** Adopts a newer view. When a change is over, drops the keys that now belong to others. */
  adopt(view: View): void {
    if (!this.#placement.adopt(view)) return;
    const owns = (key: string): boolean =>
      this.#placement.ownersOf(key).some((owners) => owners.includes(this.context.id));
    const dropped = this.replica.retain(owns);
    this.context.log.info('view-adopted', { ...view, dropped });
    this.context.failPoint('view-adopted');
  }

  override write(key: string, value: Json): Promise<void> {
    const { epoch, next } = this.#placement.view;
    if (next !== null && epoch !== this.#metEpoch) {
      this.#metEpoch = epoch;
      this.context.log.info('move-met', { epoch });
    }
    return super.write(key, value);
  }

  protected override async askOwners(request: OwnerRequest): Promise<readonly JsonObject[] | undefined> {
    for (;;) {
      const { view } = this.#placement;
      const isOutdated = (): boolean => this.#placement.view !== view;
      const answers = await super.askOwners(request, isOutdated);
      if (!isOutdated()) return answers;
    }
  }

  /** Adds the view to a request. Resolves with undefined if the other node refuses it. */
  protected override async ask(
    node: NodeId,
    request: JsonObject,
    timeoutMs: number,
  ): Promise<JsonObject | undefined> {
    const { view } = this.#placement;
    const answer = await super.ask(node, { ...request, view }, timeoutMs);
    if (!isView(answer?.['newer'])) return answer;
    this.adopt(answer['newer']);
    return undefined;
  }

  protected override async answer({ view, ...request }: JsonObject): Promise<JsonObject | undefined> {
    if (!isView(view)) return undefined;
    this.adopt(view);
    const isOutdated = view.epoch < this.#placement.view.epoch;
    const answer = isOutdated ? { newer: this.#placement.view } : await this.#answerInView(request);
    // An answer promises that this node will refuse older views, so the view must be on disk first.
    await this.#placement.durable();
    return answer;
  }

  #answerInView(request: JsonObject): Promise<JsonObject | undefined> {
    if (request['type'] !== 'moving-keys') return super.answer(request);
    const after = typeof request['after'] === 'string' ? request['after'] : '';
    const moving = this.replica.keys().filter((key) => key > after && this.#placement.isMoving(key));
    const keys = moving.sort().map((key): Moving => [key, textBytesAtMost(this.replica.get(key).value)]);
    const page = pageOf(keys);
    return Promise.resolve({ keys: page, isLast: page.length === keys.length });
  }

  /** Brings the data to the next members of this view. Returns whether they have it. */
  async move(view: View): Promise<boolean> {
    this.adopt(view);
    const keys = await this.#movingKeys(view);
    if (keys === undefined) return false;
    for (const batch of inPieces([...keys], ([, bytes]) => bytes, PIECE_BYTES_MAX, BATCH)) {
      await Promise.all(batch.map(([key]) => this.read(key)));
      this.context.failPoint('keys-moved');
    }
    if (this.#placement.view.epoch !== view.epoch) return false;
    this.#moved += keys.size;
    this.context.log.info('moved', { epoch: view.epoch, keys: keys.size });
    return true;
  }

  /** The keys whose owners change; undefined if too few members list theirs. */
  async #movingKeys({ members }: View): Promise<ReadonlyMap<string, number> | undefined> {
    const needed = members.length - minorityOfOwners(members.length);
    const answers = await askUntil(
      members,
      (member) => this.#keysAt(member),
      (given) => given.size >= needed,
    );
    if (answers === undefined) return undefined;
    const all = [...answers.values()].flatMap(({ keys }) => keys as readonly Moving[]);
    // The owners of a key may hold different values. The map keeps the largest size.
    return new Map(all.sort(([, one], [, other]) => one - other));
  }

  async #keysAt(member: NodeId): Promise<JsonObject | undefined> {
    let keys: readonly Moving[] = [];
    for (;;) {
      const page = await this.ask(member, { type: 'moving-keys', after: keys.at(-1)?.[0] ?? '' }, KEYS_MS);
      if (page === undefined) return undefined;
      keys = keys.concat(page['keys'] as readonly Moving[]);
      if (page['isLast'] === true) return { keys };
    }
  }

  override status(): NodeStatus {
    return { ...super.status(), view: this.#placement.view, moved: this.#moved };
  }
}
