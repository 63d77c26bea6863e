/**
 * Node's own `http` and `fetch` run on the simulated sockets. This file removes what is left of the real process in
 * them: shared connection pools, clocks in C++, and orders that depend on addresses in memory.
 */
import type { ServerResponse } from 'node:http';
import type { Server, Socket } from 'node:net';
import { compileFunction } from 'node:vm';
import { perHost, runOnHost } from '../../guard/host.ts';
import { loadBuiltin, readSymbol, setRealImmediate, withoutWarnings } from '../internals.ts';
import { getHostGlobal } from '../modules/globals.ts';
import { isNodeProgram, replaceForApplications as replace, replaceValue } from '../replace.ts';

interface Parser {
  readonly socket: Socket | null;
  remove(): void;
  close(): void;
}

type ConnectionList = Record<'all' | 'idle', () => Parser[]>;
type Exports = Record<string, unknown>;

const UNDICI = 'internal/deps/undici/undici';
// prettier-ignore
const FROM_UNDICI = [
  'Headers', 'Request', 'Response', 'FormData', 'WebSocket', 'EventSource', 'MessageEvent', 'CloseEvent',
  'ErrorEvent',
];

const http = process.getBuiltinModule('node:http');
const { parsers } = loadBuiltin('_http_common') as { parsers: { list: Parser[] } };
let lastDate = { second: NaN, text: '' };
let runUndici: ((...given: unknown[]) => void) | undefined;

/** `fetch` has one pool of connections and one set of timers, so each host evaluates its own copy of Node's source. */
const getUndici = perHost((host): Exports => {
  runUndici ??= compileFunction(readUndici() ?? '', ['module', 'exports', 'require', 'globalThis'], {
    filename: `node:${UNDICI}`,
  }) as () => void;
  const module = { exports: {} };
  const require = (name: string): unknown => runOnHost(undefined, () => process.getBuiltinModule(name));
  runUndici(module, module.exports, require, getHostGlobal(host));
  return module.exports;
});

const getAgent = perHost(() => new http.Agent({ keepAlive: true, scheduling: 'lifo', timeout: 5000 }));

export function readUndici(): string | undefined {
  const { binding } = process as unknown as { binding?: (name: string) => Record<string, string> };
  return runOnHost(undefined, () => withoutWarnings(() => binding?.('natives')[UNDICI]));
}

export function replaceHttp(): void {
  replace(globalThis, 'fetch', (host, args) =>
    Reflect.apply(getUndici(host)['fetch'] as typeof fetch, null, args),
  );
  for (const name of FROM_UNDICI)
    if (name in globalThis)
      replaceValue(globalThis, name, (host, readReal) =>
        isNodeProgram(host) ? readReal() : getUndici(host)[name],
      );
  replaceValue(loadBuiltin('_http_agent'), 'globalAgent', getAgent);
  // Node.js takes the header `Date` from a cache that the real clock fills.
  replace(http.ServerResponse.prototype, '_storeHeader', (host, args, self, real) => {
    const response = self as ServerResponse & { _header: string };
    const { sendDate } = response;
    response.sendDate = false;
    Reflect.apply(real, response, args);
    response.sendDate = sendDate;
    if (!sendDate || /\r\ndate:/i.test(response._header)) return;
    response._header = `${response._header.slice(0, -2)}Date: ${formatDate(host.wall())}\r\n\r\n`;
  });
}

function formatDate(ms: number): string {
  const second = Math.floor(Math.trunc(ms) / 1000);
  if (second !== lastDate.second) lastDate = { second, text: new Date(ms).toUTCString() };
  return lastDate.text;
}

/**
 * An HTTP server keeps its connections in C++, and checks their `requestTimeout` by the real clock. This stops that
 * check. It also sorts the connections, because `close` would otherwise end them in the order of their addresses in
 * memory.
 */
export function prepareHttpServer(server: Server): void {
  const setUp = server.listeners('listening').find(({ name }) => name === 'setupConnectionsTracking');
  if (setUp === undefined) return;
  server.off('listening', setUp);
  runOnHost(undefined, () => {
    Reflect.apply(setUp, server, []);
    clearInterval(readSymbol(server, 'http.server.connectionsCheckingInterval') as NodeJS.Timeout);
  });
  const list = readSymbol(server, 'http.server.connections') as ConnectionList;
  for (const name of ['all', 'idle'] as const) list[name] = sortByPort(list[name]);
}

/** C++ keeps the list alive, so its methods must not refer to the server. */
function sortByPort(listParsers: () => Parser[]): () => Parser[] {
  return function (this: ConnectionList) {
    return listParsers.call(this).sort((a, b) => (a.socket?.remotePort ?? 0) - (b.socket?.remotePort ?? 0));
  };
}

/** Closes the socket's parser, which would keep the whole run in memory. It may be in use, so that happens later. */
export function releaseParser(socket: (Socket & { parser?: Parser | null }) | undefined): void {
  if (!socket?.parser) return;
  setRealImmediate(() => {
    if (socket.parser?.socket !== socket) return;
    socket.parser.remove();
    socket.parser.close();
    socket.parser = null;
  });
}

/** The parsers that wait for reuse still hold their last connections. Call it outside any event. */
export function releaseIdleParsers(): void {
  for (const parser of parsers.list.splice(0)) parser.close();
}
