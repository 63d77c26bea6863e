/** The routes of TCP segments and datagrams. Faults of links affect only the routes between two different nodes. */
import { type Link, linkName } from '../../cluster/cluster.ts';
import { createSubject } from '../event-queue.ts';
import type { LinkRoute, SimNetwork } from '../network.ts';
import { type SimSettings, drawMs } from '../options.ts';
import { EVENT, type World } from '../world.ts';
import { HARNESS } from './addresses.ts';

/** The travel time between two sockets of one node. */
export const LOCAL_MS = 0.005;

const NO_FAULTS = { isCut: () => false, shape: () => ({}), happens: () => false };

export interface Route extends LinkRoute {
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
    return this.#routes.getOrInsertComputed(name, (): Route => {
      const faultless = { subject: createSubject(name), ...NO_FAULTS };
      if (from === to) return { ...faultless, kind: EVENT.wait, travelMs: () => LOCAL_MS };
      if (from !== HARNESS && to !== HARNESS) return { kind: EVENT.message, ...this.#network.route(link) };
      const random = this.world.place(`link/${name}`);
      const travelMs = (): number => drawMs(this.settings.latencyMs, random.here());
      return { ...faultless, kind: from === HARNESS ? EVENT.request : EVENT.reply, travelMs };
    });
  }
}
