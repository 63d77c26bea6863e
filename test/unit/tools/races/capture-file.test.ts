import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { readCapture, writeCapture } from '../../../tools/races/capture-file.ts';

describe('the file of a captured search', () => {
  let directory, file;
  beforeEach(() => {
    directory = temporaryDirectory();
    file = join(directory.path, 'search.jsonl');
  });
  afterEach(() => directory.remove());

  it('should keep maps, sets, undefined elements, and data that looks like a tag', () => {
    const capture = {
      profile: { noise: new Map([[1, new Set(['a', null])]]), redirects: [undefined, null] },
      experiments: [{ row: { $ref: 1, inner: { $map: 'text' } } }, { row: { $object: [] } }],
    };
    writeCapture(file, capture);
    assert.deepEqual(readCapture(file), capture);
  });

  it('should have a repeated value only once', () => {
    const run = { sent: ['SELECT balance FROM account WHERE owner = $1 ORDER BY created_at DESC'] };
    const capture = { profile: {}, experiments: [{ alone: run }, { orders: [run, structuredClone(run)] }] };
    writeCapture(file, capture);
    assert.equal(readFileSync(file, 'utf8').match(/SELECT/g).length, 1);
    assert.deepEqual(readCapture(file), capture);
  });

  it('should refuse a value that JSON would change', () => {
    for (const value of [Infinity, 1n, [NaN]])
      assert.throws(() => writeCapture(file, { profile: { value }, experiments: [] }), /cannot hold/);
  });

  it('should refuse another version', () => {
    writeFileSync(file, '{"format":"splitbrain races capture","version":2}\n');
    assert.throws(() => readCapture(file), /is not a capture of version 1/);
  });
});
