import assert from 'node:assert/strict';
import { join } from 'node:path';
import { listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { requirePrograms } from '../../../support/programs.ts';

const TARGET = join(import.meta.dirname, '../../../fixtures/external/races/doubts.ts');
const NAMES = [
  'racesOnlyAtFirst',
  'sharesConnection',
  'sharesPoolOfOne',
  'lingers',
  'addsRandomNumber',
  'setsRandomNumber',
  'addsOnlyOnce',
  'addsMoreEachTime',
];

describe('a search for races that cannot judge all of its requests', () => {
  let searched;
  const findDoubt = (name) => searched.doubts.find(({ requests }) => requests.includes(name))?.sentence;

  before(async function () {
    requirePrograms(this, 'pg_createcluster', 'redis-server');
    searched = await searchRaces(
      TARGET,
      NAMES.map((name) => `--only=${name},${name}`),
    );
  });

  it('should be unknown, and not report a race that a fresh start does not show', () => {
    assert.equal(searched.code, 2, searched.output);
    assert.deepEqual(searched.findings, []);
    assert.match(
      findDoubt('racesOnlyAtFirst'),
      /did not occur again after a fresh start: .*`counter.total` at 1/,
    );
  });

  it('should doubt requests that share a connection, and one that never repeats', () => {
    assert.match(findDoubt('sharesConnection'), /share one connection.*Use two instances/);
    assert.match(findDoubt('sharesPoolOfOne'), /share one connection/);
    assert.match(findDoubt('addsMoreEachTime'), /does not repeat, even after a restart.*`code`/);
  });

  it('should doubt a request whose later runs agree in succeeding without its write', () => {
    assert.match(findDoubt('addsOnlyOnce'), /wrote to `code` only the very first time/);
  });

  it('should doubt requests that both write a random number to one row', () => {
    assert.match(findDoubt('setsRandomNumber'), /both write `pin.digits`.*a race over it would not show/);
  });

  it('should pass a random number, and a transaction that stays open after it has only read', () => {
    assert.deepEqual(listPairs(searched, 'passed'), ['lingers,lingers', 'addsRandomNumber,addsRandomNumber']);
    assert.deepEqual(searched.noise, ['code.digits', 'pin.digits']);
  });

  it('should be unknown if its budget ends first', async () => {
    const { code, doubts, output } = await searchRaces(TARGET, ['--budget=1ms']);
    assert.equal(code, 2, output);
    assert.match(doubts[0].sentence, /The budget of 1 ms ended with nothing tried/);
  });
});
