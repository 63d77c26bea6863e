/** Every command passes only if its runs show what was asked for. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { verifyTarget } from '../../../harness/api/verify.ts';
import { COUNTING, FlawedProject } from '../../support/e2e/flawed-project.ts';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';

const RUN = './flawed.ts --runtime sim --time-limit 6s --rate 30';
const NAMED = 'kill:leader,partition';
const NEVER = /fault kill:leader never occurred \(skipped: no node says that it leads\).*role: 'leader'/;

describe('the requirements of a plan', () => {
  shareCommandProcess();
  let project: FlawedProject;
  afterEach(() => project.remove());

  for (const line of [
    `test ${RUN} --seed 1 --nemesis ${NAMED}`,
    `test ${RUN} --seed 1 --schedule faults.json`,
    `explore ${RUN} --workload counting --seeds 8 --jobs 1 --nemesis ${NAMED}`,
    'suite --jobs 1 --seed 1',
  ])
    it(`should include each named fault: ${line}`, async () => {
      const faults = [
        { family: 'kill', kind: 'leader', start: '1s', lastsMs: 200 },
        { family: 'kill', kind: 'n2', start: '2s', lastsMs: 200 },
      ];
      for (const [flaws, code, says] of [
        [['no leader'], 2, NEVER],
        [[], 0],
      ]) {
        project?.remove();
        project = new FlawedProject(flaws, { nemesis: NAMED });
        project.write('faults.json', JSON.stringify(faults));
        await project.expect(line, code, says);
      }
    });

  it('should hold for verify', async () => {
    project = new FlawedProject(['no leader']);
    const { target, ...options } = {
      ...COUNTING,
      seed: 1,
      runs: 8,
      jobs: 1,
      out: join(project.path, 'store'),
    };
    const verify = (nemesis) => verifyTarget(join(project.path, target), { ...options, nemesis });
    await assert.rejects(verify(NAMED), /kill:leader\s+never\s+occurred/);
    assert.equal((await verify('kill:all,partition')).valid, true);
  });

  it('should include minRuns for verify, which names the faults that were not reached', async () => {
    project = new FlawedProject([]);
    const { target, ...counting } = COUNTING;
    const options = {
      ...counting,
      nemesis: 'kill',
      search: false,
      seed: 1,
      jobs: 1,
      out: join(project.path, 'store'),
    };
    const verify = (more) => verifyTarget(join(project.path, target), { ...options, ...more });
    // A run is estimated to take longer than this budget, so only the first begins.
    const hurried = { runs: 40, minRuns: 20, budget: '20ms' };
    await assert.rejects(verify(hurried), /only [01] of 40 runs\.\s+Faults\s+not\s+reached:\s+kill/);
    assert.equal((await verify({ runs: 1, minRuns: 1 })).valid, true);
  });

  it('should hold when a stored run is checked or replayed', async () => {
    project = new FlawedProject(['no leader']);
    await project.expect(`test ${RUN} --seed 1 --nemesis ${NAMED}`, 2);
    await project.expect('check store/latest', 2, NEVER);
    await project.expect('replay store/latest', 2, NEVER);
  });

  it('should not include every default fault, not even in the command that repeats the run', async () => {
    project = new FlawedProject(['no leader']);
    project.write(
      'flawed.ts',
      project.read('flawed.ts').replace('nodes: 2,', `nodes: 2, nemesis: '${NAMED}',`),
    );
    await project.expect(`test ${RUN} --seed 1`, 0, /never occurred: kill/);
    await project.expect(
      JSON.parse(project.read('store/latest/test.json')).command.replace('npx splitbrain ', ''),
      0,
    );
  });

  it('should be covered by the runs of all shards together, also on real nodes', async () => {
    // Each of these runs has time for one fault.
    const real = {
      runtime: 'process',
      shrink: undefined,
      timeLimit: '3s',
      interval: '4s',
      runs: 2,
      seed: 11,
    };
    project = new FlawedProject([], { ...real, nemesis: 'pause:n2+follower' });
    for (const shard of [1, 2]) await project.expect(`suite --shard ${shard}/2 --out shards/${shard}`, 0);
    const confirmed = [1, 2].map((shard) =>
      JSON.parse(project.read(`shards/${shard}/latest/results.json`))
        .faults.map(({ kind }) => kind)
        .join(),
    );
    assert.deepEqual(confirmed.sort(), ['follower', 'n2']);
    await project.expect('merge shards', 0);
  });

  it('should include a read of each acknowledged write', async () => {
    const line = `test ${RUN} --seed 1 --nemesis none --workload read-write --concurrency 20`;
    project = new FlawedProject(['404']);
    await project.expect(
      line,
      1,
      /No node served read on the key 0 .* after acknowledged writes: "status 404"/,
    );
    project.setFlaws();
    await project.expect(line, 0);
  });

  it('should give the final reads time for all keys', async () => {
    project = new FlawedProject([]);
    const slow = '--time-limit 1h --concurrency 2 --sim latency=500 --nemesis none --seed 1';
    await project.expect(`test ./flawed.ts --runtime sim --workload read-write ${slow}`, 0);
    assert.ok(JSON.parse(project.read('store/latest/results.json')).durationNs > (3600 + 20) * 1e9);
  });
});
