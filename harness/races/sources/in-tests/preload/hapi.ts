/**
 * Lets the preload script see the requests of hapi's `server.inject`, which uses no socket. It calls `inject` of
 * @hapi/shot with a listener, and this hook wraps that listener.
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
