/** The page of a search's findings, in a browser. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { listStore } from '../../../harness/store/list.ts';
import { writeFindingsPage } from '../../../reports/index.ts';
import { openPage, useBrowser } from '../../support/browser.ts';
import { seriousFindings } from '../../support/e2e/accessibility.ts';
import { createFinding, createReport, joinFindings } from '../../unit/reports/findings/sample.ts';

const ODD_NAME = `log-patterns: an error in a log [<b>it's</b> "$HOME" & ${'x'.repeat(90)}]`;

describe('the page of findings in a browser', () => {
  const browser = useBrowser();
  let [store, path, page] = [];
  before(async () => {
    store = mkdtempSync(join(tmpdir(), 'splitbrain findings#'));
    const findings = [1, 2, 3].map((number) => createFinding(number, store));
    mkdirSync(findings[1].example.directory, { recursive: true });
    writeFileSync(findings[1].example.report, '<title>the second report</title>');
    const odd = { ...createFinding(4), name: ODD_NAME, example: undefined, mayBeOneWith: [findings[0].name] };
    path = writeFindingsPage(createReport([...findings, joinFindings(odd, createFinding(5, store))]), store);
    page = await openPage(browser(), { viewport: { width: 1300, height: 900 } });
  });
  beforeEach(async () => {
    await page.goto(pathToFileURL(path).href);
    await page.waitForSelector('html[data-ready]');
  });
  after(() => store && rmSync(store, { recursive: true, force: true }));

  it('should lead from the list to a finding, and on to its report', async () => {
    await page.getByRole('link', { name: /rule 2/ }).click();
    const card = page.locator('section:target');
    const text = await card.innerText();
    for (const part of [
      /paid twice/,
      /src\/pay\.ts:12/,
      /2 of 500 runs/,
      /not proved/,
      /2 operations/,
      /replay .*-2\/repro/,
    ])
      assert.match(text, part);
    assert.equal(await card.getByRole('link').getAttribute('href'), '../shop/20260101T000000Z-2/report.html');
    await card.getByRole('link').click();
    assert.equal(await page.title(), 'the second report');
  });

  it('should show a name as text, and a flag for each symptom that a shell reads back', async () => {
    assert.equal(await page.locator('#finding-4 h2').innerText(), `4. ${ODD_NAME}`);
    const flag = await page.locator('#finding-4-flag').textContent();
    const words = execFileSync('sh', ['-c', `printf '%s\\n' ${flag}`], { encoding: 'utf8' });
    assert.equal(words, `--known-failure\n${ODD_NAME}\n--known-failure\n${createFinding(5).name}\n`);
  });

  it('should list symptoms with their evidence, and the findings that may be the same bug', async () => {
    const text = await page.locator('#finding-4').innerText();
    assert.match(text, /\[rule 5\]\s+5\s+One shrunk repro shows both/);
    assert.match(text, /May be the same bug as\s+Finding 1; the evidence does not decide/);
    assert.doesNotMatch(await page.locator('#finding-3').innerText(), /Symptom|same bug/);
  });

  it('should not be taken for a run, or be replaced by the page of the next search', () => {
    const next = writeFindingsPage(createReport([createFinding(9, store)]), store);
    assert.match(readFileSync(next, 'utf8'), /shop: 1 finding</);
    assert.match(readFileSync(path, 'utf8'), /shop: 4 findings</);
    assert.deepEqual(listStore(store), ['shop/20260101T000000Z-2']);
  });

  it('should be accessible in both themes, and fit a phone', async () => {
    assert.deepEqual(await seriousFindings(page), []);
    await page.getByRole('button', { name: 'Dark colours' }).click();
    await page.setViewportSize({ width: 375, height: 700 });
    assert.deepEqual(await seriousFindings(page), []);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 375);
  });
});
