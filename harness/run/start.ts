/**
 * Starts the cluster of a run, and decides what it means if an external system does not start. A start that fails in a
 * system that can start is a finding: its instances may race in their migrations. A system that can never start is a
 * mistake in the target. One run cannot tell the two apart, so trials on fresh clusters do.
 *
 * A real machine can spoil a start too. So the failed cluster stays up during the trials: a node that was only slow
 * gets ready meanwhile, and a port that two instances both want is still taken.
 *
 * The simulator can be at fault too. If a program dies at every simulated start, a real start tells who is to blame.
 */
import { HarnessError, UsageError, messageOf } from '../base/errors.ts';
import { defined } from '../base/json.ts';
import type { Ability } from '../cluster/abilities.ts';
import type { Cluster, ClusterPlan, Runtime } from '../cluster/cluster.ts';
import { NotStarted, startUnlessAborted } from '../cluster/not-started.ts';
import type { Recorder } from '../history/recorder.ts';
import { STARTUP, type StartFailure, describeStartTrouble } from '../history/external/startup.ts';
import { type DriveOutcome, createEmptyOutcome } from './drive/request.ts';

/** The most trials. A simulated one is cheap, and a real one that never gets ready takes a minute. */
const TRIALS = { simulated: 8, real: 3, realAndLate: 1 };
/** Errors of the operating system in a program's output. They blame the machine, whatever the trials show. */
const OF_MACHINE =
  /EADDRINUSE|address already in use|ENOSPC|no space left|E[MN]FILE|too many open files|ENOMEM/i;
/** Exits that a busy machine can cause. They count only if they happen again. */
const OF_LOAD = /time[d ]*out|deadline|SIGKILL|exit code 137|out of memory/i;

export interface StartRequest {
  readonly runtime: Runtime;
  readonly plan: ClusterPlan;
  readonly recorder: Recorder;
  /** Stops the cluster, if the trials cannot run beside it. */
  readonly takeDown: () => Promise<void>;
  readonly signal?: AbortSignal;
}

/** The sets of nodes that have started in this process. They need no trial to show that they can. */
const started = new WeakMap<Runtime, Set<string>>();

/**
 * Returns undefined if the cluster is up. Otherwise it records the failed start, and returns the outcome of the run.
 * Rejects with a UsageError if the system never starts, and with a HarnessError if the machine may be to blame.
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
  const troubles = describeStartTrouble(request.plan.startTrouble);
  const value = { ...(await confirmFailure(error, request)), ...(troubles.length > 0 && { troubles }) };
  request.recorder.record({ process: 'nemesis', type: 'info', f: STARTUP, time, value });
  return createEmptyOutcome(startedMs);
}

async function confirmFailure(error: NotStarted, request: StartRequest): Promise<StartFailure> {
  const { runtime, plan, takeDown } = request;
  const { failure, isLate, awaitLonger, isExclusive } = error.trouble;
  const isReal = runtime.simulates !== true;
  if (isExclusive) await takeDown();
  const begun = performance.now();
  const hasStartedBefore = started.get(runtime)?.has(plan.nodes.join()) === true;
  // Only a start under the present load shows that a late node has had enough time.
  const needsTrial = !hasStartedBefore || (isReal && isLate);
  const hasStartedNow = needsTrial && (await findStart(error, request));
  if (!hasStartedBefore && !hasStartedNow) throw await compareWithRealStart(error, request);

  const notCounted = (why: string): HarnessError =>
    new HarnessError(`${error.message}\n  ${why}`, { cause: error });
  if (failure === undefined || (isReal && OF_MACHINE.test(error.message)))
    throw notCounted('It starts in other runs, so the machine may be the cause; run again.');
  if (!isReal) return failure;
  const { ending = '', message = '' } = failure.exit ?? {};
  const mayBeLoad = isLate
    ? !hasStartedNow || isExclusive || (await awaitLonger(performance.now() - begun))
    : OF_LOAD.test(`${ending} ${message}`) && (await runTrial({}, 0, request)) === undefined;
  if (mayBeLoad)
    throw notCounted(
      "It starts in other runs, so the machine may be busy; run again, or raise the start's timeouts.",
    );
  return failure;
}

/** Returns the error to report for a system that no trial has started. */
async function compareWithRealStart(error: NotStarted, request: StartRequest): Promise<Error> {
  const { runtime, plan, signal } = request;
  const { failure, isLate } = error.trouble;
  // A program that never gets ready would take a minute of real time to show that again.
  if (runtime.createReal === undefined || failure === undefined || isLate) return error;
  plan.progress(`${failure.node} dies at its start in the simulator; trying a start on real processes`);
  try {
    const real = await runtime.createReal();
    await real.prepare?.({ progress: plan.progress, ...defined({ signal }) });
    // The start needs nothing that only faults need, such as root.
    const realPlan = { ...plan, abilities: new Set<Ability>() };
    if ((await runTrial({}, 0, { ...request, runtime: real, plan: realPlan })) !== undefined) return error;
  } catch (obstacle) {
    if (signal?.aborted === true) throw obstacle;
    return new UsageError(
      `${error.message}\n  The simulator may be the cause, but a real start could not be tried: ${messageOf(obstacle)}`,
      { cause: error },
    );
  }
  return new UsageError(
    '--runtime sim: the system starts on real processes, and dies at its start only in the simulator; ' +
      `use --runtime process. In the simulator, ${error.message}`,
    { cause: error },
  );
}

/** Whether a trial starts. Every other trial starts the failed instance alone. */
async function findStart({ trouble }: NotStarted, request: StartRequest): Promise<boolean> {
  const { alone, isLate } = trouble;
  const { runtime, plan } = request;
  const isReal = runtime.simulates !== true;
  const realCount = isLate ? TRIALS.realAndLate : TRIALS.real;
  const count = isReal ? realCount : TRIALS.simulated;
  if (isReal && isLate)
    plan.progress('a node is not ready in time; starting a second cluster to see whether it can be');
  for (let number = 1; number <= count; number++) {
    const error = await runTrial(number % 2 === 1 ? { alone } : {}, number, request);
    if (error === undefined) return true;
    if (isReal && error.trouble.isLate) break;
  }
  return false;
}

async function runTrial(
  trial: NonNullable<ClusterPlan['trial']>,
  number: number,
  request: StartRequest,
): Promise<NotStarted | undefined> {
  // A system that starts only when it is left alone has a bug, and its target has none.
  const { startTrouble: _trouble, ...plan } = request.plan;
  const cluster = request.runtime.create({
    ...plan,
    trial,
    runId: `${plan.runId}-trial${number}`,
    seed: `${plan.seed}-trial${number}`,
    directory: '',
    progress: () => undefined,
  });
  try {
    return await tryStart(cluster, request);
  } finally {
    await cluster.stop();
  }
}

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
  started.set(runtime, (started.get(runtime) ?? new Set<string>()).add(plan.nodes.join()));
  return undefined;
}
