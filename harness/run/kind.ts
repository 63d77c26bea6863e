/**
 * What differs between the three kinds of system: node programs, servers and applications (ARCHITECTURE.md). Other
 * files call `findKind` and read the trait that they need, such as `hasReplicas`, instead of testing for a kind. Where
 * a whole algorithm differs, the caller picks it from a table that is keyed by `Kind.name`.
 */
import { UsageError } from '../base/errors.ts';
import type { JsonObject } from '../base/json.ts';
import type { Routing } from '../client/worker.ts';
import type { Runtime } from '../cluster/cluster.ts';
import { listSettings } from '../external/operator.ts';
import type { generateSchedule } from './script/schedule.ts';
import { generateStretches } from './script/stretches.ts';
import type { Target } from './target/target.ts';

/** The traits that follow from the target alone, before its runtime exists. An absent flag is false. */
interface TargetTraits {
  /** Whether searches and replays use the simulator unless the user names a runtime, even to repeat a real run. */
  readonly prefersSimulator?: boolean;
  /**
   * Whether a simulated run starts whole programs, such as a database, and so can take far more real time than virtual
   * time. Shrinking then has other budgets, and a run that is out of real time freezes its nodes instead of finishing.
   */
  readonly isSlowToSimulate?: boolean;
  /** Whether any node can stand for any other, so that shrinking may remove nodes and aim faults elsewhere. */
  readonly hasInterchangeableNodes?: boolean;
  /** Whether the nodes report in their status who is the leader, so that the target needs no `leads` function. */
  readonly reportsRoles?: boolean;
  /** Whether a search damages disks and cuts the power even if the target has not claimed to survive that. */
  readonly allowsDataLossFaults?: boolean;
  /** The value of `WorkloadOptions.varies`. A search has time for few runs, so each run must try varied data. */
  readonly variesDataWithinRun?: boolean;
  /** Whether a real run writes the history entries of many clients at once, to keep up with a fast system. */
  readonly batchesHistory?: boolean;
  /** Whether each simulated run starts real database servers, and so takes a second or more. */
  readonly hasCostlyRuns?: boolean;
  /** Whether the progress lines of the cluster's start show without `--verbose`. They say why a node is not ready. */
  readonly showsStartProgress?: boolean;
  /** Without `--final-timeout`, a final read gets the operation timeout, but at least this long. */
  readonly finalReadTimeoutMsMin?: number | undefined;
  /** A warning to print when a suite repeats a failure on the base commit, to see whether the failure is new. */
  readonly baseCommitCaveat?: string;
  /** The command-line flags that do not apply to this kind, each with the reason to show to the user. */
  readonly refusedFlags: Readonly<Record<string, string>>;
}

interface SearchTraits {
  /** Whether each run is as long as a test's, because it needs time for several periods with and without faults. */
  readonly hasLongRuns?: boolean;
  /**
   * Whether the search injects only the faults that `splitbrain test` injects by default, and not every fault that the
   * runtime supports. Most other faults would test an application's database instead of the application.
   */
  readonly usesOnlyDefaultFaults?: boolean;
  /** Whether some runs give clients a longer timeout than the usual operation timeout. */
  readonly allowsLongerClientTimeouts?: boolean;
  /** Whether the search's summary says why it injected no power loss or no disk damage. */
  readonly explainsOmittedDataLossFaults?: boolean;
  /** Whether a run restarts a crashed instance and goes on after a violation, so that it can find further failures. */
  readonly continuesAfterFailure?: boolean;
}

interface SimulatorTraits {
  /** The names of the settings that `--sim` may change, and the error message for any other setting. */
  readonly changeable: { readonly names: readonly string[]; readonly hint: string };
  /** The settings of the simulator (simulator/options.ts) that differ from its defaults. */
  readonly settings: JsonObject;
  /** The default of `--rate`, in operations per second. */
  readonly rate: number;
  /**
   * Whether a `--fail-fast` run ends as soon as a node exits without a fault. The exit is the run's failure, so
   * simulating the remaining nodes until the time limit would only cost CPU time.
   */
  readonly stopsWhenNodeExits?: boolean;
}

