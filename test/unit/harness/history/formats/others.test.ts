/**
 * Entries of other programs: their times, clients, keys and orders, in files that are read whole and in streams.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Operation } from '../../../../../harness/history/operation.ts';
import { withHistory, type ReadHistory } from '../../../../../harness/history/formats/read.ts';
import { parseHistory } from '../parse.ts';
import type { Json } from '../../../../../harness/base/json.ts';
import { refusal } from '../samples.ts';

type Entry = Readonly<Record<string, Json>>;

const lines = (entries: readonly Entry[]): string =>
  entries.map((entry) => `${JSON.stringify(entry)}\n`).join('');
/** Reads of one client at these times. */
const at = (...times: readonly Json[]): string =>
  lines(
    times.map((time, place) => ({ time, process: 0, type: place % 2 === 0 ? 'invoke' : 'ok', f: 'read' })),
  );
const timesOf = ({ history }: ReadHistory): number[] => history.map(({ time }) => time);

describe('times of others', () => {
  const read = (...times: readonly Json[]): number[] => timesOf(parseHistory(at(...times), 'h'));

  it('should be nanoseconds since the start of the test, and stay so', () => {
    assert.deepEqual(read(50_740_000_000, 50_740_000_003), [50_740_000_000, 50_740_000_003]);
    assert.deepEqual(read('7', '9'), [7, 9]);
    assert.deepEqual(read(-1, -1), [-1, -1]);
  });

  it('should be seconds where one has a fraction, though others look whole', () => {
    assert.deepEqual(read(0, 0.0025, 1, 1.5), [0, 2_500_000, 1e9, 1.5e9]);
    assert.deepEqual(read(1700000000.25, 1700000000.5), [0, 250_000_000]);
    assert.match(parseHistory(at(0, 0.5), 'h').notes.join(), /times were read as seconds$/);
  });

  it('should be counted from the first where they count from 1970, to the last digit', () => {
    const long = at('a', 'b').replace('"a"', '1589367458073308289').replace('"b"', '1589367458073308290');
    assert.deepEqual(timesOf(parseHistory(long, 'h')), [0, 1]);
    assert.deepEqual(read(1700000000000, 1700000000020), [0, 20_000_000]);
    assert.deepEqual(read(1700000000000000, 1700000000000020), [0, 20_000]);
    assert.deepEqual(read('2026-01-02T10:00:00Z', '2026-01-02 12:00:00.000000001+0200'), [0, 1]);
  });

  it('should be refused if they are not times, or have another unit than the times before', () => {
    assert.match(refusal(at(1, 'noon')), /^h:2: field "time": expected nanoseconds .*, got "noon"$/);
    assert.match(refusal(at(1, '2026-13-01T10:00:00Z')), /^h:2: field "time"/);
    assert.equal(refusal(at(1, '2')), 'accepted');
  });
});

describe('clients of others', () => {
  const processesOf = (...names: readonly Json[]): (number | 'nemesis')[] =>
    parseHistory(lines(names.map((process) => ({ process, type: 'invoke', f: 'read' }))), 'h').history.map(
      ({ process }) => process,
    );

  it('should be numbered, and no two alike, whatever comes later', () => {
    assert.deepEqual(processesOf('a', 'b', 'c'), [0, 1, 2]);
    assert.deepEqual(processesOf('7', '3'), [7, 3]);
    assert.deepEqual(processesOf('nemesis', ':nemesis', 4), ['nemesis', 'nemesis', 4]);
    for (const names of [
      ['a', 0, '0', 1, 'b'],
      [0, 'a', '0'],
      [-1, 0, 2 ** 40],
    ]) {
      assert.equal(new Set(processesOf(...names)).size, names.length, names.join());
    }
  });
});

