/** The contract of an evaluator. An `Outcome` is a summary that is small enough to send between processes. */
import type { Validity } from '../../history/checker.ts';
import { fatalName } from '../../history/failure-name.ts';
import type { OutcomeCounts } from '../../history/operation.ts';
import type { Kind } from '../../run/kind.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { TestbedModules } from '../../run/testbed.ts';
import type { WriteRunOptions } from '../../run/write-run.ts';
import type { EventInContext } from '../../store/diagnosis.ts';
import type { CheckResult, Failure, Shown, Symptoms } from '../../store/results.ts';
import type { CoverageSubject } from '../coverage/program.ts';
import type { AssertionsReached } from '../coverage/tally.ts';
import type { MeasurementResult } from '../measurement.ts';
import type { FuturePlan } from './future.ts';
import type { SimulatedRun } from './simulate.ts';
import type { Witnessed } from './witness.ts';
import type { Setup } from '../../cluster/cluster.ts';

export type { Failure };

export interface Outcome {
  readonly valid: Validity;
  /** The check that fails the run, or the way in which the run ended its process. Absent if nothing failed. */
  readonly failure?: Failure;
  /** The names of all problems that fail the run. Absent if no check failed, as when the run killed its process. */
  readonly symptoms?: Symptoms;
  readonly isKnown?: boolean;
  /** The names of the checkers whose verdict is a failure or unknown. Absent if there are none. */
  readonly notPassed?: readonly string[];
  /** The requirements of the plan that the run has met. Absent if the run was not checked. */
  readonly shown?: Shown;
  readonly notes?: readonly string[];
  /** The abilities of the runtime, such as disk faults, that turned out to have no effect on this system. */
  readonly lacks?: SimulatedRun['lacks'];
  /** The claims that held or were violated. Absent if the verdict is unknown. */
  readonly tested?: readonly string[];
  readonly asserted?: AssertionsReached;

  /** Why the verdict is unknown. */
  readonly unknown?: string;
  /** Whether the verdict is unknown only because no operation succeeded, or no claim or fault was tested. */
  readonly thin?: boolean;
  /** Whether the verdict is unknown because the client reported outcomes that its recorded requests contradict. */
  readonly hasClientBug?: boolean;
  /** Whether the verdict is unknown because the harness could not perform the run as planned. */
  readonly harnessFailed?: boolean;
  /** Whether `EvaluateOptions.realLimitMs` ended the run early. The verdict is then a failure or unknown. */
  readonly wasCutShort?: boolean;
  /** For a simulated run that was cut short and failed: a scenario that stops soon after the same failure. */
  readonly cut?: Scenario;

  /** The number of client operations, including the final operations that follow the faults. */
  readonly operations: number;
  readonly counts?: Readonly<Record<string, OutcomeCounts>>;
  /** A description of each fault, such as `n2 killed`. */
  readonly faults: readonly string[];
  /** The family of each entry of `faults`. Absent if the run did not finish. */
  readonly families?: readonly string[];
  /** Whether the progress phase or the recovery audit took nodes away. `faults` does not list such a removal. */
  readonly hasRemoval?: boolean;
  /** The families of the faults that a probe confirmed. */
  readonly confirmed?: readonly string[];
  /** The kinds of the faults that a probe confirmed, each as `family:kind`. */
  readonly faultKinds?: readonly string[];
  /** For a real run, by the name of a failure: the `faultKinds` that had begun when that failure first showed. */
  readonly faultsBefore?: Readonly<Record<string, readonly string[]>>;
  readonly leaderChanges?: number | undefined;
  /** The length of the run on the cluster's clock, which is real time on a real cluster. */
  readonly simulatedMs: number;
  /** Equal simulated runs have equal checksums. Empty for a real run, and if the process died. */
  readonly checksum: string;
  readonly directory?: string;

  // The remaining fields are filled only if `EvaluateOptions` asks for them.
  /** A hash for each behaviour that the run has shown (behaviours.ts). Empty unless requested. */
  readonly features: readonly number[];
  /** The scenario with a list of the operations that the workload generated. */
  readonly recorded?: Scenario;
  /** Like `recorded`, but the list also includes the final operations. */
  readonly unrolled?: Scenario;
  readonly availability?: MeasurementResult;
  readonly evidence?: Evidence;
  readonly messageTypes?: readonly string[];
  /** A description of the failure for a report (witness.ts). */
  readonly witnessed?: Witnessed | undefined;
  /** A description of one event for a report (witness-event.ts). */
  readonly sighting?: EventInContext | undefined;
  /** The code that has run, with one bit for each point of the program, in base64. */
  readonly covered?: string;
}

export const NO_MEASUREMENTS = {
  operations: 0,
  faults: [],
  simulatedMs: 0,
  checksum: '',
  features: [],
} as const;

/** The names of a run's failures. A run that crashed or hung its process has no symptoms, only a summary. */
export function listFailureNames({ failure, symptoms }: Outcome): readonly string[] {
  return symptoms?.names ?? (failure ? [fatalName(failure.kind, failure.summary)] : []);
}

export interface Evidence
  extends Pick<SimulatedRun, 'history' | 'startedMs'>, Pick<CheckResult, 'checker' | 'problems'> {
  readonly kind: Kind['name'];
  /** The violation at which the run has stopped early. */
  readonly stopped?: SimulatedRun['stopped'];
}

export interface EvaluateOptions {
  // Each of these flags asks for the field of `Outcome` that has the same name.
  readonly features?: boolean;
  readonly recorded?: boolean;
  readonly unrolled?: boolean;
  readonly availability?: boolean;
  /** A run has only one observer, so this flag finds no types if `features` is on. */
  readonly messageTypes?: boolean;

  /** The name of a checker. Returns that checker's `evidence` if its failure decides the run. */
  readonly evidence?: string | undefined;
  /** `true` asks for `witnessed`, and the number of an event for its `sighting`. The flags above are then ignored. */
  readonly witness?: true | number;
  readonly future?: FuturePlan;
  readonly verifyDeterminism?: boolean;
  /** Rejects with a HarnessError if the run with this seed does not fail, although the runtime has this setup. */
  readonly mustFail?: { readonly seed: string; readonly setup: Setup };
  /** The time limit for each checker. Default: `CHECKER_LIMIT_MS`. */
  readonly checkMs?: number;
  /** The real time that the run and its checks may take. A run that takes longer is cut short, and cannot pass. */
  readonly realLimitMs?: number;
  /** Whether a run in steps may take fewer of them, in order to end within `realLimitMs`. */
  readonly mayEndEarly?: boolean;
  /** Only for a pool: the modules of this scenario's target, if the pool was started for another target. */
  readonly modules?: TestbedModules;
  /** Only for a pool with `coverage`: asks for `covered`, for this program. */
  readonly counted?: CoverageSubject;
  /** Only for a pool: writes the run into a directory, so that the history survives the death of the process. */
  readonly written?: Pick<WriteRunOptions, 'store' | 'run' | 'command' | 'checkLimitMs'>;
}

export interface Evaluator {
  readonly width: number;
  /** Rejects with a UsageError if the scenario cannot be run, and with a HarnessError if the harness fails. */
  evaluate(scenario: Scenario, options?: EvaluateOptions): Promise<Outcome>;
  /** A status line about the oldest run in progress. Undefined unless that run is slow. */
  describeSlowRun?(): string | undefined;
  /** How long the evaluations so far were held up because the machine had no free CPU core. */
  waitedMs?(): number;
  /** Releases everything that was started. Safe to call twice. */
  close(): Promise<void>;
}

export const CHECKER_LIMIT_MS = 10_000;
