/**
 * The host's end of the mailbox and the gates (mailbox.ts).
 *
 * A gate is a full pipe. QEMU writes to it in the middle of one instruction of the guest, so no guest time passes until
 * the host empties the pipe. Any other way to pause a guest, such as QEMU's monitor, takes effect at the host's time.
 *
 * The pipes and the memory have no names, so a killed process leaves nothing behind. Node.js can neither create them
 * nor wait for a pipe synchronously with a timeout, hence the calls of the C library.
 */
import { closeSync, ftruncateSync, readSync, writeSync } from 'node:fs';
import { HarnessError } from '../../../base/errors.ts';
import { withoutWarnings } from '../../../simulator/builtins/internals.ts';
import { MAILBOX } from './mailbox.ts';

const PIPE_BYTES = 4096;
const FILLING = Buffer.alloc(PIPE_BYTES);
const LINUX = {
  cloexec: 0o2000000,
  memfdCloexec: 1,
  setFlags: 4,
  setPipeSize: 1031,
  readWrite: 3,
  shared: 1,
};
const POLLIN = 1;

type Pipe = readonly [read: number, write: number];

let loaded: ReturnType<typeof loadLibc> | undefined;

function loadLibc() {
  const ffi = withoutWarnings(() => process.getBuiltinModule('node:ffi'));
  const { functions } = ffi.dlopen('libc.so.6', {
    pipe2: { arguments: ['buffer', 'int32'], return: 'int32' },
    fcntl: { arguments: ['int32', 'int32', 'int32'], return: 'int32' },
    poll: { arguments: ['buffer', 'int32', 'int32'], return: 'int32' },
    memfd_create: { arguments: ['string', 'int32'], return: 'int32' },
    mmap: { arguments: ['int64', 'int64', 'int32', 'int32', 'int32', 'int64'], return: 'int64' },
    munmap: { arguments: ['int64', 'int64'], return: 'int32' },
  });
  return { ...functions, toBuffer: ffi.toBuffer };
}

function check<Result extends number | bigint>(result: Result): Result {
  if (result < 0) throw new HarnessError('cannot start a guest: this process is out of files or memory');
  return result;
}

export class Channel {
  readonly mailbox: Buffer;
  /** The descriptors that QEMU inherits. */
  readonly files: { mailbox: number; console: number; ready: number; gates: readonly number[] };
  readonly #libc = (loaded ??= loadLibc());
  readonly #address: bigint;
  readonly #ready: Pipe;
  readonly #gates: readonly Pipe[];
  readonly #polled: Buffer;
  readonly #scratch = Buffer.alloc(PIPE_BYTES);
  #turn = 0;

  constructor() {
    const libc = this.#libc;
    const [mailbox, console] = ['mailbox', 'console'].map((name) =>
      check(libc.memfd_create(name, LINUX.memfdCloexec)),
    );
    ftruncateSync(mailbox, MAILBOX.bytes);
    this.#address = check(libc.mmap(0n, BigInt(MAILBOX.bytes), LINUX.readWrite, LINUX.shared, mailbox, 0n));
    this.mailbox = libc.toBuffer(this.#address, MAILBOX.bytes, false);
    this.#ready = this.#createPipe();
    this.#gates = [this.#createPipe(), this.#createPipe()];
    this.#polled = Buffer.from(Int32Array.of(this.#ready[0], POLLIN).buffer);
    this.files = { mailbox, console, ready: this.#ready[1], gates: this.#gates.map(([, write]) => write) };
    writeSync(this.files.gates[0], FILLING);
    // `openGate` fills a pipe to one byte below its size, and relies on the byte that the guest has written at its last
    // passage. The second gate has had no passage yet, so write that byte here.
    writeSync(this.files.gates[1], FILLING, 0, 1);
  }

  /** Waits until the guest stands at a gate. Returns false after the timeout, or if a signal has come. */
  awaitGate(timeoutMs: number): boolean {
    if (this.#libc.poll(this.#polled, 1, timeoutMs) < 1) return false;
    readSync(this.#ready[0], this.#scratch, 0, 1, null);
    // QEMU has made its ends non-blocking, and would poll them.
    if (this.#turn === 0) for (const gate of this.files.gates) this.#libc.fcntl(gate, LINUX.setFlags, 0);
    return true;
  }

  /** Lets the guest run to the other gate. */
  openGate(): void {
    const [read] = this.#gates[this.#turn++ % 2];
    writeSync(this.files.gates[this.#turn % 2], FILLING, 0, PIPE_BYTES - 1);
    readSync(read, this.#scratch);
  }

  /** The mailbox must not be touched afterwards. */
  close(): void {
    this.#libc.munmap(this.#address, BigInt(MAILBOX.bytes));
    const { mailbox, console } = this.files;
    for (const file of [mailbox, console, ...this.#ready, ...this.#gates.flat()]) closeSync(file);
  }

  #createPipe(): Pipe {
    const ends = new Int32Array(2);
    check(this.#libc.pipe2(Buffer.from(ends.buffer), LINUX.cloexec));
    check(this.#libc.fcntl(ends[1], LINUX.setPipeSize, PIPE_BYTES));
    return [ends[0], ends[1]];
  }
}
