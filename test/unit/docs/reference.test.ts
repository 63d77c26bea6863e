/** The generated pages in docs/reference/. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { PAGES, ROOT, compiled, entryPoints } from '../../tools/reference/pages.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

/** Without the names that are also those of type parameters, which a table does not tell from types. */
function listDeclaredTypes(): Set<string> {
  const types = new Set<string>();
  const parameters = new Set<string>();
  const visit = (node) => {
    if (ts.isTypeParameterDeclaration(node)) parameters.add(node.name.text);
    if (ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node) || ts.isClassDeclaration(node))
      types.add(node.name?.text);
    ts.forEachChild(node, visit);
  };
  for (const file of compiled.getSourceFiles()) if (!file.isDeclarationFile) visit(file);
  return types.difference(parameters);
}

describe('the reference', () => {
  for (const [path, make] of Object.entries(PAGES)) {
    it(`should have ${path} up to date`, () => {
      assert.equal(read(path), make(), `${path} is out of date: run "npm run reference"`);
    });
  }

  for (const [page, heading, row] of [
    ['api', 'Claim', /`needs\?` \| `Need\[\]` \| \w/],
    ['api', 'HttpRequest', /`method\?` \| `string` \| Default: GET/],
    ['api', 'HttpResponse', /`status` \| `number`/],
    ['api', 'NodeDisk', /`sync` \|/],
    ['api', 'CheckContext', /`logs\??` \|/],
    ['api', 'SuiteTest', /`timeLimit\?` \| `string.* \| how long/],
    ['workloads', 'queue', /`dequeue` \|.*`redeliveryMs` \| `number`/s],
    ['workloads', 'Maelstrom broadcast', /`topology` \| .*"grid"/],
  ] as const)
    it(`should list the fields of ${heading}`, () => {
      const sections = read(`docs/reference/${page}.md`).split(/^#+ /m);
      assert.match(sections.find((text) => text.startsWith(`${heading}\n`)) ?? '', row);
    });

  it('should describe every type of ours that the fields of an exported type name', () => {
    const page = read('docs/reference/api.md');
    const [exported] = page.split('\n## Other types\n');
    const cells = exported.match(/(?<=^\| `\w+\??` \| `)[^`]+/gm) ?? [];
    const named = new Set(cells.flatMap((cell) => cell.match(/\b[A-Z]\w+/g) ?? []));
    const ours = listDeclaredTypes();
    const isDescribed = (name) =>
      new RegExp(`^### ${name}$|(?:^- |, |^ +)\`${name}(?:\`|<| =)`, 'm').test(page);
    assert.ok(named.has('HttpResponse') && ours.has('HttpResponse'));
    const missing = [...named].filter((name) => ours.has(name) && !isDescribed(name));
    assert.deepEqual(missing, []);
  });

  it('should name every value that Node finds in an entry point', async () => {
    const sections = read('docs/reference/api.md').split(/^## /m);
    for (const [entry, source] of entryPoints()) {
      const section = sections.find((text) => text.startsWith(`${entry}\n`)) ?? '';
      const names = Object.keys(await import(source));
      const missing = names.filter((name) => !new RegExp(`\`${name}[\`(]`).test(section));
      assert.deepEqual(missing, [], `${entry}: run "npm run reference"`);
    }
  });
});
