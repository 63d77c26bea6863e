/** Serves the tracer of one node, in a helper container that sees the processes of all containers. */
import { tryReadFile } from '../../base/attempt.ts';
import { serve } from '../../platform/agents/agent.ts';
import { listProcesses } from '../../platform/process-table.ts';
import { Tracer } from './tracer.ts';

// The arguments are the node's name, its container and its data directory.
const data = process.argv[4];
let container = process.argv[3];

/** The container's first process and its descendants. Health checks and other commands beside it are left out. */
function listPids(): number[] {
  const inside = listProcesses().filter(
    ({ pid, state }) => state !== 'down' && tryReadFile(`/proc/${pid}/cgroup`).includes(container),
  );
  const pids = inside
    .map(({ pid }) => pid)
    .filter((pid) => /^NSpid:\t\d+\t1$/m.test(tryReadFile(`/proc/${pid}/status`)));
  // The list grows during the loop, so the loop reaches all descendants.
  for (const known of pids) for (const { pid, parent } of inside) if (parent === known) pids.push(pid);
  return pids;
}

export class ContainerTracer extends Tracer {
  /** An upgrade gives the node a new container. */
  follow(id: string): void {
    container = id;
  }
}

await serve(new ContainerTracer({ data, listPids }));
