/**
 * Starts the programs of all pods, each as soon as the pods that it comes `after` allow it.
 *
 * The harness runs health checks itself, and only while a pod waits. The engine's usual interval is 30 s, and a short
 * one would cost processor time during the whole test.
 */
import { execIn } from '../../cluster/docker/exec.ts';
import { allOrAbort } from '../../cluster/settle.ts';
import { HarnessError, UsageError, messageOf } from '../../errors.ts';
import type { NodeId } from '../../node/program.ts';
import { sleep } from '../../time.ts';
import type { Pod } from './pod.ts';

const POLL_MS = 200;
const PROGRESS_MS = 2000;

export interface LaunchOptions {
  /** Time for a pod to become healthy or to complete, from its own start. */
  readonly timeoutMs: number;
  readonly progress: (line: string) => void;
  readonly stopped: AbortSignal;
}

/** For each stage after the start: why the pod has not reached it yet. Rejects if the pod never will. */
const OBSTACLES = { healthy: whyUnhealthy, completed: whyIncomplete };
type Stage = 'started' | keyof typeof OBSTACLES;

/** The pods must not wait for each other in a circle. */
export function launchInOrder(
  ids: readonly NodeId[],
  podOf: (id: NodeId) => Pod,
  options: LaunchOptions,
): Promise<void> {
  const begun = new Map<string, Promise<void>>();
  function reach(id: NodeId, stage: Stage, signal: AbortSignal): Promise<void> {
    const work = begun.get(`${id} ${stage}`) ?? advance(podOf(id), stage, signal);
    begun.set(`${id} ${stage}`, work);
    return work;
  }
  async function advance(pod: Pod, stage: Stage, signal: AbortSignal): Promise<void> {
    const { id, after = {} } = pod.plan.spec;
    const needs = Object.entries(stage === 'started' ? after : { [id]: 'started' as const });
    await Promise.all(needs.map(([other, needed]) => reach(other, needed, signal)));
    signal.throwIfAborted();
    await (stage === 'started' ? pod.launch() : awaitStage(pod, stage, { ...options, stopped: signal }));
  }
  return allOrAbort(ids, options.stopped, (id, signal) => reach(id, 'started', signal));
}

async function awaitStage(pod: Pod, stage: keyof typeof OBSTACLES, options: LaunchOptions): Promise<void> {
  const { timeoutMs, progress, stopped } = options;
  const { spec, log } = pod.plan;
  const begun = performance.now();
  let tellAt = PROGRESS_MS;
  for (;;) {
    await sleep(POLL_MS, stopped);
    stopped.throwIfAborted();
    const obstacle = await OBSTACLES[stage](pod);
    if (obstacle === undefined) return;
    const waitedMs = performance.now() - begun;
    if (waitedMs > timeoutMs) {
      const limit = `${timeoutMs / 1000} s (readyTimeoutMs)`;
      throw new HarnessError(`${spec.id} was not ${stage} within ${limit}: ${obstacle}. ${log.lastWords()}`);
    }
    if (waitedMs < tellAt) continue;
    tellAt = 2 * waitedMs;
    progress(`waiting for ${spec.id} to be ${stage}: ${obstacle}`);
  }
}

async function whyIncomplete(pod: Pod): Promise<string | undefined> {
  if ((await pod.program.state()) !== 'down') return 'it still runs';
  if ((await pod.program.container.inspect()).ExitCode !== 0) throw await endOf(pod);
  return undefined;
}

async function whyUnhealthy(pod: Pod): Promise<string | undefined> {
  const command = await healthcheckOf(pod);
  if ((await pod.program.state()) === 'down') throw await endOf(pod);
  try {
    const { exitCode, output } = await execIn(pod.plan.footing.engine, pod.program.container.id, command);
    if (exitCode === 0) return undefined;
    const words = output.trim().slice(-200);
    return `its health check ended with exit code ${exitCode}${words === '' ? '' : ` (${words})`}`;
  } catch (error) {
    return messageOf(error);
  }
}

async function healthcheckOf({ plan: { footing, image, inside, spec } }: Pod): Promise<readonly string[]> {
  const { Config } = await footing.engine.ask(`inspect image ${image}`, (docker) =>
    docker.getImage(image).inspect(),
  );
  const { Healthcheck, Shell = ['/bin/sh', '-c'] } = Config as {
    Healthcheck?: { Test?: string[] };
    Shell?: string[];
  };
  const [form, ...words] = inside.healthcheck ?? Healthcheck?.Test ?? [];
  if (form === 'CMD') return words;
  if (form === 'CMD-SHELL') return [...Shell, ...words];
  throw new UsageError(
    `another service waits for ${spec.id} to be healthy, but ${spec.id} has no health check; give it a \`healthcheck\``,
  );
}

async function endOf({ plan: { spec, log }, program }: Pod): Promise<HarnessError> {
  const ending = await program.ending();
  return new HarnessError(
    `${spec.id} has ended (${ending}) while another service waited for it. ${log.lastWords()}`,
  );
}
