/** Asks the cluster about a job and its pods, and keeps the few fields of its answers that the submitter needs. */
import { attempt } from '../../../base/attempt.ts';
import { printable } from '../../../base/words.ts';
import type { Kubectl } from '../../../platform/kubectl.ts';
import type { ContainerStatus } from '../../../external/kubernetes/pod.ts';
import { CONTAINER, JOB_LABEL } from './manifest.ts';

const ANNOTATION_PREFIX = 'batch.kubernetes.io/job-';

export interface PodState {
  readonly name: string;
  /** Counted from 1. */
  readonly shard: number;
  /** The number of pods that failed for this shard before this one. */
  readonly predecessors: number;
  readonly hasStarted: boolean;
  readonly hasEnded: boolean;
  readonly exitCode: number | undefined;
  /** Why the pod waits or has ended: Kubernetes's reason code and its message. */
  readonly reason: string | undefined;
  readonly message: string | undefined;
}

export interface JobState {
  readonly exists: boolean;
  /** Why the job will start no more pods: `CompletionsReached`, `FailedIndexes`, `DeadlineExceeded`. */
  readonly ending: string | undefined;
  readonly pods: readonly PodState[];
}

interface Explained {
  readonly reason?: string;
  readonly message?: string;
}

interface Item extends Explained {
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly annotations?: Readonly<Record<string, string | undefined>>;
  };
  readonly status?: Explained & {
    readonly phase?: string;
    readonly conditions?: readonly (Explained & { readonly type: string; readonly status: string })[];
    readonly containerStatuses?: readonly Partial<ContainerStatus>[];
    readonly initContainerStatuses?: readonly Partial<ContainerStatus>[];
  };
}

/** The state of the job, or the reason why the cluster did not tell it. */
export async function fetchJobState(kubectl: Kubectl, name: string): Promise<JobState | string> {
  const items = await fetchItems(kubectl, 'jobs.batch,pods', `--selector=${JOB_LABEL}=${name}`);
  if (typeof items === 'string') return items;
  const job = items.find(({ kind }) => kind === 'Job');
  const ending = job?.status?.conditions?.find(
    ({ type, status }) => status === 'True' && ['Complete', 'Failed', 'FailureTarget'].includes(type),
  );
  const pods = items.filter(({ kind }) => kind === 'Pod').map(parsePodState);
  return { exists: job !== undefined, ending: ending?.reason ?? ending?.type, pods };
}

/** The last warning about a job or a pod. Undefined also for a user who may not read events. */
export async function fetchLastWarning(kubectl: Kubectl, name: string): Promise<string | undefined> {
  const events = await fetchItems(
    kubectl,
    'events',
    `--field-selector=involvedObject.name=${name},type=Warning`,
  );
  const message = typeof events === 'string' ? undefined : events.at(-1)?.message;
  return message === undefined ? undefined : printable(message);
}

async function fetchItems(
  kubectl: Kubectl,
  kinds: string,
  selector: string,
): Promise<readonly Item[] | string> {
  const { ok, stdout, reason } = await kubectl.call(['get', kinds, selector, '--output=json']);
  if (!ok) return reason;
  const items = attempt(() => [...(JSON.parse(stdout) as { items: Item[] }).items]);
  return items ?? 'the output of kubectl is not the expected JSON list';
}

function parsePodState({ metadata: { name, annotations = {} }, status = {} }: Item): PodState {
  const { phase, conditions = [], containerStatuses = [], initContainerStatuses = [] } = status;
  const { running, terminated, waiting } =
    containerStatuses.find((container) => container.name === CONTAINER)?.state ?? {};
  // Several places may give a reason. The most specific one comes first.
  const { reason, message } =
    [
      conditions.find(({ type, status }) => type === 'DisruptionTarget' && status === 'True'),
      status,
      terminated,
      ...initContainerStatuses.map(({ state }) => state?.waiting),
      waiting,
      conditions.find(({ type, status }) => type === 'PodScheduled' && status === 'False'),
    ].find((cause) => cause?.reason !== undefined) ?? {};
  return {
    name,
    shard: Number(annotations[`${ANNOTATION_PREFIX}completion-index`]) + 1,
    predecessors: Number(annotations[`${ANNOTATION_PREFIX}index-failure-count`] ?? 0),
    hasStarted: running !== undefined || terminated !== undefined,
    hasEnded: terminated !== undefined || phase === 'Failed' || phase === 'Succeeded',
    exitCode: terminated?.exitCode,
    reason,
    message: message === undefined ? undefined : printable(message),
  };
}
