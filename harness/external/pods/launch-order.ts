/**
 * Starts the programs of all pods, each as soon as the pods that it comes `after` allow it, and waits until they have
 * settled.
 *
 * While a pod waits, the harness runs the health check itself. The engine's first check often comes only after 30 s.
 */
import { allOrAbort } from '../../base/settle.ts';
import { UsageError } from '../../base/errors.ts';
import type { NodeId } from '../../node/program.ts';
import { sleep } from '../../base/time.ts';
import type { Site } from '../deployment.ts';
import type { Pod } from './pod.ts';

const POLL_MS = 200;
const PROGRESS_MS = 2000;
/** Longest wait for jobs and restarts. Some jobs idle for ever after their work. */
const SETTLE_MS = 20_000;
/** A program that was restarted has settled when it has run for this long. */
const STEADY_MS = 2000;

export interface LaunchOptions extends Pick<Site, 'launch' | 'explain'> {
  /** Time for a pod to become healthy or to complete, from its own start. */
  readonly timeoutMs: number;
  readonly progress: (line: string) => void;
  readonly stopped: AbortSignal;
}

/** Each function says why a pod has not reached the stage yet, and rejects if the pod never will. */
const OBSTACLES = { healthy: whyUnhealthy, completed: whyIncomplete };
type Stage = 'started' | keyof typeof OBSTACLES;

/** The `after` dependencies of the pods must not form a cycle. */
export function launchInOrder(
  ids: readonly NodeId[],
  findPod: (id: NodeId) => Pod,
  options: LaunchOptions,
): Promise<void> {
  const stages = new Map<string, Promise<void>>();
  function reach(id: NodeId, stage: Stage, signal: AbortSignal): Promise<void> {
    return stages.getOrInsertComputed(`${id} ${stage}`, () => advance(findPod(id), stage, signal));
  }
  async function advance(pod: Pod, stage: Stage, signal: AbortSignal): Promise<void> {
    const { id, after = {} } = pod.plan.spec;
    // To start, a pod waits for its dependencies. To become healthy or complete, it must have started.
    const needs = Object.entries(stage === 'started' ? after : { [id]: 'started' as const });
    await Promise.all(needs.map(([other, needed]) => reach(other, needed, signal)));
    signal.throwIfAborted();
    if (stage === 'started') await options.launch(id, () => pod.launch());
    else await awaitStage(pod, stage, { ...options, stopped: signal });
  }
  return allOrAbort(ids, options.stopped, (id, signal) => reach(id, 'started', signal));
}

/**
 * Waits until the jobs have ended, and until programs that were restarting for lack of a dependency stay up. Faults
 * would make the jobs fail, and a late restart would count as a crash. Returns a note for each job that still runs.
 * Rejects if a program has failed for good, because an exit before the test would not otherwise fail the run.
 */
export async function settle(pods: readonly Pod[], options: LaunchOptions): Promise<string[]> {
  const { timeoutMs, progress, stopped } = options;
  const deadline = performance.now() + Math.min(timeoutMs, SETTLE_MS);
  const jobs = pods.filter(({ plan }) => plan.spec.isJob === true);
  const listIds = (chosen: readonly Pod[]): NodeId[] => chosen.map(({ plan }) => plan.spec.id);
  for (let isFirst = true; ; isFirst = false) {
    const states = await Promise.all(jobs.map(({ program }) => program.state()));
    for (const pod of pods) assertNoFinalCrash(pod, options);
    const now = performance.now();
    const running = listIds(jobs.filter((_, index) => states[index] !== 'down'));
    const restarting = listIds(
      pods.filter(({ program }) => program.crash !== undefined && now - program.crash.atMs < STEADY_MS),
    );
    const awaited = [...new Set([...running, ...restarting])];
    if (awaited.length === 0 || now > deadline) return running.map(describeRunningJob);
    if (isFirst) progress(`waiting for ${awaited.join(' ')} to finish (one-time jobs) or to stop restarting`);
    await sleep(POLL_MS, stopped);
    stopped.throwIfAborted();
  }
}

function assertNoFinalCrash({ plan, program: { crash } }: Pod, { explain }: LaunchOptions): void {
  const { spec, log } = plan;
  if (crash === undefined || crash.comesBack) return;
  const message = `${spec.id} exited (${crash.ending}) before the test began. ${log.lastWords()}`;
  throw explain({ node: spec.id, isLate: false, message });
}

function describeRunningJob(job: NodeId): string {
  return (
    `${job} looks like a one-time job, so no fault was injected into it, but it was still running when the test ` +
    'began. If it is a server, list it in system.strike.'
  );
}

async function awaitStage(pod: Pod, stage: keyof typeof OBSTACLES, options: LaunchOptions): Promise<void> {
  const { timeoutMs, progress, stopped } = options;
  const { spec, log } = pod.plan;
  const startMs = performance.now();
  let nextProgressMs = PROGRESS_MS;
  for (;;) {
    await sleep(POLL_MS, stopped);
    stopped.throwIfAborted();
    const obstacle = await OBSTACLES[stage](pod, options);
    if (obstacle === undefined) return;
    const waitedMs = performance.now() - startMs;
    if (waitedMs > timeoutMs) {
      const limit = `${timeoutMs / 1000} s (readyTimeoutMs)`;
      const message = `${spec.id} was not ${stage} within ${limit}: ${obstacle}. ${log.lastWords()}`;
      throw options.explain({ node: spec.id, isLate: true, message });
    }
    if (waitedMs < nextProgressMs) continue;
    nextProgressMs = 2 * waitedMs;
    progress(`waiting for ${spec.id} to be ${stage}: ${obstacle}`);
  }
}

async function whyIncomplete(pod: Pod, options: LaunchOptions): Promise<string | undefined> {
  if ((await pod.program.state()) !== 'down') return 'it is still running';
  if ((await pod.program.container.inspect()).ExitCode !== 0) throw await explainExit(pod, options);
  return undefined;
}

async function whyUnhealthy(pod: Pod, options: LaunchOptions): Promise<string | undefined> {
  const { id } = pod.plan.spec;
  const command = await pod.findHealthcheck();
  if (command === undefined)
    throw new UsageError(
      `another service waits for ${id} to be healthy, but ${id} has no health check; give it a \`healthcheck\``,
    );
  if ((await pod.program.state()) === 'down') throw await explainExit(pod, options);
  return pod.check(command);
}

async function explainExit({ plan, program }: Pod, { explain }: LaunchOptions): Promise<Error> {
  const { spec, log } = plan;
  const ending = await program.ending();
  const message = `${spec.id} exited (${ending}) while another service waited for it. ${log.lastWords()}`;
  return explain({ node: spec.id, isLate: false, message });
}
