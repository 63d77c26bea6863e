import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { isMostlyFound } from '../../tools/figures/finds.ts';
import { fillPage } from '../../tools/figures/markdown.ts';
import { PAGES, renderPage } from '../../tools/figures/pages.ts';
import { formatFinds } from '../../tools/figures/yardstick.ts';

describe('the figures of the manual', () => {
  for (const page of PAGES)
    it(`should be those of the result files in ${basename(page.pathname)}`, async () => {
      const text = readFileSync(page, 'utf8');
      assert.match(text, /<!-- figures: /);
      assert.equal(text, await renderPage(page), 'run "npm run tool -- figures"');
    });

  it('should replace a stale table, and refuse an unknown one', async () => {
    const withTable = (text) => `a\n<!-- figures: sum -->\n\n${text}\n\n<!-- end -->\nb`;
    assert.equal(await fillPage(withTable('old'), { sum: () => '$1' }), withTable('$1'));
    await assert.rejects(fillPage(withTable('old'), {}), /no table "sum"/);
  });

  it('should give a share of the yardstick only once all its bugs are measured', () => {
    const bugs = [{ name: 'a' }, { name: 'b' }];
    const findings = Object.entries({ a: 'found', b: 'missed', deleted: 'found' }).map(([name, verdict]) => ({
      name,
      search: { verdict },
    }));
    assert.equal(formatFinds(bugs, findings), '1 of 2');
    assert.throws(() => formatFinds(bugs, findings.slice(0, 1)), /some bugs have no result/);
    const repeated = findings.map((finding) => ({ ...finding, repeats: [{ verdict: 'found' }] }));
    assert.equal(formatFinds(bugs, repeated), '1.5 of 2 (the mean of 1, 2)');
    assert.equal(formatFinds(bugs, [repeated[0], findings[1]]), '1 of 2');
  });

  it('should count a bug only if most searches found it within their budget', () => {
    const searches = [[3], [3, null, 5], [3, null], [null, null, 5], [], [10], [10.1], [3, 11, null]];
    assert.deepEqual(
      searches.map((seconds) => isMostlyFound({ seconds, budgetMs: 10_000 })),
      [true, true, false, false, false, true, false, false],
    );
  });
});
