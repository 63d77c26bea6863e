/** Jobs with more data than their tasks may hold, with long lineages, and with wrong lines. */
import assert from 'node:assert/strict';
import dataflow from '../../../../targets/dataflow/target.ts';
import mapreduce from '../../../../targets/mapreduce/target.ts';
import { calls } from '../../../fixtures/batch/jobs.ts';
import { ask, linesOf, logged, resultOf, run, submit, until, up, verdict, WORKERS, world } from './world.ts';

const LINES = Array.from({ length: 90 }, (_, at) => (at % 9 === 0 ? `b${at}` : `a${at}`));
const JOINED = ['a', 'b'].map((letter) => LINES.filter((line) => line[0] === letter).join(''));
const SMALL = { lines: LINES, spillBytes: 300, partitions: 1, splitBytes: 200 };

const spills = () => WORKERS.flatMap((worker) => logged({ event: 'spilled' }, worker));

describe('large batch jobs', () => {
  afterEach(() => world.stop());

  for (const target of [mapreduce, dataflow]) {
    describe(target.name, () => {
      beforeEach(() => up(target));

      it('should fold the values of a key in their order through spills, and spill only if it must', async () => {
        assert.deepEqual(linesOf(await run('folds', { lines: LINES, id: 'roomy' })), JOINED);
        assert.deepEqual(spills(), []);
        assert.deepEqual(linesOf(await run('folds', { ...SMALL, groupBytes: 1 })), JOINED);
        assert.ok(spills()[0].files > 10);
      });

      it('should name the key that does not fit into an array, and the remedy', async () => {
        const remedies = {
          gathers: 'start, fold and finish',
          ...(target === dataflow && { groups: 'foldByKey' }),
        };
        for (const [name, remedy] of Object.entries(remedies)) {
          assert.deepEqual(linesOf(await run(name, SMALL)), JOINED);
          const { error } = await run(name, { ...SMALL, id: `${name}-tight`, groupBytes: 300 });
          assert.match(error, new RegExp(`^the values of the key "a" do not fit into the array .*${remedy}`));
        }
      });

      it('should write a long output in several files, and combine across spills', async () => {
        await run('sort', { spillBytes: 300, partitions: 2, splitBytes: 1000 });
        await run('word-count', { spillBytes: 2000, partitions: 1, splitBytes: 1000 });
        assert.ok((await ask('list', { path: '/output/sort' })).body.length > 2);
        assert.equal(await verdict(), true);
      });

      it('should name the file and the line that a job cannot use, in whichever split it is', async () => {
        for (const splitBytes of [9, 10, 1000]) {
          const lines = ['left 1 a', '', 'right 1 b', 'left,2,c', 'left 2 d'];
          const { error } = await run('join', { id: `by-${splitBytes}`, lines, splitBytes });
          assert.match(error, /^\/input\/\S+:4: .*expected "left" or "right".* "left,2,c"/);
        }
      });
    });
  }

  describe('datasets', () => {
    beforeEach(() => up(dataflow));

    it('should blame the record on which a function hangs after its task has paused', async () => {
      const { error } = await run('foldSpins', { ...SMALL, spillBytes: 1000, deadlineMs: 30 });
      assert.match(error, /^function fold .*did not end within \d+ ms, on record \["","a57"\]/);
    });

    it('should compute union, distinct and take, and count each record once', async () => {
      const result = await run('sets', { lines: ['3', '1', '2', '3', '5'], splitBytes: 2 });
      assert.deepEqual(linesOf(result), ['2', '3', '4', '5', '7', '[10,[],[3,1,2],[3,1,2,3,5]]']);
      assert.deepEqual(result.counters, { seen: 5 });
    });

    for (const checkpoint of [true, false]) {
      it(`should go back to ${checkpoint ? 'the checkpoint' : 'the input'} when all map output is lost`, async () => {
        calls.parse = 0;
        await submit('chain', { lines: ['x', 'y'], splitBytes: 100, parameters: { checkpoint } });
        await until(() => logged({ event: 'stage' }).some(({ name }) => name.endsWith('save')));
        await world.restart(...WORKERS);
        assert.deepEqual(linesOf(await resultOf('chain')), ['x 4', 'y 4']);
        assert.equal(calls.parse, checkpoint ? 2 : 4);
        await until(async () => (await ask('list', { path: '/_attempts' })).body.length === 0);
      });
    }
  });
});
