import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { explainServerFailure } from '../../../../../../harness/races/sources/in-tests/server-failures.ts';
import { temporaryDirectory } from '../../../../../support/e2e/cli.ts';

const NOTE = 'The tests get MariaDB.';
const COLLATION = "Error: Unknown collation: 'utf8mb4_0900_ai_ci'";

describe('tests that fail because of their servers', () => {
  let project;
  beforeEach(() => (project = temporaryDirectory()));
  afterEach(() => project.remove());

  function explain(log, { exit = 1, hasRaced = false, notes = [], manifest = {}, migrate } = {}) {
    const outputFile = join(project.path, 'tests.log');
    writeFileSync(outputFile, log);
    writeFileSync(join(project.path, 'package.json'), JSON.stringify(manifest));
    return explainServerFailure(
      { exit, outputFile, hasRaced },
      { tests: 'npm test', migrate },
      notes,
      project.path,
    );
  }

  it('should be refused only if another server lacks what they need', () => {
    assert.throws(
      () => explain(COLLATION, { notes: [NOTE] }),
      /\(Unknown collation.*\)\. The tests get MariaDB/,
    );
    assert.deepEqual(explain('expected 1', { notes: [NOTE] }), [NOTE]);
    assert.deepEqual(explain(COLLATION), []);
    assert.deepEqual(explain(COLLATION, { notes: [NOTE], exit: 0 }), []);
  });

  it('should keep what was raced', () => {
    assert.match(explain(COLLATION, { notes: [NOTE], hasRaced: true })[0], /^The tests need more/);
  });

  it('should get their command without its Compose step', () => {
    const manifest = { scripts: { pretest: 'docker compose up -d', test: 'vitest run' } };
    assert.throws(
      () => explain('sh: 1: docker: not found', { manifest, migrate: 'knex up' }),
      /leave out `docker compose up -d`:\n {2}npx splitbrain races --migrate 'knex up' -- 'vitest run'\n/,
    );
  });

  it('should name testcontainers, with and without Docker', () => {
    const manifest = { devDependencies: { '@testcontainers/postgresql': '*' } };
    const log = 'Error: Could not find a working container runtime strategy';
    assert.throws(() => explain(log, { manifest }), /doctor --fix/);
    assert.match(explain('expected 1', { manifest })[0], /`testcontainers`.*--migrate/);
  });
});
