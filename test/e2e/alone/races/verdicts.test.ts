/** Searches on real servers for the rules that go beyond comparing the data. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { findPlace } from '../../../../harness/history/external/races.ts';
import {
  type Searched,
  TEN_RACES,
  listFindings,
  listPairs,
  searchRaces,
} from '../../../fixtures/external/races/search.ts';
import { testCases } from '../../../support/e2e/cases.ts';
import { copyProject } from '../../../support/e2e/in-tests.ts';
import { requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms, requireRedis } from '../../../support/programs.ts';

const TARGET = join(dirname(TEN_RACES), 'verdicts.ts');
/** What each pair, or each request with broken connections, must give. */
const EXPECTED = {
  'ann,bob': ['failure: unexplained success [seat.owner]'],
  'bobIfFree,annIfFree': [],
  'reset,reset': ['failure: unexplained success [login.name]'],
  'logOut,logOut': [],
  'editWithCoupon,editWithCoupon': ['failure: partial commit [cart]'],
  'edit,edit': ['warning: partial commit [access_log]'],
  'buy,buy': ['failure: lost update [stats.clicks]', 'failure: lost update [wallet.balance]'],
  'view,raise': ['failure: inconsistent data [price]'],
  'nextSlot,nextSlot': ['failure: inconsistent data [appointment]'],
  'openRoom,openRoom': [],
  'show,drop': ['warning: concurrent error [label]'],
  'relabel,drop': ['warning: serial error [relabel]'],
  checkOut: ['failure: lost write [orders]'],
  mailOrForget: ['failure: lost write [POST /mails]'],
  mailOrStore: ['warning: other data after an error [POST /mails]'],
  formThatLies: ['failure: lost write [comment]'],
  form: [],
};

describe('the verdicts of a search for races', () => {
  let search: Searched;
  const find = (origin) => search.findings.find((finding) => finding.origin === origin);
  before(async function () {
    requirePrograms(this, 'pg_createcluster', 'redis-server');
    search = await searchRaces(
      TARGET,
      [...Object.keys(EXPECTED), 'bounce,bounce'].map((pair) => `--only=${pair}`),
    );
  });

  for (const [pair, names] of Object.entries(EXPECTED))
    it(`should give ${pair} ${names.join(' and ') || 'no finding'}`, () => {
      assert.deepEqual(listFindings(search, pair), names, search.output);
      if (names.length === 0 && pair.includes(','))
        assert.ok(listPairs(search, 'passed').includes(pair), search.output);
    });

  it('should doubt only the request that bounces', () => {
    const sentences = search.doubts.map(({ sentence }) => sentence.split('. ')[0]);
    assert.deepEqual(sentences, ['bounce never succeeded (it redirected to /login, and changed no data)']);
  });

  it('should give two tables of one pair one cause, and offer to ignore only what no request reads', () => {
    const [stats, wallet] = ['stats.clicks', 'wallet.balance'].map(find);
    assert.deepEqual(
      [stats.cause, wallet.cause],
      [undefined, { kind: 'lost update', origin: 'stats.clicks' }],
    );
    assert.deepEqual(
      [stats.ignore, wallet.ignore, find('access_log').ignore],
      [undefined, undefined, 'access_log'],
    );
  });

  it('should show the exception behind a 500', () => {
    assert.match(find('label').outcomes[0].exception, /^TypeError: Cannot read properties of undefined/);
  });

  it('should print a failure before any warning', () => {
    assert.match(/(?:found|warning): .*/.exec(search.output)[0], /^found: /);
  });

  it('should leave out what the target ignores, and no more @full', async () => {
    const ignoring = await searchRaces(TARGET, ['--param=ignores=stats.clicks', '--only=buy,buy']);
    assert.deepEqual(
      listFindings(ignoring, 'buy,buy'),
      ['failure: lost update [wallet.balance]'],
      ignoring.output,
    );
    const passing = await searchRaces(TARGET, ['--param=ignores=access_log', '--only=edit,edit', '--strict']);
    assert.equal(passing.code, 0, passing.output);
    assert.match(passing.output, /Ignored .*: access_log/);
  });
});

