/**
 * The random choices that time one step. All of them are drawn before the step begins, so that a step keeps its timing
 * when shrinking removes the steps around it.
 */
import { type Random, logBetween } from '../../../base/random.ts';
import type { StepSettings } from '../../../store/step-settings.ts';

/** A time without a unit is a multiple of the time of a failover. */
interface Timing {
  /** Whether the attacked node gets an update just before the fault. */
  readonly provokes: boolean;
  /** The time from that update to the fault. With 0, the fault comes before the update has reached the node. */
  readonly leadMs: number;
  /** How long the previous fault goes on. */
  readonly overlap: number;
  /** The longest wait for a server. */
  readonly patience: number;
  /** The wait also ends at this sync of the nodes. Syncs in a row at one node count once. */
  readonly syncsMax: number;
  /** The time from the server's first success to the next step. */
  readonly dwell: number;
  readonly addsBulk: boolean;
  /** After a bulk, the next step comes in the middle of a node's new work, or when the other nodes have followed. */
  readonly afterNewsMs: number;
}

export function drawTiming(
  { overlapShare, earlyShare, dwell, bulkShare }: StepSettings,
  random: Random,
): Timing {
  return {
    provokes: random.chance(0.6),
    leadMs: random.chance(0.5) ? logBetween(random, { low: 0.1, high: 16 }) : 0,
    overlap: random.chance(overlapShare) ? logBetween(random, { low: 0.1, high: 1.5 }) : 0,
    patience: logBetween(random, { low: 2, high: 4 }),
    syncsMax: random.chance(earlyShare) ? 1 + random.int(5) : Infinity,
    dwell: dwell * logBetween(random, { low: 0.1, high: 1 }),
    addsBulk: random.chance(bulkShare),
    afterNewsMs: logBetween(random, { low: 1, high: 500 }),
  };
}
