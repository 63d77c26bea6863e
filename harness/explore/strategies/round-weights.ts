/**
 * The tuning of the runs on real clusters that consist of stretches. A `length` is a share of the time limit, and
 * `isLong` asks for a single fault that fills the stretch. A listed family or kind that the search does not allow is
 * left out. weights.ts explains how to read chances and ranges.
 */
export const ROUND_WEIGHTS = {
  /** Replicas hide what a crash has lost. So this run has the smallest cluster, and all of its nodes lose power. */
  crashRun: [
    { family: 'crash-point', kind: 'at-sync', length: 0.3, isLong: true },
    { family: 'power', kind: 'all' },
    { family: 'kill' },
  ],
  stuckSyncRun: [
    { family: 'disk', kind: 'stuck-sync@leader', length: 0.45, isLong: true },
    { family: 'pause' },
  ],
  bitFlipRun: [{ family: 'bit-flip', kind: 'restart', length: 0.8 }],
  upgradeRun: [{ family: 'scenario', kind: 'rolling-upgrade', length: 0.6, isLong: true }],
  /** These three runs are only for a system that gets no runs in steps. */
  longPartitionRun: [{ family: 'partition', kind: 'one', length: 0.8, isLong: true }],
  longFaultRuns: [
    [{ family: 'kill', kind: 'one', length: 0.8, isLong: true }],
    [{ family: 'pause', kind: 'leader', length: 0.6, isLong: true }],
  ],
  /** Each of these families destroys a replica's data, and gets its own run. Two could destroy a majority's data. */
  soloFamilies: ['bit-flip', 'membership', 'files'],
  soloLength: 0.5,
  defaultLength: 0.2,
  /** These families get no nested faults: the recovery from a crash often repairs damaged files, and hides the bug. */
  fileDamageFamilies: ['bit-flip', 'files'],
  nestedFamilies: ['kill', 'pause', 'partition', 'crash-point', 'clients', 'slow-link'],
  /** The chance that a stretch has a nested fault, and when that begins and ends, as shares of the outer fault. */
  nested: { chance: 0.4, startBetween: [0.6, 0.85], end: 0.95 },
  backgroundFamilies: ['maintenance'],
  backgroundChance: 0.6,
  /** The most stretches in a run of the families that the lists above leave out. */
  stretchesMax: 4,
  intervalMs: { low: 800, high: 2500 },
  /** Lengths without faults. Before the first fault, clients connect and write. After the last, nodes catch up. */
  margin: { before: 0.08, after: 0.1 },
  /** A shorter run is not worth the start of a cluster. */
  runMsMin: 10_000,
  fullSpeedChance: 0.85,
  /** In a run in steps, each node has its own clients (steps/run/burst-load.ts). */
  stepClients: { perNode: 16, countMax: 64 },
} as const;
