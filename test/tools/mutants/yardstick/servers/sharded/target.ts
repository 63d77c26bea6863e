/** The sharded store, as a new user would describe it. */
import { defineTarget, service } from 'splitbrain';
import { listAppend } from 'splitbrain/workloads';
import { launch, send } from '../common/target-parts.ts';

export default defineTarget({
  name: 'sharded',
  nodes: 3,
  system: service({
    ...launch('server.ts'),
    maintenance: {
      move: async ({ post }) => (await post('client', '/command', { type: 'move-shard' })).result,
    },
  }),
  client: { txn: (call) => send(call, { type: 'transaction', steps: call.value }) },
  workloads: [listAppend],
  claims: [
    { property: 'strict-serializable', checker: 'isolation', under: { except: ['files', 'bit-flip'] } },
    { property: 'durable', checker: 'durability', under: { except: ['files', 'bit-flip'] } },
  ],
});
