/**
 * Wrong on purpose: a shard is not frozen before it is copied. A group sends it when it hears of the new epoch, and
 * serves it until it enters that epoch itself. The new owner never gets the writes in between.
 */
import type { NodeId } from '../../../harness/node/program.ts';
import type { Outcome } from '../../lib/replicated-log/state-machine.ts';
import type { Configuration } from '../configuration.ts';
import type { Notice } from '../exchange.ts';
import { shardedProgram } from '../node.ts';
import { ShardGroup } from '../shard-group.ts';

class NoFreeze extends ShardGroup {
  /** Shards for an epoch that this group has not entered yet. */
  private early: Notice[] = [];

  protected override heard(from: NodeId, notice: Notice): void {
    const next = this.moves.epoch + 1;
    if (notice.type === 'configuration' && notice.configuration.epoch === next)
      this.copy(notice.configuration);
    if (notice.type === 'shard' && notice.epoch === next) this.early.push(notice);
    super.heard(from, notice);
  }

  private copy({ epoch, shards }: Configuration): void {
    for (const [shard, { group, since }] of shards.entries()) {
      const owner = this.context.exchange.states.get(group);
      if (since === epoch && owner !== undefined) this.sendShard(owner.leader, epoch, shard);
    }
  }

  protected override entryApplied(index: number, outcome: Outcome): void {
    super.entryApplied(index, outcome);
    const { early } = this;
    this.early = [];
    for (const notice of early) this.heard(this.context.id, notice);
  }
}

export const node = shardedProgram(NoFreeze);
