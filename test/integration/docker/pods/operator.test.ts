/** Maintenance, a change of members and an upgrade of a real etcd, as processes and in containers. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createRandom } from '../../../../harness/base/random.ts';
import { createLedger } from '../../../../harness/cluster/ledger.ts';
import { runtimeOfSystem } from '../../../../harness/external/runtimes.ts';
import { Nemesis } from '../../../../harness/run/faults/nemesis.ts';
import { buildSchedule } from '../../../../harness/run/script/schedule.ts';
import { faults } from '../../../../nemesis/index.ts';
import etcd from '../../../../targets/external/etcd.ts';
import { Chatters } from '../../../fixtures/external/chatter.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { until } from '../../../support/until.ts';
import { requireDocker } from '../engine.ts';

const NODES = ['n1', 'n2', 'n3'];
// Otherwise etcd refuses each change of members for five seconds.
const args = (node) => [...etcd.system.args(node), '--strict-reconfig-check=false'];
const upgrade = {
  command: 'sh',
  args: (node) => ['-c', 'echo version two; exec etcd "$@"', 'etcd', ...args(node)],
};

for (const name of ['process', 'docker'])
  describe(`the operator of an external system on ${name}`, () => {
    let owned;
    let ledger;
    let actions = 0;
    const members = { ...etcd.system.members };
    const maintenance = {
      defragment: (node) => etcd.system.maintenance.defragment(node).then(() => actions++),
      idle: () => false,
      refused: () => Promise.reject(new Error('not now')),
      misspelt: (node) => node.psot(),
    };
    before(async function () {
      if (name === 'docker') await requireDocker.call(this);
      else requirePrograms(this, 'etcd');
      const system = { ...etcd.system, args, upgrade, members, maintenance };
      const runtime = await runtimeOfSystem(system, import.meta.url, name);
      owned = new Chatters(runtime, NODES, { abilities: new Set(['upgrade']) });
      await owned.cluster.start();
      ledger = createLedger(owned.cluster);
    });
    after(() => owned?.[Symbol.asyncDispose]());

    async function inject(...given) {
      const schedule = buildSchedule(given, faults, NODES, createRandom(1), 1000);
      const nemesis = new Nemesis({
        families: faults,
        ledger,
        time: ledger.cluster.time,
        abilities: new Map(),
      });
      for (const fault of schedule) await nemesis.start(fault);
      return Object.assign(nemesis, { heal: (index) => nemesis.stop(schedule[index]) });
    }
    const post = (node, path, body = {}) =>
      owned.cluster.system.access(node, 30_000).post('client', `/v3/${path}`, body);
    const isUpgraded = (node) =>
      readFileSync(join(owned.plan.directory, 'nodes', node, 'node.log'), 'utf8').includes('version two');

    it('should confirm maintenance only if an action has completed', async () => {
      for (const [kind, confirmed, masked, evidence] of [
        ['defragment', true, undefined, /^defragment completed/],
        ['idle', false, true, /^idle had nothing to do$/],
        ['refused', false, true, /^refused failed: not now$/],
        ['misspelt', false, undefined, /^maintenance.misspelt threw: .*psot/],
      ]) {
        const nemesis = await inject({ family: 'maintenance', kind });
        await until(() => actions > 0);
        await nemesis.heal(0);
        const [record] = nemesis.records;
        assert.match(record.evidence, evidence);
        assert.deepEqual([record.confirmed, record.masked], [confirmed, masked]);
      }
    });

    it('should upgrade a node once, and keep its data', async () => {
      await post('n1', 'kv/put', { key: btoa('k'), value: btoa('kept') });
      const given = { family: 'scenario', kind: 'rolling-upgrade', parameters: { order: ['n1'] } };
      const nemesis = await inject(given);
      await nemesis.heal(0);
      assert.equal(await owned.cluster.awaitReady(), undefined);
      assert.deepEqual([nemesis.failures, NODES.filter(isUpgraded)], [[], ['n1']]);
      assert.deepEqual((await inject(given)).records, []);
    });

    it('should replace a member, and finish that after a fault that hinders it', async () => {
      const read = () => post('n1', 'kv/range', { key: btoa('k') });
      const { header } = await read();
      const nemesis = await inject(
        { family: 'kill', kind: 'n2' },
        { family: 'membership', kind: 'leave', parameters: { node: 'n1' } },
      );
      assert.match((await nemesis.heal(1)).value, /ends after the other faults/);
      await nemesis.heal(0);
      assert.deepEqual([nemesis.failures, nemesis.inForce, nemesis.records[1].confirmed], [[], [], true]);
      const again = await read();
      assert.notEqual(again.header.member_id, header.member_id);
      assert.equal(atob(again.kvs[0].value), 'kept');
    });

    it('should not take a list of other names for a removal', async () => {
      members.list = () => ['8e9e05c52164694d'];
      const nemesis = await inject({ family: 'membership', kind: 'leave', parameters: { node: 'n3' } });
      await nemesis.heal(0);
      assert.match(nemesis.failures[0], /n3 could not leave: .*members.list must return some of n1, n2, n3/);
      assert.equal(await owned.cluster.state('n3'), 'running');
    });
  });
