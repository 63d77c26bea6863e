import assert from 'node:assert/strict';
import { keyAffinity } from '../../../../checkers/placement/key-affinity.ts';
import { history } from '../histories.ts';

/** The first backend that is up owns every key. */
const checker = keyAffinity({ epsilon: 0.25, ringOf: ([first]) => ({ ownerOf: () => first }) });

const entry = (event, fields) => ({ time: 0, level: 'info', event, ...fields });
const up = (...backends) => entry('backends', { members: ['a', 'b', 'c'], up: backends });
const assigned = (id, backend) => entry('assigned', { id, backend, key: 'k' });
const judge = (log, calls = []) =>
  checker.check(history(...calls), { logs: { n1: log }, timeoutMs: 1000 }).valid;

describe('key affinity', () => {
  it('should reject a request that passes its owner, unless that is full or gone', () => {
    const first = [up('a', 'b', 'c'), assigned('1', 'a')];
    const ended = entry('ended', { id: '1', backend: 'a' });
    assert.equal(judge([...first, assigned('2', 'b')]), true);
    assert.equal(judge([...first, ended, assigned('2', 'b')]), false);
    assert.equal(judge([...first, ended, up('b', 'c'), assigned('2', 'b')]), true);
  });

  it('should reject a log that has another key or backend than the client saw', () => {
    const seen = (key, backend) =>
      judge(
        [up('a', 'b'), assigned('1', 'a')],
        [
          [0, 'invoke', 'request', key],
          [0, 'ok', 'request', { backend }, { node: 'n1' }],
        ],
      );
    assert.deepEqual([seen('k', 'a'), seen('k', 'b'), seen('other', 'a')], [true, false, false]);
  });

  it('should not pass a balancer that had no choice', () => {
    assert.equal(judge([up('a'), assigned('1', 'a')]), 'unknown');
  });
});
