/**
 * The state machine of a group that holds shards. A new epoch is an entry in the group's log, like any other command,
 * so all replicas change at the same point.
 *
 * A shard that the group has and owns is served. One that it has, but does not own, is frozen: its content is final and
 * can be copied from any replica. It is deleted with the next epoch, which begins only when the new owner has the copy.
 * A shard that the group owns, but does not have, is awaited. Its pieces arrive one by one, each as an entry.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { StoreQuery } from '../lib/replicated-log/operations.ts';
import {
  NOTHING,
  type Command,
  type Outcome,
  type Query,
  type StateMachine,
} from '../lib/replicated-log/state-machine.ts';
import { shardOf, type Configuration } from './configuration.ts';
import { Shard, type ShardCommand, type ShardContent, type ShardLimits, type ShardPiece } from './shard.ts';

/** The error if the group does not serve the shard, or if the client's epoch is older than the shard's last move. */
export const MOVED = 'moved';
const NOT_HERE: Outcome = { ok: false, error: MOVED };

/** A command in a group's log. A client's command carries the epoch of the configuration that the client used. */
export type GroupCommand =
  | { readonly f: 'reconfigure'; readonly configuration: Configuration }
  | ({ readonly f: 'install'; readonly epoch: number; readonly shard: number } & ShardPiece)
  | (ShardCommand & { readonly epoch: number });

export type GroupQuery = StoreQuery & { readonly epoch: number };

export class ShardMachine implements StateMachine {
  readonly #group: string;
  readonly #limits: ShardLimits;
  #configuration: Configuration;
  #shards = new Map<number, Shard>();
  /** The values in the pieces that have arrived, for each shard that is still awaited. */
  #arriving = new Map<number, ShardContent['values']>();
  #totals: Readonly<Record<string, string>> = {};

  constructor(group: string, first: Configuration, limits: ShardLimits) {
    this.#group = group;
    this.#limits = limits;
    this.#configuration = first;
    for (const shard of this.awaited) this.#shards.set(shard, new Shard(limits));
  }

  get configuration(): Configuration {
    return this.#configuration;
  }

  /** The totals of the shards that were frozen or installed in this epoch, as of that moment. Snapshots lack them. */
  get totals(): Readonly<Record<string, string>> {
    return this.#totals;
  }

  get awaited(): readonly number[] {
    return this.#owned.filter((shard) => !this.#shards.has(shard));
  }

  /** How many values of this awaited shard have arrived. */
  arrived(shard: number): number {
    return this.#arriving.get(shard)?.length ?? 0;
  }

  get frozen(): readonly number[] {
    const owned = this.#owned;
    return [...this.#shards.keys()].filter((shard) => !owned.includes(shard));
  }

  get #owned(): readonly number[] {
    return this.#configuration.shards.flatMap(({ group }, shard) => (group === this.#group ? [shard] : []));
  }

  /** Undefined if the group does not have the shard. The content is final once another group owns the shard. */
  contentOf(shard: number): ShardContent | undefined {
    return this.#shards.get(shard)?.save();
  }

  /** Whether the group serves this shard to a client that knows the configuration of this epoch. */
  serves(shard: number, epoch: number): boolean {
    const { group, since } = this.#configuration.shards[shard];
    return group === this.#group && epoch >= since && this.holds(shard);
  }

  protected holds(shard: number): boolean {
    return this.#shards.has(shard);
  }

  read(query: Query): Outcome {
    const { epoch, ...storeQuery } = query as GroupQuery;
    return this.#shardFor(storeQuery, epoch)?.query(storeQuery) ?? NOT_HERE;
  }

  /** Commands were validated when they arrived from clients. */
  apply(_index: number, given: Command | null): Outcome {
    if (given === null) return NOTHING;
    const command = given as GroupCommand;
    if (command.f === 'reconfigure') return this.#reconfigure(command.configuration);
    if (command.f === 'install') return this.#install(command);
    const { epoch, ...storeCommand } = command;
    return this.#shardFor(storeCommand, epoch)?.update(storeCommand) ?? NOT_HERE;
  }

