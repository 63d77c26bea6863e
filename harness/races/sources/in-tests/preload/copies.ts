/**
 * Sends copies inside a process of the user's tests.
 *
 * The application's own server may be closed by then, as supertest's is, or may never have listened, as with Fastify's
 * `inject`. So each copy goes to a temporary server, which passes it to the function that has handled the original.
 */
import { once } from 'node:events';
import type { IncomingMessage, RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import type { HttpResponse } from '../../../../cluster/access.ts';
import type { SentRequest } from '../../record/exchange.ts';
import type { CopyResult, RequestHead } from '../protocol.ts';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import { type Copy, type MockedCall, type RequestContext, findCopy, runInContext } from './context.ts';
import type { MockedCalls } from './mocked-calls.ts';
import { connectToPrivateServer, startPrivateServer, unpatchedRequest } from './private-network.ts';

/**
 * A copy leaves out the headers about the original's connection and framing. It also leaves out `accept-encoding`,
 * because its response is read as plain text.
 */
const OMITTED_HEADER =
  /^(?:connection|keep-alive|expect|upgrade|transfer-encoding|content-length|accept-encoding)$/;

/** The requests that the hooks of servers.ts let pass. This file adds each copy, which must not be recorded again. */
export const passedRequests = new WeakSet<IncomingMessage>();

interface Original {
  readonly request: SentRequest;
  /** Passes a request to the application that has served the original. */
  readonly handle: RequestListener;
  readonly mockedCalls: readonly MockedCall[];
}

export class Copies {
  /** The originals since the last `endSegment`, by the id under which originals.ts has announced them. */
  readonly #originals = new Map<number, Original>();
  readonly #runningCopies = new Set<Copy>();
  /** The functions that remove the patches of `beginRace`. The list is empty outside races. */
  readonly #removePatches: (() => void)[] = [];
  readonly #mockedCalls: MockedCalls;

  constructor(mockedCalls: MockedCalls) {
    this.#mockedCalls = mockedCalls;
  }

  keepOriginal(id: number, original: Original): void {
    this.#originals.set(id, original);
  }

  /** Installs the patches that copies need, unless they are installed already. */
  async beginRace(): Promise<void> {
    if (this.#removePatches.length > 0) return;
    const stopCatchingErrors = this.#catchUncaughtErrors();
    const stopWatchingMocks = this.#mockedCalls.watch();
    this.#removePatches.push(stopCatchingErrors, stopWatchingMocks);
    await this.#mockedCalls.prepareReplays();
  }

  endSegment(): void {
    this.#originals.clear();
    for (const removePatch of this.#removePatches.splice(0)) removePatch();
  }

  /** Implements `ProcessCalls.sendCopy`, which explains the parameters. */
  async send(
    id: number,
    routes: readonly string[],
    replacement?: RequestHead & { body: string },
  ): Promise<CopyResult> {
    const original = this.#originals.get(id);
    if (original === undefined) throw new Error('the request was not kept');
    const { handle, mockedCalls } = original;
    const request = replacement
      ? { ...replacement, body: Buffer.from(replacement.body, 'base64') }
      : original.request;
    const { copy, failure } = createCopy(routes);
    const server = startPrivateServer((incoming, outgoing) => {
      passedRequests.add(incoming);
      // The list is cloned, because each copy uses up the recorded responses in it.
      const context: RequestContext = { kind: 'copy', copy, mockedCalls: [...mockedCalls] };
      runInContext(incoming, context, () => handle(incoming, outgoing));
    });
    await once(server, 'listening');
    const socket = connectToPrivateServer(server);
    this.#runningCopies.add(copy);
    try {
      const response = await Promise.race([failure, sendOverSocket(request, socket)]);
      return { response, obstacle: copy.obstacle };
    } finally {
      this.#runningCopies.delete(copy);
      socket.destroy();
      server.close();
    }
  }

  /**
   * An error that a race causes must neither end the process nor fail a test. Test runners listen for uncaught errors
   * too, so `process.emit` is patched to hide the event from them. The error fails the copy that has thrown it, or all
   * running copies if that is unknown. Returns a function that removes the patch.
   */
  #catchUncaughtErrors(): () => void {
    return wrapMethod(process, 'emit', (_, [event, error], emit) => {
      if (event !== 'uncaughtException' && event !== 'unhandledRejection') return emit();
      const culprit = findCopy();
      for (const copy of culprit === undefined ? this.#runningCopies : [culprit]) copy.fail(error);
      // This tells Node that a listener has handled the error.
      return true;
    });
  }
}

/** `failure` resolves only if `copy.fail` is called. It then stands in for the response, which may never come. */
function createCopy(routes: readonly string[]): { copy: Copy; failure: Promise<HttpResponse> } {
  let resolveFailure: (response: HttpResponse) => void;
  const failure = new Promise<HttpResponse>((resolve) => (resolveFailure = resolve));
  const copy: Copy = {
    routes,
    fail: (error) => resolveFailure({ status: 500, headers: {}, text: `uncaught ${String(error)}` }),
  };
  return { copy, failure };
}

function sendOverSocket(request: SentRequest, socket: Socket): Promise<HttpResponse> {
  const { method, path, body } = request;
  const keptHeaders = Object.entries(request.headers).filter(([name]) => !OMITTED_HEADER.test(name));
  const headers = Object.fromEntries(keptHeaders);
  if (body.length > 0) headers['content-length'] = String(body.length);
  return new Promise((resolve, reject) => {
    unpatchedRequest({ method, path, headers, createConnection: () => socket }, (incoming) => {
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
