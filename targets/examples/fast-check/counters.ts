// Counters on one node, with one byte in a file for each addition.
import { type NodeProgram, defineTarget } from 'splitbrain';
import { counter } from 'splitbrain/workloads';

export const node: NodeProgram = {
  start({ disk, clients }) {
    const file = (key: unknown) => String(key).replaceAll(/\W/g, '-');
    clients.serve({
      add({ key, value }) {
        disk.append(file(key), Uint8Array.of(Number(value)));
        return null;
      },
      async read({ key }) {
        const amounts = await disk.read(file(key));
        await disk.sync(file(key)); // Return only what would survive a crash.
        return amounts?.reduce((sum, amount) => sum + amount, 0) ?? 0;
      },
    });
    return { status: () => ({}) };
  },
};

export default defineTarget({
  name: 'counters',
  summary: 'counters on disk',
  nodeModule: import.meta.url,
  nodes: 1,
  workloads: [counter],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: ['kill'] }],
});
