/**
 * Another future of a simulated run. The first events are kept. After them, half of all links, disks, timers and
 * client ports are in trouble, a different half in each future: messages and requests are lost, and the others are
 * late. Ordinary delays would not do, because a shrunk run often fails under all of them from its start.
 *
 * Damage shows only if a client looks at it. So the trouble ends before the wrong read and the final operations. From
 * then on nothing is lost, and things are only a little late.
 */
import { createRandom } from '../../base/random.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { isProbe } from './events.ts';
import { EVENT, type SimFuture } from '../../runtimes/sim/world.ts';
import type { Scenario } from '../../run/repro/scenario.ts';

/** The number of futures of a moment. */
export const FUTURES = 8;

export interface FuturePlan {
  /** The number of events that happen as they did. */
  readonly kept: number;
  /** Which of the futures it is, from 0. */
  readonly number: number;
  /** The virtual time at which the trouble ends. Absent: never. */
  readonly calmFrom?: number | undefined;
}

const NEVER_NS = 1e14;
/** The longest delay in calm times, as a share of the clients' timeout, and at most. */
const CALM = { share: 0.2, requestMs: 600, otherMs: 5 };
const LOST: readonly number[] = [EVENT.message, EVENT.request];
const LATE: readonly number[] = [EVENT.timer, EVENT.disk];

export function futureOf(
  { kept, number, calmFrom }: FuturePlan,
  { operationTimeoutMs }: Scenario,
): SimFuture {
  const lots = new Map<string, number>();
  // A subject has the same lot wherever the future begins. So two neighbouring moments differ by one event alone.
  const lotOf = (name: string): number => {
    const lot = lots.get(name) ?? createRandom(name).shuffle([...Array(FUTURES).keys()])[number] / FUTURES;
    lots.set(name, lot);
    return lot;
  };
  return {
    kept,
    delay(event) {
      const { kind, subject, time } = event;
      if ((!LOST.includes(kind) && !LATE.includes(kind)) || isProbe(event)) return 0;
      const lot = lotOf(`${kind} ${subject.name}`);
      if (lot < 0.5) return 0;
      if (calmFrom === undefined || (time < calmFrom && LOST.includes(kind))) return NEVER_NS;
      const mostMs = kind === EVENT.request ? CALM.requestMs : CALM.otherMs;
      const lateMs = lot * Math.min(mostMs, CALM.share * operationTimeoutMs);
      return Math.max(0, calmFrom - time) + Math.round(lateMs * NANOS_PER_MS);
    },
  };
}
