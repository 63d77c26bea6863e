/** A user's state on its way through a snapshot. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { raftNode } from '../../../../../targets/raft/group/node.ts';
import { restoreState, saveState } from '../../../../../targets/raft/group/saved-state.ts';
import { Fabric } from '../../../../support/targets/fabric.ts';

const copy = (state) => restoreState(JSON.parse(JSON.stringify(saveState(state))));

describe("a user's saved state", () => {
  it('should be plain JSON where that loses nothing, as in the snapshots of earlier releases', () => {
    const state = { list: [1, 'a', null, { is: true }] };
    assert.deepEqual([saveState(state), restoreState(state)], [state, state]);
  });

  it('should restore any data', async () => {
    const data = fc.anything({
      withBigInt: true,
      withMap: true,
      withSet: true,
      withNullPrototype: true,
      withSparseArray: true,
    });
    const examples = [{ a: undefined }, [-0], [NaN], new Date(5), saveState(1n), { ['__proto__']: 1n }];
    await fc.assert(
      fc.property(data, (state) => assert.deepEqual(copy(state), state)),
      { seed: 1, numRuns: 500, examples: examples.map((state) => [state]) },
    );
  });

  it('should keep shared objects, cycles and any depth', () => {
    const user = {};
    const [first, second] = copy([user, user]);
    assert.equal(first, second);
    user.self = user;
    const restored = copy(user);
    assert.equal(restored.self, restored);
    let list = null;
    let length = 0;
    for (let count = 0; count < 20_000; count++) list = { next: list };
    for (list = copy(list); list !== null; list = list.next) length++;
    assert.equal(length, 20_000);
  });

  it('should name code, and its field', () => {
    for (const [value, what] of [
      [() => 1, 'a function'],
      [Symbol('a'), 'a symbol'],
      [/a/, 'an instance of RegExp'],
      [
        {
          get size() {
            return 1;
          },
        },
        'the getter or hidden field "size"',
      ],
    ])
      assert.throws(() => saveState({ all: [{ odd: value }] }), { message: `it holds ${what} in "odd"` });
  });
});

describe('a Raft node whose machine goes beyond JSON', () => {
  const program = raftNode({
    initial: {},
    commands: {
      put: (state, { email }) => void (state.odd = email),
      putCode: (state) => void (state.odd = () => 1),
      idle: () => null,
      reject: () => Promise.reject(new Error('late')),
      shout: () => assert.fail('a'.repeat(2e7)),
    },
    queries: { types: (state) => Object.values(state).map((value) => typeof value) },
  });
  let fabric;
  const ask = async (f) => fabric.ask(await fabric.leader(), f, { value: {} });
  const errors = () => fabric.lines.filter(({ level }) => level === 'error');
  const fillLogAndRestart = async () => {
    for (let count = 0; count < 10; count++) await ask('idle');
    fabric.crash('n1');
    await fabric.start('n1');
    return (await ask('types')).value;
  };

  beforeEach(async () => {
    const options = { snapshotThreshold: 5, snapshotTrailing: 0 };
    fabric = await Fabric.up({ nodes: 1, program, options });
  });

  it('should keep undefined across a snapshot and a restart', async () => {
    await ask('put');
    assert.deepEqual([await fillLogAndRestart(), errors()], [['undefined'], []]);
    assert.ok(fabric.status('n1').snapshotIndex > 0);
  });

  it('should keep its log while the state holds code, say so, and compact it afterwards', async () => {
    await ask('putCode');
    assert.deepEqual([await fillLogAndRestart(), fabric.status('n1').snapshotIndex], [['function'], 0]);
    assert.match(errors()[0].fields.message, /holds a function in "odd"/);
    assert.equal(errors().length, 3);
    await ask('put');
    assert.deepEqual(await fillLogAndRestart(), ['undefined']);
    assert.ok(fabric.status('n1').snapshotIndex > 0);
  });

  it('should survive a rejected promise and a huge error', async () => {
    assert.match((await ask('reject')).error, /returned an instance of Promise/);
    assert.ok((await ask('shout')).error.length < 1e5);
    assert.deepEqual(await fillLogAndRestart(), []);
  });
});
