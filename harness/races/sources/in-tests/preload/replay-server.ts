/**
 * Gives a recorded response to a call of `http.request`. A `ClientRequest` is hard to imitate, so the call goes to a
 * private server in this process. Each call gets a path of its own, by which the server finds the response.
 */
import { once } from 'node:events';
import type { ClientRequest, Server } from 'node:http';
import type { MockedCall } from './context.ts';
import { connectToPrivateServer, startPrivateServer, unpatchedRequest } from './private-network.ts';

export class ReplayServer {
  /** The responses that the server is about to be asked for. */
  readonly #callsByPath = new Map<string | undefined, MockedCall>();
  /** Undefined until `start`, so that a process without races opens no port. */
  #server: Server | undefined;
  #replayCount = 0;

  /** Further calls do nothing. */
  async start(): Promise<void> {
    if (this.#server !== undefined) return;
    this.#server = startPrivateServer((incoming, outgoing) => {
      const { status = 404, headers, chunks = [] } = this.#callsByPath.get(incoming.url) ?? {};
      this.#callsByPath.delete(incoming.url);
      incoming.resume().on('end', () => outgoing.writeHead(status, headers).end(Buffer.concat(chunks)));
    });
    await once(this.#server, 'listening');
  }

  /** Returns a request that gets the call's response once it is ended. It is a POST, so that it may have any body. */
  request(
    call: MockedCall,
    { isHttps, onResponse }: { readonly isHttps: boolean; readonly onResponse: (() => void) | undefined },
  ): ClientRequest {
    if (this.#server === undefined) throw new Error('the replay server has not been started');
    const path = `/${++this.#replayCount}`;
    this.#callsByPath.set(path, call);
    const socket = connectToPrivateServer(this.#server);
    // The socket has no TLS, but some HTTPS clients write only after this event.
    if (isHttps) socket.once('connect', () => socket.emit('secureConnect'));
    return unpatchedRequest({ method: 'POST', path, createConnection: () => socket }, onResponse);
  }
}
