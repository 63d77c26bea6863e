import assert from 'node:assert/strict';
import { explainSkippedTasks } from '../../../../../../harness/races/sources/in-tests/monorepo.ts';

const HASH = '273db61130845ea5';
const RAN = `@shop/api:test: cache bypass, force executing ${HASH}\n`;

describe('the tasks of Turborepo and Nx', () => {
  for (const [log, name] of [
    [`\x1b[35m@shop/api:test: \x1b[0mcache hit, replaying logs \x1b[2m${HASH}\x1b[0m`, '@shop/api:test'],
    [`api:test: cache hit (outputs already on disk), suppressing logs ${HASH}`, 'api:test'],
    [' Tasks:    2 successful, 2 total\nCached:    1 cached, 2 total', 'some tasks'],
    ['> nx run api:test  [existing outputs match the cache, left as is]', 'api:test'],
    ['✔  nx run api:test  [remote cache]\r', 'api:test'],
  ])
    it(`should name a task that came from a cache: ${JSON.stringify(log)}`, () =>
      assert.match(
        explainSkippedTasks(log, []).join(),
        new RegExp(`^The output of ${name} came from a cache`),
      ));

  for (const [log, loaded] of [
    [`${RAN}Cached:    0 cached, 1 total`, HASH],
    ['> nx run cache:test:ci', 'cache:test'],
    ['> nx run api:"test:e2e"', 'api:test:e2e'],
  ])
    it(`should accept a test task only if it has loaded the script: ${JSON.stringify(log)}`, () => {
      assert.deepEqual(explainSkippedTasks(log, [loaded]), []);
      assert.match(
        explainSkippedTasks(log, ['web:test']).join(),
        /^No Node process of \S+test\S* has loaded/,
      );
    });

  it('should expect no Node process of a build, or of a script that only prints', () => {
    assert.deepEqual(explainSkippedTasks(`api:build: cache miss, executing ${HASH}`, []), []);
    assert.deepEqual(explainSkippedTasks(`${RAN}@shop/api:test: > echo "no tests" && exit 0`, []), []);
    assert.equal(explainSkippedTasks(`${RAN}@shop/api:test: > echo start && bun test`, []).length, 1);
  });
});
