/** The same seed gives the same bytes on every supported Node.js. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { otherNode } from '../../fixtures/nodes/other-node.ts';
import { skip } from '../../support/skip.ts';

/** The oldest supported version line. */
const OLD = '22.23.3';
const SEEDS = ['1', '2'];
const SCRIPT = fileURLToPath(moduleBeside(import.meta.url, '../../fixtures/simulate-once'));

interface Run {
  readonly history: string;
  readonly checksum: string;
  readonly node: string;
}

/** One process for all seeds, because its start takes longer than a run. */
function runsOn(node: string): Run[] {
  const options = { encoding: 'utf8', stdio: 'pipe', maxBuffer: 2 ** 28 } as const;
  return JSON.parse(execFileSync(node, [SCRIPT, ...SEEDS], options)) as Run[];
}

describe('simulation on other versions of Node.js', function () {
  this.timeout(180_000);

  it(`should give the same history on ${OLD} as on this version, for the same seed`, function () {
    const other = otherNode(OLD);
    if ('lacking' in other) skip(this, `Node.js ${OLD} cannot be had: ${other.lacking}`);
    const [ours, theirs] = [runsOn(process.execPath), runsOn(other.path)];
    for (const [place, seed] of SEEDS.entries()) {
      const [here, there] = [ours[place], theirs[place]];
      assert.equal(here.node, process.versions.node);
      assert.equal(there.node, OLD);
      assert.ok(here.history.split('\n').length > 1000);
      assert.equal(there.history, here.history, `seed ${seed}`);
      assert.equal(there.checksum, here.checksum, `seed ${seed}`);
    }
  });
});
