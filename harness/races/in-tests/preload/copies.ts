/**
 * Sends copies of requests to the application that has served them. Its server may be closed by then, as supertest's is
 * after each request, or may never have listened. So each copy comes through a server of ours.
 */
import { once } from 'node:events';
import http, { type IncomingMessage, type RequestListener } from 'node:http';
import net, { type AddressInfo } from 'node:net';
import type { HttpResponse } from '../../../cluster/access.ts';
import type { SentRequest } from '../../record/proxy.ts';
import type { ProcessCalls } from '../protocol.ts';
import { wrapMethod } from '../../../external/origins/wrap-method.ts';
import { type Copy, context, runInContext } from './context.ts';

// Mocks such as nock replace these later.
const { createServer, request } = http;
const { connect } = net;
const LEFT_OUT =
  /^(?:connection|keep-alive|expect|upgrade|transfer-encoding|content-length|accept-encoding)$/;

/** The requests that have passed one hook already, and the copies. */
export const seen = new WeakSet<IncomingMessage>();

export class Copies {
  readonly #originals = new Map<number, readonly [SentRequest, RequestListener]>();
  readonly #running = new Set<Copy>();
  #stopCatching: (() => void) | undefined;

  keep(id: number, sent: SentRequest, handle: RequestListener): void {
    this.#originals.set(id, [sent, handle]);
  }

  /** An error that a race causes must neither end the process, nor fail a test. */
  catchErrors(): void {
    this.#stopCatching ??= wrapMethod(process, 'emit', (_, [event, error], emit) => {
      if (event !== 'uncaughtException' && event !== 'unhandledRejection') return emit();
      const own = context.getStore()?.copy;
      for (const copy of own === undefined ? this.#running : [own]) copy.fail(error);
      return true;
    });
  }

  release(): void {
    this.#originals.clear();
    this.#stopCatching?.();
    this.#stopCatching = undefined;
  }

  async send(id: number): ReturnType<ProcessCalls['copy']> {
    const original = this.#originals.get(id);
    if (original === undefined) throw new Error('the request was not kept');
    const [sent, handle] = original;
    let end: (response: HttpResponse) => void;
    const ended = new Promise<HttpResponse>((resolve) => (end = resolve));
    const copy: Copy = {
      fail: (error) => end({ status: 500, headers: {}, text: `uncaught ${String(error)}` }),
    };
    const server = createServer();
    // An own method, so that neither our hook nor that of a tracing library sees the request twice.
    wrapMethod(server, 'emit', (_, [event, ...args], emit) => {
      if (event !== 'request') return emit();
      const [incoming, outgoing] = args as Parameters<RequestListener>;
      seen.add(incoming);
      runInContext(incoming, { copy }, () => handle(incoming, outgoing));
      return true;
    });
    await once(server.listen(0, '127.0.0.1').unref(), 'listening');
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1').unref();
    this.#running.add(copy);
    try {
      const response = await Promise.race([ended, exchange(sent, socket)]);
      return { response, obstacle: copy.obstacle };
    } finally {
      this.#running.delete(copy);
      socket.destroy();
      server.close();
    }
  }
}

function exchange(
  { method, path, headers: all, body }: SentRequest,
  socket: net.Socket,
): Promise<HttpResponse> {
  const headers = Object.fromEntries(Object.entries(all).filter(([name]) => !LEFT_OUT.test(name)));
  if (body.length > 0) headers['content-length'] = String(body.length);
  return new Promise((resolve, reject) => {
    request({ method, path, headers, createConnection: () => socket }, (incoming) => {
      let text = '';
      incoming
        .setEncoding('utf8')
        .on('data', (chunk: string) => (text += chunk))
        .on('error', reject)
        .on('end', () => resolve({ status: incoming.statusCode ?? 0, headers: incoming.headers, text }));
    })
      .on('error', reject)
      .end(body);
  });
}
