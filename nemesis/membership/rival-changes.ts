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
import { messageOf } from '../../harness/base/errors.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Random } from '../../harness/base/random.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { NODES } from '../common/aim.ts';
import { BackgroundLoop, type StepContext } from '../common/background-loop.ts';
import { confirmCarrying, eventually, joint, maskedBecause } from '../common/confirm.ts';
import { drawWhole, type Range } from '../common/family.ts';
import { awaitLeader, Cuts, findLeader, type Leader } from '../common/leaders.ts';
import { killIfAlive, startIfDown } from '../common/outage.ts';
import { MembershipChanges, mayBeHindered, type Task } from './membership-changes.ts';
import { isolate, split } from '../network/partition-shapes.ts';

/**
 * Delay of messages: long enough to see a new leader before its first entry arrives, short enough for elections to
 * succeed.
 */
const DELAY = { delayMs: 20, jitterMs: 30 };
const POLL_MS = 20;
/** With fewer members, the two leaders cannot both have a majority. */
const MEMBERS_MIN = 4;
/** How long a leader that is cut off may take to append a change. */
const APPEND_MS = 1500;
/** How long to wait for the first change. This includes the time for a node to join beforehand. */
const FIRST_MS = 5000;
/** How much longer to wait for the first change if no other fault hinders it. */
const PATIENCE_MS = 15_000;
/** How long nodes may take to agree on the members: an election or two. */
const DECISION_MS = 3000;
const TURNS_DRAWN = 4;
/** The ranges from which the phases of a round are drawn, in milliseconds. */
const CHANGING = [150, 500] as const;
const LEADING = [300, 1500] as const;
const PEACE = [100, 500] as const;

/** How long each phase of a round lasts. */
const ROUND = z.strictObject({
  /** The second leader tries to remove the first. */
  changeMs: z.number(),
  /** Both lead, each on its own side. */
  leadMs: z.number(),
  peaceMs: z.number(),
});
type Round = z.infer<typeof ROUND>;

export const RIVAL_CHANGES = z.strictObject({
  turns: z.array(ROUND).min(1),
  /**
   * In this order: the node that is removed first, the nodes on the second leader's side, and those on the first
   * leader's side.
   */
  order: NODES,
});
type RivalDraws = z.infer<typeof RIVAL_CHANGES>;

export function drawRivals(nodes: readonly NodeId[], random: Random): RivalDraws {
  const within = (range: Range): number => drawWhole(random, range);
  const turns = Array.from({ length: TURNS_DRAWN }, () => ({
    changeMs: within(CHANGING),
    leadMs: within(LEADING),
    peaceMs: within(PEACE),
  }));
  return { turns, order: random.shuffle(nodes) };
}

/** Repeats the rounds, and restores the members after each. */
class Rivals {
  readonly #draws: RivalDraws;
  readonly #ledger: FaultLedger;
  readonly #membership: Membership;
  readonly #cuts: Cuts;
  /** The members between two rounds, an even number. */
  readonly #wanted: readonly NodeId[];
  #late: Condition | undefined;
  /** Set once a first leader was seen to change the members while it was cut off. */
  seen: Confirmation | undefined;
  taken = 0;

  constructor(draws: RivalDraws, membership: Membership, wanted: readonly NodeId[], ledger: FaultLedger) {
    this.#draws = draws;
    this.#ledger = ledger;
    this.#membership = membership;
    this.#wanted = wanted;
    this.#cuts = new Cuts(ledger);
  }

  async step(context: StepContext): Promise<void> {
    const view = await this.#ledger.surveyMembers();
    const first = await findLeader(this.#ledger);
    const missing = this.#wanted.filter((node) => view?.members.includes(node) === false);
    if (view === undefined || view.pending || first === undefined) {
      await context.pause(POLL_MS);
    } else if (missing.length > 0) {
      await this.#bringIn(missing);
    } else {
      const { turns } = this.#draws;
      const turn = turns[this.taken % turns.length];
      try {
        await this.#take(turn, first, view, context);
      } finally {
        await this.#calm();
      }
      await context.pause(turn.peaceMs);
    }
  }

  /** Plays one round, which begins with this first leader and these members. */
  async #take(
    turn: Round,
    first: Leader,
    { members, epoch }: MembershipView,
    context: StepContext,
  ): Promise<void> {
    const others = members.filter((node) => node !== first.node);
    const order = [...new Set([...this.#draws.order, ...others])].filter((node) => others.includes(node));
    const [gone] = order;
    const links = allLinks(members);
    this.#late = { of: 'links', links, shape: DELAY };
    await this.#ledger.impose(this.#late);
    const alone = isolate(first.node, members);
    await this.#cuts.make(alone);
    void this.#ask(first.node, { change: 'remove', node: gone });
    const took = await this.#until(context, APPEND_MS, async () => {
      const own = await this.#membership.view(this.#ledger.cluster, first.node);
      return own !== undefined && own.epoch > epoch;
    });
    if (!took) return;
    this.seen ??= {
      confirmed: true,
      evidence: `${first.node}, which is cut off, says that ${gone} is removed`,
    };
    const second = await awaitLeader(first.epoch, this.#ledger, context);
    // A leader that is cut off may raise its own epoch, if a change of members starts a new one.
    if (second === undefined || second.node === first.node) return;
    this.taken++;
    const rest = order.filter((node) => node !== second.node);
    const half = members.length / 2 - 1;
    await this.#cuts.make(
      split([
        [second.node, ...rest.slice(0, half)],
        [first.node, ...rest.slice(half)],
      ]),
    );
    await this.#remove(first.node, second.node, turn.changeMs, context);
    await this.#cuts.heal(alone);
    if ((await awaitLeader(second.epoch, this.#ledger, context)) !== undefined)
      await context.pause(turn.leadMs);
  }

  /** Asks this leader to remove a node until it has done so or time is up. */
  async #remove(node: NodeId, leader: NodeId, limitMs: number, context: StepContext): Promise<void> {
    let asked: Promise<Reply> | undefined;
    await this.#until(context, limitMs, async () => {
      asked ??= this.#ask(leader, { change: 'remove', node }).finally(() => (asked = undefined));
      const view = await this.#membership.view(this.#ledger.cluster, leader);
      return view?.pending === false && !view.members.includes(node);
    });
  }

  async #until(context: StepContext, limitMs: number, look: () => Promise<boolean>): Promise<boolean> {
    const { time } = this.#ledger.cluster;
    const deadline = time.now() + limitMs * NANOS_PER_MS;
    while (time.now() < deadline && !context.stopped) {
      if (await look()) return true;
      await context.pause(POLL_MS);
    }
    return false;
  }

