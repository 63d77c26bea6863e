/**
 * The list of backends. Only the first balancer changes it, so a list with a higher epoch is always newer. A balancer
 * uses a list only when it is on its disk, so that it never returns to an older list, even after a crash.
 */
import type { Json } from '../../harness/base/json.ts';
import { always } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { inOrder } from '../lib/node-order.ts';
import { DurableState, markOf } from '../lib/storage/durable-state.ts';

export const REGISTRAR: NodeId = 'n1';
export const BALANCERS: readonly NodeId[] = [REGISTRAR, 'n2'];

export type Members = {
  readonly epoch: number;
  /** The backends that get new requests. */
  readonly backends: readonly NodeId[];
  /** The draining backends. They get no new requests, and leave when they have finished their current ones. */
  readonly leaving: readonly NodeId[];
};

function firstMembers({ id, peers, spares }: NodeContext): Members {
  const backends = [id, ...peers].filter((node) => !BALANCERS.includes(node) && !spares.includes(node));
  return { epoch: 1, backends: backends.sort(inOrder), leaving: [] };
}

export class MemberList {
  readonly #state: DurableState;
  #newest: Members;

  constructor(context: NodeContext) {
    this.#newest = firstMembers(context);
    this.#state = new DurableState(context.disk, 'members', () => [this.#newest]);
  }

  /** The newest list, which may not be durable yet. */
  get newest(): Members {
    return this.#newest;
  }

  recover(): Promise<void> {
    return this.#state.recover((record: Json) => {
      this.#newest = record as Members;
    });
  }

  /** Returns a function that tells whether the list that is the newest now has reached the disk. */
  mark(): () => boolean {
    return markOf(this.#state);
  }

  /** Keeps the list if it is newer. Resolves when the newest list is durable. */
  keep(members: Members): Promise<void> {
    const { epoch } = this.#newest;
    if (members.epoch > epoch) {
      this.#newest = members;
      this.#state.record(members);
    }
    always(this.#newest.epoch === Math.max(epoch, members.epoch), 'a balancer keeps the newest list');
    return this.#state.durable();
  }
}
