/**
 * Sends copies of requests to the application that has served them. Its server may be closed by then, as supertest's is
 * after each request, or may never have listened. So each copy comes through a server of ours.
 */
import { once } from 'node:events';
import type { IncomingMessage, RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import type { HttpResponse } from '../../../../cluster/access.ts';
import type { SentRequest } from '../../record/exchange.ts';
import type { ProcessCalls } from '../protocol.ts';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';
import { type Call, type Copy, findCopy, runInContext } from './context.ts';
import type { FileWrites } from './file-writes.ts';
import { MockedCalls } from './mocked-calls.ts';
import { connectTo, createOwnServer, request } from './own-network.ts';

const LEFT_OUT =
  /^(?:connection|keep-alive|expect|upgrade|transfer-encoding|content-length|accept-encoding)$/;

/** The requests that have passed a hook already, and the copies. */
export const seen = new WeakSet<IncomingMessage>();

interface Original {
  readonly sent: SentRequest;
  readonly handle: RequestListener;
  readonly calls: readonly Call[];
}

export class Copies {
  readonly mocks = new MockedCalls();
  readonly #originals = new Map<number, Original>();
  readonly #running = new Set<Copy>();
  readonly #stops: (() => void)[] = [];
  readonly #files: FileWrites;

  constructor(files: FileWrites) {
    this.#files = files;
  }

  keep(id: number, original: Original): void {
    this.#originals.set(id, original);
  }

  async begin(): Promise<void> {
    if (this.#stops.length > 0) return;
    this.#files.begin();
    // An error that a race causes must neither end the process, nor fail a test.
    const stopCatching = wrapMethod(process, 'emit', (_, [event, error], emit) => {
      if (event !== 'uncaughtException' && event !== 'unhandledRejection') return emit();
      const thrower = findCopy();
      for (const copy of thrower === undefined ? this.#running : [thrower]) copy.fail(error);
      return true;
    });
    this.#stops.push(stopCatching, this.mocks.watch());
    await this.mocks.listen();
  }

  release(): Promise<void> {
    this.#originals.clear();
    for (const stop of this.#stops.splice(0)) stop();
    return this.#files.end();
  }

  async send(...[id, route, other]: Parameters<ProcessCalls['copy']>): ReturnType<ProcessCalls['copy']> {
    const original = this.#originals.get(id);
    if (original === undefined) throw new Error('the request was not kept');
    const { handle, calls } = original;
    const sent = other ? { ...other, body: Buffer.from(other.body, 'base64') } : original.sent;
    let end: (response: HttpResponse) => void;
    const ended = new Promise<HttpResponse>((resolve) => (end = resolve));
    const copy: Copy = {
      route,
      fail: (error) => end({ status: 500, headers: {}, text: `uncaught ${String(error)}` }),
    };
    const server = createOwnServer((incoming, outgoing) => {
      seen.add(incoming);
      runInContext(incoming, { copy, calls: [...calls] }, () => handle(incoming, outgoing));
    });
    await once(server, 'listening');
    const socket = connectTo(server);
    this.#running.add(copy);
    this.#files.enter(copy);
    try {
      const response = await Promise.race([ended, exchange(sent, socket)]);
      return { response, obstacle: copy.obstacle };
    } finally {
      this.#running.delete(copy);
      socket.destroy();
      server.close();
      await this.#files.leave(copy);
    }
  }
}

function exchange(sent: SentRequest, socket: Socket): Promise<HttpResponse> {
  const { method, path, body } = sent;
  const headers = Object.fromEntries(Object.entries(sent.headers).filter(([name]) => !LEFT_OUT.test(name)));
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
