/** The fields of a pod that splitbrain reads, and what they say about it. */
import type { NodeId } from '../../node/program.ts';
import { printable } from '../../base/words.ts';

interface ContainerState {
  readonly running?: object;
  readonly waiting?: { readonly reason?: string; readonly message?: string };
  readonly terminated?: { readonly exitCode: number; readonly reason?: string; readonly message?: string };
}

export interface ContainerStatus {
  readonly name: string;
  readonly restartCount: number;
  readonly state: ContainerState;
  readonly lastState?: ContainerState;
}

export interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly deletionTimestamp?: string;
    readonly labels?: Readonly<Partial<Record<string, string>>>;
    readonly ownerReferences?: readonly {
      readonly kind: string;
      readonly name: string;
      readonly controller?: boolean;
    }[];
  };
  readonly spec: {
    readonly hostNetwork?: boolean;
    readonly containers: readonly { readonly name: string }[];
    readonly ephemeralContainers?: readonly { readonly name: string }[];
  };
  readonly status: {
    readonly phase?: string;
    readonly podIPs?: readonly { readonly ip: string }[];
    readonly conditions?: readonly {
      readonly type: string;
      readonly status: string;
      readonly message?: string;
    }[];
    readonly containerStatuses?: readonly ContainerStatus[];
    readonly ephemeralContainerStatuses?: readonly ContainerStatus[];
  };
}

function controllerOf({ metadata }: Pod): { readonly kind: string; readonly name: string } | undefined {
  return metadata.ownerReferences?.find(({ controller }) => controller === true);
}

/** Whether a controller is known to replace the pod when it is deleted. */
export function isRecreated(pod: Pod): boolean {
  return ['StatefulSet', 'ReplicaSet'].includes(controllerOf(pod)?.kind ?? '');
}

/** A pod's *lineage* is the name that it shares with its replacement: that of its Deployment, or else its own. */
export function findLineage(pod: Pod): string {
  const controller = controllerOf(pod);
  if (controller?.kind !== 'ReplicaSet') return pod.metadata.name;
  const suffix = `-${pod.metadata.labels?.['pod-template-hash'] ?? ''}`;
  return controller.name.endsWith(suffix) ? controller.name.slice(0, -suffix.length) : controller.name;
}

/** The lineage of each node. A StatefulSet's nodes are named as its pods, and a Deployment's `web-n1`, `web-n2`. */
export function nameNodes(pods: readonly Pod[]): Map<NodeId, string> {
  // A Deployment replaces a pod as soon as it begins to end, and a StatefulSet only afterwards.
  const members = pods.filter((pod) => isLive(pod) || controllerOf(pod)?.kind === 'StatefulSet');
  const nodes = [...Map.groupBy(members, findLineage)].flatMap(([lineage, replicas]) =>
    replicas.map(
      ({ metadata }, index) =>
        [metadata.name === lineage ? lineage : `${lineage}-n${index + 1}`, lineage] as const,
    ),
  );
  return new Map(nodes.sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true })));
}

export function isLive({ metadata, status }: Pod): boolean {
  return metadata.deletionTimestamp === undefined && !hasEnded({ status });
}

export function hasEnded({ status }: Pick<Pod, 'status'>): boolean {
  return status.phase === 'Succeeded' || status.phase === 'Failed';
}

export function ipsOf(pod: Pod | undefined): string[] {
  return pod?.status.podIPs?.map(({ ip }) => ip) ?? [];
}

/** Undefined if all containers of the pod run. */
export function whyNotRunning(pod: Pod): string | undefined {
  const { name } = pod.metadata;
  if (!isLive(pod)) return `the pod ${name} is terminating`;
  const { containerStatuses = [], conditions = [], phase = 'Pending' } = pod.status;
  const idle = containerStatuses.find(({ state }) => state.running === undefined);
  if (idle !== undefined)
    return `the container ${idle.name} of the pod ${name} is not running (${describeState(idle.state)})`;
  if (containerStatuses.length > 0 && ipsOf(pod).length > 0) return undefined;
  const why = conditions.find(({ status, message }) => status === 'False' && message !== undefined)?.message;
  return `the pod ${name} is ${phase}${why === undefined ? '' : ` (${printable(why)})`}`;
}

/** For example `exit code 137: OOMKilled`. */
export function describeState({ waiting, terminated }: ContainerState = {}): string {
  const { reason, message } = terminated ?? waiting ?? {};
  const parts = [
    terminated && `exit code ${terminated.exitCode}`,
    reason !== 'Error' && reason,
    message?.trim(),
  ];
  return printable(parts.filter(Boolean).join(': ')) || 'no reason is known';
}
