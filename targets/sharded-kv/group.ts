/**
 * The base class that keeps a Raft group's members in step with the cluster. The configuration group changes its
 * members first, at the request of an operator, and announces them as the roster. The leader of every other group then
 * adds and removes its own members, one at a time, until they match the roster.
 */
import { rarely } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { Reconfiguration } from '../raft/reconfiguration.ts';
import type { Command } from '../lib/replicated-log/state-machine.ts';
import type { Exchange, GroupState, Notice, Roster } from './exchange.ts';
import type { ShardedOptions } from './options.ts';

/** A replica's context. Its `options` are those of Raft. */
export interface GroupContext extends NodeContext {
  readonly group: string;
  /** All groups that hold shards. */
  readonly groups: readonly string[];
  readonly exchange: Exchange;
  readonly sharding: ShardedOptions;
}

export abstract class Group extends Reconfiguration {
  declare protected readonly context: GroupContext;
  private readonly pendingCommands = new Set<string>();

  /** The epoch that this replica has reached, and the shards that it still awaits. */
  protected abstract get moves(): Pick<GroupState, 'epoch' | 'awaits' | 'arrived'>;

  override start(): void {
    super.start();
    this.context.exchange.listen((from, notice) => {
      if (this.role === 'leader') this.heard(from, notice);
    });
  }

  protected heard(_from: NodeId, notice: Notice): void {
    if (notice.type !== 'configuration') return;
    this.followRoster();
    this.report();
  }

  /** Tells the other groups this group's epoch, the shards that it awaits, and the roster that it has adopted. */
  protected report(): void {
    const { exchange, group } = this.context;
    const { roster } = exchange;
    const isDone = roster !== undefined && this.nextChange(roster) === undefined && this.mayChangeMembers();
    exchange.tell({ type: 'state', group, ...this.moves, change: isDone ? roster.change : null });
  }

  /** Takes the next step towards the members of the roster, unless one is under way. */
  private followRoster(): void {
    const { roster } = this.context.exchange;
    const change = roster && this.nextChange(roster);
    if (change !== undefined && this.mayChangeMembers())
      void this.ignoreFailure(() => this.changeMembers(change));
  }

  /** Nodes join before others leave, so that the group never has fewer members than necessary. */
  private nextChange({ nodes }: Roster): { add: NodeId } | { remove: NodeId } | undefined {
    const { voters, learners } = this.log.members;
    const add = nodes.find((node) => !voters.includes(node));
    if (add !== undefined) return { add };
    const remove = [...learners, ...voters].find((node) => !nodes.includes(node));
    return remove === undefined ? undefined : { remove };
  }

  /** Proposes one of the group's internal commands, unless the same one is already pending. */
  protected proposeOnce(name: string, command: Command): void {
    if (this.pendingCommands.has(name) && !rarely('order a step twice')) return;
    this.pendingCommands.add(name);
    void this.ignoreFailure(() => this.proposeOwn(command)).then(() => this.pendingCommands.delete(name));
  }

  /** A step that fails is taken again later: notices are repeated until all groups are done. */
  private async ignoreFailure(step: () => Promise<unknown>): Promise<void> {
    try {
      await step();
    } catch {
      // Another step is under way, or leadership was lost.
    }
  }
}
