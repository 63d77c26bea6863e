/** The checkers of record append. Each rejected history stands beside an accepted one. */
import assert from 'node:assert/strict';
import { recordAppend, recordIntegrity } from '../../../../checkers/replication/records.ts';
import { alone, type Entry } from '../histories.ts';
import { judged } from '../workloads/any-history.ts';

const append = (record, offset): Entry[] => alone(0, 'append', record, { offset });
const read = (text): Entry[] => alone(1, 'read', null, text);
const elsewhere = (entries: Entry[]): Entry[] => entries.map((entry) => [...entry, { key: 'other' }]);

describe('record-append', () => {
  const valid = (...entries) => judged(recordAppend, ...entries.flat()).valid;

  it('should accept duplicates, and reject a record that is missing, torn or moved', () => {
    assert.equal(valid(append('a\n', 2), read('a\na\n')), true);
    for (const text of ['', 'b\na', 'a\nb\n']) assert.equal(valid(append('a\n', 2), read(text)), false, text);
  });

  it('should look for a new record in a read that extends the one before', () => {
    const upTo = (text) => valid(append('a\n', 0), read('a\n'), append('b\n', 2), read(text));
    assert.deepEqual(['a\nb\n', 'a\nc\n', 'a\n', 'c\nb\n'].map(upTo), [true, false, false, false]);
  });

  it('should let only a concurrent read miss a record', () => {
    const [begin, end] = read('');
    assert.equal(valid([begin], append('a\n', 0), [end], read('a\n')), true);
    assert.equal(valid(append('a\n', 0), [begin, end], read('a\n')), false);
  });

  it('should explain a record that vanishes, once', () => {
    const { problems } = judged(
      recordAppend,
      ...append('a\n', 0),
      ...read('a\n'),
      ...read('b\n'),
      ...read(''),
    );
    assert.deepEqual(
      problems.map(({ operations }) => operations),
      [[0, 1, 4, 5]],
    );
    assert.match(problems[0].explanation, /offset 0 .* has "b\\n" there/);
  });

  it('should not decide without a record, or without a later read of its file', () => {
    assert.equal(valid(read('')), 'unknown');
    assert.equal(valid(read(''), append('a\n', 0), elsewhere(read(''))), 'unknown');
  });

  it('should name an operation of the wrong form', () => {
    assert.throws(() => valid(append('a\n', 'end')), /operation 1: expected append to return/);
    assert.throws(() => valid(read(7)), /operation 1: expected a string/);
  });

  it('should show a record from its start, unless that hides the difference', () => {
    const mismatch = (text, record = 'abc') =>
      judged(recordAppend, ...append(record, 1), ...read(text)).problems[0].mismatch;
    assert.deepEqual(mismatch('.aXc'), { expected: '"abc" at byte 1', got: '"aXc"' });
    assert.deepEqual(mismatch('.12345678X', '123456789'), {
      expected: 'it to continue with "9" at byte 9',
      got: '"X"',
    });
    assert.deepEqual(mismatch(''), { expected: '"abc" at byte 1', got: 'a file of 0 bytes' });
  });
});

describe('record-integrity', () => {
  const valid = (...entries) => judged(recordIntegrity, ...entries.flat()).valid;

  it('should accept only whole records of the same file', () => {
    assert.equal(valid(append('ab\n', 0), read('ab\nab\n')), true);
    for (const text of ['aB\n', 'ab\nab', 'ab\n\n'])
      assert.equal(valid(append('ab\n', 0), read(text)), false, text);
    assert.equal(valid(elsewhere(append('ab\n', 0)), read('ab\n')), false);
  });

  it('should accept a record with an unknown outcome, but not a failed or a later one', () => {
    const ended = (type) => ['invoke', type].map((each) => [0, each, 'append', 'a\n']);
    assert.equal(valid(ended('info'), read('a\n')), true);
    assert.equal(valid(ended('fail'), read('a\n')), false);
    assert.equal(valid(read('a\n'), ended('info')), false);
  });

  it('should say where a damaged record differs from the record that begins like it', () => {
    const written = `record 1 ${'.'.repeat(30)}\n`;
    const explain = (text) => judged(recordIntegrity, ...append(written, 0), ...read(text)).problems[0];
    const damaged = explain(written.replace(/\.\n$/, '!\n'));
    assert.match(damaged.sentence, /with other bytes than were appended/);
    assert.deepEqual(damaged.mismatch, {
      expected: 'it to continue with ".\\n" at byte 38 of the record',
      got: '"!\\n"',
    });
    const foreign = explain('other\n');
    assert.match(foreign.sentence, /no client had added it/);
    assert.equal(foreign.kind, damaged.kind);
  });

  it('should not decide if no text was read', () => assert.equal(valid(read('')), 'unknown'));
});
