/** hapi's `server.inject` hands a made-up request to a listener, through the package @hapi/shot. */
import type { RequestListener } from 'node:http';
import { patchPackage } from './packages.ts';
import type { Servers } from './servers.ts';

interface Shot {
  inject: (dispatch: RequestListener, options: unknown) => unknown;
}

export function watchHapi(servers: Servers): void {
  patchPackage('@hapi/shot', (exports) => {
    const shot = exports as Shot;
    const { inject } = shot;
    // The listener has the `auth` option of this call, so copies have it too.
    shot.inject = (dispatch, options) =>
      inject((incoming, outgoing) => servers.inject(incoming, outgoing, dispatch), options);
  });
}