  /** No caller waits for the answer: it may take long, and the nodes' views show the result sooner. */
  #ask(at: NodeId, change: MembershipChange): Promise<Reply> {
    return this.#membership
      .request(this.#ledger.cluster, at, change)
      .catch((error: unknown): Reply => ({ kind: 'lost', error: messageOf(error) }));
  }

  async #bringIn(nodes: readonly NodeId[]): Promise<void> {
    for (const node of nodes) await startIfDown(node, this.#ledger);
    await this.#change(nodes.map((node) => ({ change: { change: 'add', node } })));
  }

  async #change(tasks: readonly Task[]): Promise<void> {
    const changes = new MembershipChanges(this.#ledger, tasks);
    await changes.settled(() => mayBeHindered(this.#ledger));
    await changes.stop();
  }

  /** Waits until no change of members is pending, and returns the members. Undefined if that takes too long. */
  async #decided(): Promise<MembershipView | undefined> {
    let view: MembershipView | undefined;
    const isDecided = async (): Promise<boolean> => {
      view = await this.#ledger.surveyMembers();
      return view?.pending === false;
    };
    return (await eventually(this.#ledger.cluster.time, DECISION_MS, isDecided)) ? view : undefined;
  }

  /** Heals the cuts and ends the delays. */
  async #calm(): Promise<void> {
    await this.#cuts.healAll();
    if (this.#late !== undefined) await this.#ledger.lift(this.#late);
    this.#late = undefined;
  }

  /** Brings back the original members, removes all others, and confirms that with the nodes. */
  async end(): Promise<Confirmation> {
    await this.#calm();
    const { nodes } = this.#ledger.cluster;
    await this.#decided();
    await this.#bringIn(nodes.filter((node) => !this.#ledger.members().includes(node)));
    const guests = this.#wanted.filter((node) => !nodes.includes(node));
    await this.#change(
      guests.map((node) => ({
        change: { change: 'remove', node },
        then: () => killIfAlive(node, this.#ledger),
      })),
    );
    const view = await this.#decided();
    const within = view?.members ?? [];
    const whole = nodes.every((node) => within.includes(node)) && within.length === nodes.length;
    const evidence = `the members are ${within.join(' ') || 'not known'}; leaders took ${this.taken} turns`;
    if (!whole && (await mayBeHindered(this.#ledger))) return maskedBecause(evidence);
    const links = await confirmCarrying(allLinks(nodes), this.#ledger);
    return joint([{ confirmed: whole, evidence }, links]);
  }
}

/**
 * Whether another fault strikes a member. Such a node does not count as leader, and may be missing when it is
 * needed.
 */
function isAnyStruck(ledger: FaultLedger): boolean {
  const healthy = ledger.healthy();
  return ledger.members().some((node) => !healthy.includes(node));
}

/** Returns the reason if the cluster does not allow the fault. */
export function rivalChanges(draws: RivalDraws, ledger: FaultLedger): Fault | string {
  const { cluster, membership } = ledger;
  if (membership === undefined) return 'the target does not say how its members are changed';
  if (membership.permanent !== undefined) return 'the nodes that decide about the members are not elected';
  const { nodes, spares } = cluster;
  const wanted = nodes.length % 2 === 0 ? nodes : [...nodes, ...spares.slice(0, 1)];
  if (wanted.length % 2 === 1 || wanted.length < MEMBERS_MIN)
    return `of ${wanted.length} members no two halves are left when two are removed`;
  const rivals = new Rivals(draws, membership, wanted, ledger);
  const { time } = cluster;
  const ongoing = new BackgroundLoop(time, (context) => rivals.step(context));
  return {
    description: 'two leaders in turn each remove a member, and those who hear one do not hear the other',
    nodes: wanted,
    inject: () => ongoing.start(),
    async confirm() {
      const begun = (): Promise<boolean> =>
        Promise.resolve(rivals.seen !== undefined || ongoing.failure !== undefined);
      // Between two steps, the fault's own cuts are healed and do not count as a hindrance.
      const hindered = (): Promise<boolean> =>
        ongoing.between(async () => isAnyStruck(ledger) || (await mayBeHindered(ledger)));
      const early = await eventually(time, FIRST_MS, begun);
      // A busy machine takes long to start a node. If other faults are the cause, there is no point in waiting.
      if (!early && !(await hindered())) await eventually(time, PATIENCE_MS, begun);
      if (ongoing.failure !== undefined) return { confirmed: false, evidence: ongoing.failure };
      const evidence = 'no leader was cut off while it changed the members';
      if (rivals.seen === undefined && ((await hindered()) || ledger.cluster.hasBadNetwork === true))
        return maskedBecause(evidence);
      return rivals.seen ?? { confirmed: false, evidence };
    },
    async heal() {
      await ongoing.stop();
      return rivals.end();
    },
  };
}
