/**
 * Stops each sync of a node before it begins, until the host lets it go on (seccomp_unotify(2)). The nodes inherit the
 * filter from the agent, which makes none of these calls itself.
 */
import { BPF, type Instruction, packFilter } from './filter.ts';
import type { GuestFiles } from './files.ts';
import type { Guest } from './guest.ts';
import { EPOLL, packInts } from './linux.ts';

const SYNC_CALLS = { msync: 26, fsync: 74, fdatasync: 75 };
const ACTION = { allow: 0x7fff_0000, notify: 0x7fc0_0000 };
const SET_MODE_FILTER = 1;
/** A real sync is not interrupted by signals either, so only SIGKILL ends the wait. */
const NEW_LISTENER_IGNORING_SIGNALS = 8 | 32;
const REQUEST = { receive: 0xc050_2100, send: 0xc018_2101 };
/** `struct seccomp_notif` */
const NOTIFICATION = { bytes: 80, idBytes: 8, thread: 8, call: 16, firstArgument: 32 };
const CONTINUE = 1;

export interface HeldSync {
  /** The file as the agent sees it. For mapped memory, it is the node's root. */
  readonly path: string;
  /** Without an error number, the kernel makes the call. Returns false if the thread has died meanwhile. */
  release(error?: number): boolean;
}

const FILTER = packFilter([
  [BPF.loadWord, 0],
  ...Object.values(SYNC_CALLS).flatMap((call): Instruction[] => [
    [BPF.ifEqual, call, 0, 1],
    [BPF.return, ACTION.notify],
  ]),
  [BPF.return, ACTION.allow],
]);

export class GuestSyncs {
  /** The file that is ready when a sync has begun. */
  readonly listener: number;
  readonly #guest: Guest;
  readonly #files: GuestFiles;
  readonly #held = new Set<HeldSync>();

  /** Create one, before the first node starts. */
  constructor(guest: Guest, files: GuestFiles, onSync: (sync: HeldSync) => void) {
    this.#guest = guest;
    this.#files = files;
    this.listener = guest.call('seccomp', SET_MODE_FILTER, NEW_LISTENER_IGNORING_SIGNALS, FILTER);
    guest.watch(this.listener, EPOLL.in, () => {
      const sync = this.receive();
      if (sync !== undefined) onSync(sync);
    });
  }

  /** Call only when the listener is ready, or the agent would wait. Undefined if the thread has died meanwhile. */
  receive(): HeldSync | undefined {
    const notification = Buffer.alloc(NOTIFICATION.bytes);
    if (this.#guest.tryCall('ioctl', this.listener, REQUEST.receive, notification) < 0) return undefined;
    const thread = notification.readInt32LE(NOTIFICATION.thread);
    const isMapped = notification.readInt32LE(NOTIFICATION.call) === SYNC_CALLS.msync;
    const file = notification.readInt32LE(NOTIFICATION.firstArgument);
    const sync: HeldSync = {
      path: this.#files.readLink(`/proc/${thread}/${isMapped ? 'root' : `fd/${file}`}`),
      release: (error = 0) => {
        const outcome = packInts(0, 0, -error, error === 0 ? CONTINUE : 0);
        const response = Buffer.concat([notification.subarray(0, NOTIFICATION.idBytes), outcome]);
        // After a handover, the call fails and the sync stays held.
        if (this.#guest.failure === undefined) this.#held.delete(sync);
        return this.#guest.tryCall('ioctl', this.listener, REQUEST.send, response) === 0;
      },
    };
    this.#held.add(sync);
    return sync;
  }

  releaseAll(): void {
    for (const sync of this.#held) sync.release();
  }
}
