/** How often the evidence of a violated invariant has all its culprits, and no other request. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { loadRun } from '../../../harness/store/load.ts';
import { compareCulprits } from '../../fixtures/external/culprits/compare.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { requirePrograms } from '../../support/programs.ts';

const SMALL = 'test/fixtures/external/culprits';
const AUTH = 'test/libraries/better-auth';
/** The folder, the target, and the number of failures in the simulator and on processes. */
const APPLICATIONS = [
  [AUTH, './invitations-audited.ts', { sim: 3, process: 2 }],
  ...['duplicate', 'sum', 'orphan'].map((sort) => [
    SMALL,
    `./culprits.ts --param sort=${sort}`,
    { sim: 3, process: 2 },
  ]),
];
const FLAGS = '--nemesis statements:delay --interval 1s --time-limit 20s --no-shrink --json';
const FIRST_SEED = Number(process.env.FIRST_SEED ?? 1);
const SPARE_SEEDS = 10;

describe('the evidence of 20 violated invariants', () => {
  const store = temporaryDirectory();
  const all = [];
  before(function () {
    requirePrograms(this, 'pg_createcluster', 'cc');
  });
  after(store.remove);

  for (const [folder, target, counts] of APPLICATIONS)
    for (const [runtime, count] of Object.entries(counts))
      for (let number = 0; number < count; number++)
        it(`should come from ${target} on ${runtime}, failure ${number + 1}`, async () => {
          for (let spare = 0; spare < SPARE_SEEDS; spare++) {
            const seed = FIRST_SEED + number + spare * count;
            const line = `test ${target} --runtime ${runtime} --seed ${seed} ${FLAGS}`;
            const ended = await splitbrain([...line.split(' '), '--out', store.path], {
              cwd: join(ROOT, folder),
            });
            assert.notEqual(ended.stdout, '', ended.stderr);
            const { results, history } = await loadRun(join(store.path, 'latest'));
            const check = results.checks.find(
              ({ checker, valid }) => checker === 'invariants' && valid === false,
            );
            if (check === undefined) continue;
            all.push({ line, ...compareCulprits(check.problems[0], history) });
            return;
          }
          assert.fail('no run has violated the invariant');
        });

  it('should hold all culprits in 19, and no unrelated request in 18', () => {
    const complete = all.filter(({ missing }) => missing.length === 0).length;
    const pure = all.filter(({ unrelated }) => unrelated.length === 0).length;
    const wrong = all.filter(({ missing, unrelated }) => missing.length + unrelated.length > 0);
    const lines = [
      `Of ${all.length} failures, ${complete} have all culprits, and ${pure} no unrelated request.`,
    ];
    process.stdout.write(`${[...lines, ...wrong.map((one) => JSON.stringify(one))].join('\n')}\n`);
    assert.ok(complete >= 19 && pure >= 18);
  });
});
