/** Other people's libraries and servers in the simulator. All these targets also run on processes. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { LIBRARIES, PACKAGES, requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { transcribeInChild } from '../../../tools/determinism/child.ts';
import { listDifferences, locateTarget, transcribe } from '../../../tools/determinism/transcript.ts';

/** The packages that each folder of test/libraries tests. */
const TESTED = {
  express: ['express', 'pg'],
  fastify: ['fastify', 'pino', 'ws', 'ioredis'],
  bullmq: ['bullmq'],
  'pg-boss': ['pg-boss'],
  nest: ['@nestjs/core', 'typeorm', 'axios'],
  'socket.io': ['socket.io', 'redis', 'yjs'],
  drizzle: ['drizzle-orm', 'postgres'],
  'graphile-worker': ['graphile-worker'],
  postgraphile: ['postgraphile'],
  'redis-commander': ['redis-commander'],
};
/** Targets of the track record that are named after their package, with their options. */
const BORROWED = { knex: { param: 'callback=true' }, sequelize: {} };

const createJobs = (names, seed) => names.map((name) => ({ target: locateTarget(name), seed }));

function assertPassesAndRepeats(run, again): void {
  assert.equal(run.valid, true, run.objections.join('\n'));
  assert.ok(run.succeeded >= 20, `${run.succeeded} operations succeeded`);
  assert.ok(new Set(run.faults).size >= 2, `confirmed faults: ${run.faults}`);
  assert.ok(run.lines.events.length > run.succeeded);
  assert.deepEqual(listDifferences(run, again), []);
}

describe('libraries in the simulator', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  before(function () {
    requireLibraries(this);
    requirePrograms(this, 'gcc', 'redis-server', 'pg_createcluster');
    symlinkSync(PACKAGES, join(scratch.path, 'node_modules'));
  });

  for (const [name, packages] of Object.entries(TESTED))
    it(`should pass under faults, and repeat: ${packages.join(', ')}`, async () => {
      const job = { target: locateTarget(name), seed: 1 };
      assertPassesAndRepeats(await transcribe(job), await transcribe(job));
    });

  for (const [name, options] of Object.entries(BORROWED))
    it(`should pass under faults, and repeat: ${name}`, async () => {
      const job = { target: join(scratch.path, `${name}.mts`), seed: 1, options };
      cpSync(join(ROOT, `test/tools/track-record/targets/${name}.ts`), job.target);
      assertPassesAndRepeats(await transcribe(job), await transcribe(job));
    });

  it('should give each seed a run of its own, and the same one in another process', async () => {
    const jobs = [2, 3].flatMap((seed) => createJobs(['express', 'fastify', 'bullmq', 'pg-boss'], seed));
    const theirs = (await transcribeInChild(jobs.toReversed())).reverse();
    for (const [at, job] of jobs.entries()) assertPassesAndRepeats(await transcribe(job), theirs[at]);
    assert.equal(new Set(theirs.map(({ lines }) => lines.history.join(''))).size, jobs.length);
  });

  it('should fail the bank on express if it does not lock its rows', async () => {
    const folder = join(scratch.path, 'unlocked');
    cpSync(join(LIBRARIES, 'express'), folder, { recursive: true });
    const server = join(folder, 'server.cjs');
    writeFileSync(server, readFileSync(server, 'utf8').replace(' FOR UPDATE', ''));
    const options = { nemesis: 'statements:delay', timeLimit: '1s', rate: '200' };
    const { valid, objections } = await transcribe({ target: join(folder, 'target.ts'), seed: 1, options });
    assert.equal(valid, false);
    assert.match(objections[0], /^bank/);
  });
});

describe("the manual's table of libraries", () => {
  const read = (...path) => readFileSync(join(...path), 'utf8');

  it('should have exactly the tested packages, with their versions', () => {
    const { dependencies } = JSON.parse(read(LIBRARIES, 'package.json'));
    const tested = [...Object.values(TESTED).flat(), ...Object.keys(BORROWED)];
    const [table] = /^\| Kind \| Tested packages \|\n(?:\|.*\n)+/m.exec(
      read(ROOT, 'docs/reference/simulator.md'),
    );
    assert.deepEqual(
      table.match(/[^\s|]+ \d[\d.]*/g).sort(),
      tested.map((name) => `${name} ${dependencies[name].replace(/\.\d+$/, '')}`).sort(),
    );
  });

  it('should count a package as tested only if its application loads it', () => {
    for (const [name, packages] of Object.entries(TESTED)) {
      const code = readdirSync(join(LIBRARIES, name))
        .map((file) => read(LIBRARIES, name, file))
        .join('');
      for (const each of packages)
        assert.match(code, new RegExp(`(from '|require\\('|node_modules/)${each}['/]`));
    }
  });
});
