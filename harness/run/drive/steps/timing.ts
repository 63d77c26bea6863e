/**
 * The random choices that time one step of a simulated run (loop.ts). A *step* is a fault, a wait until some node
 * serves, and a pause until the next step. All choices are made before the step begins, so that a step keeps its timing
 * when shrinking removes the steps around it.
 */
import { type Random, logBetween } from '../../../base/random.ts';
import type { StepSettings } from '../../../store/step-settings.ts';

/** A field that ends in `Failovers` is a duration, as a multiple of the time that this system's failovers take. */
interface Timing {
  /** Whether the attacked node gets an update just before the fault. */
  readonly updatesFirst: boolean;
  /** The time from that update to the fault. With 0, the fault comes before the update has reached the node. */
  readonly updateToFaultMs: number;
  /** How long the previous step's fault stays active after this step's fault has begun. */
  readonly overlapFailovers: number;
  /** The longest wait for a node that serves. */
  readonly waitFailovers: number;
  /**
   * The wait also ends after this many syncs to disk, so that the next fault hits the middle of a failover. `Infinity`
   * in the steps that do not end early.
   */
  readonly syncsMax: number;
  /** The pause between the end of the wait and the next step. */
  readonly dwellFailovers: number;
  /** Whether the step keeps writing until a node does something new to its files, such as a compaction. */
  readonly addsBulkWrites: boolean;
  /** The pause between that new activity and the next step. It replaces `dwellFailovers`. */
  readonly afterNewActivityMs: number;
}

/** The share of the steps whose fault meets an update. */
const UPDATE_SHARE = 0.6;
/** The share of those updates that get a head start, and its length. The fault then hits during the replication. */
const HEAD_START = { share: 0.5, ms: { low: 0.1, high: 16 } };
/** An overlap may end early in the failover, or outlast the failover. */
const OVERLAP_FAILOVERS = { low: 0.1, high: 1.5 };
/** An election may need several tries, but each wait without a result costs CPU time. */
const WAIT_FAILOVERS = { low: 2, high: 4 };
/** A step that ends early does so at one of this many first syncs. */
const EARLY_SYNCS_MAX = 5;
/** A step's pause, as a share of the longest pause that the run's settings allow. */
const DWELL_SHARE = { low: 0.1, high: 1 };
/** A short pause hits the node in the middle of its new work. After a long pause, the other nodes have followed. */
const AFTER_NEW_ACTIVITY_MS = { low: 1, high: 500 };

/** The order of the fields is the order of the random draws. Changing it would change every seed's run. */
export function drawTiming(settings: StepSettings, random: Random): Timing {
  const { overlapShare, earlyShare, dwell, bulkShare } = settings;
  return {
    updatesFirst: random.chance(UPDATE_SHARE),
    updateToFaultMs: random.chance(HEAD_START.share) ? logBetween(random, HEAD_START.ms) : 0,
    overlapFailovers: random.chance(overlapShare) ? logBetween(random, OVERLAP_FAILOVERS) : 0,
    waitFailovers: logBetween(random, WAIT_FAILOVERS),
    syncsMax: random.chance(earlyShare) ? 1 + random.int(EARLY_SYNCS_MAX) : Infinity,
    dwellFailovers: dwell * logBetween(random, DWELL_SHARE),
    addsBulkWrites: random.chance(bulkShare),
    afterNewActivityMs: logBetween(random, AFTER_NEW_ACTIVITY_MS),
  };
}
