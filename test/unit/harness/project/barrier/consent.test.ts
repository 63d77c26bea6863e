/** What a user hears on a machine without the barrier, or if the barrier hinders a program. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { explainBarrierFailure, explainSelfTest } from '../../../../../harness/project/barrier/barrier.ts';
import { describeRisk, listAddresses } from '../../../../../harness/project/barrier/consent.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

describe('the warning of a missing barrier', () => {
  let project;
  beforeEach(() => (project = temporaryDirectory()));
  afterEach(() => project.remove());

  function list(files, shell = {}) {
    for (const [name, text] of Object.entries({ 'package.json': '{}', ...files }))
      writeFileSync(join(project.path, name), text);
    return listAddresses(project.path, shell).map((line) => line.replace(/\(.*\/compose/, '(compose'));
  }

  it('should list the addresses of the shell, of all env files and of Compose, without their logins', () => {
    const files = {
      '.env': 'DATABASE_URL="postgres://ann:hunter2@db.example:5433/shop"\nREDIS_HOST=cache\nMAIL_PORT=1025',
      '.env.test': 'DATABASE_URL=postgres:///shop_test\nDB_HOST=10.0.0.7\nDB_PORT=6000\nDB_PASSWORD=hunter2',
      'compose.yaml': 'services:\n  db:\n    image: postgres:16\n    ports: ["127.0.0.1:${DB:-5440}:5432"]',
    };
    assert.deepEqual(list(files, { PGPORT: '5499' }).sort(), [
      'PostgreSQL at 10.0.0.7:6000 (DB_HOST)',
      'PostgreSQL at db.example:5433 (DATABASE_URL)',
      'PostgreSQL at localhost:5432 (DATABASE_URL)',
      'PostgreSQL at localhost:5440 (compose.yaml)',
      'PostgreSQL at localhost:5499 (PGPORT)',
      'Redis at cache:6379 (REDIS_HOST)',
    ]);
  });

  it('should not show a password that a URL has in an unusual form', () => {
    const urls = [
      'ann:hunter2?x@db/shop',
      'ann:hunter2/x@db/shop',
      'ann:x@hunter2@db/shop',
      'db/shop?password=hunter2',
    ];
    const lines = list({ '.env': urls.map((url, at) => `DB${at}_URL=postgres://${url}`).join('\n') });
    assert.equal(lines.length, urls.length);
    assert.doesNotMatch(lines.join(), /hunter2/);
  });

  it('should name the usual ports for a project without addresses, and fit a screen for one with many', () => {
    assert.match(describeRisk('it needs Linux', list({})), /needs Linux[^]*at its usual port/);
    const many = Array.from({ length: 40 }, (_, at) => `Redis at host${at}\u001b[2J`);
    assert.match(describeRisk('it needs Linux', many), /host9.*\n {2}30 more addresses/);
    assert.ok(!describeRisk('it needs Linux', many).includes('\u001b'));
  });
});

describe('the explanation of a failure', () => {
  it('should name what the self-test has lacked', () => {
    assert.match(explainSelfTest("Error: Cannot find package 'koffi'"), /optional dependencies/);
    assert.match(explainSelfTest("splitbrain's barrier has failed: seccomp: EBUSY"), /WSL/);
    assert.match(explainSelfTest('\nTypeError: odd\n'), /self-test has failed: TypeError: odd/);
  });

  it('should blame the barrier if sudo could not gain rights, and for no other error of sudo', () => {
    const output = 'sudo: The "no new privileges" flag is set, which prevents sudo from running as root.';
    assert.match(explainBarrierFailure(output), /behind the barrier.*SPLITBRAIN_BARRIER=off/);
    assert.equal(explainBarrierFailure('sudo: a password is required'), undefined);
  });
});
