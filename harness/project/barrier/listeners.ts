/**
 * The servers inside the command that its processes reach without a relay. A server in a Node process, such as a fake
 * Redis, is a part of the tests. Any other program may be a tunnel, or a database on the user's files.
 */
import { readlinkSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import type { Destination } from '../destination.ts';
import type { HeldCall } from './seccomp.ts';
import { type RawSocket, findProcessId, inspectSocket, parseAddress } from './sockets.ts';

interface Listener {
  readonly pid: number;
  readonly program: string;
  readonly descriptor: number;
  readonly inode: number;
  /** Another program may have the same port on another address. */
  readonly hosts: readonly string[];
}

export class Listeners {
  /** By port or path. The last server counts. */
  readonly #byEndpoint = new Map<string, Listener>();

  add({ thread, descriptor }: HeldCall): void {
    inspectSocket(thread, descriptor, (socket) => {
      const at = parseAddress(socket.address);
      if (at === undefined) return;
      this.#byEndpoint.set(locate(at, thread), {
        pid: findProcessId(thread),
        program: findProgram(thread),
        descriptor,
        inode: socket.inode,
        hosts: listHosts(at, socket),
      });
    });
  }

  /** Whether the thread may connect to this address without a relay. */
  has(to: Destination, thread: number): boolean {
    const listener = this.#byEndpoint.get(locate(to, thread));
    if (listener?.hosts.includes(to.host) !== true) return false;
    const name = basename(listener.program);
    // The processes of one program, and Podman's conmon, pass descriptors over Unix sockets, which a relay cannot do.
    const mayPassDescriptors =
      to.host === '' && (listener.program === findProgram(thread) || name === 'conmon');
    const isNode = /^node(?:js)?\b/.test(name);
    if (!mayPassDescriptors && !isNode) return false;
    // The socket must still be listening. A script may have listened only to find a free port for a database.
    const isSame = (socket: RawSocket): boolean => socket.inode === listener.inode && socket.isListening;
    return attempt(() => inspectSocket(listener.pid, listener.descriptor, isSame)) === true;
  }
}

const findProgram = (thread: number): string => readlinkSync(`/proc/${thread}/exe`);

function listHosts({ host }: Destination, socket: RawSocket): string[] {
  const ipv4 = ['0.0.0.0', '127.0.0.1'];
  if (host === '::') return ['::', '::1', ...(socket.isIpv6Only ? [] : ipv4)];
  return host === '0.0.0.0' ? ipv4 : [host];
}

function locate({ host, endpoint }: Destination, thread: number): string {
  const isRelativePath = host === '' && !/^[\0/]/.test(endpoint);
  return isRelativePath ? resolve(readlinkSync(`/proc/${thread}/cwd`), endpoint) : endpoint;
}
