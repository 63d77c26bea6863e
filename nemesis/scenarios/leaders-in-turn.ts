/**
 * Reproduces figure 8 of the Raft paper (Ongaro and Ousterhout 2014): an entry can be on a majority of
 * nodes and still be overwritten. Faults that do not look at who leads hardly ever cause it.
 *
 * A first leader appends entries that reach only a minority. The second is cut off at the moment of its election,
 * so that its entries reach no other node. Then the first side comes back, elects a third leader, and replicates
 * the old entries. It is cut off in turn, the second leader comes back and overwrites them.
 *
 * The bug shows only if the old entries are on a majority and the third leader's own first entry is not. So most
 * nodes lag behind at first and need several messages to catch up, all links are slow, and the third leader is cut
 * off as soon as it reports a new commit.
 */
import { z } from 'zod';
import { allLinks, type Cluster } from '../../harness/cluster/cluster.ts';
import type { Condition } from '../../harness/cluster/condition.ts';
import { type Confirmation, NO_LEADER } from '../../harness/cluster/fault.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { isJsonObject } from '../../harness/base/json.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { NODES } from '../common/aim.ts';
import { addEvidence } from '../common/confirm.ts';
import { confirmCarrying } from '../common/links.ts';
import { drawRounds, roundsSchema } from '../common/family.ts';
import { awaitLeader, confirmFirstAttack, Cuts, ELECTION_DELAY } from '../common/leaders.ts';
import { isolate, split } from '../network/partition-shapes.ts';
import { confirmSilence } from '../network/partition.ts';
import { defineScenario } from './scenario-kind.ts';
import { RepeatingFault } from '../common/repeating-fault.ts';

const POLL_MS = 3;
const ANSWER_MS = 100;
const TURNS_DRAWN = 8;

const PHASES = {
  /** Most other nodes miss what the first leader commits, and need several messages to catch up later. */
  lagMs: [300, 1200],
  /** The second leader appends entries that only it has. */
  appendMs: [50, 300],
  /** The third leader replicates the old entries, for this long at most if it reports its commits. */
  replicateMs: [250, 700],
  /** The second leader is back and overwrites them. */
  returnMs: [100, 400],
  peaceMs: [300, 900],
} as const;
type Round = Record<keyof typeof PHASES, number>;

const PARAMETERS = z.strictObject({
  turns: roundsSchema(PHASES),
  /** In this order: nodes on the first leader's side, those that may follow it, and those that lag behind. */
  order: NODES,
});

/** The node's commit index; 0 when it reports none. */
async function readCommit(node: NodeId, cluster: Cluster): Promise<number> {
  const reply = await cluster.call(node, '_/status', {}, ANSWER_MS);
  if (reply.kind !== 'answer' || !isJsonObject(reply.body)) return 0;
  const { commitIndex } = reply.body;
  return typeof commitIndex === 'number' ? commitIndex : 0;
}

class LeadersInTurn extends RepeatingFault<z.infer<typeof PARAMETERS>> {
  readonly #nodes = this.ledger.cluster.nodes;
  readonly #cuts = new Cuts(this.ledger);
  readonly #delay: Condition = { of: 'links', links: allLinks(this.#nodes), shape: ELECTION_DELAY };
  /** A probe takes longer than an election, so the first step makes an extra cut that is only for the probe. */
  #probeResult: Confirmation | undefined;
  #roundsPlayed = 0;

  protected override async start(): Promise<void> {
    await this.ledger.impose(this.#delay);
    void super.start();
  }

  protected async step(): Promise<void> {
    const first = await this.ledger.findLeader();
    if (first === undefined) {
      await this.loop.pause(POLL_MS);
      return;
    }
    const { turns, order } = this.plan;
    const ranked = [first.node, ...order.filter((node) => node !== first.node)];
    const turn = turns[this.#roundsPlayed % turns.length];
    if (this.#probeResult === undefined) {
      const isolation = isolate(first.node, this.#nodes);
      await this.#cuts.make(isolation);
      this.#probeResult = await confirmSilence(isolation, this.ledger);
    } else {
      this.#roundsPlayed++;
      await this.#playRound(turn, first.epoch, ranked);
    }
    await this.#cuts.healAll();
    await this.loop.pause(turn.peaceMs);
  }

  /** Plays one round. `ranked[0]` is the leader of `epoch`. */
  async #playRound(turn: Round, epoch: number, ranked: readonly NodeId[]): Promise<void> {
    const minority = Math.floor(ranked.length / 2);
    const laggingCut = split([ranked.slice(0, minority + 1), ranked.slice(minority + 1)]);
    const minorityCut = split([ranked.slice(0, minority), ranked.slice(minority)]);
    await this.#cuts.make(laggingCut);
    await this.loop.pause(turn.lagMs);
    await this.#cuts.make(minorityCut);
    await this.#cuts.heal(laggingCut);
    // The first leader's side is a minority now, so the other side elects a leader.
    const second = await awaitLeader(epoch, this.ledger, this.loop);
    if (second === undefined) return;
    const isolation = isolate(second.node, this.#nodes);
    await this.#cuts.make(isolation);
    await this.loop.pause(turn.appendMs);
    await this.#cuts.heal(minorityCut);
    const third = await awaitLeader(second.epoch, this.ledger, this.loop);
    if (third === undefined) return;
    await this.#awaitCommit(third.node, turn.replicateMs);
    // The second leader returns to the majority, which can now elect it again.
    await this.#cuts.make(minorityCut);
    await this.#cuts.heal(isolation);
    if ((await awaitLeader(third.epoch, this.ledger, this.loop)) !== undefined)
      await this.loop.pause(turn.returnMs);
  }

  /** Waits until this leader has committed more than any node had before, or until time is up. */
  async #awaitCommit(leader: NodeId, limitMs: number): Promise<void> {
    const { cluster } = this.ledger;
    const deadline = cluster.time.now() + limitMs * NANOS_PER_MS;
    const highest = Math.max(...(await Promise.all(this.#nodes.map((node) => readCommit(node, cluster)))));
    const leftMs = (deadline - cluster.time.now()) / NANOS_PER_MS;
    await this.loop.poll(leftMs, POLL_MS, async () => (await readCommit(leader, cluster)) > highest);
  }

  protected confirm(): Promise<Confirmation> {
    return confirmFirstAttack(this.loop, () => this.#probeResult);
  }

  protected async restore(): Promise<Confirmation> {
    await this.#cuts.healAll();
    await this.ledger.lift(this.#delay);
    const healed = await confirmCarrying(allLinks(this.#nodes), this.ledger);
    return addEvidence(healed, `leaders took ${this.#roundsPlayed} turns`);
  }
}

export const leadersInTurn = defineScenario({
  summary:
    'isolates each new leader before it replicates its first log entry, and reconnects earlier leaders',
  needs: ['cut', 'delay'],
  parameters: PARAMETERS,
  draw: (nodes, random) => ({ turns: drawRounds(random, TURNS_DRAWN, PHASES), order: random.shuffle(nodes) }),

  async begin(drawn, ledger) {
    if ((await ledger.leader()) === undefined) return NO_LEADER;
    return new LeadersInTurn(drawn, ledger).toFault({
      description:
        'each new leader cut off before anybody has its first entry, and those before it given back',
      nodes: ledger.cluster.nodes,
    });
  },
});
