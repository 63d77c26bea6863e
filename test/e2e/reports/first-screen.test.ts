/**
 * The reports of real runs in a real browser: a failing and a passing run of each kind of target, in both themes, on a
 * phone and on a desktop. Each failure must get the view that fits it.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import { writeRun, type WrittenRun } from '../../../harness/run/write-run.ts';
import { html } from '../../../harness/stock/html-report.ts';
import { groupProblems } from '../../../reports/story.ts';
import { terminalSummary } from '../../../reports/terminal/summary.ts';
import { seriousFindings } from '../../support/e2e/accessibility.ts';
import { frame, hiddenOperations, openPage, useBrowser } from '../../support/browser.ts';
import { scenarioOf, testbedOf } from '../../support/simulate.ts';

/** `view`: what the pictures of the failure must say. `from`: the first seed to try, which saves runs that pass. */
const KINDS = [
  {
    target: 'raft',
    variant: 'local-reads',
    nemesis: 'partition:leader',
    workload: 'register',
    view: /✗ read → .*value.*cut off/,
  },
  { target: 'multi-paxos', variant: 'gap-skip', nemesis: 'packets,partition', view: /slot \d+.*✗/i },
  { target: 'lease-lock', variant: 'volatile-table', nemesis: 'kill', view: /holds.*holds.* for [\d.]+ m?s/ },
  { target: 'redlock', variant: 'unfenced', nemesis: 'pause,partition', from: 2, view: /resource.*✗.*token/ },
  {
    target: 'two-phase-commit',
    variant: 'unlogged-commit',
    nemesis: 'power',
    from: 6,
    view: /coordinator.*without power/,
  },
  {
    target: 'two-phase-commit',
    variant: 'early-release',
    nemesis: 'partition',
    workload: 'list-append',
    view: /T\d+ before T\d+ \(.*T\d+ before T\d+ \(/,
  },
  { target: 'saga', variant: 'forward-compensation', nemesis: 'partition', from: 5, view: /✗.*compensated/ },
  {
    target: 'sharded-kv',
    variant: 'no-freeze',
    nemesis: 'partition',
    view: /sends the shard.*takes over.*lost.*stale.*duplicated/i,
  },
  { target: 'mapreduce', variant: 'both-commit', nemesis: 'pause', view: /✗.*attempt.*committed/ },
];
/** Uncommitted changes add a line to the first screen. The pages have it whatever the state of this checkout is. */
const checkout = { commit: 'c0ffee'.repeat(6), dirty: true };
const tallest = {
  ...html,
  render: (record) => html.render({ ...record, plan: { ...record.plan, checkout } }),
};
const SEEDS = 40;
const DESKTOP = { width: 1440, height: 900 };
const PHONE = { width: 390, height: 844 };

describe('first screen in a browser', () => {
  const browser = useBrowser();
  let store: string;
  before(() => (store = mkdtempSync(join(tmpdir(), 'splitbrain-screen-'))));
  after(() => store && rmSync(store, { recursive: true, force: true }));

  // All reports open in one tab, because a new one costs the browser a process.
  let tab: Page;
  const complaints: string[] = [];
  before(async () => {
    tab = await openPage(browser());
    tab.on('console', (message) => complaints.push(message.text()));
    tab.on('pageerror', (error) => complaints.push(error.message));
  });

  /** The first seed with which the variant is caught, or with which the correct target passes. */
  async function runOf({ from = 1, ...options }): Promise<WrittenRun> {
    const testbed = await testbedOf(options.target);
    const caughtBy = testbed.target.variants[options.variant]?.caughtBy;
    for (let seed = from; seed < from + SEEDS; seed++) {
      const scenario = scenarioOf(testbed, {
        timeLimitMs: 4000,
        intervalMs: 1000,
        rate: 100,
        ...options,
        seed,
      });
      const run = await writeRun(scenario, testbed, { store, reporters: [tallest] });
      const { valid, checks } = run.record.results;
      const isCaught = valid === false && checks.some((check) => check.checker === caughtBy && !check.valid);
      if (caughtBy === undefined ? valid === true : isCaught) return run;
    }
    assert.fail(`none of ${SEEDS} seeds gave such a run`);
  }

  /** Checks what every page must keep, and calls `inspect`, in each theme and at each width. */
  async function inEveryLook(
    { directory }: WrittenRun,
    inspect: (page: Page) => Promise<void>,
  ): Promise<void> {
    complaints.length = 0;
    await tab.setViewportSize(DESKTOP);
    await tab.emulateMedia({ colorScheme: 'light' });
    await tab.goto(pathToFileURL(join(directory, 'report.html')).href);
    await tab.waitForSelector('html[data-ready]');
    // A theme changes only colours, and a width only the layout. So two looks cover both of each.
    for (const [viewport, colorScheme] of [
      [DESKTOP, 'light'],
      [PHONE, 'dark'],
    ] as const) {
      await tab.setViewportSize(viewport);
      await tab.emulateMedia({ colorScheme });
      await tab.evaluate('scrollTo(0, 0)');
      await frame(tab);
      assert.deepEqual(await seriousFindings(tab), [], `${colorScheme} at ${viewport.width}`);
      assert.equal(await tab.evaluate('document.documentElement.scrollWidth'), viewport.width);
      await inspect(tab);
    }
    assert.deepEqual(complaints, []);
  }

  const textOf = async (page: Page, selector: string): Promise<string> =>
    (await page.locator(selector).allTextContents()).join(' ').replaceAll(/\s+/g, ' ');

  for (const { view, ...kind } of KINDS) {
    it(`should explain the failure of ${kind.target} ${kind.variant}`, async () => {
      const run = await runOf(kind);
      const summary = terminalSummary(run.record, { colour: false, width: 100 }).replaceAll(/\s+/g, ' ');
      await inEveryLook(run, async (page) => {
        assert.equal(await textOf(page, '#verdict .word'), 'FAIL');
        assert.match(await textOf(page, 'figure'), view);
        for (const part of ['h1', '#cause > p:first-of-type']) {
          const words = await textOf(page, part);
          assert.ok(words.length > 20 && summary.includes(words), `the terminal also says: ${words}`);
        }
        if (page.viewportSize()?.width === DESKTOP.width) {
          const { y, height } = await page.locator('.first-screen:has(figure)').boundingBox();
          assert.ok(y + height <= DESKTOP.height, `the first screen ends at ${y + height}`);
        }
        for (const [place, { problems }] of groupProblems(run.record.results).entries()) {
          const { operations = [] } = problems[0];
          if (operations.length === 0) continue;
          await page.click('#tabs [href="#problems"]');
          const card = page.locator('#problems .problem').nth(place);
          await card.evaluate((details) => (details.open = true));
          await card.locator('.actions [data-operations]').click();
          assert.deepEqual(await hiddenOperations(page, operations), [], problems[0].title);
        }
      });
    });
  }

  for (const [target, [kind]] of Map.groupBy(KINDS, (one) => one.target)) {
    it(`should show no failure for the correct ${target}`, async () => {
      await inEveryLook(await runOf({ ...kind, variant: undefined, from: 1 }), async (page) => {
        assert.equal(await textOf(page, '#verdict .word'), 'PASS');
        assert.equal(await page.locator('.first-screen figure, #cause, [download]').count(), 0);
      });
    });
  }

  it('should offer the repro without a script, and keep function, key and result on paper and phones', async () => {
    const { directory, record } = await runOf(KINDS[0]);
    await using page = await openPage(browser(), { viewport: DESKTOP, javaScriptEnabled: false });
    await page.goto(pathToFileURL(join(directory, 'report.html')).href);
    const [download] = await Promise.all([page.waitForEvent('download'), page.click('[download]')]);
    assert.equal(download.suggestedFilename(), 'repro.json');
    assert.equal(readFileSync(await download.path(), 'utf8'), record.repro.text);

    const columns = () => page.locator('.operations').first().locator('th:visible').allTextContents();
    assert.equal((await columns()).length, 7);
    await page.emulateMedia({ media: 'print' });
    assert.deepEqual(await columns(), ['Function', 'Key', 'Result']);
    await page.emulateMedia({ media: 'screen' });
    await page.setViewportSize(PHONE);
    assert.deepEqual(await columns(), ['Function', 'Key', 'Result']);
  });

  it('should notice a page that is hard to read', async () => {
    await using page = await openPage(browser());
    await page.setContent('<p style="color: #ddd">pale</p>');
    assert.match((await seriousFindings(page)).join('\n'), /^color-contrast/m);
  });
});
