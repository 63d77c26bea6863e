/** The simulator's built-in modules rely on Node's internals, so their tests also run on other versions. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { ROOT } from '../../../support/e2e/cli.ts';
import { OTHER_NODES, requireLibraries } from '../../../support/libraries.ts';
import { listFiles } from '../../../tools/groups/files.ts';

const SPEC = ['test/unit/harness/simulator/builtins/**/*.test.ts'];

describe("the simulator's built-in modules", () => {
  for (const [version, node] of Object.entries(OTHER_NODES))
    it(`should pass their tests on Node ${version}`, function () {
      requireLibraries(this);
      const args = ['node_modules/mocha/bin/mocha.js', '--reporter', 'dot', ...listFiles({ spec: SPEC })];
      const { status, stdout, stderr } = spawnSync(node, args, {
        cwd: ROOT,
        encoding: 'utf8',
        timeout: this.timeout(),
      });
      assert.equal(status, 0, stdout + stderr);
      assert.match(stdout, /[1-9]\d* passing/);
    });
});
