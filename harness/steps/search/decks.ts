/** The decks of the runs in steps on real clusters. plan-round.ts decides which run gets which deck. */
import type { StepSettings } from '../settings.ts';
import type { CARDS } from './step-faults.ts';

/**
 * The card `any` goes through all fault types of the run, with another type each time that it is played. `uneven` and
 * `absence` are a short and a long sequence of uneven-restarts.ts.
 */
export type Card = keyof typeof CARDS | 'any' | 'uneven' | 'absence';

export type DeckName = 'opening' | 'long' | 'mixed' | 'lagging' | 'damaging';

interface Deck {
  readonly cards: readonly Card[];
  /** Whether the run tries every fault type that its cards have missed, even if that outlasts its time limit. */
  readonly triesEveryFamily?: boolean;
  /** The duration of the faults of the card `any`. Default: `REAL_FAULT_MS`, or more for a slow fault type. */
  readonly anyFaultMs?: number;
  /** The run's length as a multiple of the search's time limit, unless the user has set that limit. Default: 1. */
  readonly timeLimitFactor?: number;
  readonly settings?: Partial<StepSettings>;
}

/**
 * The settings of all steps on real nodes. A run takes a few steps even if its failovers are very slow. Most steps poll
 * the nodes all through the election, and some write for seconds.
 */
export const DECK_DEFAULTS = { stepsMin: 3, burstShare: 0.7, bulkShare: 0.3, lagShare: 0 } as const;

/** These cards restart no node, because a restart would clear a wrong state in its memory. */
const NO_RESTART_CARDS = ['partition', 'pause', 'partition', 'pause', 'pause', 'pause-majority'] as const;
const CRASH_CARDS = ['kill', 'kill-all', 'power', 'power-all', 'pause', 'absence'] as const;
const MIXED_CARDS = ['pause', 'any', 'partition', 'kill', 'any', 'pause', 'kill-all', 'uneven'] as const;

export const DECKS: Readonly<Record<DeckName, Deck>> = {
  // The first run of a search. A pause comes first, because it shows how long a failover takes even if no leader is
  // known.
  opening: { cards: ['pause', 'partition', 'power-all', 'pause-majority', 'kill'], triesEveryFamily: true },
  // The end of each run costs seconds without faults, so one long run has more steps than several short runs.
  long: { cards: [...NO_RESTART_CARDS, ...CRASH_CARDS, ...MIXED_CARDS], timeLimitFactor: 5 },
  mixed: { cards: MIXED_CARDS },
  // The victim of the step at time 0 stays away under the workload's own load, until it needs a snapshot. The later
  // steps make it the leader.
  lagging: {
    cards: ['partition', 'pause', 'partition'],
    settings: { isSteady: true, longStep: 0, rejoinShare: 0 },
  },
  // For faults that damage files. Each step damages another file, and only a few files hold the clients' data, so there
  // are many steps. All keys are read back after each damage, because the next damage may make the node repair them.
  damaging: { cards: ['any'], anyFaultMs: 0, settings: { stepsMin: 8, bulkShare: 1 } },
};
