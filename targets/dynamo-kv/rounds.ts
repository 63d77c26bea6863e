/**
 * Rounds of transfers. In a round, each node ends its open requests, delivers its hints, hands over the keys that it
 * does not own, and fetches what it lacks from the other owners. When all members have done that with the same view,
 * the round ends and the next era begins. Rounds run only while they are needed, and serve two purposes.
 *
 * One round settles a change of members. A confirmed write is on `w` nodes, so a round can end without up to `w - 1`
 * nodes that have left. That is how a dead node is removed.
 *
 * Tombstones and replaced dots are forgotten after several rounds. No clock is involved, so no pause or partition can
 * bring a deleted value back. A version of era e is accepted from its coordinator until era e + 1. It leaves the hints
 * in round e + 2, and reaches all owners in round e + 3. A node that missed a round, because it was no member, drops
 * versions that are older than that: the members have them, or have replaced them. Versions that nodes have stored
 * travel only within one era, so no late message has them either.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { pause } from '../lib/calls.ts';
import type { Gossip } from './messages.ts';
import type { Peers } from './peers.ts';
import type { Replica } from './replica.ts';
import { isSameRound, isSettled, leaversOf, type View } from './view.ts';

const GOSSIP_MS = 250;
/** Gossip is not repeated: the next message says the same. */
const ANSWER_MS = 100;

interface Dependencies {
  readonly context: NodeContext;
  readonly replica: Replica;
  readonly peers: Peers;
  readonly w: number;
  /** Does this node's part of a round. False if another node did not confirm a transfer. */
  readonly transfer: () => Promise<boolean>;
}

export class Rounds {
  readonly #deps: Dependencies;
  /** The view with which each node last did its part. */
  readonly #done = new Map<NodeId, View>();
  #isGossiping = false;
  #isTransferring = false;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  /** Takes part in rounds for as long as they are needed. Call it after each change of the view. */
  async run(): Promise<void> {
    if (this.#isGossiping) return this.#doPart();
    const { context, replica, peers } = this.#deps;
    this.#isGossiping = true;
    while (this.#isNeeded()) {
      void this.#doPart();
      const gossip: Gossip = { f: 'gossip', view: replica.view, isDone: this.#isDone(context.id) };
      for (const peer of context.peers) void peers.ask(peer, gossip, ANSWER_MS);
      await pause(context.timers, GOSSIP_MS);
    }
    this.#isGossiping = false;
  }

  hear(from: NodeId, { view, isDone }: Gossip): void {
    if (isDone && isSameRound(view, this.#deps.replica.view)) this.#markDone(from, view);
  }

  #isNeeded(): boolean {
    const { view, strays } = this.#deps.replica;
    return !isSettled(view) || view.era < view.goal || strays.size > 0;
  }

  #isDone(node: NodeId): boolean {
    const view = this.#done.get(node);
    return view !== undefined && isSameRound(view, this.#deps.replica.view);
  }

  async #doPart(): Promise<void> {
    const { context, replica, transfer } = this.#deps;
    if (this.#isTransferring || this.#isDone(context.id) || !this.#isNeeded()) return;
    const { view } = replica;
    this.#isTransferring = true;
    if ((await transfer()) && isSameRound(view, replica.view)) {
      const recorded = replica.tookPart();
      const isOnDisk = replica.mark();
      await recorded;
      always(isOnDisk(), 'a node reports its part only when that is durable');
      context.failPoint('took-part');
      this.#markDone(context.id, view);
    }
    this.#isTransferring = false;
  }

  /** Notes that a node has done its part, and ends the round if it was the last one. */
  #markDone(node: NodeId, done: View): void {
    const { replica, w } = this.#deps;
    const { view, ring } = replica;
    this.#done.set(node, done);
    const isPending = (member: NodeId): boolean => !this.#isDone(member);
    if (ring.nodes.length === 0 || ring.nodes.some(isPending)) return;
    const pendingLeavers = leaversOf(view, ring).filter(isPending).length;
    if (pendingLeavers >= w) return;
    const areAllInEra = ring.nodes.every((member) => this.#done.get(member)?.era === view.era);
    always(areAllInEra, 'a round ends only when every member has done its part in it');
    sometimes(pendingLeavers > 0, 'a round ends without a node that has left');
    replica.learn({ ...view, settled: view.changes, era: view.era + 1 });
  }
}
