import assert from 'node:assert/strict';
import { parseOptions } from '../../../tools/mutants/options.ts';

describe('parseOptions', () => {
  it('should select everything by default', () => {
    assert.deepEqual(parseOptions([]), { out: 'store' });
  });

  it('should read lists of names', () => {
    const options = parseOptions([
      '--target',
      'raft,paxos',
      '--only',
      'a,b',
      '--runtime',
      'sim',
      '--missing',
    ]);
    assert.deepEqual(options, {
      targets: ['raft', 'paxos'],
      only: ['a', 'b'],
      runtimes: ['sim'],
      missing: true,
      out: 'store',
    });
  });

  it('should read the names after --catalogue, and refuse its options without it', () => {
    assert.deepEqual(parseOptions(['--catalogue']).catalogue, []);
    assert.deepEqual(parseOptions(['--catalogue', 'raft', 'paxos', '--jobs', '2']).catalogue, [
      'raft',
      'paxos',
    ]);
    assert.throws(() => parseOptions(['--jobs', '2']), /--jobs works only with --catalogue/);
  });

  it('should read the names after --yardstick, and refuse its options without it', () => {
    assert.deepEqual(parseOptions(['--yardstick', 'quorum', '--correct', '40', '--jobs', '1']), {
      yardstick: ['quorum'],
      correct: '40',
      jobs: '1',
      out: 'store',
    });
    assert.throws(
      () => parseOptions(['--catalogue', '--witnesses']),
      /--witnesses works only with --yardstick/,
    );
    assert.throws(() => parseOptions(['--yardstick', '--prove']), /--prove works only with --catalogue/);
  });
});
