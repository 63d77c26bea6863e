/** Tells nodes to bring about faults themselves. */
import assert from 'node:assert/strict';
import type { NodeState, Reply } from '../../../../harness/cluster/cluster.ts';
import { NodeFaultInjector } from '../../../../harness/cluster/node-faults.ts';
import type { JsonObject } from '../../../../harness/base/json.ts';
import { parseFaultState } from '../../../../harness/node/fault-state.ts';
import { until } from '../../../support/until.ts';

const ANSWER: Reply = { kind: 'answer', body: {} };

describe('node fault injector', () => {
  let state: NodeState;
  let reply: Reply;
  let calls: [path: string, body: JsonObject][];
  let files: string[];
  let killed: number;
  let injector: NodeFaultInjector;

  beforeEach(() => {
    state = 'running';
    reply = ANSWER;
    calls = [];
    files = [];
    killed = 0;
    injector = new NodeFaultInjector({
      state: () => Promise.resolve(state),
      call: (_node, path, body) => {
        calls.push([path, body]);
        if (path !== '_/trouble') state = 'down';
        return Promise.resolve(reply);
      },
      kill: () => {
        killed++;
        state = 'down';
        return Promise.resolve();
      },
      readLog: () => Promise.resolve(''),
      writeFaultFile: (_node, text) => {
        files.push(text);
        return Promise.resolve();
      },
    });
  });

  it('should tell a node all its faults in a file and by a request, each time with a new revision', async () => {
    await injector.processors.slow('n1', 20);
    await injector.disks.break('n1', { full: true });
    await injector.processors.slow('n1', 0);
    await injector.disks.break('n1', {});
    const expected = [
      { revision: 1, busyMs: 20 },
      { revision: 2, busyMs: 20, disk: { full: true } },
      { revision: 3, disk: { full: true } },
      { revision: 4 },
    ];
    assert.deepEqual(
      files.map((text) => JSON.parse(text) as unknown),
      expected,
    );
    assert.deepEqual(
      calls,
      expected.map((trouble) => ['_/trouble', trouble]),
    );
    assert.equal(injector.textFor('n1'), files.at(-1));
    assert.equal(injector.textFor('n2'), '{"revision":0}');
  });

  it('should say since when a clock is wrong, and number crashes', async () => {
    const before = Date.now();
    await injector.clocks.skew('n1', { driftMs: 3 });
    await injector.crashes.arm('n1', { name: 'x', passes: 2 });
    await injector.crashes.arm('n2', { name: 'y', passes: 1 });
    const [, first, second] = calls.map(([, body]) => parseFaultState(body));
    assert.ok(before <= first.clock.since && first.clock.since <= Date.now());
    assert.deepEqual([first?.clock?.driftMs, first?.crash], [3, { id: 1, name: 'x', passes: 2 }]);
    assert.deepEqual(second, { revision: 1, crash: { id: 2, name: 'y', passes: 1 } });
    await injector.clocks.skew('n1', {});
    await injector.crashes.arm('n1', undefined);
    assert.deepEqual(calls.at(-1)?.[1], { revision: 4 });
  });

  for (const absent of ['down', 'paused'] as const) {
    it(`should leave a node that is ${absent} to its file, and tell it later on request`, async () => {
      state = absent;
      await injector.processors.slow('n1', 20);
      assert.deepEqual([calls, files.length], [[], 1]);
      state = 'running';
      await injector.tell('n1');
      await injector.tell('n2');
      assert.deepEqual(calls, [['_/trouble', { revision: 1, busyMs: 20 }]]);
    });
  }

  it('should try again until the node accepts, but stop when it is down', async () => {
    reply = { kind: 'lost', error: 'too busy' };
    const told = injector.processors.slow('n1', 20);
    await until(() => calls.length >= 3);
    reply = ANSWER;
    await told;
    reply = { kind: 'lost', error: 'it died' };
    const toDying = injector.processors.slow('n1', 0);
    state = 'down';
    await toDying;
  });

  it('should make a running node cut its own power, and kill a paused one', async () => {
    await injector.power.cut('n1');
    assert.deepEqual([calls, killed], [[['_/power-cut', {}]], 0]);
    state = 'paused';
    await injector.power.cut('n1');
    assert.deepEqual([calls.length, killed], [1, 1]);
  });

  it('should make a running node use up its memory, and no other', async () => {
    await injector.memory.exhaust('n1', 100);
    assert.deepEqual(calls, [['_/eat', { limitMiB: 100 }]]);
    await assert.rejects(injector.memory.exhaust('n1', 100), /n1 run out of memory: the node is down/);
    state = 'running';
    reply = { kind: 'refused', error: 'no handler', details: {} };
    await assert.rejects(injector.memory.exhaust('n1', 100), /cannot make n1 run out of memory: no handler/);
  });
});
