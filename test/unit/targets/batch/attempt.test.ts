/** An attempt whose task pauses, with a runner that may stop a call at its very end and start it again. */
import assert from 'node:assert/strict';
import { FunctionRunner } from '../../../../harness/node/functions/function-runner.ts';
import { Attempt } from '../../../../targets/batch/attempt.ts';
import { createFunctions } from '../../../../targets/batch/functions.ts';
import { mapReduce } from '../../../../targets/mapreduce/rounds.ts';

const TEXT = Buffer.from('a\nb\nc\n');
const LIMITS = { partitions: 1, splitBytes: 100, spillBytes: 1, deadlineMs: null };
const JOB = { name: 'keys', input: [{ path: '/in', length: TEXT.length }], parameters: {}, ...LIMITS };
const keys = { map: (line) => [[line, 0]], reduce: (key) => [key] };

/** Runs the map task. The call that pauses to write the key `repeated` runs twice. */
async function attempt(repeated?) {
  const runner = new FunctionRunner(createFunctions(mapReduce, { keys }), new Uint32Array(1));
  const keysIn = (blocks = []) => JSON.parse(Buffer.concat(blocks).toString() || '[]').slice(0, 1);
  const written = [];
  const run = async (name, input, deadlineMs) => {
    const outcome = runner.run({ name, input, deadlineMs });
    return keysIn(outcome.blocks).includes(repeated) ? runner.run({ name, input, deadlineMs }) : outcome;
  };
  const report = await new Attempt(
    { job: 1, action: 0, stage: 0, task: 0, attempt: '1-1', ...LIMITS },
    {
      functions: { run },
      files: { read: async () => TEXT },
      outputs: { write: async (_, blocks) => written.push(...keysIn(blocks)), remove() {} },
      replay: async () => ({ job: JOB, results: [] }),
      limits: { beyondBytes: 10 },
      interrupted: new Set(),
      hasEnded: () => false,
      wrote() {},
    },
  ).run();
  return report.lost ?? written;
}

describe('an attempt that pauses', () => {
  it('should write all records, also if its first call starts again', async () => {
    assert.deepEqual(await attempt(), ['a', 'b', 'c']);
    assert.deepEqual(await attempt('a'), ['a', 'b', 'c']);
  });

  it('should be lost, and not skip records, if a later call starts again after it has paused', async () => {
    assert.deepEqual(await attempt('b'), 'the task was interrupted');
  });
});
