/** The list of findings in a suite with `keepGoing`, and in the merge of searches with `--keep-going`. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { findJournals, readJournal } from '../../../harness/suite/journal.ts';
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

  it('should go on, mostly avoid the fault of a finding, and list each bug with its faults', async () => {
    const test = { failFast: true, runs: 8, timeLimit: '3s' };
    project = new FlawedProject(['early error', 'forgets'], test, NIGHT);
    await project.expect(`${SUITE} --profile night`, 1, /needs kill.*Runs 8 runs in/);
    const findings = readFindings();
    assert.equal(findings.find(({ name }) => name === COLD).runs, 8);
    // Each run of this entry plans kills.
    const journal = readJournal(findJournals(join(project.path, 'store'))[0]);
    const calm = journal.lines.filter(({ line, families }) => line === 'run' && families.length === 0);
    assert.ok(calm.length > 2, String(calm.length));
    const { name, command } = findings.find(({ name }) => LOSS.test(name));
    assert.ok(project.read('store/index.html').includes(name));
    await project.expect(command.replace('npx splitbrain ', ''), 1, /linearizab/);
  });

  it('should excuse a known failure only under its faults, and refuse a misspelt fault', async () => {
    const cold = COLD.replace(' without faults', '');
    for (const [faults, exitCode, says] of [
      ['under pause or kill', 0, /with known failures/],
      ['under pause', 1, /did not have those faults/],
    ]) {
      project = new FlawedProject(
        ['early error'],
        { runs: 1, timeLimit: '3s' },
        knowing(`${cold} ${faults}`),
      );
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
