/**
 * The probabilities and ranges by which the strategies pick the runs of a search. They are tuning: a change makes some
 * bugs quicker to find and others slower, and gives the seeds other runs.
 *
 * How to read the values:
 * - A *chance* is a probability, and a *share* is a fraction of a whole. Both are between 0 and 1.
 * - From a list of alternatives, a run picks one entry at random. So `[0, 0, 0.4]` means 0 in two runs of three.
 * - A pair such as `uniform: [2, 50]` in the simulator's settings is a range, from which a run picks uniformly.
 * - From `{ low, high }`, a run picks a number so that each order of magnitude is equally likely.
 */
import type { LogRange } from '../../base/random.ts';
import type { FaultFamily } from '../../cluster/fault.ts';

type FamilyWeights = Pick<FaultFamily, 'searchShare' | 'intervalMsMin'>;

/** `searchShare` is the least share of the runs with the family, and `intervalMsMin` its least interval. */
const FAMILIES: Readonly<Partial<Record<string, FamilyWeights>>> = {
  'crash-point': { searchShare: 0.7, intervalMsMin: 1500 },
  partition: { searchShare: 0.6 },
  kill: { searchShare: 0.5 },
  clients: { searchShare: 0.3 },
  membership: { searchShare: 0.3, intervalMsMin: 3000 },
  // A shorter fault ends before a delayed request has received its delayed response.
  'slow-link': { searchShare: 0.3, intervalMsMin: 2500 },
  // A shorter fault ends before the second election.
  hunt: { searchShare: 0.25, intervalMsMin: 3000 },
  pause: { searchShare: 0.25 },
  maintenance: { intervalMsMin: 4000 },
  packets: { intervalMsMin: 4000 },
  'restart-storm': { intervalMsMin: 4000 },
  scenario: { intervalMsMin: 4000 },
};

const FAULTS = {
  /** The families without a `searchShare`. A run has few of them, because many faults at once stall a system. */
  unweighted: {
    /** The chance that a run has a given family of this sort, if the search has at most `fewMax` of them. */
    chanceMax: 0.5,
    fewMax: 4,
    /** If the search has more of these families: the mean number of them in the run. */
    meanCounts: [0, 1, 1, 2, 2, 4, 8],
  },
  /**
   * The families under which the target drops some claims: the chance of each, and the limit on their sum. In an
   * application's search, all such families share `chanceEach`.
   */
  rare: { chanceEach: 0.1, chanceSumMax: 0.4 },
  kindChance: 0.5,
  /** The mean time between two faults of a family. Below `low`, a fault ends before the system has noticed it. */
  intervalMs: { low: 400, high: 8000 },
  /** With this chance, a scheduled run of a server has a shorter time limit, and its faults come faster. */
  shortServerRun: { chance: 0.75, timeLimitMs: 7000 },
  /** The chance that a server's run stays without faults after all families were left out by chance. */
  faultlessServerChance: 0.1,
  /** The chance that a run has only one kind of fault, which is a sequence such as a rolling restart. */
  sequenceChance: 0.25,
  /** Runs with only long crashes in the middle of a protocol. */
  outages: { chance: 0.25, kinds: ['any@leader', 'any@leader', 'any@one'], intervalMs: 7000 },
  coveringChance: 0.5,
  /** One run in `everyRuns` tests one pair of workload and family, together with a few weighted families. */
  focus: { everyRuns: 4, extraFamilyCounts: [0, 1, 1, 2] },
} as const;

