/** The commands that init finds in package.json and a Procfile. */
import assert from 'node:assert/strict';
import { findMigration, findStartScript, findWorkers } from '../../../../../harness/tasks/init/scripts.ts';

const PNPM = { name: 'pnpm', exec: 'pnpm exec' };

describe('the scripts that init finds', () => {
  it('should prefer the built server to one that compiles or watches', () => {
    assert.equal(findStartScript({ start: 'nest start', 'start:prod': 'node dist/main' }), 'start:prod');
    assert.equal(findStartScript({ start: 'node .', 'start:prod': 'pm2 start' }), 'start');
    assert.equal(findStartScript({ start: 'nest start' }), 'start');
  });

  it('should apply migrations, and never write, undo or reset them', () => {
    for (const [scripts, packages, command] of [
      [{ 'migrate:make': 'knex migrate:make', migrate: 'knex migrate:latest' }, [], 'pnpm run migrate'],
      [{ 'migration:revert': 'typeorm', 'migration:run': 'typeorm' }, [], 'pnpm run migration:run'],
      [{ migrate: 'prisma migrate dev', 'db:deploy': 'prisma migrate deploy' }, [], 'pnpm run db:deploy'],
      [{ 'db:migrate': 'prisma migrate dev' }, ['prisma'], 'pnpm exec prisma migrate deploy'],
      [{ "db it's": 'sequelize db:migrate' }, [], `pnpm run 'db it'\\''s'`],
      [{ start: 'knex migrate:latest && node .', 'db:reset': 'knex migrate:latest' }, ['pg'], undefined],
    ])
      assert.equal(findMigration(scripts, packages, PNPM), command);
  });

  it('should find workers among the scripts', () => {
    const names = ['worker', 'preworker', 'worker:dev', 'start:mail-worker', 'test:worker', 'workerd'];
    const scripts = Object.fromEntries(names.map((name) => [name, 'node .']));
    assert.deepEqual(Object.fromEntries(findWorkers(scripts, '', PNPM)), {
      worker: ['pnpm', 'run', 'worker'],
      mail_worker: ['pnpm', 'run', 'start:mail-worker'],
    });
  });

  it('should prefer the Procfile, and copy only plain commands from it', () => {
    const procfile = [
      'web: npm start',
      'release: npm run migrate',
      '# old: node old.js',
      'db: node jobs/db.js',
      'mail: npm run start:mail',
      'clock: node clock.js redis://cache.example.com',
      'sync: node sync.js hunter2',
    ].join('\n');
    assert.deepEqual(Object.fromEntries(findWorkers({ worker: 'node .' }, procfile, PNPM)), {
      db_worker: ['node', 'jobs/db.js'],
      mail_worker: ['npm', 'run', 'start:mail'],
      clock_worker: undefined,
      sync_worker: undefined,
    });
  });
});
