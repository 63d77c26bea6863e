/**
 * Compares the table of steps with a Map, which is obviously correct.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { StepTable, NOT_STORED } from '../../../../checkers/linearizable/step-table.ts';

describe('StepTable', () => {
  const entry = fc.record({ state: fc.nat(500), of: fc.nat(500), next: fc.integer({ min: -1, max: 99 }) });

  it('should answer as a Map does, also if a pair is set again', async () => {
    await fc.assert(
      fc.property(fc.array(entry, { maxLength: 3000 }), (entries) => {
        const table = new StepTable();
        const map = new Map<string, number>();
        for (const { state, of, next } of entries) {
          assert.equal(table.get(state, of), map.get(`${state} ${of}`) ?? NOT_STORED);
          table.set(state, of, next);
          map.set(`${state} ${of}`, next);
        }
        const visited = new Map<string, number>();
        table.each((state, of, next) => void visited.set(`${state} ${of}`, next));
        assert.deepEqual(visited, map);
      }),
      { numRuns: 20 },
    );
  });

  it('should be empty after it is cleared, and then remember new pairs', () => {
    const table = new StepTable();
    for (let state = 0; state < 1000; state++) table.set(state, 7, state + 1);
    const { bytes } = table;
    assert.equal(table.get(999, 7), 1000);
    table.clear();
    assert.equal(table.get(999, 7), NOT_STORED);
    for (let state = 0; state < 1000; state++) table.set(state, 8, state + 2);
    assert.deepEqual([table.get(999, 8), table.bytes], [1001, bytes]);
  });
});
