/** The viewer and the tabs in a real browser: one selection for all parts, the moment that it shows, and the layout. */
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import type { RunRecord } from '../../../harness/store/reporter.ts';
import { MARGIN_LEFT, MARGIN_RIGHT } from '../../../reports/html/page/surface.ts';
import { frame, openPage, press, useBrowser } from '../../support/browser.ts';
import { seriousFindings } from '../../support/e2e/accessibility.ts';
import { openTab, textOf, useReportPages } from '../../support/report-pages.ts';
import { longRecord, sampleRecord } from '../../support/run-record.ts';

const MS = 1e6;
const LAPTOP = { width: 1366, height: 800 };
/** On the timeline of `outageRun`, below the rows of the problem, the kill, the audit and the outage. */
const ATTEMPTS_Y = 92;
const SELECTED = '#step-list [aria-selected=true]';
const place = { file: 'node.ts', line: 7, source: { firstLine: 7, lines: ['return this.cache;'] } };

/**
 * Process 0 writes, n2 is killed for 1 ms, and then the successor of process 1 reads an old value on n1. The log
 * has a line for each millisecond.
 */
function smallRun(problemFields = {}): RunRecord {
  const { plan, results } = sampleRecord({ valid: false, operations: 200 });
  const history = [
    [100, 0, 'invoke', 'write', 0.1 + 0.2],
    [110, 0, 'ok', 'write', 0.1 + 0.2],
    [200, 1, 'invoke', 'cas', [7, 8]],
    [210, 1, 'info', 'cas', [7, 8]],
    [500, 3, 'invoke', 'read', null],
    [502, 3, 'ok', 'read', 9],
    [900, 0, 'invoke', 'write', 5],
    [910, 0, 'fail', 'write', 5],
  ].map(([ms, process, type, f, value], index) => ({
    index,
    time: ms * MS,
    process,
    type,
    f,
    value,
    node: 'n1',
  }));
  const problem = {
    title: 'Stale',
    explanation: '',
    operations: [0, 4],
    culprit: 4,
    place,
    ...problemFields,
  };
  const kill = { family: 'kill', kind: 'one', description: 'n2 killed', nodes: ['n2'], confirmed: true };
  const zero = Date.parse(plan.started);
  const n1 = Array.from({ length: 1000 }, (_, ms) => ({
    time: zero + ms,
    level: 'info',
    event: `tick-${ms}`,
  }));
  return {
    plan: { ...plan, concurrency: 2, nodes: ['n1', 'n2'] },
    results: {
      ...results,
      checks: [{ ...results.checks[0], problems: [problem] }],
      faults: [
        { ...kill, evidence: 'gone', healed: true, healEvidence: 'back', start: 300 * MS, end: 301 * MS },
      ],
      leaders: [
        { node: 'n2', time: 0 },
        { node: 'n1', time: 400 * MS },
      ],
    },
    history,
    logs: { n1 },
  };
}

/** The audit begins at 800 ms. From then on n1 refuses the write in the history, and two repeats. */
function outageRun(): RunRecord {
  const [failedNs, endNs] = [910 * MS, 5000 * MS];
  const lanes = [{ name: 'n1', marks: [{ from: failedNs, to: endNs, label: 'no write', look: 'wrong' }] }];
  const record = smallRun({
    ...{ title: 'n1 did not recover', operations: [], culprit: undefined, window: [110 * MS, failedNs] },
    figures: [{ shape: 'lanes', title: 'Service', lanes }],
  });
  const outages = [{ node: 'n1', f: 'write', servedNs: 110 * MS, failedNs, error: 'locked' }];
  const value = {
    beganNs: 800 * MS,
    limitMs: 4000,
    outages,
    unread: [],
    attempts: 3,
    keyCount: 0,
    nodes: [],
  };
  const failed = [2000, 3000].map((ms) => ({
    ...{ fromNs: ms * MS, toNs: (ms + 50) * MS },
    ...{ type: 'info', f: 'write', node: 'n1', error: '<b>locked</b>' },
  }));
  return {
    ...record,
    history: [
      ...record.history,
      { index: 8, time: endNs, process: 'nemesis', type: 'info', f: 'audit', value },
    ],
    results: { ...record.results, repeats: { nodes: [{ node: 'n1', sent: 2, ok: 0 }], failed } },
  };
}

