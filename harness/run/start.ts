/**
 * Starts the cluster of a run, and decides who is to blame if an external system does not start:
 *
 * - The system has a bug that shows at some starts: for example, two instances race in their migrations. The failed
 *   start is recorded in the history, and the checker `startup` fails the run.
 * - The target is wrong, so the system can never start. That is a UsageError.
 * - The machine is busy, or lacks a port or memory. That is a HarnessError.
 * - The simulator cannot run the program. That is a UsageError which recommends real processes.
 *
 * One failure cannot tell these apart, so this file makes further *start attempts* on fresh clusters. The failed
 * cluster stays up meanwhile if it can: a node that was only slow then gets ready, and a port that two instances both
 * want is still taken. Only a *real* start, on processes or containers, can fail because of the machine's load.
 */
import { HarnessError, UsageError } from '../base/errors.ts';
import type { Cluster, ClusterPlan, Runtime } from '../cluster/cluster.ts';
import { NotStarted, startUnlessAborted } from '../cluster/not-started.ts';
import type { Recorder } from '../history/recorder.ts';
import { STARTUP, type StartFailure, describeStartTrouble } from '../history/external/startup.ts';
import type { NodeId } from '../node/program.ts';
import { type DriveOutcome, createEmptyOutcome } from './drive/request.ts';

/** Limits on start attempts. A simulated attempt is cheap, and a real one that never gets ready takes a minute. */
const ATTEMPTS_MAX = { simulated: 8, real: 3, realAfterTimeout: 1 };
/** Errors of the operating system in a program's output. They blame the machine, whatever the start attempts show. */
const MACHINE_ERROR =
  /EADDRINUSE|address already in use|ENOSPC|no space left|E[MN]FILE|too many open files|ENOMEM/i;
/** Reasons for an exit that a busy machine can cause. Exit code 137 is how a container reports SIGKILL. */
const OVERLOAD_EXIT = /time[d ]*out|deadline|SIGKILL|exit code 137|out of memory/i;

export interface StartRequest {
  readonly runtime: Runtime;
  readonly plan: ClusterPlan;
  readonly recorder: Recorder;
  /** Stops the failed cluster. It is called if no second cluster can start while the first is up. */
  readonly takeDown: () => Promise<void>;
  readonly signal?: AbortSignal;
}

/** For each runtime, the sets of nodes (by `nodeSetKey`) that have started in this process, and so can start. */
const startedNodeSets = new WeakMap<Runtime, Set<string>>();

const nodeSetKey = ({ nodes }: ClusterPlan): string => nodes.join();

/**
 * Returns undefined if the cluster is up. If the start has failed because of a bug in the system, the function records
 * the failure and returns the outcome of the run. Rejects with a UsageError if the system never starts, and with a
 * HarnessError if the machine may be to blame.
 */
export async function startCluster(
  cluster: Cluster,
  request: StartRequest,
): Promise<DriveOutcome | undefined> {
  const startedMs = cluster.time.wall();
  const startedNs = cluster.time.now();
  const error = await tryStart(cluster, request);
  if (error === undefined) return undefined;
  const time = cluster.time.now() - startedNs;
  // The faults that the run has injected into the start on purpose.
  const troubles = describeStartTrouble(request.plan.startTrouble);
  const failure = await confirmStartBug(error, request);
  const value = { ...failure, ...(troubles.length > 0 && { troubles }) };
  request.recorder.record({ process: 'nemesis', type: 'info', f: STARTUP, time, value });
  return createEmptyOutcome(startedMs);
}

/** Returns the failure if it is a bug in the system. Throws if the target, the machine or the simulator is to blame. */
async function confirmStartBug(error: NotStarted, request: StartRequest): Promise<StartFailure> {
  const { runtime, plan, takeDown } = request;
  const { failure, isLate: hasTimedOut, isExclusive: blocksOtherClusters } = error.trouble;
  const isReal = runtime.simulates !== true;
  if (blocksOtherClusters) await takeDown();

  // First question: can the system start at all? If it cannot, the target or the simulator is to blame.
  const attemptsBeganMs = performance.now();
  const hasStartedBefore = startedNodeSets.get(runtime)?.has(nodeSetKey(plan)) === true;
  // A real timeout always needs a new attempt, which `isRealHang` compares with the failed start.
  const needsAttempts = !hasStartedBefore || (isReal && hasTimedOut);
  const hasStartedNow = needsAttempts && (await canStartAgain(error, request));
  if (!hasStartedBefore && !hasStartedNow) throw explainNeverStarting(error, runtime);

  // Second question: is the machine to blame for this one failure?
  const blameMachine = (advice: string): HarnessError =>
    new HarnessError(`${error.message}\n  ${advice}`, { cause: error });
  // Without `failure`, what has failed is a database or the target's `setup`, and not the system under test.
  if (failure === undefined || (isReal && MACHINE_ERROR.test(error.message)))
    throw blameMachine('It starts in other runs, so the machine may be the cause; run again.');
  if (!isReal) return failure;
  const isBug = hasTimedOut
    ? await isRealHang(error, { hasStartedNow, tookMs: performance.now() - attemptsBeganMs })
    : await isRealCrash(failure, request);
  if (isBug) return failure;
  throw blameMachine(
    "It starts in other runs, so the machine may be busy; run again, or raise the start's timeouts.",
  );
}

