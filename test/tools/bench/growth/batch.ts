/** Jobs that spill, cache and write checkpoints, of which some are cancelled. Each one's output is removed after it. */
import assert from 'node:assert/strict';
import type { JsonObject } from '../../../../harness/base/json.ts';
import type { Exercise } from '../growth.ts';

const TEXT = '1 2\n2 3\n3 1\n1 4\n4 5\n5 6\n';
const JOBS = { mapreduce: ['fingerprint', 'page-rank'], dataflow: ['page-rank', 'reachable'] };

export const exercises: Exercise[] = Object.entries(JOBS).map(([target, names]) => ({
  target,
  // The jobs that a test of 30 s with the default faults submits.
  rounds: 75,
  open(context) {
    const ask = async (request: string, body: JsonObject): Promise<JsonObject> => {
      const reply = await context.call('n1', request, body, 10_000);
      return reply.kind === 'answer' ? (reply.body as JsonObject) : assert.fail(reply.error);
    };
    return async (round) => {
      if (round === 0) await ask('write', { path: '/input', text: TEXT });
      const [id, name] = [`job-${round}`, names[round % names.length]];
      const parameters = name === 'fingerprint' ? {} : { iterations: 2 };
      const settings = { parameters, partitions: 2, spillBytes: 300, deadlineMs: null };
      await ask('submit', { id, name, input: '/input', output: '/output', ...settings });
      if (round % 5 === 4) await ask('cancel', { id });
      else assert.equal((await ask('job', { id, waitMs: 9000 })).state, 'succeeded');
      await ask('remove', { path: '/output' });
      await context.sleep(300);
    };
  },
}));
