import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

describe('splitbrain keep', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const run = (line) => splitbrain(line.split(' '), { cwd: scratch.path });
  const read = (file) => JSON.parse(readFileSync(join(scratch.path, file), 'utf8'));

  it('should keep the event for the debugger, whether or not it shrinks further', async () => {
    writeFileSync(
      join(scratch.path, 'splitbrain.config.mjs'),
      "export default { tests: [{ target: 'raft' }] };",
    );
    await run(
      'explore raft --variant no-dedup --workload append --nodes 3 --time-limit 3s --seeds 50 --jobs 1 --no-shrink',
    );
    await run('shrink store/latest');
    const repro = read('store/latest/repro.json');
    assert.ok(repro.certain, 'shrinking finds the event');
    for (const finished of [true, false]) {
      writeFileSync(
        join(scratch.path, 'repro.json'),
        JSON.stringify({ ...repro, shrunk: { ...repro.shrunk, finished } }),
      );
      const { code, stderr } = await run(`keep repro.json --name ${finished}`);
      assert.equal(code, 0, stderr);
      assert.equal(stderr.includes('shrinking the failing run'), !finished);
      const { certain, scenario } = read(`regressions/${finished}.json`);
      assert.ok(scenario.nodes.includes(certain?.node));
    }
  });

  it('should warn of a large regression that it had no time to shrink', async () => {
    await run('explore lease-lock --variant token-ignored --seeds 5000..5000 --jobs 1 --no-shrink');
    const { code, stdout } = await run('keep store/latest --name large --budget 1ms');
    assert.equal(code, 0);
    assert.match(
      stdout,
      /Warning: the regression has \d{3} operations .* stopped early[^]*splitbrain shrink /,
    );
    assert.equal(read('regressions/large.json').shrunk.stoppedEarly, true);
  });
});
