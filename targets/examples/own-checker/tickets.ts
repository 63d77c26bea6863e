// A ticket dispenser, which saves its counter only once for each block of 100 tickets.
import { type NodeProgram, defineTarget, defineWorkload, is, op, repeat } from 'splitbrain';
import { increasing } from './increasing.ts';

export const node: NodeProgram = {
  async start({ disk, clients }) {
    const blocks = (await disk.read('blocks'))?.length ?? 0;
    let last = Math.max(blocks - 1, 0) * 100;
    clients.serve({
      async take() {
        if (last % 100 === 0) disk.append('blocks', Uint8Array.of(1));
        const ticket = ++last;
        await disk.sync('blocks');
        return ticket;
      },
    });
    return { status: () => ({ last }) };
  },
};

const taking = defineWorkload({
  name: 'taking',
  summary: 'take tickets',
  operations: { take: { does: 'returns the next ticket', returns: is.number } },
  generator: () => repeat(op('take')),
  checkers: [increasing],
});

export default defineTarget({
  name: 'tickets',
  summary: 'a ticket dispenser',
  nodeModule: import.meta.url,
  nodes: 1,
  workloads: [taking],
  claims: [{ property: 'tickets increase', checker: 'increasing', under: ['kill'] }],
});
