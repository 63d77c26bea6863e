/**
 * report.html in a real browser, from disk. It opens without a network, and keys and buttons do what the page says. On
 * a machine without Chromium, the tests are skipped with a reason, or fail if SPLITBRAIN_REQUIRE_BROWSER=1.
 */
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import type { RunRecord } from '../../../harness/store/reporter.ts';
import type { TraceEntry } from '../../../harness/store/results.ts';
import { junit } from '../../../reports/junit.ts';
import { frame, openPage, press, useBrowser } from '../../support/browser.ts';
import { decisionEntries } from '../../support/decisions.ts';
import { jobEvents, oneTask, SECOND_COMMIT } from '../../support/targets/job-events.ts';
import { openTab, pictureOf, useReportPages } from '../../support/report-pages.ts';
import { sampleRecord } from '../../support/run-record.ts';
import { sampleTrace } from '../../support/sample-trace.ts';

describe('report page in a browser', () => {
  const browser = useBrowser();
  const open = useReportPages(browser);

  it('should show both commits of a task within the width of a phone', async () => {
    const logs = { n1: jobEvents('a', oneTask(...SECOND_COMMIT)) };
    const { page, finish } = await open({ ...sampleRecord({ valid: true, operations: 100 }), logs });
    await page.setViewportSize({ width: 390, height: 800 });
    await openTab(page, 'jobs');
    const bars = await page.locator('#jobs .lanes .twice rect').all();
    assert.equal(bars.length, 2);
    for (const bar of bars) {
      const box = await bar.boundingBox();
      assert.ok(box !== null && box.width > 10 && box.x + box.width < 390);
    }
    await finish();
  });

  it('should open from disk and show the verdict, without a network and without errors', async () => {
    const record = sampleRecord({ valid: false });
    const { page, finish } = await open(record);
    const verdict = page.locator('#verdict');
    assert(await verdict.isVisible());
    assert.match(await verdict.innerText(), /FAIL/);
    assert.match(await verdict.locator('h1').innerText(), /Stale read of key/);
    assert(await differsFromBlank(page, '#timeline-canvas'));
    await openTab(page, 'charts');
    assert(await differsFromBlank(page, '#latency-chart canvas'));
    assert(await differsFromBlank(page, '#throughput-chart canvas'));
    await finish();
  });

  it('should zoom, move and select operations by keys', async () => {
    const { page, finish } = await open(sampleRecord({ valid: true }));
    await page.focus('#timeline-canvas');
    const whole = await pictureOf(page);
    await press(page, '+');
    const zoomed = await pictureOf(page);
    assert.notEqual(zoomed, whole);
    await press(page, 'ArrowRight');
    assert.notEqual(await pictureOf(page), zoomed);
    await press(page, '0');
    assert.equal(await pictureOf(page), whole, '0 shows the whole run again');
    assert.match(await page.innerText('#details'), /Select a step/);
    await press(page, 'n');
    const first = await page.innerText('#details');
    assert.match(first, /process \d.* · (ok|fail|info): /);
    await press(page, 'n');
    assert.notEqual(await page.innerText('#details'), first);
    await press(page, 'Escape');
    assert.match(await page.innerText('#details'), /Select a step/);
    await finish();
  });

  it('should filter the timeline and the logs', async () => {
    const { page, finish } = await open(sampleRecord({ valid: true }));
    const all = await pictureOf(page);
    await page.click('#timeline-options > summary');
    await page.selectOption('#filter-f', { label: 'write' });
    await frame(page);
    assert.notEqual(await pictureOf(page), all);
    const lines = await page.innerText('#log-count');
    await page.fill('#log-text', 'election-started');
    assert.notEqual(await page.innerText('#log-count'), lines);
    const events = await page.locator('#log-lines tr td:nth-child(4)').allInnerTexts();
    assert(events.length > 0 && events.every((event) => event === 'election-started'));
    await finish();
  });

  it("should use the system's dark theme, and the light one after the toggle", async () => {
    const { page, finish } = await open(sampleRecord({ valid: true }), 'dark');
    const background = (): Promise<unknown> =>
      page.evaluate('getComputedStyle(document.body).backgroundColor');
    const dark = await background();
    await page.click('#theme');
    const light = await background();
    assert.notEqual(light, dark);
    await page.click('#theme');
    assert.equal(await background(), dark);
    await finish();
  });

  it('should draw how commands were decided, in both themes, with every bar reachable by keys', async () => {
    const record = sampleRecord({ valid: true, operations: 200 });
    const told = {
      ...record,
      logs: { ...record.logs, n1: decisionEntries(Date.parse(record.plan.started)) },
    };
    const fills: unknown[] = [];
    for (const colours of ['light', 'dark'] as const) {
      const { page, finish } = await open(told, colours);
      await openTab(page, 'decisions');
      const bar = page.locator('#decisions .bar').first();
      const words = bar.locator('.more');
      assert.equal(await words.isVisible(), false);
      await page.focus('#decisions .scroll');
      await page.keyboard.press('Tab');
      assert.equal(await words.isVisible(), true);
      assert.match((await words.textContent()) ?? '', /80 commands took 2 message delays \(80%\)/);
      fills.push(
        await page.evaluate("getComputedStyle(document.querySelector('#decisions .bar rect')).fill"),
      );
      await page.click('#decisions summary');
      assert.equal(await page.locator('#decisions tbody tr').count(), 4);
      await page.setViewportSize({ width: 400, height: 800 });
      assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 400);
      await finish();
    }
    assert.equal(new Set(fills).size, 2);
    const { page, finish } = await open(record);
    assert.equal(await page.locator('#decisions').count(), 0, 'nothing where no node tells it');
    await finish();
  });

  it('should draw 100,000 operations', async () => {
    const { page, finish } = await open(sampleRecord({ valid: false, operations: 100_000 }));
    assert(await differsFromBlank(page, '#timeline-canvas'));
    await finish();
  });

  it('should show the messages of a traced run around its first problem, by keys', async () => {
    const { page, finish } = await open(traced(5000));
    const details = (): Promise<string> => page.innerText('#details');
    assert(await differsFromBlank(page, '#diagram-canvas'));
    const shown = Number.parseInt((await page.innerText('#diagram-count')).replaceAll(',', ''));
    assert(shown > 0 && shown < 100, `${shown} of 5000 on show`);
    await page.focus('#diagram-canvas');
    const first = await pictureOf(page, '#diagram-canvas');
    await press(page, 'n');
    const chosen = await details();
    assert.match(chosen, /at 1\d\.\d{6} s/);
    await press(page, 'n');
    assert.notEqual(await details(), chosen);
    await press(page, 'ArrowDown');
    assert.match(await details(), /n4/, 'the leader n3 is above n4');
    await press(page, 'Escape');
    assert.match(await details(), /Select a step/);
    await press(page, '0');
    assert.match(await page.innerText('#diagram-count'), /events in view; zoom in/);
    await page.click('#show-failure');
    await frame(page);
    assert.equal(await pictureOf(page, '#diagram-canvas'), first);
    await finish();
  });

  it('should filter messages, list them as text, and show the selected one in full', async () => {
    const { page, finish } = await open(traced(5000), 'dark');
    for (let times = 0; times < 4; times++) await page.click('#diagram-out');
    await page.click('#diagram-options > summary');
    await page.click('#trace-list > summary');
    await page.waitForSelector('#trace-lines tr');
    const rows = (): Promise<string[]> => page.locator('#trace-lines tr td:nth-child(2)').allInnerTexts();
    assert(new Set(await rows()).size > 5);
    await page.selectOption('#trace-type', { label: 'append-reply' });
    await frame(page);
    const messages = await rows();
    assert(messages.length > 0 && messages.every((row) => row.startsWith('append-reply n3 → ')), messages[0]);
    await page.selectOption('#trace-node', { label: 'n2' });
    await frame(page);
    assert((await rows()).every((row) => row === 'append-reply n3 → n2'));
    await page.uncheck('#kind-message');
    await frame(page);
    assert.deepEqual(await rows(), []);
    await page.check('#kind-message');
    await frame(page);
    await page.click('#trace-lines button >> nth=0');
    assert.match(await page.innerText('#moment-more pre'), /"type": "append-reply",\n\s+"term": 4/);
    await finish();
  });

  it('should move the messages to a problem, and the timeline to the messages', async () => {
    const { page, finish } = await open(traced(5000));
    await page.focus('#diagram-canvas');
    await press(page, '0');
    const whole = await page.innerText('#diagram-count');
    await page.click('button[data-operations] >> nth=0');
    await frame(page);
    assert.notEqual(await page.innerText('#diagram-count'), whole);
    const before = await pictureOf(page);
    await page.click('#diagram-options > summary');
    await page.click('#diagram-lead');
    await frame(page);
    assert.notEqual(await pictureOf(page), before);
    await finish();
  });

  it('should draw a trace of 100,000 entries', async () => {
    const { page, finish } = await open(traced(100_000));
    assert(await differsFromBlank(page, '#diagram-canvas'));
    await finish();
  });

  it('should survive values that could break the page', async () => {
    const evil = '</script><script>document.title = "broken"</script>';
    const record = sampleRecord({ valid: true, operations: 200 });
    const history = record.history.map((entry) => ({ ...entry, value: evil, key: evil }));
    const message = { type: evil, [evil]: evil };
    const trace: TraceEntry[] = [{ time: 5, what: 'send', id: 0, from: 'n1', to: 'n2', message }];
    const { page, finish } = await open({ ...record, history, trace });
    assert.match(await page.title(), /^PASS/);
    for (const canvas of ['#timeline-canvas', '#diagram-canvas']) {
      await page.focus(canvas);
      await press(page, 'n');
      assert((await page.innerText('#moment-facts')).includes(evil), canvas);
    }
    await finish();
  });

  it('should write a junit.xml that a browser accepts as well-formed', async () => {
    const record = sampleRecord({ valid: false });
    const results = { ...record.results, summary: '<&"\u0001\ud800]]>' };
    const text = await junit.render({ ...record, results });
    const page = await openPage(browser());
    const errorsIn = (xml: string): Promise<unknown> => {
      const document = `new DOMParser().parseFromString(${JSON.stringify(xml)}, 'application/xml')`;
      return page.evaluate(`${document}.querySelectorAll('parsererror').length`);
    };
    assert.equal(await errorsIn(text), 0);
    assert.equal(await errorsIn(text.replace('</testsuites>', '')), 1);
    await page.close();
  });
});

/** A failed run with a trace of this many entries. */
function traced(entries: number): RunRecord {
  const record = sampleRecord({ valid: false });
  return { ...record, trace: sampleTrace(entries, record.results.durationNs) };
}

async function differsFromBlank(page: Page, canvas: string): Promise<boolean> {
  const blank = await page.evaluate(`(() => {
    const { width, height } = document.querySelector('${canvas}');
    const empty = Object.assign(document.createElement('canvas'), { width, height });
    return empty.toDataURL();
  })()`);
  return (await pictureOf(page, canvas)) !== blank;
}
