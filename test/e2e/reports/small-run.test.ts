/** From a failing `test` to its cause, its page and a debugger in its handler. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { loadRun } from '../../../harness/store/load.ts';
import { html } from '../../../reports/html/report.ts';
import { markdown } from '../../../reports/markdown.ts';
import { seriousFindings } from '../../support/e2e/accessibility.ts';
import { openPage, useBrowser } from '../../support/browser.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { Attached, startDebugging } from '../../support/e2e/debugger.ts';

const TEST =
  'test ./test/fixtures/targets/voting-target.ts --runtime sim --nemesis kill:n3,pause --rate 10 --seed 1';
const CAUSE =
  /Shrunk to 3 operations on 3 nodes\. The failure needs the kill of n3 at .*, between its vote to n\d and its vote/;

describe('the small run of a failure', () => {
  const browser = useBrowser();
  const store = temporaryDirectory();
  const test = (more: string[], options) =>
    splitbrain([...TEST.split(' '), '--time-limit', '10s', '--out', store.path, ...more], options);
  let [result, directory, record] = [];

  before(async () => {
    // The default budget may be too short on a busy machine.
    result = await test(['--shrink', '100s'], { env: { GITHUB_ACTIONS: 'true' } });
    directory = realpathSync(join(store.path, 'latest'));
    record = await loadRun(directory);
  });
  after(() => store.remove());

  it('should be told in the terminal, with the commands that go further', () => {
    const { code, stdout, stderr } = result;
    assert.equal(code, 1);
    assert.match(
      stdout.replaceAll(/\s+/g, ' '),
      new RegExp(
        `Cause ${CAUSE.source}.* Event .*voting-target.ts:\\d+.* Once this has happened, [78] of 8 reruns fail`,
      ),
    );
    assert.match(stdout, /^Debug +npx splitbrain replay \S+ --debug +# or --trace$/m);
    assert.match(stderr, /^::error .*::Two leaders/m);
  });

  it('should be sought without being asked for, and cost no verdict if it is interrupted', async () => {
    const started = (child) =>
      child.stderr.on(
        'data',
        (text) => String(text).includes('shrinking the failing run') && child.kill('SIGINT'),
      );
    const { stdout, stderr } = await test([], { env: { SPLITBRAIN_NO_SHRINK: undefined }, started });
    assert.match(stderr, /shrinking the failing run for \d\.\d s at most/);
    assert.match(stdout, /^FAIL /);
  });

  it('should be on the first screen, and show the states as text', async () => {
    await using page = await openPage(browser(), { viewport: { width: 390, height: 844 } });
    await page.goto(pathToFileURL(join(directory, 'report.html')).href);
    await page.waitForSelector('html[data-ready]');
    assert.match(await page.textContent('#cause'), new RegExp(`^Cause${CAUSE.source}`));
    assert.match(await page.textContent('#debug'), /replay repro.json --debug/);
    assert.match(await page.textContent('#small-run'), /voting-target.ts:\d+[^]*"<b>leader<\/b>"/);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390);
    assert.deepEqual(await seriousFindings(page), []);
  });

  it('should be the only run on its page, which links to the original run', async () => {
    const { shrunk } = record;
    const listFaults = (page) => page.locator('#faults tbody tr').count();
    assert.ok(shrunk.results.faults.length < record.results.faults.length, 'shrinking has removed faults');
    await using page = await openPage(browser());
    await page.goto(pathToFileURL(join(directory, 'report.html')).href);
    assert.equal(await page.textContent('h1'), 'Two leaders.');
    assert.equal(await listFaults(page), shrunk.results.faults.length);
    assert.equal(await page.locator('#messages').count(), 1);
    await page.click('#other-run a');
    await page.waitForURL(/original\.html$/);
    assert.equal(await listFaults(page), record.results.faults.length);
    assert.equal(await page.getAttribute('#other-run a', 'href'), 'report.html');
  });

  it('should be on the page of a replay, and of reports that are written again', async () => {
    const again = temporaryDirectory();
    try {
      await splitbrain(['replay', directory, '--out', again.path]);
      const copy = join(again.path, 'latest');
      for (const name of ['report.html', 'original.html']) rmSync(join(copy, name));
      await splitbrain(['report', copy, '--format', 'html']);
      assert.match(
        readFileSync(join(copy, 'report.html'), 'utf8'),
        /This page shows the shrunk run[^]*id="messages"/,
      );
      assert.match(readFileSync(join(copy, 'original.html'), 'utf8'), /This is the original run/);
    } finally {
      again.remove();
    }
  });

  it('should be drawn from the results alone if its files are damaged, or missing as in older runs', async () => {
    const copy = join(store.path, 'damaged');
    cpSync(directory, copy, { recursive: true });
    writeFileSync(join(copy, 'shrunk/results.json'), '{');
    const page = await html.render(await loadRun(copy));
    assert.match(page, /This page shows the shrunk run, without its logs/);
    assert.match(
      page,
      new RegExp(
        `Probes confirmed \\d+ of ${record.results.diagnosis.faults.length} faults? in the shrunk run[.;]`,
      ),
    );
    assert.doesNotMatch(page, /id="messages"/);
  });

  it('should call no fault a cause without a proof, or with one for another check', () => {
    const { diagnosis } = record.results;
    const titleWith = (change) => {
      const results = { ...record.results, diagnosis: { ...diagnosis, ...change } };
      return /\*\*(Cause|Faults at the time):/.exec(markdown.render({ ...record, results }))[1];
    };
    assert.deepEqual([{}, { needs: undefined }, { checker: 'other' }].map(titleWith), [
      'Cause',
      'Faults at the time',
      'Faults at the time',
    ]);
  });

  it('should remember which faults shrinking has added when the repro is shrunk again', async () => {
    const repro = JSON.parse(readFileSync(join(directory, 'repro.json'), 'utf8'));
    const given = join(directory, 'given.json');
    for (const [added, words] of [
      [undefined, /The failure needs the kill/],
      [['kill:n3'], /Shrinking added a fault \(kill:n3\)[^]*The shrunk run needs the kill/],
    ]) {
      writeFileSync(given, JSON.stringify({ ...repro, shrunk: { ...repro.shrunk, added } }));
      assert.match((await splitbrain(['shrink', given, '--out', store.path])).stdout, words);
      assert.deepEqual(JSON.parse(readFileSync(join(store.path, 'repro.json'), 'utf8')).shrunk.added, added);
    }
  });

  it('should stop a debugger in the event that it names', async () => {
    const { node, name } = record.results.diagnosis.certain.event;
    const { url, ended } = await startDebugging([directory, '--debug']);
    const attached = await Attached.to(url);
    assert.match((await attached.paused()).file, /\/voting-target\.ts$/);
    attached.detach();
    const { stdout, stderr } = await ended;
    assert.match(stderr, new RegExp(`reruns fail\\n.* ${node} handles .*${name}`));
    assert.match(stdout, /^Debugged +the same history/);
  });
});
