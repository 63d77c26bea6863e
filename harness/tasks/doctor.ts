/** Finds what this machine lacks for runs, and installs it where that is possible. */
import { statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { messageOf } from '../base/errors.ts';
import { diagnoseDocker, type Finding } from '../programs/docker/diagnose.ts';
import { tryLoopDisk } from '../platform/process/loop-disk.ts';
import { postgres } from '../databases/postgres/service.ts';
import { redis } from '../databases/redis/service.ts';
import { findBarrierObstacle } from '../project/barrier/barrier.ts';
import { findTurnsObstacle } from '../external/simulated/servers/library.ts';
import type { Service } from '../external/system.ts';
import { findStraceObstacle } from '../external/strace/abilities.ts';
import { findEngine } from '../platform/docker/engine.ts';
import { ensureImage, hasImage, imageName } from '../platform/image/image.ts';
import { reapLeftovers } from '../platform/docker/reap.ts';
import * as setup from '../programs/docker/setup.ts';
import { probeMachine } from '../external/vm/requirements.ts';

const DISK_MIN_GIB = 2;
const MEMORY_MIN_GIB = 1;
const GIB = 1024 ** 3;

/** Examines everything that runs need. Never rejects. */
export async function diagnose(): Promise<Finding[]> {
  const [disk, docker, barrier] = await Promise.all([
    diagnoseDisk([process.cwd(), tmpdir()]),
    diagnoseDocker(),
    diagnoseBarrier(),
  ]);
  // Unlike the machine's free memory, this respects the limit of a container in which the harness runs.
  const memory = diagnoseMemory(process.availableMemory());
  const simulator = await diagnoseSimulator();
  return [
    // The launcher has refused a Node that is too old.
    { name: 'Node', status: 'ok', detail: process.versions.node },
    disk,
    memory,
    ...docker,
    diagnoseLoopDevices(),
    diagnoseStrace(),
    barrier,
    simulator,
    diagnoseSimulatedServers(simulator),
    await diagnoseVm(simulator),
  ];
}

/** An optional feature: `works` describes it, and `cost` says what an obstacle rules out. */
function diagnoseFeature(
  name: string,
  obstacle: string | undefined,
  { works, cost }: { works: string; cost: string },
): Finding {
  if (obstacle === undefined) return { name, status: 'ok', detail: works };
  return { name, status: 'limited', detail: obstacle, cost };
}

/** Loads the simulator only now, because on an unknown version of Node.js even that may fail. */
async function diagnoseSimulator(): Promise<Finding> {
  const obstacle = await import('../simulator/application/simulation.ts')
    .then(({ testSimulator }) => testSimulator())
    .catch(messageOf);
  return diagnoseFeature('Simulator', obstacle, {
    works: 'passes its self-test on this Node',
    cost: 'no application can run with --runtime sim',
  });
}

export function diagnoseSimulatedServers(simulator?: Finding): Finding {
  const missing = [postgres(), redis()].flatMap((system) => {
    try {
      (system as Service).findServer?.();
      return [];
    } catch (error) {
      return messageOf(error);
    }
  });
  const selfTest = simulator?.status === 'limited' ? 'the simulator fails its self-test' : undefined;
  const obstacles = [selfTest, findTurnsObstacle(), ...missing].filter((obstacle) => obstacle !== undefined);
  return diagnoseFeature('Databases', obstacles.length === 0 ? undefined : obstacles.join('; '), {
    works: 'PostgreSQL and Redis can be simulated',
    cost: 'applications with such a database cannot run with --runtime sim; other runs start a missing one in Docker',
  });
}

export async function diagnoseVm(simulator?: Finding): Promise<Finding> {
  const limited = { name: 'VM', status: 'limited', cost: 'no server can run with --runtime vm' } as const;
  // The clients of a guest run in the simulator.
  if (simulator?.status === 'limited') return { ...limited, detail: 'the simulator fails its self-test' };
  const found = await probeMachine();
  if (found.available) return { name: 'VM', status: 'ok', detail: found.detail };
  return { ...limited, detail: found.detail, remedy: found.remedy };
}

function diagnoseStrace(): Finding {
  return diagnoseFeature('strace', findStraceObstacle(), {
    works: 'system calls can be delayed',
    cost: 'external systems that run as processes get no disk or crash-point faults, and power holds back no syncs',
  });
}

async function diagnoseBarrier(): Promise<Finding> {
  return diagnoseFeature('Barrier', await findBarrierObstacle(), {
    works: 'an application and its tests are kept from your own PostgreSQL, MySQL and Redis',
    cost: 'an application is tested only while none of your own databases is within reach',
  });
}

function diagnoseLoopDevices(): Finding {
  return diagnoseFeature('Loop devices', tryLoopDisk(), {
    works: 'ext4 can be mounted',
    cost: 'power failures (--nemesis power) cannot be injected into external systems',
  });
}

export function diagnoseMemory(bytesFree: number): Finding {
  const detail = `${(bytesFree / GIB).toFixed(1)} GiB free`;
  if (bytesFree >= MEMORY_MIN_GIB * GIB) return { name: 'Memory', status: 'ok', detail };
  return {
    name: 'Memory',
    status: 'limited',
    detail,
    cost: 'the operating system may kill nodes for lack of memory, which looks like a node crash',
    remedy: `free at least ${MEMORY_MIN_GIB} GiB of memory, or use fewer nodes (--nodes)`,
  };
}

export async function diagnoseDisk(paths: readonly string[], gibMin = DISK_MIN_GIB): Promise<Finding> {
  const missing = {
    name: 'Disk',
    status: 'missing',
    cost: 'the base image cannot be built, and histories may be truncated',
  } as const;
  const places = await Promise.all(paths.map(measureFreeSpace)).catch(messageOf);
  if (typeof places === 'string')
    return {
      ...missing,
      detail: places,
      remedy: 'create the directory, or set TMPDIR to an existing directory',
    };
  const fullest = places.reduce((a, b) => (b.gibFree < a.gibFree ? b : a));
  const detail = `${fullest.gibFree.toFixed(1)} GiB free in ${fullest.path}`;
  if (fullest.gibFree >= gibMin) return { name: 'Disk', status: 'ok', detail };
  return {
    ...missing,
    detail,
    remedy: `free at least ${gibMin} GiB of disk space, or write results elsewhere (--out DIR)`,
  };
}

async function measureFreeSpace(path: string): Promise<{ path: string; gibFree: number }> {
  const { bavail, bsize } = await statfs(path);
  return { path, gibFree: (bavail * bsize) / GIB };
}

/** Repairs what it can. Returns a line for each problem that is left. */
export async function fix(progress: (line: string) => void): Promise<string[]> {
  try {
    const engine = findEngine();
    const obstacle = setup.setupObstacle();
    if (!(await setup.answers(engine))) {
      if (obstacle !== undefined) return [obstacle];
      await setup.installPrograms([...setup.ENGINE_PROGRAMS, ...setup.BUILDER_PROGRAMS], progress);
      // On machines with an init system, the package starts the engine.
      if (!(await setup.answers(engine))) await setup.startEngine(progress);
    }
    if (!(await hasImage(engine, await imageName(engine)))) {
      if (obstacle === undefined) await setup.installPrograms(setup.BUILDER_PROGRAMS, progress);
      const interrupted = new AbortController();
      process.once('SIGINT', () => interrupted.abort());
      await ensureImage(engine, { progress, signal: interrupted.signal });
    }
    const { removed, failed } = await reapLeftovers(engine);
    for (const line of removed) progress(`removed ${line}, left over from an interrupted run`);
    return [...failed];
  } catch (error) {
    return [messageOf(error)];
  }
}
