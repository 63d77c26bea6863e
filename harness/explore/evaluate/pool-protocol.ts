/**
 * The messages between the pool of simulators (pool-process.ts) and one of its worker processes (pool-worker.ts). A
 * process gets `load` first, and then one scenario at a time. So a response always belongs to the last request.
 */
import type { Scenario } from '../../run/repro/scenario.ts';
import type { TestbedModules } from '../../run/testbed.ts';
import type { EvaluateOptions, Outcome } from './evaluate.ts';

export type WorkerRequest = LoadRequest | EvaluateRequest;

export interface LoadRequest {
  readonly kind: 'load';
  /** The modules of the target, the faults and the checkers. */
  readonly modules: TestbedModules;
  /** Whether V8 counts the code that runs. */
  readonly coverage: boolean;
}

export interface EvaluateRequest {
  readonly kind: 'evaluate';
  readonly modules: TestbedModules;
  readonly scenario: Scenario;
  readonly options: EvaluateOptions;
  /** The directory with an application's migrated databases, so that the process need not migrate again. */
  readonly migrated: string | undefined;
}

export type WorkerResponse =
  /** The process is ready. If the target could not be loaded, the first scenario gets that error. */
  | { readonly kind: 'loaded' }
  | { readonly kind: 'outcome'; readonly outcome: Outcome }
  /** The simulated time of a server or an application has advanced, so its run does not hang. */
  | { readonly kind: 'advanced'; readonly simulatedMs: number }
  /** The run is over, and its checks begin. */
  | { readonly kind: 'checking' }
  /** The user's code is ending the process. */
  | { readonly kind: 'exited'; readonly why: string }
  /** A node never yields, and the process is about to end. */
  | { readonly kind: 'run-away'; readonly summary: string }
  /** The scenario cannot be run, or the harness failed. The process goes on. */
  | { readonly kind: 'error'; readonly error: 'usage' | 'harness'; readonly message: string };
