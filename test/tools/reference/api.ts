/** Makes the page of the API from the declarations of everything that the package's entry points export. */
import ts from 'typescript';
import { type Export, listExports } from './exports.ts';
import { formatTable, listFields } from './fields.ts';
import { wrap } from './wrap.ts';

const HEAD = `# API

<!-- Written by "npm run reference" from the types. Do not edit. -->

Every exported name, with the first sentence of its comment, and the fields of every exported object type.
[Workloads](workloads.md) lists the operations and options of each workload.`;

const KINDS = ['Functions', 'Classes', 'Values', 'Types'] as const;

/** A longer signature is shortened to the names of its parameters. */
const SHORT = 44;

/** `entries` has the source file for each name that can be imported. */
export function apiPage(program: ts.Program, entries: ReadonlyMap<string, string>): string {
  const contents = [...entries.keys()].map((name) => `[${name}](#${name.replace('/', '')})`);
  const described = new Set<ts.Node>();
  const sections = [...entries].flatMap(([name, path]) => {
    const exports = listExports(program, path).sort((a, b) => a.name.localeCompare(b.name, 'en'));
    const listed: Export[] = [];
    const tables = exports.flatMap((each) => {
      const table = described.has(each.declaration) ? [] : describeType(program.getTypeChecker(), each);
      described.add(each.declaration);
      if (table.length === 0) listed.push(each);
      return table;
    });
    return [`## ${name}`, ...groups(listed), ...tables];
  });
  return `${[HEAD, wrap(contents.join(', ')), ...sections].join('\n\n')}\n`;
}

/** A section for a type that has fields; otherwise nothing. */
function describeType(checker: ts.TypeChecker, { name, declaration }: Export): string[] {
  const rows =
    kindOf(declaration) === 'Types' ? listFields(checker, checker.getTypeAtLocation(declaration)) : [];
  if (rows.length === 0) return [];
  return [
    `### ${name}`,
    wrap(firstSentence(declaration)),
    formatTable(['field', 'type', 'description'], rows),
  ].filter(Boolean);
}

/** A list for each kind. The names without a comment share its last item. */
function groups(exports: readonly Export[]): string[] {
  return KINDS.flatMap((kind) => {
    const items: string[] = [];
    const bare: string[] = [];
    for (const each of exports.filter(({ declaration }) => kindOf(declaration) === kind)) {
      const sentence = firstSentence(each.declaration);
      if (sentence === '') bare.push(`\`${signature(each)}\``);
      else items.push(`\`${signature(each)}\`: ${sentence}`);
    }
    if (bare.length > 0) items.push(bare.join(', '));
    return items.length === 0 ? [] : [`**${kind}**`, items.map((item) => wrap(`- ${item}`, '  ')).join('\n')];
  });
}

function kindOf(declaration: ts.Node): (typeof KINDS)[number] {
  if (ts.isInterfaceDeclaration(declaration) || ts.isTypeAliasDeclaration(declaration)) return 'Types';
  if (ts.isClassDeclaration(declaration)) return 'Classes';
  return functionOf(declaration) === undefined ? 'Values' : 'Functions';
}

function functionOf(declaration: ts.Node): ts.SignatureDeclaration | undefined {
  const value = ts.isVariableDeclaration(declaration) ? declaration.initializer : declaration;
  return ts.isFunctionLike(value) ? value : undefined;
}

function signature({ name, declaration }: Export): string {
  const called = functionOf(declaration);
  if (called === undefined) return name;
  const typed = (node: { readonly type?: ts.Node }): string => (node.type ? `: ${node.type.getText()}` : '');
  const parameters = called.parameters.map((parameter) => parameterName(parameter) + typed(parameter));
  const full = `${name}(${parameters.join(', ')})${typed(called)}`;
  const isShort = full.length <= SHORT && !full.includes('\n') && called.typeParameters === undefined;
  return isShort ? full : `${name}(${called.parameters.map(parameterName).join(', ')})`;
}

function parameterName({
  name,
  dotDotDotToken,
  questionToken,
  initializer,
  type,
}: ts.ParameterDeclaration): string {
  // A destructured parameter has no name, so it takes the last word of its type.
  const word = ts.isIdentifier(name)
    ? name.text
    : (/[A-Z][a-z]+$/.exec(type?.getText() ?? '')?.[0] ?? 'options').toLowerCase();
  return `${dotDotDotToken ? '...' : ''}${word}${(questionToken ?? initializer) ? '?' : ''}`;
}

function firstSentence(declaration: ts.Node): string {
  if (ts.isExportDeclaration(declaration))
    return `From the package ${declaration.moduleSpecifier?.getText().slice(1, -1)}.`;
  const comment = ts.getJSDocCommentsAndTags(declaration).findLast(ts.isJSDoc)?.comment;
  const text = (ts.getTextOfJSDocComment(comment) ?? '').split(/\n\s*\n/)[0].replace(/\s+/g, ' ');
  // A full stop inside a code span does not end the sentence.
  return /^(?:`[^`]*`|[^`])*?\.(?= |$)/.exec(text)?.[0] ?? text;
}
