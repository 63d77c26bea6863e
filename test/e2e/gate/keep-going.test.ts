/** The list of findings in a suite with `keepGoing`, and in the merge of searches with `--keep-going`. */
import assert from 'node:assert/strict';
import { shareCommandProcess } from '../../support/e2e/command-lines.ts';
import { FlawedProject, knowing } from '../../support/e2e/flawed-project.ts';

const SUITE = 'suite --jobs 1 --seed 1';
const COLD = 'log-patterns: an error in a log: trouble [cache … is cold] without faults';
const LOSS = /^linearizable: [a-z ]+ after a crash under kill$/;
const NIGHT = { profiles: { night: { keepGoing: true } } };

describe('a gate that keeps going', () => {
  shareCommandProcess();
  let project: FlawedProject;
  afterEach(() => project.remove());
  const readFindings = (store = 'store') => JSON.parse(project.read(`${store}/gate.json`)).findings;

  it('should list each bug with its faults, under a name that knownFailures takes', async () => {
    project = new FlawedProject(['early error', 'forgets'], { failFast: true }, NIGHT);
    await project.expect(`${SUITE} --out day`, 1, /Runs 1 run in/);
    await project.expect(`${SUITE} --profile night`, 1, /needs kill.*Runs 4 runs in/);
    const names = readFindings().map(({ name }) => name);
    assert.ok(names.includes(COLD) && names.some((name) => LOSS.test(name)), String(names));
    for (const name of names) assert.ok(project.read('store/index.html').includes(name), name);
    for (const { command, failure } of readFindings())
      await project.expect(command.replace('npx splitbrain ', ''), 1, new RegExp(failure.split(':')[0]));
  });

  it('should mostly avoid the fault of a finding', async () => {
    project = new FlawedProject(['forgets'], { runs: 10, timeLimit: '3s' }, NIGHT);
    await project.expect(`${SUITE} --out day`, 1);
    await project.expect(`${SUITE} --profile night`, 1);
    const [day, night] = ['day', 'store'].map(
      (store) => JSON.parse(project.read(`${store}/gate.json`)).entries[0].runs.failed,
    );
    assert.ok(night > 0 && night < day, `${night} of ${day}`);
  });

  it('should excuse a known failure only under its faults, and refuse a misspelt fault', async () => {
    const cold = COLD.replace(' without faults', '');
    for (const [faults, exitCode, says] of [
      ['under pause or kill', 0, /with known failures/],
      ['under pause', 1, /did not have those faults/],
    ]) {
      project = new FlawedProject(['early error'], { runs: 1 }, knowing(`${cold} ${faults}`));
      await project.expect(SUITE, exitCode, says);
      project.remove();
    }
    project = new FlawedProject([], {}, knowing(`${cold} under kil`));
    const { code, stderr } = await project.run(SUITE);
    assert.equal(code, 254);
    assert.match(stderr, /knownFailures\[0\]\.failure: there is no fault "kil" \(did you mean kill\?\)/);
  });

  it('should merge the lists of shards, and add their counts', async () => {
    project = new FlawedProject(['early error']);
    const search =
      'explore ./flawed.ts --workload counting --time-limit 2s --runs 4 --keep-going --no-shrink --jobs 1';
    const counts = [];
    for (const shard of [1, 2]) {
      const { stdout } = await project.run(`${search} --shard ${shard}/2 --out shards/${shard} --json`);
      counts.push(JSON.parse(stdout).findings.find(({ name }) => name === COLD).runs);
    }
    await project.expect('merge shards --out merged', 1, /needs no fault/i);
    const [{ name, runs, report }, ...others] = readFindings('merged');
    assert.deepEqual([name, runs, others], [COLD, counts[0] + counts[1], []]);
    assert.match(report, /^merged\//);
    assert.match(project.read(report), /is cold/);
  });
});
