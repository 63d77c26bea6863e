/**
 * Finds out why an action on a node's container failed. When a node goes down or is paused during an action, engines
 * report that late and in different ways: an HTTP error, exit code 126, 128, 137 or none, an output that just ends, or
 * nothing at all. So this file ignores those signs and polls the container's state, which all engines report alike.
 */
import { poll } from '../../base/polling.ts';
import type { NodeState } from '../../cluster/cluster.ts';

/** How long an engine may take to report that a container has exited. */
const EXIT_REPORT_MS = 2000;
const POLL_MS = 50;
/** Exit code of a process that SIGKILL ended, as the kernel does when memory is used up. */
const KILLED = 137;

/**
 * Waits for the node to leave the state that the failed action `needed`, and returns the new state. Rejects with
 * `failure` if the state does not change, because the action then failed for another reason.
 */
export async function stateAfterFailure(
  failure: unknown,
  needed: NodeState,
  readState: () => Promise<NodeState>,
  withinMs = EXIT_REPORT_MS,
): Promise<NodeState> {
  // If the engine does not respond, the original failure is reported.
  const readSafely = (): Promise<NodeState> => readState().catch(() => needed);
  const state = await poll(readSafely, (seen) => seen !== needed, { withinMs, everyMs: POLL_MS });
  if (state === needed) throw failure;
  return state;
}

export interface ContainerEnd {
  readonly ExitCode: number;
  readonly OOMKilled: boolean;
}

/**
 * Whether this container, whose memory a fault has just used up, died of it. With cgroup v2, engines set `OOMKilled`
 * late or never, so the kernel's signal counts too.
 */
export function diedOfMemory({ ExitCode, OOMKilled }: ContainerEnd): boolean {
  return OOMKilled || ExitCode === KILLED;
}

/** Returns a text such as `exit code 137, out of memory`. */
export function describeExit({ ExitCode, OOMKilled }: ContainerEnd): string {
  if (OOMKilled) return `exit code ${ExitCode}, out of memory`;
  return `exit code ${ExitCode}${ExitCode === KILLED ? ', perhaps out of memory' : ''}`;
}
