/** Checks, on the running version of Node.js, what the simulated network assumes about its internals. */
import { deepStrictEqual, ok } from 'node:assert';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { LOOPBACK, listenOnLoopback } from '../../../cluster/ports.ts';
import { Handle } from './handle.ts';
import { readUndici } from './http.ts';

const http = process.getBuiltinModule('node:http');

/** Call it on a host with TCP. Rejects if an assumption does not hold. */
export async function checkNetwork(): Promise<void> {
  ok(readUndici()?.includes('exports.fetch'), 'the source of fetch is missing');
  const server = http.createServer((request, response) => response.end(request.url));
  try {
    const port = await listenOnLoopback(server);
    ok(Reflect.get(server, '_handle') instanceof Handle, 'a server listens on a real port');
    // The second request gets the socket of the first.
    for (const path of ['/first', '/second']) {
      const [response] = (await once(http.get({ host: LOOPBACK, port, path }), 'response')) as [
        IncomingMessage,
      ];
      deepStrictEqual([await text(response), response.headers.date], [path, new Date().toUTCString()]);
    }
  } finally {
    server.close();
  }
  await once(server, 'close');
}
