/** A real run cannot be made again, so its report shows the try with which shrinking has ended. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { testCases } from '../../support/e2e/cases.ts';

const TEST = 'test ./likes.ts --runtime process --nemesis none --time-limit 1s --rate 50 --seed 1';
const NEVER_COUNTS = [['likes.ts', 'likes++;', '']];
const read = (store, file) => readFileSync(join(store, 'latest', file), 'utf8');

describe('the report of a failure on processes', () => {
  testCases('gate', {
    'should show the shrunk run, with its own logs': {
      command: `${TEST} --shrink 10m`,
      edits: NEVER_COUNTS,
      exit: 1,
      says: /Shrunk to \d+ operations on \d nodes?\./,
      check(output, store) {
        const { sentence } = JSON.parse(read(store, 'shrunk/results.json')).checks[0].problems[0];
        assert.ok(output.includes(sentence), output);
        assert.match(read(store, 'report.html'), /This page shows the shrunk run\./);
        assert.match(read(store, 'original.html'), /This is the original run/);
      },
    },
    'should show the only run if that was not shrunk': {
      command: TEST,
      edits: NEVER_COUNTS,
      exit: 1,
      says: /missed add 1/,
      check(_output, store) {
        assert.doesNotMatch(read(store, 'report.html'), /id="other-run"/);
        assert.equal(existsSync(join(store, 'latest/original.html')), false);
      },
    },
  });
});
