/** How connections to MySQL and MariaDB are recognized and redirected. */
import type { Socket } from 'node:net';
import { wrapMethod } from '../../base/wrap-method.ts';
import type { Redirection } from '../redirection.ts';
import { CAPABILITY, HEADER_BYTES } from './packets.ts';
import { MYSQL_CLIENTS, rewriteMysql } from './programs.ts';

/** In a greeting, the server's version follows the header and the protocol's version. */
const VERSION_OFFSET = HEADER_BYTES + 1;
/** From the end of the server's version to its capabilities: a zero, the id, a part of the salt, and a zero. */
const CAPABILITIES_OFFSET = 14;

export const MYSQL_REDIRECTION: Redirection = {
  title: 'MySQL',
  port: 3306,
  schemes: ['mysql', 'mysql2', 'mariadb'],
  driverFiles: /\/node_modules\/(?:mysql2?|mariadb)\//,
  /* oxlint-disable no-control-regex -- the patterns match bytes */
  handshakes: [
    { sender: 'client', pattern: /^..\0\x01.{9}\0{19}/s },
    { sender: 'server', pattern: /^..\0\0\x0a\d+\.\d/s },
    // The X protocol.
    { sender: 'server', pattern: /^\x05\0\0\0\x0b\x08\x05\x1a\0/, isUnsupported: true },
  ],
  /* oxlint-enable no-control-regex */
  greetsFirst: true,
  portVariable: 'MYSQL_TCP_PORT',
  socketPaths: /mysqld?\.sock$/,
  serverPrograms: /^(?:mysqld|mariadbd)$/,
  offerTls,
  clients: { names: MYSQL_CLIENTS, redirect: rewriteMysql },
};

/** Adds TLS to the capabilities in the server's greeting. The proxy drops the driver's request for TLS (logins.ts). */
function offerTls(socket: Socket): void {
  const restore = wrapMethod(socket, 'push', (_, [greeting], push) => {
    restore();
    if (!Buffer.isBuffer(greeting)) return push();
    const at = greeting.indexOf(0, VERSION_OFFSET) + CAPABILITIES_OFFSET;
    if (at + 2 <= greeting.length) greeting.writeUInt16LE(greeting.readUInt16LE(at) | CAPABILITY.tls, at);
    return push();
  });
}
