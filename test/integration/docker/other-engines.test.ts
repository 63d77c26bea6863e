/** Nodes that are paused, down or out of memory, on engines that report this differently. */
import assert from 'node:assert/strict';
import { linkName, type Link } from '../../../harness/cluster/cluster.ts';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { probeClock, probeDescriptors, silentLinks } from '../../../harness/cluster/probe.ts';
import { requireDocker } from './engine.ts';
import { notebooks, type Fixture } from './fixture.ts';
import { engineInOtherWords } from './other-engines.ts';

const ANSWER_MS = 10_000;
const WORKS_MS = 10_000;
/** Milliseconds for which a cut link must stay silent. */
const SILENT_MS = 400;
const HOUR_MS = 3_600_000;
const LINK: Link = { from: 'n1', to: 'n2' };

describe('nodes on an engine with other answers', () => {
  let fixture: Fixture;

  before(() => (fixture = notebooks(['n1', 'n2'], {}, { engine: engineInOtherWords() })));
  before(requireDocker);
  before(() => fixture.cluster.start());
  after(() => fixture[Symbol.asyncDispose]());

  async function assertAhead(ms: number): Promise<void> {
    const ahead = (await probeClock(fixture.cluster, 'n1', ANSWER_MS)) ?? NaN;
    assert.ok(Math.abs(ahead - ms) < HOUR_MS / 2, `${ahead} ms ahead`);
  }

  it('should accept requests that change nothing, and refuse to pause a node that is down', async () => {
    const { cluster } = fixture;
    for (const state of ['paused', 'running', 'down'] as const) {
      for (let times = 0; times < 2; times++) {
        if (state === 'paused') await cluster.pause('n1');
        else if (state === 'running') await cluster.resume('n1');
        else await cluster.kill('n1');
        assert.equal(await cluster.state('n1'), state);
      }
    }
    await assert.rejects(cluster.pause('n1'), {
      message: /refused to pause node n1: container state improper/,
    });
    await cluster.restart('n1');
  });

  const absences = {
    paused: { leave: 'pause', comeBack: 'resume' },
    down: { leave: 'kill', comeBack: 'restart' },
  } as const;
  for (const [state, { leave, comeBack }] of Object.entries(absences)) {
    it(`should apply faults to a node that is ${state} when it continues`, async () => {
      const { cluster } = fixture;
      await cluster[leave]('n1');
      await cluster.clocks.skew('n1', { offsetMs: HOUR_MS });
      await cluster.links.shape([LINK], { unresolved: true, duplicate: 0.5 });
      await cluster.links.cut([LINK]);
      await cluster[comeBack]('n1');
      await assertAhead(HOUR_MS);
      assert.deepEqual((await silentLinks(cluster, [LINK], SILENT_MS)).map(linkName), ['n1>n2']);

      await cluster[leave]('n1');
      await cluster.clocks.skew('n1', {});
      await cluster.links.shape([LINK], {});
      await cluster.links.heal([LINK]);
      await cluster.descriptors.limit('n1', true);
      await cluster[comeBack]('n1');
      await assertAhead(0);
      assert.equal(await probeDescriptors(cluster, 'n1', ANSWER_MS), false);
      await cluster.descriptors.limit('n1', false);
      assert.equal(await probeDescriptors(cluster, 'n1', ANSWER_MS), true);
      assert.deepEqual(await silentLinks(cluster, [LINK], WORKS_MS), []);
    });
  }

  it('should apply faults to a node that dies meanwhile when it restarts', async () => {
    const { cluster, plan } = fixture;
    const done = Promise.all([
      cluster.links.cut([LINK]),
      cluster.clocks.skew('n1', { offsetMs: HOUR_MS }),
      cluster.links.shape([LINK], { duplicate: 0.5 }),
    ]);
    // The engine kills the node, because the cluster would first wait for its own pending work.
    await findEngine().ask('kill a node', (docker) =>
      docker.getContainer(`splitbrain-${plan.runId}-n1`).kill({ signal: 'KILL' }),
    );
    await done;
    await cluster.restart('n1');
    await assertAhead(HOUR_MS);
    assert.deepEqual((await silentLinks(cluster, [LINK], SILENT_MS)).map(linkName), ['n1>n2']);
    await Promise.all([
      cluster.links.heal([LINK]),
      cluster.clocks.skew('n1', {}),
      cluster.links.shape([LINK], {}),
    ]);
    assert.deepEqual(await silentLinks(cluster, [LINK], WORKS_MS), []);
  });

  it('should recognise that a node has used up its memory', async () => {
    const { cluster } = fixture;
    await cluster.memory.exhaust('n1');
    assert.equal(await cluster.state('n1'), 'down');
    await cluster.restart('n1');
  });
});
