/**
 * Runs `splitbrain` in its own process, as a user would, and returns its output.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { HarnessError } from '../../../harness/base/errors.ts';
import { suiteRunEnvironment } from '../../../harness/tasks/common/suite-run.ts';

export const PROJECT = fileURLToPath(new URL('../../../', import.meta.url));
const LAUNCHER = join(PROJECT, 'harness/cli/splitbrain.js');
/** A command that takes longer hangs. */
const LIMIT_MS = 30 * 60_000;
/** Most characters of a command's errors to show. */
const LAST_WORDS = 600;

export interface Ran {
  readonly stdout: string;
  readonly exitCode: number | null;
  readonly tookMs: number;
}

/**
 * Waits until the command ends. Throws HarnessError if it printed no result or if `signal` interrupted it. An
 * interrupted command gets the time to clean up.
 */
export async function splitbrain(
  args: readonly string[],
  signal: AbortSignal,
  nodeArgs: readonly string[] = [],
): Promise<Ran> {
  const begun = performance.now();
  const child = spawn(process.execPath, [...nodeArgs, LAUNCHER, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    // A try names families in turn, and some cannot occur in its target. As in a suite, one fault is enough for a run.
    env: { ...process.env, ...suiteRunEnvironment(undefined) },
    // Its own process group. Otherwise Ctrl-C would reach it twice, and the second time means "stop at once".
    detached: true,
    timeout: LIMIT_MS,
    killSignal: 'SIGINT',
  });
  const interrupt = (): void => void child.kill('SIGINT');
  signal.addEventListener('abort', interrupt, { once: true });
  // The signal may have come between two commands.
  if (signal.aborted) interrupt();
  const printed = { stdout: '', stderr: '' };
  child.stdout.setEncoding('utf8').on('data', (text: string) => (printed.stdout += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (printed.stderr += text));
  try {
    const code = await new Promise<number | null>((resolve, reject) => {
      child.on('error', reject).on('close', resolve);
    });
    if (signal.aborted) throw new HarnessError('interrupted');
    if (printed.stdout !== '')
      return { stdout: printed.stdout, exitCode: code, tookMs: performance.now() - begun };
    throw new HarnessError(
      `splitbrain ${args.join(' ')}: exit code ${String(code)}: ${printed.stderr.slice(-LAST_WORDS).trim()}`,
    );
  } finally {
    signal.removeEventListener('abort', interrupt);
  }
}
