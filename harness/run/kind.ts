/**
 * The three kinds of system, and what differs between them:
 *
 * - a *node program* is written against `NodeContext`, and splitbrain bundles and runs it;
 * - a *server* knows nothing of splitbrain, and its nodes hold the data;
 * - an *application* knows nothing of splitbrain either, and its instances keep their data in databases.
 *
 * Other files ask for the trait that they need, and not for the kind. So a change to one kind is a change to this
 * file. Where the code itself differs, as between searches, a table by `Kind.name` picks it.
 */
import { UsageError } from '../base/errors.ts';
import type { JsonObject } from '../base/json.ts';
import type { Routing } from '../client/worker.ts';
import type { Runtime } from '../cluster/cluster.ts';
import { listSettings } from '../external/operator.ts';
import type { generateSchedule } from './faults/schedule.ts';
import { generateStretches } from './faults/stretches.ts';
import type { Target } from './target/target.ts';

/** The traits that a target tells without its runtime. An absent flag is false. */
interface TargetTraits {
  /** Whether searches and replays use the simulator unless the user names a runtime, even to repeat a real run. */
  readonly prefersSimulator?: boolean;
  /** Whether even the smallest simulated run starts whole programs, and so costs any multiple of its virtual time. */
  readonly isCostly?: boolean;
  /** Whether any node can stand for any other, so that shrinking may remove nodes and aim faults elsewhere. */
  readonly hasAlikeNodes?: boolean;
  /** Whether the nodes say who leads without a `leads` function. */
  readonly reportsRoles?: boolean;
  /** Whether a search may damage disks and cut the power although no claim asks for that. */
  readonly mayLoseData?: boolean;
  /** Whether the workload varies its data within one run, because there are few runs. */
  readonly variesData?: boolean;
  /** Whether a real run writes the entries of many clients at once, to keep up with a fast system. */
  readonly batchesHistory?: boolean;
  /** Whether the runtime's progress lines hold warnings, and why a node is not ready. */
  readonly warnsAtStart?: boolean;
  /** The least default timeout of a final operation, which may read all that the test has written. */
  readonly finalTimeoutMs?: number | undefined;
  /** Why a run on the base commit may not have run that commit's code. */
  readonly baseDoubt?: string;
  /** The flags that do not apply, each with the reason. */
  readonly refuses: Readonly<Record<string, string>>;
}

export interface Kind extends TargetTraits {
  readonly name: 'program' | 'server' | 'application';
  readonly routing: Routing;
  /** Whether new runs get `followsLeader`. */
  readonly followsLeader?: boolean;
  /** Whether the final reads are repeated at every node. */
  readonly hasReplicas?: boolean;
  /** Whether each client function is one request, so that its exchanges can show a bug in it. */
  readonly hasClientHints?: boolean;
  /** Whether a pass needs each operation of the workload to have been tested. */
  readonly needsEachOperation?: boolean;
  /** Replaces the schedule in which each family has its own interval. */
  readonly generateFaults?: typeof generateSchedule;
  readonly search?: {
    /** Whether a run is as long as that of a test, because it has several stretches of faults. */
    readonly hasLongRuns?: boolean;
    /** Whether it has only the faults of a test. Most others test the database, and not the application. */
    readonly hasDefaultFaults?: boolean;
    /** Whether some clients may wait longer than the operation timeout. */
    readonly allowsPatience?: boolean;
    /** Whether its summary says why it had no power loss or no damaged disks. */
    readonly explainsDataLoss?: boolean;
    /** Whether its runs can go on after a crash or a violation, when a search goes past failures. */
    readonly keepsGoing?: boolean;
  };
  readonly simulator?: {
    /** The settings that `--sim` may change, and the message for others. */
    readonly changeable: { readonly names: readonly string[]; readonly hint: string };
    readonly settings: JsonObject;
    /** The default of `--rate`. */
    readonly rate: number;
    /** Whether a run that fails fast ends when a node exits. The rest would cost more than all before it. */
    readonly stopsAtExit?: boolean;
  };
}

const PROGRAM: Kind = {
  name: 'program',
  prefersSimulator: true,
  hasAlikeNodes: true,
  reportsRoles: true,
  mayLoseData: true,
  refuses: {},
  routing: {},
};

const EXTERNAL: TargetTraits = {
  isCostly: true,
  variesData: true,
  batchesHistory: true,
  warnsAtStart: true,
  finalTimeoutMs: 10_000,
  baseDoubt:
    'the external system may have run the current build on the base commit too; set baseSetup to rebuild it',
  refuses: {
    '--memory': 'an external system sets its own limit, with memoryMiB or in its compose file',
  },
};

const SIMULATED: NonNullable<Kind['simulator']> = {
  changeable: {
    names: ['latencyMs', 'bootMs', 'syncMs', 'loss', 'duplicates', 'splits', 'joins'],
    hint: 'only latency, boot, sync, loss, duplicates, splits and joins apply to an external system',
  },
  settings: { rules: 'linux' },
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
  search: { allowsPatience: true, explainsDataLoss: true },
  simulator: { ...SIMULATED, settings: { ...SIMULATED.settings, http: 'direct' }, stopsAtExit: true },
};

/** A server whose messages the harness carries. Its clients behave like those of a node program. */
const MAELSTROM: Kind = {
  ...SERVER,
  variesData: false,
  batchesHistory: false,
  finalTimeoutMs: undefined,
  routing: {},
  hasReplicas: false,
};

const APPLICATION: Kind = {
  ...EXTERNAL,
  name: 'application',
  routing: { triesEveryNode: true, returnsHome: true, staysWithNode: true },
  needsEachOperation: true,
  generateFaults: generateStretches,
  search: { hasLongRuns: true, hasDefaultFaults: true, keepsGoing: true },
  // TCP hides duplicates, so no report may count them among the faults of a run.
  simulator: { ...SIMULATED, settings: { ...SIMULATED.settings, duplicates: 0 } },
};

/** Only the runtime tells a server from an application, because it has read the roles from any compose file. */
export function findKind(target: Pick<Target, 'system'>): TargetTraits;
export function findKind(target: Pick<Target, 'system'>, runtime: Pick<Runtime, 'services'>): Kind;
export function findKind({ system }: Pick<Target, 'system'>, runtime?: Pick<Runtime, 'services'>): Kind {
  if (system === undefined) return PROGRAM;
  if (system.kind === 'maelstrom') return MAELSTROM;
  return runtime?.services === undefined ? SERVER : APPLICATION;
}

export function hasLeader(target: Pick<Target, 'system'>): boolean {
  return findKind(target).reportsRoles === true || namesLeader(target);
}

/** Whether the target has a `leads` function. The status of a node program may or may not have a role. */
export function namesLeader({ system }: Pick<Target, 'system'>): boolean {
  return listSettings(system).some(({ leads }) => leads);
}

/** Throws a UsageError if the flag has a value, and does not apply to this kind of target. */
export function assertFlagApplies(target: Target, flag: string, value: unknown): void {
  const { refuses } = findKind(target);
  if (value !== undefined && Object.hasOwn(refuses, flag)) throw new UsageError(`${flag}: ${refuses[flag]}`);
}
