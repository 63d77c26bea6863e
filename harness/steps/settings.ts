import { z } from 'zod';

const share = z.number().min(0).max(1);

export const stepSettingsShape = z.strictObject({
  /** Seeds the loop's choices, which therefore stay the same when shrinking gives the run another seed. */
  seed: z.int(),
  /** Whether the workload's generator runs at the plan's rate, although the steps could choose the operations. */
  isSteady: z.boolean(),
  /** The longest time from a node's first success to the next step, as a multiple of the time of a failover. */
  dwell: z.number().min(0),
  /** The share of the steps that end when a node changes a file, which may be before any node serves. */
  earlyShare: share,
  /** The share of the steps that heal the previous fault late, so that requests pile up without a majority. */
  overlapShare: share,
  /** The share of the writes that take a new key. */
  newKeyShare: share,
  /** The share of the steps in which several clients contend, or on real nodes poll all through the election. */
  burstShare: share,
  /**
   * The share of the steps that write until a node does something new, such as a compaction, or on real nodes for
   * seconds.
   */
  bulkShare: share,
  /** The share of the steps that heal the previous fault first, and begin while its victim catches up. Default: 0. */
  rejoinShare: share.exactOptional(),
  /** The share of the simulated steps that write so much that their victim may need a snapshot. Default: 0. */
  lagShare: share.exactOptional(),
  /** On real nodes: the number of steps that are taken even after the time limit. */
  stepsMin: z.int().min(0).exactOptional(),
  /** The number of steps after which the run has ended early, because a search had no real time for more. */
  stepsMax: z.int().min(0).exactOptional(),
  /** Steps whose `start` differs by a multiple of this make the same choices. Shrinking uses it to repeat steps. */
  periodMs: z.number().positive().exactOptional(),
  /** On real nodes: the `start` of the step whose victim stays away until it needs a snapshot. */
  longStep: z.number().min(0).exactOptional(),
});

/** How a run in steps times its faults and chooses its operations. */
export type StepSettings = Readonly<z.infer<typeof stepSettingsShape>>;
