/** PouchDB: each device has a database in memory, with live sync in both directions and the default back-off. */
import http from 'pouchdb-adapter-http';
import memory from 'pouchdb-adapter-memory';
import Core from 'pouchdb-core';
import replication from 'pouchdb-replication';
import { app, defineTarget, service } from 'splitbrain';
import { convergence } from 'splitbrain/workloads';

const server = service({ command: 'node', ports: ['api'], args: ({ listen }) => ['server.js', listen.api] });

export default defineTarget({
  name: 'pouchdb',
  system: app({
    uses: { server },
    start({ server: { url } }) {
      // As in a browser, a rejection that nothing handles ends nothing, and `fetch` is the built-in one.
      process.on('unhandledRejection', console.log);
      const PouchDB = Core.plugin(memory).plugin(http).plugin(replication);
      const local = new PouchDB('notes', { adapter: 'memory' });
      local
        .sync(new PouchDB(`${url}/notes`, { fetch }), { live: true, retry: true })
        .on('error', console.log);
      return {
        add: async ({ value }) => void (await local.put({ _id: `${value}` })),
        read: async () => (await local.allDocs()).rows.map(({ id }) => Number(id)),
      };
    },
  }),
  workloads: [convergence],
});
