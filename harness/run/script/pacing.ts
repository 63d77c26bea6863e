/**
 * The numbers in which runs differ between runtimes. In the simulator, waiting is free and each operation costs CPU
 * time. On real nodes, each second counts and operations are cheap. Emulated nodes take CPU time for both.
 */
import type { LogRange } from '../../base/random.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import type { StepSettings } from '../../steps/settings.ts';
import type { Takeover } from './script.ts';

export interface Pacing {
  /** What a step waits for. */
  readonly takeover: Takeover;
  readonly steps: Partial<StepSettings>;
  /** The length of the burst of operations that ends a step. Undefined if the clients send only a few operations. */
  readonly burstMs: { readonly brief: LogRange; readonly long: LogRange } | undefined;
  /** Slow failovers prolong a run in steps, but no step begins more than this long after the time limit. */
  readonly extraMs: number;
  /** The longest wait for all nodes to be ready. With 0, steps never wait for that. */
  readonly readyLimitMs: number;
  /** A step heals all faults after this many steps in a row without a takeover. */
  readonly missesMax: number;
  /** A wait that may see no failover lasts `margin` times this quantile of the failovers so far, or `minMs`. */
  readonly learnedLimit: { readonly quantile: number; readonly margin: number; readonly minMs: number };
  /** Such a wait also lasts this many times the usual length of a failover: an election may need several tries. */
  readonly limitFailovers: LogRange;
  /** The time between two polls of the nodes, for their roles or their fail points. */
  readonly pollMs: number;
  /** How often a sparse load polls during one failover. More polls notice a new leader sooner, but cost more. */
  readonly pollsPerFailover: number;
  /** In one wait, a node gets at most this many extra polls, each after a sync, and with such a delay. */
  readonly syncPolls: { readonly max: number; readonly delayMs: LogRange };
  /** The alternatives for the number of updates that a step sends to its victim after the fault. */
  readonly strandedUpdates: readonly number[];
  /**
   * A series of writes has this many clients, each of which begins at most one write in `periodMs`. `tailsMs` has
   * the alternatives for `Series.tailMs`.
   */
  readonly series: {
    readonly writers: number;
    readonly periodMs: number;
    readonly tailsMs: readonly number[];
  };
  /** The number of entries of the history between two routine surveys of the nodes' roles. */
  readonly entriesPerSurvey: number;
  /** How long the audit may take to count the keys that are stuck. */
  readonly countingMs: number;
}

const SIMULATED: Pacing = {
  takeover: 'update',
  steps: {},
  burstMs: undefined,
  extraMs: 90_000,
  readyLimitMs: 0,
  missesMax: 8,
  // The median may be too low: if nodes forward requests, only the slowest changes of the server are failovers.
  learnedLimit: { quantile: 0.8, margin: 1.5, minMs: 0 },
  limitFailovers: { low: 2, high: 4 },
  pollMs: 20,
  pollsPerFailover: 2.5,
  syncPolls: { max: 2, delayMs: { low: 0.5, high: 40 } },
  strandedUpdates: [0],
  series: { writers: 1, periodMs: 0, tailsMs: [0] },
  entriesPerSurvey: 100,
  countingMs: 600_000,
};

const EMULATED: Pacing = {
  ...SIMULATED,
  missesMax: 2,
  limitFailovers: { low: 1.5, high: 2.5 },
  pollsPerFailover: 6,
  // Storage engines sync several times for one vote.
  syncPolls: { max: 12, delayMs: { low: 0.5, high: 20 } },
  // An update that is sent just before a cut gets through, because a node forwards it at once.
  strandedUpdates: [0, 0, 1, 1, 2, 4],
  // Concurrent writes share their syncs and messages. The period leaves time for snapshots that a timer begins.
  series: { writers: 7, periodMs: 70, tailsMs: [0, 0, 400, 1000] },
};

const REAL: Pacing = {
  ...SIMULATED,
  takeover: 'failover',
  steps: { dwell: 0, overlapShare: 0 },
  // A long burst outlasts the usual timers for flushes and snapshots.
  burstMs: { brief: { low: 100, high: 400 }, long: { low: 1200, high: 2500 } },
  extraMs: 0,
  readyLimitMs: 30_000,
  missesMax: 1,
  learnedLimit: { quantile: 1, margin: 2, minMs: 4000 },
  limitFailovers: { low: 2, high: 2 },
  pollMs: 30,
  entriesPerSurvey: 1,
  countingMs: 10_000,
};

export function findPacing({ simulates, isOpaque }: Pick<Runtime, 'simulates' | 'isOpaque'>): Pacing {
  if (!simulates) return REAL;
  return isOpaque ? EMULATED : SIMULATED;
}