/**
 * Whether a real node that was not ready in time hangs, and is not just slow on a busy machine. It hangs if a second
 * cluster has started beside it, and the node is still not ready after waiting once more for as long as that took.
 */
async function isRealHang(
  { trouble }: NotStarted,
  attempts: { readonly hasStartedNow: boolean; readonly tookMs: number },
): Promise<boolean> {
  // An exclusive cluster was stopped before the attempts, so its node has had no chance to get ready.
  if (!attempts.hasStartedNow || trouble.isExclusive) return false;
  const hasGotReady = await trouble.awaitLonger(attempts.tookMs);
  return !hasGotReady;
}

/** Whether a real node's exit is a bug. An exit that a busy machine can cause must happen in a second start too. */
async function isRealCrash({ exit }: StartFailure, request: StartRequest): Promise<boolean> {
  const { ending = '', message = '' } = exit ?? {};
  if (!OVERLOAD_EXIT.test(`${ending} ${message}`)) return true;
  const secondError = await attemptStart(request);
  return secondError !== undefined;
}

/**
 * Returns the error to report for a system that has failed in every start attempt. A start on real processes would show
 * whether the simulator is the cause. The user must ask for it, because it can change files and reach other servers.
 */
function explainNeverStarting(error: NotStarted, { simulates, isOpaque }: Runtime): Error {
  const { failure, isLate: hasTimedOut } = error.trouble;
  if (simulates !== true || isOpaque === true || failure === undefined || hasTimedOut) return error;
  const advice = 'If the program starts with --runtime process, it dies at its start only in the simulator.';
  return new UsageError(`${error.message}\n  ${advice}`, { cause: error });
}

/**
 * Makes start attempts until one succeeds, and returns whether one did. Odd-numbered attempts start the failed instance
 * without its replicas, so that it has nothing to race with.
 */
async function canStartAgain({ trouble }: NotStarted, request: StartRequest): Promise<boolean> {
  const { alone, isLate: hasTimedOut } = trouble;
  const { runtime, plan } = request;
  // A start in a guest costs no less than a real one.
  const isReal = runtime.simulates !== true || runtime.isOpaque === true;
  const realAttemptsMax = hasTimedOut ? ATTEMPTS_MAX.realAfterTimeout : ATTEMPTS_MAX.real;
  const attemptsMax = isReal ? realAttemptsMax : ATTEMPTS_MAX.simulated;
  if (isReal && hasTimedOut)
    plan.progress('a node is not ready in time; starting a second cluster to see whether it can be');
  for (let attemptNumber = 1; attemptNumber <= attemptsMax; attemptNumber++) {
    const isOdd = attemptNumber % 2 === 1;
    const error = await attemptStart(request, attemptNumber, isOdd ? { alone } : {});
    if (error === undefined) return true;
    // Each further attempt that times out would cost another minute.
    if (isReal && error.trouble.isLate) break;
  }
  return false;
}

/**
 * Starts a fresh cluster and stops it again. Returns the error of the start, or undefined if the start succeeded.
 *
 * @param attemptNumber gives the attempt a seed and an id of its own
 * @param options `alone` names an instance that starts without its replicas
 */
async function attemptStart(
  request: StartRequest,
  attemptNumber = 0,
  options: { readonly alone?: NodeId | undefined } = {},
): Promise<NotStarted | undefined> {
  // `startTrouble` has the faults that the run injects into the start. The attempt leaves them out, because it asks
  // whether the system can start at all.
  const { startTrouble: _startTrouble, ...plan } = request.plan;
  const suffix = `-trial${attemptNumber}`;
  const cluster = request.runtime.create({
    ...plan,
    startAttempt: options,
    runId: plan.runId + suffix,
    seed: plan.seed + suffix,
    // An attempt stores no files.
    directory: '',
    progress: () => undefined,
  });
  try {
    return await tryStart(cluster, request);
  } finally {
    await cluster.stop();
  }
}

/** Starts the cluster. Returns the error if an external system does not start, and throws any other error. */
async function tryStart(
  cluster: Cluster,
  { runtime, plan, signal }: StartRequest,
): Promise<NotStarted | undefined> {
  try {
    await startUnlessAborted(cluster, signal);
  } catch (error) {
    if (error instanceof NotStarted) return error;
    throw error;
  }
  startedNodeSets.getOrInsert(runtime, new Set()).add(nodeSetKey(plan));
  return undefined;
}
