import assert from 'node:assert/strict';
import { listDifferences } from '../../../tools/determinism/transcript.ts';

const create = (lines) => ({ lines: { events: ['a', 'b', 'c'], history: ['x\n'], logs: [], ...lines } });

describe('the differences of two transcripts', () => {
  it('should be none if they are equal', () => assert.deepEqual(listDifferences(create(), create()), []));

  it('should show where long lines part', () => {
    const pair = ['x', 'y'].map((middle) => create({ logs: ['a'.repeat(999) + middle + 'b'.repeat(999)] }));
    assert.match(listDifferences(...pair)[0], / a{100}…a{100}xb{99}\n {2}a{100}…a{100}yb{99}$/);
  });

  it('should be the first of each part, also where either one has ended', () => {
    assert.deepEqual(
      listDifferences(create(), create({ events: ['a', 'c', 'b'], history: [], logs: ['y'] })),
      ['events, line 2:\n  b\n  c', 'history, line 1:\n  x\n  (the end)', 'logs, line 1:\n  (the end)\n  y'],
    );
  });
});
