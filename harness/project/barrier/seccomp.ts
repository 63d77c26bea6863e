/**
 * A seccomp filter that makes the kernel hold a process at `connect`, until a supervisor has responded. Every child
 * inherits the filter, and none can remove it. If the supervisor is gone, the call fails.
 * seccomp_unotify(2) describes the interface.
 */
import { readSync, writeSync } from 'node:fs';
import { constants } from 'node:os';
import { attempt } from '../../base/attempt.ts';
import { withFile } from '../../platform/process/with-file.ts';
import { CALLS, awaitIoctl, findAddress, libc, seccomp } from './libc.ts';

/** An instruction of classic BPF. A jump gives the numbers of instructions to skip. */
type Instruction = readonly [operation: number, operand: number, ifTrue?: number, ifFalse?: number];

/** A call that changes a file (file-calls.ts). */
export interface HeldFileCall {
  readonly number: number;
  /** The call is held only if each of these arguments has one of these bits. */
  readonly anyBits?: readonly (readonly [position: number, bits: number])[];
  /** The position of the file's descriptor. Writes to the standard streams are not held. */
  readonly descriptor?: number;
}

const HELD_CALLS = ['connect', 'listen', 'getpeername'] as const;
const OPERATION = { load: 0x20, ifEqual: 0x15, ifAtLeast: 0x35, ifAnyBit: 0x45, return: 0x06 };
const ACTION = { allow: 0x7f_ff_00_00, notify: 0x7f_c0_00_00, fail: 0x00_05_00_00 };
/** In `struct seccomp_data`, which a notification has at `DATA_OFFSET`. */
const FIELD = { call: 0, arch: 4, arguments: 16 };
const DATA_OFFSET = 16;
const THREAD_OFFSET = 8;
/** In `struct seccomp_notif_resp`. */
const RESPONSE = { errno: 16, flags: 20 };
const BYTES = { instruction: 8, argument: 8, program: 16, notification: 80, response: 24 };
const IOCTL = { receive: 0xc0_50_21_00, send: 0xc0_18_21_01, isValid: 0x80_08_21_02 };
const FLAG = { allowSpeculation: 4, newListener: 8, ignoreSignals: 32 };
const SET_MODE_FILTER = 1;
const RESPONSE_CONTINUE = 1;
const SET_NO_NEW_PRIVILEGES = 38;
const FIRST_OWN_DESCRIPTOR = 3;
const FIRST_X32_CALL = 0x40_00_00_00;
const MSG_FASTOPEN = 0x20_00_00_00;
const { EACCES, ENOSYS, EOPNOTSUPP } = constants.errno;

const ALLOW: Instruction = [OPERATION.return, ACTION.allow];
const HOLD: Instruction = [OPERATION.return, ACTION.notify];
const load = (offset: number): Instruction => [OPERATION.load, offset];
const fail = (errno: number): Instruction => [OPERATION.return, ACTION.fail | errno];
/** Runs the block if the test holds. The block must return. */
const when = (test: number, operand: number, ...block: Instruction[]): Instruction[] => [
  [test, operand, 0, block.length],
  ...block,
];

function holdFileCall({ number, anyBits = [], descriptor }: HeldFileCall): Instruction[] {
  // If the test holds, the jump skips the ALLOW, and the next requirement follows.
  const requireArgument = (position: number, test: number, operand: number): Instruction[] => [
    load(FIELD.arguments + position * BYTES.argument),
    [test, operand, 1, 0],
    ALLOW,
  ];
  const tests = anyBits.flatMap(([position, bits]) => requireArgument(position, OPERATION.ifAnyBit, bits));
  if (descriptor !== undefined)
    tests.push(...requireArgument(descriptor, OPERATION.ifAtLeast, FIRST_OWN_DESCRIPTOR));
  return when(OPERATION.ifEqual, number, ...tests, HOLD);
}

/** The other ways to connect look unsupported, so programs fall back to `connect`. */
function writeFilter(fileCalls: readonly HeldFileCall[]): Instruction[] {
  const refuseFastOpen = (call: number, flagsPosition: number): Instruction[] =>
    when(
      OPERATION.ifEqual,
      call,
      load(FIELD.arguments + flagsPosition * BYTES.argument),
      ...when(OPERATION.ifAnyBit, MSG_FASTOPEN, fail(EOPNOTSUPP)),
      ALLOW,
    );
  const native = [
    load(FIELD.call),
    ...when(OPERATION.ifAtLeast, FIRST_X32_CALL, fail(ENOSYS)),
    ...HELD_CALLS.flatMap((name) => when(OPERATION.ifEqual, CALLS[name], HOLD)),
    ...when(OPERATION.ifEqual, CALLS.io_uring_setup, fail(ENOSYS)),
    ...refuseFastOpen(CALLS.sendto, 3),
    ...refuseFastOpen(CALLS.sendmsg, 2),
    ...refuseFastOpen(CALLS.sendmmsg, 3),
    ...fileCalls.flatMap(holdFileCall),
    ALLOW,
  ];
  // A 32-bit program has other call numbers, which the supervisor does not know. So it may not create sockets.
  const legacy = [
    load(FIELD.call),
    ...[...CALLS.legacySocketCalls, CALLS.io_uring_setup].flatMap((call) =>
      when(OPERATION.ifEqual, call, fail(EACCES)),
    ),
    ALLOW,
  ];
  // A jump skips at most 255 instructions, so the long block comes last.
  return [load(FIELD.arch), [OPERATION.ifEqual, CALLS.arch, legacy.length, 0], ...legacy, ...native];
}

