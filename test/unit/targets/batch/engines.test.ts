/** Both engines in the simulator: right and wrong jobs, failures at chosen moments, and the broken variants. */
import assert from 'node:assert/strict';
import { allLinks } from '../../../../harness/cluster/cluster.ts';
import { examples } from '../../../../targets/lib/batch-jobs/index.ts';
import { isJobFor } from '../../../../targets/batch/submission.ts';
import dataflow from '../../../../targets/dataflow/target.ts';
import mapreduce from '../../../../targets/mapreduce/target.ts';
import { calls } from '../../../fixtures/batch/jobs.ts';
import { endOf, valueOf } from '../../../support/targets/story-world.ts';
import {
  actor,
  ask,
  linesOf,
  logged,
  resultOf,
  run,
  submit,
  until,
  up,
  verdict,
  WORKERS,
  world,
} from './world.ts';

/** Strikes the worker that committed the first map task. */
async function strikeAfterMap(strike) {
  await submit('word-count');
  await until(() => logged({ state: 'committed' }).length > 0);
  const [{ worker, task }] = logged({ state: 'committed' });
  await strike(worker);
  await resultOf('word-count');
  return logged({ stage: 0, task, state: 'committed' }).length;
}

/** Runs impatient jobs on links whose delay varies much. */
async function race(settings) {
  await world.cluster.links.shape(allLinks(world.cluster.nodes), { jitterMs: 30, loss: 0.05 });
  for (let job = 0; job < 8 && (await verdict()) !== false; job++)
    await run('word-count', { id: `race-${job}`, partitions: 6, splitBytes: 1000, ...settings });
}

const MISTAKES = {
  throws:
    /^\S+:2: function map .*threw TypeError: Cannot read .*, on record "bad" \(stage 0, task 0, attempt 3 on n\d\)$/,
  spins: /:2: function map .*did not end within 200 ms, on record "bad" .*attempt 3/,
  returnsNothing: /:2: function map .*returned <undefined> instead of a list of records, on record "bad"/,
  returnsWords: /:2: function map .*returned "word" instead of a pair .*, on record "bad"/,
  returnsNaN: /:2: function map .*<NaN>.* instead of a JSON value, on record "bad"/,
  isAsync: /:2: function map .*must not be async\), on record "bad"/,
  yieldsForEver: /:2: function map .*at most 1000000 records, on record "bad"/,
  reducesToNumber: /^function reduce .*returned 5 instead of one line of text, on record \["bad",\[1\]\]/,
  combinesToSet: /:2: function combine .*returned <Set> .*, on record \["good","bad"\]/,
  partitionsBeyond: /^function partition .*returned 99 instead of an integer from 0 to 3, on record \["bad"/,
  lacksReduce: /^reduce .* is <undefined> instead of a function/,
  driverSpins: /^the driver of driverSpins did not end within 200 ms/,
  driverReturnsNothing: /^the driver of driverReturnsNothing returned <undefined> instead of/,
};

function testEngine(target) {
  beforeEach(() => up(target));

  it('should run every example like its sequential program, also on empty and odd input', async () => {
    const odd = ['', '__proto__ constructor', 'left __proto__', 'right __proto__ ü', '__proto__ left left'];
    for (const name of Object.keys(examples).filter((name) => isJobFor(target.name, examples[name]))) {
      assert.equal((await run(name)).state, 'succeeded');
      assert.equal((await run(name, { id: `${name}-empty`, lines: [] })).state, 'succeeded');
      await run(name, { id: `${name}-odd`, lines: odd });
    }
    assert.equal(await verdict(), true);
  });

  it('should name function, record and attempt of each mistake, leave no output, and go on serving', async () => {
    const input = { lines: ['good', 'bad', 'fine'], splitBytes: 100 };
    for (const [name, error] of Object.entries(MISTAKES))
      assert.match(
        (await run(name, { ...input, deadlineMs: /spins/i.test(name) ? 200 : null })).error,
        error,
      );
    assert.deepEqual((await ask('list', { path: '/output' })).body, []);
    assert.deepEqual(linesOf(await run('copy', input)), ['bad', 'fine', 'good']);
    for (const node of world.cluster.nodes) assert.deepEqual(logged({ level: 'error' }, node), []);
  });

  it('should run a completed map task again when its worker dies, and not otherwise', async () => {
    assert.equal(await strikeAfterMap(() => undefined), 1);
    await up(target);
    assert.equal(await strikeAfterMap((worker) => world.cluster.kill(worker)), 2);
    assert.equal(await verdict(), true);
  });

  for (const name of ['after-accept', 'after-report', 'after-action', 'before-rename', 'after-rename']) {
    it(`should finish a job whose master died ${name}, without repeating a committed task`, async () => {
      await world.cluster.crashes.arm('n1', { name, passes: name === 'after-report' ? 7 : 1 });
      await submit('k-means');
      await until(async () => (await world.cluster.state('n1')) === 'down');
      await world.cluster.crashes.arm('n1', undefined);
      await world.cluster.restart('n1');
      assert.equal((await resultOf('k-means')).state, 'succeeded');
      const tasks = logged({ state: 'committed' }).map(({ stage, task }) => `${stage}/${task}`);
      assert.deepEqual(tasks, [...new Set(tasks)]);
      await world.restart('n1');
      await resultOf('k-means');
      assert.equal(await verdict(), true);
    });
  }
}

