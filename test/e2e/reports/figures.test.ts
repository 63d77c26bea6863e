/** Wide figures, and figures as files, in a browser. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { frame, useBrowser } from '../../support/browser.ts';
import { openTab, useReportPages } from '../../support/report-pages.ts';
import { sampleRecord } from '../../support/run-record.ts';

const LAST = '<last>&';
const marks = Array.from({ length: 40 }, (_, at) => ({
  from: at,
  to: at + 1,
  label: at === 39 ? LAST : `write${at}`,
}));
const members = ['T1', LAST].map((name) => ({
  name,
  lines: ['r x'],
  arrow: 'rw',
  reason: 'it missed a write',
}));
const figures = [
  { shape: 'lanes', title: 'Lanes', lanes: [{ name: 'n1', marks }] },
  { shape: 'ring', title: 'Ring', members },
  { shape: 'table', title: 'Table', columns: ['a', 'b'], rows: [[{ wrong: 1 }, LAST]] },
];

describe('figures in a browser', () => {
  const open = useReportPages(useBrowser());
  let [page, finish] = [];
  before(async () => {
    const record = sampleRecord({ valid: false, operations: 300 });
    const problems = [{ title: 'Wrong', explanation: '', figures }];
    const checks = [{ checker: 'own', valid: false, summary: '', problems, tookMs: 0 }];
    ({ page, finish } = await open({ ...record, results: { ...record.results, checks } }));
    await openTab(page, 'problems');
  });

  it('should save each shape whole, as an SVG that needs no page', async () => {
    for (const { shape } of figures) {
      const saved = page.waitForEvent('download');
      await page.locator(`.figure-${shape}`).getByText('Save as SVG').click();
      assert.equal((await saved).suggestedFilename(), `${shape}.svg`);
      const svg = readFileSync(await (await saved).path(), 'utf8');
      assert.doesNotMatch(svg, /NaN|var\(|class=|style|Save as/);
      assert.ok((await page.evaluate(textsInside, svg)).includes(LAST), shape);
    }
  });

  it('should open a wide figure at its beginning, and shrink it if it then fits', async () => {
    const figure = page.locator('.figure-lanes');
    const more = figure.getByText('More to the right');
    assert.ok((await figure.getByText('write0').boundingBox()).x > 0);
    assert.ok(await more.isVisible());
    const width = await figure.locator('.scroll').evaluate((scroll) => scroll.scrollWidth);
    await figure.evaluate((own, room) => (own.style.width = `${room}px`), 0.9 * width);
    await page.setViewportSize({ width: 1200, height: 900 });
    await frame(page);
    await more.waitFor({ state: 'hidden' });
    await finish();
  });
});

/** Runs in the page: the texts that lie within the picture. */
function textsInside(text): string[] {
  const svg = new DOMParser().parseFromString(text, 'image/svg+xml').documentElement;
  const { left, right, top, bottom } = document.body.appendChild(svg).getBoundingClientRect();
  const inside = [...svg.querySelectorAll('text')].filter((one) => {
    const box = one.getBoundingClientRect();
    return box.left > left && box.right < right && box.top > top && box.bottom < bottom;
  });
  svg.remove();
  return inside.map(({ textContent }) => textContent);
}
