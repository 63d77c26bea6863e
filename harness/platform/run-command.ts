/**
 * Runs a program to its end and keeps its output, so that a failure can be explained. Programs such as mmdebstrap are
 * trees of processes whose root ignores signals until its children have ended. So each program runs in a process group
 * of its own, and is ended as a group.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { messageOf } from '../base/errors.ts';
import { sleep } from '../base/time.ts';
import { send } from './process/group.ts';

const KEPT_CHARACTERS = 20_000;
/** Time between SIGTERM and SIGKILL. */
const GRACE_MS = 5000;

export interface CommandResult {
  /** 127 when the program could not be started, 124 when a signal ended it. */
  readonly code: number;
  /** The end of stdout and stderr. */
  readonly output: string;
}

export interface CommandOptions {
  readonly timeoutMs: number;
  /** Changes of this process's environment. Undefined removes a variable. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  readonly signal?: AbortSignal;
}

/** Resolves when the whole process group has exited. A timeout or an abort ends it. Never rejects. */
export async function runCommand(
  program: string,
  parameters: readonly string[],
  { timeoutMs, environment, signal }: CommandOptions,
): Promise<CommandResult> {
  const child = spawn(program, parameters, {
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...environment },
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => (output = (output + chunk.toString()).slice(-KEPT_CHARACTERS)));
  const ended = new AbortController();
  async function terminate(group: number): Promise<void> {
    await sleep(timeoutMs, AbortSignal.any(signal ? [ended.signal, signal] : [ended.signal]));
    if (!ended.signal.aborted) send(-group, 'SIGTERM');
    await sleep(GRACE_MS, ended.signal);
    if (!ended.signal.aborted) send(-group, 'SIGKILL');
  }
  if (child.pid !== undefined) void terminate(child.pid);
  try {
    await once(child, 'close');
    return { code: child.exitCode ?? 124, output };
  } catch (error) {
    return { code: 127, output: output + messageOf(error) };
  } finally {
    ended.abort();
  }
}