for (const [database, program, flags] of [
  ['PostgreSQL', 'pg_createcluster', []],
  ['MySQL @full', 'mariadb-install-db', ['--database=mysql://ann@localhost/club']],
] as const)
  describe(`the evidence of a search for races, on ${database}`, () => {
    let project, search: Searched;
    const find = (name) =>
      search.findings.find(({ kind, origin }) => `${kind} [${origin}]` === name) ??
      assert.fail(search.output);
    const readBlamedLine = (finding) =>
      readFileSync(join(project.path, 'evidence.js'), 'utf8').split('\n')[findPlace(finding).line - 1];
    const searchTests = (names) =>
      searchRaces('./package.json', [...flags, '--', `node evidence.js ${names}`], { cwd: project.path });
    before(async function () {
      requirePrograms(this, program);
      requireLibraries(this);
      project = copyProject('evidence');
      // MySQL locks what the subquery of a write reads, so that the recount has no race there.
      search = await searchTests(`room join redeem accept ${flags.length === 0 ? 'recount' : ''}`);
    });
    after(() => project?.remove());

    it('should repeat a race whose path has another name in each run, and name its route with a parameter', () => {
      assert.deepEqual([search.code, search.doubts], [1, []], search.output);
      assert.equal(find('duplicate row [booking]').requests[0], 'POST /rooms/:id/bookings');
    });

    it('should repeat it also if no statement has that name @full', async () => {
      const { code, doubts, output } = await searchTests('hiddenRoom');
      assert.deepEqual([code, doubts], [1, []], output);
    });

    if (flags.length === 0)
      it('should blame a write with a subquery, and not a later read', () =>
        assert.match(readBlamedLine(find('lost update [shelf.books]')), /UPDATE shelf/));

    it('should blame a column with noise only if the requests check it', () => {
      assert.match(readBlamedLine(find('duplicate row [member]')), /FROM member/);
      assert.ok(!search.findings.some(({ origin }) => origin === 'club.updated_at'), search.output);
      assert.match(readBlamedLine(find('used twice [voucher.used_at]')), /FROM voucher/);
      const times = search.noise.filter((column) => column.endsWith('_at'));
      assert.deepEqual(times, ['club.updated_at', 'the varying part of voucher.used_at']);
    });

    it('should advise only constraints that the schema lacks', () => {
      assert.match(find('duplicate row [booking]').remedy, /^Add a unique constraint/);
      assert.match(
        find('duplicate row [member]').remedy,
        /already unique on \(email, team\).* `team` is NULL/,
      );
      assert.doesNotMatch(find('phantom row [ticket]').remedy, /foreign key/);
    });
  });

describe('splitbrain races, with a request that fails if its job comes first @full', () => {
  before(function () {
    requirePrograms(this, 'pg_createcluster');
  });

  const command = 'races ./target.ts --runtime process --only bill';
  testCases('early-job', {
    'should find the wrong amount': { command, exit: 1, says: /early job \[bill\].* bill failed/ },
    'should only warn if the amount is right, although the log has another status': {
      command,
      edits: [['server.mjs', 'VALUES (100,', 'VALUES (80,']],
      exit: 0,
      says: /concurrent error \[bill\]/,
    },
  });
});

describe('splitbrain races, with a hash field that expires @full', () => {
  before(function () {
    requireRedis(this, '7.4');
  });

  testCases('verdicts', {
    'should pass if the field is taken atomically': {
      command: 'races ./redis-field-expiry.ts',
      exit: 0,
      says: /no race found.* 1 pair of 1 request/,
    },
    'should find that the field is used twice': {
      command: 'races ./redis-field-expiry.ts --param bug=true',
      exit: 1,
      says: /redeem and redeem at once/,
    },
  });
});
