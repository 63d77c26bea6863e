/** The suites that lie beside the corpus, in cases/pages: their pages from disk and from `serve`, in a browser. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import { corpusDirectory } from '../../corpus/corpus.ts';
import { openPage, useBrowser } from '../../support/browser.ts';
import { seriousFindings } from '../../support/e2e/accessibility.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { skip } from '../../support/skip.ts';
import { countJournals } from '../../support/suites/count.ts';
import { assertOutputs, readSuiteFiles } from '../../support/suites/outputs.ts';
import { serve } from '../../support/suites/serve.ts';

const CASES = join(corpusDirectory(), '../cases/pages');

describe('the pages of the suites in cases/pages', () => {
  const browser = useBrowser();
  const copy = temporaryDirectory();
  let page: Page;

  before(async function () {
    if (!existsSync(CASES)) skip(this, 'cases/pages is missing; see SPLITBRAIN_CORPUS in CONTRIBUTING.md');
    cpSync(CASES, copy.path, { recursive: true });
    page = await openPage(browser());
  });
  after(copy.remove);

  const run = (line: string) => splitbrain(line.split(' '), { cwd: copy.path });
  const listRows = () => page.locator('#run-rows tr').allInnerTexts();

  /** Runs the suite, and calls `check` with its page from disk, the page of `serve`, and its page in `serve`. */
  async function checkPages(name: string, check: (gate, terminal: string) => Promise<void>): Promise<void> {
    const file = join(copy.path, `${name}.config.mts`);
    // A busy machine must make all runs, and a known failure needs a date.
    const config = readFileSync(file, 'utf8')
      .replace(/budget: '\d\ds',/, '')
      .replace('reason:', "expires: '2999-01-01', $&");
    writeFileSync(file, config);
    const { stdout } = await run(`suite ${name}.config.mts --seed 1 --jobs 1 --out ${name}`);
    const store = join(copy.path, name);
    const files = readSuiteFiles(store);
    assertOutputs({ terminal: stdout, ...files }, countJournals(store));
    await using server = await serve(store);
    const openSuite = async (): Promise<void> => {
      await page.goto(server.origin);
      await page.getByRole('link', { name: `Suite ${name}.config.mts` }).click();
      await page.waitForURL(/\/suite\//);
    };
    for (const open of [
      () => page.goto(pathToFileURL(join(store, 'index.html')).href),
      () => page.goto(server.origin),
      openSuite,
    ]) {
      await open();
      assert.equal(await page.textContent('.verdict .word'), /^\w+/.exec(stdout)[0]);
      assert.deepEqual(await seriousFindings(page), []);
      await check(JSON.parse(files.json), stdout.replaceAll(/\s+/g, ' '));
    }
    await page.goto('about:blank');
  }

  it('should count the 40 runs of a search that keeps going, and its faults as the terminal does', () =>
    checkPages('kg', async (_gate, terminal) => {
      assert.equal(await page.textContent('#runs-shown'), 'Showing 40 of 40 runs.');
      for (const size of await page.locator('dt:text-is("Smallest repro") + dd').allInnerTexts())
        assert.ok(terminal.includes(size.replace('repro.json: ', '')), size);
      assert.match(terminal, /0 faults plus late messages/);
      const rows = await listRows();
      for (const { seed, sentence = 'passed' } of countJournals(join(copy.path, 'kg')).runs)
        assert.ok(rows.find((row) => row.includes(`seed ${seed}`)).includes(sentence), seed);
    }));

  it('should reach each failing run, and list the runs that a link has counted', () =>
    checkPages('mix', async ({ findings }) => {
      const home = page.url();
      assert.equal(await page.locator('.failure').count(), findings.length);
      for (const [place, { runs, name, failure, report }] of findings.entries()) {
        await page.goto(home);
        await page.locator('dt:text-is("Seen in") + dd a').nth(place).dispatchEvent('click');
        await page.waitForURL(/failure=/);
        assert.match(await page.textContent('#runs-shown'), new RegExp(`^Showing ${runs} of ${runs} run`));
        assert.equal(await page.inputValue('[name=failure]'), name ?? failure);
        assert.equal(
          (await page.locator('#run-rows a[href$="report.html"]').count()) > 0,
          report !== undefined,
        );
      }
      await page.goto(home);
      const column = await page.locator('th[data-family=kill]').evaluate((head) => head.cellIndex);
      await page.locator('#matrix tr:has(th:text-is("twobugs")) > *').nth(column).locator('a').click();
      await page.waitForURL(/family=kill/);
      assert.equal((await listRows()).filter((row) => row.includes('PASS')).length, 1);
      await page
        .locator('#run-rows tr', { hasText: /FAIL.*not stored/s })
        .first()
        .getByRole('link')
        .click();
      await page.waitForURL(/seed=\d+/);
      const [row, ...others] = await listRows();
      assert.deepEqual(others, []);
      assert.ok(row.includes(`seed ${new URL(page.url()).searchParams.get('seed')}`));
      const command = (await page.textContent('#run-rows code')).replace('npx splitbrain ', '');
      if (home.startsWith('file:')) assert.equal((await run(`${command} --no-shrink --out again`)).code, 1);
    }));

  it('should pass with known and expected failures, and mark them', () =>
    checkPages('green', async ({ valid }) => {
      assert.equal(valid, true);
      const badges = await page.locator('#run-rows .badge').allInnerTexts();
      assert.deepEqual(new Set(badges), new Set(['PASS', 'KNOWN', 'EXPECTED']));
      assert.equal(await page.locator('#matrix td .is-fail').count(), 0);
    }));

  it('should not pass with entries that prove nothing', () =>
    checkPages('odd', async ({ valid, headline }) => {
      assert.notEqual(valid, true);
      assert.equal(await page.textContent('h1'), headline);
    }));

  it('should lead from serve to the findings of a search, and on to a report', async () => {
    await run(
      'explore ./nosync.mts --keep-going --seeds 1..10 --time-limit 3s --no-shrink --jobs 1 --out search',
    );
    await using server = await serve(join(copy.path, 'search'));
    await page.goto(server.origin);
    await page.getByRole('link', { name: 'Findings of a search' }).click();
    await page.locator('a[href$="report.html"]').first().click();
    await page.waitForURL(/name=report\.html/);
    assert.equal(await page.textContent('.verdict .word'), 'FAIL');
  });
});
