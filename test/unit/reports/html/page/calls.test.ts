/** Lanes, binary search, filters and merged pixels: what the timeline draws, without a canvas. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { pairCalls, type Operation } from '../../../../../harness/history/operation.ts';
import { CallTable, OUTCOMES } from '../../../../../reports/html/page/call-table.ts';
import { lowerBound } from '../../../../../harness/base/searching.ts';
import { callAt, callWords, filterRows, toLanes } from '../../../../../reports/html/page/calls.ts';
import { packedEntries, packHistory } from '../../../../../reports/html/page/columns.ts';
import { stepFrom } from '../../../../../reports/html/page/input.ts';
import { keepWorst, listPixelRuns } from '../../../../../reports/html/page/pixels.ts';
import { TimeView } from '../../../../../reports/html/page/view.ts';
import { sampleRecord } from '../../../../support/run-record.ts';

function entry(index: number, time: number, process: number, type: Operation['type']): Operation {
  return { index, time, process, type, f: 'read', value: null };
}

function tableOf(history: readonly Operation[], concurrency: number): CallTable {
  return new CallTable(packedEntries(packHistory(history)), concurrency);
}

function callsOf(history: readonly Operation[], concurrency: number) {
  const table = tableOf(history, concurrency);
  return Array.from({ length: table.length }, (_, row) => table.at(row));
}

describe('calls on the timeline', () => {
  it('should pair entries like the checkers do, even in a damaged history', async () => {
    const entries = fc.array(
      fc.tuple(fc.constantFrom(0, 1, 'nemesis'), fc.constantFrom('invoke', ...OUTCOMES)),
      { size: 'medium' },
    );
    const property = fc.property(entries, (drawn) => {
      const history = drawn.map(([process, type], index) => entry(index, index, process, type));
      assert.deepEqual(
        callsOf(history, 2).map(({ invoke, completion }) => ({ invoke, completion })),
        pairCalls(history),
      );
    });
    await fc.assert(property, { seed: 1 });
  });

  it('should put every process into the lane of its thread', () => {
    const calls = callsOf(sampleRecord({ valid: true }).history, 10);
    assert(
      calls.some(({ invoke }) => Number(invoke.process) >= 10),
      'the sample has retired processes',
    );
    assert(calls.every(({ invoke, lane }) => lane === Number(invoke.process) % 10));
  });

  it('should never let two calls of a lane overlap, whatever the numbers of the processes', async () => {
    const process = fc.record({
      id: fc.nat(1000),
      from: fc.nat(100),
      length: fc.integer({ min: 1, max: 50 }),
    });
    await fc.assert(
      fc.property(
        fc.uniqueArray(process, { selector: ({ id }) => id }),
        fc.integer({ min: 1, max: 5 }),
        (spans, concurrency) => {
          const history = spans
            .flatMap(({ id, from, length }) => [
              entry(0, from, id, 'invoke'),
              entry(0, from + length, id, 'ok'),
            ])
            .sort((a, b) => a.time - b.time)
            .map((operation, index) => ({ ...operation, index }));
          for (const { table, rows, ends } of toLanes(tableOf(history, concurrency))) {
            rows.slice(1).forEach((row, place) => assert(ends[place] <= table.starts[row]));
          }
        },
      ),
    );
  });

  it('should take a call without completion as info that lasts to the end', () => {
    const [open, done] = callsOf(
      [entry(0, 5, 0, 'invoke'), entry(1, 6, 1, 'invoke'), entry(2, 90, 1, 'ok')],
      2,
    );
    assert.deepEqual([open?.outcome, open?.end], ['info', 90]);
    assert.deepEqual([done?.outcome, done?.end], ['ok', 90]);
  });

  it('should find the call under a moment, the nearest within the tolerance, and none beyond it', () => {
    const [lane] = toLanes(
      tableOf(
        [entry(0, 10, 0, 'invoke'), entry(1, 20, 0, 'ok'), entry(2, 40, 0, 'invoke'), entry(3, 50, 0, 'ok')],
        1,
      ),
    );
    assert(lane);
    assert.equal(callAt(lane, 15, 0)?.start, 10);
    assert.equal(callAt(lane, 22, 3)?.start, 10);
    assert.equal(callAt(lane, 38, 3)?.start, 40);
    assert.equal(callAt(lane, 30, 3), undefined);
  });

  it('should search like a linear search', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 0, max: 50 })),
        fc.integer({ min: -1, max: 51 }),
        (numbers, value) => {
          const sorted = Float64Array.from(numbers).sort();
          const found = sorted.findIndex((number) => number >= value);
          assert.equal(lowerBound(sorted, value), found === -1 ? sorted.length : found);
        },
      ),
    );
  });

  it('should filter by lane, node, key, function and outcome', () => {
    const calls = callsOf(sampleRecord({ valid: true }).history, 10);
    const outcomes = new Set(OUTCOMES);
    const table = tableOf(sampleRecord({ valid: true }).history, 10);
    const count = (filter): number => filterRows(table, { outcomes, ...filter }).count;
    assert.equal(count({}), calls.length);
    assert.equal(count({ f: 'read' }) + count({ f: 'write' }) + count({ f: 'cas' }), calls.length);
    assert.equal(
      [0, 1, 2, 3, 4].reduce((sum, key) => sum + count({ key: String(key) }), 0),
      calls.length,
    );
    assert.equal(count({ lane: 3 }), calls.filter(({ lane }) => lane === 3).length);
    assert.equal(count({ node: 'n2' }), calls.filter(({ invoke }) => invoke.node === 'n2').length);
    assert.equal(count({ outcomes: new Set() }), 0);
  });

  it('should take the node that responded, that was asked, or that a final read names', () => {
    const history = [
      { ...entry(0, 0, 0, 'invoke'), node: 'n1' },
      { ...entry(1, 1, 0, 'ok'), node: 'n2' },
      { ...entry(2, 2, 0, 'invoke'), f: 'final-read', value: 'n3' },
      { ...entry(3, 3, 0, 'ok'), node: 'n1' },
      { ...entry(4, 4, 0, 'invoke'), node: 'n1' },
      entry(5, 5, 1, 'invoke'),
    ];
    assert.deepEqual([0, 1, 2, 3].map(tableOf(history, 2).nodes()), ['n2', 'n3', 'n1', undefined]);
  });

  it('should say a call in a few words', () => {
    const words = (invoke: Partial<Operation>, value: Operation['value']): string => {
      const history = [
        { ...entry(0, 0, 0, 'invoke'), ...invoke },
        { ...entry(1, 1, 0, 'ok'), value },
      ];
      const [call] = callsOf(history, 1);
      assert(call);
      return callWords(call);
    };
    assert.equal(words({ key: 'x' }, 7), 'read x → 7');
    assert.equal(words({ f: 'write', key: 'x', value: 7 }, 7), 'write x: 7');
    assert.equal(words({ f: 'cas', value: [1, 2] }, true), 'cas [1,2] → true');
    assert.equal(words({ f: 'txn', key: 1, value: [['w', 5, 7]] }, [['w', 5, 7]]), 'txn [["w",5,7]]');
  });

  it('should step along a lane and across lanes', () => {
    const lanes = toLanes(tableOf(sampleRecord({ valid: true }).history, 10));
    const view = new TimeView(30e9);
    const first = stepFrom(lanes, undefined, view, 1, 'time');
    assert.equal(first.row, lanes[0].rows[0]);
    assert.equal(stepFrom(lanes, first, view, -1, 'time'), undefined);
    const second = stepFrom(lanes, first, view, 1, 'time');
    assert.equal(second.row, lanes[0].rows[1]);
    assert.deepEqual(stepFrom(lanes, second, view, -1, 'time'), first);
    assert.equal(stepFrom(lanes, second, view, 1, 'lane')?.lane, 1);
    assert.equal(stepFrom(lanes, second, view, -1, 'lane'), undefined);
  });
});

describe('merged pixels', () => {
  it('should keep the worst of what shares a pixel', () => {
    const pixels = new Int8Array(10).fill(-1);
    keepWorst(pixels, 2.1, 2.3, 0);
    keepWorst(pixels, 2.5, 3.2, 2);
    keepWorst(pixels, 2.7, 4.5, 1);
    assert.deepEqual(
      [...listPixelRuns(pixels)],
      [
        { from: 2, to: 4, rank: 2 },
        { from: 4, to: 5, rank: 1 },
      ],
    );
  });

  it('should cover each painted pixel once and no other, also at the edges', async () => {
    await fc.assert(
      fc.property(fc.array(fc.tuple(fc.integer({ min: -5, max: 25 }), fc.nat(2))), (marks) => {
        const pixels = new Int8Array(20).fill(-1);
        for (const [at, rank] of marks) keepWorst(pixels, at, at + 0.5, rank);
        const painted = new Int8Array(20).fill(-1);
        for (const { from, to, rank } of listPixelRuns(pixels)) painted.fill(rank, from, to);
        assert.deepEqual(painted, pixels);
      }),
    );
  });
});
