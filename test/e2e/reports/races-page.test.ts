/** The page of a search for races, in a browser. */
import assert from 'node:assert/strict';
import { useBrowser } from '../../support/browser.ts';
import { seriousFindings } from '../../support/e2e/accessibility.ts';
import { useReportPages } from '../../support/report-pages.ts';
import { crowdedRecord } from '../../unit/reports/races/sample.ts';

describe('the page of races in a browser', () => {
  const open = useReportPages(useBrowser());
  let [page, finish] = [];
  before(async () => ({ page, finish } = await open(crowdedRecord(6, 3))));

  it('should lead from a pair to its finding, whose statements stand side by side', async () => {
    await page.locator('.pairs a.warned').first().click();
    const card = page.locator('article:target');
    assert.match(await card.innerText(), /WARNING races: duplicate row \[payment\.column_2\]/);
    const [a, b] = await Promise.all(['a', 'b'].map((by) => card.locator(`.by-${by}`).first().boundingBox()));
    assert.ok(a.x + a.width <= b.x);
    assert.deepEqual(await card.locator('.rows td mark').allInnerTexts(), ['1', '2']);
  });

  it('should be accessible in both themes, and fit a phone', async () => {
    assert.deepEqual(await seriousFindings(page), []);
    await page.getByRole('button', { name: 'Dark colours' }).click();
    await page.setViewportSize({ width: 375, height: 700 });
    assert.deepEqual(await seriousFindings(page), []);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 375);
    await finish();
  });
});
