import assert from 'node:assert/strict';
import { formatLine } from '../../../../../harness/history/formats/jsonl.ts';
import { ServiceRecord } from '../../../../../harness/history/service/record.ts';
import { MainPhase } from '../../../../../harness/run/drive/main-phase.ts';
import {
  OK,
  REFUSED,
  TIMED_OUT,
  createToyRun,
  injectFault,
  recordCalls,
  toyFault,
} from '../../../../support/toy-run.ts';

const WRITE = { f: 'write', key: 'x', node: 'n1' };

describe('ServiceRecord', () => {
  it('should count by operation, key and node, and end a streak only where the success is', () => {
    const run = createToyRun();
    recordCalls(run, { ...WRITE, ...TIMED_OUT, times: 2 });
    recordCalls(run, { ...WRITE, node: 'n2', key: 'y' });
    recordCalls(run, { ...WRITE, f: 'read' });
    const write = run.service.findActivity(WRITE);
    const tallies = [write, ...write.keys.values(), ...write.nodes.values()];
    assert.deepEqual(
      tallies.map(({ successes, failing }) => `${successes} ${failing?.count ?? 0}`),
      ['1 0', '0 2', '1 0', '0 2', '1 0'],
    );
    assert.equal(run.service.total.successes, 2);
  });

  it('should tell failures during a fault from the others, and ignore a fault that was skipped', async () => {
    for (const family of ['kill', 'unknown']) {
      const run = createToyRun();
      await injectFault(run, toyFault(0, 0, 1, { family }));
      recordCalls(run, { ...WRITE, ...TIMED_OUT });
      await run.faults.heal(0);
      recordCalls(run, { ...WRITE, ...TIMED_OUT });
      const { faults, total } = run.service;
      assert.deepEqual(
        [faults.hasHadFault, total.failing.faultFreeCount],
        family === 'kill' ? [true, 1] : [false, 2],
      );
    }
  });

  it('should keep a streak that has ended only if it was not brief', async () => {
    for (const [ms, kept] of [
      [10, 0],
      [1000, 2],
    ]) {
      const run = createToyRun();
      recordCalls(run, { ...WRITE, ...REFUSED });
      await run.time.sleep(ms);
      for (const outcome of [REFUSED, OK]) recordCalls(run, { ...WRITE, ...outcome });
      assert.equal(run.service.endedStreaks.length, kept);
    }
  });

  it('should give a window only the accepted calls that begin while it is open', () => {
    const record = new ServiceRecord();
    const add = (process, type, node) => record.add({ process, type, node, f: 'write', value: 1, time: 0 });
    add(0, 'invoke');
    {
      using window = record.openWindow(({ completion }) => completion.node === 'n1');
      for (const process of [1, 2, 3]) add(process, 'invoke');
      add(0, 'ok', 'n1');
      add(1, 'ok', 'n2');
      assert.equal(window.total.successes, 0);
      add(2, 'ok', 'n1');
      assert.deepEqual([window.total.successes, [...window.open.keys()]], [1, [3]]);
      window[Symbol.dispose]();
      add(3, 'ok', 'n1');
      assert.deepEqual([window.total.successes, record.total.successes], [1, 4]);
    }
  });

  it('should be the same when it is rebuilt from the stored history', async () => {
    const schedule = [
      toyFault(0, 100, 400),
      toyFault(1, 300, 350, { family: 'unknown' }),
      toyFault(2, 600, 700),
    ];
    const serve = ({ node, hit, f }) =>
      hit.includes(node) ? TIMED_OUT : node === 'n3' && f === 'write' ? REFUSED : OK;
    const run = createToyRun({ schedule, serve, plan: { recoveryLimitMs: 1000 } });
    await new MainPhase(run).perform();
    run.abort();
    const rebuild = (history) => {
      const record = new ServiceRecord();
      for (const entry of history) record.add(JSON.parse(formatLine(entry)));
      return record;
    };
    assert.ok(run.service.total.errors > 0 && run.service.total.successes > 0);
    assert.deepEqual(rebuild(run.recorder.operations), run.service);
    assert.notDeepEqual(rebuild(run.recorder.operations.filter(({ f }) => f !== 'start-kill')), run.service);
  });
});
