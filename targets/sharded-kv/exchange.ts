/**
 * Notices between the groups. A group does not know where the leader of another group is, and leaders change. So a
 * notice goes to all nodes, and the leaders among their replicas react to it at once.
 *
 * Notices get lost, and arrive late. They say only what is committed, and the receiver compares epochs, so repeated and
 * late ones do no harm. The configuration group repeats its notice until all groups have answered that they are done
 * (configuration-group.ts). No other timer is needed.
 */
import type { Json } from '../../harness/base/json.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import {
  flag,
  messageCheck,
  natural,
  optional,
  string,
  list,
  nullable,
  type Check,
  type Fields,
  type InferMessage,
} from '../lib/replicated-log/messages.ts';
import { isConfiguration } from './configuration.ts';
import { isShardContent } from './shard.ts';

/** The members of the configuration group, which all groups adopt. A later change has a higher number. */
export type Roster = { readonly change: number; readonly nodes: readonly NodeId[] };

const number: Check<number> = (value) => typeof value === 'number';

const NOTICES = {
  configuration: { configuration: isConfiguration, change: natural, nodes: list(string) },
  /** A group's progress, as its leader reports it. */
  state: {
    group: string,
    epoch: natural,
    /** Shards that the group owns in this epoch, but does not have yet. */
    awaits: list(number),
    /** For each of these, the number of values that have arrived. */
    arrived: list(number),
    /** The last roster change that this group has carried out; null while one is in progress. */
    change: nullable(natural),
  },
  /** A piece of a frozen shard, for the leader of its new owner. */
  shard: {
    epoch: natural,
    shard: natural,
    content: isShardContent,
    offset: optional(natural),
    more: optional(flag),
  },
};

const isNotice = messageCheck(NOTICES);

export type Notice = InferMessage<typeof NOTICES>;
export type GroupState = Fields<typeof NOTICES.state>;

type Listener = (from: NodeId, notice: Notice) => void;

export class Exchange {
  readonly #context: NodeContext;
  readonly #listeners: Listener[] = [];
  readonly #states = new Map<string, GroupState & { readonly leader: NodeId }>();
  #roster: Roster | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
    context.network.receive((from, message) => this.#receive(from, message));
  }

  /** The last reported state of each group, and the node that led the group then. */
  get states(): ReadonlyMap<string, GroupState & { readonly leader: NodeId }> {
    return this.#states;
  }

  /** Undefined if this node has received no roster since it started. */
  get roster(): Roster | undefined {
    return this.#roster;
  }

  haveAdopted(change: number, groups: readonly string[]): boolean {
    return groups.every((group) => (this.#states.get(group)?.change ?? -1) >= change);
  }

  listen(listener: Listener): void {
    this.#listeners.push(listener);
  }

  tell(notice: Notice): void {
    for (const node of [this.#context.id, ...this.#context.peers]) this.send(node, notice);
  }

  send(to: NodeId, notice: Notice): void {
    if (to === this.#context.id) queueMicrotask(() => this.#receive(to, notice));
    else this.#context.network.send(to, notice);
  }

  #receive(from: NodeId, message: Json): void {
    if (!isNotice(message)) {
      this.#context.log.warn('message-dropped', { from });
      return;
    }
    if (message.type === 'state') this.#states.set(message.group, { ...message, leader: from });
    // A late notice must not bring back a node that has left.
    if (message.type === 'configuration' && message.change >= (this.#roster?.change ?? 0))
      this.#roster = { change: message.change, nodes: message.nodes };
    for (const listener of this.#listeners) listener(from, message);
  }
}