/** A `struct sock_fprog`. Its instructions lie behind it in the same memory, so they live as long as it does. */
function encodeProgram(instructions: readonly Instruction[]): Buffer {
  const memory = Buffer.alloc(BYTES.program + instructions.length * BYTES.instruction);
  memory.writeUInt16LE(instructions.length);
  memory.writeBigUInt64LE(findAddress(memory) + BigInt(BYTES.program), 8);
  for (const [at, [operation, operand, ifTrue = 0, ifFalse = 0]] of instructions.entries()) {
    const offset = BYTES.program + at * BYTES.instruction;
    memory.set([operation, 0, ifTrue, ifFalse], offset);
    memory.writeUInt32LE(operand, offset + 4);
  }
  return memory.subarray(0, BYTES.program);
}

/** The same language filters the packets of a socket. */
export const DROP_PACKETS = encodeProgram([[OPERATION.return, 0]]);

/** Filters the calling thread and its later children. Returns the descriptor from which their calls are received. */
export function installFilter(fileCalls: readonly HeldFileCall[] = []): number {
  const program = encodeProgram(writeFilter(fileCalls));
  const flags = FLAG.newListener | FLAG.allowSpeculation;
  // Before Linux 5.19, a signal can interrupt a held call, which is then made again.
  const install = (): number =>
    attempt(() => seccomp(SET_MODE_FILTER, flags | FLAG.ignoreSignals, program)) ??
    seccomp(SET_MODE_FILTER, flags, program);
  const asAdministrator = attempt(install);
  if (asAdministrator !== undefined) return asAdministrator;
  // Any other user must first give up programs that gain rights, such as sudo.
  libc.prctl(SET_NO_NEW_PRIVILEGES, 1, 0, 0, 0);
  return install();
}

/** The kernel makes a call that may `proceed`. Any other call only returns 0, or fails with this negative errno. */
export type Outcome = 'proceed' | number;

/** A system call whose thread waits for a response. */
export class HeldCall {
  readonly number: number;
  /** Undefined for a call that changes a file. Any other call takes a socket as its first argument. */
  readonly name: (typeof HELD_CALLS)[number] | undefined;
  readonly thread: number;
  readonly descriptor: number;
  readonly #listener: number;
  readonly #notification: Buffer;

  constructor(listener: number, notification: Buffer) {
    this.#listener = listener;
    this.#notification = notification;
    this.thread = notification.readUInt32LE(THREAD_OFFSET);
    this.number = notification.readInt32LE(DATA_OFFSET + FIELD.call);
    this.name = HELD_CALLS.find((name) => CALLS[name] === this.number);
    this.descriptor = this.readInteger(0);
  }

  readInteger(position: number): number {
    return Number(BigInt.asIntN(32, this.#readArgument(position)));
  }

  isNull(position: number): boolean {
    return this.#readArgument(position) === 0n;
  }

  /** Reads the memory that an argument points to. */
  read(position: number, length: number): Buffer {
    const data = Buffer.alloc(length);
    withFile(`/proc/${this.thread}/mem`, 'r', (memory) =>
      readSync(memory, data, 0, length, this.#readArgument(position)),
    );
    return data;
  }

  write(position: number, data: Buffer): void {
    withFile(`/proc/${this.thread}/mem`, 'r+', (memory) => {
      // After a signal, the thread may use this memory for something else.
      libc.ioctl(this.#listener, IOCTL.isValid, this.#notification);
      writeSync(memory, data, 0, data.length, Number(this.#readArgument(position)));
    });
  }

  respond(outcome: Outcome): void {
    const response = Buffer.alloc(BYTES.response);
    response.writeBigUInt64LE(this.#notification.readBigUInt64LE());
    if (outcome === 'proceed') response.writeUInt32LE(RESPONSE_CONTINUE, RESPONSE.flags);
    else response.writeInt32LE(outcome, RESPONSE.errno);
    // The process may have been killed meanwhile.
    attempt(() => libc.ioctl(this.#listener, IOCTL.send, response));
  }

  #readArgument(position: number): bigint {
    return this.#notification.readBigUInt64LE(DATA_OFFSET + FIELD.arguments + position * BYTES.argument);
  }
}

/** Blocks the thread. Undefined if the caller has gone meanwhile. */
export function receiveNotification(listener: number): Buffer | undefined {
  const notification = Buffer.alloc(BYTES.notification);
  return attempt(() => libc.ioctl(listener, IOCTL.receive, notification)) === 0 ? notification : undefined;
}

/** Never ends. */
export async function receiveCalls(listener: number, onCall: (call: HeldCall) => void): Promise<never> {
  for (;;) {
    const notification = Buffer.alloc(BYTES.notification);
    if (await awaitIoctl(listener, IOCTL.receive, notification)) onCall(new HeldCall(listener, notification));
  }
}
