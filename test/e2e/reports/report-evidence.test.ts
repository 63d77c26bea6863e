/** The live views of a failure in a real browser: marked operations, the linearization, charts, logs and printing. */
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import type { Problem } from '../../../harness/history/checker.ts';
import type { RunRecord } from '../../../harness/store/reporter.ts';
import { seriousFindings } from '../../support/e2e/accessibility.ts';
import { frame, hiddenOperations, press, useBrowser } from '../../support/browser.ts';
import { openTab, pictureOf, useReportPages } from '../../support/report-pages.ts';
import { longRecord } from '../../support/run-record.ts';
import { sampleTrace } from '../../support/sample-trace.ts';

const PHONE = { width: 390, height: 700 };
const SHOW = 'button[data-operations] >> nth=0';

function withProblems(record: RunRecord, ...problems: Problem[]): RunRecord {
  return { ...record, results: { ...record.results, checks: [{ ...record.results.checks[0], problems }] } };
}

/**
 * 300 clients. The problem names two calls of a nanosecond in a row at the very start, one in the last lane a minute
 * later, and one at the very end that never returned.
 */
function awkwardRun(): { record: RunRecord; named: number[] } {
  const entries = [
    [0, 0, 'invoke'],
    [1, 0, 'ok'],
    [2, 0, 'invoke'],
    [3, 0, 'fail'],
    [1e9, 7, 'invoke'],
    [50e9, 7, 'ok'],
    [60e9, 299, 'invoke'],
    [60e9, 299, 'ok'],
    [61e9, 150, 'invoke'],
  ];
  const history = entries.map(([time, process, type], index) => ({
    index,
    time,
    process,
    type,
    f: 'read',
    key: 'x',
    value: null,
  }));
  const named = [0, 3, 6, 8];
  const record = withProblems(longRecord(200), { title: 'Awkward', explanation: '', operations: named });
  return { record: { ...record, history, plan: { ...record.plan, concurrency: 300 } }, named };
}

/** Whether the whole label of the current step is on the screen, with nothing on top of it. */
function isStepReadable(page: Page): Promise<boolean> {
  return page.locator('.walk-bar.walk-current span').evaluate((label) => {
    const { left, right, top } = label.getBoundingClientRect();
    return [left + 1, right - 1].every((x) => document.elementFromPoint(x, top + 3) === label);
  });
}

