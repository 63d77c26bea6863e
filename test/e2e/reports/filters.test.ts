/** The filters on the pages of real runs and of a checked file: each part obeys them, or says that it does not. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import { pairCalls } from '../../../harness/history/operation.ts';
import { nodeOf } from '../../../harness/history/words.ts';
import { loadRun } from '../../../harness/store/load.ts';
import { renderHistoryPage } from '../../../reports/html/history-page.ts';
import { frame, useBrowser } from '../../support/browser.ts';
import { seriousFindings } from '../../support/e2e/accessibility.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { describeView, openReport, openTab, textOf, useReportPages } from '../../support/report-pages.ts';
import { sampleRecord } from '../../support/run-record.ts';
import { sampleTrace } from '../../support/sample-trace.ts';

const NOTE = '#timeline .filter-note';
const OPERATIONS = '#step-list :is(.step-ok, .step-fail, .step-info)';

const listMarked = (page: Page): Promise<{ key: number; outcome: string }[]> =>
  frame(page).then(() =>
    page.evaluate(`document.getElementById('timeline-canvas').markedBoxes
      .map(({ call }) => ({ key: call.invoke.key, outcome: call.outcome }))`),
  );

describe('the filters of a report', () => {
  const browser = useBrowser();
  const open = useReportPages(browser);
  const store = temporaryDirectory();
  after(() => store.remove());

  async function run(name: string, command: string) {
    const out = join(store.path, name);
    await splitbrain(['test', ...command.split(' '), '--runtime', 'sim', '--rate', '50', '--out', out]);
    const directory = join(out, 'latest');
    const openFile = async (file = 'report.html') => {
      const opened = await openReport(browser(), pathToFileURL(join(directory, file)).href);
      await opened.page.click('#timeline-options > summary');
      return opened;
    };
    return { calls: pairCalls((await loadRun(directory)).history), openFile };
  }

  describe('of a passing run', () => {
    let [calls, openFile] = [];
    before(async () => ({ calls, openFile } = await run('passing', 'raft --seed 2 --time-limit 10s')));

    it('should show the same key, outcomes, step and zoom in a new tab and after a reload', async () => {
      const { page, finish } = await openFile();
      await page.fill('#filter-key', '2');
      await page.uncheck('#outcome-ok');
      await page.click(`${OPERATIONS} >> nth=1`);
      await page.click('#zoom-in');
      const view = await describeView(page);
      assert.match(page.url(), /#viewer\?key=2&hide=ok&select=operation-\d+&zoom=[\d.]+$/);
      const other = await openReport(browser(), page.url());
      assert.deepEqual(await describeView(other.page), view);
      await page.reload();
      assert.deepEqual(await describeView(page), view);
      await Promise.all([other.finish(), finish()]);
    });

    it("should show one node's operations and log lines", async () => {
      const { page, finish } = await openFile();
      await page.getByLabel('Node all').selectOption('n2');
      const count = calls.filter((call) => nodeOf(call) === 'n2').length;
      assert.match(
        await textOf(page, NOTE),
        new RegExp(`^Filters: node n2. ${count} of ${calls.length} operations`),
      );
      const distinct = async (selector) => [...new Set((await textOf(page, selector)).match(/n\d/g))];
      assert.deepEqual(await distinct(`${OPERATIONS} small`), ['n2']);
      assert.deepEqual(await distinct('#log-lines td:nth-child(2)'), ['n2']);
      await page.selectOption('#log-node', 'n3');
      assert.deepEqual(await distinct('#log-lines td:nth-child(2)'), ['n3']);
      await finish();
    });

    it('should agree with its boxes after leaving and going back, also in the table of latencies', async () => {
      const { page, finish } = await openFile();
      const readSuccesses = async (): Promise<string> => {
        await openTab(page, 'charts');
        await page.click('#chart-table > summary');
        await frame(page);
        const rates = await textOf(page, '#chart-table td:nth-child(2)');
        await page.click('#chart-table > summary');
        await openTab(page, 'viewer');
        return rates;
      };
      const all = await readSuccesses();
      assert.match(all, /[1-9]/);
      await page.uncheck('#outcome-ok');
      const view = await describeView(page);
      await page.goto('about:blank');
      await page.goBack();
      assert.deepEqual(await describeView(page), view);
      assert.equal(await page.isChecked('#outcome-ok'), false);
      assert.doesNotMatch(await readSuccesses(), /[1-9]/);
      await page.check('#outcome-ok');
      assert.equal(await readSuccesses(), all);
      await finish();
    });

    it('should ignore spaces around a key, show a folded filter, and say when nothing matches', async () => {
      const { page, finish } = await openFile();
      assert.equal(await page.locator('.filter-note:visible').count(), 0);
      await page.fill('#filter-key', '1 ');
      await page.click('#timeline-options > summary');
      const count = calls.filter(({ invoke }) => invoke.key === 1).length;
      assert.match(await textOf(page, `${NOTE}:visible`), new RegExp(`^Filters: key 1. ${count} of `));
      await page.click('#timeline-options > summary');
      await page.fill('#filter-key', 'absent');
      assert.match(await textOf(page, NOTE), /^Filters: key absent. No operation matches./);
      assert.deepEqual(await seriousFindings(page), []);
      for (const link of await page.locator('#tabs a:not([href="#viewer"])').all()) {
        await link.click();
        const says =
          (await link.innerText()) === 'Latency' ? /No operation matches/ : /do not apply to this tab/;
        assert.match(await textOf(page, '.filter-note:visible'), says);
      }
      await page.click('.current :text("Clear filters")');
      assert.equal(await textOf(page, '.filter-note:not(:empty)'), '');
      assert.equal(await page.inputValue('#filter-key'), '');
      await finish();
    });
  });

  it('should hide the marked operations of original.html like all others', async () => {
    const command =
      'raft --variant local-reads --nemesis partition:leader --time-limit 10s --seed 3 --shrink 60s';
    const { page, finish } = await (await run('failing', command)).openFile('original.html');
    const marked = await listMarked(page);
    const [{ key }] = marked;
    await page.fill('#filter-key', String(key));
    assert.deepEqual(await listMarked(page), marked);
    await page.uncheck('#outcome-ok');
    assert.deepEqual(
      await listMarked(page),
      marked.filter(({ outcome }) => outcome !== 'ok'),
    );
    await page.check('#outcome-ok');
    await page.fill('#filter-key', String(key + 1));
    assert.deepEqual(await listMarked(page), []);
    assert.equal(await page.locator('#step-list .marked').count(), 0);
    assert.match(await textOf(page, '#details'), /hidden by the filters/);
    await page.click('#show-failure');
    assert.deepEqual(await listMarked(page), marked);
    assert.doesNotMatch(await textOf(page, '#details'), /hidden by the filters/);
    await finish();
  });

  it('should show the transactions on the list that is typed as the key', async () => {
    const { calls, openFile } = await run(
      'lists',
      'two-phase-commit --workload list-append --time-limit 5s --seed 1',
    );
    const { page, finish } = await openFile();
    await page.fill('#filter-key', '1');
    const count = calls.filter(({ invoke }) => invoke.value?.some(([, list]) => list === 1)).length;
    assert.match(await textOf(page, NOTE), new RegExp(`key 1. ${count} of `));
    await page.click(`${OPERATIONS} >> nth=0`);
    assert.match(
      await textOf(page, '#moment-facts'),
      /^txn \[\["r",0,.* Keys 0, 1, 2, 3, 4 Group of keys 0 /,
    );
    assert.ok((await page.locator('#filter-keys option').allTextContents()).includes('9'));
    await finish();
  });

  it('should say which filters the messages have, and when no message or log line matches', async () => {
    const record = sampleRecord({ valid: true, operations: 200 });
    const { page, finish } = await open({ ...record, trace: sampleTrace(500, record.results.durationNs) });
    await page.goto(`${page.url()}#viewer?node=n2&messages-hide=timer`);
    assert.match(
      await textOf(page, '#diagram-note'),
      /^Filters: node n2, without timers. \d+ of \d+ events match/,
    );
    assert.match(await textOf(page, '#log-count'), /^\d+ of [\d,]+ lines/);
    await page.goto(`${page.url()}&messages-text=absent&log-text=absent`);
    assert.match(await textOf(page, '#diagram-note'), /text absent, without timers. No event matches/);
    assert.match(await textOf(page, '#log-count'), /^No line matches/);
    await finish();
  });

  it('should offer the nodes that a checked file names, if it names any', async () => {
    const { history } = sampleRecord({ valid: true, operations: 200 });
    const verdict = { valid: true, summary: 'Fine.', problems: [] };
    const path = join(store.path, 'checked.html');
    for (const [entries, note] of [
      [history, /^Filters: node n2, key 1. \d+ of/],
      [history.map(({ node: _, ...entry }) => entry), /^Filters: key 1. \d+ of/],
    ]) {
      writeFileSync(
        path,
        renderHistoryPage({ path, adjective: 'fine', verdict, history: entries, isTimed: true }),
      );
      const { page, finish } = await openReport(browser(), `${pathToFileURL(path)}#viewer?node=n2&key=1`);
      assert.match(await textOf(page, NOTE), note);
      assert.equal(await page.locator('#filter-node').count(), entries === history ? 1 : 0);
      await finish();
    }
  });
});
