/**
 * Adds, removes and replaces members of the cluster, through the target's `membership`. Confirmed by the nodes' views
 * of the membership, at the latest before the change is reverted.
 *
 * A removed node keeps its disk and comes back with it. Without its disk it would forget the votes that it cast under
 * its name. No consensus protocol survives that, and it is an operator's mistake, not a fault of the machine.
 */
import { z } from 'zod';
import { type Confirmation, type Fault, type FaultLedger, NO_LEADER } from '../../harness/cluster/fault.ts';
import type { MembershipChange } from '../../harness/cluster/membership.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { defineFamily } from '../common/family.ts';
import { killIfAlive, startIfDown } from '../common/outage.ts';
import { MembershipChanges, mayBeHindered } from './membership-changes.ts';
import { leaveAndRejoin } from './rejoin.ts';
import { drawRivals, RIVAL_CHANGES, rivalChanges } from './rival-changes.ts';

const RIVALS = 'rival-changes';

/** The node that leaves; null for the leader, and for a join. */
const LEAVER = z.strictObject({ node: z.string().nullable() });

interface Swap {
  readonly joiner?: NodeId | undefined;
  readonly leaver?: NodeId | undefined;
  /** Whether the leaving node dies first and is removed only then. */
  readonly dies: boolean;
  /** Whether one request adds the joiner and removes the leaver. */
  readonly atOnce?: boolean;
}

class MemberSwap {
  readonly #ledger: FaultLedger;
  readonly #swap: Swap;
  #changes: MembershipChanges | undefined;
  #isMarkedDead = false;

  constructor(ledger: FaultLedger, swap: Swap) {
    this.#ledger = ledger;
    this.#swap = swap;
  }

