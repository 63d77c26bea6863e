/**
 * The weights (weights.ts) for the nodes of a guest. An operation there costs about 20 ms of CPU time, and an idle
 * second 300 ms. So a search has only about a dozen runs, too few to pick their weights at random. Its runs in steps
 * take these *themes*, which are sets of weights, in turn.
 */
import { type StepWeights, WEIGHTS } from './weights.ts';

export interface Theme extends StepWeights {
  /** The mean time of a sync. With 0, the setting keeps its default. */
  readonly syncMs: readonly number[];
  readonly stalls: readonly number[];
}

/** Leaders change quickly. Few nodes restart, because a restart clears a wrong state in memory. */
const FAILOVERS: Theme = {
  syncMs: [5, 15],
  stalls: [0, 0.2],
  stepShare: 0.6,
  phaseSteps: 6,
  // A step that leaves no majority, or spares the leader, costs as much as one with a failover. So those are rarer.
  mainFaults: [
    ['isolate'],
    ['isolate', 'pause'],
    ['isolate', 'pause', 'kill'],
    ['mute', 'pause'],
    ['lag', 'mute', 'pause', 'isolate'],
    ['isolate', 'mute', 'deafen', 'pause', 'power'],
  ],
  servingNodeChance: 0.95,
  extraChances: {
    ...WEIGHTS.steps.extraChances,
    lateLink: [0, 0, 0, 0.1],
    freeze: [0, 0, 0.15],
    restart: [0],
    unsynced: [0],
    newMoment: [0],
    catchUp: [0],
    crash: [0],
  },
  uneven: { chances: [0], longChance: 0 },
  settings: {
    ...WEIGHTS.steps.settings,
    dwell: [0.02, 0.02, 0.02, 0.1],
    earlyShare: [0, 0.15],
    overlapShare: [0, 0, 0.2],
    bulkShare: [0.05],
    rejoinShare: [0.1, 0.3],
    lagShare: [0.1],
  },
};

/** Nodes restart unevenly, often in the middle of a failover or just after a snapshot. */
const RESTARTS: Theme = {
  ...FAILOVERS,
  syncMs: [0, 5, 15],
  stalls: [0, 0.3, 0.3],
  mainFaults: [['kill', 'power'], ['isolate', 'kill', 'power'], ['isolate'], ['isolate', 'pause']],
  extraChances: {
    ...FAILOVERS.extraChances,
    restart: [0, 0.3, 0.6],
    unsynced: [0, 0, 0.5],
    catchUp: [0.2, 0.7],
    crash: [0, 0, 0.3],
  },
  uneven: { chances: [0.15, 0.4], longChance: 0.3 },
  settings: {
    ...FAILOVERS.settings,
    earlyShare: [0.3],
    bulkShare: [0.3],
    rejoinShare: [0.2],
    lagShare: [0.03],
  },
};

/** Clients write from one checkpoint to the next, and nodes crash at each type of moment. */
const MOMENTS: Theme = {
  ...FAILOVERS,
  syncMs: [0, 3, 10],
  mainFaults: [['moment'], ['moment', 'isolate'], ['isolate', 'pause']],
  extraChances: { ...FAILOVERS.extraChances, delay: [0], freeze: [0], lateLink: [0], catchUp: [0, 0.8, 0.8] },
  settings: { ...FAILOVERS.settings, earlyShare: [0], bulkShare: [0.8], rejoinShare: [0], lagShare: [0] },
};

export const GUEST_WEIGHTS = {
  rate: { low: 8, high: 30 },
  /** A shorter run in steps is not worth the start of its nodes. */
  stepShareMin: 0.2,
  /** The run with the seed n has the theme at n modulo 4. Index 0 falls on focus runs, which use only its settings. */
  themes: [RESTARTS, MOMENTS, FAILOVERS, RESTARTS],
} as const;
