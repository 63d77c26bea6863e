import assert from 'node:assert/strict';
import {
  findFirstError,
  takeLastLines,
} from '../../../../../../harness/races/sources/in-tests/first-error.ts';

const FRAME = '    at pay (/shop/a.test.js:5:27)';
/** For each runner: its output after an error that the application has logged, and what is picked. */
const OUTPUTS = {
  Jest: [
    `  ● Console\n\n  ● shop › pays\n\n    expected 200\n\n    > 5 | pay();\n        | ^\n${FRAME}`,
    '● shop › pays | expected 200',
  ],
  Vitest: [
    '⎯⎯⎯ Failed Tests 2 ⎯⎯⎯\n FAIL  a.test.js > pays\n FAIL  b.test.js\n\x1b[31mError: 500\x1b[39m\n ❯ a.test.js:5',
    'FAIL a.test.js > pays | Error: 500',
  ],
  Mocha: [
    `  1 failing\n\n  1) shop\n       pays:\n     Error: 500\n${FRAME}`,
    '1) shop | pays: | Error: 500',
  ],
  'node:test': [
    `✖ failing tests:\n\ntest at a.test.js:5:1\n✖ pays\n  Error: 500\n${FRAME}`,
    '✖ pays | Error: 500',
  ],
  TAP: [
    "not ok 1 - later # TODO\nnot ok 2 - pays\n  ---\n  duration_ms: 2\n  error: '500'\n  stack: |-",
    "not ok 2 - pays | error: '500'",
  ],
  AVA: [
    '  ─\n\n  pays\n\n   3: t.is(500, 200);\n\n  - 500\n  + 200\n\n  › a.js:3:21',
    'pays | - 500 | + 200',
  ],
  'a task of Turborepo': ['api:test:   1 failing\napi:test: \napi:test: Error: 500', 'Error: 500'],
};

describe('the first error of tests', () => {
  for (const [runner, [output, error]] of Object.entries(OUTPUTS))
    it(`should be the failure that the runner reports: ${runner}`, () =>
      assert.equal(findFirstError(`Error: harmless\n${output}`), error));

  it('should be the error of a file that crashes while it loads', () => {
    const crash = `  throw err;\n  ^\nError: Cannot find module 'pg'\n${FRAME}\n`;
    for (const report of ['', "✖ failing tests:\n✖ a.test.js\n  'test failed'"])
      assert.equal(findFirstError(crash + report), "Error: Cannot find module 'pg'");
  });

  it('should cut a long message between words', () => {
    const error = findFirstError(`Error: ${'Zy72jP8o '.repeat(100)}`);
    assert.match(error, /^Error: (?:Zy72jP8o ){30,40}…$/);
  });

  it('should be absent from output without an error, which has its last lines', () => {
    const output = '> test\nstarting\n0 errors\nNo test files found\nnpm error code 1\n';
    assert.equal(findFirstError(output), undefined);
    assert.equal(takeLastLines(output), '0 errors | No test files found');
  });
});
