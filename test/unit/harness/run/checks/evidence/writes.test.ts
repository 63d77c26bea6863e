import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { Columns } from '../../../../../../harness/history/external/statement.ts';
import { mayOverlap } from '../../../../../../harness/run/checks/evidence/accesses.ts';

const ofStock = (picks: Columns) => ({ table: 'stock', picks });

/** The empty name stands for a column whose name is unknown, as in `INSERT INTO stock VALUES (1)`. */
const EXAMPLES: { title: string; a: Columns; b: Columns; overlaps: boolean }[] = [
  { title: 'equal values of a column', a: { id: ['1'] }, b: { id: ['1'] }, overlaps: true },
  { title: 'lists with a common value', a: { id: ['1', '2'] }, b: { id: ['2', '3'] }, overlaps: true },
  { title: 'different columns', a: { id: ['1'] }, b: { name: ['a'] }, overlaps: true },
  { title: 'a row and the whole table', a: { id: ['1'] }, b: {}, overlaps: true },
  { title: 'a known and an unknown value', a: { id: ['1'] }, b: { id: [] }, overlaps: true },
  { title: 'a named and an equal unnamed value', a: { id: ['1'] }, b: { '': ['1', 'a'] }, overlaps: true },
  { title: 'two columns and an unnamed value', a: { id: ['1'], n: ['2'] }, b: { '': ['3'] }, overlaps: true },
  { title: 'different values of a column', a: { id: ['1'] }, b: { id: ['2'] }, overlaps: false },
  {
    title: 'a difference in one of two columns',
    a: { id: ['1'], n: ['2'] },
    b: { id: ['1'], n: ['3'] },
    overlaps: false,
  },
  { title: 'a named and a different unnamed value', a: { id: ['1'] }, b: { '': ['2'] }, overlaps: false },
  { title: 'different unnamed values', a: { '': ['1'] }, b: { '': ['2'] }, overlaps: false },
];

/** With so few tables, columns and values, both agreements and contradictions are frequent. */
const anyAccess = fc.record({
  table: fc.constantFrom('stock', 'orders'),
  picks: fc.dictionary(fc.constantFrom('', 'id', 'name'), fc.subarray(['1', '2', '3']), { maxKeys: 2 }),
});

describe('mayOverlap', () => {
  for (const { title, a, b, overlaps } of EXAMPLES)
    it(`should be ${overlaps} for ${title}, in either order`, () => {
      assert.equal(mayOverlap(ofStock(a), ofStock(b)), overlaps);
      assert.equal(mayOverlap(ofStock(b), ofStock(a)), overlaps);
    });

  it('should be false for different tables', () => {
    assert.equal(mayOverlap(ofStock({}), { table: 'orders', picks: {} }), false);
  });

  it('should not depend on the order of its arguments', async () => {
    await fc.assert(
      fc.property(anyAccess, anyAccess, (a, b) => mayOverlap(a, b) === mayOverlap(b, a)),
      { seed: 1, numRuns: 2000 },
    );
  });
});
