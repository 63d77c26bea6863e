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
/** The kinds that remove the leader, each with the kind that does the same to a random node. */
const LEADER_KINDS: Readonly<Partial<Record<string, string>>> = {
  'leave-leader': 'leave',
  'replace-leader': 'replace',
};

/** The node that leaves; null for the leader, and for a join. */
const LEAVER = z.strictObject({ node: z.string().nullable() });

interface Swap {
  readonly joiner?: NodeId | undefined;
  readonly leaver?: NodeId | undefined;
  /** Whether the leaving node dies first and is removed only then. */
  readonly dies?: boolean;
  /** Whether one request adds the joiner and removes the leaver. */
  readonly atOnce?: boolean;
}

class MemberSwap {
  readonly #ledger: FaultLedger;
  readonly #swap: Swap;
  #changes: MembershipChanges | undefined;
  #isLeaverStruck = false;

  constructor(ledger: FaultLedger, swap: Swap) {
    this.#ledger = ledger;
    this.#swap = swap;
  }

  /** Begins the changes, which then go on in the background. */
  async apply(): Promise<void> {
    const { joiner, leaver, dies } = this.#swap;
    if (leaver !== undefined && dies) {
      this.#ledger.strike(leaver);
      this.#isLeaverStruck = true;
      await killIfAlive(leaver, this.#ledger);
    }
    if (joiner !== undefined) await startIfDown(joiner, this.#ledger);
    this.#changes = this.#beginChanges(this.#swap);
  }

  /** Reverts the changes, as far as other faults allow it now. */
  async revert(): Promise<void> {
    const { joiner, leaver, atOnce = false } = this.#swap;
    await this.#changes?.stop();
    if (leaver !== undefined) {
      await startIfDown(leaver, this.#ledger);
      // A failed `revert` is repeated, and must not remove the mark of another fault.
      if (this.#isLeaverStruck) this.#ledger.release(leaver);
      this.#isLeaverStruck = false;
    }
    this.#changes = this.#beginChanges({ joiner: leaver, leaver: joiner, atOnce });
    await this.#changes.settled(() => this.isHindered());
    await this.#changes.stop();
  }

  /** Whether the members are as expected after `apply` or `revert`. Waits for changes that can still succeed. */
  async confirm(phase: 'applied' | 'reverted'): Promise<Confirmation> {
    const { joiner, leaver } = this.#swap;
    await this.#changes?.settled(() => this.isHindered());
    const view = await this.#ledger.surveyMembers();
    const [added, removed] = phase === 'applied' ? [joiner, leaver] : [leaver, joiner];
    const isAdded = added === undefined || view?.members.includes(added) === true;
    const isRemoved = removed === undefined || view?.members.includes(removed) === false;
    const confirmed = view?.pending === false && isAdded && isRemoved;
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
  #beginChanges({ joiner, leaver, dies, atOnce }: Swap): MembershipChanges {
    const isOneStep = atOnce === true && leaver !== undefined;
    const changes: MembershipChange[] = [];
    if (joiner !== undefined)
      changes.push({ change: 'add', node: joiner, ...(isOneStep && { inPlaceOf: leaver }) });
    if (leaver !== undefined) changes.push({ change: 'remove', node: leaver });
    const shutDown = (node: NodeId): Promise<void> => killIfAlive(node, this.#ledger);
    return new MembershipChanges(this.#ledger, changes, dies ? undefined : shutDown);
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
      const confirmation = await swapping.confirm('applied');
      if (confirmation.confirmed) return confirmation;
      const isMasked = (await swapping.isHindered()) || ledger.cluster.hasBadNetwork === true;
      return isMasked ? { ...confirmation, masked: true } : confirmation;
    },
    async heal() {
      await swapping.revert();
      return swapping.confirm('reverted');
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
    const drawsLeaver = kind !== 'join' && !Object.hasOwn(LEADER_KINDS, kind);
    return { node: drawsLeaver ? random.pick(nodes) : null };
  },

  async aim({ kind, parameters }, ledger) {
    if ('turns' in parameters) return rivalChanges(parameters, ledger);
    const isExternalSystem = ledger.cluster.system !== undefined;
    if (isExternalSystem) {
      const node = parameters.node ?? (await ledger.leader());
      return node === undefined ? NO_LEADER : leaveAndRejoin(node, ledger);
    }
    if (ledger.membership === undefined) return 'the target does not say how its members are changed';
    const action = LEADER_KINDS[kind] ?? kind;
    if (action === 'leave') {
      const found = await findLeaver(parameters.node, ledger);
      if (typeof found === 'string') return found;
      return createFault(action, { leaver: found.node }, `${found.node} leaves`, ledger);
    }
    const joiner = ledger.cluster.spares.find((spare) => !ledger.members().includes(spare));
    if (joiner === undefined) return 'no node is left that could join';
    if (action === 'join') return createFault(action, { joiner }, `${joiner} joins`, ledger);
    const found = await findLeaver(parameters.node, ledger);
    if (typeof found === 'string') return found;
    const swap = { joiner, leaver: found.node, dies: true, atOnce: action === 'swap' };
    return createFault(action, swap, `${found.node} dies, ${joiner} takes its place`, ledger);
  },
});
