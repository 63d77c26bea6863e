/** The network between ordinary Node servers, from the faults of a test to what its observers are told. */
import assert from 'node:assert/strict';
import { simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { readStoredRun } from '../../../../harness/repro/run/stored-run.ts';
import { loadStoredTestbed } from '../../../../harness/stock/testbed.ts';
import { runApp } from '../../../fixtures/external/app/run.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

const FAULTS = 'packets:loss+duplicate+reorder+corrupt,connections:half-open+slow-close+names';

describe('the network of a simulated cluster', () => {
  const store = temporaryDirectory();
  after(store.remove);
  const run = (transport, flags, code = 0) =>
    runApp(
      `../simulated/gossip --runtime sim --rate 2 --param transport=${transport} ${flags}`,
      store.path,
      code,
    );

  for (const [transport, losses] of Object.entries({ udp: ['lost', 'damaged'], tcp: ['reset'] }))
    it(`should confirm all faults, and tell the messages without changing the run: ${transport}`, async () => {
      const { faults } = await run(
        transport,
        `--nemesis ${FAULTS} --time-limit 60s --sim splits=0.3,joins=0.3`,
      );
      const confirmed = new Set(faults.filter((fault) => fault.confirmed).map(({ kind }) => kind));
      assert.deepEqual(confirmed, new Set(FAULTS.replace(/\w+:/g, '').split(/[+,]/)));
      const stored = await readStoredRun(`${store.path}/latest`);
      const testbed = await loadStoredTestbed(stored);
      const entries = [];
      const plain = await simulate(stored.scenario, testbed);
      const observed = await simulate(stored.scenario, testbed, {
        observer: { note: (one) => entries.push(one) },
      });
      assert.deepEqual([observed.checksum, observed.history], [plain.checksum, plain.history]);
      const spread = new Set(entries.filter(({ message }) => message?.type === 'spread').map(({ id }) => id));
      const ends = entries.filter(
        ({ id, what }) => spread.has(id) && (what === 'deliver' || what === 'drop'),
      );
      assert.deepEqual(new Set(ends.map(({ what, why }) => why ?? what)), new Set(['deliver', ...losses]));
      assert.ok(ends.length > spread.size - 20 && ends.length <= spread.size);
    });

  it('should crash a program that takes reads for messages only if writes are split', async () => {
    await run('chunks', '--nemesis none');
    const { findings } = await run('chunks', '--nemesis none --sim splits=0.3', 1);
    assert.match(findings, /JSON/);
  });
});
