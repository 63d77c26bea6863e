/** No test file may be left out of the groups, and no group out of the scripts. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import options, { GROUPS } from '../../../../.mocharc.js';
import { listFiles } from '../../../tools/groups/files.ts';

/** The input of test/e2e/project/hooks.test.ts, which fails on purpose. */
const FIXTURE = 'test/fixtures/left-running.test.ts';

describe('the groups of tests', () => {
  it('should have every test file exactly once', () => {
    const files = globSync('{.,{test,harness,targets,checkers,nemesis,reports}/**}/*.test.ts', {
      exclude: (path) => path.endsWith('node_modules'),
    });
    const grouped = Object.values(GROUPS).flatMap(listFiles);
    assert.deepEqual([...grouped, FIXTURE].sort(), files.sort());
  });

  it('should each be run once by test:all, and once by test and test:rest together', () => {
    const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'));
    const parseGroups = (script) => scripts[script].split('groups/run.ts ')[1].split(' ');
    const expected = Object.keys(GROUPS).filter((name) => !['external', 'schedulers'].includes(name));
    assert.deepEqual(parseGroups('test:all'), expected);
    assert.deepEqual(['test', 'test:rest'].flatMap(parseGroups), expected);
  });

  it('should add no files to `npx mocha <file>`', () => assert.equal(options.spec, undefined));

  it('should keep the order of their patterns, and reject one that matches nothing', () => {
    const spec = ['test/unit/folders.test.ts', FIXTURE];
    assert.deepEqual(listFiles({ spec: [...spec, ...spec] }), spec);
    assert.throws(() => listFiles({ spec: [...spec, 'test/gone/*.ts'] }), /no test file matches test\/gone/);
  });
});