const STEPS = {
  /** The chance that an eligible run of a node program goes in steps. It is low, since steps use few of the faults. */
  programChance: 0.1,
  defaultSettingsChance: 0.25,
  /** The planned length of a step. A run has one step for each `stepMs` of its time limit. */
  stepMs: 400,
  /** The share of those steps that a run takes. */
  stepShare: 1,
  phaseSteps: Infinity,
  /** A phase takes the main faults of all its steps from one of these lists. step-faults.ts explains the names. */
  mainFaults: [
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
  /** The chance that the main fault hits the node that has just served. */
  servingNodeChance: 0.65,
  /** For each extra fault: the chance that a step has it in addition to the main fault. */
  extraChances: {
    delay: [0, 0.5, 1, 1],
    lateLink: [0, 0, 0.4],
    freeze: [0, 0, 0.3],
    reset: [0, 0, 0.3, 0.8],
    restart: [0, 0, 0.15, 0.5, 0.9],
    unsynced: [0, 0, 0.6],
    newMoment: [0, 0, 0, 0, 0, 0.5],
    catchUp: [0, 0, 0, 0, 0, 0.5],
    crash: [0, 0, 0, 0.3],
    disk: [0, 0, 0, 0.15],
    clock: [0, 0, 0.15],
    maintenance: [0, 0.3, 0.6],
    membership: [0, 0, 0.15],
  },
  /** The chance that an uneven restart takes the place of a step, and the chance that it is a long one. */
  uneven: { chances: [0, 0, 0, 0.15], longChance: 0.3 },
  crashes: [
    { family: 'crash-point', kind: 'then-restart' },
    { family: 'crash-point', kind: 'then-recovery' },
    { family: 'power', kind: 'then-others' },
  ],
  /** The delay of a link under the faults `slow` and `delay`. A run picks one of these ranges. */
  delayMs: [
    { low: 10, high: 100 },
    { low: 10, high: 500 },
  ],
  lagMs: { low: 300, high: 2000 },
  freezeMs: { low: 100, high: 4000 },
  diskMs: { low: 60, high: 500 },
  maintenanceEveryMs: { low: 20, high: 400 },
  settings: {
    dwell: [0.02, 0.02, 0.02, 0.3, 0.3, 2],
    earlyShare: [0, 0, 0.4, 0.9],
    overlapShare: [0, 0.5],
    newKeyShare: [0.3, 0.6, 1],
    burstShare: [0, 0, 0.1, 0.3],
    bulkShare: [0, 0, 0, 0, 0.15],
    rejoinShare: [0, 0, 0.3],
    lagShare: [0, 0, 0, 0, 0, 0, 0, 0.05],
  },
} as const;

/** The simulated network and disks (draw-settings.ts). simulator/options.ts explains the settings. */
const SIMULATOR = {
  /** The chance that a run replaces a default, separately for latency, loss, duplicates and syncs. */
  degradeChance: 0.5,
  /** The latency has one of three distributions. Each pair is the range of its value, its upper bound or its mean. */
  latencyMs: { least: 0.2, constant: [0.2, 10], uniform: [2, 50], exponential: [1, 20] },
  /** An application is close to its database, and each of its requests has many round trips. */
  applicationLatencyMs: { least: 0.05, mean: { low: 0.1, high: 3 } },
  /** A device reaches its server over the internet. */
  deviceLatencyMs: { least: 1, mean: { low: 5, high: 50 } },
  /**
   * The chance that TCP splits writes in a run, which is also the chance that it joins writes, and the share of the
   * writes. Applications rarely get this, because their database drivers handle it correctly.
   */
  segments: { serverChance: 0.25, applicationChance: 0.05, share: { low: 0.01, high: 0.5 } },
  /** The time that a slow disk takes to sync: the least time, and the range of the mean. */
  syncMs: { least: 0.1, mean: [1, 30] },
  loss: { low: 0.001, high: 0.1 },
  duplicates: { low: 0.001, high: 0.2 },
  /** The rules for messages that arrive seconds late. Each rule is a `LateRule` of simulator/options.ts. */
  late: {
    ruleCounts: [0, 0, 1, 1, 2],
    /** The chance that a rule delivers messages in time and adds late copies, instead of holding them back. */
    copiesChance: 0.5,
    /** The share of the message types to which a rule applies. */
    typeShares: [0.2, 0.5, 1],
    messageChance: { low: 0.05, high: 1 },
    /** The least mean time between two late messages of a type. A late copy stalls nothing, so there can be more. */
    everyMs: { held: { low: 100, high: 3000 }, copies: { low: 20, high: 1000 } },
    longestDelayMs: { low: 100, high: 15_000 },
  },
} as const;

type Alternatives<Name extends string> = Readonly<Record<Name, readonly number[]>>;

export interface StepWeights {
  readonly stepShare: number;
  readonly phaseSteps: number;
  readonly mainFaults: readonly (readonly MainFault[])[];
  readonly servingNodeChance: number;
  readonly extraChances: Alternatives<ExtraFault>;
  readonly uneven: { readonly chances: readonly number[]; readonly longChance: number };
  readonly settings: Alternatives<keyof typeof STEPS.settings>;
}

export type MainFault = (typeof STEPS.mainFaults)[number][number] | 'moment';
export type ExtraFault = keyof typeof STEPS.extraChances;

export interface ClientWeights {
  readonly counts: readonly number[];
  /** The operations per second for all clients together. Without it, they work at full speed. */
  readonly rate?: LogRange;
  /** The habits that the clients may have. Default: all. */
  readonly habits?: readonly (keyof typeof HABITS)[];
}

/** The habits that neither make clients rest nor neglect an operation. */
const BUSY_HABITS = ['contention', 'keyLife', 'crowd', 'patienceMs', 'impatience'] as const;

const CLIENTS = {
  /** A run has at least three clients, because a workload may reserve clients for roles. */
  standard: { counts: [3, 3, 3, 5, 5, 5, 10, 10, 10, 20, 20, 50], rate: { low: 15, high: 140 } },
  /** For simulated steps and attacks. They wait for operations to succeed, so no habit may hold operations back. */
  failover: { counts: [8, 8, 12, 16, 24], rate: { low: 40, high: 90 }, habits: ['contention', 'keyLife'] },
  /** A fault of connections lasts about a second and holds up some clients. It needs other requests in that time. */
  application: { counts: [5, 10, 10, 20], rate: { low: 80, high: 160 } },
  /** A race inside one statement lasts microseconds, and no delay can widen it. Only many attempts hit it. */
  applicationAtFullSpeed: { counts: [40], habits: [...BUSY_HABITS, 'mixMs'] },
  /** For real servers. Most of their races need load, but many servers refuse a hundredth connection. */
  server: { counts: [10, 20, 30, 30, 50, 64], habits: [...BUSY_HABITS, 'mixMs'] },
  /** A long fault needs enough load to leave a node far behind. */
  serverInLongFault: { counts: [30, 30, 50, 64], habits: BUSY_HABITS },
} as const satisfies Record<string, ClientWeights>;

/** The unusual behaviours of clients, which history/habits.ts explains. A run has each habit with its `chance`. */
const HABITS = {
  /** The factors multiply the number of clients that share a key. */
  contention: { chance: 0.5, factors: [0.2, 0.5, 2, 2, 4] },
  /** The factors multiply the number of operations after which a key is replaced. */
  keyLife: { chance: 0.4, factors: [0.1, 0.3, 3] },
  /** The mix of operations changes within a run, so that no operation is rare all the time and goes untested. */
  mixMs: { chance: 0.35, everyMs: { low: 500, high: 5000 } },
  /** A rest can outlast a lease or a session. It is too short to look like a stall (history/service/stalls.ts). */
  bursts: { chance: 0.35, restMs: { low: 50, high: 3000 }, workPerRest: { low: 0.1, high: 2 } },
  /** Most clients crowd at one node, which by `slowChance` they reach only with a delay. */
  crowd: { chance: 0.25, slowChance: 0.5, slowMs: { low: 5, high: 200 } },
  /** Drivers retry after many seconds, when a client with the default timeout has closed its connection. */
  patienceMs: { chance: 0.5, timeoutMs: 30_000 },
  /** Clients give up a share of their requests, which may still arrive up to `lateMs` later. */
  impatience: { chance: 0.4, abandonedShare: { low: 0.01, high: 0.2 }, lateMs: { low: 50, high: 10_000 } },
} as const;

export const WEIGHTS = {
  /** A small cluster reaches more states in the same time: it loses quorum and splits votes sooner. */
  smallCluster: { size: 3, chance: 0.7 },
  families: FAMILIES,
  faults: FAULTS,
  steps: STEPS,
  /** Stalls extend a run only beyond this share of its time limit, because a new run is worth more than a long run. */
  toleratedStallShare: 0.5,
  simulator: SIMULATOR,
  /** The share of a node program's calls of `rarely` that a run enables. */
  rarePathShares: [0, 0, 0.25, 0.5, 1],
  /** The share of a target's options that a run changes. It is seldom 1, since one small limit can hide another. */
  optionShares: [0, 0.6, 0.3, 0.3, 0.6, 0.6, 0.6, 0.6, 1, 1],
  clients: CLIENTS,
  habits: HABITS,
} as const;

export function getFamilyWeights(family: FaultFamily): FamilyWeights {
  return { ...FAMILIES[family.name], ...family };
}
