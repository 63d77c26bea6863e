/** What `always`, `sometimes` and `rarely` log and return. */
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { createRandom } from '../../../../harness/base/random.ts';
import { always, NodeAssertions, rarely, sometimes } from '../../../../harness/node/assertions.ts';

function nodeOf(rarePaths?, seed = 'node') {
  const log = [];
  const random = createRandom(seed);
  const node = new NodeAssertions({
    log: (level, event, fields) => log.push(JSON.parse(JSON.stringify({ level, event, ...fields }))),
    wall: () => 7,
    rare: rarePaths && { ...rarePaths, random: () => random },
  });
  return { node, log };
}

describe('the assertions of a node', () => {
  it('should log each name once when it holds, and once when it fails', () => {
    const { node, log } = nodeOf();
    for (const holds of [true, true]) node.always(holds, 'a');
    assert.equal(node.failure, undefined);
    for (const name of ['a', 'a', 'b']) node.always(false, name, { n: 1 });
    assert.deepEqual(node.failure, { name: 'a' });
    assert.deepEqual(
      log.map(({ level, name, held }) => `${level} ${name} ${held}`),
      ['debug a true', 'error a false', 'error b false'],
    );
    assert.deepEqual([log[1].details, log[1].trueTime], [{ n: 1 }, 7]);
    assert.ok(log[1].at.startsWith(`${fileURLToPath(import.meta.url)}:`), log[1].at);
  });

  it('should log a failure whose details are no JSON, or huge', () => {
    const { node, log } = nodeOf();
    const cycle = {};
    cycle.self = cycle;
    for (const [name, details] of Object.entries({ big: { n: 1n }, cycle, huge: { text: 'x'.repeat(1e6) } }))
      node.always(false, name, details);
    assert.equal(log[0].details, '{ n: 1n }');
    assert.match(log[1].details, /Circular/);
    assert.equal(log[2].details.length, 2001);
  });

  it('should fail for arguments with which it could never fail, and accept other truthy values', () => {
    const { node, log } = nodeOf();
    node.always({}, 'exists');
    node.always(() => false, 'function');
    node.always(Promise.resolve(false), 'promise');
    node.always('swapped', true);
    assert.deepEqual(
      log.map(({ held }) => held),
      [true, false, false, false],
    );
    assert.match(log[3].details.mistake, /expected always\(condition, name\)/);
  });

  it('should bound the log if names contain values, and still log a failure', () => {
    const { node, log } = nodeOf();
    for (let index = 0; index < 3000; index++) node.always(index < 2000, `entry ${index}`);
    assert.deepEqual([log.length, node.failure], [1010, { name: 'entry 2000' }]);
  });

  it('should log a state once', () => {
    const { node, log } = nodeOf();
    for (const name of ['a', 'a']) node.reached(name);
    assert.deepEqual(log, [{ level: 'debug', event: 'sometimes', name: 'a', held: true }]);
  });

  it('should open a share of the rare paths, the same on all nodes', () => {
    const names = Array.from({ length: 40 }, (_, index) => `point ${index}`);
    const taken = ({ node }) =>
      names.filter((name) => Array.from({ length: 500 }, () => node.isRare(name)).includes(true));
    const half = taken(nodeOf({ seed: '1', share: 0.5 }));
    assert.ok(half.length > 10 && half.length < 30);
    assert.deepEqual(taken(nodeOf({ seed: '1', share: 0.5 }, 'other node')), half);
    assert.notDeepEqual(taken(nodeOf({ seed: '2', share: 0.5 })), half);
    assert.deepEqual(taken(nodeOf({ seed: '1', share: 1 })), names);
    assert.deepEqual(taken(nodeOf()), []);
  });

  it('should throw for a broken invariant outside a node, and do nothing else', () => {
    always(true, 'a');
    sometimes(true, 'a');
    assert.equal(rarely('a'), false);
    assert.throws(() => always(false, 'a'), { message: 'the invariant "a" is broken' });
  });
});
