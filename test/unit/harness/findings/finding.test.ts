import assert from 'node:assert/strict';
import { decodeFinding, groupByCause } from '../../../../harness/findings/finding.ts';

describe('grouping findings by their causes', () => {
  /** `a>b`: a follows from b. */
  const group = (text, rank?) =>
    groupByCause(
      text.split(' ').map((word) => decodeFinding(word[0], word[2])),
      rank,
    ).map((own) => own.map(({ key }) => key.check).join(''));

  it('should put a cause before all that follows from it, and keep other findings apart', () => {
    assert.deepEqual(group('a>b d c>a b'), ['bac', 'd']);
  });

  it('should lose no finding whose cause is missing, or follows from it', () => {
    assert.deepEqual(group('a>x b>y c>x'), ['ac', 'b']);
    assert.deepEqual(group('a>b b>a c>c'), ['ab', 'c']);
  });

  it('should let a follower with a lower rank lead', () => {
    assert.deepEqual(
      group('a b>a', ({ key }) => Number(key.check === 'a')),
      ['ba'],
    );
  });
});
