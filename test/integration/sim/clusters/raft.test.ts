/** Our own Raft as an ordinary server, with sockets and files. */
import assert from 'node:assert/strict';
import { RAFT_TARGET, buildRaftServers } from '../../../fixtures/external/raft/build.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { transcribe } from '../../../tools/determinism/transcript.ts';

const FAMILIES = ['kill', 'partition', 'pause', 'power'];
/** Replicas would hide the loss of one node. */
const OUTAGES = { nemesis: 'power:all', workload: 'read-write', rate: '40', interval: '1500ms' };
const SEEDS_MAX = 12;
/** How each variant must fail. A node refuses to start with a snapshot that has lost its content. */
const CAUGHT = {
  'unsynced-append': /^linearizable:/,
  'unsynced-content': /^log-patterns:/,
  'unsynced-directory': /^linearizable:/,
  'volatile-vote': /^election-safety:/,
};

describe('our Raft as a simulated server', () => {
  const servers = temporaryDirectory();
  let param;
  before(async () => void (param = await buildRaftServers(servers.path)));
  after(servers.remove);

  async function assertPass(seed, options) {
    const run = await transcribe({ target: RAFT_TARGET, seed, options: { param, ...options } });
    assert.equal(run.valid, true, `seed ${seed}: ${run.objections.join('; ')}`);
    return run.faults;
  }

  it('should pass under kills, partitions, pauses and power cuts', async () => {
    const options = { nemesis: FAMILIES.join(), timeLimit: '8s', interval: '3s' };
    const confirmed = [];
    for (const seed of [1, 2, 3]) confirmed.push(...(await assertPass(seed, options)));
    assert.deepEqual([...new Set(confirmed)].sort(), FAMILIES);
  });

  it('should pass under the power cuts that catch its variants', async () => {
    for (const seed of [1, 2, 3]) assert.ok((await assertPass(seed, OUTAGES)).includes('power'));
  });

  for (const [variant, objection] of Object.entries(CAUGHT))
    it(`should catch ${variant}`, async () => {
      for (let seed = 1; seed <= SEEDS_MAX; seed++) {
        const options = { param, variant, ...OUTAGES };
        const { valid, objections } = await transcribe({ target: RAFT_TARGET, seed, options });
        if (valid === false && objections.some((one) => objection.test(one))) return;
      }
      assert.fail(`no seed up to ${SEEDS_MAX} caught it`);
    });
});
