/**
 * `splitbrain test` in containers, three times at once. Nine nodes of Raft need the machine to themselves: beside other
 * tests they may be too slow to keep a leader. The faults are drawn, because only then does a stall prolong the run.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { containersOf } from '../../support/e2e/containers.ts';
import { requireDocker } from '../docker/engine.ts';

const TEST = (
  'test raft --runtime docker --nodes 3 --concurrency 4 --rate 60 --workload append --interval 2s --time-limit 6s ' +
  '--seed 1 --json'
).split(' ');
const FAMILIES = ['kill', 'partition', 'pause'];
const FILES = ['test.json', 'history.jsonl', 'report.html', 'junit.xml', 'harness.log', 'nodes/n1/node.log'];

describe('three runs at once in containers', () => {
  const scratch = temporaryDirectory();
  let runs;
  before(requireDocker);
  before(async () => {
    runs = await Promise.all(
      FAMILIES.map((family) =>
        splitbrain([...TEST, '--nemesis', `${family}:one`, '--out', join(scratch.path, family)]),
      ),
    );
  });
  after(() => scratch.remove());

  for (const [place, family] of FAMILIES.entries()) {
    it(`should pass with a confirmed ${family}, and leave nothing running`, async () => {
      const { code, stdout, stderr } = runs[place];
      assert.equal(code, 0, stdout + stderr);
      const { directory, plan, results } = JSON.parse(stdout);
      assert.ok(
        results.faults.some((fault) => fault.family === family && fault.confirmed),
        stdout,
      );
      for (const file of FILES) assert.ok(existsSync(join(directory, file)), file);
      assert.deepEqual(await containersOf(plan.runId), []);
    });
  }
});
