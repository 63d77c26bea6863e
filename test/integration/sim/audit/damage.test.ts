/** Correct systems of each kind are damaged after a kill, in each combination of place and failure. None may pass. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../../support/e2e/command-lines.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { FULL_TAG } from '../../../support/size.ts';

const OPTIONS =
  '--runtime sim --schedule kill.json --time-limit 4s --rate 60 --operation-timeout 1s --recovery-limit 5s --seed 1';
const FAILURES = { errors: /broken|500/, refusals: /locked/, hangs: /no answer|timed out/ };
/** The kinds of system, each with the damages that CI tests. An application costs most. */
const IN_CI = {
  program: ['one all all errors', 'all some write refusals'],
  server: ['one some write hangs', 'all some read errors'],
  application: ['one all write refusals'],
};

const places = ['all', 'one'].flatMap((nodes) =>
  ['all', 'some'].flatMap((keys) =>
    ['all', 'read', 'write'].map((operation) => ({ nodes, keys, operation })),
  ),
);

describe('the audit of a damaged system', () => {
  shareCommandProcess();
  const store = temporaryDirectory();
  after(store.remove);

  async function test(context: Mocha.Context, kind: string, parameters: object) {
    if (kind === 'application') requirePrograms(context, 'redis-server', 'cc');
    const param = Object.entries(parameters).map(([name, value]) => `${name}=${value}`);
    const { code, stdout, stderr } = await runCommand(
      [
        'test',
        `./${kind}.ts`,
        ...OPTIONS.split(' '),
        '--no-shrink',
        '--out',
        store.path,
        '--param',
        param.join(),
      ],
      { cwd: join(ROOT, 'test/fixtures/cases/audit') },
    );
    return { code, output: (stdout + stderr).replaceAll(/\s+/g, ' ') };
  }

  for (const [kind, inCi] of Object.entries(IN_CI)) {
    it(`should pass the ${kind} without damage`, async function () {
      const { code, output } = await test(this, kind, { failure: 'none' });
      assert.equal(code, 0, output);
    });

    for (const place of places)
      for (const [failure, error] of Object.entries(FAILURES)) {
        const { nodes, keys, operation } = place;
        const tag = inCi.includes(`${nodes} ${keys} ${operation} ${failure}`) ? '' : ` ${FULL_TAG}`;
        const damage = `${failure} of ${operation}, ${keys} keys, ${nodes} nodes`;
        it(`should fail the ${kind} with ${damage}${tag}`, async function () {
          const { code, output } = await test(this, kind, { ...place, failure });
          assert.equal(code, 1, output);
          assert.match(output, /failed the check "recovery"/);
          assert.match(output, error);
          assert.match(output, /after the fault kill:all at 2 s/);
          if (nodes === 'one') assert.match(output, /"recovery"\. (n2|app-2) /);
        });
      }
  }
});
