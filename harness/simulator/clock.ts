/** The wall clock of a simulated node: true time plus an error. Timers and the monotonic clock are always right. */
import { aheadMs } from '../node/clock.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import type { ClockSkew } from '../cluster/cluster.ts';
import type { World } from './world.ts';

/** The skew survives restarts of the node. */
export class WallClock {
  readonly #world: World;
  #skew: ClockSkew = {};
  /** When the skew was set. Drift and strobe count from then. */
  #skewedAtNs = 0;

  constructor(world: World) {
    this.#world = world;
  }

  set(skew: ClockSkew): void {
    this.#skew = skew;
    this.#skewedAtNs = this.#world.now;
  }

  now(): number {
    return this.#world.wall() + aheadMs(this.#skew, (this.#world.now - this.#skewedAtNs) / NANOS_PER_MS);
  }
}
