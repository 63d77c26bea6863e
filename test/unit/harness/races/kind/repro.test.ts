import assert from 'node:assert/strict';
import { selectFindings } from '../../../../../harness/repro/run/replay.ts';
import { listFailingRaces } from '../../../../../harness/history/external/races.ts';
import { decodeFinding } from '../../../../../harness/findings/finding.ts';
import { formatName } from '../../../../../harness/findings/key.ts';
import {
  listUntestedReasons,
  narrowToFindings,
  requireChanges,
} from '../../../../../harness/races/kind/repro.ts';
import { readRepro, writeRepro } from '../../../../../harness/repro/run/repro.ts';
import { migrateRepro } from '../../../../../harness/store/migrations.ts';
import { ROOT, temporaryDirectory } from '../../../../support/e2e/cli.ts';
import { racesRecord, sampleFinding } from '../../../reports/races/sample.ts';

const [PAID, LOST, PARTS] = [
  'races: duplicate row [payment]',
  'races: lost update [stock.n]',
  'races: partial commit',
];
/** A finding as the oldest files have it: a name and its requests. */
function kept(name, requests = ['pay', 'pay']) {
  const { details } = migrateRepro({ findings: { [name]: requests } });
  return { ...decodeFinding(name), requests, ...details[name] };
}
const FINDINGS = [kept(PAID), kept(LOST), kept(PARTS, ['cancel'])];
const select = (findings, name) => selectFindings({ findings }, name).map(({ key }) => formatName(key));
const listDoubts = (findings, reached) =>
  listUntestedReasons(requireChanges({ races: {} }, findings).races, { reached });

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
      assert.deepEqual(select(FINDINGS, name), [LOST]);
    assert.throws(() => select(FINDINGS, 'lost'), /no finding "lost".*"races: partial commit"/);
    assert.throws(() => select(undefined, LOST), /--finding: this run has no finding/);
  });

  it('should keep in its file the table that the serial orders change', () => {
    const findings = [
      sampleFinding({ table: 'payment' }),
      sampleFinding({ kind: 'violated invariant', origin: 'paid once', cause: sampleFinding() }),
      sampleFinding({ origin: 'refund', table: 'refund' }),
    ];
    const found = listFailingRaces(racesRecord(false, { findings, reached: ['payment'] }).history);
    const stored = readRepro(`${ROOT}/test/fixtures/stored/races/repro.json`);
    const { path, remove } = temporaryDirectory();
    try {
      const read = readRepro(writeRepro(path, narrowToFindings(stored, found))).findings;
      assert.deepEqual(
        read.map(({ tables }) => tables),
        [['payment'], ['payment'], []],
      );
      assert.deepEqual(
        read.map((one) => listDoubts([one], ['visit']).length),
        [1, 1, 0],
      );
    } finally {
      remove();
    }
  });

  for (const [origin, table] of [
    ['account.balance', 'account'],
    ['billing.invoice.total', 'billing.invoice'],
    ['cart:*', 'cart:*'],
    ['POST /v1.2/charge', 'POST /v1.2/charge'],
  ])
    it(`should need a change of ${table} if an older file has only the name [${origin}]`, () => {
      const findings = [kept(`races: lost update [${origin}]`)];
      assert.deepEqual(listDoubts(findings, ['rate:*', table]), []);
      const [{ sentence }] = listDoubts(findings, ['rate:*', table.slice(0, -1), `${table}_log`]);
      assert.ok(
        sentence.includes(`no longer change \`${origin}\``) && sentence.includes('renamed'),
        sentence,
      );
    });

  it('should not take the name of an invariant or of a request for a table', () => {
    const findings = [kept('races: violated invariant [paid once]'), kept('races: commits in parts [pay]')];
    assert.deepEqual(listDoubts(findings, ['payment']), []);
  });
});