describe('files that are not in order', () => {
  const ordered = Array.from({ length: 6 }, (_, index): Entry => ({
    index,
    process: index >> 1,
    type: index % 2 === 0 ? 'invoke' : 'ok',
    f: 'write',
    value: index >> 1,
  }));
  const valuesOf = ({ history }: ReadHistory): Json[] => history.map(({ value }) => value);

  it('should be sorted where indices count the entries', () => {
    const { history, notes } = parseHistory(lines(ordered.toReversed()), 'h');
    assert.deepEqual([history.map(({ value }) => value), notes.length], [[0, 0, 1, 1, 2, 2], 1]);
  });

  it('should be taken as they are where indices count something else', () => {
    const ids = [0, 0, 9, 9, 4, 4];
    const read = parseHistory(
      lines(ordered.map((entry, place) => ({ ...entry, index: ids[place] ?? 0 }))),
      'h',
    );
    assert.deepEqual(valuesOf(read), [0, 0, 1, 1, 2, 2]);
    assert.match(read.notes.join(), /indices do not count from 0/);
  });

  it('should be sorted by time where that is asked for, and operations of one moment overlap', () => {
    const times = [5, 5, 5, 5, 1, 2];
    const timed = ordered.map(({ index: _, ...entry }, place): Entry => ({
      ...entry,
      time: times[place] ?? 0,
    }));
    const { history } = parseHistory(lines(timed), 'h', { order: 'time' });
    assert.deepEqual(
      history.map(({ type, value }) => [type, value]),
      [
        ['invoke', 2],
        ['ok', 2],
        ['invoke', 0],
        ['invoke', 1],
        ['ok', 0],
        ['ok', 1],
      ],
    );
  });

  it('should be refused if they cannot be sorted by index, with the option that sorts by time', () => {
    const reads = at(1, 2, 3, 4).trimEnd().split('\n');
    const [first = '', second = '', third = '', fourth = ''] = reads;
    const unsorted = [first, third, second, fourth].join('\n');
    assert.match(
      refusal(unsorted),
      /^h:2: process 0 invokes read, .*; if the file is not in order, --order time sorts it$/,
    );
    assert.equal(refusal(unsorted, { order: 'time' }), 'accepted');
  });
});

describe('independent tuples', () => {
  let directory = '';
  before(() => void (directory = mkdtempSync(join(tmpdir(), 'splitbrain-tuples-'))));
  after(() => rmSync(directory, { recursive: true }));

  /** Many more writes than are read at a time, and then one read. */
  async function read(
    asked: Json,
    answer: Json,
  ): Promise<{ operations: Operation[]; notes: readonly string[] }> {
    const writes = Array.from({ length: 20_000 }, (_, value): Entry[] => [
      { process: 1, type: 'invoke', f: 'write', value: [value % 3, value] },
      { process: 1, type: 'ok', f: 'write' },
    ]);
    const last: Entry[] = [
      { process: 1, type: 'invoke', f: 'read', value: asked },
      { process: 1, type: 'ok', f: 'read', value: answer },
    ];
    const path = join(directory, 'history.json');
    writeFileSync(path, lines([...writes.flat(), ...last]));
    return withHistory(path, { findTuples: true }, async (stream) => {
      const operations: Operation[] = [];
      for await (const batch of stream.operations) operations.push(...batch);
      return { operations, notes: stream.info.notes };
    });
  }

  it('should be recognised by a read that names a key, however late it comes', async () => {
    const { operations, notes } = await read([1, null], [1, 7]);
    assert.equal(operations.length, 40_002);
    assert.deepEqual([operations[4]?.key, operations[4]?.value], [2, 2]);
    assert.deepEqual([operations[5]?.key, operations.at(-1)?.value], [2, 7]);
    assert.match(notes.join(), /values were read as \[key, value\]/);
  });

  it('should not be assumed if no read names a key', async () => {
    const { operations, notes } = await read(null, [1, 7]);
    assert.deepEqual([operations[4]?.key, operations[4]?.value], [undefined, [2, 2]]);
    assert.deepEqual(operations.at(-1)?.value, [1, 7]);
    assert.doesNotMatch(notes.join(), /\[key, value\]/);
  });
});
