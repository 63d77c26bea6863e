/** `races -- <tests>` with requests that reach the application without a server. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { RUNNERS, copyProject } from '../../../support/e2e/in-tests.ts';
import { requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';

const ROUTES = { hono: ['POST /lists', 'POST /typed', 'POST /served/lists'], hapi: ['POST /lists'] };

describe('requests without a server', () => {
  let project;
  before(function () {
    requirePrograms(this, 'pg_createcluster');
    requireLibraries(this);
  });
  beforeEach(() => (project = copyProject('lists')));
  afterEach(() => project.remove());

  /** Vitest then loads Hono's ES modules. */
  function useImports(file) {
    const path = join(project.path, file);
    writeFileSync(
      path,
      readFileSync(path, 'utf8').replace(/const (.*) = require\(('@?hono.*')\)/g, 'import $1 from $2'),
    );
  }

  for (const [framework, runner, flags = ''] of [
    ['hono', 'node:test'],
    ['hono', 'jest'],
    ['hono', 'vitest', '--pool=forks'],
    ['hono', 'vitest', '--pool=threads'],
    ['hono', 'vitest', '--pool=vmThreads'],
    ['hapi', 'node:test'],
    ['hapi', 'jest'],
  ])
    for (const [env, code, state] of [
      [{}, 1, 'failed'],
      [{ LOCK: '1' }, 0, 'passed'],
    ])
      it(`should race each request once: ${framework}, ${runner} ${flags}, ${state}`, async () => {
        const file = `${framework}.test.js`;
        if (runner === 'vitest') useImports(file);
        const command = `${RUNNERS[runner]} ${flags} ${file}`;
        const found = await searchRaces('./package.json', ['--', command], { cwd: project.path, env });
        assert.deepEqual([found.code, found.doubts], [code, []], found.output);
        const sent = found.requests.filter((name) => name.startsWith('POST '));
        assert.deepEqual(sent, ROUTES[framework]);
        for (const route of ROUTES[framework])
          assert.ok(listPairs(found, state).includes(`${route},${route}`));
      });
});
