/**
 * A *trigger* is an event that starts a fault in place of a time, and `until` is an event that ends one. Users write
 * both in schedule files. drive/loop/triggers.ts waits for triggers during a run.
 */
import { z } from 'zod';

const countShape = z.int().min(1);

export const triggerShape = z.union(
  [
    z.strictObject({ operations: countShape, afterMs: z.number().min(0).optional() }),
    z.strictObject({
      state: z.enum(['new-leader', 'no-leader']),
      nth: countShape.optional(),
      afterMs: z.number().min(0).optional(),
    }),
    z.strictObject({
      point: z.string().min(1),
      node: z.string().optional(),
      nth: countShape.optional(),
      afterMs: z.number().min(0).optional(),
    }),
  ],
  'expected { operations: n }, { state: "new-leader" | "no-leader", nth?, afterMs? } or { point: name, node?, nth? }',
);

/**
 * The event that a fault waits for. The fault begins `afterMs` later.
 * - `operations`: this number of client operations has ended since the start of the test.
 * - `state`: for the `nth` time (default: first) there is a new leader, or no leader.
 * - `point`: nodes passed the fail point `nth` times, all nodes together or this `node`, which may be `leader`.
 */
export type Trigger = z.infer<typeof triggerShape>;

export const untilShape = z.strictObject({
  /**
   * `failover`: each common operation has succeeded at the nodes that the fault spares, and if the fault has hit the
   * leader, another node leads. `new-leader`: another node leads, but may not have served yet.
   */
  event: z.enum(['failover', 'new-leader']),
});

export type Until = z.infer<typeof untilShape>;

/** Describes a trigger for reports, as in "after 100 operations" or "50 ms after time 2 of a new leader". */
export function describeTrigger(trigger: Trigger): string {
  const { afterMs = 0 } = trigger;
  const event = describeEvent(trigger);
  if (afterMs !== 0) return `${afterMs} ms after ${event}`;
  return 'operations' in trigger ? `after ${event}` : `at ${event}`;
}

function describeEvent(trigger: Trigger): string {
  if ('operations' in trigger) return `${trigger.operations} operations`;
  const { nth = 1 } = trigger;
  const occurrence = nth === 1 ? '' : `time ${nth} of `;
  if ('point' in trigger) {
    const where = trigger.node === undefined ? '' : ` at ${trigger.node}`;
    return `${occurrence}the point ${trigger.point}${where}`;
  }
  return occurrence + (trigger.state === 'new-leader' ? 'a new leader' : 'nobody leading');
}
