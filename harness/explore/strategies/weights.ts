/**
 * All weights of a search, simulated or real. A number is a probability unless its name says otherwise. From a list,
 * one entry is picked. Between `low` and `high`, each order of magnitude is equally likely.
 */
import type { LogRange } from '../../base/random.ts';
import type { FaultFamily } from '../../cluster/fault.ts';

type FamilyWeights = Pick<FaultFamily, 'searchShare' | 'intervalMsMin'>;

/** One kind of run in the search of an application. */
export interface ApplicationTurn {
  /**
   * Only delays; all faults of connections; only deaths; all short faults; those and a long one of its family's first
   * and most common kind; all short faults and any long one; one kind that breaks connections, again and again;
   * only pauses of one node; all faults that restart a node, also long ones; all that do not.
   */
  readonly faults:
    | 'delays'
    | 'connections'
    | 'deaths'
    | 'short'
    | 'first'
    | 'any'
    | 'repeated'
    | 'pauses'
    | 'restarts'
    | 'no-restarts';
  /** The share of the run that passes before its first fault. */
  readonly calm?: number;
  /** Whether statements are delayed while the instances start, or connections are broken too. */
  readonly start?: 'delayed' | 'broken';
  /** Whether many clients work without a rate limit. */
  readonly isFullSpeed?: boolean;
  /** The length of a brief run. */
  readonly ms?: number;
  readonly intervalMs?: LogRange;
  /** Operations in a second, if they are fewer than usual. */
  readonly rate?: LogRange;
}

const BRIEF = { intervalMs: { low: 600, high: 1500 } };
const LIGHT = { rate: { low: 8, high: 20 } };
/** A fault breaks at most ten connections in a second. A leak must drain the pools of all instances to show. */
const REPEATED = { faults: 'repeated', intervalMs: { low: 15_000, high: 15_000 } } as const;
const SIMULATED_REPEATED = { ...REPEATED, rate: { low: 25, high: 35 } };
const SPARSE = { rate: { low: 1, high: 3 } };
const AFTER_START = { faults: 'connections', ms: 1000, ...BRIEF } as const;
const REAL_STEPS = {
  // A restart would clear what a node has got wrong in its memory.
  alive: ['partition', 'pause', 'partition', 'pause', 'pause', 'strand'],
  crashing: ['kill', 'restart', 'power', 'blackout', 'pause'],
  mixed: ['pause', 'turn', 'partition', 'kill', 'turn', 'pause', 'restart'],
} as const;

