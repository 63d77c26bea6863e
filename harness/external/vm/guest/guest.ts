/**
 * A running guest, in lockstep with the simulator's world. The host makes system calls in it, through the agent.
 *
 * Only one side runs at a time. The world lets its time pass only as far as the guest has come, and the guest runs only
 * until the world's next event, or until one of its watched files is ready. So the host's code takes no guest time, and
 * the host's load changes nothing.
 */
import { getSystemErrorName } from 'node:util';
import { HarnessError, MachineFailure } from '../../../base/errors.ts';
import { NANOS_PER_MS, formatDuration } from '../../../base/time.ts';
import { processorMsOf } from '../../../platform/process-table.ts';
import type { SimHost } from '../../../simulator/application/host.ts';
import { runOnHost } from '../../../simulator/guard/host.ts';
import { EVENT, type SimPeer, type World } from '../../../simulator/world.ts';
import { CALLS, EPOLL, ERRNO, OPEN, packInts, packLongs, packTime } from './linux.ts';
import { BUFFERS_OFFSET, MAILBOX, WORD } from './mailbox.ts';
import type { Qemu } from './qemu.ts';

export type Call = keyof typeof CALLS;
/** A text, bytes and a list become pointers. A list ends with a zero. The kernel's changes of bytes are copied back. */
export type Argument = number | string | Uint8Array | readonly Argument[];

/**
 * The guest runs at least this long, so that a burst of the harness's timers costs one turn. It also runs at most this
 * long, because the host's event loop is blocked meanwhile.
 */
const SLICE_MS = { min: 0.5, max: 100 };
/** In real time. A slice of a busy guest takes a few seconds. */
const HANG_MS = 30_000;
const POLL_MS = 100;
const EVENTS_MAX = 64;
/** `struct epoll_event` */
const EVENT_BYTES = 12;
const READ_BYTES = 65_536;
const WORD_BYTES = 8;
/** SCHED_FIFO with SCHED_RESET_ON_FORK. */
const REAL_TIME_NOT_INHERITED = 0x4000_0001;
const HIGHEST_PRIORITY = 99;

/** A file of the guest whose readiness becomes an event of the world. */
export interface Watch {
  /** Takes the bits of `EPOLL`. With 0, only errors are reported. */
  change(events: number): void;
  /** Also closes the file. */
  close(): void;
}

export class Guest implements SimPeer {
  /** Set once the guest has panicked or hung. Each call then fails with EIO, so that the run can end in order. */
  failure: MachineFailure | undefined;
  readonly #qemu: Qemu;
  readonly #world: World;
  readonly #harness: SimHost;
  readonly #mailbox: Buffer;
  readonly #epoll: number;
  readonly #listeners = new Map<number, (events: number) => void>();
  readonly #events = Buffer.alloc(EVENTS_MAX * EVENT_BYTES);
  readonly #readBuffer = Buffer.alloc(READ_BYTES);
  /** The guest's monotonic clock at time 0 of the world. */
  #originNs = 0;
  #monotonicNs = 0;
  #usedBytes = 0;

  constructor(qemu: Qemu, world: World, harness: SimHost) {
    this.#qemu = qemu;
    this.#world = world;
    this.#harness = harness;
    this.#mailbox = qemu.channel.mailbox;
    this.#awaitGate();
    this.#originNs = this.#monotonicNs - world.now;
    this.#epoll = this.tryCall('epoll_create', OPEN.cloexec);
    // No node then runs between two calls of the host, unless a call has to wait.
    this.tryCall('sched_setscheduler', 0, REAL_TIME_NOT_INHERITED, packInts(HIGHEST_PRIORITY));
  }

  /** The guest's time, on the world's clock. It is a little ahead of the world. */
  get nowNs(): number {
    return this.#monotonicNs - this.#originNs;
  }

  /** Converts a time of the guest's monotonic clock. */
  toWorldNs(monotonicNs: number): number {
    return monotonicNs - this.#originNs;
  }

