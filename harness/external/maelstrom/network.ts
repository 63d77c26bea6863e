/**
 * The links between Maelstrom's nodes, with their faults. There are no connections: faults apply to each message
 * independently, so messages with different delays overtake each other. The pings of probes take the same path as
 * messages.
 */
import { linkName, type Link, type LinkShape, type Parts } from '../../cluster/cluster.ts';
import type { Random } from '../../base/random.ts';
import { timerMs } from '../../base/time.ts';
import type { Maelstrom } from '../system.ts';

/** Beyond this many delayed bytes the network is congested, and loses messages. */
const DELAYED_BYTES_MAX = 64 * 2 ** 20;
/** About the memory that a delayed message takes besides its text. */
const OVERHEAD_BYTES = 500;
/** How many probes to remember: enough for every link among 200 nodes. */
const PROBES_MAX = 40_000;

export interface Latency {
  readonly meanMs: number;
  readonly distribution: NonNullable<Maelstrom['latencyDistribution']>;
}

/** The delay of one message without any fault. As in Maelstrom, a drawn delay is rounded down to milliseconds. */
export function drawLatency({ meanMs, distribution }: Latency, random: Random): number {
  if (distribution === 'constant' || meanMs === 0) return meanMs;
  return Math.floor(distribution === 'uniform' ? random.between(0, 2 * meanMs) : random.exponential(meanMs));
}

interface Parcel {
  readonly bytes: number;
  /** The delay without any fault. */
  readonly latencyMs: number;
  /** Called for each copy that gets through. */
  readonly arrive: () => void;
}

export class Network {
  /** Messages that were lost to congestion. */
  dropped = 0;
  readonly #random: Random;
  readonly #cuts = new Set<string>();
  readonly #shapes = new Map<string, LinkShape>();
  readonly #timers = new Set<NodeJS.Timeout>();
  /** The sequence numbers of the pings that have arrived, by the nonce of their probe. The oldest probe is first. */
  readonly #arrivals = new Map<string, number[]>();
  #delayedBytes = 0;

  readonly links: Parts['links'] = {
    cut: (links) => change(links, (name) => this.#cuts.add(name)),
    heal: (links) => change(links, (name) => this.#cuts.delete(name)),
    shape: (links, shape) => change(links, (name) => this.#shapes.set(name, shape)),
  };

  constructor(random: Random) {
    this.#random = random;
  }

  carry(link: Link, { bytes, latencyMs, arrive }: Parcel): void {
    const name = linkName(link);
    const random = this.#random;
    const { loss = 0, duplicate = 0, delayMs = 0, jitterMs = 0, reorder } = this.#shapes.get(name) ?? {};
    if (this.#cuts.has(name) || random.chance(loss)) return;
    for (let copies = random.chance(duplicate) ? 2 : 1; copies > 0; copies--) {
      const heldBackMs = reorder !== undefined && random.chance(reorder.share) ? reorder.byMs : 0;
      const ms = latencyMs + delayMs + random.between(0, jitterMs) + heldBackMs;
      if (ms === 0) arrive();
      else this.#delay(ms, bytes + OVERHEAD_BYTES, name, arrive);
    }
  }

  /** Pings skip the base latency, because a probe measures only the delay that a fault adds. */
  ping(link: Link, nonce: string, times: number): void {
    const arrivals: number[] = [];
    this.#arrivals.set(nonce, arrivals);
    const [oldest] = this.#arrivals.keys();
    if (this.#arrivals.size > PROBES_MAX) this.#arrivals.delete(oldest);
    for (let ping = 0; ping < times; ping++)
      this.carry(link, { bytes: 0, latencyMs: 0, arrive: () => arrivals.push(ping) });
  }

  heard(nonce: string): { heard: boolean; probes: number; copies: number } {
    const arrivals = this.#arrivals.get(nonce) ?? [];
    return { heard: arrivals.length > 0, probes: new Set(arrivals).size, copies: arrivals.length };
  }

  clear(): void {
    for (const timer of this.#timers) clearTimeout(timer);
  }

  #delay(ms: number, bytes: number, link: string, arrive: () => void): void {
    if (this.#delayedBytes > DELAYED_BYTES_MAX) {
      this.dropped++;
      return;
    }
    this.#delayedBytes += bytes;
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      this.#delayedBytes -= bytes;
      if (!this.#cuts.has(link)) arrive();
    }, timerMs(ms));
    this.#timers.add(timer);
  }
}

function change(links: readonly Link[], act: (name: string) => void): Promise<void> {
  for (const link of links) act(linkName(link));
  return Promise.resolve();
}
