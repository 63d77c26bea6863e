/**
 * Tracks the servers that the tests have started in any of their Node processes, such as a stub of a payment provider.
 * Copies may reach those servers, and connections to them are not redirected. An endpoint is a port or a socket's path.
 */
import { Server } from 'node:net';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import { type Destination, isLocal } from '../../../../project/destination.ts';
import { addEvent, listEvents } from '../shared-files.ts';

export class TestServers {
  readonly #directory: string;
  /** A cache of the endpoints at which any process has ever listened. It is refreshed at each miss. */
  readonly #knownEndpoints = new Set<string>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Tells all processes about each server that this process opens or closes from now on. Call it once. */
  announceOwnServers(): void {
    const directory = this.#directory;
    const endpoints = new WeakMap<Server, string>();
    wrapMethod(Server.prototype, 'close', (server, _, close) => {
      const endpoint = endpoints.get(server);
      if (endpoint !== undefined) addEvent(directory, 'closes', endpoint);
      endpoints.delete(server);
      return close();
    });
    wrapMethod(Server.prototype, 'listen', (server, _, listen) => {
      const announceOnce = (): void => {
        const address = server.address();
        if (address === null || endpoints.has(server)) return;
        const endpoint = typeof address === 'string' ? address : String(address.port);
        addEvent(directory, 'listens', endpoint);
        endpoints.set(server, endpoint);
      };
      server.prependOnceListener('listening', announceOnce);
      const result = listen();
      // The address is often known at once, and supertest connects to it without waiting for the event.
      announceOnce();
      return result;
    });
  }

  /** Whether the tests have ever had a server at this address, even if it is closed by now. */
  hasEverListened(destination: Destination): boolean {
    if (!isLocal(destination)) return false;
    if (!this.#knownEndpoints.has(destination.endpoint))
      for (const endpoint of listEvents(this.#directory, 'listens')) this.#knownEndpoints.add(endpoint);
    return this.#knownEndpoints.has(destination.endpoint);
  }

  isListening(destination: Destination): boolean {
    const countEvents = (name: 'listens' | 'closes'): number =>
      listEvents(this.#directory, name).filter((endpoint) => endpoint === destination.endpoint).length;
    return isLocal(destination) && countEvents('listens') > countEvents('closes');
  }
}
