import assert from 'node:assert/strict';
import { narrowToFindings, selectFindings } from '../../../../../harness/run/repro/race-repro.ts';

const [PAID, LOST, PARTS] = [
  'races: duplicate row [payment]',
  'races: lost update [stock.n]',
  'races: partial commit',
];
const FINDINGS = { [PAID]: ['pay', 'pay'], [LOST]: ['pay', 'pay'], [PARTS]: ['cancel'] };

describe('the repro of a search for races', () => {
  it('should try the pair of each finding once, in no shard and with the whole budget', () => {
    const races = { budgetMs: 900, part: { index: 2, count: 4 }, strict: true, record: 'npm test' };
    const { scenario } = narrowToFindings({ scenario: { races, known: [PAID] } }, FINDINGS);
    const only = [['pay', 'pay'], ['cancel']];
    assert.deepEqual(scenario.races, { budgetMs: 600_000, strict: true, record: 'npm test', only });
    assert.equal(scenario.known, undefined);
  });

  it('should pick a finding by its name, and list the names otherwise', () => {
    for (const name of [LOST, 'lost update [stock.n]', 'lost update'])
      assert.deepEqual(Object.keys(selectFindings(FINDINGS, name)), [LOST]);
    assert.throws(() => selectFindings(FINDINGS, 'lost'), /no finding "lost".*"races: partial commit"/);
    assert.throws(() => selectFindings(undefined, LOST), /--finding: this run has no finding/);
  });
});
