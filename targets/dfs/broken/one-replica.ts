/**
 * Wrong on purpose: each chunk has a single replica.
 *
 * No read goes wrong, because a server that was killed returns with its disk. But the first disk that is lost takes
 * acknowledged data with it.
 */
import type { NodeProgram } from '../../../harness/node/program.ts';
import { startFileSystem } from '../node.ts';

export const node: NodeProgram = {
  start: (context) => startFileSystem({ ...context, options: { ...context.options, replicas: 1 } }),
};
