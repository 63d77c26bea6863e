/** No test file may be left out of the groups, and no group out of the scripts. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import options, { GROUPS, TIERS } from '../../../../.mocharc.js';
import { listFiles } from '../../../tools/groups/files.ts';
import { planRun } from '../../../tools/groups/plan.ts';

/** The input of test/e2e/project/hooks.test.ts, which fails on purpose. */
const FIXTURE = 'test/fixtures/left-running.test.ts';

function listPlanned(script, ...more) {
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'));
  const args = scripts[script].split('groups/run.ts')[1].split(' ').slice(1);
  return planRun([...args, ...more], { GROUPS, TIERS }).groups.flatMap(({ batches }) => batches.flat());
}

describe('the groups of tests', () => {
  it('should have every test file exactly once', () => {
    const files = globSync('{.,{test,harness,targets,checkers,nemesis,reports}/**}/*.test.ts', {
      exclude: (path) => path.endsWith('node_modules') || path === 'targets/examples',
    });
    const grouped = Object.values(GROUPS).flatMap(listFiles);
    assert.deepEqual([...grouped, FIXTURE].sort(), files.sort());
  });

  it('should all be run by test:all, once also in shards', () => {
    const onRequest = [GROUPS.external, GROUPS.schedulers].flatMap(listFiles);
    const whole = listPlanned('test:all');
    assert.deepEqual([...whole, ...onRequest].sort(), Object.values(GROUPS).flatMap(listFiles).sort());
    const shards = ['1/2', '2/2'].flatMap((shard) => listPlanned('test:all', '--shard', shard));
    assert.deepEqual(shards.sort(), whole.sort());
  });

  it('should give CI every unit test, and no file twice', () => {
    const files = [...listPlanned('test'), ...listPlanned('test:ci')];
    assert.equal(new Set(files).size, files.length);
    assert.deepEqual(
      files.filter((file) => file.startsWith('test/unit/')).sort(),
      globSync('test/unit/**/*.test.ts').sort(),
    );
  });

  it('should add no files to `npx mocha <file>`', () => assert.equal(options.spec, undefined));

  it('should keep the order of their patterns, and reject one that matches nothing', () => {
    const spec = ['test/unit/folders.test.ts', FIXTURE];
    assert.deepEqual(listFiles({ spec: [...spec, ...spec] }), spec);
    assert.throws(() => listFiles({ spec: [...spec, 'test/gone/*.ts'] }), /no test file matches test\/gone/);
    assert.throws(
      () => listFiles({ spec: ['test/unit/{folders,gone}.test.ts'] }),
      /matches test\/unit\/gone/,
    );
  });
});
