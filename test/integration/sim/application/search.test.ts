/** The way of a failure of the tutorial's shop: found and shrunk in the simulator, replayed, and fixed. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { planRegression } from '../../../../harness/repro/tasks/suite-entry.ts';
import { splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { SHOP, createShop, fixShop } from '../../../support/e2e/shop.ts';
import { PACKAGES, requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';

const EXPLORE = `explore ${SHOP} --runtime sim --jobs 1`;
const LOST_UPDATE = /"never oversold" is violated/;
/** Real processes miss the race in some runs. */
const REAL_TRIES = 10;

describe('the search of a simulated application', () => {
  const folder = temporaryDirectory();
  const cwd = folder.path;
  let found;
  async function run(line) {
    const { stdout, stderr } = await splitbrain([...line.split(' '), '--json'], { cwd });
    assert.notEqual(stdout, '', stderr);
    return JSON.parse(stdout);
  }
  before(async function () {
    requirePrograms(this, 'pg_createcluster', 'cc');
    requireLibraries(this);
    // A new project gets a later major version of fast-check than splitbrain has.
    await createShop(cwd, PACKAGES);
    [found] = (await run(`${EXPLORE} --seeds 9 --shrink-budget 8m`)).found;
  });
  after(folder.remove);

  it('should shrink the lost update to a few requests, on all nodes', () => {
    assert.match(found.summary, LOST_UPDATE);
    assert.ok(found.shrunk.operations <= 4, JSON.stringify(found.shrunk));
    assert.partialDeepStrictEqual(found.shrunk, { nodes: 3, finished: true });
    assert.ok(existsSync(join(cwd, found.directory, 'repro.test.mts')));
  });

  it('should repeat the repro in the simulator, by default and as a regression', async () => {
    const { plan, results } = await run(`replay ${found.repro}`);
    assert.deepEqual([plan.runtime, results.valid], ['sim', false]);
    assert.equal((await planRegression(join(cwd, found.repro), 'kept')).about.runtime, 'sim');
  });

  it('should show the same race on processes', async () => {
    let replayed;
    for (let tries = 0; tries < REAL_TRIES && replayed?.results.valid !== false; tries++)
      replayed = await run(`replay ${found.repro} --runtime process --times 1`);
    assert.equal(replayed.plan.runtime, 'process');
    assert.match(replayed.results.checks.map(({ summary }) => summary).join(), LOST_UPDATE);
  });

  it('should pass that seed once the shop is fixed', async () => {
    await fixShop(cwd);
    assert.equal((await run(`${EXPLORE} --seeds ${found.seed}..${found.seed}`)).valid, true);
  });
});
