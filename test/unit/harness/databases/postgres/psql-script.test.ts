import assert from 'node:assert/strict';
import { splitScript } from '../../../../../harness/databases/postgres/psql-script.ts';

const split = (script: string): string[] => splitScript(script).map(({ text }) => text);

describe('a script for psql', () => {
  for (const statement of [
    String.raw`SELECT 'a;''\', "b;""\";`,
    String.raw`SELECT E'\';''\';\\';`,
    'SELECT $a$ $$;\nCOPY t FROM stdin;\n\\.\n\\connect x\n$A$; $a$;',
    'SELECT a$b$, é$c$, $1;',
    "SELECT /* /* ; */ ; ' */ 1 -- ; \\i '\n;",
    'CREATE RULE r AS ON UPDATE TO t DO (SELECT 1; SELECT 2);',
    'CREATE FUNCTION f() BEGIN ATOMIC SELECT 1 AS end, t.end; SELECT CASE WHEN a THEN 1 END; END;',
    'BEGIN;',
    'COPY (SELECT * FROM stdin) TO STDOUT;',
  ])
    it(`should find the end of ${JSON.stringify(statement)}`, () =>
      assert.deepEqual(split(`-- first\n${statement} END`), [statement, 'END']));

  it('should take a backslash as an escape once the script says so', () => {
    const script = ['SET standard_conforming_strings = off;', String.raw`SELECT 'a\';\n';`];
    assert.deepEqual(split(script.join('\n')), script);
  });

  it('should keep a comment that never ends, and drop one that does', () => {
    assert.deepEqual(split('/* a; b;'), ['/* a; b;']);
    assert.deepEqual(split('/* a; b; */'), []);
  });

  it('should tell commands and rows from statements', () => {
    const rows = "'\t$$\n\n\\\\.\n\\N\t--;\n";
    const parts = splitScript(`\\restrict k\nCOPY t (a) FROM stdin;\n${rows}\\.\ncopy u from STDIN;\n\\.`);
    assert.deepEqual(
      parts.map((part) => [part.kind, part.text, part.rows?.text, part.rows?.isComplete]),
      [
        ['command', '\\restrict k', undefined, undefined],
        ['statement', 'COPY t (a) FROM stdin;', rows, true],
        ['statement', 'copy u from STDIN;', '', true],
      ],
    );
  });

  it('should take a value of many megabytes', () =>
    assert.equal(split(`SELECT '${'x'.repeat(2e7)}', E'${'x'.repeat(2e7)}'; SELECT 2`).length, 2));
});
