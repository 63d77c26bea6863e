/**
 * The facts about this machine that tell what containers can do, such as where Docker publishes their ports. Other
 * modules take them as an argument.
 */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { tryReadFile } from '../../base/attempt.ts';
import { findAddress, parseSocketPath } from './address.ts';

export interface Machine {
  /** Only on Linux can a container load the packages that are installed here. */
  readonly platform: NodeJS.Platform;
  /** The address of Docker's machine, if the user has set it. */
  readonly hostOverride: string | undefined;
  readonly gateway: string | undefined;
  readonly isContainer: boolean;
  /** Whether Docker's bridge is a device of this machine. */
  readonly hasBridge: boolean;
  /** Whether Docker's address is invalid, or a local socket that accepts no connection. */
  readonly lacksDocker: boolean;
}

export async function inspectMachine(address = findAddress()): Promise<Machine> {
  const hostOverride = process.env.TESTCONTAINERS_HOST_OVERRIDE;
  const socket = parseSocketPath(address ?? '');
  return {
    platform: process.platform,
    hostOverride: hostOverride === '' ? undefined : hostOverride,
    gateway: readDefaultGateway(),
    isContainer: existsSync('/.dockerenv'),
    hasBridge: existsSync('/sys/class/net/docker0'),
    lacksDocker: address === undefined || (socket !== undefined && !(await acceptsConnection(socket))),
  };
}

/** A daemon that was killed leaves its socket behind, so the file alone proves nothing. */
async function acceptsConnection(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

function readDefaultGateway(): string | undefined {
  const routes = tryReadFile('/proc/net/route')
    .split('\n')
    .map((line) => line.split('\t'));
  const bytes = routes.find(([, destination]) => destination === '00000000')?.[2]?.match(/../g);
  return bytes
    ?.reverse()
    .map((byte) => parseInt(byte, 16))
    .join('.');
}
