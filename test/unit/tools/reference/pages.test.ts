/** How the pages of the reference are made, on a small command line and a small module. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { makeApiPages } from '../../../tools/reference/api.ts';
import { commandsPage } from '../../../tools/reference/commands.ts';
import { fillSections } from '../../../tools/reference/sections.ts';
import { compile } from '../../../tools/reference/exports.ts';

describe('the page of commands', () => {
  function pageAt(columns: number): string {
    const root = new Command('tool').configureOutput({ getOutHelpWidth: () => columns });
    const add = (parent: Command, name: string, jobs: string): Command =>
      parent.command(name).option('--out <directory>', 'a place '.repeat(10), 'store').option('--jobs', jobs);
    const first = add(root, 'first', 'threads').addHelpText('after', '\nExamples:\n  tool first\n\nA note.');
    add(first, 'inner', 'processes');
    root.command('secret', { hidden: true });
    return commandsPage(root);
  }

  it('should describe a shared option once, and one with another meaning again', () => {
    const page = pageAt(80);
    assert.equal(page.match(/--out <directory> +a place /g)?.length, 1);
    assert.match(page, /## Shared options\n[^#]*--out <directory> +a place [^#]*\(default: "store"\)/);
    assert.match(page, /## first\n[^#]*--jobs +threads\n[^#]*Shared: `--out`\.\n/);
    assert.match(page, /### first inner\n[^#]*--jobs +processes\n[^#]*Shared: `--out`\.\n$/);
  });

  it('should leave out notes, examples and hidden commands', () => {
    assert.match(pageAt(80), /^## first$/m);
    assert.doesNotMatch(pageAt(80), /A note|Examples:|secret/);
  });

  it('should not depend on the width of the terminal', () => {
    assert.equal(pageAt(70), pageAt(200));
  });
});

describe('a page with generated sections', () => {
  const page = (body: string): string => `a\n<!-- generated:x -->${body}<!-- end -->\nb\n`;

  it('should replace only the marked text', () => {
    assert.equal(fillSections(page('old'), { x: '$& new' }), page('\n\n$& new\n\n'));
  });

  it('should refuse a section without a mark, and a mark without a section', () => {
    assert.throws(() => fillSections(page(''), { x: '', y: '' }), /marks/);
    assert.throws(() => fillSections(page(''), {}), /marks/);
  });
});

describe('the page of the API', () => {
  let directory: string;
  before(() => (directory = mkdtempSync(join(tmpdir(), 'splitbrain-api-'))));
  after(() => rmSync(directory, { recursive: true }));

  function pageOf(files: Record<string, string>): string {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
    const entry = join(directory, Object.keys(files)[0]);
    return makeApiPages(compile([entry]), new Map([['tool', entry]]), () => ({})).get('tool.md');
  }

  it('should follow every form of export to its declaration', () => {
    const page = pageOf({
      'index.ts': `import { b as c } from './b.ts'; export { c }; export * from './a.ts';
        export { default as d, type E as F } from './b.ts'; export { default as fc } from 'fast-check';`,
      'a.ts': `/** Adds \`1. 0\`. Never fails. */ export function add(n: number): number {}
        export const long = (first: SomeLongName, second = new SomeLongName()): SomeLongName => first;
        export class Box {} const hidden = 1;`,
      'b.ts': `/** Bee. */ export const b = 1;\n/** Dee. */ export default make();\n/** Eh. */ export type E = 1;`,
    });
    assert.deepEqual(page.slice(page.indexOf('## ')).split('\n').filter(Boolean), [
      '## Functions',
      '- `add(n: number): number`: Adds `1. 0`.',
      '- `long(first, second?)`',
      '## Classes',
      '- `Box`',
      '## Values',
      '- `c`: Bee.',
      '- `d`: Dee.',
      '- `fc`: From the package fast-check.',
      '## Types',
      '- `F = 1`: Eh.',
    ]);
  });

  it('should list the fields of a type on the first page that exports it, and link there from the next', () => {
    const file = join(directory, 'box.ts');
    writeFileSync(file, 'export interface Box { size: number }');
    const pages = makeApiPages(compile([file]), new Map(['tool', 'tool/more'].map((entry) => [entry, file])));
    assert.match(pages.get('tool.md'), /### Box\n.*`size`/s);
    assert.match(pages.get('more.md'), /### Box\n\nSee \[its fields\]\(tool\.md#box\)\.\n$/);
  });

  it('should refuse an export whose declaration it cannot find', () => {
    const files = { 'wrong.ts': "export { gone } from './empty.ts';", 'empty.ts': '' };
    assert.throws(() => pageOf(files), /exports gone, which has no declaration/);
  });
});
