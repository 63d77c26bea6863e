/** Searches of applications with jobs and faults, on a real server. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { listFindings, listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { requirePrograms } from '../../../support/programs.ts';

const TARGET = join(import.meta.dirname, '../../../fixtures/external/race-jobs/target.ts');
const MYSQL_TARGET = join(TARGET, '../mysql.ts');

/** @param expected what each pair, or each single request, must give */
function describeSearch(title, expected, { flags = [], target = TARGET, program = 'pg_createcluster' } = {}) {
  describe(title, () => {
    let search;
    before(async function () {
      requirePrograms(this, program);
      search = await searchRaces(target, [
        ...flags,
        ...Object.keys(expected).map((pair) => `--only=${pair}`),
      ]);
      assert.deepEqual(search.doubts, [], search.output);
    });

    for (const [pair, names] of Object.entries(expected))
      it(`should give ${pair} ${names.join(' and ') || 'no finding'}`, () => {
        assert.deepEqual(listFindings(search, pair), names, search.output);
        if (!pair.includes(',')) assert.ok(search.lostReplies > 0, search.output);
        else if (names.length === 0) assert.ok(listPairs(search, 'passed').includes(pair), search.output);
      });
  });
}

describeSearch('races and faults of jobs', {
  join: [],
  write: [
    'failure: concurrent jobs [postage]',
    'failure: repeated effect [postage]',
    'warning: repeated job [postage]',
  ],
  'pay,cancel': [],
  'pay,cancelLate': ['failure: write skew [parcel]'],
});

describeSearch('further races and faults of jobs @full', {
  joinEarly: ['failure: early job [guest]'],
  'joinEarly,joinEarly': [],
  'addInterest,deposit': ['failure: lost update [account.balance]'],
  'signUp,signUp': ['failure: duplicate row [member]'],
  'printAndWait,printAndWait': [],
  invoiceTwo: [],
  payOut: [],
  payOutBlindly: ['failure: repeated effect [payout]'],
  vote: [],
  joinLate: ['warning: lost job [joinLate]'],
  report: [],
  book: ['warning: commits in parts [book]'],
});

describeSearch(
  'workers inside instances that first poll after 6 s @full',
  { joinEarly: ['failure: early job [guest]'] },
  { flags: ['--param=pollMs=6000', '--param=backlog=false'] },
);

describeSearch(
  'jobs and locked tables on MySQL @full',
  {
    join: [],
    joinEarly: ['failure: early job [guest]'],
    'credit,credit': [],
    'creditStale,creditStale': ['failure: lost update [account.balance]'],
    payOut: [],
    payOutBlindly: ['failure: repeated effect [payout]'],
    'reserve,reserve': [],
    'reserveStale,reserveStale': ['failure: duplicate row [seat]'],
  },
  { target: MYSQL_TARGET, program: 'mariadb-install-db' },
);

describeSearch(
  'requests whose connections end with RST or FIN @full',
  {
    retriesAfterRst: ['failure: repeated effect [retry_rst]'],
    retriesAfterFin: ['failure: repeated effect [retry_fin]'],
    swallowsRst: ['failure: lost write [swallow_rst]'],
    swallowsFin: ['failure: lost write [swallow_fin]'],
    rethrows: [],
    jams: ['failure: lost write [closed]'],
  },
  { target: join(TARGET, '../../races/broken-connections.ts') },
);

describe('a worker whose loop ends at an error @full', () => {
  const search = (...flags) =>
    searchRaces(join(TARGET, '../fragile-worker.ts'), ['--only=order', '--operation-timeout=10s', ...flags]);
  before(function () {
    requirePrograms(this, 'pg_createcluster');
  });

  it('should be unknown, and pass if the loop goes on', async () => {
    const fragile = await search();
    assert.equal(fragile.code, 2, fragile.output);
    assert.match(fragile.output, /No worker polled any more/);
    const fixed = await search('--param=goesOn=true');
    assert.equal(fixed.code, 0, fixed.output);
  });
});

describe('a kill between two effects @full', () => {
  before(function () {
    requirePrograms(this, 'pg_createcluster');
  });

  it('should name the line before which the process died', async () => {
    const { findings, output } = await searchRaces(TARGET, ['--only=book']);
    const killed = findings[0].statements.find(({ event }) => event === 'killed');
    assert.match(killed.place.file, /race-jobs\/target\.ts$/, output);
  });

  it('should keep the findings of an application that does not start again, and doubt the rest', async () => {
    const search = await searchRaces(TARGET, [
      '--param=recovers=false',
      '--only=book',
      '--only=payOutBlindly',
    ]);
    assert.deepEqual(
      listFindings(search, 'payOutBlindly'),
      ['failure: repeated effect [payout]'],
      search.output,
    );
    assert.match(search.doubts[0].sentence, /did not start again after a kill.*a booking is half done/s);
  });
});
