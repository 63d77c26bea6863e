/**
 * The system calls of Linux that the barrier needs and Node lacks. koffi calls them in the C library, so users need no
 * compiler. Only the barrier's own process loads this file.
 */
import { getSystemErrorName } from 'node:util';
import koffi from 'koffi';

type Call = (...args: (number | Buffer)[]) => number;

/** The numbers that differ between processors. `arch` is how a seccomp filter tells them apart. */
// prettier-ignore
const PROCESSORS = {
  x64: {
    arch: 0xc0_00_00_3e,
    connect: 42, sendto: 44, sendmsg: 46, listen: 50, getpeername: 52, sendmmsg: 307, seccomp: 317,
    /** `socketcall` and `socket` of 32-bit programs. */
    legacySocketCalls: [102, 359],
  },
  arm64: {
    arch: 0xc0_00_00_b7,
    connect: 203, sendto: 206, sendmsg: 211, listen: 201, getpeername: 205, sendmmsg: 269, seccomp: 277,
    legacySocketCalls: [281],
  },
};

export const CALLS = {
  ...PROCESSORS[process.arch as keyof typeof PROCESSORS],
  io_uring_setup: 425,
  pidfd_open: 434,
  pidfd_getfd: 438,
};

const library = koffi.load(null);

/** Like the functions of node:fs, the result throws an error with a `code` and a negative `errno`. */
function declare(name: string, parameters: string, symbol = name): Call {
  const call = library.func(`int ${symbol}(${parameters})`) as Call;
  return (...args) => {
    const result = call(...args);
    if (result !== -1) return result;
    const errno = -koffi.errno();
    const code = getSystemErrorName(errno);
    throw Object.assign(new Error(`${name}: ${code}`), { code, errno });
  };
}

/** For calls that not every C library has a function for. */
function declareByNumber(name: 'seccomp' | 'pidfd_open' | 'pidfd_getfd', parameters: string): Call {
  const call = declare(name, `long, ${parameters}`, 'syscall');
  return (...args) => call(CALLS[name], ...args);
}

export const libc = {
  bind: declare('bind', 'int, void *, int'),
  close: declare('close', 'int'),
  connect: declare('connect', 'int, void *, int'),
  exit: declare('_exit', 'int'),
  fcntl: declare('fcntl', 'int, int'),
  getpeername: declare('getpeername', 'int, void *, void *'),
  getsockname: declare('getsockname', 'int, void *, void *'),
  getsockopt: declare('getsockopt', 'int, int, int, void *, void *'),
  ioctl: declare('ioctl', 'int, unsigned long, void *'),
  listen: declare('listen', 'int, int'),
  prctl: declare('prctl', 'int, long, long, long, long'),
  setsockopt: declare('setsockopt', 'int, int, int, void *, int'),
  socket: declare('socket', 'int, int, int'),
  waitid: declare('waitid', 'int, int, void *, int'),
};

export const seccomp = declareByNumber('seccomp', 'long, long, void *');
export const openPidfd = declareByNumber('pidfd_open', 'long, long');
export const copyDescriptor = declareByNumber('pidfd_getfd', 'long, long, long');

const ioctl = library.func('int ioctl(int, unsigned long, void *)');

/** Waits in a thread of Node's pool. Resolves to false if the call has failed. */
export function awaitIoctl(descriptor: number, request: number, data: Buffer): Promise<boolean> {
  return new Promise((resolve) => {
    ioctl.async(descriptor, request, data, (_: unknown, result: number) => resolve(result === 0));
  });
}

export const findAddress = (data: Buffer): bigint => koffi.address(data);
