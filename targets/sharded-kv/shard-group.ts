/**
 * A replica of a group that holds shards. Its leader follows the epochs of the configuration group, sends frozen shards
 * to their new owners, and installs those that it gets. Each step follows at once from a notice or from an entry in the
 * log. Clients wait for a shard from the moment when it is frozen until it is installed, so this time must be short.
 */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { always, rarely } from '../../harness/node/assertions.ts';
import { Refusal, type NodeId, type RequestHandler } from '../../harness/node/program.ts';
import { Repeats } from '../lib/replicated-log/flow.ts';
import { storeHandlers } from '../lib/replicated-log/requests.ts';
import type { Outcome, StateMachine } from '../lib/replicated-log/state-machine.ts';
import { firstConfiguration, shardOf } from './configuration.ts';
import type { GroupState, Notice } from './exchange.ts';
import { Group } from './group.ts';
import { pieceOf } from './shard.ts';
import { MOVED, ShardMachine, type GroupCommand } from './shard-machine.ts';

export const KEY_REQUESTS = ['read', 'contains', 'write', 'delete', 'cas', 'append', 'add', 'remove'];

export class ShardGroup extends Group {
  /** Set by `createMachine`, which runs before field initializers. `declare` keeps it from being overwritten. */
  declare protected shardMachine: ShardMachine;
  /** The last epoch in which this replica logged a request for a moving shard. */
  #lastLoggedEpoch = 0;
  readonly #repeats = new Repeats(this.context.clock);

  protected override createMachine(): StateMachine {
    const { group, groups, sharding } = this.context;
    const first = firstConfiguration(sharding.shards, groups);
    this.shardMachine = this.createShards(group, first, this.options);
    return this.shardMachine;
  }

  protected createShards(...given: ConstructorParameters<typeof ShardMachine>): ShardMachine {
    return new ShardMachine(...given);
  }

  protected override get moves(): Pick<GroupState, 'epoch' | 'awaits' | 'arrived'> {
    const { configuration, awaited } = this.shardMachine;
    const arrived = awaited.map((shard) => this.shardMachine.arrived(shard));
    return { epoch: configuration.epoch, awaits: awaited, arrived };
  }

  protected override clientHandlers(): Readonly<Record<string, RequestHandler>> {
    return Object.fromEntries(KEY_REQUESTS.map((f) => [f, (body) => this.serve(f, body)]));
  }

  /** Answers a client. If the shard is elsewhere, the answer has the configuration that the client lacks. */
  private async serve(f: string, body: JsonObject): Promise<Json> {
    const { key = null, epoch = null } = body;
    if (!('key' in body) || typeof epoch !== 'number')
      throw new Refusal(
        'bad-request: the body must have a "key", and the "epoch" of the configuration as a number',
      );
    this.requireLeadership();
    const shards = this.shardMachine;
    const shard = shardOf(key, shards.configuration.shards.length);
    const mayServe = shards.serves(shard, epoch) || rarely('leave the check of the owner to the log');
    if (!mayServe) this.#logRequestDuringMove(shard);
    // The state machine checks again. This early check only saves log entries while clients wait for a shard.
    const outcome: Json = mayServe
      ? await storeHandlers({
          propose: (command) => this.propose({ ...command, epoch }),
          read: (query) => this.read({ ...query, epoch }),
        })[f](body)
      : { ok: false, error: MOVED };
    const { error } = outcome as Partial<JsonObject>;
    return error === MOVED ? { ok: false, error, configuration: shards.configuration } : outcome;
  }

  /** Logs, once per epoch, that a client asked for a shard that this group gives up or awaits. */
  #logRequestDuringMove(shard: number): void {
    const { configuration, frozen, awaited } = this.shardMachine;
    if (configuration.epoch === this.#lastLoggedEpoch || ![...frozen, ...awaited].includes(shard)) return;
    this.#lastLoggedEpoch = configuration.epoch;
    this.context.log.info('move-met', { epoch: configuration.epoch });
  }

  protected override heard(from: NodeId, notice: Notice): void {
    super.heard(from, notice);
    const { epoch } = this.moves;
    if (notice.type === 'configuration' && notice.configuration.epoch === epoch + 1) {
      const { configuration } = notice;
      this.proposeOnce(`epoch ${configuration.epoch}`, { f: 'reconfigure', configuration });
    }
    if (notice.type === 'state') this.supply(from, notice);
    if (notice.type === 'shard' && this.shardMachine.needs(notice.epoch, notice.shard, notice.offset)) {
      const { type: _, ...piece } = notice;
      const name = `shard ${piece.shard} from ${piece.offset ?? 0} in epoch ${epoch}`;
      this.proposeOnce(name, { f: 'install', ...piece });
    }
  }

  /** Sends another group the next piece of each shard that it awaits. In the same epoch, these shards are frozen. */
  private supply(leader: NodeId, { epoch, awaits, arrived }: GroupState): void {
    if (epoch === this.moves.epoch)
      awaits.forEach((shard, at) => this.sendShard(leader, epoch, shard, arrived[at]));
  }

  protected sendShard(leader: NodeId, epoch: number, shard: number, offset = 0): void {
    const content = this.shardMachine.contentOf(shard);
    if (content === undefined) return;
    const { epoch: current, shards } = this.shardMachine.configuration;
    const isMoving = current === epoch && shards[shard].since === epoch;
    always(isMoving, 'a shard is sent only in the epoch of its move');
    const piece = pieceOf(content, offset, this.context.sharding.maxPiece);
    const name = `${shard} from ${offset} in ${epoch} to ${leader}`;
    if (!this.#repeats.allows(name, piece.content.values)) return;
    this.context.log.debug('shard-sent', { epoch, shard });
    this.context.exchange.send(leader, { type: 'shard', epoch, shard, ...piece });
  }

  protected override entryApplied(index: number, outcome: Outcome): void {
    super.entryApplied(index, outcome);
    const command = this.log.entryAt(index).command as GroupCommand | null;
    if (this.role !== 'leader') return;
    const { log, failPoint, exchange } = this.context;
    if (command?.f === 'install') {
      if (command.more !== true) log.info('moved', { epoch: command.epoch, shard: command.shard, shards: 1 });
      failPoint('shard-installed');
      this.report();
    } else if (command?.f === 'reconfigure') {
      const { configuration, frozen } = this.shardMachine;
      const { epoch, shards } = configuration;
      for (const shard of frozen) log.debug('shard-given-up', { epoch, shard, of: shards.length });
      failPoint('epoch-entered');
      this.report();
      // Groups that entered this epoch earlier are already waiting for their shards.
      for (const state of exchange.states.values()) this.supply(state.leader, state);
    }
  }

  override status(): ReturnType<Group['status']> {
    return Object.assign(super.status(), { moved: this.shardMachine.totals });
  }
}
