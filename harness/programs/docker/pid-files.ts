/**
 * A dockerd that is killed leaves pid files behind, and they survive a restart of a container or a snapshot of a
 * machine. The next dockerd only checks that some process has the id. So once an unrelated process has taken that id,
 * dockerd refuses to start, or waits in vain for a containerd that is gone.
 */
import { rmSync } from 'node:fs';
import { tryReadFile } from '../../base/attempt.ts';
import { processStart } from '../../platform/owner.ts';

const DOCKERD_PID_FILE = '/var/run/docker.pid';
/** Of the containerd that dockerd starts. The kernel kills that containerd when its dockerd ends. */
const CONTAINERD_PID_FILE = '/var/run/docker/containerd/containerd.pid';

export function findRunningDockerd(): number | undefined {
  const pid = Number(tryReadFile(DOCKERD_PID_FILE));
  const isDockerd = tryReadFile(`/proc/${pid}/comm`).trim() === 'dockerd';
  return isDockerd && processStart(pid) !== undefined ? pid : undefined;
}

/** Keeps the files while their dockerd runs, because they stop a second dockerd from using the same data. */
export function removeStalePidFiles(): void {
  if (findRunningDockerd() !== undefined) return;
  for (const file of [DOCKERD_PID_FILE, CONTAINERD_PID_FILE]) rmSync(file, { force: true });
}
