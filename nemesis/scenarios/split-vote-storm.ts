/**
 * Disturbs elections so that votes are split. The leader is cut off, so that there is an election. Then all links
 * fail for a moment, and work again for less time than an election takes, over and over: requests for votes arrive
 * and their answers do not, candidates collide, and terms increase. After a while the cluster is left in peace
 * until the next storm.
 */
import { z } from 'zod';
import { type Link, allLinks } from '../../harness/cluster/cluster.ts';
import { type Confirmation, NO_LEADER } from '../../harness/cluster/fault.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { addEvidence } from '../common/confirm.ts';
import { confirmCarrying } from '../common/links.ts';
import { drawRounds, drawWhole, roundsSchema, type Range } from '../common/family.ts';
import { isolate } from '../network/partition-shapes.ts';
import { confirmSilence } from '../network/partition.ts';
import { defineScenario } from './scenario-kind.ts';
import { RepeatingFault } from '../common/repeating-fault.ts';

/** All links fail for `burstMs`, and then work for `gapMs`, which is too short for an election. */
const CYCLE = { burstMs: [20, 100], gapMs: [2, 12] } as const;
const STORM_MS: Range = [1000, 3000];
const PEACE_MS: Range = [500, 2000];
const CYCLES_DRAWN = 16;

const PARAMETERS = z.strictObject({ gusts: roundsSchema(CYCLE), stormMs: z.number(), peaceMs: z.number() });

class Storms extends RepeatingFault<z.infer<typeof PARAMETERS>> {
  readonly #links = allLinks(this.ledger.cluster.nodes);
  #cycles = 0;
  #beganNs: number | undefined;
  /** The leader that is cut off: the one when the storm began, or one elected in spite of it. */
  #deposed: { readonly node: NodeId; readonly links: readonly Link[] } | undefined;

  protected async step(): Promise<void> {
    const { stormMs, peaceMs, gusts } = this.plan;
    const { time } = this.ledger.cluster;
    this.#beganNs ??= time.now();
    if (time.now() > this.#beganNs + stormMs * NANOS_PER_MS) {
      await this.#endStorm();
      await this.loop.pause(peaceMs);
      return;
    }
    const leader = await this.ledger.findLeader();
    if (leader !== undefined && leader.node !== this.#deposed?.node) await this.#depose(leader.node);
    const { burstMs, gapMs } = gusts[this.#cycles++ % gusts.length];
    await this.#withAllLinksCut(() => this.loop.pause(burstMs));
    await this.loop.pause(gapMs);
  }

  async #endStorm(): Promise<void> {
    if (this.#deposed !== undefined) await this.ledger.uncut(this.#deposed.links);
    this.#deposed = undefined;
    this.#beganNs = undefined;
  }

  async #depose(node: NodeId): Promise<void> {
    if (this.#deposed !== undefined) await this.ledger.uncut(this.#deposed.links);
    this.#deposed = { node, links: isolate(node, this.ledger.cluster.nodes) };
    await this.ledger.cut(this.#deposed.links);
  }

  async #withAllLinksCut<T>(work: () => Promise<T>): Promise<T> {
    try {
      await this.ledger.cut(this.#links);
      return await work();
    } finally {
      await this.ledger.uncut(this.#links);
    }
  }

  protected confirm(): Promise<Confirmation> {
    return this.loop.between(
      async () => this.loop.failure ?? this.#withAllLinksCut(() => confirmSilence(this.#links, this.ledger)),
    );
  }

  protected async restore(): Promise<Confirmation> {
    await this.#endStorm();
    const healed = await confirmCarrying(this.#links, this.ledger);
    return addEvidence(healed, `elections were disturbed ${this.#cycles} times`);
  }
}

export const splitVoteStorm = defineScenario({
  summary: 'causes split votes by cutting network links during leader elections',
  needs: ['cut'],
  parameters: PARAMETERS,

  draw(_, random) {
    const gusts = drawRounds(random, CYCLES_DRAWN, CYCLE);
    return { gusts, stormMs: drawWhole(random, STORM_MS), peaceMs: drawWhole(random, PEACE_MS) };
  },

  async begin(drawn, ledger) {
    if ((await ledger.leader()) === undefined) return NO_LEADER;
    const description = 'votes lost and answered late, so that nobody is elected';
    return new Storms(drawn, ledger).toFault({ description, nodes: ledger.cluster.nodes });
  },
});
