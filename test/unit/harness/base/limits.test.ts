/** The limits on options and on JSON files, and the encodings of those files. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readJson } from '../../../../harness/base/files/json-file.ts';
import { LIMITS } from '../../../../harness/base/limits.ts';
import { duration, wholeNumber } from '../../../../harness/plan/values.ts';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';

describe('limits', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const read = (content: string | Buffer): unknown => {
    writeFileSync(join(scratch.path, 'a.json'), content);
    return readJson(join(scratch.path, 'a.json'));
  };

  it('should all be in the manual', () => {
    const page = readFileSync(join(ROOT, 'docs/reference/limits.md'), 'utf8');
    for (const { words, scope } of Object.values(LIMITS))
      assert.ok(page.includes(`| ${words} | ${scope}. |`), `${words}: run "npm run tool -- reference"`);
  });

  it('should accept an option at its limit, and refuse it beyond', () => {
    assert.equal(wholeNumber('--jobs', '1024', 1), 1024);
    assert.throws(() => wholeNumber('--jobs', '1025', 1), /--jobs: expected at most 1,024 jobs/);
    assert.equal(duration('--budget', '10000h'), LIMITS.duration.most);
    assert.throws(() => duration('--budget', '10001h'), /--budget: expected at most 10,000 hours/);
  });

  it('should read nested JSON up to the limit', () => {
    const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);
    assert.equal(JSON.stringify(read(nested(500))), nested(500));
    for (const depth of [501, 200_000]) assert.throws(() => read(nested(depth)), /a\.json: .*500 levels/);
  });

  it('should read JSON in UTF-8 and UTF-16, and refuse other encodings', () => {
    const text = '\ufeff["é"]';
    for (const bytes of ['["é"]', text, Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()])
      assert.deepEqual(read(bytes), ['é']);
    assert.throws(() => read(Buffer.from('[1]', 'utf16le')), /a\.json:1: .*UTF-16 with a byte order mark/);
    assert.throws(() => read(Buffer.from('\n["é"]', 'latin1')), /a\.json:2: expected UTF-8/);
  });
});
