/** Writing the results and reports of a run, and the outline that others then read. */
import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ownMark } from '../../../../harness/platform/owner.ts';
import { writeRunFile } from '../../../../harness/base/files/run-file.ts';
import { writeRunJson } from '../../../../harness/store/directory.ts';
import { withRepro } from '../../../../harness/repro/run/run-repro.ts';
import { isRunning, loadOutline, loadRun } from '../../../../harness/store/load.ts';
import { noteFacts, reserveDiskSpace } from '../../../../harness/store/running.ts';
import { saveRun, writeReports } from '../../../../harness/store/save.ts';
import { html } from '../../../../reports/html/report.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { sampleRecord } from '../../../support/run-record.ts';

describe('saving a run', () => {
  const record = sampleRecord({ valid: false, operations: 200 });
  let scratch: ReturnType<typeof temporaryDirectory>;
  let directory: string;
  beforeEach(() => {
    directory = (scratch = temporaryDirectory()).path;
    writeRunJson(directory, 'test.json', { ...record.plan, runtime: 'docker', schedule: [] });
  });
  afterEach(() => scratch.remove());

  const page = (): string => readFileSync(join(directory, html.file), 'utf8');
  const cramped = {
    ...html,
    render: (part) => (part.history.length > 0 ? assert.fail('no room') : html.render(part)),
  };

  it('should count as running from its start until it has results, unless its harness is dead', async () => {
    noteFacts(directory, { owner: `${process.pid}@0` });
    assert.equal(isRunning(directory), false);
    appendFileSync(join(directory, 'running.jsonl'), '\n{"torn');
    noteFacts(directory, { owner: ownMark() });
    reserveDiskSpace(directory);
    assert.deepEqual([isRunning(directory), loadOutline(directory).results], [true, undefined]);
    await saveRun(directory, record, [{ ...html, wanted: () => false }]);
    assert.deepEqual([isRunning(directory), loadOutline(directory).results], [false, record.results]);
    assert.deepEqual(readdirSync(directory), ['results.json', 'test.json']);
  });

  it('should fall back to a page that says what it leaves out, but never replace a whole page by it', async () => {
    assert.deepEqual((await writeReports(directory, record, [cramped])).problems, []);
    assert.match(page(), /<title>FAIL.*omits the history.*no room/s);
    assert.deepEqual((await writeReports(directory, record, [html])).notes, []);
    assert.equal((await writeReports(directory, record, [cramped])).problems.length, 1);
    assert.doesNotMatch(page(), /omits the history/);
  });

  it('should give a failing run a repro for its runtime, even beside a malformed repro.json', async () => {
    await saveRun(directory, record, []);
    writeRunFile(directory, 'repro.json', '{');
    assert.equal(
      withRepro(await loadRun(directory)).repro.command,
      'npx splitbrain replay repro.json --runtime docker',
    );
    await saveRun(directory, sampleRecord({ valid: true, operations: 10 }), []);
    assert.equal(withRepro(loadOutline(directory)).repro, undefined);
  });

  it('should load the well-formed fields of a problem, and name the others', () => {
    const problem = { title: 'Lost', explanation: 'Gone.', nodes: ['n1'], culprit: 'three' };
    writeRunJson(directory, 'results.json', { ...record.results, harnessProblems: [problem] });
    const [{ explanation, ...kept }] = loadOutline(directory).results.harnessProblems;
    assert.deepEqual(kept, { title: 'Lost', nodes: ['n1'] });
    assert.match(explanation, /^Gone\. .*omitted: culprit/);
  });
});
