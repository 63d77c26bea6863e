/**
 * Reports everything that container runs need: what is available, what is missing, what that costs and how to fix it.
 * It changes nothing; short-lived containers show what the kernel allows.
 */
import { messageOf } from '../../base/errors.ts';
import { CGROUP_REMEDY, explainMissingCgroups } from '../../platform/docker/cgroups.ts';
import {
  EngineError,
  findEngine,
  isRefusal,
  remedyForSetup,
  type DockerEngine,
} from '../../platform/docker/engine.ts';
import { runOnce } from '../../platform/docker/exec.ts';
import { FAKETIME_TRIAL } from '../../platform/image/faketime.ts';
import { hasImage, imageName } from '../../platform/image/image.ts';
import { labelsFor } from '../../platform/docker/labels.ts';
import { NETEM_TRIAL } from './netem.ts';
import { createNetwork } from '../../platform/docker/network.ts';
import { PORT_RANGE } from '../../cluster/ports.ts';
import { findPublishedPorts, checkPublishedPort, PortsUnreachable } from '../../platform/docker/reach.ts';
import { findLeftovers, removeRun } from '../../platform/docker/reap.ts';
import { RESTORE, createFilterRules } from '../../platform/docker/rules.ts';
import { remedyFor } from './runtime.ts';
import { setupObstacle } from './setup.ts';

const NO_CONTAINERS = 'container tests are skipped, and runs use --runtime process';
const FIX_REFUSAL = 'the engine runs but refuses requests; look for the cause in its log';

export interface Finding {
  readonly name: string;
  /** `ok`; `limited`: works, at a cost; `missing`: something that runs need does not work. */
  readonly status: 'ok' | 'limited' | 'missing';
  readonly detail: string;
  /** What cannot be done. Absent if the status is `ok`, as is `remedy`. */
  readonly cost?: string;
  readonly remedy?: string;
}

/** Never rejects, and takes a few seconds. */
export async function diagnoseDocker(find = findEngine): Promise<Finding[]> {
  try {
    const engine = find();
    const { version, kernel } = await engine.version();
    const detail = `${version} at ${engine.address}, kernel ${kernel}`;
    const found = await Promise.all([
      diagnoseImage(engine),
      diagnoseSettings(engine),
      diagnoseLeftovers(engine),
    ]);
    return [{ name: 'Docker engine', status: 'ok', detail }, ...found.flat()];
  } catch (error) {
    const detail = error instanceof EngineError ? error.reason : messageOf(error);
    const remedy = isRefusal(error) ? (remedyForSetup(detail) ?? FIX_REFUSAL) : remedyForNoResponse(detail);
    return [{ name: 'Docker engine', status: 'missing', detail, cost: NO_CONTAINERS, remedy }];
  }
}

function remedyForNoResponse(detail: string): string {
  return /EACCES/.test(detail) ? remedyFor(detail) : (setupObstacle() ?? 'splitbrain doctor --fix');
}

async function diagnoseImage(engine: DockerEngine): Promise<Finding[]> {
  const image = await imageName(engine);
  if (await hasImage(engine, image)) {
    const found = await Promise.all([diagnosePorts(engine, image), diagnoseKernel(engine, image)]);
    return [{ name: 'Base image', status: 'ok', detail: image }, ...found.flat()];
  }
  return [
    {
      name: 'Base image',
      status: 'limited',
      detail: `${image} is not built yet, so ports, packet filters, link delay and clocks were not checked`,
      cost: 'the first run builds the base image, which takes about half a minute',
      remedy: 'run `splitbrain doctor --fix` to build the base image now',
    },
  ];
}

/** Finds the address of published ports as a run does, and tests one. A run skips that test for a local engine. */
async function diagnosePorts(engine: DockerEngine, image: string): Promise<Finding> {
  const name = 'Published ports';
  const runId = `doctor-${process.pid}`;
  const labels = labelsFor(runId);
  const quietly = { progress: () => undefined, signal: new AbortController().signal };
  try {
    const network = await createNetwork(engine, runId, labels);
    const options = { engine, image, labels, ...quietly };
    const ports = await findPublishedPorts(network, options);
    const obstacle = await checkPublishedPort(ports, network, options);
    if (obstacle !== undefined) throw new PortsUnreachable(obstacle, obstacle);
    return { name, status: 'ok', detail: `nodes are reached at ${ports.reachedAt}` };
  } catch (error) {
    const detail = error instanceof PortsUnreachable ? error.reason : messageOf(error);
    const remedy = `open TCP ports ${PORT_RANGE} on the Docker host to this machine`;
    return { name, status: 'missing', detail, cost: NO_CONTAINERS, remedy };
  } finally {
    await removeRun(engine, labels);
  }
}

