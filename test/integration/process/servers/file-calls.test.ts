/** Faults in the system calls of local processes. */
import assert from 'node:assert/strict';
import { serviceAsProcesses } from '../../../../harness/external/processes/runtime.ts';
import { findStraceObstacle } from '../../../../harness/external/strace/abilities.ts';
import { crashPoint, disk, power } from '../../../../nemesis/index.ts';
import { requireLoopDisks } from '../../../fixtures/external/journal/machine.ts';
import {
  SYNCER,
  Syncers,
  itDisturbsSystemCalls,
  untilConfirmed,
} from '../../../fixtures/external/syncer/syncers.ts';
import { skip } from '../../../support/skip.ts';
import { until } from '../../../support/until.ts';

describe('system calls of local processes', () => {
  let nodes: Syncers;
  before(async function () {
    const obstacle = findStraceObstacle();
    if (obstacle !== undefined) skip(this, obstacle);
    nodes = new Syncers(serviceAsProcesses(SYNCER, '.'), ['n1']);
    await nodes.cluster.start();
  });
  afterEach(async () => assert.equal(await nodes.send('/tracer'), '0'));
  after(() => nodes?.[Symbol.asyncDispose]());

  itDisturbsSystemCalls(() => nodes);

  it('should keep syncs slow when an overlapping fault ends', async () => {
    const failing = await nodes.begin(disk, 'sync-error');
    const slow = await nodes.begin(disk, 'slow-sync', 'n1', { delayMs: 200 });
    assert.equal(await nodes.send('/sync/log'), 'error EIO');
    await failing.heal();
    const begun = performance.now();
    assert.equal(await nodes.send('/sync/log'), 'done');
    assert.ok(performance.now() - begun >= 200);
    await untilConfirmed(slow);
    await slow.heal();
  });

  it('should record failing syncs only for the nodes that made one', async () => {
    await using own = new Syncers(serviceAsProcesses(SYNCER, '.'), ['n1', 'n2']);
    await own.cluster.start();
    const idle = await own.begin(disk, 'sync-error', 'all');
    const { masked, errors } = await idle.conclude();
    assert.deepEqual([masked, errors], [true, []]);
    await idle.heal();
    const fault = await own.begin(disk, 'sync-error', 'all');
    assert.equal(await own.send('/sync/log'), 'error EIO');
    const { evidence, ...concluded } = await fault.conclude();
    assert.deepEqual([fault.nodes, concluded], [['n1', 'n2'], { confirmed: true, nodes: ['n1'] }], evidence);
    await fault.heal();
  });

  it('should pass over excepted files, and not take a trapped node for a paused one', async () => {
    const rule = { effect: 'trap', call: 'unlink', nth: 1, except: ['log-*'] };
    const trap = await nodes.cluster.fileCalls.intercept('n1', rule);
    assert.equal(await nodes.send('/unlink/log-7'), 'done');
    let isOver = false;
    const sending = until(async () => (await nodes.send('/unlink/other')) === 'done' && isOver);
    await until(async () => (await trap.met()).file === 'other');
    await assert.rejects(nodes.ask('n1', '/ready', 100));
    assert.equal(await nodes.cluster.state('n1'), 'running');
    isOver = true;
    await trap.end();
    await sending;
  });

  it('should crash repeatedly within one fault, also at a file that is synced less often', async () => {
    const fault = await nodes.begin(crashPoint, 'at-sync');
    await until(async () => {
      for (const name of ['log', 'log', 'log', 'log', 'log', 'table']) await nodes.send(`/sync/${name}`);
      const { evidence } = await fault.confirm();
      return evidence.includes('sync of log') && evidence.includes('sync of table');
    });
    await fault.heal();
    await nodes.cluster.awaitReady();
  });

  it('should crash only at the chosen file, and not before the chosen call', async () => {
    const fault = await nodes.begin(crashPoint, 'at-sync', 'n1', { file: 'table', nth: 6 });
    let passed = 0;
    await until(async () => {
      assert.equal(await nodes.send('/sync/log'), 'done');
      return (await nodes.send(`/sync/table-${passed++}`)) === 'lost';
    });
    assert.match((await fault.conclude()).evidence, /^n1 died in the sync of table-\d+$/);
    assert.ok(passed >= 6);
    await fault.heal();
    await nodes.cluster.awaitReady();
  });

  it('should not count a crash point that the node never reaches', async () => {
    const fault = await nodes.begin(crashPoint, 'at-unlink');
    assert.equal((await fault.conclude()).masked, true);
    await fault.heal();
  });

  it('should hold back syncs before the power fails', async function () {
    requireLoopDisks.call(this);
    await using own = new Syncers(serviceAsProcesses(SYNCER, '.'), ['n1'], { abilities: new Set(['power']) });
    await own.cluster.start();
    await own.send('/sync/kept');
    let last = 0;
    await until(async () => {
      const writing = until(async () => (await own.send(`/sync/${++last}`)) === 'lost');
      const fault = await own.begin(power, 'all');
      await writing;
      const { evidence } = await fault.confirm();
      await fault.heal();
      return evidence.endsWith('with 1 sync held back');
    });
    await own.cluster.awaitReady();
    assert.deepEqual(
      [await own.send('/read/kept'), await own.send(`/read/${last}`)],
      ['kept', 'error ENOENT'],
    );
  });
});
