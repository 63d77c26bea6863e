/**
 * Starts a node's program in the guest. The agent takes on the node's namespace, cgroup, root and user for one call, so
 * that the program inherits them, and no launcher has to be emulated.
 */
import { getSystemErrorMessage } from 'node:util';
import { posix } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import type { NodeId } from '../../node/program.ts';
import type { GuestFiles } from './guest/files.ts';
import type { Guest } from './guest/guest.ts';
import type { Slot } from './guest/layout.ts';
import { ERRNO, OPEN, packInts } from './guest/linux.ts';
import type { GuestNetwork } from './network.ts';
import type { NodeRoot } from './root.ts';

const NEW_UTS_NAMESPACE = 0x0400_0000;
/**
 * How late a program's timers may fire, so that several share one interrupt. Linux's default is 50 µs. Each wake-up is
 * expensive for QEMU, and this saves a third of the time of an idle cluster in Go.
 */
const TIMER_SLACK_NS = 1_000_000;
const SET_FILE_FLAGS = 4;
/** `posix_spawnattr_t`, with the flags for a new session, and for the default handling of all signals. */
export const ATTRIBUTES = Buffer.concat([packInts(0x8c, 0), Buffer.alloc(128, 0xff)], 336);

export interface Command {
  readonly words: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
}

export interface NodeContext {
  readonly id: NodeId;
  readonly guest: Guest;
  readonly files: GuestFiles;
  readonly network: GuestNetwork;
  readonly slot: Slot;
}

export interface Started {
  readonly pid: number;
  /** A pipe with the standard output and the standard error, in the order in which they were written. */
  readonly output: number;
}

/** Throws a UsageError if the image cannot run the command. */
export function startProcess(place: NodeContext, root: NodeRoot, command: Command): Started {
  const { id, guest, files, network, slot } = place;
  const { uid, gid } = root.account;
  const ends = Buffer.alloc(2 * Int32Array.BYTES_PER_ELEMENT);
  guest.call('pipe', ends, OPEN.cloexec);
  const output = ends.readInt32LE(0);
  const writeEnd = ends.readInt32LE(Int32Array.BYTES_PER_ELEMENT);
  guest.call('fcntl', output, SET_FILE_FLAGS, OPEN.nonblock);
  // A program may open /dev/stdout.
  guest.call('fchown', writeEnd, uid, gid);
  guest.call('unshare', NEW_UTS_NAMESPACE);
  guest.call('sethostname', id, id.length);
  const devNull = files.open('/dev/null');
  // Sets the agent's standard input, output and error, which the program inherits.
  const redirect = (to: number): void =>
    [devNull, to, to].forEach((file, at) => guest.tryCall('dup2', file, at));
  redirect(writeEnd);
  // The id 0 moves the writing process, which is the agent.
  files.write(`${slot.cgroup}/cgroup.procs`, '0');
  try {
    const pid = network.enter(id, () => root.enter(() => spawn(guest, root, command)));
    files.write(`/proc/${pid}/timerslack_ns`, String(TIMER_SLACK_NS));
    return { pid, output };
  } finally {
    files.write(`${posix.dirname(slot.cgroup)}/cgroup.procs`, '0');
    redirect(devNull);
    for (const file of [writeEnd, devNull]) guest.tryCall('close', file);
  }
}

function spawn(guest: Guest, { account }: NodeRoot, { words, env, workingDirectory }: Command): number {
  const { uid, gid, groups } = account;
  const [name] = words;
  const paths = name.includes('/')
    ? [name]
    : env['PATH'].split(':').map((directory) => posix.join(directory, name));
  const variables = Object.entries(env).map((variable) => variable.join('='));
  const pid = packInts(0);
  guest.call('chdir', workingDirectory);
  guest.call('setgroups', groups.length, packInts(...groups));
  // The saved ids stay those of root, so that the agent can go back.
  guest.call('setresgid', gid, gid, 0);
  guest.call('setresuid', uid, uid, 0);
  const path = paths.find((candidate) => guest.tryCall('access', candidate, 0) === 0);
  const result =
    path === undefined ? undefined : guest.tryCall('posix_spawn', pid, path, 0, ATTRIBUTES, words, variables);
  guest.call('setresuid', 0, 0, 0);
  guest.call('setresgid', 0, 0, 0);
  if (result === 0) return pid.readInt32LE();
  throw new UsageError(`--runtime vm: system.command: cannot start ${name}: ${explainError(result)}`);
}

function explainError(error: number | undefined): string {
  if (error === undefined) return 'the image has no such program';
  if (error === -ERRNO.ENOENT) return 'the image lacks its interpreter or its dynamic linker';
  if (error !== -ERRNO.ENOEXEC) return getSystemErrorMessage(error);
  return 'it is not a program for Linux on x86-64; a script must begin with #!, without a byte order mark';
}
