/** The runtime `process`: a cluster of processes on this machine, for machines without Docker. */
import { getAbilities, withoutAbilities } from '../../cluster/abilities.ts';
import type { Availability, Runtime } from '../../cluster/cluster.ts';
import { HAS_PRLIMIT, ProcessCluster } from './cluster.ts';
import { reapMarked } from '../../platform/process/marks.ts';

/** Runs every node as a process of its own, with a proxy on every link between two of them. */
export const processRuntime: Runtime = {
  name: 'process',
  summary: 'one local process per node, a proxy on every link; needs neither root nor Docker',
  ...withoutAbilities(
    { abilities: getAbilities('process') },
    ['descriptors'],
    HAS_PRLIMIT ? undefined : 'that needs Linux and the program prlimit',
  ),
  probe: () => Promise.resolve(availability()),
  create: (plan) => new ProcessCluster(plan),
  reap: () => Promise.resolve(reapMarked()),
};

function availability(): Availability {
  if (process.platform !== 'win32')
    return { available: true, detail: `processes of Node ${process.versions.node}` };
  return {
    available: false,
    detail: 'it needs POSIX signals, which Windows lacks',
    remedy: 'use the Windows Subsystem for Linux',
  };
}
