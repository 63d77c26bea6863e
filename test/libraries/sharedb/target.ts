/** ShareDB: devices insert into one list. Its manual leaves reconnecting to the socket. */
import ShareDB from 'sharedb/lib/client/index.js';
import WebSocket from 'ws';
import { app, defineTarget, service } from 'splitbrain';
import { convergence } from 'splitbrain/workloads';

const server = service({ command: 'node', ports: ['api'], args: ({ listen }) => ['server.js', listen.api] });

export default defineTarget({
  name: 'sharedb',
  system: app({
    uses: { server },
    async start({ server: { url } }) {
      const redial = () => setTimeout(() => connection.bindToSocket(dial()), 500);
      const dial = () =>
        new WebSocket(url, { handshakeTimeout: 10_000 }).on('error', console.log).on('close', redial);
      const connection = new ShareDB.Connection(dial());
      // Without pings, a device that waits for the server never learns that its connection is gone.
      setInterval(() => connection.socket.readyState === WebSocket.OPEN && connection.socket.ping(), 30_000);
      const doc = connection.get('lists', 'one');
      await new Promise((done) => doc.subscribe(done));
      return { add: ({ value }) => void doc.submitOp([{ p: [0], li: value }]), read: () => doc.data };
    },
  }),
  workloads: [convergence],
});
