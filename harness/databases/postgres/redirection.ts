/** How connections to PostgreSQL are recognized and redirected. */
import type { Socket } from 'node:net';
import { basename } from 'node:path';
import { wrapMethod } from '../../base/wrap-method.ts';
import type { Redirection } from '../redirection.ts';
import { POSTGRES_CLIENTS, rewritePostgres } from './programs.ts';

const SSL_REQUEST = Buffer.from('0000000804d2162f', 'hex');
// Tests may fake their timers.
const { setImmediate } = globalThis;

export const POSTGRES_REDIRECTION: Redirection = {
  title: 'PostgreSQL',
  port: 5432,
  schemes: ['postgresql', 'postgres'],
  driverFiles: /\/node_modules\/(?:pg|postgres)\//,
  /* oxlint-disable no-control-regex -- the patterns match bytes */
  handshakes: [
    // A startup message with the name of its first parameter, or a request to encrypt or to cancel.
    { sender: 'client', pattern: /^\0\0..(?:\0\x03..[A-Za-z_]|\x04\xd2\x16[./0])/s },
    // TLS from the first byte on, whose greeting names the protocol.
    { sender: 'client', pattern: /^\x16\x03.*\x0apostgresql/s, isUnsupported: true },
  ],
  /* oxlint-enable no-control-regex */
  portVariable: 'PGPORT',
  socketPaths: /\.s\.PGSQL\.\d+$/,
  serverPrograms: /^(?:postgres|postmaster|pgbouncer)$/,
  offerTls,
  clients: {
    names: Object.keys(POSTGRES_CLIENTS),
    redirect: (file, call, choosePort) => rewritePostgres(basename(file), call, choosePort),
  },
};

/** Accepts the client's request for TLS in the server's place. */
function offerTls(socket: Socket): void {
  const restore = wrapMethod(socket, '_write', (_, [data, , done], write) => {
    restore();
    if (!(data instanceof Uint8Array) || !SSL_REQUEST.equals(data)) return write();
    setImmediate(() => socket.push('S'));
    return (done as () => unknown)();
  });
}
