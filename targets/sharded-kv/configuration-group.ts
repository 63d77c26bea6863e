/**
 * A replica of the configuration group, which decides who owns the shards. Its leader moves a shard when an operator
 * asks for it, and also some shards by itself now and then, so that every test has moves. Its members are those of all
 * groups (group.ts).
 *
 * The leader tells the groups of each change at once, and again with each heartbeat until all groups are done with it.
 * Only then can the next epoch begin. So a group never misses an epoch, and a frozen shard stays until it has arrived.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { Refusal, type RequestHandler } from '../../harness/node/program.ts';
import { Reconfiguration } from '../raft/reconfiguration.ts';
import type { Outcome, StateMachine } from '../lib/replicated-log/state-machine.ts';
import { malformed } from '../lib/requests.ts';
import { firstConfiguration, type Move } from './configuration.ts';
import { ConfigurationMachine } from './configuration-machine.ts';
import type { GroupContext } from './group.ts';

export class ConfigurationGroup extends Reconfiguration {
  declare protected readonly context: GroupContext;
  /** Set by `createMachine`, which runs before field initializers. `declare` keeps it from being overwritten. */
  declare private decided: ConfigurationMachine;
  /** When this leader was elected or last saw a move, on the monotonic clock. */
  private movedAt = 0;

  protected override createMachine(): StateMachine {
    const { sharding, groups } = this.context;
    this.decided = new ConfigurationMachine(firstConfiguration(sharding.shards, groups));
    return this.decided;
  }

  protected override clientHandlers(): Readonly<Record<string, RequestHandler>> {
    return {
      'open-session': () => this.propose({ f: 'open-session' }),
      configuration: () => this.read({ f: 'configuration' }),
      move: (body) => this.move(body),
      members: (body) => this.changeMembers(body),
    };
  }

  private move(body: JsonObject): Promise<Outcome> {
    this.requireLeadership();
    const move = this.moveOf(body);
    const { epoch } = this.decided.configuration;
    if (!this.isSettled()) throw new Refusal(`the groups are still at work on epoch ${epoch}`);
    return this.propose({ f: 'move', epoch, moves: [move] });
  }

  private moveOf({ shard = null, to = null }: JsonObject): Move {
    const { shards } = this.decided.configuration;
    const { groups } = this.context;
    const group = groups.find((name) => name === to);
    if (typeof shard !== 'number' || !(shard in shards))
      throw malformed('shard', `must be a number from 0 to ${shards.length - 1}`);
    if (group === undefined) throw malformed('to', `must be one of ${groups.join(', ')}`);
    if (shards[shard].group === group)
      throw malformed('to', `must be another group: shard ${shard} belongs to ${group} already`);
    return { shard, to: group };
  }

  /** Whether all groups have the shards and the members that were decided. */
  private isSettled(): boolean {
    const { exchange, groups } = this.context;
    const { epoch } = this.decided.configuration;
    const isDone = (group: string): boolean => {
      const state = exchange.states.get(group);
      return state?.epoch === epoch && state.awaits.length === 0;
    };
    return groups.every(isDone) && exchange.haveAdopted(this.log.membersIndex, groups);
  }

  private announce(): void {
    const { membersIndex, members } = this.log;
    // The other groups must not adopt a change of members before it is complete and committed.
    if (membersIndex > this.commitIndex || members.outgoing.length > 0) return;
    const { configuration } = this.decided;
    const { exchange } = this.context;
    exchange.tell({ type: 'configuration', configuration, change: membersIndex, nodes: members.voters });
  }

  protected override leadershipGained(): void {
    this.movedAt = this.context.clock.monotonic();
    super.leadershipGained();
  }

  protected override entryApplied(index: number, outcome: Outcome): void {
    super.entryApplied(index, outcome);
    if (this.role !== 'leader') return;
    const { command, members } = this.log.entryAt(index);
    if (command?.f === 'move') this.movedAt = this.context.clock.monotonic();
    if (command?.f === 'move' || members !== undefined) this.announce();
  }

  protected override leaderTicked(): void {
    super.leaderTicked();
    const { rotateMs } = this.context.sharding;
    const idleMs = this.context.clock.monotonic() - this.movedAt;
    if (!this.isSettled()) this.announce();
    else if (rotateMs > 0 && idleMs >= rotateMs) void this.rotate();
  }

  /** Each group passes half of its shards on to the next group, so that many operations meet a move. */
  private async rotate(): Promise<void> {
    const { epoch, shards } = this.decided.configuration;
    const { random, groups } = this.context;
    const moves = groups.flatMap((name, at): Move[] => {
      const owned = shards.flatMap(({ group }, shard) => (group === name ? [shard] : []));
      const leaving = random.shuffle(owned).slice(0, Math.ceil(owned.length / 2));
      return leaving.map((shard) => ({ shard, to: groups[(at + 1) % groups.length] }));
    });
    this.movedAt = this.context.clock.monotonic();
    try {
      await this.proposeOwn({ f: 'move', epoch, moves });
    } catch {
      // Leadership is lost, or is being handed over. The next leader decides what to move.
    }
  }

  override status(): ReturnType<Reconfiguration['status']> {
    return Object.assign(super.status(), { membership: this.membership });
  }

  /**
   * The members of the cluster, for a nemesis. They are decided once they are committed and all groups have adopted
   * them. A change in this replica's log counts as pending until it is known to be committed.
   */
  private get membership(): JsonObject | null {
    const { exchange, groups } = this.context;
    const { members, membersIndex } = this.log;
    const isUnfinished = membersIndex > this.commitIndex || members.outgoing.length > 0;
    const fromLog = { change: membersIndex, nodes: members.voters };
    const roster = isUnfinished || this.role === 'leader' ? fromLog : exchange.roster;
    if (roster === undefined) return null;
    const pending = isUnfinished || !exchange.haveAdopted(roster.change, groups);
    return { members: roster.nodes, pending, epoch: roster.change };
  }
}
