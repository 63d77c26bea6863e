/**
 * The ephemeral container from which splitbrain works in a pod's network. Kubernetes cannot remove such a container, so
 * it stays idle after the run, and later runs use it again.
 */
import { UsageError } from '../../base/errors.ts';
import { listFirewallPrograms } from './agent.ts';
import { type ContainerStatus, type Pod, ipsOf, isLive, describeState } from './pod.ts';
import type { SelectedPods } from './watch.ts';

const PREFIX = 'splitbrain-';
/** Includes pulling the image. */
const START_MS = 120_000;
/** Time for the kubelet to report that a container has ended. */
const END_MS = 10_000;
const IMAGE_TROUBLE = /Image|Registry/;

/** Ends at once if the image is unfit, so that every such container that runs can be used. */
const IDLE_SCRIPT = `for tool in $* nc timeout head grep sed; do
  command -v $tool > /dev/null || { echo "the image has no $tool"; exit 1; }
done
for table; do $table -w -S INPUT > /dev/null || exit 1; done
trap 'exit 0' TERM
while :; do sleep 3600 & wait; done`;

const SECURITY = {
  runAsUser: 0,
  runAsNonRoot: false,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'], add: ['NET_ADMIN', 'NET_RAW'] },
};

export function findAgentContainer(pod: Pod | undefined): string | undefined {
  const statuses = pod?.status.ephemeralContainerStatuses ?? [];
  return statuses.find(({ name, state }) => name.startsWith(PREFIX) && state.running !== undefined)?.name;
}

/** Whether an earlier run has added a container to this pod, and so may have left rules. */
export function hasAgentContainer(pod: Pod | undefined): boolean {
  return pod?.spec.ephemeralContainers?.some(({ name }) => name.startsWith(PREFIX)) === true;
}

/** Adds the container, and returns its name once it runs. */
export async function addAgentContainer(
  pods: SelectedPods,
  pod: Pod,
  image: string,
  signal: AbortSignal,
): Promise<string> {
  // The runtime has refused such pods, but a replacement may come from a new template.
  if (pod.spec.hostNetwork === true)
    throw new UsageError(
      `system: cannot partition the pod ${pod.metadata.name}, because it has hostNetwork; use --nemesis kill`,
    );
  const name = `${PREFIX}${(pod.spec.ephemeralContainers?.length ?? 0) + 1}`;
  const { ok, reason } = await pods.addContainer(pod, {
    name,
    image,
    command: ['sh', '-c', IDLE_SCRIPT, 'sh', ...listFirewallPrograms(ipsOf(pod))],
    securityContext: SECURITY,
    imagePullPolicy: 'IfNotPresent',
    terminationMessagePolicy: 'FallbackToLogsOnError',
  });
  if (!ok)
    throw new UsageError(
      `system: partitions need an ephemeral container with NET_ADMIN, and the cluster rejects it: ${reason}. ` +
        `${reason.includes('PodSecurity') ? 'Give the namespace the Pod Security level privileged' : 'Allow it'}, ` +
        'or use --nemesis kill',
    );
  const state = (): ContainerStatus['state'] => findState(pods, pod, name);
  const isDecided = (): boolean => {
    const current = pods.get(pod.metadata.uid);
    const { running, terminated, waiting } = state();
    if (current === undefined || !isLive(current)) return true;
    return (running ?? terminated) !== undefined || IMAGE_TROUBLE.test(waiting?.reason ?? '');
  };
  await pods.until(isDecided, START_MS, signal);
  if (state().running !== undefined) return name;
  throw createImageError(pod, image, state());
}

/** Call it if a container cannot be used. One with an unfit image may seem to run for a moment before it ends. */
export async function requireFitImage(
  pods: SelectedPods,
  pod: Pod,
  { name, image }: { readonly name: string; readonly image: string },
  signal: AbortSignal,
): Promise<void> {
  const state = (): ContainerStatus['state'] => findState(pods, pod, name);
  await pods.until(() => state().running === undefined, END_MS, signal);
  if (state().terminated?.exitCode === 1) throw createImageError(pod, image, state());
}

function findState(pods: SelectedPods, { metadata }: Pod, name: string): ContainerStatus['state'] {
  return (
    pods.get(metadata.uid)?.status.ephemeralContainerStatuses?.find((status) => status.name === name)
      ?.state ?? {}
  );
}

function createImageError(pod: Pod, image: string, state: ContainerStatus['state']): UsageError {
  return new UsageError(
    `system.partitionImage: ${image} does not run in the pod ${pod.metadata.name} (${describeState(state)}). ` +
      'Name an image that the cluster can pull, with sh, iptables and nc',
  );
}
