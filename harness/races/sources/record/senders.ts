/** Runs the sender of the requests to record: a shell command of the user, or a person who then presses Enter. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fstatSync } from 'node:fs';
import { delimiter, resolve, sep } from 'node:path';
import { createInterface } from 'node:readline';
import { UsageError } from '../../../base/errors.ts';
import { settledWithin } from '../../../base/settle.ts';
import type { ProcessStart } from '../../../external/barrier.ts';
import { HiddenOutput } from '../../../store/hidden-output.ts';
import { markOf } from '../../../platform/owner.ts';
import {
  type Group,
  TAG_VARIABLE,
  killGroup,
  membersOf,
  newTag,
  send as sendSignal,
} from '../../../platform/process/group.ts';

/** The time between SIGTERM and the kill of a command, in which a test runner can remove its temporary files. */
const GRACE_MS = 2000;
const STDIN_DESCRIPTOR = 0;

/** How a command has ended: its exit code, or the name of the signal that has ended it. */
export type Exit = number | string;

const CANNOT_RUN_CODES: readonly Exit[] = [126, 127];

/** Whether the shell could not start the command. A script that has sent requests did start, whatever its exit code. */
export function couldNotRun(exit: Exit, requestCount: number): boolean {
  return CANNOT_RUN_CODES.includes(exit) && requestCount === 0;
}

export function describeExit(exit: Exit): string {
  return typeof exit === 'number' ? `failed with exit code ${exit}` : `was ended by ${exit}`;
}

/**
 * Returns a value for PATH in which a command finds the project's tools, as an npm script does. The `node_modules/.bin`
 * of each parent directory comes last, because a monorepo may install the tools of its packages at its root.
 */
export function buildSearchPath(basePath = process.env['PATH']): string {
  const depth = process.cwd().split(sep).length;
  const [projectBin, ...parentBins] = Array.from({ length: depth }, (_, levelsUp) =>
    resolve('../'.repeat(levelsUp), 'node_modules/.bin'),
  );
  return [projectBin, basePath, ...parentBins].join(delimiter);
}

/** Suspends all processes of a command during the work. Without a group, as for a person, it only does the work. */
export async function whilePaused(group: Group | undefined, work: () => Promise<void>): Promise<void> {
  const members = group === undefined ? [] : membersOf(group);
  for (const { pid } of members) sendSignal(pid, 'SIGSTOP');
  try {
    await work();
  } finally {
    for (const { pid } of members) sendSignal(pid, 'SIGCONT');
  }
}

interface SenderHooks {
  /** Gets the command's group of processes as soon as the shell has started. */
  readonly onStart?: (group: Group) => void;
  /** Changes how the shell is started. Callers use it to keep the command away from the user's own databases. */
  readonly enclose?: ((start: ProcessStart) => ProcessStart) | undefined;
}

/**
 * Runs a shell command until it exits or the signal aborts. No process that the command has started outlives the call.
 *
 * @param variables the environment variables that the command gets in addition to those of this process
 * @param outputFile gets the command's standard output and standard error, with the secrets hidden
 */
export async function runSender(
  command: string,
  variables: Readonly<Record<string, string>>,
  outputFile: string,
  signal: AbortSignal,
  { onStart, enclose }: SenderHooks = {},
): Promise<Exit> {
  const output = new HiddenOutput(outputFile);
  // All descendants inherit the tag, as a variable and as a file descriptor. That finds even the processes that leave
  // the process group, as Playwright's browser does.
  const { tag, descriptor: tagDescriptor } = newTag();
  const env = { ...process.env, PATH: buildSearchPath(), ...variables, [TAG_VARIABLE]: tag };
  const shell = { command: '/bin/sh', args: ['-c', command], env };
  const start = enclose?.(shell) ?? shell;
  const child = spawn(start.command, start.args, {
    detached: true,
    env: start.env,
    stdio: ['ignore', output.descriptor, output.descriptor, tagDescriptor],
  });
  closeSync(tagDescriptor);
  const exited = once(child, 'exit') as Promise<[code: number | null, signalName: string]>;
  const { pid } = child;
  // Without a pid, the start has failed, and `exited` rejects with the error.
  if (pid !== undefined) {
    const group = { leader: markOf(pid), tag };
    onStart?.(group);
    // This wait rejects when the signal aborts, and the command is then asked to stop.
    await once(child, 'exit', { signal }).catch(() => {
      // A negative pid addresses the whole process group.
      sendSignal(-pid, 'SIGTERM');
      return settledWithin(exited, GRACE_MS);
    });
    killGroup(group);
  }
  const [code, signalName] = await exited.finally(() => output.close());
  return code ?? signalName;
}

/** Waits for Enter, or for the end of piped input. Ctrl-C cannot end a recording, because it stops the whole run. */
export async function waitForPerson(signal: AbortSignal): Promise<void> {
  const lines = createInterface({ input: process.stdin, terminal: false, signal });
  lines.once('line', () => lines.close());
  await once(lines, 'close');
  // An open standard input would keep this process from exiting.
  process.stdin.unref();
}

/** Throws a UsageError unless the standard input is a terminal or a pipe, from which an Enter can come. */
export function assertInteractiveInput(): void {
  const input = fstatSync(STDIN_DESCRIPTOR);
  const isPipe = input.isFIFO() || input.isSocket();
  if (process.stdin.isTTY || isPipe) return;
  throw new UsageError(
    '--record without a command records until you press Enter, but the standard input is not a terminal or a ' +
      "pipe. Run it in a terminal, or name the command that sends the requests: --record 'npm test'",
  );
}
