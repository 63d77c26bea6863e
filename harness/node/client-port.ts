/**
 * The client port of a real node. It speaks HTTP and JSON, so that curl works as a client. An error tells whether the
 * request had an effect: `refused: true` promises that it had none and will have none. harness/cluster/call.ts treats
 * every other error as an unknown outcome.
 *
 *     POST /<name>          calls a handler of the program; 200 with its answer
 *     GET  /                help for people
 *     GET  /_/status        the program's status
 *     GET  /_/health        200 once the program has started; includes the node's wall clock
 *     POST /_/ping          { to, nonce }: sends a probe to a peer over the peer network; with `times`, several
 *     POST /_/heard         { nonce }: { heard, from, probes, copies }, the number of probes and copies that arrived
 *     GET  /_/connections   per peer: { out: { dialled, opened, open, ended }, in: { opened, open, damaged } }
 *     POST /_/hang-up       { to }: closes the connection to a peer in order: { closed }
 *     GET  /_/disk          writes a small file durably: { written, ms }, or the error
 *     POST /_/disk          { file, offset }: { byte } as a read finds it
 *     GET  /_/points        number of times the program passed each fail point, by name
 *     GET  /_/descriptors   opens some files: { opened }, with the error if that failed
 *     GET  /_/processor     uses { cpuMs } of processor time: { cpuMs, ms }, the time used and the time it took
 *     GET  /_/usage         { cpuMs }: processor time used by all threads of the node
 *     POST /_/trouble       a complete FaultState (fault-state.ts), which applies from now on
 *     POST /_/power-cut     the node ends itself, with its last writes torn
 *     POST /_/eat           { limitMiB }: the node uses up memory until the system or the limit ends it
 */
import { once } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { isJsonObject, type Json, type JsonObject } from '../base/json.ts';
import { messageOf } from '../base/errors.ts';
import { REQUEST_BYTES_MAX } from './network/frames.ts';
import { Refusal, type NodeLog, type RequestHandler } from './program.ts';
import { Refused, RequestRouter, encodeAnswer, findProgramBug, logThrown } from './request-router.ts';
import type { RouterOptions } from './request-router.ts';

export interface ClientPortOptions extends Omit<RouterOptions, 'identity'> {
  readonly host: string;
  readonly port: number;
  readonly log: NodeLog;
  /** Called before the program handles a request. A slow node spends its time here. */
  beforeEvent(): void;
  answered?(name: string): void;
}

export async function openClientPort(options: ClientPortOptions): Promise<ClientPort> {
  const port = new ClientPort(options);
  await port.open();
  return port;
}

export class ClientPort extends RequestRouter {
  readonly #options: ClientPortOptions;
  readonly #server: Server;

  constructor(options: ClientPortOptions) {
    // The identity includes the process id, because another process may use the node's old port after a restart.
    super({ ...options, identity: { pid: process.pid } });
    this.#options = options;
    // Only clients close connections. If the node closed an idle one, a request could already be on its way, and its
    // outcome would be unknown. `getBuiltinModule` keeps the start fast: importing node:http also loads `fetch`.
    const { createServer } = process.getBuiltinModule('node:http');
    this.#server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
      void this.#respond(request, response);
    });
  }

  async open(): Promise<void> {
    this.#server.listen(this.#options.port, this.#options.host);
    await once(this.#server, 'listening');
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      const handler = this.#route(request);
      const body = await readBody(request);
      this.#options.beforeEvent();
      const result = await handler(body);
      const name = getHandlerName(request);
      sendJson(response, 200, encodeAnswer<string>(name, handler, result, JSON.stringify));
      this.#options.answered?.(name);
    } catch (error) {
      const mistake = findProgramBug(error);
      if (error instanceof Refusal) {
        const status = error instanceof Refused ? error.status : 409;
        const { message, details } = error;
        sendJson(response, status, JSON.stringify({ error: message, refused: true, details, mistake }));
        return;
      }
      logThrown(this.#options.log, request.url ?? '', error);
      sendJson(response, 500, JSON.stringify({ error: messageOf(error), refused: false, mistake }));
    }
  }

  #route(request: IncomingMessage): RequestHandler {
    const { method, headers } = request;
    const name = getHandlerName(request);
    if (name === '') return () => this.#help(headers.host ?? `${this.#options.host}:${this.#options.port}`);
    const handler = this.find(name);
    if (method !== 'POST' && !this.isProbe(name))
      throw new Refused(405, `'${name}' takes POST with a JSON object, not ${method}`);
    return handler;
  }

  #help(host: string): Json {
    const { names, role = null } = this;
    const examples = names.slice(0, 1).map((name) => `curl -d '{"key":"x"}' http://${host}/${name}`);
    return {
      node: this.#options.id,
      role,
      handlers: names,
      try: [...examples, `curl http://${host}/_/status`, `curl http://${host}/_/health`],
    };
  }
}

function getHandlerName({ url = '/' }: IncomingMessage): string {
  return url.slice(1);
}

/** Reads the request's body. All errors here are refusals, because the program has not seen the request. */
async function readBody(request: IncomingMessage): Promise<JsonObject> {
  const text = await readText(request);
  if (text === '' && request.method !== 'POST') return {};
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch (error) {
    throw new Refused(400, `the body is not JSON: ${messageOf(error)}`);
  }
  if (!isJsonObject(body)) throw new Refused(400, 'the body is not a JSON object');
  return body;
}

/** Uses events, because iterating over a request costs more than the rest of its handling. */
function readText(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  return new Promise((resolve, reject) => {
    request.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      // A body that is too long is read to its end, but not kept: closing the connection earlier would break off the
      // answer.
      if (bytes <= REQUEST_BYTES_MAX) chunks.push(chunk);
    });
    request.on('error', (error) => reject(new Refused(400, `the body broke off: ${messageOf(error)}`)));
    request.on('end', () => {
      if (bytes > REQUEST_BYTES_MAX) reject(new Refused(413, `the body exceeds ${REQUEST_BYTES_MAX} bytes`));
      else resolve(Buffer.concat(chunks).toString('utf8'));
    });
  });
}

function sendJson(response: ServerResponse, status: number, json: string): void {
  const text = `${json}\n`;
  const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) };
  response.writeHead(status, headers).end(text);
}
