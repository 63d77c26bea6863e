/**
 * Keeps the machine's other users away from the server. Every user can connect to a loopback address, and the server
 * has no login. But the client's socket is then on this machine too, and Linux lists the owner of each socket.
 */
import { type Socket, SocketAddress } from 'node:net';
import { endianness } from 'node:os';
import { tryReadFile } from '../../base/attempt.ts';
import { parsePort } from '../../platform/process/socket-table.ts';

type Connection = Pick<Socket, 'localAddress' | 'localPort' | 'remoteAddress' | 'remotePort'>;

const ROOT_UID = 0;
/** The kernel may skip a line of the table if other sockets close while the table is read. */
const READS_MAX = 3;

/** Whether the system lists sockets with their owners. The server must be listening, so that there is one to list. */
export function canIdentifyClients(): boolean {
  return /^ *\d+: /m.test(readSocketTable());
}

/** Returns a function that says why a connection over loopback is refused, or returns undefined if it is allowed. */
export function createUserCheck(): (connection: Connection) => string | undefined {
  // After `sudo splitbrain serve`, the browser belongs to the user who called sudo.
  const sudoUid = Number.parseInt(process.env['SUDO_UID'] ?? '', 10);
  const allowedUids = new Set([ROOT_UID, process.geteuid?.(), sudoUid]);
  const uidByConnection = new WeakMap<Connection, number | undefined>();
  return (connection) => {
    const uid = uidByConnection.getOrInsertComputed(connection, readClientUid);
    if (uid === undefined) return 'The server cannot tell which user of this machine has sent the request.';
    if (allowedUids.has(uid)) return undefined;
    return `This server belongs to another user. Start splitbrain serve as the user with the id ${uid}.`;
  };
}

function readSocketTable(): string {
  return tryReadFile('/proc/net/tcp') + tryReadFile('/proc/net/tcp6');
}

function readClientUid(connection: Connection): number | undefined {
  for (let read = 0; read < READS_MAX; read++) {
    const uid = findClientUid(readSocketTable(), connection);
    if (uid !== undefined) return uid;
  }
  return undefined;
}

/** The owner of the socket at the other end of the server's connection. Undefined if no process holds that socket. */
export function findClientUid(table: string, connection: Connection): number | undefined {
  for (const line of table.split('\n')) {
    const [, local, remote, , , , , uid, , inode = '0'] = line.trim().split(/ +/, 10);
    // A closed socket has no inode. The kernel may list root as its owner, so its uid proves nothing.
    if (inode === '0') continue;
    const isClientSocket =
      isSameEndpoint(local, connection.remoteAddress, connection.remotePort) &&
      isSameEndpoint(remote, connection.localAddress, connection.localPort);
    if (isClientSocket) return Number(uid);
  }
  return undefined;
}

/** The port alone is not enough, because two users may use the same port on different loopback addresses. */
function isSameEndpoint(listed: string, address: string | undefined, port: number | undefined): boolean {
  return parsePort(listed) === port && parseAddress(listed) === address;
}

/** Turns `0100007F:1F90` into `127.0.0.1`. The table has each four bytes in the byte order of the processor. */
function parseAddress(listed: string): string {
  const bytes = Buffer.from(listed.split(':')[0], 'hex');
  if (endianness() === 'LE') bytes.swap32();
  if (bytes.length === 4) return bytes.join('.');
  const groups = bytes.toString('hex').replaceAll(/.{4}(?!$)/g, '$&:');
  // An IPv6 socket that has connected to an IPv4 address lists that address with a prefix.
  return new SocketAddress({ address: groups, family: 'ipv6' }).address.replace(/^::ffff:/, '');
}