function tracedRun(): RunRecord {
  const link = { id: 0, from: 'n1', to: 'n2' };
  const trace = [
    { time: 0, what: 'life', node: 'n1', change: 'up' },
    { time: 0, what: 'life', node: 'n2', change: 'up' },
    { time: 0, what: 'state', node: 'n2', status: { role: 'leader', epoch: 3, commit: 12 } },
    { time: 500.5 * MS, what: 'send', ...link, message: { type: 'heartbeat' } },
    { time: 501.5 * MS, what: 'deliver', ...link },
    { time: 600 * MS, what: 'life', node: 'n2', change: 'pause' },
  ];
  return { ...smallRun(), trace };
}

/** The texts that the canvases write when they are drawn again. */
async function canvasTexts(page: Page): Promise<string[]> {
  await page.evaluate(`globalThis.written = [];
    CanvasRenderingContext2D.prototype.fillText = (text) => written.push(text); undefined`);
  await page.click('#theme');
  return page.evaluate('written');
}

/** Whether the element is on the screen, with nothing on top of it. */
function isInView(page: Page, selector: string): Promise<boolean> {
  return page.locator(selector).evaluate((element) => {
    const { x, y, height } = element.getBoundingClientRect();
    return element.contains(document.elementFromPoint(x + 10, y + height / 2));
  });
}