describe('evidence on the report page', () => {
  const open = useReportPages(useBrowser());

  it('should show every named operation on a phone, whatever the filters hid', async () => {
    const { record, named } = awkwardRun();
    const { page, finish } = await open(record, 'dark');
    await page.setViewportSize(PHONE);
    await page.uncheck('#outcome-fail');
    await page.click('#timeline-options > summary');
    await page.fill('#filter-key', 'y');
    await page.click(SHOW);
    assert.deepEqual(await hiddenOperations(page, [...named, 4]), [4], 'only the other call is faded');
    assert.equal(await page.evaluate('document.activeElement.id'), 'step-list');
    assert.equal(await page.inputValue('#filter-key'), '');
    assert(await page.isChecked('#outcome-fail'));
    await page.fill('#filter-key', 'x');
    await page.click(SHOW);
    assert.equal(await page.inputValue('#filter-key'), 'x', 'a filter that hides none of them stays');
    await finish();
  });

  it('should notice operations that are out of the period, off the screen or not painted', async () => {
    const { record, named } = awkwardRun();
    const { page, finish } = await open(record);
    const ways = [
      () => page.press('#timeline-canvas', '+').then(() => press(page, 'ArrowLeft')),
      () => openTab(page, 'faults'),
      () => page.evaluate("document.getElementById('timeline-canvas').getContext('2d').reset()"),
    ];
    for (const hide of ways) {
      await page.click(SHOW);
      assert.deepEqual(await hiddenOperations(page, named), []);
      await hide();
      assert.deepEqual(await hiddenOperations(page, named), named);
    }
    await finish();
  });

  it('should walk from the impossible step through the order, by keys and buttons', async () => {
    const record = longRecord(500);
    const [problem] = record.results.checks[0].problems;
    const { order, states, stuck } = problem.linearization;
    const atOnce = { ...problem, kind: 'other', linearization: { order: [], states: ['<empty>'], stuck } };
    const { page, finish } = await open(withProblems(record, problem, atOnce));
    await page.setViewportSize(PHONE);
    const said = async () => (await page.innerText('#walk [role=status]')).replaceAll(/\s+/g, ' ');
    const isAt = async (step: number): Promise<void> => {
      assert.match(
        await said(),
        new RegExp(`^Step ${step} of .* before ${states[step - 1]} State after ${states[step]} `),
      );
      assert(await isStepReadable(page), `step ${step}`);
    };
    await page.click('button[data-walk="1"] >> nth=0');
    const impossible = await said();
    assert.match(impossible, new RegExp(`is impossible: read → nil .* Why it is impossible ${stuck[0].why}`));
    assert(await isStepReadable(page));
    for (const [key, step] of [
      ['ArrowLeft', order.length],
      ['PageUp', order.length - 10],
      ['Home', 1],
      ['ArrowLeft', 1],
      ['ArrowRight', 2],
    ]) {
      await press(page, key);
      await isAt(step);
    }
    await page.fill('#walk-number', '200');
    await page.click('#walk-next');
    await isAt(201);
    assert((await page.locator('.walk-point').count()) < 60, 'only the steps nearby are drawn');
    await page.click('#walk-last');
    assert.equal(await said(), impossible);
    await openTab(page, 'problems');
    await page.click('#problem-2');
    await page.click('button[data-walk="2"]');
    assert.match(await said(), /^Step 1 is impossible.* before <empty>/);
    await finish();
  });

  it('should move both charts together, and read them out', async () => {
    const { page, finish } = await open(longRecord(500));
    await openTab(page, 'charts');
    const pictures = () =>
      Promise.all(
        ['#latency-chart canvas', '#throughput-chart canvas'].map((canvas) => pictureOf(page, canvas)),
      );
    const drag = async (): Promise<void> => {
      await page.hover('#throughput-chart');
      assert.match(await page.innerText('#readout'), /\d+ ok\/s/);
      await page.mouse.down();
      await page.hover('#throughput-chart', { position: { x: 500, y: 50 } });
      await page.mouse.up();
    };
    for (const change of [() => page.press('#latency-chart', '+'), drag, () => page.click('#theme')]) {
      const before = await pictures();
      await change();
      await frame(page);
      assert((await pictures()).every((picture, place) => picture !== before[place]));
    }
    assert.match(await page.content(), /uPlot[^]*Leon Sorokin[^]*Permission is hereby granted/);
    await finish();
  });

  it('should stay accessible with messages and wild log lines, and print light and unfolded', async () => {
    const record = longRecord(200);
    const logs = {
      n1: ['x'.repeat(1e6), '\0\u0001\uFFFD'.repeat(1e4)].map((text) => ({
        ...record.logs.n1[0],
        event: text,
        text,
      })),
    };
    const { page, finish } = await open(
      { ...record, logs, trace: sampleTrace(50, record.results.durationNs) },
      'dark',
    );
    await page.setViewportSize(PHONE);
    const look = async () => [
      await page.isVisible('#charts table'),
      await page.evaluate('getComputedStyle(document.body).colorScheme'),
    ];
    await page.evaluate("dispatchEvent(new Event('beforeprint'))");
    assert.deepEqual(await look(), [true, 'light']);
    assert.deepEqual(await seriousFindings(page), []);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), PHONE.width);
    assert((await page.locator('#logs table').boundingBox()).width < PHONE.width);
    await page.evaluate("dispatchEvent(new Event('afterprint'))");
    assert.deepEqual(await look(), [false, 'dark']);
    await finish();
  });

  it('should open without a history, and offer no walk then', async () => {
    const { page, finish } = await open({ ...longRecord(200), history: [], logs: {} });
    assert.equal(await page.locator('#walk, [data-walk]:visible').count(), 0);
    await finish();
  });
});
