/** The numbers of Linux on x86-64 that the host needs for its system calls in the guest. */
import { constants } from 'node:os';
import { SPAWN } from './mailbox.ts';

// oxfmt-ignore
export const CALLS = {
  read: 0, write: 1, open: 2, close: 3, poll: 7, lseek: 8, ioctl: 16, pread: 17, pwrite: 18, access: 21, dup2: 33,
  socket: 41, connect: 42, sendto: 44, shutdown: 48, bind: 49, getsockname: 51, setsockopt: 54, wait4: 61, kill: 62,
  fcntl: 72, ftruncate: 77, chdir: 80, fchdir: 81, mkdir: 83, rmdir: 84, unlink: 87, readlink: 89, chmod: 90,
  fchown: 93, lchown: 94, setgroups: 116, setresuid: 117, setresgid: 119, sched_setscheduler: 144, chroot: 161,
  mount: 165, umount: 166, sethostname: 170, getdents: 217, clock_settime: 227, epoll_ctl: 233,
  inotify_add_watch: 254, unshare: 272, epoll_create: 291, pipe: 293, inotify_init: 294, fanotify_init: 300,
  fanotify_mark: 301, open_by_handle_at: 304, syncfs: 306, setns: 308, seccomp: 317, bpf: 321, pidfd_open: 434,
  epoll_pwait2: 441,
  posix_spawn: SPAWN,
};

/** Only Linux runs guests, so these are the guest's numbers too. */
export const { errno: ERRNO, signals: SIGNALS } = constants;

export const OPEN = {
  read: 0,
  write: 1,
  create: 0o1102,
  noFollow: 0o400000,
  nonblock: 0o4000,
  cloexec: 0o2000000,
};
export const EPOLL = { in: 1, priority: 2, out: 4, error: 8, hangUp: 16, add: 1, remove: 2, change: 3 };
export const SOCKET = { inet: 2, netlink: 16, stream: 1, datagram: 2, noSignal: 0x4000 };
/** Lets `wait4` return at once. */
export const NO_HANG = 1;

/** A structure whose fields have 32 bits each. */
export function packInts(...fields: number[]): Buffer {
  return Buffer.from(Int32Array.from(fields).buffer);
}

/** A structure whose fields have 64 bits each. */
export function packLongs(...fields: number[]): Buffer {
  return Buffer.from(BigInt64Array.from(fields, BigInt).buffer);
}

/** `struct timespec` */
export function packTime(nanoseconds: number, seconds = 0): Buffer {
  return packLongs(seconds + Math.floor(nanoseconds / 1e9), nanoseconds % 1e9);
}

/** `struct sockaddr_in` */
export function packAddress(address: string, port: number): Buffer {
  const bytes = packInts(SOCKET.inet, 0, 0, 0);
  bytes.writeUInt16BE(port, 2);
  bytes.set(address.split('.').map(Number), 4);
  return bytes;
}
