import assert from 'node:assert/strict';
import { removeDockerSteps } from '../../../../../../harness/races/sources/in-tests/docker-steps.ts';

const UP = 'docker compose up -d';

describe('a test command without its Docker steps', () => {
  for (const [scripts, expected, command = 'npm test'] of [
    [{ test: `${UP} && vitest run` }, 'vitest run'],
    [
      { pretest: 'docker-compose up -d', test: 'jest', posttest: 'docker-compose down' },
      'jest -i',
      'npm test -- -i',
    ],
    [{ up: UP, migrate: 'knex up', test: 'pnpm up && yarn migrate && ava' }, 'yarn migrate && ava'],
    [{ up: UP, unit: 'ava', test: 'run-s up unit' }, 'npm run unit'],
    [
      { test: `${UP} && wait-on tcp:5432 && wait-on http://localhost && ava` },
      'wait-on http://localhost && ava',
    ],
    [{ test: `${UP}; until docker exec db pg_isready; do sleep 1; done; ava` }, 'ava'],
    [{ test: `${UP} && ava; code=$?; docker compose down; exit $code` }, '(ava; code=$?; exit $code)'],
    [{ test: `${UP} && ava || (docker compose down && exit 1)` }, 'ava'],
    [{ test: 'A=1 npm run e2e', e2e: `${UP} && jest -t 'a && b'` }, `A=1 sh -c 'jest -t '\\''a && b'\\'''`],
    [{ test: `${UP} && npm test` }, 'npm test'],
    [{ test: 'docker compose run app jest' }, ''],
  ])
    it(`should be found for ${JSON.stringify(scripts)}`, () => {
      const remainder = removeDockerSteps(command, scripts);
      assert.equal(remainder.command, expected);
      assert.notDeepEqual(remainder.dockerSteps, []);
    });

  it('should stay as it is if it only mentions Docker', () => {
    const scripts = { test: "jest docker test/docker -t 'docker compose up'", up: UP };
    assert.deepEqual(removeDockerSteps('npm test', scripts), { command: 'npm test', dockerSteps: [] });
  });
});