  /** Returns a negative error number if the call fails. */
  tryCall(call: Call, ...args: Argument[]): number {
    if (this.failure !== undefined) return -ERRNO.EIO;
    const mailbox = this.#mailbox;
    this.#usedBytes = BUFFERS_OFFSET;
    const words = args.map((argument) => this.#encode(argument));
    mailbox.fill(0, 0, WORD.result * WORD_BYTES);
    for (const [at, word] of [CALLS[call], ...words].entries())
      mailbox.writeBigInt64LE(BigInt(word), at * WORD_BYTES);
    this.#qemu.channel.openGate();
    if (!this.#awaitGate()) return -ERRNO.EIO;
    for (const [at, argument] of args.entries())
      if (argument instanceof Uint8Array) mailbox.copy(argument, 0, words[at] - MAILBOX.address);
    return this.#readWord(WORD.result);
  }

  /** Throws a HarnessError if the call fails. */
  call(call: Call, ...args: Argument[]): number {
    const result = this.tryCall(call, ...args);
    if (result >= 0) return result;
    const texts = args.filter((argument) => typeof argument === 'string').join(', ');
    throw (
      this.failure ?? new HarnessError(`${call}(${texts}) failed in the guest: ${getSystemErrorName(result)}`)
    );
  }

  /** Returns the next bytes, which are empty at the end of the file, or a negative error number. */
  read(file: number, offset?: number): Buffer | number {
    const call = offset === undefined ? 'read' : 'pread';
    const length = this.tryCall(call, file, this.#readBuffer, READ_BYTES, offset ?? 0);
    return length < 0 ? length : Buffer.from(this.#readBuffer.subarray(0, length));
  }

  /** Calls `listener` on the harness's host, whenever the file is ready. */
  watch(file: number, events: number, listener: (events: number) => void): Watch {
    const control = (operation: number, wanted: number): void =>
      void this.tryCall('epoll_ctl', this.#epoll, operation, file, packInts(wanted, file, 0));
    this.#listeners.set(file, listener);
    control(EPOLL.add, events);
    return {
      change: (wanted) => control(EPOLL.change, wanted),
      close: () => {
        // The number may belong to another file by now.
        if (this.#listeners.get(file) !== listener) return;
        this.#listeners.delete(file);
        this.tryCall('close', file);
      },
    };
  }

  runUntil(dueNs: number): boolean {
    if (dueNs <= this.nowNs || this.failure !== undefined) return false;
    const sliceMs = Math.min(Math.max((dueNs - this.nowNs) / NANOS_PER_MS, SLICE_MS.min), SLICE_MS.max);
    const timeout = packTime(Math.ceil(sliceMs * NANOS_PER_MS));
    const count = this.tryCall('epoll_pwait2', this.#epoll, this.#events, EVENTS_MAX, timeout);
    for (let at = 0; at < count; at++) this.#scheduleReadyFile(at, count);
    return true;
  }

  /** Later calls fail. */
  close(): Promise<void> {
    this.failure ??= new MachineFailure('the guest was stopped');
    return this.#qemu.close();
  }

  /** The events keep their order, and all of them run before the guest's next slice. */
  #scheduleReadyFile(at: number, count: number): void {
    const events = this.#events.readUInt32LE(at * EVENT_BYTES);
    const file = this.#events.readInt32LE(at * EVENT_BYTES + Int32Array.BYTES_PER_ELEMENT);
    const listener = this.#listeners.get(file);
    // One nanosecond apart, and just before the guest's present time.
    const delayNs = this.nowNs - (count - at) - this.#world.now;
    this.#world.after(delayNs / NANOS_PER_MS, EVENT.wait, () => {
      // An earlier event may have closed the file.
      if (this.#listeners.get(file) === listener) runOnHost(this.#harness, () => listener?.(events));
    });
  }

  #encode(argument: Argument): number {
    if (typeof argument === 'number') return argument;
    if (typeof argument === 'string') return this.#encode(Buffer.from(`${argument}\0`));
    if (!(argument instanceof Uint8Array))
      return this.#encode(packLongs(...argument.map((item) => this.#encode(item)), 0));
    const offset = this.#usedBytes;
    this.#mailbox.set(argument, offset);
    this.#usedBytes += Math.ceil(argument.length / WORD_BYTES) * WORD_BYTES;
    return MAILBOX.address + offset;
  }

  #readWord(index: number): number {
    return Number(this.#mailbox.readBigInt64LE(index * WORD_BYTES));
  }

  /** Waits until the agent has finished its call, and reads its clock. Returns false if the guest has failed. */
  #awaitGate(): boolean {
    if (!this.#qemu.channel.awaitGate(POLL_MS))
      this.failure = runOnHost(undefined, () => this.#awaitLateGate());
    this.#monotonicNs = this.#readWord(WORD.seconds) * 1e9 + this.#readWord(WORD.nanoseconds);
    return this.failure === undefined;
  }

  /** On a busy machine, QEMU gets only a part of a core. So while it computes, only its CPU time counts. */
  #awaitLateGate(): MachineFailure | undefined {
    const qemu = this.#qemu;
    let cpuMs = processorMsOf(qemu.pid);
    for (let spentMs = 0; spentMs < HANG_MS;) {
      if (qemu.channel.awaitGate(POLL_MS)) return undefined;
      if (qemu.hasExited) return qemu.explainExit();
      const previousCpuMs = cpuMs;
      cpuMs = processorMsOf(qemu.pid);
      const isComputing = cpuMs !== previousCpuMs;
      spentMs += isComputing ? cpuMs - previousCpuMs : POLL_MS;
    }
    return new MachineFailure(
      `the guest hangs: it has not responded for ${formatDuration(HANG_MS)}. A program with real-time priority ` +
        'that never waits can cause that; use --runtime docker or process for it',
    );
  }
}
