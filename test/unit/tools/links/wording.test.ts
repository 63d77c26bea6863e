import assert from 'node:assert/strict';
import { readPage } from '../../../tools/links/page.ts';
import { findReplacedWords } from '../../../tools/links/wording.ts';

const find = (text: string): string[] => findReplacedWords('a.md', readPage(text));

describe('the check of wording', () => {
  it('should find a replaced word in a heading, in a link and across lines', () => {
    assert.deepEqual(find('# Mended\n\nAn [outside\nsystem](b.md)'), [
      'a.md:1: write "fix" instead of "Mended"',
      'a.md:3: write "external system" instead of "outside system"',
    ]);
  });

  it('should accept code, addresses and longer words', () => {
    assert.deepEqual(find('We recommend `strike` [here](b.md#answer).\n\n```ts\nmistake\n```'), []);
  });
});
