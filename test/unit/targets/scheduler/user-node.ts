/** A user's scheduler, with one good function and one for each way to fail. */
import { schedulerNode } from '../../../../targets/scheduler/node.ts';

export const node = schedulerNode({
  shout: (text: string) => text.toUpperCase(),
  forgets: () => ({ total: undefined }),
  collects: () => new Map(),
  awaits: () => Promise.reject(new Error('too late')),
  spins() {
    for (;;);
  },
});
