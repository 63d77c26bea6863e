/** Makes a page for each entry point of the package, from the declarations of everything that it exports. */
import ts from 'typescript';
import { type Export, listExports, loadValues } from './exports.ts';
import { formatTable, listFields } from './fields.ts';
import { listNamedTypes } from './named-types.ts';
import { findWorkloadAnchor } from './workloads.ts';
import { toSentences, wrap } from './wrap.ts';

const GENERATED = '<!-- Written by "npm run tool -- reference" from the types. Do not edit. -->';

const OTHERS = `The [API](../api.md) uses these types, which cannot be imported by name. To refer to such a type, index
an exported type that uses it. For example, \`NodeContext['disk']\` is the type \`NodeDisk\`.`;

/** What a reader needs to know before the list of an entry point's exports. */
const INTRODUCTIONS: Readonly<Record<string, string | undefined>> = {
  splitbrain: `Most of the functions create or combine [generators](../../guides/workloads.md#generators), which produce
    a workload's operations. A generator hands each operation to a *thread*, which is one client or the nemesis. A
    *client process* is the number under which the history records a client's operations. After an operation with an
    unknown outcome, the thread continues as a new process. *Final operations* run after all faults are healed. A field
    whose name ends in \`Ms\` is in milliseconds.`,
  'splitbrain/suite': `Each item of a configuration's \`tests\` becomes one or more *entries*. If an option is a list,
    each of its values gets an entry. For example, \`{ target: './etcd.ts', nemesis: ['partition', 'kill'] }\` becomes
    two entries. Each entry has its own runs and its own verdict.`,
  'splitbrain/checkers': `A description that begins with "Fails if" belongs to a checker, or to a function that creates
    a checker. Add the checker to the \`checkers\` of a workload or target. The functions whose names begin with
    \`check\` take a history directly, and return a detailed result.`,
  'splitbrain/maelstrom': `These workloads test programs that speak
    [Maelstrom's protocol](../../guides/external-systems.md#maelstrom).
    List them in the \`workloads\` of a target whose \`system\` is \`maelstrom('./your-program')\`.`,
  'splitbrain/mocha': `Call \`verify\` in a test file, where you would call \`it\`. For example,
    \`verify('./likes.ts', { runtime: 'sim', nemesis: ['partition', 'kill'] })\` defines two tests of the target
    \`likes.ts\`. The first test injects partitions, and the second test kills nodes.`,
  'splitbrain/nemesis': `Each fault type is a \`FaultFamily\` object. You need these objects only for the option
    \`faults\` of [\`clusterProperty\`](explore.md), as in \`{ faults: [partition, kill] }\`. Commands and suites take
    the names in the [table of faults](../faults.md) instead.`,
};

const KINDS = ['Functions', 'Classes', 'Values', 'Types'] as const;

/** A longer signature is shortened to the names of its parameters. */
const SHORT = 44;
/** A longer definition of a type is left out. */
const DEFINITION_MAX = 100;

/** `splitbrain/checkers` has the page `checkers.md`. */
export const nameApiPage = (entry: string): string => `${entry.split('/').at(-1)}.md`;

/** Returns the pages by their file names. `entries` has the source file of each entry point. */
export function makeApiPages(
  program: ts.Program,
  entries: ReadonlyMap<string, string>,
  load: (path: string) => Record<string, SelfDescribing | undefined> = loadValues,
): Map<string, string> {
  const checker = program.getTypeChecker();
  const modules = [...entries].map(([entry, path]) => ({
    file: nameApiPage(entry),
    title: entry,
    lead: `Import these names from \`${entry}\`. The [API overview](../api.md) has the most common names.`,
    names: listExports(program, path).map((each) => ({
      ...each,
      summary: summarise(entry, load(path)[each.name]),
    })),
  }));
  const exported = modules.flatMap(({ names }) => names);
  const others = {
    file: 'other-types.md',
    title: 'Other types',
    lead: OTHERS,
    names: findUnexported(checker, exported),
  };
  const tableLinks = new Map<ts.Node, string>();
  return new Map(
    [...modules, others].map(({ file, title, lead, names }) => {
      const head = [`# ${title}`, GENERATED, lead, wrap(INTRODUCTIONS[title] ?? '')].filter(Boolean);
      const blocks = [...head, ...describeAll(checker, names, file, tableLinks)];
      return [file, exported.reduce(useExportedName, `${blocks.join('\n\n')}\n`)];
    }),
  );
}

/** Workloads and fault types describe themselves for `splitbrain list`, so they need no comment. */
interface SelfDescribing {
  readonly name?: string;
  readonly summary?: string;
  readonly generator?: unknown;
}

