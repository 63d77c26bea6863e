/** The model of nested nodes allows exactly one result of each operation. */
import assert from 'node:assert/strict';
import { nestedNodes } from '../../../../checkers/coordination/nested-znodes.ts';
import { allows, op } from '../models/steps.ts';

const MADE = [op('try-create', { name: 'a/b/d', data: 1 }, 'done'), op('try-create', { name: 'ab' }, 'done')];

describe('nested znodes', () => {
  for (const [f, request, right, wrong] of [
    ['try-create', { name: 'a/b' }, 'node-exists', 'done'],
    ['try-create', { name: 'a/c' }, 'done', 'node-exists'],
    ['try-set', { name: 'a/c' }, 'no-node', 'bad-version'],
    ['try-set', { name: 'a', version: 0 }, 'done', 'bad-version'],
    ['try-delete', { name: 'a', version: 1 }, 'bad-version', 'not-empty'],
    ['try-delete', { name: 'a' }, 'not-empty', 'done'],
    ['try-delete', { name: 'a/b/d' }, 'done', 'not-empty'],
    ['get', { name: 'a/b' }, { data: null, version: 0, zxid: 7 }, null],
    ['children', { name: 'a' }, ['b'], ['b', 'b/d']],
  ] as const) {
    it(`should answer ${f} ${JSON.stringify(request)} with ${JSON.stringify(right)}`, () => {
      assert.ok(allows(nestedNodes, undefined, ...MADE, op(f, request, right)));
      assert.ok(!allows(nestedNodes, undefined, ...MADE, op(f, request, wrong)));
    });
  }
});
