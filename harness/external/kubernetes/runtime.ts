/**
 * The runtime of `kubernetes(…)`. It has the name `running`, because all that holds for a running cluster holds here:
 * a suite, for example, makes one run on it at a time. It reads the pods when it is made, since they are the nodes.
 * Each run then asks only for the rights that its faults need.
 */
import { UsageError, messageOf } from '../../base/errors.ts';
import { type Ability, getAbilities, withoutAbilities } from '../../cluster/abilities.ts';
import type { ClusterPlan, Runtime } from '../../cluster/cluster.ts';
import { Kubectl } from '../../platform/kubectl.ts';
import { reapMarked } from '../../platform/process/marks.ts';
import { OutsideCluster } from '../cluster/cluster.ts';
import type { Kubernetes } from '../system.ts';
import { PodDeployment, type Selection } from './deployment.ts';
import { type Pod, isRecreated, isLive, nameNodes } from './pod.ts';
import { SelectedPods } from './watch.ts';

const OPTION = 'system: kubernetes(…)';
const RIGHTS = ['list pods', 'watch pods', 'get pods', 'get pods/log', 'create pods/portforward'];

interface Family {
  readonly ability: Ability;
  readonly rights: readonly string[];
  /** Why this fault type cannot be injected into these pods. */
  obstacle(pods: readonly Pod[], system: Kubernetes): string | undefined;
}

const FAMILIES: Readonly<Record<string, Family>> = {
  partition: {
    ability: 'cut',
    rights: ['update pods/ephemeralcontainers', 'create pods/exec'],
    obstacle(pods, { partitionImage }) {
      const name = pods.find(({ spec }) => spec.hostNetwork === true)?.metadata.name;
      if (name !== undefined)
        return `the pod ${name} has hostNetwork, so its firewall rules would affect the whole machine`;
      return partitionImage === undefined
        ? 'give kubernetes() a partitionImage with sh, iptables and nc'
        : undefined;
    },
  },
  kill: {
    ability: 'kill',
    rights: ['delete pods'],
    obstacle(pods) {
      const name = pods.find((pod) => !isRecreated(pod))?.metadata.name;
      return name && `no StatefulSet or Deployment would recreate the pod ${name}`;
    },
  },
};

export async function kubernetesRuntime(system: Kubernetes): Promise<Runtime> {
  const pods = selectPods(system);
  await pods.kubectl.requireContext();
  await pods.list().catch(async (error: unknown) => {
    await pods.kubectl.requireRights(RIGHTS);
    throw new UsageError(`system.selector: ${messageOf(error)}`);
  });
  const lineages = nameNodes(pods.all);
  if (lineages.size === 0)
    throw new UsageError(
      `system.selector: no pod with ${system.selector} runs in the namespace ${system.namespace}. ` +
        '`kubectl get pods --show-labels` lists the labels',
    );
  const families = Object.entries(FAMILIES).map(([name, family]) => ({
    name,
    ...family,
    lack: family.obstacle(pods.all.filter(isLive), system),
  }));
  const supported = families.filter(({ lack }) => lack === undefined);
  let possible: Pick<Runtime, 'abilities' | 'lacks'> = {
    abilities: getAbilities('kubernetes'),
    lacks: { pause: 'a container cannot pause the main process (PID 1) of another container' },
  };
  for (const { ability, lack } of families) possible = withoutAbilities(possible, [ability], lack);
  return {
    name: 'running',
    summary: 'pods that are already running',
    ...possible,
    nodes: [...lineages.keys()],
    nemesis: supported.map(({ name }) => name).join(',') || 'none',
    probe: () => Promise.resolve({ available: true, detail: `kubectl can connect to ${system.context}` }),
    create(plan) {
      const selection = createSelection(system, lineages, supported, plan);
      return new OutsideCluster(
        plan,
        { protocol: system, roles: [] },
        (site) => new PodDeployment(selection, plan, site),
      );
    },
    reap: () => Promise.resolve(reapMarked()),
  };
}

function selectPods(system: Kubernetes): SelectedPods {
  return new SelectedPods(new Kubectl(system, OPTION), system.selector);
}

function createSelection(
  system: Kubernetes,
  lineages: Selection['lineages'],
  supported: readonly Family[],
  { abilities, progress }: ClusterPlan,
): Selection {
  const pods = selectPods(system);
  const requested = supported.filter(({ ability }) => abilities?.has(ability) ?? true);
  const cuts = requested.some(({ ability }) => ability === 'cut');
  async function check(): Promise<void> {
    progress(`checking the namespace ${system.namespace} of ${system.context}`);
    const rights = [...RIGHTS, ...requested.flatMap((family) => family.rights)];
    await pods.kubectl.requireRights(
      rights,
      requested.length === 0 ? '' : '. Selecting fewer fault types with --nemesis requires fewer permissions',
    );
    await pods.list();
    // An earlier run of the same command may have replaced pods since the runtime was created.
    const lack = requested.map((family) => family.obstacle(pods.all.filter(isLive), system)).find(Boolean);
    if (lack !== undefined) throw new UsageError(`${OPTION}: ${lack}`);
  }
  return { system, pods, lineages, partitionImage: cuts ? system.partitionImage : undefined, check };
}
