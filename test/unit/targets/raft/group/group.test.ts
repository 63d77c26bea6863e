/** A Raft group over a user's machine, and its client. */
import assert from 'node:assert/strict';
import { moduleBeside } from '../../../../../harness/base/module-url.ts';
import { judge, simulate } from '../../../../../harness/explore/evaluate/simulate.ts';
import { GroupCalls } from '../../../../../targets/raft/group/client.ts';
import { raftNode } from '../../../../../targets/raft/group/node.ts';
import { scenarioOf, testbedOf } from '../../../../support/simulate.ts';
import { simulated } from '../../../../support/targets/simulated.ts';

const nodeModule = moduleBeside(import.meta.url, '../../../../fixtures/nodes/own-machine');
const group = (options = {}) => simulated({ nodes: ['n1', 'n2', 'n3'], nodeModule, options });
const append = (calls, value) => calls.call('append', { key: 'k', value }, true);
const read = (calls) => calls.call('read', { key: 'k', value: null }, false);

describe("a Raft group over a user's machine", () => {
  it('should be linearizable under faults, across snapshots', async () => {
    const raft = await testbedOf('raft');
    const options = { snapshotThreshold: 50, snapshotTrailing: 10 };
    const testbed = { ...raft, target: { ...raft.target, nodeModule, options } };
    const run = await simulate(scenarioOf(testbed, { seed: 1, workload: 'append', rate: 50 }), testbed);
    assert.equal((await judge(run, testbed, 60_000)).valid, true);
    assert.ok(Object.values(run.logs).some((log) => log.some(({ event }) => event === 'snapshot-installed')));
  });

  it('should apply concurrent commands once each, although their first answers are lost', async () => {
    await using nodes = await group();
    const lost = new Set();
    const call = async (node, request, body, timeoutMs) => {
      const reply = await nodes.call(node, request, body, timeoutMs);
      const isFirst = request === 'append' && reply.kind === 'answer' && !lost.has(body.value);
      return isFirst && lost.add(body.value) ? { kind: 'lost', error: 'timeout' } : reply;
    };
    const calls = new GroupCalls({ ...nodes, call }, 10_000);
    await Promise.all([1, 2, 3].map((value) => append(calls, value)));
    assert.deepEqual([lost.size, (await read(calls)).sort()], [3, [1, 2, 3]]);
  });

  for (const count of [1, 6])
    it(`should pass a silent node once, and then find the leader, with a concurrency of ${count}`, async () => {
      await using nodes = await group();
      const asked = [];
      const call = async (node) => {
        asked.push(node);
        await nodes.sleep(10);
        if (node === 'n1') return { kind: 'lost', error: 'timeout' };
        if (node === 'n2') return { kind: 'refused', error: 'not-leader', details: { leader: 'n3' } };
        return { kind: 'answer', body: { value: 1 } };
      };
      const calls = new GroupCalls({ ...nodes, call }, 10_000);
      await Promise.all(Array.from({ length: count }, () => read(calls)));
      const each = nodes.nodes.flatMap((node) => Array(count).fill(node));
      assert.deepEqual(asked, each);
    });

  it('should not expire its own sessions, however many commands it gets at once', async () => {
    await using nodes = await group({ maxSessions: 100 });
    let expired = 0;
    const call = async (...request) => {
      const reply = await nodes.call(...request);
      if (reply.body?.error === 'session-expired') expired++;
      return reply;
    };
    const calls = new GroupCalls({ ...nodes, call }, 10_000);
    const values = Array.from({ length: 150 }, (_, value) => value);
    await Promise.all(values.map((value) => append(calls, value)));
    assert.deepEqual([expired, (await read(calls)).sort((a, b) => a - b)], [0, values]);
  });

  it('should send the value that it was called with, although the caller changes it', async () => {
    await using nodes = await group();
    const calls = new GroupCalls(nodes, 10_000);
    const value = { seat: 1 };
    const appending = append(calls, value);
    value.seat = 2;
    await appending;
    assert.deepEqual(await read(calls), [{ seat: 1 }]);
  });

  it('should open another session if its own has expired', async () => {
    await using nodes = await group({ maxSessions: 1 });
    const [one, other] = [new GroupCalls(nodes, 10_000), new GroupCalls(nodes, 10_000)];
    for (const [value, calls] of [one, other, one].entries()) await append(calls, value);
    assert.deepEqual(await read(one), [0, 1, 2]);
  });

  it('should tell a refusal from a bug of the machine, and from an unknown outcome', async () => {
    await using nodes = await group();
    const calls = new GroupCalls(nodes, 5000);
    await assert.rejects(append(calls, 'refuse'), { name: 'Refusal', message: 'not that' });
    await assert.rejects(append(calls, 'throw'), { name: 'Error', message: /append threw: a bug/ });
    await assert.rejects(calls.call('odd', {}, false), {
      name: 'Error',
      message: /returned an instance of Set/,
    });
    await assert.rejects(append(calls, NaN), {
      name: 'UsageError',
      message: /must be JSON, but contain NaN/,
    });
    await assert.rejects(append(calls, 'x'.repeat(9e6)), {
      name: 'Refusal',
      message: /"value" must have at most/,
    });
    assert.deepEqual(await read(calls), ['throw']);
    for (const node of nodes.nodes) await nodes.cluster.pause(node);
    await assert.rejects(append(calls, 1), { name: 'Error', message: /may or may not take effect/ });
    await assert.rejects(read(calls), { name: 'Refusal' });
  });

  it('should not take a refusal of the machine for the end of its own session', async () => {
    await using nodes = await group();
    const refusal = { name: 'Refusal', message: 'append refused: session-expired' };
    await assert.rejects(append(new GroupCalls(nodes, 2000), 'session-expired'), refusal);
  });

  it('should survive a snapshot of the deepest value that a client can send', async () => {
    await using nodes = await group({ snapshotThreshold: 2 });
    const calls = new GroupCalls(nodes, 2000);
    const deep = JSON.parse('['.repeat(63) + ']'.repeat(63));
    for (const value of [deep, 1, 2]) await append(calls, value);
    assert.equal((await read(calls)).length, 3);
    assert.match(JSON.stringify(nodes.cluster.entries('n1')), /snapshot-taken/);
  });

  it('should name the mistake in a machine', () => {
    const run = () => null;
    raftNode({ initial: [], commands: { run } });
    for (const [machine, message] of [
      [
        { initial: { ids: new Map() }, commands: {} },
        /"initial" must be JSON, but contains an instance of Map/,
      ],
      [{ initial: 0, commands: { run }, queries: { run } }, /the name "run" is reserved or already used/],
      [{ initial: 0, commands: { members: run } }, /the name "members" is reserved or already used/],
      [{ initial: 0, commands: { run: 1 } }, /"run" is not a function/],
    ])
      assert.throws(() => raftNode(machine), { name: 'UsageError', message });
  });
});
