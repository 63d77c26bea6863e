/**
 * The state of all links of a docker cluster. Each node's network is derived from this one state whenever it changes
 * (node-network.ts), so overlapping faults need not know of each other.
 */
import { forEachEnd } from '../../cluster/node-group.ts';
import type { NodeId } from '../../node/program.ts';
import { linkName, type Link, type LinkShape } from '../../cluster/cluster.ts';
import { settleAll } from '../../base/settle.ts';
import type { NetworkState, NodeNetwork } from './node-network.ts';
import { noteNetem, queuedPart } from './netem.ts';
import type { HalfOpen } from '../../platform/docker/rules.ts';

/**
 * How long a sender is kept from learning that its receiver has dropped a connection: several times the sender's
 * acknowledgement timeout.
 */
const HALF_OPEN_MS = 60_000;

export type NetworkWork<T> = (network: NodeNetwork) => Promise<T>;

/** Works on this node's network, after all earlier actions on the node. */
export type OnNetwork = <T>(node: NodeId, work: NetworkWork<T>) => Promise<T>;

export class DockerLinks {
  readonly #onNetwork: OnNetwork;
  readonly #cuts = new Map<string, Link>();
  readonly #shapes = new Map<string, { readonly link: Link; readonly shape: LinkShape }>();
  #halfOpen: (HalfOpen & { readonly until: number })[] = [];
  /** Undefined until a fault needs netem and a node has tested for it. */
  #hasNetem: boolean | undefined;

  constructor(onNetwork: OnNetwork) {
    this.#onNetwork = onNetwork;
  }

  stateOf(node: NodeId): NetworkState {
    const now = performance.now();
    this.#halfOpen = this.#halfOpen.filter(({ until }) => until > now);
    const shaped = [...this.#shapes.values()].filter(({ link }) => link.from === node);
    return {
      cuts: [...this.#cuts.values()],
      halfOpen: this.#halfOpen,
      shapes: new Map(shaped.map(({ link, shape }) => [link.to, shape])),
      netem: this.#hasNetem === true,
    };
  }

  cut(links: readonly Link[]): Promise<void> {
    for (const link of links) this.#cuts.set(linkName(link), link);
    return this.#apply(listEnds(links));
  }

  heal(links: readonly Link[]): Promise<void> {
    for (const link of links) this.#cuts.delete(linkName(link));
    return this.#apply(listEnds(links));
  }

  async shape(links: readonly Link[], shape: LinkShape): Promise<void> {
    const senders = [...new Set(links.map(({ from }) => from))];
    if (Object.keys(queuedPart(shape)).length > 0) await this.#findNetem(senders);
    for (const link of links) {
      if (Object.keys(shape).length === 0) this.#shapes.delete(linkName(link));
      else this.#shapes.set(linkName(link), { link, shape });
    }
    await this.#apply(senders);
  }

  reset(links: readonly Link[]): Promise<void> {
    return forEachEnd('from', links, (sender, receivers) =>
      this.#onNetwork(sender, (network) => network.reset(receivers)),
    );
  }

  forget(links: readonly Link[]): Promise<void> {
    return forEachEnd('to', links, (receiver, senders) =>
      this.#onNetwork(receiver, async (network) => {
        const open = await network.portsFrom(senders);
        const until = performance.now() + HALF_OPEN_MS;
        this.#halfOpen.push(...open.map((connection) => ({ ...connection, until })));
        await network.apply();
        await network.dropSilently(senders);
      }),
    );
  }

  /** Tests for netem on one of these nodes. All nodes share one kernel. */
  async #findNetem(nodes: readonly NodeId[]): Promise<void> {
    for (const node of nodes) {
      if (this.#hasNetem !== undefined) return;
      this.#hasNetem = await this.#onNetwork(node, (network) => network.hasNetem());
    }
    if (this.#hasNetem !== undefined) noteNetem(this.#hasNetem);
  }

  async #apply(nodes: readonly NodeId[]): Promise<void> {
    await settleAll(nodes.map((node) => this.#onNetwork(node, (network) => network.apply())));
  }
}

/** Both ends of a link have its rules, so one end is enough while the other is starting. */
function listEnds(links: readonly Link[]): NodeId[] {
  return [...new Set(links.flatMap(({ from, to }) => [from, to]))];
}