/** `detail` applies if the script succeeds. `status`, `cost` and `remedy` apply if it fails. */
const KERNEL_FEATURES = [
  {
    name: 'Packet filters',
    tool: 'iptables',
    script: `printf %s "$RULES" | ${RESTORE}`,
    detail: 'containers may set iptables rules',
    status: 'missing',
    cost: 'network partitions cannot be injected between containers',
    remedy: 'use a Docker daemon that grants NET_ADMIN and a kernel with iptables, or --runtime process',
  },
  {
    name: 'Link delay',
    tool: 'netem',
    script: NETEM_TRIAL,
    detail: 'the kernel has netem',
    status: 'limited',
    cost: 'network delays and bandwidth limits are emulated by a proxy next to each node',
    remedy:
      'no action is needed; to let the kernel delay packets, load the modules sch_netem, sch_htb and cls_u32',
  },
  {
    name: 'Clocks',
    tool: 'libfaketime',
    script: FAKETIME_TRIAL,
    detail: 'libfaketime can shift the clocks of containers',
    status: 'limited',
    cost: 'clock faults cannot be injected into containers',
    remedy: 'use --runtime process for clock faults',
  },
] as const;

/** Tries the kernel features behind the faults, each in a container whose exit code tells the result. */
async function diagnoseKernel(engine: DockerEngine, image: string): Promise<Finding[]> {
  // The test needs a rule, because an empty chain loads even if the kernel cannot match packets.
  const addresses = new Map([['probe', '127.0.0.1']]);
  const environment = {
    RULES: createFilterRules('probe', [{ from: 'probe', to: 'probe' }], addresses, true),
  };
  const container = { image, environment, network: 'none', labels: labelsFor('doctor') };
  const findings: Finding[] = [];
  for (const { name, tool, script, detail, ...ifMissing } of KERNEL_FEATURES) {
    const { exitCode, output } = await runOnce(engine, { ...container, command: ['sh', '-c', script] });
    const failure = `${tool} does not work in a container: ${output.trim() || `exit code ${exitCode}`}`;
    findings.push(exitCode === 0 ? { name, status: 'ok', detail } : { name, detail: failure, ...ifMissing });
  }
  return findings;
}

/** Limits of the kernel that the engine reports, and what does not work without them. */
const LIMITS = [
  { name: 'processor', field: 'CpuCfsQuota', cost: 'CPU starvation cannot be injected into containers' },
  { name: 'memory', field: 'MemoryLimit', cost: 'out-of-memory faults cannot be injected into containers' },
  {
    name: 'swap',
    field: 'SwapLimit',
    cost: 'a container that runs out of memory on a machine with swap space gets slow first',
  },
];

/** Debian 12's rootless Podman has this driver by default. */
const SLOW_STORAGE: Finding = {
  name: 'Storage',
  status: 'limited',
  detail: 'the storage driver vfs copies the whole image for each container',
  cost: 'containers start slowly, and requests to the engine may time out',
  remedy: 'use the driver overlay (docs/reference/docker.md#without-root)',
};

type EngineInfo = Record<string, unknown>;

async function diagnoseSettings(engine: DockerEngine): Promise<Finding[]> {
  const info = (await engine.ask('report its settings', (docker) => docker.info())) as EngineInfo;
  return [diagnoseLimits(info), ...(info['Driver'] === 'vfs' ? [SLOW_STORAGE] : [])];
}

function diagnoseLimits(info: EngineInfo): Finding {
  const name = 'Limits';
  const detail = explainMissingCgroups(info);
  if (detail !== undefined) {
    const cost = 'pauses, CPU starvation and out-of-memory faults cannot be injected into containers';
    return { name, status: 'limited', detail, cost, remedy: CGROUP_REMEDY };
  }
  const missing = LIMITS.filter(({ field }) => info[field] !== true);
  const list = (limits: typeof LIMITS): string => limits.map((limit) => limit.name).join(', ');
  if (missing.length === 0)
    return { name, status: 'ok', detail: `the kernel limits ${list(LIMITS)} of containers` };
  return {
    name,
    status: 'limited',
    detail: `the kernel does not limit ${list(missing)} of containers`,
    cost: missing.map(({ cost }) => cost).join('; '),
    remedy:
      'boot a kernel with the cgroup controllers for CPU and memory enabled (cgroup_enable=memory swapaccount=1)',
  };
}

async function diagnoseLeftovers(engine: DockerEngine): Promise<Finding> {
  const name = 'Leftovers';
  const detail = (await findLeftovers(engine)).map((object) => `${object.kind} ${object.name}`).join(', ');
  if (detail === '')
    return {
      name,
      status: 'ok',
      detail: 'no containers, networks or volumes are left over from earlier runs',
    };
  const cost = 'leftover containers and networks use memory and IP addresses until the next run removes them';
  return { name, status: 'limited', detail, cost, remedy: 'splitbrain doctor --fix' };
}
