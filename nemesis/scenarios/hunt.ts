/**
 * Strikes each leader soon after its election. Most bugs of a consensus protocol show when one leader follows another,
 * and a hunt causes that about once a second.
 *
 * A leader may be muted first, so that what it appends reaches few nodes or none. The previous leader may come back
 * just when its successor is struck, which makes a new leader replicate entries of an old term (figure 8 of the Raft
 * paper).
 *
 * Two kinds aim at the time in which an old leader does not know that it is replaced. In `deserted`, rivals already
 * campaign when the leader's last followers restart, so a follower that forgets its vote elects a second leader at
 * once. In `overhearing`, the old leader receives the followers' messages, but none from its successor.
 */
import { z } from 'zod';
import type { Ability } from '../../harness/cluster/abilities.ts';
import type { Link } from '../../harness/cluster/cluster.ts';
import { type Confirmation, type Fault, type FaultLedger, NO_LEADER } from '../../harness/cluster/fault.ts';
import type { Leader } from '../../harness/cluster/ledger.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Random } from '../../harness/base/random.ts';
import { settleAll } from '../../harness/base/settle.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { NODES } from '../common/aim.ts';
import { confirmAnswering, combineConfirmations, addEvidence } from '../common/confirm.ts';
import { confirmCarrying } from '../common/links.ts';
import { defineFamily, drawWhole, mapValues, type Range } from '../common/family.ts';
import { confirmFirstAttack } from '../common/leaders.ts';
import { STRIKES, type Strike, type StrikeKind } from './node-strike.ts';
import { isolate } from '../network/partition-shapes.ts';
import { RepeatingFault } from '../common/repeating-fault.ts';

/** Milliseconds between two checks of who leads, a small part of an election. */
const POLL_MS = 10;
const CHASES = 8;

/** How one leader is struck. */
const CHASE = z.strictObject({
  by: z.enum(['crash', 'isolate', 'pause', 'overhear']),
  /** Milliseconds from the election to the strike. */
  afterMs: z.number(),
  /** Milliseconds for which the leader is muted first; 0 for not at all. */
  muteMs: z.number(),
  /** How many other nodes hear the leader while it is muted. */
  keeps: z.number(),
  /** Milliseconds after which the leader comes back, at the latest. */
  holdMs: z.number(),
  /** Whether the nodes that heard the muted leader restart when it is struck. */
  restarts: z.boolean().exactOptional(),
  /** With `alternates`: milliseconds for which the previous leader stays away after this one is struck. */
  overlapMs: z.number().exactOptional(),
});

export const HUNT = z.strictObject({
  /** One for each leader. The list repeats. */
  chases: z.array(CHASE).min(1),
  /** The first `keeps` of these nodes, not counting the leader, still hear a muted leader. */
  order: NODES,
  /** Whether a struck leader comes back as soon as the next one is struck, even before `holdMs` is over. */
  alternates: z.boolean(),
});
export type HuntPlan = z.infer<typeof HUNT>;

/** The ranges from which a hunt is drawn. Times are in milliseconds. */
interface Strategy {
  readonly words: string;
  readonly needs: readonly Ability[];
  readonly by: readonly StrikeKind[];
  readonly afterMs: Range;
  readonly muteMs?: Range;
  readonly holdMs: Range;
  readonly alternates?: true;
  /** The muted leader keeps a bare majority, which restarts when the leader is struck. */
  readonly restartsFollowers?: true;
  readonly overlapMs?: Range;
}