describe('batch engines', () => {
  afterEach(() => world.stop());

  describe('mapreduce', () => {
    testEngine(mapreduce);

    it('should finish sooner with a backup of a straggler than without', async () => {
      const timeOf = async (backups) => {
        // Each job gets a new cluster, because the straggler may be too slow to get any task of a second job.
        await up(mapreduce);
        // A much slower worker would soon count as lost, and its tasks would move without a backup.
        await world.cluster.processors.throttle('n2', 0.01);
        await run('word-count', { id: backups, backups });
        assert.equal(logged({ backup: true }).length > 0, backups === 'stragglers');
        assert.equal(await verdict(), true);
        const [began, ended] = logged({ event: 'job', job: backups });
        return ended.time - began.time;
      };
      assert.ok((await timeOf('none')) > 3 * (await timeOf('stragglers')));
    });

    it('should compute damaged map output again', async () => {
      const places = Array.from({ length: 97 }, (_, at) => at / 97);
      assert.equal(await strikeAfterMap((worker) => world.cluster.disks.flip(worker, places)), 2);
      assert.equal(await verdict(), true);
    });

    it('should fetch a block that is larger than one message', async () => {
      const lines = ['a', 'b', 'c'].map((letter) => letter.repeat(400_000));
      assert.deepEqual(linesOf(await run('copy', { lines, partitions: 1, splitBytes: 2e6 })), lines);
    });

    it('should remove everything of a job but its output', async () => {
      const left = async () => (await ask('list', { path: '/_attempts' })).body.length;
      await run('page-rank');
      assert.ok((await left()) > 0);
      await world.sleep(3000);
      assert.equal(await left(), 0);
      for (const worker of WORKERS) assert.equal((await ask('_/status', {}, worker)).body.jobs, 0);
    });

    it('should give a follower each event of the log once', async () => {
      await submit('sort');
      const first = (await ask('events')).body;
      await resultOf('sort');
      const { events } = (await ask('events', { after: first.cursor })).body;
      const brief = ({ event, state, task }) => [event, state, task];
      assert.ok(first.events.length > 0);
      assert.deepEqual([...first.events, ...events].map(brief), logged({ job: 'sort' }).map(brief));
    });

    it('should refuse a wrong submission by its field, and accept a right one once', async () => {
      await run('sort');
      const right = { id: 'next', name: 'sort', input: '/output/sort', output: '/next' };
      const wrongs = [
        { id: '../x' },
        { name: 'constructor' },
        { input: '/none' },
        { output: '/output' },
        { output: '/_attempts/9' },
        { partitions: 0 },
        { parameters: [] },
        { parameters: { misspelt: 1 } },
        { backups: true },
        { partition: 2 },
      ];
      for (const wrong of wrongs) {
        const { kind, error } = await ask('submit', { ...right, ...wrong });
        assert.deepEqual([kind, error.split(':')[0]], ['refused', Object.keys(wrong)[0]]);
      }
      assert.match((await ask('submit', right, 'n2')).error, /ask the master, n1/);
      for (const { kind } of await Promise.all([ask('submit', right), ask('submit', right)]))
        assert.equal(kind, 'answer');
      assert.match((await ask('submit', { ...right, id: 'rival' })).error, /job next writes to \/next/);
      assert.equal(logged({ event: 'job', job: 'next' }).length, 1);
      assert.match(endOf(await actor('drain')), /next is running/);
    });

    it('should drain a long backlog by its oldest job, and never one that stands still', async () => {
      await run('sort');
      for (const worker of WORKERS) await world.cluster.pause(worker);
      for (const id of ['a', 'b', 'c', 'd', 'e', 'f'])
        await ask('submit', { id, name: 'sort', input: '/output/sort', output: `/${id}`, deadlineMs: null });
      const client = world.actor();
      for (let turn = 0; turn < 3; turn++) {
        assert.match(endOf(await client('drain')), /a is running/);
        await world.sleep(3000);
      }
      for (const worker of WORKERS) await world.cluster.resume(worker);
      assert.deepEqual(valueOf(await client('drain')), { left: ['b', 'c', 'd', 'e', 'f'] });
    });

    it('should drain a long job once it begins a new stage, and not while it stands still', async () => {
      await run('sort');
      const job = { name: 'page-rank', input: '/output/sort', parameters: { iterations: 300 } };
      await ask('submit', { ...job, id: 'long', output: '/long', partitions: 1, deadlineMs: null });
      await until(() => logged({ job: 'long', stage: 2 }).length > 0);
      for (const worker of WORKERS) await world.cluster.pause(worker);
      await world.sleep(100);
      const client = world.actor();
      for (let turn = 0; turn < 3; turn++) {
        assert.match(endOf(await client('drain')), /long is running/);
        await world.sleep(3000);
      }
      for (const worker of WORKERS) await world.cluster.resume(worker);
      await client('drain');
      assert.deepEqual(valueOf(await client('drain')), { left: ['long'] });
    });
  });

  describe('dataflow', () => {
    testEngine(dataflow);

    const numbers = { lines: ['1', '2', '3', '4', '5', '6', '7', '8'], backups: 'none' };
    const assertAboveMean = (result) =>
      assert.deepEqual([linesOf(result), result.counters], [['5 7', '6 8'], { sum: 36 }]);
    beforeEach(() => (calls.parse = 0));

    for (const cache of [true, false]) {
      it(`should compute only what actions need, ${cache ? 'once with' : 'twice without'} a cache`, async () => {
        assertAboveMean(await run('aboveMean', { ...numbers, parameters: { cache } }));
        assert.deepEqual(calls, { parse: cache ? 8 : 16, unused: 0 });
      });
    }

    it('should compute only the lost partitions of a cache again, and count them once', async () => {
      await submit('aboveMean', { ...numbers, parameters: { cache: true } });
      await until(() => logged({ stage: 0, state: 'committed' }).length === 8);
      await world.restart('n3');
      assertAboveMean(await resultOf('aboveMean'));
      assert.equal(calls.parse, 8 + logged({ stage: 0, state: 'committed', worker: 'n3' }).length);
      assert.ok(calls.parse > 8);
    });

    it('should learn only once for a job how long its links take', async () => {
      await world.cluster.links.shape(allLinks(WORKERS), { delayMs: 12 });
      assert.equal((await run('page-rank', { fetchMs: 1, backups: 'none' })).state, 'succeeded');
      const stages = logged({ event: 'stage' });
      const attemptsOf = (number) => stages.filter(({ stage }) => stage === number).length;
      assert.deepEqual([attemptsOf(1) > 5, attemptsOf(4)], [true, 1]);
    });

    it('should cut stages only at shuffles, and join datasets that are partitioned alike without one', async () => {
      await run('page-rank');
      assert.deepEqual(
        logged({ event: 'stage' }).map(({ parents }) => parents.toSorted()),
        [[], [0], [0, 1], [0, 2], [3]],
      );
    });

    it('should send broadcast values to a worker once for all its tasks, and keep them read-only', async () => {
      await run('aboveMean', numbers);
      for (const worker of WORKERS) {
        assert.ok(logged({ stage: 1, state: 'committed', worker }).length > 1);
        assert.equal(logged({ event: 'fetching-broadcast', action: 1 }, worker).length, 1);
      }
      assert.match((await run('changesBroadcast', numbers)).error, /not extensible/);
    });
  });

  const stories = [
    [mapreduce, 'both-commit', () => race({ backups: 'all' })],
    [mapreduce, 'durable-map-output', () => strikeAfterMap((worker) => world.restart(worker))],
    [dataflow, 'ignored-stage-attempt', () => race({ backups: 'none', fetchMs: 60 })],
    [dataflow, 'counts-per-attempt', () => strikeAfterMap((worker) => world.restart(worker))],
  ];
  for (const [target, variant, story] of stories) {
    it(`should catch ${variant} in a story that the correct ${target.name} survives`, async () => {
      for (const version of [variant, undefined]) {
        await up(target, version);
        await story();
        assert.equal(await verdict(), version === undefined);
      }
    });
  }
});
