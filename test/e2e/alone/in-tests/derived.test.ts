/** `races -- <tests>` on races that the tests only come near. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { splitbrain } from '../../../support/e2e/cli.ts';
import { copyProject } from '../../../support/e2e/in-tests.ts';
import { requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';

const REMOVE = 'DELETE /teams/:id/members/:id';
const LEAVE = 'POST /teams/:id/leave';

/** The groups of near.js, with the pair that must fail. */
const CASES = {
  'pair tests that share a row': ['sharedRow', 'PUT /carts/:id/billing,PUT /carts/:id/shipping'],
  "map an earlier fixture's other member to the present one": ['remove leave', `${REMOVE},${LEAVE}`],
  "map an earlier fixture's user to the present one": ['leave remove', `${REMOVE},${LEAVE}`],
  'swap actor and object': ['remove', `${REMOVE},${REMOVE} with actor and object swapped`],
  'send a copy as another user': ['leave', `${LEAVE},${LEAVE} by another user`],
  'send a copy with another id': ['payment', 'POST /payments,POST /payments with another from'],
  'remove a row to leave one place': ['fullRoom', 'POST /join,another POST /join'],
  'repeat a request until one place is left': ['label', 'POST /labels,another POST /labels'],
};

describe('derived pairs', () => {
  let project;
  before(function () {
    requirePrograms(this, 'pg_createcluster');
    requireLibraries(this);
  });
  beforeEach(() => (project = copyProject('near')));
  afterEach(() => project.remove());

  const search = (groups, env = {}) =>
    searchRaces('./package.json', ['--', `node near.js ${groups}`], { cwd: project.path, env });

  for (const [title, [groups, pair]] of Object.entries(CASES))
    it(`should ${title}, and pass under a lock`, async () => {
      const found = await search(groups);
      assert.deepEqual([found.code, found.doubts], [1, []], found.output);
      assert.ok(listPairs(found, 'failed').includes(pair), found.output);
      const fixed = await search(groups, { LOCK: '1' });
      assert.equal(fixed.code, 0, fixed.output);
      assert.ok(listPairs(fixed, 'passed').includes(pair), JSON.stringify(fixed.pairs));
    });

  it('should say which routes were never paired', async () => {
    const { code, unpaired, notes, output } = await search('events payment', { LOCK: '1' });
    assert.equal(code, 0, output);
    assert.deepEqual(unpaired, [{ requests: ['POST /ping', 'POST /pong'], table: 'event' }]);
    assert.match(notes.join(), /Never paired, .*: POST \/ping and POST \/pong \(`event`\)\./);
  });

  it('should postpone schedules after slow races, and pass only when it has come back to them', async () => {
    // The races of the first test sleep for longer than the share of this budget.
    const flags = ['--budget=5m', '--', 'node near.js slow'];
    const run = (env) => searchRaces('./package.json', flags, { cwd: project.path, env });
    const found = await run({});
    assert.ok(listPairs(found, 'failed').includes('POST /steps,POST /steps'), found.output);
    assert.match(found.doubts[0].sentence, /slow pairs were postponed/);
    const fixed = await run({ LOCK: '1' });
    assert.equal(fixed.code, 0, fixed.output);
    assert.match(fixed.output, /running some tests again/);
  });

  it('should name the state at the limit, replay its finding, and see the fix', async () => {
    const run = (words, env = {}) => splitbrain(words, { cwd: project.path, env });
    const { stdout } = await run(['races', '--', 'node near.js fullRoom']);
    assert.match(stdout, /limit exceeded \[guest\]/);
    assert.match(stdout, /Test: near\.js > is full, without its last row of `guest`/);
    const directory = /Replay +npx splitbrain replay (\S+)/.exec(stdout)[1];
    assert.match(readFileSync(join(project.path, directory, 'report.html'), 'utf8'), /without its last row/);
    assert.equal((await run(['replay', directory])).code, 1);
    const fixed = await run(['replay', directory], { LOCK: '1' });
    assert.equal(fixed.code, 0, fixed.stdout + fixed.stderr);
  });
});
