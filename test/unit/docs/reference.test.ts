/** The generated pages in docs/reference/. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { COMMON_NAMES } from '../../tools/reference/api-overview.ts';
import { nameApiPage } from '../../tools/reference/api.ts';
import { listExports } from '../../tools/reference/exports.ts';
import { PAGES, ROOT, compiled, entryPoints } from '../../tools/reference/pages.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const readEntry = (entry: string): string => read(`docs/reference/api/${nameApiPage(entry)}`);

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

/** The code of the examples on the entry points' pages, by the name that each example shows. */
function readExamples(): Map<string, string> {
  const pages = [...entryPoints().keys()].map(readEntry).join('\n');
  const sections = pages.matchAll(/^### (\w+) example\n\n```ts\n([^]*?)^```$/gm);
  return new Map([...sections].map(([, name, code]) => [name, code]));
}

/** Compiles each text as a module of its own, with the project's settings, which resolve `splitbrain` to the source. */
function findTypeErrors(modules: Map<string, string>): string[] {
  const { config } = ts.readConfigFile(join(ROOT, 'tsconfig.json'), ts.sys.readFile);
  const { options } = ts.parseJsonConfigFileContent(config, ts.sys, ROOT);
  const locate = (name) => join(ROOT, `example-${name}.ts`);
  const texts = new Map([...modules].map(([name, code]) => [locate(name), code]));
  const host = ts.createCompilerHost(options);
  host.readFile = (path) => texts.get(path) ?? ts.sys.readFile(path);
  const program = ts.createProgram([...texts.keys()], options, host);
  return [...modules.keys()].flatMap((name) => {
    const file = program.getSourceFile(locate(name));
    const errors = [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)];
    return errors.map(({ messageText }) => `${name}: ${ts.flattenDiagnosticMessageText(messageText, '\n')}`);
  });
}

describe('the reference', () => {
  for (const [path, make] of Object.entries(PAGES)) {
    it(`should have ${path} up to date`, () => {
      assert.equal(read(path), make(), `${path} is out of date: run "npm run tool -- reference"`);
    });
  }

  for (const [page, heading, row] of [
    ['api/splitbrain', 'Claim', /`needs\?` \| `Need\[\]` \| \w/],
    ['api/splitbrain', 'HttpRequest', /`method\?` \| `string` \| The HTTP method/],
    ['api/splitbrain', 'HttpResponse', /`status` \| `number`/],
    ['api/other-types', 'NodeDisk', /`sync` \|/],
    ['api/splitbrain', 'CheckContext', /`logs\??` \|/],
    ['api/suite', 'SuiteTest', /`timeLimit\?` \| `string.* \| How long/],
    ['workloads', 'queue', /`dequeue \{ key \}`.*api\/workloads\.md#queue-options/s],
    ['api/workloads', 'queue options', /`redeliveryMs` \| `number`/],
    ['api/maelstrom', 'broadcast options', /`topology` \| .*"grid"/],
  ] as const)
    it(`should list the fields of ${heading}`, () => {
      const sections = read(`docs/reference/${page}.md`).split(/^#+ /m);
      assert.match(sections.find((text) => text.startsWith(`${heading}\n`)) ?? '', row);
    });

  it('should describe every type of ours that the fields of an exported type name', () => {
    const exported = [...entryPoints().keys()].map(readEntry).join('\n');
    const page = exported + read('docs/reference/api/other-types.md');
    const cells = exported.match(/(?<=^\| `\w+\??` \| `)[^`]+/gm) ?? [];
    const named = new Set(cells.flatMap((cell) => cell.match(/\b[A-Z]\w+/g) ?? []));
    const ours = listDeclaredTypes();
    const isDescribed = (name) =>
      new RegExp(`^### ${name}$|(?:^- |, |^ +)\`${name}(?:\`|<| =)`, 'm').test(page);
    assert.ok(named.has('HttpResponse') && ours.has('HttpResponse'));
    const missing = [...named].filter((name) => ours.has(name) && !isDescribed(name));
    assert.deepEqual(missing, []);
  });

  it('should have a description in every row and for every listed name', () => {
    const findBare = (page) => page.match(/^\|.*\| +\|$|^- `[^`]*`:?$(?!\n {2})/gm) ?? [];
    assert.equal(
      findBare('| `a` | `string` |  |\n| `b` | `string` | A text. |\n- `c`:\n- `d`:\n  Text.').length,
      2,
    );
    const bare = Object.keys(PAGES).flatMap((path) => findBare(read(path)).map((row) => `${path}: ${row}`));
    assert.deepEqual(bare, [], 'write a doc comment for each, and run "npm run tool -- reference"');
  });

  it('should have an example that uses each main name', () => {
    const examples = readExamples();
    assert.deepEqual(
      new Set(examples.keys()),
      new Set(COMMON_NAMES.flatMap(({ names }) => names.map(([name]) => name))),
    );
    for (const [name, code] of examples) assert.match(code, new RegExp(`^(?!import).*\\b${name}\\b`, 'm'));
  });

  it('should have examples without type errors @full', () => {
    const examples = readExamples();
    examples.set('misspelt', examples.get('postgres').replace('version:', 'vershun:'));
    const errors = findTypeErrors(examples);
    assert.equal(errors.length, 1, errors.join('\n'));
    assert.match(errors[0], /^misspelt: .*'vershun'/);
  });

  it('should have no page of an entry point that is gone', () => {
    const paths = readdirSync(join(ROOT, 'docs/reference/api')).map((file) => `docs/reference/api/${file}`);
    assert.deepEqual(
      paths.filter((path) => !(path in PAGES)),
      [],
    );
  });

  it('should begin with 31 names, each under an entry point that exports it', () => {
    assert.equal(COMMON_NAMES.flatMap(({ names }) => names).length, 31);
    for (const { entry, names } of COMMON_NAMES) {
      const exported = listExports(compiled, entryPoints().get(entry)).map(({ name }) => name);
      assert.deepEqual(
        names.filter(([name]) => !exported.includes(name)),
        [],
        entry,
      );
    }
  });

  it('should name every value that Node finds in an entry point', async () => {
    for (const [entry, source] of entryPoints()) {
      const page = readEntry(entry);
      const names = Object.keys(await import(source));
      const missing = names.filter((name) => !new RegExp(`\`${name}[\`(]`).test(page));
      assert.deepEqual(missing, [], `${entry}: run "npm run tool -- reference"`);
    }
  });
});
