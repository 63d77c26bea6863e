/** The address of a report from disk holds its view: in a new tab, after a reload, and with Back and Forward. */
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { frame, press, useBrowser } from '../../support/browser.ts';
import { describeView, openReport, openTab, textOf, useReportPages } from '../../support/report-pages.ts';
import { longRecord, sampleRecord } from '../../support/run-record.ts';
import { sampleTrace } from '../../support/sample-trace.ts';
import { until } from '../../support/until.ts';

function tracedRun() {
  const record = sampleRecord({ valid: false, operations: 1000 });
  return { ...record, trace: sampleTrace(2000, record.results.durationNs) };
}

const fragmentOf = (page: Page): Promise<string> => page.evaluate('location.hash');

describe('the address of a report', () => {
  const browser = useBrowser();
  const open = useReportPages(browser);

  /** Makes each change in turn. Each must change the view, and a new tab must show the same. */
  async function assertShared(page: Page, changes: Record<string, () => Promise<unknown>>): Promise<void> {
    let before = await describeView(page);
    for (const [name, change] of Object.entries(changes)) {
      await change();
      const view = await describeView(page);
      assert.notDeepEqual(view, before, name);
      const other = await openReport(browser(), await page.evaluate('location.href'));
      assert.deepEqual(await describeView(other.page), view, name);
      await other.finish();
      before = view;
    }
  }

  it('should hold each kind of selection, and the marked problem', async () => {
    const { page, finish } = await open(tracedRun());
    await assertShared(page, {
      operation: () => page.press('#step-list', 'PageUp'),
      fault: () => openTab(page, 'faults').then(() => page.click('#faults button >> nth=1')),
      message: () => page.press('#diagram-canvas', 'n'),
      'log line': () => page.click('#log-lines button >> nth=3'),
      moment: () => page.click('#timeline-canvas', { position: { x: 300, y: 5 } }),
      nothing: () => page.press('#timeline-canvas', 'Escape'),
      problem: async () => {
        await openTab(page, 'problems');
        await page.click('#problem-2');
        await page.click('.problem:has(#problem-2) button[data-operations]');
      },
    });
    await finish();
  });

  it('should hold the logs and the messages, with their filters', async () => {
    const { page, finish } = await open(tracedRun());
    await page.click('#diagram-options > summary');
    await assertShared(page, {
      'log level': () => page.selectOption('#log-level', 'debug'),
      'log page': () => page.click('#log-earlier'),
      'log node and text': () =>
        page.selectOption('#log-node', 'n2').then(() => page.fill('#log-text', 'a&b=#?')),
      'message filters': () => page.selectOption('#trace-node', 'n2').then(() => page.uncheck('#kind-timer')),
      'message zoom': () => page.click('#diagram-out'),
    });
    await finish();
  });

  it('should hold the zoom of the charts, and the step of the linearization', async () => {
    const { page, finish } = await open(longRecord(500));
    await assertShared(page, {
      tab: () => openTab(page, 'charts'),
      zoom: () => page.press('#latency-chart', '+'),
      step: () => openTab(page, 'walk').then(() => page.press('#walk-picture', 'PageUp')),
    });
    await finish();
  });

  it('should undo a tab, a filter or a whole word with Back, and redo it with Forward', async () => {
    const { page, finish } = await open(sampleRecord({ valid: false, operations: 1000 }));
    await page.click('#timeline-options > summary');
    const views = [await describeView(page)];
    for (const change of [
      () => page.uncheck('#outcome-ok').then(() => page.click('#zoom-all')),
      () => page.uncheck('#outcome-fail'),
      () => page.locator('#filter-key').pressSequentially('123'),
      () => openTab(page, 'charts'),
      () => page.click('#charts :text("Clear filters")'),
    ]) {
      await change();
      views.push(await describeView(page));
    }
    for (const view of views.toReversed().slice(1)) {
      await page.goBack();
      assert.deepEqual(await describeView(page), view);
    }
    assert.equal(await fragmentOf(page), '');
    for (const view of views.slice(1)) {
      await page.goForward();
      assert.deepEqual(await describeView(page), view);
    }
    await finish();
  });

  it('should have the last zoom after more changes than a browser allows', async () => {
    const { page, finish } = await open(sampleRecord({ valid: true, operations: 200 }));
    await page.locator('#timeline-canvas').evaluate(async (canvas) => {
      for (let count = 0; count < 500; count++) {
        canvas.dispatchEvent(new KeyboardEvent('keydown', { key: count % 2 === 0 ? '+' : '0' }));
        await Promise.resolve();
      }
    });
    await page.focus('#timeline-canvas');
    await press(page, 'n');
    await until(async () => /select=operation-\d+&zoom=0\.\./.test(await fragmentOf(page)));
    await finish();
  });

  it('should follow plain anchors, and keep the filters when a link is clicked', async () => {
    const { page, finish } = await open(sampleRecord({ valid: false, operations: 1000 }));
    const [fresh, file] = [await describeView(page), page.url()];
    await page.goto(`${file}#claims`);
    assert.equal(await textOf(page, '#tabs [aria-current]'), 'Checks and claims');
    await page.goto(`${file}#viewer`);
    assert.deepEqual(await describeView(page), fresh);
    await page.uncheck('#outcome-info');
    await page.click('.first-screen a[href="#problems"]');
    await frame(page);
    assert.equal(await fragmentOf(page), '#problems?hide=info');
    await finish();
  });

  it('should ignore what is damaged, and show the text of an address only as text', async () => {
    const { page, finish } = await open({ ...longRecord(200), trace: sampleTrace(200, 2e8) });
    const [fresh, file] = [await describeView(page), page.url()];
    const names =
      'process node function hide marked select zoom messages-zoom charts-zoom log-node log-level';
    const fields = [...names.split(' '), 'messages-node', 'messages-type', 'messages-hide', 'walk'];
    const values = ['__proto__', '%E0%A4%A', '1e999..2e999', '9..1', '900..901', 'NaN', '-1', '99999999', ''];
    const selections = [
      'operation-1e9',
      'fault-99',
      'fault-length',
      'event--1',
      'log-0.5',
      'moment-1e99',
      'step-7',
    ];
    for (const fragment of [
      ...values.map((value) => `viewer?${fields.map((name) => `${name}=${value}`).join('&')}`),
      ...selections.map((name) => `viewer?select=${name}`),
      '%?%&&==?log-line=99999999&walk-step=x',
      'payload',
    ]) {
      await page.goto(`${file}#${fragment}`);
      assert.deepEqual(await describeView(page), fresh, fragment);
    }
    const text = '<img src=x onerror=alert(1)>';
    await page.goto(`${file}#viewer?key=${encodeURIComponent(text)}`);
    await page.reload();
    await page.waitForSelector('html[data-ready]');
    assert.ok(
      (await textOf(page, '#timeline .filter-note')).startsWith(`Filters: key ${text}. No operation`),
    );
    assert.equal(await page.locator('img').count(), 0);
    await finish();
  });
});
