/**
 * Lets the preload script see the requests that tests send with hapi's `server.inject`, so that they can be recorded
 * and raced like requests to a real server (servers.ts).
 *
 * `server.inject` uses no socket. It calls `inject` of the package @hapi/shot, which makes up a request and a response
 * and passes them to a listener that hapi provides. This hook replaces that listener with one that goes through
 * `Servers` first.
 */
import type { RequestListener } from 'node:http';
import { patchOnRequire } from './packages.ts';
import type { Servers } from './servers.ts';

/** The exports of @hapi/shot. */
interface Shot {
  inject: (dispatch: RequestListener, options: unknown) => unknown;
}

export function watchHapi(servers: Servers): void {
  patchOnRequire('@hapi/shot', (exports) => {
    const shot = exports as Shot;
    const { inject } = shot;
    // hapi builds `dispatch` for each call, with the call's `auth` option. Races reuse it, so they are logged in too.
    shot.inject = (dispatch, options) =>
      inject((incoming, outgoing) => servers.interceptInjected(incoming, outgoing, dispatch), options);
  });
}
