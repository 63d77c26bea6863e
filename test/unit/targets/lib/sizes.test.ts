/** The limits of requests, and the large values with which workloads reach them. */
import assert from 'node:assert/strict';
import { large, withLargeValues } from '../../../../targets/lib/large-values.ts';
import {
  firstPiece,
  inPieces,
  pageOf,
  VALUE_BYTES_MAX,
  withinLimits,
} from '../../../../targets/lib/sizes.ts';

const nested = (depth) => (depth === 0 ? 1 : [nested(depth - 1)]);

describe('the limits of requests', () => {
  const { write } = withinLimits({ write: () => 'done' });
  const largest = 'x'.repeat(VALUE_BYTES_MAX - 2);

  it('should let a request at the limits through', () => {
    for (const body of [{ key: 'k'.repeat(1022), value: largest }, { value: nested(64) }, { value: 1e308 }])
      assert.equal(write(body), 'done');
  });

  it('should refuse a request above them, and name the field', () => {
    for (const [body, message] of [
      [{ value: `${largest}x` }, /"value" must have at most 2097152 bytes/],
      [{ value: 'é'.repeat(VALUE_BYTES_MAX / 2) }, /"value" must have at most/],
      [{ key: 'k'.repeat(1023) }, /"key" must have at most 1024 bytes/],
      [{ a: largest, b: largest, c: largest }, /"body" must have at most/],
      [{ value: nested(65) }, /"value" must not contain more than 64 levels/],
      [JSON.parse('{"value":[1e999]}'), /"value" must not contain Infinity/],
    ])
      assert.throws(() => write(body), { name: 'Refusal', message });
  });

  it('should fill a piece by bytes, with one item at least', () => {
    const pieces = [4, 6, 100].map((bytes) => firstPiece([5, 1, 1], (size) => size, bytes).items);
    assert.deepEqual(pieces, [[5], [5, 1], [5, 1, 1]]);
  });

  it('should split a list by bytes and by count, and lose no item', () => {
    assert.deepEqual(
      inPieces([1, 1, 1, 9, 3, 2], (size) => size, 4, 2),
      [[1, 1], [1], [9], [3], [2]],
    );
  });

  it('should answer with a whole list if it fits, and else with its first items', () => {
    assert.deepEqual([pageOf(['a', largest]).length, pageOf(['a', largest, largest]).length], [2, 2]);
  });
});

describe('large values', () => {
  async function through(store) {
    const client = withLargeValues(() => ({
      invoke: async ({ value }) => ({ type: 'ok', value: store(value) }),
    }));
    const { value } = await client({}).invoke({ f: 'write', value: { list: [large(7, 5000), 'small'] } });
    return value.list;
  }

  it('should reach the store in full size, and the history as a label', async () => {
    const store = (value) => (assert.equal(value.list[0].length, 5000), value);
    assert.deepEqual(await through(store), ['7 (5000 bytes)', 'small']);
  });

  it('should be told from a value that is cut short, or whose pieces changed places', async () => {
    const swapped = (text) => text.slice(0, 1000) + text.slice(3000) + text.slice(1000, 3000);
    for (const damage of [(text) => text.slice(0, -1), swapped])
      assert.deepEqual(await through(({ list }) => ({ list: [damage(list[0])] })), [
        'damaged: 7 (5000 bytes)',
      ]);
  });
});
