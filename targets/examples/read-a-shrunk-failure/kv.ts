// A key-value store on one node, which rebuilds its state from a log when it starts.
import { type NodeProgram, defineTarget } from 'splitbrain';
import { readWrite } from 'splitbrain/workloads';

export const node: NodeProgram = {
  async start({ disk, clients }) {
    const log = new TextDecoder().decode(await disk.read('log'));
    const records = [...log.matchAll(/\n(\d+)=(\d+);/g)];
    const values = new Map<number, number>();
    for (const [, key, value] of records) {
      if (!values.has(Number(key))) values.set(Number(key), Number(value));
    }
    clients.serve({
      async write({ key, value }) {
        disk.append('log', new TextEncoder().encode(`\n${Number(key)}=${Number(value)};`));
        await disk.sync('log');
        values.set(Number(key), Number(value));
        return null;
      },
      read: ({ key }) => values.get(Number(key)) ?? null,
    });
    return { status: () => ({ keys: values.size }) };
  },
};

export default defineTarget({
  name: 'kv',
  summary: 'a key-value store with a log',
  nodeModule: import.meta.url,
  nodes: 1,
  workloads: [readWrite],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: ['kill'] }],
});
