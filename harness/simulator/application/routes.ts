/** The way of TCP segments and datagrams from one place to another. Faults reach only those between two nodes. */
import { getOrInsert } from '../../base/collections.ts';
import { type Link, linkName } from '../../cluster/cluster.ts';
import { subjectOf } from '../event-queue.ts';
import type { LinkRoute, SimNetwork } from '../network.ts';
import { type SimSettings, drawMs } from '../options.ts';
import { EVENT, type World } from '../world.ts';
import { HARNESS } from './addresses.ts';

/** The time between two sockets of one node. */
export const LOCAL_MS = 0.005;

export interface Route extends LinkRoute {
  /** The kind of the events that deliver. */
  readonly kind: number;
}

export class Routes {
  readonly world: World;
  readonly settings: SimSettings;
  /** The machines without power. */
  readonly silent = new Set<string>();
  readonly #network: SimNetwork;
  readonly #routes = new Map<string, Route>();

  constructor(world: World, network: SimNetwork, settings: SimSettings) {
    this.world = world;
    this.settings = settings;
    this.#network = network;
  }

  find(link: Link): Route {
    const { from, to } = link;
    const name = linkName(link);
    return getOrInsert(this.#routes, name, (): Route => {
      const plain = { subject: subjectOf(name), isCut: () => false, shape: () => ({}), happens: () => false };
      if (from === to) return { ...plain, kind: EVENT.wait, travelMs: () => LOCAL_MS };
      if (from !== HARNESS && to !== HARNESS) return { kind: EVENT.message, ...this.#network.route(link) };
      const random = this.world.place(`link/${name}`);
      const travelMs = (): number => drawMs(this.settings.latencyMs, random.here());
      return { ...plain, kind: from === HARNESS ? EVENT.request : EVENT.reply, travelMs };
    });
  }
}
