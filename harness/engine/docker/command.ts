/**
 * Runs a program to its end and keeps its output, so that a failure can be explained. Programs such as mmdebstrap are
 * trees of processes whose root ignores signals until its children have ended. So each program runs in a process group
 * of its own, and is ended as a group.
 */
import { spawn } from 'node:child_process';
import { messageOf } from '../../base/errors.ts';
import { timerMs } from '../../base/time.ts';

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
  /** The program is ended after this time. */
  readonly timeoutMs: number;
  readonly environment?: Readonly<Record<string, string>>;
  /** The program is ended when this aborts. */
  readonly signal?: AbortSignal;
}

/** Runs a program; resolves when its whole process group has ended. Never rejects. */
export function runCommand(
  program: string,
  parameters: readonly string[],
  options: CommandOptions,
): Promise<CommandResult> {
  return new Promise((resolve) => {
    const child = spawn(program, parameters, {
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...options.environment },
    });
    const over = new AbortController();
    endGroupOn(AbortSignal.timeout(timerMs(options.timeoutMs)), child.pid, over.signal);
    if (options.signal !== undefined) endGroupOn(options.signal, child.pid, over.signal);
    let output = '';
    const keep = (chunk: Buffer): void => {
      output = (output + chunk.toString()).slice(-KEPT_CHARACTERS);
    };
    child.stdout.on('data', keep);
    child.stderr.on('data', keep);
    const finish = (code: number): void => {
      over.abort();
      resolve({ code, output });
    };
    child.once('error', (error) => {
      output += messageOf(error);
      finish(127);
    });
    child.once('close', (code) => {
      finish(code ?? 124);
    });
  });
}

/** Terminates a process group when `signal` aborts. Sends SIGKILL after a grace period, unless the group is `over`. */
function endGroupOn(signal: AbortSignal, group: number | undefined, over: AbortSignal): void {
  if (group === undefined) return;
  const end = (): void => {
    kill(group, 'SIGTERM');
    const harder = setTimeout(() => {
      kill(group, 'SIGKILL');
    }, GRACE_MS);
    over.addEventListener('abort', () => {
      clearTimeout(harder);
    });
  };
  if (signal.aborted) end();
  else signal.addEventListener('abort', end, { once: true, signal: over });
}

function kill(group: number, signal: NodeJS.Signals): void {
  try {
    process.kill(-group, signal);
  } catch {
    // The group has ended meanwhile.
  }
}

/** The last lines of a text, for an error message. */
export function lastLines(text: string, count: number): string {
  return text.trim().split('\n').slice(-count).join('\n');
}
