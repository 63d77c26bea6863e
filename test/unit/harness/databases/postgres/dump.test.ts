import assert from 'node:assert/strict';
import { isHarmless, planStatements } from '../../../../../harness/databases/postgres/dump.ts';
import { splitScript } from '../../../../../harness/databases/postgres/psql-script.ts';

const plan = (...lines: string[]): string[] =>
  planStatements(splitScript(lines.join('\n')), (_, problem) => assert.fail(problem)).map(({ text }) => text);

describe('a dump of PostgreSQL', () => {
  for (const [name, connect] of [
    ['shop', '\\connect shop'],
    ['"Shop"', '\\connect "Shop"'],
    [`"ann's shop"`, String.raw`\connect -reuse-previous=on "dbname='ann\'s shop'"`],
  ])
    it(`should put postgres in the place of the database ${name}`, () => {
      const mention = (database: string): string[] => [
        `ALTER DATABASE ${database} SET work_mem TO '5MB';`,
        `GRANT CONNECT,TEMPORARY ON DATABASE ${database} TO ann;`,
        `ALTER ROLE ann IN DATABASE ${database} SET work_mem TO '5MB';`,
        'CREATE DATABASE other;',
        'ALTER DATABASE other OWNER TO ann;',
      ];
      assert.deepEqual(
        plan(`DROP DATABASE IF EXISTS ${name};`, `CREATE DATABASE ${name};`, ...mention(name), connect),
        [...mention('postgres'), 'DISCARD ALL'],
      );
    });

  it('should leave out what only concerns psql or the encoding', () =>
    assert.deepEqual(plan('\\restrict k', "SET client_encoding = 'LATIN1';", 'SELECT 1;', '\\unrestrict k'), [
      'SELECT 1;',
    ]));

  it('should refuse other commands, a second database, and rows without an end', () => {
    assert.throws(() => plan('\\i other.sql'), /command \\i is not supported/);
    assert.throws(() => plan('\\copy t from a.csv'), /command \\copy is not supported/);
    assert.throws(() => plan('\\c a', '\\c b'), /a second database/);
    assert.equal(plan('\\c a', '\\c a').length, 2);
    assert.throws(() => plan('COPY t FROM stdin;', '1'), /is the dump cut off/);
  });

  it('should pass over only the errors that change nothing', () => {
    assert(isHarmless('ALTER TABLE ONLY public.t DROP CONSTRAINT c;', '42P01'));
    assert(!isHarmless('ALTER TABLE ONLY public.t ADD CONSTRAINT c UNIQUE (a);', '42P01'));
    assert(isHarmless('DROP TABLE public.t;', '42P01'));
    assert(!isHarmless('DROP TABLE public.t;', '2BP01'));
    assert(isHarmless('SET transaction_timeout = 0;', '42704'));
    assert(!isHarmless('SET misspelt = 0;', '42704'));
  });
});
