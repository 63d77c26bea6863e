// Histories that the checker must reject and accept.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Operation } from 'splitbrain';
import { increasing } from './increasing.ts';

type Entry = [process: number, type: Operation['type'], ticket?: number];

function check(...entries: Entry[]) {
  return increasing.check(
    entries.map(([process, type, value = null], index) => ({
      index,
      time: index,
      process,
      type,
      f: 'take',
      value,
    })),
  );
}

await test('rejects a lower ticket after a higher ticket', () => {
  const { valid, problems } = check([0, 'invoke'], [0, 'ok', 2], [1, 'invoke'], [1, 'ok', 1]);
  assert.equal(valid, false);
  assert.deepEqual(problems[0].operations, [1, 3]);
});

await test('accepts the same history with a higher ticket', () => {
  const { valid, examined } = check([0, 'invoke'], [0, 'ok', 2], [1, 'invoke'], [1, 'ok', 3]);
  assert.equal(valid, true);
  assert.equal(examined.judged, 1);
});

await test('does not compare requests that overlap', () => {
  const { valid, examined } = check([0, 'invoke'], [1, 'invoke'], [0, 'ok', 2], [1, 'ok', 1]);
  assert.equal(valid, true);
  assert.equal(examined.judged, 0);
});
