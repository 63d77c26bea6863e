/** The model of files. Each operation is tried with the answer that it allows, and with others. */
import assert from 'node:assert/strict';
import { files } from '../../../../checkers/models/files.ts';

const file = { text: 'x', length: 1 };
const state = { '/a': file, '/b/x': file };
const step = (f, argument, result) => files.step(state, { f, argument, result });
const OUTCOMES = ['done', 'exists', 'conflict', 'missing'];
const outcomes = (f, argument) =>
  OUTCOMES.filter(
    (refused) => step(f, argument, refused === 'done' ? null : { refused }) !== undefined,
  ).join();

describe('the model of files', () => {
  it('should create a file only at a path that is free', () => {
    const paths = ['/ab', '/b/y', '/a', '/a/x', '/b'];
    for (const f of ['write', 'upload']) {
      const allowed = paths.map((path) => outcomes(f, { path, ...file }));
      assert.deepEqual(allowed, ['done', 'done', 'exists', 'conflict', 'conflict']);
    }
  });

  it('should rename all files or none', () => {
    const alsoMove = (...move) => ({ moves: [['/a', '/c'], move] });
    assert.deepEqual(step('rename', alsoMove('/b/x', '/d'), null), { '/c': file, '/d': file });
    assert.equal(outcomes('rename', alsoMove('/b/x', '/c')), 'exists');
    assert.equal(outcomes('rename', alsoMove('/b/x', '/c/x')), 'conflict');
    assert.equal(outcomes('rename', alsoMove('/a', '/d')), 'missing');
    assert.equal(step('rename', alsoMove('/b', '/d'), undefined), state);
  });

  it('should remove a folder, and show exactly what is there', () => {
    assert.deepEqual(step('remove', { path: '/b' }, null), { '/a': file });
    assert.equal(step('list', { path: '/b' }, [['/b/x', 1]]), state);
    for (const listed of [[], [['/b/x', 2]]]) assert.equal(step('list', { path: '/b' }, listed), undefined);
    assert.equal(step('read', { path: '/a' }, 'x'), state);
    for (const read of ['y', { refused: 'missing' }])
      assert.equal(step('read', { path: '/a' }, read), undefined);
    assert.equal(outcomes('read', { path: '/b' }), 'missing');
  });
});