  #shardFor({ key }: ShardCommand | StoreQuery, epoch: number): Shard | undefined {
    const shard = shardOf(key, this.#configuration.shards.length);
    const served = this.serves(shard, epoch) ? this.#shards.get(shard) : undefined;
    sometimes(served === undefined, 'a request meets a move in the log');
    const isOwner = this.#configuration.shards[shard].group === this.#group;
    always(served === undefined || isOwner, 'only its owner serves a shard');
    return served;
  }

  /** Takes the epochs one by one, so that no move is left out. */
  #reconfigure(next: Configuration): Outcome {
    if (next.epoch !== this.#configuration.epoch + 1) return NOTHING;
    const isComplete = this.awaited.length === 0 && this.#arriving.size === 0;
    always(isComplete, 'an epoch ends only when its shards have arrived');
    for (const shard of this.frozen) this.#shards.delete(shard);
    const before = this.#configuration.shards;
    this.#configuration = next;
    const holdsOwned = before.every(
      ({ group }, shard) => (group === this.#group) === this.#shards.has(shard),
    );
    always(holdsOwned, 'a group enters an epoch with exactly the shards that it owned in the last one');
    for (const [shard, { group, since }] of next.shards.entries()) {
      const movedIn = group === before[shard].group ? before[shard].since : next.epoch;
      always(since === movedIn, 'a shard has the epoch of its last move');
    }
    this.#totals = {};
    for (const shard of this.frozen) this.#noteTotals(shard);
    return NOTHING;
  }

  #noteTotals(shard: number): void {
    const totals = this.#shards.get(shard)?.totals;
    if (totals !== undefined)
      this.#totals = { ...this.#totals, [`${shard} in epoch ${this.#configuration.epoch}`]: totals };
  }

  /** Whether this is the next piece of an awaited shard, and not a late or repeated one. */
  needs(epoch: number, shard: number, offset = 0): boolean {
    return (
      epoch === this.#configuration.epoch && this.awaited.includes(shard) && offset === this.arrived(shard)
    );
  }

  #install({ epoch, shard, content, offset, more }: GroupCommand & { readonly f: 'install' }): Outcome {
    const isNeeded = this.needs(epoch, shard, offset);
    sometimes(!isNeeded, 'a late or repeated piece is in the log');
    if (!isNeeded) return NOTHING;
    const { group, since } = this.#configuration.shards[shard];
    const isDue = group === this.#group && since === epoch && !this.#shards.has(shard);
    always(isDue, 'a shard is installed once, in the epoch of its move');
    sometimes(more === true, 'a shard moves in pieces');
    const values = [...(this.#arriving.get(shard) ?? []), ...content.values];
    this.#arriving.delete(shard);
    if (more === true) this.#arriving.set(shard, values);
    else this.#shards.set(shard, new Shard(this.#limits, this.received({ ...content, values })));
    this.#noteTotals(shard);
    return NOTHING;
  }

  protected received(content: ShardContent): ShardContent {
    return content;
  }

  save(): string {
    const shards = [...this.#shards].sort(([a], [b]) => a - b);
    return JSON.stringify({
      configuration: this.#configuration,
      shards: shards.map(([shard, held]) => [shard, held.save()]),
      arriving: [...this.#arriving],
    });
  }

  restore(text: string): void {
    const saved = JSON.parse(text) as {
      configuration: Configuration;
      shards: [number, ShardContent][];
      arriving?: [number, ShardContent['values']][];
    };
    this.#arriving = new Map(saved.arriving);
    sometimes(this.#arriving.size > 0, 'a snapshot holds a part of a shard');
    this.#configuration = saved.configuration;
    this.#shards = new Map(saved.shards.map(([shard, content]) => [shard, new Shard(this.#limits, content)]));
  }
}
