import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { WrittenFiles } from '../../../../../../harness/races/sources/in-tests/written-files.ts';

function describeWrites(writes) {
  const files = new WrittenFiles();
  for (const [route, names] of Object.entries(writes))
    for (const name of names) files.add(route, resolve(name));
  return files.listNotes().map((note) => note.replace(/^.*neither undoes nor compares: /, ''));
}

describe('the note on the files that copies have written', () => {
  it('should count the writes of each route to each file, and be absent without writes', () => {
    assert.deepEqual(describeWrites({ 'POST /pay': ['a', 'b', 'a'], 'PUT /name': ['a'] }), [
      'POST /pay to `a` (2 times) and `b` (1 time); PUT /name to `a` (1 time).',
    ]);
    assert.deepEqual(describeWrites({}), []);
  });

  it('should keep the first note short, and name the other files in a second', () => {
    assert.deepEqual(describeWrites({ 'POST /pay': ['a', 'b'], 'PUT /name': ['a', 'c'] }), [
      'POST /pay to `a` (1 time) and `b` (1 time); PUT /name to `a` (1 time).',
      'Copies made more such writes: PUT /name to `c` (1 time).',
    ]);
  });

  it('should only count many files of a directory, but name those that are written again', () => {
    const names = ['index', 'index', 'a', 'b', 'c', 'd'].map((name) => `uploads/${name}`);
    assert.deepEqual(describeWrites({ 'POST /upload': names }), [
      'POST /upload to `uploads/index` (2 times) and 4 files in `uploads` (once each).',
    ]);
  });
});