  /** Begins the changes, which then go on in the background. */
  async apply(): Promise<void> {
    const { joiner, leaver, dies } = this.#swap;
    if (leaver !== undefined && dies) {
      this.#markDead(leaver, true);
      await killIfAlive(leaver, this.#ledger);
    }
    if (joiner !== undefined) await startIfDown(joiner, this.#ledger);
    this.#changes = this.#exchange(joiner, leaver, dies);
  }

  /** Reverts the changes, as far as other faults allow it now. */
  async revert(): Promise<void> {
    const { joiner, leaver } = this.#swap;
    await this.#changes?.stop();
    if (leaver !== undefined) {
      await startIfDown(leaver, this.#ledger);
      this.#markDead(leaver, false);
    }
    this.#changes = this.#exchange(leaver, joiner, false);
    await this.#changes.settled(() => this.isHindered());
    await this.#changes.stop();
  }

  /** Whether the members are as expected after `apply` or `revert`. Waits for changes that can still succeed. */
  async confirm(applied: boolean): Promise<Confirmation> {
    const { joiner, leaver } = this.#swap;
    await this.#changes?.settled(() => this.isHindered());
    const view = await this.#ledger.surveyMembers();
    const hasMembership = (node: NodeId | undefined, wanted: boolean): boolean =>
      node === undefined || view?.members.includes(node) === wanted;
    const confirmed =
      view?.pending === false && hasMembership(joiner, applied) && hasMembership(leaver, !applied);
    const members =
      view === undefined ? 'nobody says who the members are' : `the members are ${view.members.join(' ')}`;
    const obstacle = this.#changes?.obstacle;
    return { confirmed, evidence: obstacle === undefined ? members : `${members}; ${obstacle}` };
  }

  isHindered(): Promise<boolean> {
    const { leaver, dies } = this.#swap;
    return mayBeHindered(this.#ledger, dies && leaver !== undefined ? [leaver] : []);
  }

  /** Begins to add one node and then to remove the other, which is shut down unless it is dead already. */
  #exchange(joiner: NodeId | undefined, leaver: NodeId | undefined, isDead: boolean): MembershipChanges {
    const isOneStep = this.#swap.atOnce === true && leaver !== undefined;
    const changes: MembershipChange[] = [];
    if (joiner !== undefined)
      changes.push({ change: 'add', node: joiner, ...(isOneStep && { inPlaceOf: leaver }) });
    if (leaver !== undefined) changes.push({ change: 'remove', node: leaver });
    const shutDown = (node: NodeId): Promise<void> => killIfAlive(node, this.#ledger);
    return new MembershipChanges(this.#ledger, changes, isDead ? undefined : shutDown);
  }

  #markDead(node: NodeId, isDead: boolean): void {
    if (isDead === this.#isMarkedDead || !this.#swap.dies) return;
    this.#isMarkedDead = isDead;
    if (isDead) this.#ledger.strike(node);
    else this.#ledger.release(node);
  }
}

function createFault(kind: string, swap: Swap, description: string, ledger: FaultLedger): Fault {
  const swapping = new MemberSwap(ledger, swap);
  return {
    description,
    effect: swap.dies ? { stops: true } : {},
    nodes: [swap.leaver, swap.joiner].filter((node) => node !== undefined),
    named: { family: 'membership', kind, parameters: { node: swap.leaver ?? null } },
    inject: () => swapping.apply(),
    async confirm() {
      const confirmation = await swapping.confirm(true);
      if (confirmation.confirmed) return confirmation;
      const isMasked = (await swapping.isHindered()) || ledger.cluster.hasBadNetwork === true;
      return isMasked ? { ...confirmation, masked: true } : confirmation;
    },
    async heal() {
      await swapping.revert();
      return swapping.confirm(false);
    },
  };
}

async function findLeaver(node: NodeId | null, ledger: FaultLedger): Promise<{ node: NodeId } | string> {
  const leaver = node ?? (await ledger.leader());
  if (leaver === undefined) return NO_LEADER;
  const members = ledger.members();
  if (!members.includes(leaver)) return `${leaver} is no member`;
  const permanent = ledger.membership?.permanent ?? [];
  if (permanent.includes(leaver)) return `${leaver} never leaves`;
  const isLast = members.every((member) => member === leaver || permanent.includes(member));
  return members.length < 3 || isLast ? `of ${members.length} members none can be spared` : { node: leaver };
}

export const membership = defineFamily({
  name: 'membership',
  summary: 'changes the cluster membership: adds nodes, removes nodes, or replaces a killed node',
  kinds: {
    join: 'adds a spare node to the cluster, and removes it later',
    leave: 'removes a node from the cluster and shuts it down, and adds it back later',
    'leave-leader': 'removes the leader from the cluster and shuts it down, and adds it back later',
    replace: 'kills a node and replaces it with a spare node, and restores the original node later',
    'replace-leader':
      'kills the leader and replaces it with a spare node, and restores the original node later',
    swap: 'kills a node and replaces it with a spare node, in a single membership change if the target supports that',
    [RIVALS]:
      'makes two successive leaders each remove a member, while a partition hides each change from the other leader',
  },
  needs: {
    join: ['spares', 'kill'],
    leave: ['kill'],
    'leave-leader': ['kill'],
    replace: ['spares', 'kill'],
    'replace-leader': ['spares', 'kill'],
    swap: ['spares', 'kill'],
    [RIVALS]: ['spares', 'kill', 'cut', 'delay'],
  },
  asks: 'membership',
  takesMs: { [RIVALS]: 2500 },
  spares: 1,
  withPeers: ['leave', 'leave-leader'],
  parameters: (kind) => (kind === RIVALS ? RIVAL_CHANGES : LEAVER),

  draw(kind, nodes, random) {
    if (kind === RIVALS) return drawRivals(nodes, random);
    return { node: kind.endsWith('-leader') || kind === 'join' ? null : random.pick(nodes) };
  },

  async aim({ kind, parameters }, ledger) {
    if ('turns' in parameters) return rivalChanges(parameters, ledger);
    if (ledger.cluster.system !== undefined) {
      const node = parameters.node ?? (await ledger.leader());
      return node === undefined ? NO_LEADER : leaveAndRejoin(node, ledger);
    }
    if (ledger.membership === undefined) return 'the target does not say how its members are changed';
    const [action] = kind.split('-');
    const members = ledger.members();
    const joiner = ledger.cluster.spares.find((spare) => !members.includes(spare));
    if (action !== 'leave' && joiner === undefined) return 'no node is left that could join';
    if (action === 'join')
      return createFault(action, { joiner, dies: false }, `${joiner ?? ''} joins`, ledger);
    const found = await findLeaver(parameters.node, ledger);
    if (typeof found === 'string') return found;
    const leaver = found.node;
    if (action === 'leave') return createFault(action, { leaver, dies: false }, `${leaver} leaves`, ledger);
    const swap = { joiner, leaver, dies: true, atOnce: action === 'swap' };
    return createFault(action, swap, `${leaver} dies, ${joiner ?? ''} takes its place`, ledger);
  },
});
