import { app, defineTarget, redis } from 'splitbrain';
import { consensus } from 'splitbrain/workloads';

/** The server returns an error's message like a value. That is not JSON, so this throws. */
async function execute({ post, connection }, cmd) {
  return JSON.parse((await post('http', `/apiv2/exec/${connection}`, { cmd })).data);
}

export default defineTarget({
  name: 'redis-commander',
  system: app({
    uses: { db: redis() },
    command: 'node',
    args: ({ db, host, port }) => [
      '../node_modules/redis-commander/bin/redis-commander.js',
      `--redis-host=${db.host}`,
      `--redis-port=${db.port}`,
      `--address=${host}`,
      `--port=${port}`,
      '--noload',
      '--nosave',
    ],
  }),
  connect: async ({ get }) => (await get('http', '/connections')).connections[0].conId,
  client: {
    read: (call) => execute(call, `GET ${call.key}`),
    async propose(call) {
      await execute(call, `SETNX ${call.key} '${JSON.stringify(call.value)}'`);
      return execute(call, `GET ${call.key}`);
    },
  },
  workloads: [consensus],
});
