/** Yjs: devices append to one list, which Hocuspocus syncs with its default settings. */
import { HocuspocusProvider } from '@hocuspocus/provider';
import WebSocket from 'ws';
import { app, defineTarget, service } from 'splitbrain';
import { convergence } from 'splitbrain/workloads';

/** Without a timeout, a device waits for ever if it goes offline during a handshake. */
function WebSocketPolyfill(url) {
  return new WebSocket(url, { handshakeTimeout: 30_000 });
}

const server = service({ command: 'node', ports: ['api'], args: ({ listen }) => ['server.js', listen.api] });

export default defineTarget({
  name: 'yjs',
  system: app({
    uses: { server },
    start({ server: { url } }) {
      const { document } = new HocuspocusProvider({ url, name: 'list', WebSocketPolyfill });
      const list = document.getArray();
      return { add: ({ value }) => list.push([value]), read: () => list.toArray() };
    },
  }),
  workloads: [convergence],
});
