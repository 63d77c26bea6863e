/** The same seed gives the same bytes on every supported Node.js. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { OTHER_NODES, requireLibraries } from '../../support/libraries.ts';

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

describe('simulation on other versions of Node.js', () => {
  it('should give the same history on versions 22 and 26 as on this one, for the same seed', function () {
    requireLibraries(this);
    const ours = runsOn(process.execPath);
    for (const [version, node] of Object.entries(OTHER_NODES)) {
      const theirs = runsOn(node);
      for (const [place, seed] of SEEDS.entries()) {
        const [here, there] = [ours[place], theirs[place]];
        assert.equal(here.node, process.versions.node);
        assert.equal(there.node.split('.')[0], version);
        assert.ok(here.history.split('\n').length > 1000);
        assert.equal(there.history, here.history, `Node ${version}, seed ${seed}`);
        assert.equal(there.checksum, here.checksum, `Node ${version}, seed ${seed}`);
      }
    }
  });
});
