/**
 * The view that a node follows, and the owners of each key by that view. A node adopts newer views only, and keeps them
 * on its disk: a node that went back to an old view would acknowledge writes that the next owners never see.
 */
import { equal } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { OWNERS } from '../abd-register/owners.ts';
import { CorruptFileError } from '../lib/storage/record.ts';
import { logPlacement } from '../lib/rings/placement-log.ts';
import { HashRing } from '../lib/rings/ring.ts';
import { DurableState, markOf } from '../lib/storage/durable-state.ts';
import { isSame, isView, type View } from './views.ts';

const FILE = 'view';

export class Placement {
  readonly #context: Pick<NodeContext, 'disk' | 'log'>;
  readonly #Ring: typeof HashRing;
  readonly #state: DurableState;
  #view: View;
  /** The rings of the members and, during a change, of the next members. */
  #rings: readonly HashRing[] = [];

  constructor(context: Pick<NodeContext, 'disk' | 'log'>, first: View, Ring = HashRing) {
    this.#context = context;
    this.#Ring = Ring;
    this.#state = new DurableState(context.disk, FILE, () => [this.#view]);
    this.#view = first;
  }

  async recover(): Promise<void> {
    await this.#state.recover((record) => {
      if (!isView(record)) throw new CorruptFileError(FILE, 'a record is no view');
      this.#view = record;
    });
    this.#follow();
  }

  get view(): View {
    return this.#view;
  }

  /** Follows this view from now on, unless it is older. Returns whether it is new. */
  adopt(view: View): boolean {
    const { epoch, members, next } = this.#view;
    if (view.epoch === epoch)
      always(equal([view.members, view.next], [members, next]), 'an epoch has one view');
    if (view.epoch <= epoch) return false;
    this.#view = view;
    this.#state.record(view);
    sometimes(view.next === null && next === null, 'a node has missed a whole change');
    this.#follow();
    return true;
  }

  #follow(): void {
    const { epoch, members, next } = this.#view;
    this.#rings = (next === null ? [members] : [members, next]).map((nodes) => new this.#Ring(nodes));
    const [owners, nextOwners = []] = this.ownersOf('any key');
    const hasEnough = (nodes: readonly NodeId[], chosen: readonly NodeId[]): boolean =>
      nodes.filter((node) => chosen.includes(node)).length === Math.min(OWNERS, nodes.length);
    const isCovered = hasEnough(members, owners) && hasEnough(next ?? [], nextOwners);
    always(isCovered, 'a key has enough owners on both sides of a change');
    logPlacement(this.#context.log, epoch, this.#rings[0]);
  }

  /** The owners of a key: one group, or during a change the owners before and after it. */
  ownersOf(key: string): readonly (readonly NodeId[])[] {
    return this.#rings.map((ring) => ring.ownersOf(key, OWNERS));
  }

  isMoving(key: string): boolean {
    const [before, after = before] = this.ownersOf(key);
    return !isSame(before, after);
  }

  /** Returns a function that tells whether the view of this moment has reached the disk. */
  mark(): () => boolean {
    return markOf(this.#state);
  }

  durable(): Promise<void> {
    return this.#state.durable();
  }
}
