/**
 * Makes two leaders remove each other from the cluster. This finds the bug in Raft's single-server membership
 * changes (D. Ongaro, "bug in single-server membership changes", raft-dev, July 2015). Random changes of membership
 * come one at a time and never find it.
 *
 * The first leader is cut off and removes a member, which no other node hears of. The second leader is cut off from
 * some nodes at the moment of its election, and removes the first. Then the nodes that missed this get the first
 * leader back and elect it. If the second leader could change members before an entry of its own term was
 * committed, each leader now has a majority of the members it knows, and the two majorities have no node in common.
 *
 * This needs an even number of members: with an odd number, the majorities before and after any two single changes
 * overlap. So a node joins first if necessary. And all links are slow meanwhile; otherwise the cut would come after
 * the new leader's first entry.
 */
import { z } from 'zod';
import { allLinks, type Reply } from '../../harness/cluster/cluster.ts';
import type { Condition } from '../../harness/cluster/condition.ts';
import type { Confirmation, Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import type { Membership, MembershipChange, MembershipView } from '../../harness/cluster/membership.ts';
import type { Leader } from '../../harness/cluster/ledger.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Random } from '../../harness/base/random.ts';
import { NODES } from '../common/aim.ts';
import { eventually, combineConfirmations, maskedBecause } from '../common/confirm.ts';
import { confirmCarrying } from '../common/links.ts';
import { drawRounds, roundsSchema } from '../common/family.ts';
import { awaitLeader, Cuts, ELECTION_DELAY } from '../common/leaders.ts';
import { killIfAlive, startIfDown } from '../common/outage.ts';
import { MembershipChanges, mayBeHindered, requestChange } from './membership-changes.ts';
import { isolate, split } from '../network/partition-shapes.ts';
import { RepeatingFault } from '../common/repeating-fault.ts';

const POLL_MS = 20;
/** With fewer members, the two leaders cannot both have a majority. */
const MEMBERS_MIN = 4;
/** How long a leader that is cut off may take to append a change. */
const APPEND_MS = 1500;
/** How long to wait for the first change. This includes the time for a node to join beforehand. */
const FIRST_CHANGE_MS = 5000;
/** How much longer to wait for the first change if no other fault hinders it. */
const UNHINDERED_WAIT_MS = 15_000;
/** How long nodes may take to agree on the members: an election or two. */
const DECISION_MS = 3000;
const TURNS_DRAWN = 4;

const PHASES = {
  /** The second leader tries to remove the first. */
  changeMs: [150, 500],
  /** Both lead, each on its own side. */
  leadMs: [300, 1500],
  peaceMs: [100, 500],
} as const;
type Round = Record<keyof typeof PHASES, number>;

export const RIVAL_CHANGES = z.strictObject({
  turns: roundsSchema(PHASES),
  /** The node that is removed first, then the nodes on the second leader's side, then those on the first leader's. */
  order: NODES,
});
type RivalDraws = z.infer<typeof RIVAL_CHANGES>;

export function drawRivals(nodes: readonly NodeId[], random: Random): RivalDraws {
  return { turns: drawRounds(random, TURNS_DRAWN, PHASES), order: random.shuffle(nodes) };
}

interface RivalPlan extends RivalDraws {
  readonly membership: Membership;
  /** The members between two rounds, an even number. */
  readonly wanted: readonly NodeId[];
}

class Rivals extends RepeatingFault<RivalPlan> {
  readonly #cuts = new Cuts(this.ledger);
  #delay: Condition | undefined;
  /** Set once a first leader was seen to change the members while it was cut off. */
  #firstChange: Confirmation | undefined;
  #roundsPlayed = 0;

  protected async confirm(): Promise<Confirmation> {
    const { ledger, loop } = this;
    const hasBegun = (): boolean => this.#firstChange !== undefined;
    // Between two steps, the fault's own cuts are healed and do not count as a hindrance.
    const isHindered = (): Promise<boolean> =>
      loop.between(async () => hasUnhealthyMember(ledger) || (await mayBeHindered(ledger)));
    const hasBegunInTime = await loop.waitUntil(FIRST_CHANGE_MS, hasBegun);
    // A busy machine takes long to start a node. If other faults are the cause, there is no point in waiting.
    if (!hasBegunInTime && !(await isHindered())) await loop.waitUntil(UNHINDERED_WAIT_MS, hasBegun);
    if (loop.failure !== undefined) return loop.failure;
    const evidence = 'no leader was cut off while it changed the members';
    if (!hasBegun() && ((await isHindered()) || ledger.cluster.hasBadNetwork === true))
      return maskedBecause(evidence);
    return this.#firstChange ?? { confirmed: false, evidence };
  }

  protected async step(): Promise<void> {
    const view = await this.ledger.surveyMembers();
    const first = await this.ledger.findLeader();
    const missing = this.plan.wanted.filter((node) => view?.members.includes(node) === false);
    if (view === undefined || view.pending || first === undefined) {
      await this.loop.pause(POLL_MS);
    } else if (missing.length > 0) {
      await this.#addMembers(missing);
    } else {
      const { turns } = this.plan;
      const turn = turns[this.#roundsPlayed % turns.length];
      try {
        await this.#playRound(turn, first, view);
      } finally {
        await this.#restoreNetwork();
      }
      await this.loop.pause(turn.peaceMs);
    }
  }

  async #playRound(turn: Round, first: Leader, { members, epoch }: MembershipView): Promise<void> {
    const others = members.filter((node) => node !== first.node);
    // A spare that has joined is not in the drawn order, so it comes last.
    const order = [...new Set([...this.plan.order, ...others])].filter((node) => others.includes(node));
    const [removed] = order;
    this.#delay = { of: 'links', links: allLinks(members), shape: ELECTION_DELAY };
    await this.ledger.impose(this.#delay);
    const aroundFirst = isolate(first.node, members);
    await this.#cuts.make(aroundFirst);
    // A leader that is cut off cannot commit the change, so its response is not awaited.
    void this.#requestRemoval(first.node, removed);
    const hasAppended = await this.loop.poll(APPEND_MS, POLL_MS, async () => {
      const leaderView = await this.plan.membership.view(this.ledger.cluster, first.node);
      return leaderView !== undefined && leaderView.epoch > epoch;
    });
    if (hasAppended === undefined) return;
    this.#firstChange ??= {
      confirmed: true,
      evidence: `${first.node}, which is cut off, says that ${removed} is removed`,
    };
    const second = await awaitLeader(first.epoch, this.ledger, this.loop);
    // A leader that is cut off may raise its own epoch, if a change of members starts a new one.
    if (second === undefined || second.node === first.node) return;
    this.#roundsPlayed++;
    const rest = order.filter((node) => node !== second.node);
    const followersPerSide = members.length / 2 - 1;
    const secondSide = [second.node, ...rest.slice(0, followersPerSide)];
    const firstSide = [first.node, ...rest.slice(followersPerSide)];
    await this.#cuts.make(split([secondSide, firstSide]));
    await this.#retryRemoval(second.node, first.node, turn.changeMs);
    await this.#cuts.heal(aroundFirst);
    if ((await awaitLeader(second.epoch, this.ledger, this.loop)) !== undefined)
      await this.loop.pause(turn.leadMs);
  }

  /** Asks the leader to remove the node, one request at a time, until the leader reports that the node is gone. */
  async #retryRemoval(leader: NodeId, node: NodeId, limitMs: number): Promise<void> {
    let openRequest: Promise<Reply> | undefined;
    await this.loop.poll(limitMs, POLL_MS, async () => {
      openRequest ??= this.#requestRemoval(leader, node).finally(() => (openRequest = undefined));
      const view = await this.plan.membership.view(this.ledger.cluster, leader);
      return view?.pending === false && !view.members.includes(node);
    });
  }

  #requestRemoval(leader: NodeId, node: NodeId): Promise<Reply> {
    return requestChange(this.plan.membership, this.ledger, leader, { change: 'remove', node });
  }

  async #addMembers(nodes: readonly NodeId[]): Promise<void> {
    for (const node of nodes) await startIfDown(node, this.ledger);
    await this.#changeMembers('add', nodes);
  }

  async #changeMembers(change: MembershipChange['change'], nodes: readonly NodeId[]): Promise<void> {
    const requests = nodes.map((node) => ({ change, node }));
    const changes = new MembershipChanges(this.ledger, requests, (node) => killIfAlive(node, this.ledger));
    await changes.settled(() => mayBeHindered(this.ledger));
    await changes.stop();
  }

  /** Waits until no change of members is pending, and returns the members. Undefined if that takes too long. */
  async #awaitDecision(): Promise<MembershipView | undefined> {
    let view: MembershipView | undefined;
    const isDecided = async (): Promise<boolean> => {
      view = await this.ledger.surveyMembers();
      return view?.pending === false;
    };
    return (await eventually(this.ledger.cluster.time, DECISION_MS, isDecided)) ? view : undefined;
  }

  async #restoreNetwork(): Promise<void> {
    await this.#cuts.healAll();
    if (this.#delay !== undefined) await this.ledger.lift(this.#delay);
    this.#delay = undefined;
  }

  protected async restore(): Promise<Confirmation> {
    await this.#restoreNetwork();
    const { nodes } = this.ledger.cluster;
    await this.#awaitDecision();
    await this.#addMembers(nodes.filter((node) => !this.ledger.members().includes(node)));
    const addedSpares = this.plan.wanted.filter((node) => !nodes.includes(node));
    await this.#changeMembers('remove', addedSpares);
    const view = await this.#awaitDecision();
    const members = view?.members ?? [];
    const isRestored = nodes.every((node) => members.includes(node)) && members.length === nodes.length;
    const evidence = `the members are ${members.join(' ') || 'not known'}; leaders took ${this.#roundsPlayed} turns`;
    if (!isRestored && (await mayBeHindered(this.ledger))) return maskedBecause(evidence);
    const links = await confirmCarrying(allLinks(nodes), this.ledger);
    return combineConfirmations([{ confirmed: isRestored, evidence }, links]);
  }
}

/** A member under another fault does not count as leader, and may be missing when it is needed. */
function hasUnhealthyMember(ledger: FaultLedger): boolean {
  const healthy = ledger.healthy();
  return ledger.members().some((node) => !healthy.includes(node));
}

export function rivalChanges(draws: RivalDraws, ledger: FaultLedger): Fault | string {
  const { cluster, membership } = ledger;
  if (membership === undefined) return 'the target does not say how its members are changed';
  if (membership.permanent !== undefined) return 'the nodes that decide about the members are not elected';
  const { nodes, spares } = cluster;
  const wanted = nodes.length % 2 === 0 ? nodes : [...nodes, ...spares.slice(0, 1)];
  if (wanted.length % 2 === 1 || wanted.length < MEMBERS_MIN)
    return `of ${wanted.length} members no two halves are left when two are removed`;
  return new Rivals({ ...draws, membership, wanted }, ledger).toFault({
    description: 'two leaders in turn each remove a member, and those who hear one do not hear the other',
    nodes: wanted,
  });
}
