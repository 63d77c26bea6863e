/** One search, on real servers, for the rules that go beyond comparing the data. */
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import {
  type Searched,
  TEN_RACES,
  listFindings,
  listPairs,
  searchRaces,
} from '../../fixtures/external/races/search.ts';
import { testCases } from '../../support/e2e/cases.ts';
import { requirePrograms, requireRedis } from '../../support/programs.ts';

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