export interface Kind extends TargetTraits {
  readonly name: 'program' | 'server' | 'application';
  readonly routing: Routing;
  /** Whether a run tracks the leader although the nodes need not report their roles. */
  readonly followsLeader?: boolean;
  /** Whether each node holds a copy of the data, so that the final reads are repeated at every node. */
  readonly hasReplicas?: boolean;
  /** Whether a violation gets a hint if the recorded requests point to a bug in the client (client-hints.ts). */
  readonly hasClientHints?: boolean;
  /** Whether a pass requires that each operation of the workload has succeeded. */
  readonly needsEachOperation?: boolean;
  /** Generates the fault schedule. Default: `generateSchedule`, in which each fault type has its own interval. */
  readonly generateFaults?: typeof generateSchedule;
  readonly search?: SearchTraits;
  /** Absent for a node program, which runs with the simulator's defaults. */
  readonly simulator?: SimulatorTraits;
}

const PROGRAM: Kind = {
  name: 'program',
  prefersSimulator: true,
  hasInterchangeableNodes: true,
  reportsRoles: true,
  allowsDataLossFaults: true,
  refusedFlags: {},
  routing: {},
};

const EXTERNAL: TargetTraits = {
  isSlowToSimulate: true,
  variesDataWithinRun: true,
  batchesHistory: true,
  showsStartProgress: true,
  // A final read may have to fetch all that the run has written, from a system that has just recovered. A higher value
  // would make a run wait longer for a node that never responds.
  finalReadTimeoutMsMin: 10_000,
  baseCommitCaveat:
    'the external system may have run the current build on the base commit too; set baseSetup to rebuild it',
  refusedFlags: {
    '--memory': 'an external system sets its own limit, with memoryMiB or in its compose file',
  },
};

const EXTERNAL_IN_SIMULATOR: Omit<SimulatorTraits, 'settings'> = {
  changeable: {
    names: ['latencyMs', 'bootMs', 'syncMs', 'loss', 'duplicates', 'splits', 'joins'],
    hint: 'only latency, boot, sync, loss, duplicates, splits and joins apply to an external system',
  },
  // Requests take almost no virtual time, so clients at full speed would cost minutes of CPU time.
  rate: 100,
};

const SERVER: Kind = {
  ...EXTERNAL,
  name: 'server',
  routing: { triesEveryNode: true, returnsHome: true, backsOff: true, takesSides: true },
  followsLeader: true,
  hasReplicas: true,
  hasClientHints: true,
  search: { allowsLongerClientTimeouts: true, explainsOmittedDataLossFaults: true },
  simulator: { ...EXTERNAL_IN_SIMULATOR, settings: {}, stopsWhenNodeExits: true },
};

/**
 * A server that speaks the protocol of Jepsen's Maelstrom. The harness carries its messages, so its clients behave like
 * the clients of a node program.
 */
const MAELSTROM: Kind = {
  ...SERVER,
  variesDataWithinRun: false,
  batchesHistory: false,
  finalReadTimeoutMsMin: undefined,
  routing: {},
  hasReplicas: false,
};

const APPLICATION: Kind = {
  ...EXTERNAL,
  name: 'application',
  routing: { triesEveryNode: true, returnsHome: true, staysWithNode: true },
  needsEachOperation: true,
  generateFaults: generateStretches,
  hasCostlyRuns: true,
  search: { hasLongRuns: true, usesOnlyDefaultFaults: true, continuesAfterFailure: true },
  // An application uses TCP, which drops duplicate packets. A report would list them as faults that had no effect.
  simulator: { ...EXTERNAL_IN_SIMULATOR, settings: { duplicates: 0 } },
};

/**
 * Returns the traits of the target's kind. Without a runtime, only the `TargetTraits` are known: an application differs
 * from a server by having services such as databases, and only the runtime has read those from a Compose file.
 */
export function findKind(target: Pick<Target, 'system'>): TargetTraits;
export function findKind(target: Pick<Target, 'system'>, runtime: Pick<Runtime, 'services'>): Kind;
export function findKind({ system }: Pick<Target, 'system'>, runtime?: Pick<Runtime, 'services'>): Kind {
  if (system === undefined) return PROGRAM;
  if (system.kind === 'maelstrom') return MAELSTROM;
  return runtime?.services === undefined ? SERVER : APPLICATION;
}

export function hasLeader(target: Pick<Target, 'system'>): boolean {
  return findKind(target).reportsRoles === true || hasLeadsFunction(target);
}

/**
 * Whether an external system has a `leads` function, and so is certain to have a leader. False for a node program,
 * whose status may or may not report a role.
 */
export function hasLeadsFunction({ system }: Pick<Target, 'system'>): boolean {
  return listSettings(system).some(({ leads }) => leads);
}

export function assertFlagApplies(target: Target, flag: string, value: unknown): void {
  const { refusedFlags } = findKind(target);
  if (value !== undefined && Object.hasOwn(refusedFlags, flag))
    throw new UsageError(`${flag}: ${refusedFlags[flag]}`);
}
