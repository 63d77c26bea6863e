/** What the targets share, because their servers start alike and have the same interface. */
import { HttpError, Refusal } from 'splitbrain';

export const launch = (script: string) => ({
  command: process.execPath,
  args: [script],
  ports: ['client', 'peer'],
  env: ({ index, data, listen, nodes }) => ({
    NODE_ID: String(index),
    DATA_DIRECTORY: data,
    CLIENT_ADDRESS: listen.client,
    PEER_ADDRESS: listen.peer,
    PEERS: nodes.map(({ reach }) => reach.peer).join(),
  }),
  ready: async ({ get }) => (await get('client', '/status')).isReady,
});

export async function send({ post, key }, command: object) {
  try {
    return (await post('client', '/command', { ...command, key: String(key) })).result;
  } catch (error) {
    throw error instanceof HttpError && error.status === 421 ? new Refusal(error.message) : error;
  }
}

export const read = (call) => send(call, { type: 'read' });
export const write = async (call) => void (await send(call, { type: 'write', value: call.value }));
export const cas = (call) => send(call, { type: 'cas', expected: call.value[0], value: call.value[1] });