const STRATEGIES: Readonly<Record<string, Strategy>> = {
  'crash-elected': {
    words: 'each new leader killed',
    needs: ['kill'],
    by: ['crash'],
    afterMs: [0, 80],
    holdMs: [200, 1500],
  },
  'isolate-elected': {
    words: 'each new leader cut off',
    needs: ['cut'],
    by: ['isolate'],
    afterMs: [0, 80],
    holdMs: [200, 1500],
  },
  'crash-unreplicated': {
    words: 'each leader killed after what it appended has reached few others',
    needs: ['kill', 'cut'],
    by: ['crash'],
    afterMs: [50, 500],
    muteMs: [10, 120],
    holdMs: [200, 1500],
  },
  alternate: {
    words:
      'each leader taken away after what it appended has reached few others, and the one before given back',
    needs: ['kill', 'cut'],
    by: ['crash', 'isolate'],
    afterMs: [0, 150],
    muteMs: [0, 120],
    holdMs: [1500, 4000],
    alternates: true,
  },
  deserted: {
    words: 'each leader unheard by a minority, and then cut off while its followers are killed and restarted',
    needs: ['kill', 'cut'],
    by: ['isolate'],
    afterMs: [0, 150],
    muteMs: [150, 700],
    holdMs: [200, 1500],
    restartsFollowers: true,
  },
  overhearing: {
    words: 'each new leader muted, and left to hear all but its successor',
    needs: ['cut', 'delay'],
    by: ['overhear'],
    afterMs: [0, 30],
    holdMs: [1500, 4000],
    alternates: true,
    overlapMs: [120, 180],
  },
};

/** The strategy of `scenario:leader-hunt`: strikes a leader in any way, after it has led for a while. */
export const LEADER_HUNT: Strategy = {
  words: 'each leader killed, cut off or frozen soon after it was elected',
  needs: ['kill', 'cut', 'pause'],
  by: ['crash', 'isolate', 'pause'],
  afterMs: [50, 500],
  holdMs: [300, 2000],
};

export function drawHunt(strategy: Strategy, nodes: readonly NodeId[], random: Random): HuntPlan {
  const { by, afterMs, muteMs = [0, 0], holdMs, alternates = false, restartsFollowers, overlapMs } = strategy;
  // Except in `deserted`, a muted leader and the nodes that hear it must not be a majority.
  const largestMinority = Math.max(1, Math.ceil(nodes.length / 2) - 1);
  // With `alternates`, all strikes use the same method. Mixing methods would never repeat a situation.
  const method = random.pick(by);
  const chases = Array.from({ length: CHASES }, () => ({
    by: alternates ? method : random.pick(by),
    afterMs: drawWhole(random, afterMs),
    muteMs: drawWhole(random, muteMs),
    keeps: restartsFollowers ? Math.floor(nodes.length / 2) : random.int(largestMinority),
    holdMs: drawWhole(random, holdMs),
    ...(restartsFollowers && { restarts: true }),
    ...(overlapMs !== undefined && { overlapMs: drawWhole(random, overlapMs) }),
  }));
  return { chases, order: random.shuffle(nodes), alternates };
}

class Hunt extends RepeatingFault<HuntPlan> {
  #leadersStruck = 0;
  #lastLeader: Leader | undefined;
  /** The node that is struck now, and when it comes back at the latest. */
  #current: { readonly strike: Strike; readonly untilNs: number } | undefined;
  /** The strikes of the previous leader or of followers, kept so that `restore` can repeat a failed release. */
  #otherStrikes: readonly Strike[] = [];
  #muted: readonly Link[] = [];
  #firstConfirmation: Confirmation | undefined;
  readonly #victims = new Set<NodeId>();

