/** Who sends the requests of a recording: a command, or a person. Each function resolves when its sender is done. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fstatSync, openSync } from 'node:fs';
import { delimiter, resolve, sep } from 'node:path';
import { createInterface } from 'node:readline';
import { UsageError } from '../../../base/errors.ts';
import { settledWithin } from '../../../base/settle.ts';
import type { ProcessStart } from '../../../external/system.ts';
import { markOf } from '../../../platform/owner.ts';
import {
  type Group,
  TAG_VARIABLE,
  killGroup,
  membersOf,
  newTag,
  send,
} from '../../../platform/process/group.ts';

/** Lets a test runner remove its temporary files. */
const GRACE_MS = 2000;

/** The exit codes of a shell whose command is not executable, or not found. */
const CANNOT_RUN: readonly unknown[] = [126, 127];

/** A script may also end with such a code later, after it has sent requests. */
export function couldNotRun(exit: number | string, requests: number): boolean {
  return CANNOT_RUN.includes(exit) && requests === 0;
}

export function describeExit(exit: number | string): string {
  return typeof exit === 'number' ? `failed with exit code ${exit}` : `was ended by ${exit}`;
}

/** A workspace may have installed the programs of its packages at its root. */
export function listSearchPath(path = process.env['PATH']): string {
  const [nearest, ...parents] = process
    .cwd()
    .split(sep)
    .map((_, levels) => resolve('../'.repeat(levels), 'node_modules/.bin'));
  return [nearest, path, ...parents].join(delimiter);
}

/** Keeps all processes of a command from running during the work. */
export async function whilePaused(group: Group | undefined, work: () => Promise<void>): Promise<void> {
  const members = group === undefined ? [] : membersOf(group);
  for (const { pid } of members) send(pid, 'SIGSTOP');
  try {
    await work();
  } finally {
    for (const { pid } of members) send(pid, 'SIGCONT');
  }
}

interface SenderHooks {
  readonly onStart?: (group: Group) => void;
  /** Changes how the shell is started. */
  readonly enclose?: ((start: ProcessStart) => ProcessStart) | undefined;
}

/** Returns the exit code, or the name of the signal. Nothing that the command has started outlives it. */
export async function runSender(
  command: string,
  variables: Readonly<Record<string, string>>,
  outputFile: string,
  signal: AbortSignal,
  { onStart, enclose }: SenderHooks = {},
): Promise<number | string> {
  const output = openSync(outputFile, 'w');
  // Playwright starts its browser in a process group of its own, which only the tag finds.
  const { tag, descriptor } = newTag();
  const env = { ...process.env, PATH: listSearchPath(), ...variables, [TAG_VARIABLE]: tag };
  const shell = { command: '/bin/sh', args: ['-c', command], env };
  const start = enclose?.(shell) ?? shell;
  const child = spawn(start.command, start.args, {
    detached: true,
    env: start.env,
    stdio: ['ignore', output, output, descriptor],
  });
  closeSync(output);
  closeSync(descriptor);
  const exited = once(child, 'exit') as Promise<[number | null, string]>;
  const { pid } = child;
  if (pid !== undefined) {
    const leader = markOf(pid);
    onStart?.({ leader, tag });
    await once(child, 'exit', { signal }).catch(() => {
      send(-pid, 'SIGTERM');
      return settledWithin(exited, GRACE_MS);
    });
    killGroup({ leader, tag });
  }
  const [code, signalName] = await exited;
  return code ?? signalName;
}

/** Waits for Enter, or the end of a pipe. Ctrl-C cannot end a recording, because it stops the whole run. */
export async function waitForPerson(signal: AbortSignal): Promise<void> {
  const lines = createInterface({ input: process.stdin, terminal: false, signal });
  lines.once('line', () => lines.close());
  await once(lines, 'close');
  process.stdin.unref();
}

export function requirePerson(): void {
  const input = fstatSync(0);
  const isPipe = input.isFIFO() || input.isSocket();
  if (process.stdin.isTTY || isPipe) return;
  throw new UsageError(
    '--record without a command records until you press Enter, but the standard input is not a terminal or a ' +
      "pipe. Run it in a terminal, or name the command that sends the requests: --record 'npm test'",
  );
}