export const WEIGHTS = {
  /** A small cluster reaches more states in the same time: it loses quorum and splits votes sooner. */
  smallCluster: { size: 3, share: 0.7 },
  /** `FaultFamily` explains the two fields. */
  families: {
    'crash-point': { searchShare: 0.7, intervalMsMin: 1500 },
    partition: { searchShare: 0.6 },
    kill: { searchShare: 0.5 },
    clients: { searchShare: 0.3 },
    membership: { searchShare: 0.3, intervalMsMin: 3000 },
    // A shorter fault ends before a late request has got its late response.
    'slow-link': { searchShare: 0.3, intervalMsMin: 2500 },
    // A shorter hunt ends before the second election.
    hunt: { searchShare: 0.25, intervalMsMin: 3000 },
    pause: { searchShare: 0.25 },
    maintenance: { intervalMsMin: 4000 },
    packets: { intervalMsMin: 4000 },
    'restart-storm': { intervalMsMin: 4000 },
    scenario: { intervalMsMin: 4000 },
  } as Readonly<Partial<Record<string, FamilyWeights>>>,
  faults: {
    /** The most for a family without a `searchShare`, and the probability of each kind within a family. */
    included: 0.5,
    /** The mean number of such families in a run, if there are more than `few`. Many at once stall a system. */
    others: { counts: [0, 1, 1, 2, 2, 4, 8], few: 4 },
    /** The probability of one rare family, and the limit on the sum over all of them. */
    rare: { each: 0.1, all: 0.4 },
    /** Time between two faults of a family. Below the lower bound, a fault ends before the system has noticed it. */
    intervalMs: { low: 400, high: 8000 },
    /** Most other runs of a simulated server are this short, and their faults follow each other faster. */
    shortServer: { share: 0.75, ms: 7000 },
    /** A simulated server's run that has got no family stays without faults. */
    calmServer: 0.1,
    /** A run has one sequence of faults and nothing else. */
    sequence: 0.25,
    /** Long crashes in the middle of a protocol, and their share of the runs without a sequence. */
    outages: { aims: ['leader', 'leader', 'one'], intervalMs: 7000, share: 0.25 },
    /** The partitions of a run are chosen to cover a goal (covering.ts). */
    covering: 0.5,
    /** One simulated run in `every` has the pair of workload and family whose turn it is, and `others` main ones. */
    focus: { every: 4, others: [0, 1, 1, 2] },
    /** An application's runs (application-turns.ts). One without a long fault is shorter. */
    application: {
      turns: [
        { faults: 'first' },
        { faults: 'deaths', ms: 10_000, calm: 0.7, isFullSpeed: true, start: 'delayed', ...BRIEF },
        { faults: 'deaths' },
        { ...REPEATED, ms: 18_000, start: 'broken' },
        { faults: 'any' },
        { faults: 'short', start: 'delayed' },
      ],
      simulatedTurns: [
        { faults: 'delays', ms: 1000, ...BRIEF },
        { faults: 'connections', ms: 2000, ...BRIEF },
        { faults: 'first', ...LIGHT },
        { faults: 'connections', ms: 4000, ...BRIEF },
        { faults: 'deaths', ...LIGHT },
        { faults: 'short', ms: 4000, ...BRIEF },
        { faults: 'any', ...LIGHT },
        { faults: 'connections', ms: 2000, ...BRIEF },
        { faults: 'any', rate: { low: 20, high: 60 } },
        { ...AFTER_START, start: 'delayed' },
        SIMULATED_REPEATED,
        { ...AFTER_START, start: 'broken' },
        { faults: 'connections', ms: 20_000, calm: 0.9, start: 'delayed', ...BRIEF, ...LIGHT },
        SIMULATED_REPEATED,
        { ...AFTER_START, start: 'delayed' },
        { faults: 'pauses', ms: 30_000, intervalMs: { low: 2500, high: 4000 }, rate: { low: 6, high: 12 } },
      ],
      /** In the order of their turns. A cut reply can meet any statement, and so any code that handles errors. */
      breaks: ['reply', 'transaction', 'commit'],
      startDelayMs: { low: 30, high: 400 },
      shortRun: 0.6,
      intervalMs: { low: 1500, high: 5000 },
    },
    /** The turns if the instances are devices. Most restart nothing: a restart excuses losses, and reconnects. */
    devices: {
      turns: [
        { faults: 'no-restarts', ...LIGHT },
        { faults: 'any', ...LIGHT },
      ],
      simulatedTurns: [
        { faults: 'connections', ms: 8000, ...LIGHT },
        { faults: 'no-restarts', ...SPARSE },
        { faults: 'connections', ms: 4000, ...BRIEF, rate: { low: 30, high: 80 } },
        { faults: 'restarts', intervalMs: { low: 4000, high: 12_000 }, ...SPARSE },
        { faults: 'short', ms: 15_000, ...LIGHT },
        { faults: 'no-restarts', ...SPARSE },
      ],
    },
  },
  /** Runs in steps (draw-steps.ts). store/step-settings.ts explains the settings from `dwell` on. */
  steps: {
    /** Of the runs without a focus. A server takes steps in all of them, but a node program has many more faults. */
    shareOfProgram: 0.1,
    /** A run has one step for each such part of its time limit. */
    stepMs: 400,
    /** A run takes its main faults from one of these lists. */
    mains: [
      ['isolate'],
      ['isolate'],
      ['kill', 'power'],
      ['isolate', 'kill', 'pause'],
      ['isolate', 'pause'],
      ['lag', 'mute'],
      ['lag', 'mute'],
      ['mute', 'deafen', 'bridge'],
      ['isolate', 'pause', 'slow', 'bridge'],
    ],
    /** The main fault hits the node that has just served. */
    serverShare: 0.65,
    extras: {
      delay: [0, 0.5, 1, 1],
      lateLink: [0, 0, 0.4],
      freeze: [0, 0, 0.3],
      reset: [0, 0, 0.3, 0.8],
      restart: [0, 0, 0.15, 0.5, 0.9],
      unsynced: [0, 0, 0.6],
      crash: [0, 0, 0, 0.3],
      disk: [0, 0, 0, 0.15],
      clock: [0, 0, 0.15],
      maintenance: [0, 0.3, 0.6],
      membership: [0, 0, 0.15],
    },
    crashes: [
      ['crash-point', 'then-restart'],
      ['crash-point', 'then-recovery'],
      ['power', 'then-others'],
    ],
    delayMs: [
      { low: 10, high: 100 },
      { low: 10, high: 500 },
    ],
    lagMs: { low: 300, high: 2000 },
    freezeMs: { low: 100, high: 4000 },
    maintenanceEveryMs: { low: 20, high: 400 },
    diskMs: { low: 60, high: 500 },
    dwell: [0.02, 0.02, 0.02, 0.3, 0.3, 2],
    earlyShare: [0, 0, 0.4, 0.9],
    overlapShare: [0, 0.5],
    newKeyShare: [0.3, 0.6, 1],
    burstShare: [0, 0, 0.1, 0.3],
    bulkShare: [0, 0, 0, 0, 0.15],
  },
  /** Runs in steps on real clusters (draw-real-steps.ts). */
  realSteps: {
    /**
     * A run plays its deck in this order, and then shuffles it. A fault type attacks the leader. `strand` pauses the
     * leader's majority, `blackout` and `restart` end all nodes at once, and `turn` is any fault of the search.
     */
    decks: {
      // A pause comes first, because it shows how long a failover takes even if no leader is known.
      opening: ['pause', 'partition', 'blackout', 'strand', 'kill'],
      long: [...REAL_STEPS.alive, ...REAL_STEPS.crashing, ...REAL_STEPS.mixed],
      mixed: REAL_STEPS.mixed,
      // The first victim falls far behind under the workload's own load, and the later steps make it the leader.
      lagging: ['partition', 'pause', 'partition'],
      // All keys are read back after each damage, because the next damage may make the node repair its files.
      damaging: ['turn'],
    },
    /** The length of the deck `long`, in time limits. The end of each run costs seconds without a fault. */
    longFactor: 5,
    turnMs: 1000,
    burstShare: 0.7,
    bulkShare: 0.3,
    clients: { perNode: 16, most: 64 },
  },
  /** The runs on real clusters (rounds.ts). Lengths are shares of the time limit. */
  round: {
    /** Replicas hide what a crash has lost. So this run has the smallest cluster, and all of it loses power. */
    crashes: [
      { family: 'crash-point', kind: 'at-sync', length: 0.3, isLong: true },
      { family: 'power', kind: 'all' },
      { family: 'kill' },
    ],
    /** The next runs, each as its stretches. Then comes a run without faults, and then all other families. */
    first: [
      [{ family: 'disk', kind: 'stuck-sync@leader', length: 0.45, isLong: true }, { family: 'pause' }],
      [{ family: 'bit-flip', kind: 'restart', length: 0.8 }],
      [{ family: 'scenario', kind: 'rolling-upgrade', length: 0.6, isLong: true }],
    ],
    /**
     * Only for a cluster that takes no steps. The first of these runs follows the crashes, and the others come last.
     */
    long: [
      [{ family: 'partition', kind: 'one', length: 0.8, isLong: true }],
      [{ family: 'kill', kind: 'one', length: 0.8, isLong: true }],
      [{ family: 'pause', kind: 'leader', length: 0.6, isLong: true }],
    ],
    /** These destroy a replica's data. Two of them in one run could destroy a majority's. */
    alone: ['bit-flip', 'membership', 'files'],
    aloneLength: 0.5,
    /** These get no inner faults: the recovery from a crash often repairs the damage, and so hides it. */
    undisturbed: ['bit-flip', 'files'],
    inner: ['kill', 'pause', 'partition', 'crash-point', 'clients', 'slow-link'],
    /** The part of the outer fault that an inner one takes. */
    nested: { chance: 0.4, from: [0.6, 0.85], to: 0.95 },
    beside: ['maintenance'],
    besideChance: 0.6,
    short: 0.2,
    stretchesMax: 4,
    intervalMs: { low: 800, high: 2500 },
    /** Before the first fault, clients connect and write. After the last, nodes catch up under load. */
    margin: { before: 0.08, after: 0.1 },
    /** A shorter run is not worth the start of a cluster. */
    runMsMin: 10_000,
  },
  /**
   * The share of the time limit that stalls may cost before they prolong a run, and how often a run goes on when its
   * verdict would be unknown. A new run is worth more than a long one.
   */
  stalls: { tolerated: 0.5, overtimes: 3 },
  simulator: {
    /** For each of latency, loss, duplicates and syncs. */
    worse: 0.5,
    latencyMs: { least: 0.2, constant: [0.2, 10], uniform: [2, 50], exponential: [1, 20] },
    /** An application is close to its database, and each of its requests has many round trips. */
    applicationLatencyMs: { least: 0.05, mean: { low: 0.1, high: 3 } },
    /** A device reaches its server over the internet. */
    deviceLatencyMs: { least: 1, mean: { low: 5, high: 50 } },
    /** For each of splits and joins: the runs that have them, and the share of the writes. Drivers get them right. */
    segments: { ofServer: 0.25, ofApplication: 0.05, share: { low: 0.01, high: 0.5 } },
    syncMs: { least: 0.1, mean: [1, 30] },
    loss: { low: 0.001, high: 0.1 },
    duplicates: { low: 0.001, high: 0.2 },
  },
  /** Rules for late messages (simulator/late.ts). A late copy stalls nothing, so there can be many more. */
  late: {
    rules: [0, 0, 1, 1, 2],
    copies: 0.5,
    types: [0.2, 0.5, 1],
    chance: { low: 0.05, high: 1 },
    everyMs: { held: { low: 100, high: 3000 }, copies: { low: 20, high: 1000 } },
    mostMs: { low: 100, high: 15_000 },
  },
  /** The share of a program's `rarely` points that a run opens. */
  rarePaths: [0, 0, 0.25, 0.5, 1],
  /** The share of a target's options that a run changes. Not always all, since one small limit can hide another. */
  options: [0, 0.6, 0.3, 0.3, 0.6, 0.6, 0.6, 0.6, 1, 1],
  clients: {
    /** At least three, because a workload may reserve clients for roles. At a low rate, they work one at a time. */
    counts: [3, 3, 3, 5, 5, 5, 10, 10, 10, 20, 20, 50],
    rate: { low: 15, high: 140 },
    /** Operations of one client in a second. A slower client would lose every lease between two of its steps. */
    rateEachMin: 2,
    ofFailovers: { counts: [8, 8, 12, 16, 24], rate: { low: 40, high: 90 } },
    /** A fault of connections lasts about a second and holds up some clients. It needs other requests in that time. */
    ofApplication: { counts: [5, 10, 10, 20], rate: { low: 80, high: 160 }, countAtFullSpeed: 40 },
    /**
     * Most races of a server need load. Many servers refuse a hundredth connection. A workload that limits its rate has
     * final operations that grow with the work, so it gets a multiple of that rate.
     */
    ofServer: { fullSpeed: 0.85, counts: [10, 20, 30, 30, 50, 64], countMinInLongFault: 30, rateFactor: 10 },
  },
  habits: {
    contention: { share: 0.5, factors: [0.2, 0.5, 2, 2, 4] },
    keyLife: { share: 0.4, factors: [0.1, 0.3, 3] },
    /** The mix changes within a run, so that no function is rare in all of it and goes untested. */
    mix: { share: 0.35, everyMs: { low: 500, high: 5000 } },
    /** A rest can outlast a lease or a session. It is too short to look like a stall (history/stalls.ts). */
    bursts: { share: 0.35, restMs: { low: 50, high: 3000 }, workPerRest: { low: 0.1, high: 2 } },
    crowd: { share: 0.25, slow: 0.5, slowMs: { low: 5, high: 200 } },
    /** Drivers retry after many seconds, when a client with the usual timeout has closed its connection. */
    patience: { share: 0.5, timeoutMs: 30_000 },
    impatience: { share: 0.4, givenUp: { low: 0.01, high: 0.2 }, lateMs: { low: 50, high: 10_000 } },
  },
} as const;

/** A user's family can bring weights of its own. */
export function familyWeights(family: FaultFamily): FamilyWeights {
  return { ...WEIGHTS.families[family.name], ...family };
}