describe('viewer in a browser', () => {
  const browser = useBrowser();
  const open = useReportPages(browser);

  it('should show the requests of the selected operation, with their bodies as text', async () => {
    const text = '</script><img src=x onerror="document.title=1">';
    const exchange = { node: 'n1', start: 500 * MS, end: 501 * MS, method: 'GET', path: '/a', isSent: true };
    const exchanges = [
      { operation: 0, exchanges: [{ ...exchange, method: 'PUT', body: 'sent', error: 'timed out' }] },
      {
        operation: 4,
        exchanges: [
          { ...exchange, status: 307 },
          { ...exchange, node: 'n2', path: `/${text}`, status: 200, response: text },
        ],
      },
    ];
    const { page, finish } = await open({ ...smallRun(), exchanges });
    await openTab(page, 'viewer');
    assert.deepEqual(await page.locator('.exchanges summary').allInnerTexts(), [
      'n1 GET /a → 307 1.0 ms',
      `n2 GET /${text} → 200 1.0 ms`,
    ]);
    assert.ok((await textOf(page, '.exchanges details[open]')).includes(`Response body ${text}`));
    assert.equal(await page.locator('img').count(), 0);
    assert.deepEqual(await seriousFindings(page), []);
    await page.click('#step-list :text("write 0.3")');
    assert.match(await textOf(page, '.exchanges'), /n1 PUT \/a → no response: timed out .*Request body sent/);
    await finish();
  });

  it('should open at the culprit, with its logs, leader and code', async () => {
    const { page, finish } = await open(smallRun());
    await openTab(page, 'viewer');
    assert.equal(await textOf(page, SELECTED), '0.500 ✗ read → 9 process 3 · n1');
    assert.equal(await textOf(page, '#log-lines .during td:nth-child(4)'), 'tick-500 tick-501 tick-502');
    assert.ok(await isInView(page, '#log-lines .during >> nth=-1'));
    assert.match(await textOf(page, '.nodes'), /0\.502 s n1 no fault latest leader.* n2 no fault\s*$/);
    assert.match(await textOf(page, '#code:visible'), /node\.ts:7 .*return this\.cache/);
    assert.doesNotMatch(await textOf(page, '#viewer'), /client \d|0\.3000/);
    const inks = await page.evaluate(
      "document.getElementById('timeline-canvas').markedBoxes.map(({ ink }) => ink)",
    );
    assert.deepEqual(inks, ['ok', 'bad']);
    assert.equal(await page.locator('#step-list .culprit').count(), 1);
    assert.deepEqual(await seriousFindings(page), []);
    await finish();
  });

  it('should step through operations and faults by keys, and show each moment', async () => {
    const { page, finish } = await open(smallRun());
    await page.focus('#step-list');
    await press(page, 'ArrowUp');
    assert.equal(await textOf(page, '#details h2'), 'kill n2');
    assert.match(await textOf(page, '.nodes'), /n1 no fault n2 down latest leader/);
    assert.equal(await textOf(page, '#log-lines .during td:nth-child(4)'), 'tick-300 tick-301');
    assert.equal(await page.isVisible('#code'), false);
    assert.equal(await page.locator('#faults tr.selected').count(), 1);
    await press(page, 'End');
    assert.match(await textOf(page, SELECTED), /fail: write 5/);
    assert.equal(await page.locator('#faults tr.selected, #details .culprit').count(), 0);
    await finish();
  });

  it('should select from a figure, a table and the logs', async () => {
    const { page, finish } = await open(smallRun());
    await page.click('.first-screen .mark >> text=write');
    assert.match(await textOf(page, SELECTED), /^0\.100 write 0\.3 /);
    assert.ok(await isInView(page, SELECTED));
    await openTab(page, 'faults');
    await page.click('#faults button');
    assert.match(await textOf(page, SELECTED), /kill n2/);
    await page.goBack();
    await page.locator('#faults').waitFor();
    await openTab(page, 'problems');
    await page.click('.operations .culprit');
    assert.match(await textOf(page, '.first-screen .mark.selected'), /read → 9/);
    await page.click('#log-lines button >> text=0.499');
    assert.equal(await textOf(page, '#details h2'), 'n1 logged tick-499');
    await finish();
  });

  it('should make all operations of a cycle red when a member of its figure is selected', async () => {
    const record = smallRun();
    const [check] = record.results.checks;
    const lanes = [100, 900].map((ms) => ({
      name: `T${ms}`,
      marks: [{ from: ms * MS, to: (ms + 10) * MS, label: 'write', look: 'wrong' }],
    }));
    const members = lanes.map(({ name }) => ({ name, lines: [], arrow: 'ww', reason: '' }));
    const figures = [
      { shape: 'ring', title: 'Ring', members },
      { shape: 'lanes', title: 'Lanes', lanes },
    ];
    const problems = [...check.problems, { title: 'Cycle', explanation: '', operations: [0, 6], figures }];
    const { page, finish } = await open({
      ...record,
      results: { ...record.results, checks: [{ ...check, problems }] },
    });
    const redSteps = () => textOf(page, '#step-list .culprit small:first-child');
    assert.equal(await redSteps(), '0.500');
    await openTab(page, 'problems');
    await page.click('#problem-2');
    await page.click('.member >> text=T100');
    assert.equal(await redSteps(), '0.100 0.900');
    assert.match(await textOf(page, SELECTED), /^0\.100 /);
    await finish();
  });

  it('should open at the moment of a problem that has no operation', async () => {
    const { page, finish } = await open(
      smallRun({ operations: [], culprit: undefined, window: [700 * MS, 700 * MS] }),
    );
    assert.equal(await textOf(page, `${SELECTED}.culprit`), '0.700 ✗ Stale </>');
    assert.equal(await textOf(page, '#log-lines .during td:nth-child(4)'), 'tick-700');
    await finish();
  });

  it("should mark the audit's operations, and draw an outage with the attempts that pass the filters", async () => {
    const { page, finish } = await open(outageRun());
    await openTab(page, 'viewer');
    assert.match(await textOf(page, '#details'), /^✗ n1 did not recover 0\.910 s to 5\.000 s/);
    assert.match(
      await textOf(page, '#step-list'),
      /read → 9 process 3 · n1 0\.800 audit: .* fail: write 5 audit · n1 .* 2\.000 info: write audit · n1/,
    );
    assert.ok((await canvasTexts(page)).includes('✗ outage: n1 served no write'));
    await page.click('#zoom-all');
    const { width } = await page.locator('#timeline-canvas').boundingBox();
    const clickAttempts = async (ms: number): Promise<string> => {
      const x = MARGIN_LEFT + ((width - MARGIN_LEFT - MARGIN_RIGHT) * ms) / 5000;
      await page.click('#timeline-canvas', { position: { x, y: ATTEMPTS_Y } });
      return textOf(page, '#moment-facts');
    };
    assert.match(await clickAttempts(905), /^write 5 process 0 on n1 · sent by the audit .* entries 6 and 7/);
    assert.match(await clickAttempts(3025), /^write a repeat on n1 · sent by the audit .* <b>locked<\/b>/);
    await page.reload();
    await page.waitForSelector('html[data-ready]');
    assert.match(await textOf(page, SELECTED), /^3\.000 info: write/);
    await page.uncheck('#outcome-info');
    assert.match(await clickAttempts(3025), /^✗ outage: .* 1 operation of the history, and 2 repeats/);
    assert.doesNotMatch(await textOf(page, '#step-list'), /info: /);
    await finish();
  });

  it('should label arrows and narrow faults, and take the states of nodes from a trace', async () => {
    const { page, finish } = await open(tracedRun());
    const texts = await canvasTexts(page);
    for (const label of ['kill n2', 'heartbeat', '✗ read → 9']) assert.ok(texts.includes(label), label);
    assert.match(await textOf(page, '.nodes'), /n1 up n2 up leader, epoch 3 commit 12/);
    await page.press('#diagram-canvas', 'n');
    assert.equal(await textOf(page, '#details h2'), 'heartbeat n1 → n2');
    assert.equal(await textOf(page, '#log-lines .during td:nth-child(4)'), 'tick-501');
    await page.press('#step-list', 'ArrowDown');
    assert.match(await textOf(page, '.nodes'), /0\.910 s n1 up n2 paused/);
    await finish();
  });

  it('should keep a long run on two screens, with the navigation in view and few steps as elements', async () => {
    const { page, finish } = await open(longRecord(5000));
    await page.setViewportSize(LAPTOP);
    assert.ok((await page.locator('#step-list > *').count()) < 200);
    assert.equal(await page.locator('#step-list .marked').count(), 2);
    await page.press('#step-list', 'Home');
    assert.match(await textOf(page, '#step-list .gap'), /… [\d,]+ more/);
    assert.equal(await page.locator('#step-list .culprit').count(), 1);
    for (const link of await page.locator('#tabs a').all()) {
      await link.click();
      assert.equal(await page.locator('.tab:visible').count(), 1);
      assert.ok((await page.evaluate('document.documentElement.scrollHeight')) < 2000);
    }
    await page.setViewportSize({ width: 390, height: 400 });
    await openTab(page, 'viewer');
    for (const top of [0, 1e6]) {
      await page.evaluate(`scrollTo(0, ${top})`);
      await frame(page);
      assert.ok(await isInView(page, '#tabs'), `at ${top}`);
    }
    await finish();
  });

  it('should open the part that an address names, and show all parts without a script', async () => {
    const { page, finish } = await open(sampleRecord({ valid: false, operations: 500 }));
    assert.equal(await page.locator('.problem[open]').count(), 1);
    const [scripted, plain] = await Promise.all(
      [true, false].map((javaScriptEnabled) => openPage(browser(), { javaScriptEnabled })),
    );
    await scripted.goto(`${page.url()}#problem-2`);
    assert.equal(await scripted.locator('.problem[open]:visible').count(), 2);
    assert.equal(await scripted.isVisible('#claims'), false);
    await plain.goto(page.url());
    for (const id of ['problems', 'faults', 'charts', 'claims', 'plan', 'guide'])
      assert.ok(await plain.isVisible(`#${id}`), id);
    assert.equal(await plain.isVisible('#viewer'), false);
    await Promise.all([scripted.close(), plain.close(), finish()]);
  });

  it('should leave out the tabs that a small run has nothing for', async () => {
    const record = smallRun();
    const { page, finish } = await open({ ...record, results: { ...record.results, faults: [] }, logs: {} });
    assert.equal(await page.locator('#charts, #faults, #walk, #logs:visible').count(), 0);
    await finish();
  });
});
