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

/** This kind has parameters of its own. */
const RIVALS = 'rival-changes';

/** The node that leaves; null for the leader, and for a join. */
const LEAVER = z.strictObject({ node: z.string().nullable() });

interface Swap {
  readonly comes?: NodeId | undefined;
  readonly goes?: NodeId | undefined;
  /** Whether the leaving node dies first and is removed only then. */
  readonly dies: boolean;
  readonly atOnce?: boolean;
}

class Swapping {
  readonly #ledger: FaultLedger;
  readonly #swap: Swap;
  #changes: MembershipChanges | undefined;
  #held = false;

  constructor(ledger: FaultLedger, swap: Swap) {
    this.#ledger = ledger;
    this.#swap = swap;
  }

  /** Begins the changes, which then go on in the background. */
  async apply(): Promise<void> {
    const { comes, goes, dies } = this.#swap;
    if (goes !== undefined && dies) {
      this.#hold(goes, true);
      await killIfAlive(goes, this.#ledger);
    }
    if (comes !== undefined) await startIfDown(comes, this.#ledger);
    this.#changes = this.#exchange(comes, goes, dies);
  }

  /** Reverts the changes, as far as other faults allow it now. */
  async revert(): Promise<void> {
    const { comes, goes } = this.#swap;
    await this.#changes?.stop();
    if (goes !== undefined) {
      await startIfDown(goes, this.#ledger);
      this.#hold(goes, false);
    }
    this.#changes = this.#exchange(goes, comes, false);
    await this.#changes.settled(() => this.isHindered());
    await this.#changes.stop();
  }

  /** Whether the members are as expected after `apply` or `revert`. Waits for changes that can still succeed. */
  async confirm(applied: boolean): Promise<Confirmation> {
    const { comes, goes } = this.#swap;
    await this.#changes?.settled(() => this.isHindered());
    const view = await this.#ledger.surveyMembers();
    const within = (node: NodeId | undefined, wanted: boolean): boolean =>
      node === undefined || view?.members.includes(node) === wanted;
    const confirmed = view?.pending === false && within(comes, applied) && within(goes, !applied);
    const who =
      view === undefined ? 'nobody says who the members are' : `the members are ${view.members.join(' ')}`;
    const open = this.#changes?.open;
    return { confirmed, evidence: open === undefined ? who : `${who}; ${open}` };
  }

  /** Whether other faults may explain that a change does not succeed. */
  isHindered(): Promise<boolean> {
    const { goes, dies } = this.#swap;
    return mayBeHindered(this.#ledger, dies && goes !== undefined ? [goes] : []);
  }

  /** Begins to add one node and then to remove the other, which is shut down unless it is dead already. */
  #exchange(comes: NodeId | undefined, goes: NodeId | undefined, isDead: boolean): MembershipChanges {
    const isOneStep = this.#swap.atOnce === true && goes !== undefined;
    const changes: MembershipChange[] = [];
    if (comes !== undefined)
      changes.push({ change: 'add', node: comes, ...(isOneStep && { inPlaceOf: goes }) });
    if (goes !== undefined) changes.push({ change: 'remove', node: goes });
    const shutDown = (node: NodeId): Promise<void> => killIfAlive(node, this.#ledger);
    return new MembershipChanges(this.#ledger, changes, isDead ? undefined : shutDown);
  }

  /** Tells the ledger that a dead member does not answer. */
  #hold(node: NodeId, held: boolean): void {
    if (held === this.#held || !this.#swap.dies) return;
    this.#held = held;
    if (held) this.#ledger.strike(node);
    else this.#ledger.release(node);
  }
}

function createFault(kind: string, swap: Swap, description: string, ledger: FaultLedger): Fault {
  const swapping = new Swapping(ledger, swap);
  return {
    description,
    effect: swap.dies ? { stops: true } : {},
    nodes: [swap.goes, swap.comes].filter((node) => node !== undefined),
    named: { family: 'membership', kind, parameters: { node: swap.goes ?? null } },
    inject: () => swapping.apply(),
    async confirm() {
      const confirmation = await swapping.confirm(true);
      if (confirmation.confirmed) return confirmation;
      if (!(await swapping.isHindered()) && ledger.cluster.hasBadNetwork !== true) return confirmation;
      return { ...confirmation, masked: true };
    },
    async heal() {
      await swapping.revert();
      return swapping.confirm(false);
    },
  };
}

/** Returns the given node or the leader, if it can leave; a sentence otherwise. */
async function findLeaver(node: NodeId | null, ledger: FaultLedger): Promise<{ node: NodeId } | string> {
  const goes = node ?? (await ledger.leader());
  if (goes === undefined) return NO_LEADER;
  const members = ledger.members();
  if (!members.includes(goes)) return `${goes} is no member`;
  const permanent = ledger.membership?.permanent ?? [];
  if (permanent.includes(goes)) return `${goes} never leaves`;
  const isLast = members.every((member) => member === goes || permanent.includes(member));
  return members.length < 3 || isLast ? `of ${members.length} members none can be spared` : { node: goes };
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
    const comes = ledger.cluster.spares.find((spare) => !members.includes(spare));
    if (action !== 'leave' && comes === undefined) return 'no node is left that could join';
    if (action === 'join') return createFault(action, { comes, dies: false }, `${comes ?? ''} joins`, ledger);
    const leaver = await findLeaver(parameters.node, ledger);
    if (typeof leaver === 'string') return leaver;
    const { node: goes } = leaver;
    if (action === 'leave') return createFault(action, { goes, dies: false }, `${goes} leaves`, ledger);
    const swap = { comes, goes, dies: true, atOnce: action === 'swap' };
    return createFault(action, swap, `${goes} dies, ${comes ?? ''} takes its place`, ledger);
  },
});
