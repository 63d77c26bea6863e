/** Flipped bits stay on a minority of an external system, unless a node cannot run with them. */
import assert from 'node:assert/strict';
import { serviceAsProcesses } from '../../../../harness/external/processes/runtime.ts';
import { bitFlip } from '../../../../nemesis/index.ts';
import { SYNCER, Syncers } from '../../../fixtures/external/syncer/syncers.ts';
import { until } from '../../../support/until.ts';

const NODES = ['n1', 'n2', 'n3'];
const places = { n1: [0], n2: [0], n3: [0] };

describe('bit flips in an external system', () => {
  let nodes: Syncers;
  const askAll = async (path) => {
    await nodes.cluster.awaitReady();
    return Promise.all(NODES.map((node) => nodes.ask(node, path)));
  };
  beforeEach(() => (nodes = new Syncers(serviceAsProcesses(SYNCER, '.'), NODES)).cluster.start());
  afterEach(() => nodes[Symbol.asyncDispose]());

  it('should name the file, and leave the damage on one of three nodes until it dies', async () => {
    await askAll('/sync/log');
    const asked = await nodes.begin(bitFlip, 'restart', 'all', { nodes: NODES, places });
    assert.match((await asked.confirm()).evidence, /^3 of 3 .*; n1: log at byte 0; n2/);
    assert.match((await asked.heal()).evidence, /with the damage left on n1;/);
    assert.deepEqual(await askAll('/read/log'), ['mog', 'log', 'log']);

    const picked = await nodes.begin(bitFlip, 'running', undefined, { aim: 'majority', nodes: ['n2', 'n3'] });
    assert.deepEqual(picked.nodes, ['n1']);
    await picked.heal();

    await nodes.cluster.kill('n1');
    await nodes.ledger.restart('n1');
    assert.deepEqual(await askAll('/read/log'), ['mog', 'log', 'log']);
    await nodes.send('/exit');
    await until(async () => (await nodes.ledger.revive(NODES)).includes('n1'));
    assert.deepEqual(await askAll('/read/log'), ['log', 'log', 'log']);
  });

  it('should flip one bit after a clean shutdown, and several after a kill', async () => {
    await askAll('/sync/log');
    const seen = new Set();
    for (let seed = 0; seen.size < 2 && seed < 50; seed++) {
      const node = NODES[seen.size];
      const parameters = { aim: node, nodes: [node], places: { [node]: [seed / 1000, 0.9] } };
      const fault = await bitFlip.aim({ family: 'bit-flip', kind: 'restart', parameters }, nodes.ledger);
      const isClean = fault.description.includes('terminated');
      if (seen.has(isClean)) continue;
      seen.add(isClean);
      await fault.inject();
      assert.match((await fault.confirm()).evidence, isClean ? /at byte 0$/ : /at byte 0, 2$/);
    }
    assert.equal(seen.size, 2);
  });

  it('should restore the bits of a node that refuses to start', async () => {
    await nodes.send('/sync/checked');
    const fault = await nodes.begin(bitFlip, 'restart', 'n1', { places });
    assert.match((await fault.heal()).evidence, /bits restored; n1 refused to start/);
    assert.equal((await askAll('/read/checked'))[0], 'checked');
  });
});
