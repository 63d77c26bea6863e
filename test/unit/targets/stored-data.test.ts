/**
 * The data directories that commit 6459a10 wrote must open for ever. Each file in `fixtures/stored/data` has the disks
 * of one primitive after a short run, in base64, and what the nodes of that commit served after a start from them,
 * without the fields that depend on the time. Never write these files again to fix this test.
 */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { mock } from 'node:test';
import type { Json } from '../../../harness/base/json.ts';
import { loadTarget } from '../../../harness/run/target/load-target.ts';
import { SimDisk } from '../../../harness/simulator/disk.ts';
import { targets } from '../../../targets/index.ts';
import { StoryWorld } from '../../support/targets/story-world.ts';

interface Store {
  readonly disks: Record<string, Record<string, string>>;
  readonly reads: readonly { f: string; key: Json; value: Json; result: Json }[];
}

const FOLDER = join(import.meta.dirname, '../../fixtures/stored/data');
/** Virtual time for elections, and for the stored leases to run out. */
const SETTLE_MS = 3000;

/** The simulator loads only disks that it has saved, so the files stand in for the contents of one. */
async function loadDisk({ cluster }: StoryWorld, node: string, files: Record<string, string> = {}) {
  const contents = new Map(Object.entries(files).map(([name, text]) => [name, Uint8Array.fromBase64(text)]));
  const { mock: standIn } = mock.method(SimDisk.prototype, 'contents', () => contents);
  const saved = await cluster.disks.save(node).finally(() => standIn.restore());
  await cluster.disks.load(saved);
}

async function assertServed(name: string, { disks, reads }: Store): Promise<void> {
  const world = await StoryWorld.up(await loadTarget(targets[name]));
  try {
    const { cluster } = world;
    for (const node of cluster.nodes) await cluster.kill(node);
    for (const node of cluster.nodes) await loadDisk(world, node, disks[node]);
    await Promise.all(cluster.nodes.map((node) => cluster.restart(node)));
    await world.sleep(SETTLE_MS);
    const invoke = world.actor();
    for (const { f, key, value, result } of reads)
      assert.partialDeepStrictEqual(await invoke(f, value, key), { type: 'ok', value: result });
    for (const node of cluster.nodes) assert.equal(await cluster.state(node), 'running', node);
  } finally {
    await world.stop();
  }
}

describe('the data directories of commit 6459a10', () => {
  for (const file of globSync('*.json', { cwd: FOLDER }).toSorted()) {
    const name = basename(file, '.json');
    it(`should give ${name} the data that empty ones lack`, async () => {
      const store = JSON.parse(readFileSync(join(FOLDER, file), 'utf8')) as Store;
      await assertServed(name, store);
      await assert.rejects(assertServed(name, { ...store, disks: {} }), assert.AssertionError);
    });
  }
});
