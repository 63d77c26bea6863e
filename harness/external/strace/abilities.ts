/** Whether strace can attach to the nodes on this machine, and which faults a runtime loses if it cannot. */
import { spawnSync } from 'node:child_process';
import { tryReadFile } from '../../base/attempt.ts';
import { listAbilities, withoutAbilities } from '../../cluster/abilities.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { findOnPath } from '../../platform/executable.ts';
import { hasCapability } from '../../platform/process-table.ts';

const TRIAL_MS = 10_000;

/** Makes the errors for unsupported disk faults suggest strace's faults. With an obstacle, removes those faults too. */
export function withStrace(runtime: Runtime, obstacle?: string): Runtime {
  const pointTo = (fault: string): string =>
    obstacle === undefined ? `for an external system, use ${fault}` : `for ${fault}, ${obstacle}`;
  const lacks = {
    ...runtime.lacks,
    'disk-slow': pointTo('disk:slow-sync'),
    'disk-failing': pointTo('disk:sync-error'),
    'crash-point': pointTo('crash-point:at-sync'),
  };
  // `--nemesis disk` shows the reason of its first kind, `disk-full`, so add strace's obstacle to that reason.
  if (obstacle !== undefined) lacks['disk-full'] &&= `${lacks['disk-full']}; ${lacks['disk-slow']}`;
  return withoutAbilities({ ...runtime, lacks }, listAbilities('strace'), obstacle);
}

/** The result of the trial, by the path of strace. */
const trials = new Map<string, string | undefined>();

/** Why strace cannot attach to local processes, and the remedy. */
export function findStraceObstacle(): string | undefined {
  if (process.platform !== 'linux') return 'strace needs Linux: use --runtime docker';
  const path = findOnPath('strace');
  if (path === undefined) return 'strace is missing: install the package strace';
  if (!trials.has(path)) trials.set(path, tryStrace(path));
  const scope = Number(tryReadFile('/proc/sys/kernel/yama/ptrace_scope'));
  return explainYama(scope, hasCapability('SYS_PTRACE')) ?? trials.get(path);
}

/** From scope 1 on, which is Ubuntu's default, a tracer without privileges may trace only its own children. */
export function explainYama(scope: number, isPrivileged: boolean): string | undefined {
  if (scope === 0 || (scope < 3 && isPrivileged)) return undefined;
  const remedy =
    scope < 3
      ? 'run sudo sysctl kernel.yama.ptrace_scope=0, or use --runtime docker'
      : 'use a machine with a lower setting';
  return `strace may not attach while kernel.yama.ptrace_scope is ${scope}: ${remedy}`;
}

function tryStrace(path: string): string | undefined {
  const args = ['-qq', '-e', 'trace=fsync', '-e', 'inject=fsync:delay_enter=1', '/bin/sh', '-c', ':'];
  const { status, stderr, error } = spawnSync(path, args, { encoding: 'utf8', timeout: TRIAL_MS });
  if (status === 0) return undefined;
  const [reason] = (error?.message ?? stderr).split('\n');
  return `strace does not work (${reason}): install version 5 or later, on a machine that allows ptrace`;
}
