/** What drive.ts is given, what it tells while it works, and what it returns. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Cluster, Runtime } from '../../cluster/cluster.ts';
import type { ExchangeSink } from '../../external/exchanges/watch.ts';
import type { Misreport, Problem } from '../../history/checker.ts';
import type { EarlyStop, FaultRecord, RunResults } from '../../store/results.ts';
import type { RunFacts } from '../../store/running.ts';
import type { Follower } from '../checks/follow.ts';
import type { NemesisPart } from '../faults/nemesis-spec.ts';
import type { GivenFault } from '../faults/schedule.ts';
import { findWorkload, requireTarget } from '../target/load-target.ts';
import type { ScheduledOperation } from '../operations.ts';
import type { ProgressRequest } from '../phases/progress.ts';

export interface LiveCounts {
  readonly elapsedMs: number;
  readonly limitMs: number;
  /** Operations that ended `ok`, and those that did not. */
  readonly succeeded: number;
  readonly failed: number;
  /** Descriptions of the active faults. */
  readonly faults: readonly string[];
}

export interface RunObserver {
  /** One line for people about the step that begins now. A routine step stays on screen only with `--verbose`. */
  phase(line: string, kind?: 'routine'): void;
  /** Clients are at work from now until the next phase. */
  live(read: () => LiveCounts): void;
}

export const SILENT: RunObserver = { phase: () => undefined, live: () => undefined };

export interface RunSetup extends ProgressRequest {
  /** The fault families of the schedule. */
  readonly nemesis: readonly NemesisPart[];
  /** Exactly these client operations, in place of what the workload would generate. */
  readonly operations?: readonly ScheduledOperation[] | undefined;
  /** Ends the test early; what was recorded is kept. */
  readonly signal: AbortSignal;
  /** Aborts when the run's real time is up. The run is then cut short, and checked as far as it came (cut.ts). */
  readonly timeUp?: AbortSignal | undefined;
  /** Aborts when the clients' work on real nodes must end, so that the rest of the run fits a budget. */
  readonly workUp?: AbortSignal | undefined;
  readonly observer: RunObserver;
}

export interface DriveRequest extends RunSetup {
  /** Whether the workload's final operations follow; they do unless this is false. */
  readonly final?: boolean;
  readonly runtime: Pick<Runtime, 'abilities' | 'simulates' | 'services'>;
  /** Sees each entry, and ends the clients' work when it finds a violation. */
  readonly follower?: Follower | undefined;
  /** Stores what the clients of an external system send and receive. */
  readonly exchangeSink?: ExchangeSink | undefined;
  /** Receives parts of the outcome as soon as they are known, in case the test is killed. */
  readonly note?: (facts: RunFacts) => void;
  /** Called when the clients' work has ended, before healing and the final operations. */
  readonly worked?: () => void;
  /** Called after each entry of the history, until the run is cut short. */
  readonly recorded?: (() => void) | undefined;
}

/** Everything that a test produces besides its history. */
export interface DriveOutcome {
  /** Milliseconds since the epoch at the start of the test's clock. */
  readonly startedMs: number;
  /** The names of the target's `invariants`. Present only if they were tested. */
  readonly watched?: readonly string[];
  readonly faults: readonly FaultRecord[];
  readonly leaders?: RunResults['leaders'];
  /** The same faults as a schedule that can be given to another run. */
  readonly happened: readonly GivenFault[];
  readonly problems: readonly Problem[];
  readonly notes: readonly string[];
  /** Notes that matter only if the run passes. */
  readonly passNotes?: readonly string[];
  readonly misreports?: readonly Misreport[];
  readonly lacks?: Cluster['lacks'];
  readonly keyPrefix: string;
  /** Present if a violation ended it early. */
  readonly stopped?: EarlyStop;
}

/** The outcome of a run whose clients never began. */
export function createEmptyOutcome(startedMs: number): DriveOutcome {
  return { startedMs, faults: [], happened: [], problems: [], notes: [], keyPrefix: '' };
}

/** The request as the code inside `Cluster.enter` needs it: with the run's own copy of the target. */
export function moveToHost(request: DriveRequest, { target: copy }: Cluster): DriveRequest {
  if (copy !== undefined) requireTarget(copy, request.plan.target);
  const target = copy ?? request.target;
  // Progress lines need real timers.
  const { observer } = request;
  const phase = AsyncLocalStorage.bind(observer.phase.bind(observer));
  const live = AsyncLocalStorage.bind(observer.live.bind(observer));
  return {
    ...request,
    target,
    workload: findWorkload(target, request.workload.name),
    observer: { phase, live },
  };
}
