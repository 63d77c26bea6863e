/** Whole searches for races, on real servers. test/fixtures/external/races describes the applications. */
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import {
  BETTER_AUTH,
  type Searched,
  TEN_RACES,
  listPairs,
  searchRaces,
} from '../../../fixtures/external/races/search.ts';
import { requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';

const CASES = join(dirname(TEN_RACES), 'cases.ts');
const OPERATIONS = join(dirname(TEN_RACES), 'operations.ts');
const RACES = {
  'deposit,deposit': 'lost update [wallet.balance]',
  'subscribe,subscribe': 'duplicate row [subscriber]',
  'book,book': 'limit exceeded [booking]',
  'annLeaves,bobLeaves': 'write skew [shift]',
  'comment,deletePost': 'orphaned row [comment]',
  'redeem,redeem': 'used twice [voucher.used]',
  'pay,cancel': 'stale check [orders.status]',
  'settle,settle': 'repeated call [POST /charges]',
  'addToCart,addToCart': 'lost update [cart:ann]',
  'claimHandle,claimHandle': 'duplicate row [handle]',
};

const only = (...pairs: string[]): string[] => pairs.map((pair) => `--only=${pair}`);

/** A line for each cause, with all pairs that have shown it. */
function listFindings({ findings }: Searched, severity: 'failure' | 'warning'): string[] {
  return findings
    .filter((finding) => finding.severity === severity && finding.cause === undefined)
    .map(({ kind, origin, pairs }) => `${pairs.join(' ')}: ${kind} [${origin}]`)
    .sort();
}

/** A pair has the state `passed` only if one of its requests was held while the other ran. */
function assertPassed(search: Searched, pairs: readonly string[]): void {
  const { code, findings, output } = search;
  assert.deepEqual([code, findings], [0, []], output);
  assert.deepEqual(listPairs(search, 'passed').sort(), pairs.toSorted(), output);
}

describe('races in an application with ten of them', () => {
  before(function () {
    requirePrograms(this, 'pg_createcluster', 'redis-server');
  });

  it('should find each once, and nothing in the other pairs', async () => {
    const search = await searchRaces(TEN_RACES);
    const expected = Object.entries(RACES).map(([pair, name]) => `${pair}: ${name}`);
    assert.deepEqual(listFindings(search, 'failure'), expected.sort(), search.output);
    assert.deepEqual([search.code, search.doubts, search.pairs.length], [1, [], 91], search.output);
  });

  it('should pass with locks, constraints, conditional updates and SERIALIZABLE', async () => {
    const pairs = Object.keys(RACES);
    assertPassed(await searchRaces(TEN_RACES, ['--param=fix=all', ...only(...pairs)]), pairs);
  });

  it('should find a race behind a cache that outlives the reset @full', async () => {
    const search = await searchRaces(TEN_RACES, ['--param=fix=cache', ...only('redeem,redeem')]);
    assert.deepEqual(listPairs(search, 'failed'), ['redeem,redeem'], search.output);
    assert.match(search.notes.join(), /remember redeem/);
  });

  it('should not pass a single instance that hides a race behind its mutex @full', async () => {
    const searchAlone = (...flags) => searchRaces(TEN_RACES, ['--param=instances=1', ...flags]);
    const search = await searchAlone(...only('book,book'));
    assert.equal(search.code, 2, search.output);
    assert.match(search.doubts[0].sentence, /^book and book never overlapped, because a mutex/);
    assertPassed(await searchAlone('--param=fix=all', ...only('deposit,deposit')), ['deposit,deposit']);
  });
});

describe('races in that application on MySQL', () => {
  before(function () {
    requirePrograms(this, 'mariadb-install-db', 'redis-server');
  });

  it('should find each once, with its line, and nothing in the other pairs @full', async () => {
    const search = await searchRaces(TEN_RACES, ['--param=sql=mysql']);
    const expected = Object.entries(RACES).map(([pair, name]) => `${pair}: ${name}`);
    assert.deepEqual(listFindings(search, 'failure'), expected.sort(), search.output);
    assert.deepEqual([search.code, search.doubts], [1, []], search.output);
    assert.match(search.output, /\[wallet.balance] at \S+server.js:\d+/);
  });

  it('should pass with the same remedies @full', async () => {
    const pairs = Object.keys(RACES);
    assertPassed(
      await searchRaces(TEN_RACES, ['--param=sql=mysql', '--param=fix=all', ...only(...pairs)]),
      pairs,
    );
  });
});

describe('races in small cases', () => {
  before(function () {
    requirePrograms(this, 'pg_createcluster');
  });

  describe('that each have a correct sibling', () => {
    const broken = ['swallowWrite', 'swallowCommit', 'write', 'moveInParts', 'move'];
    const repeated = ['register', 'registerCleanly', 'take', 'takeIfLeft', 'forbidden'];
    let search: Searched;
    before(async () => {
      const requests = [...broken, ...repeated].join('+');
      const pairs = repeated.map((name) => `${name},${name}`);
      search = await searchRaces(CASES, [`--param=requests=${requests}`, ...only(...broken, ...pairs)]);
    });

    it('should fail half a transfer, a swallowed error and a violated invariant', () => {
      assert.deepEqual(
        listFindings(search, 'failure'),
        [
          'moveInParts: commits in parts [moveInParts]',
          'swallowCommit: lost write [draft]',
          'swallowWrite: lost write [note]',
          'take,take: violated invariant [never oversold]',
        ],
        search.output,
      );
    });

    it('should warn about an error that needs two requests', () => {
      assert.deepEqual(
        listFindings(search, 'warning'),
        ['register,register: concurrent error [member, SQLSTATE 23505]'],
        search.output,
      );
    });

    it('should pass the pairs that refuse cleanly', () => {
      const passed = ['registerCleanly,registerCleanly', 'takeIfLeft,takeIfLeft'];
      assert.deepEqual(listPairs(search, 'passed'), passed, search.output);
    });

    it('should doubt only the request that never succeeds, and say why', () => {
      assert.equal(search.doubts.length, 1, search.output);
      assert.match(search.doubts[0].sentence, /^forbidden never succeeded .*only for administrators/);
    });
  });

  it('should wait for a worker that polls and for a timer, and find a race only where there is one @full', async () => {
    const pairs = ['enqueue,enqueue', 'defer,defer', 'deferWelcome,deferWelcome'];
    const search = await searchRaces(CASES, [
      '--param=requests=enqueue+defer+deferWelcome',
      ...only(...pairs),
    ]);
    assert.deepEqual(
      listFindings(search, 'failure'),
      [`${pairs[2]}: duplicate row [welcome]`],
      search.output,
    );
    assert.deepEqual(listPairs(search, 'passed'), pairs.slice(0, 2), search.output);
  });

  it('should race the operations of start @full', async () => {
    const search = await searchRaces(OPERATIONS);
    assert.deepEqual(
      listFindings(search, 'failure'),
      ['add,add: lost update [counter.total]'],
      search.output,
    );
    assertPassed(await searchRaces(OPERATIONS, ['--param=atomic=true']), ['add,add']);
  });
});

describe('races in Better Auth @full', () => {
  const PAIR = 'acceptCat,acceptCat';
  before(function () {
    requireLibraries(this);
    requirePrograms(this, 'pg_createcluster');
  });

  it('should find its issue 9154 in 1.6.2: an invitation makes two members', async () => {
    const { code, findings, output } = await searchRaces(BETTER_AUTH, [
      '--param=version=1.6.2',
      ...only(PAIR),
    ]);
    assert.equal(code, 1, output);
    assert.match(findings[0].sentence, /2 rows in `member`/, output);
  });

  it('should pass that pair in 1.7.30', async () => {
    assertPassed(await searchRaces(BETTER_AUTH, only(PAIR)), [PAIR]);
  });
});
