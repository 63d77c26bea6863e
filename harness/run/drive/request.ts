/** The input and the output of `drive` (drive.ts): the request, the observer that shows progress, and the outcome. */
import type { Cluster, Runtime } from '../../cluster/cluster.ts';
import type { FaultFamily } from '../../cluster/fault.ts';
import type { ExchangeSink } from '../../external/exchanges/watch.ts';
import type { Problem } from '../../history/checker.ts';
import type { RunResults, TestPlan } from '../../store/results.ts';
import type { RunFacts } from '../../store/running.ts';
import type { Follower } from '../checks/follow.ts';
import type { NemesisPart } from '../script/nemesis-spec.ts';
import type { GivenFault, ScheduledFault } from '../script/schedule.ts';
import type { ScheduledOperation } from '../operations.ts';
import type { Target } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';

export interface LiveCounts {
  readonly elapsedMs: number;
  /** When the clients' work is expected to end. Waits for recovery and failovers can move it past the time limit. */
  readonly limitMs: number;
  readonly succeeded: number;
  readonly failed: number;
  readonly faults: readonly string[];
}

export interface RunObserver {
  /** Shows a line about what the run does next. A `routine` line stays on screen only with `--verbose`. */
  phase(line: string, kind?: 'routine'): void;
  /** Says that clients work from now until the next call of `phase`. The observer may poll `read` meanwhile. */
  live(read: () => LiveCounts): void;
}

export const SILENT_OBSERVER: RunObserver = { phase: () => undefined, live: () => undefined };

/** The part of a request that is known before the cluster starts. */
export interface RunSetup {
  readonly plan: TestPlan;
  readonly target: Target;
  readonly workload: Workload;
  readonly schedule: readonly ScheduledFault[];
  /** All fault types that the runtime supports. One of them removes a minority in the closing phase. */
  readonly families?: readonly FaultFamily[];
  readonly nemesis: readonly NemesisPart[];
  /** A fixed list of client operations, as in a repro. If undefined, the workload generates the operations. */
  readonly operations?: readonly ScheduledOperation[] | undefined;
  /** Aborts when the user interrupts the test. What was recorded until then is kept. */
  readonly signal: AbortSignal;
  /** Aborts when the run's real time is up. The run is then cut short, and its history so far is checked (cut.ts). */
  readonly timeUp?: AbortSignal | undefined;
  /** Is asked before each step. If it returns false, the steps end, and the run closes as usual. */
  readonly hasTimeForStep?: ((stepsTaken: number) => boolean) | undefined;
  /**
   * Aborts when the main phase must end, in which the clients work under faults. A search on real nodes sets it, so
   * that the healing and the final operations still fit into the search's budget.
   */
  readonly mainPhaseTimeUp?: AbortSignal | undefined;
  readonly observer: RunObserver;
}

export interface DriveRequest extends RunSetup {
  /** Whether the workload's final operations and the audit run. Default: true. */
  readonly final?: boolean;
  readonly runtime: Pick<Runtime, 'abilities' | 'simulates' | 'isOpaque' | 'services'>;
  /** Runs checkers on the growing history. The clients stop when the follower finds a violation. */
  readonly follower?: Follower | undefined;
  readonly exchangeSink?: ExchangeSink | undefined;
  /** Receives parts of the outcome as soon as they are known, so that they can be stored before a crash. */
  readonly onFacts?: (facts: RunFacts) => void;
  /** Called when the main phase has ended, before the healing and the final operations. */
  readonly onMainPhaseEnded?: () => void;
  /** Called after each entry of the history, until the run is cut short. */
  readonly onEntryRecorded?: (() => void) | undefined;
}

/** Everything that a test produces besides its history. */
type StoredFields = 'watched' | 'faults' | 'leaders' | 'repeats' | 'caveats' | 'misreports' | 'stopped';

/** Everything that a run produces besides its history. */
export interface DriveOutcome extends Pick<RunResults, StoredFields> {
  /** Milliseconds since the epoch at the start of the test's clock. */
  readonly startedMs: number;
  /** The injected faults, with their actual times and nodes, as a schedule that can be given to another run. */
  readonly actualSchedule: readonly GivenFault[];
  readonly problems: readonly Problem[];
  /** Sentences for the user, such as which faults could not be injected into this system. */
  readonly notes: readonly string[];
  /** Sentences for the user that are shown only if the run passes. */
  readonly passNotes?: readonly string[];
  /** The faults that could not be injected into this system, each with the reason. */
  readonly lacks?: Cluster['lacks'];
  /** The prefix of this run's keys in an external system. Empty if the keys have no prefix. */
  readonly keyPrefix: string;
}

export function createEmptyOutcome(startedMs: number): DriveOutcome {
  return { startedMs, faults: [], actualSchedule: [], problems: [], notes: [], keyPrefix: '' };
}
