/**
 * Marks containers, networks and processes with the harness process that owns them. The next harness removes things
 * whose owner is dead, and leaves those of a running harness alone. A mark has the process id and its start time,
 * because ids are reused.
 */
import { findProcess } from './process-table.ts';

/** The start time of a process as the system writes it. Undefined if there is no such process, or only a zombie. */
export function processStart(pid: number): string | undefined {
  const found = findProcess(pid);
  return found?.state === 'down' ? undefined : found?.start;
}

/** Returns `<pid>@<start>`. */
export function markOf(pid: number): string {
  return `${pid}@${processStart(pid) ?? 'gone'}`;
}

export function ownMark(): string {
  return markOf(process.pid);
}

/** Whether the process with this mark still runs. A malformed mark counts as dead. */
export function isAlive(mark: string): boolean {
  const [pid, start] = mark.split('@') as [string, string?];
  return start !== undefined && start !== 'gone' && processStart(Number(pid)) === start;
}
