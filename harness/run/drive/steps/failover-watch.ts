/**
 * Watches the inside of the simulated nodes while the loop of a run in steps (loop.ts) waits for a node that serves.
 * Two events end the wait early, so that the next fault hits the middle of a failover:
 *
 * - The nodes have synced files to disk a given number of times, as they do when they vote or take over. The next
 *   fault then hits the node that synced last.
 * - A node dies at a *crash point*, which is a fault that kills a node at a chosen moment of its work.
 */
import type { Random } from '../../../base/random.ts';
import type { Activity } from '../../../cluster/cluster.ts';
import type { FaultLedger } from '../../../cluster/fault.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Load, ServiceWait } from './load.ts';

interface FailoverWatchOptions {
  readonly wait: ServiceWait;
  /** The wait ends after this many syncs. Several syncs in a row at one node count once. */
  readonly syncsMax: number;
  readonly load: Load;
  readonly ledger: FaultLedger;
  readonly random: Random;
}

export class FailoverWatch {
  /** The node that the next step attacks if no node serves in this wait. Without an event, it is a random member. */
  nodeToAttack: NodeId;
  /** The latest node that has died at a crash point. */
  deadNode: NodeId | undefined;
  readonly #options: FailoverWatchOptions;
  #lastSyncedNode: NodeId | undefined;
  #syncs = 0;

  constructor(options: FailoverWatchOptions) {
    this.#options = options;
    this.nodeToAttack = options.random.pick(options.ledger.members());
  }

  /** Takes each activity that the simulator reports during the wait. */
  add({ node, what }: Activity): void {
    if (what === 'synced') this.#addSync(node);
    else if (what === 'died') this.#addDeath(node);
  }

  #addSync(node: NodeId): void {
    const { wait, syncsMax, load } = this.#options;
    if (wait.victims.includes(node)) return;
    load.noteSync?.(node);
    if (node === this.#lastSyncedNode) return;
    this.#lastSyncedNode = node;
    this.#syncs++;
    if (this.#syncs < syncsMax) return;
    this.nodeToAttack = node;
    wait.ended.ring();
  }

  #addDeath(node: NodeId): void {
    const { wait, ledger, random } = this.#options;
    this.deadNode = node;
    // Only the nodes that got the dead node's last message know what it has forgotten, so attack such a node.
    const witnesses = ledger.members().filter((member) => member !== node && !wait.victims.includes(member));
    if (witnesses.length > 0) this.nodeToAttack = random.pick(witnesses);
    wait.ended.ring();
  }
}