  protected confirm(): Promise<Confirmation> {
    return confirmFirstAttack(this.loop, () => this.#firstConfirmation);
  }

  protected async restore(): Promise<Confirmation> {
    await this.#unmute();
    await this.#releaseOthers();
    await this.#releaseCurrent();
    const { cluster } = this.ledger;
    const nodes = this.#victims.size === 0 ? cluster.nodes : [...this.#victims];
    const links = nodes.flatMap((node) => isolate(node, cluster.nodes));
    const answers = await confirmAnswering(nodes, this.ledger);
    const healed = combineConfirmations([answers, await confirmCarrying(links, this.ledger)]);
    return addEvidence(healed, `${this.#leadersStruck} leaders were struck`);
  }

  protected async step(): Promise<void> {
    const { time } = this.ledger.cluster;
    if (this.#current !== undefined && time.now() >= this.#current.untilNs) await this.#releaseCurrent();
    const leader = await this.ledger.findLeader();
    const isNew = leader?.node !== this.#lastLeader?.node || leader?.epoch !== this.#lastLeader?.epoch;
    if (leader === undefined || !isNew) await this.loop.pause(POLL_MS);
    else await this.#strikeLeader(leader);
  }

  async #strikeLeader(leader: Leader): Promise<void> {
    const { chases, order, alternates } = this.plan;
    const { by, afterMs, muteMs, keeps, holdMs, restarts, overlapMs } =
      chases[this.#leadersStruck % chases.length];
    const { node } = leader;
    const others = order.filter((other) => other !== node);
    await this.#current?.strike.replacedBy?.(node);
    // The muted leader will keep only a bare majority, for which it may need the previous leader.
    if (restarts === true) await this.#releaseCurrent();
    this.#lastLeader = leader;
    await this.loop.pause(afterMs);
    if (muteMs > 0) {
      this.#muted = others.slice(keeps).map((to) => ({ from: node, to }));
      await this.ledger.cut(this.#muted);
      await this.loop.pause(muteMs);
    }
    // With `alternates`, the previous leader comes back only after this leader has been struck.
    if (alternates) this.#otherStrikes = this.#current === undefined ? [] : [this.#current.strike];
    else await this.#releaseCurrent();
    const strike = STRIKES[by](node, this.ledger);
    this.#current = { strike, untilNs: this.ledger.cluster.time.now() + holdMs * NANOS_PER_MS };
    this.#leadersStruck++;
    this.#victims.add(node);
    await strike.begin();
    await this.#unmute();
    if (overlapMs !== undefined) await this.loop.pause(overlapMs);
    if (alternates) await this.#releaseOthers();
    const restarted = restarts === true ? await this.#crashAndRestart(others.slice(0, keeps)) : [];
    this.#firstConfirmation ??= combineConfirmations([await strike.confirm(), ...restarted]);
  }

  async #crashAndRestart(nodes: readonly NodeId[]): Promise<Confirmation[]> {
    this.#otherStrikes = nodes.map((node) => STRIKES.crash(node, this.ledger));
    for (const node of nodes) this.#victims.add(node);
    await settleAll(this.#otherStrikes.map((strike) => strike.begin()));
    const seen = await Promise.all(this.#otherStrikes.map((strike) => strike.confirm()));
    await this.#releaseOthers();
    return seen;
  }

  async #unmute(): Promise<void> {
    await this.ledger.uncut(this.#muted);
    this.#muted = [];
  }

  async #releaseOthers(): Promise<void> {
    await settleAll(this.#otherStrikes.map((strike) => strike.release()));
    this.#otherStrikes = [];
  }

  async #releaseCurrent(): Promise<void> {
    await this.#current?.strike.release();
    this.#current = undefined;
  }
}

export async function hunt(plan: HuntPlan, words: string, ledger: FaultLedger): Promise<Fault | string> {
  if ((await ledger.leader()) === undefined) return NO_LEADER;
  const stops = plan.chases.some(({ by, restarts }) => by === 'crash' || by === 'pause' || restarts === true);
  const effect = stops ? { stops } : {};
  return new Hunt(plan, ledger).toFault({ description: words, effect, nodes: ledger.cluster.nodes });
}

export const leaderHunt = defineFamily({
  name: 'hunt',
  takesMs: { deserted: 6000, overhearing: 6000 },
  summary: 'repeatedly kills or isolates whichever node becomes the leader',
  kinds: {
    'crash-elected': 'kills each new leader immediately after its election',
    'isolate-elected': 'isolates each new leader immediately after its election',
    'crash-unreplicated': 'kills each leader when its newest log entries have reached only a few nodes',
    alternate:
      'takes down each leader before its newest log entries are fully replicated, and restores the previous leader',
    deserted: 'makes a minority start an election, then isolates the leader while its followers restart',
    overhearing:
      "blocks each leader's outgoing messages, while it still receives messages from all nodes except its successor",
  },
  needs: mapValues(STRATEGIES, ({ needs }) => needs),
  parameters: HUNT,
  draw: (kind, nodes, random) => drawHunt(STRATEGIES[kind], nodes, random),
  aim: ({ kind, parameters }, ledger) => hunt(parameters, STRATEGIES[kind].words, ledger),
});