function summarise(entry: string, value: SelfDescribing | undefined): string | undefined {
  if (value?.summary === undefined) return undefined;
  if (value.generator === undefined) return toSentences(value.summary);
  const anchor = entry.endsWith('/maelstrom') ? 'maelstrom' : findWorkloadAnchor(value.name);
  return `${toSentences(`clients ${value.summary}`)} See the [workloads](../workloads.md#${anchor}).`;
}

/** Signatures name a type as its source does, and the package may export it by another name. */
function useExportedName(page: string, { name, declaration }: Export): string {
  if (!ts.isInterfaceDeclaration(declaration) && !ts.isTypeAliasDeclaration(declaration)) return page;
  const own = declaration.name.text;
  return own === name ? page : page.replaceAll(new RegExp(`\\b${own}\\b`, 'g'), name);
}

/** Lists and tables in alphabetical order. A type gets its table only once, and later pages link to it. */
function describeAll(
  checker: ts.TypeChecker,
  names: readonly Export[],
  file: string,
  tableLinks: Map<ts.Node, string>,
): string[] {
  const listed: Export[] = [];
  const tables = names
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en'))
    .flatMap((each) => {
      const link = tableLinks.get(each.declaration);
      if (link !== undefined) return [`### ${each.name}`, `See [its fields](${link}).`];
      const table = describeType(checker, each);
      if (table.length === 0) listed.push(each);
      else tableLinks.set(each.declaration, `${file}#${each.name.toLowerCase()}`);
      return table;
    });
  return [...groups(listed), ...(tables.length > 0 ? ['## Object types'] : []), ...tables];
}

/**
 * The types that the entries of exports name, but that are not exported. From those, only aliases without fields are
 * followed further: following all types would put most of the harness on the page.
 */
function findUnexported(checker: ts.TypeChecker, exported: readonly Export[]): Export[] {
  const known = new Map(exported.map((each) => [each.declaration, each]));
  const direct = new Set(known.keys());
  // A Map's iterator also visits the entries that are added on the way.
  for (const each of known.values()) {
    const shown = describeType(checker, each).at(-1) ?? signature(each);
    for (const named of listNamedTypes(checker, each.declaration, shown)) {
      const isWanted = direct.has(each.declaration) || describeType(checker, named).length === 0;
      if (isWanted && !known.has(named.declaration)) known.set(named.declaration, named);
    }
  }
  return [...known.values()].filter(({ declaration }) => !direct.has(declaration));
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

/** A list for each kind. */
function groups(exports: readonly Export[]): string[] {
  return KINDS.flatMap((kind) => {
    const items = exports
      .filter(({ declaration }) => kindOf(declaration) === kind)
      .map((each) => [`\`${signature(each)}\``, each.summary ?? firstSentence(each.declaration)])
      .map((parts) => parts.filter(Boolean).join(': '));
    return items.length === 0 ? [] : [`## ${kind}`, items.map((item) => wrap(`- ${item}`, '  ')).join('\n')];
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
  if (ts.isTypeAliasDeclaration(declaration)) return defineAlias(name, declaration);
  const called = functionOf(declaration);
  if (called === undefined) return name;
  const typed = (node: { readonly type?: ts.Node }): string => (node.type ? `: ${node.type.getText()}` : '');
  const parameters = called.parameters.map((parameter) => parameterName(parameter) + typed(parameter));
  const full = `${name}(${parameters.join(', ')})${typed(called)}`;
  const isShort = full.length <= SHORT && !full.includes('\n') && called.typeParameters === undefined;
  return isShort ? full : `${name}(${called.parameters.map(parameterName).join(', ')})`;
}

function defineAlias(name: string, { type, typeParameters }: ts.TypeAliasDeclaration): string {
  const text = type
    .getText()
    .replace(/\/\*.*?\*\/|readonly |^\| /gs, '')
    .replace(/\s+/g, ' ');
  // Definitions that compute a type tell a reader less than their comment does.
  const isPlain = text.length <= DEFINITION_MAX && !/`|< |\b(?:extends|keyof|typeof|infer)\b/.test(text);
  const parameters = typeParameters ? `<${typeParameters.map((each) => each.name.text).join(', ')}>` : '';
  return isPlain ? `${name}${parameters} = ${text}` : name;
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
  const comment = ts.getJSDocCommentsAndTags(declaration).findLast(ts.isJSDoc)?.comment;
  if (comment === undefined && ts.isExportDeclaration(declaration))
    return `From the package ${declaration.moduleSpecifier?.getText().slice(1, -1)}.`;
  const text = (ts.getTextOfJSDocComment(comment) ?? '').split(/\n\s*\n/)[0].replace(/\s+/g, ' ');
  // A full stop inside a code span does not end the sentence.
  return /^(?:`[^`]*`|[^`])*?\.(?= |$)/.exec(text)?.[0] ?? text;
}
