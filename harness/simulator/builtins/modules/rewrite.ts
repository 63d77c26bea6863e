/**
 * Turns a module into the body of a function, which can run any number of times. Imports and exports are overwritten
 * in place and returned as data. No other character moves, so stacks, source maps and coverage need no translation.
 */
import { createRequire } from 'node:module';
import type * as Acorn from 'acorn';
import { childrenOf } from '../../../base/loading/syntax-tree.ts';

/**
 * Variables of the rewritten code. `IMPORT` replaces `import` in `import()`, and `LINK` in `import.meta`, so both have
 * six characters. `DEFAULT` holds an anonymous default export.
 */
export const IMPORT = '$mport';
export const LINK = '$link$';
export const DEFAULT = '$dflt$';

export interface Imported {
  /** An index of `requests`. */
  readonly request: number;
  /** Absent for the namespace. */
  readonly name?: string;
}

type Edit = readonly [start: number, end: number, text: string];

/** What the parser has learnt about a module. It is plain data, because it is cached on disk. */
export interface Outline {
  readonly edits: Edit[];
  /** The specifiers of the static imports, in order. */
  readonly requests: string[];
  readonly imports: [variable: string, from: Imported][];
  /** A number is an index of `variables`. */
  readonly exports: [name: string, from: Imported | number][];
  /** The exported variables. A mutable one may change after the module's top level has ended. */
  readonly variables: { readonly name: string; readonly isMutable: boolean }[];
  /** The requests of `export *`. */
  readonly stars: number[];
  hasAwait: boolean;
}

export function outlineModule(text: string, sourceType: 'module' | 'commonjs'): Outline {
  // The parser is loaded only now, because a process that finds all outlines in the cache does not need it.
  const acorn = createRequire(import.meta.url)('acorn') as typeof Acorn;
  return new OutlineBuilder(text).read(acorn.parse(text, { ecmaVersion: 'latest', sourceType }));
}

/** Pads each replacement with spaces to the length of what it replaces, and keeps line breaks. */
export function applyEdits(text: string, edits: readonly Edit[]): string {
  let result = '';
  for (const [start, end, replacement] of edits.toSorted((a, b) => a[0] - b[0])) {
    // `.` matches no line break. The replacement takes the place of the first characters, and the rest become spaces.
    let seen = 0;
    const blanks = text.slice(start, end).replaceAll(/./g, () => (++seen <= replacement.length ? '' : ' '));
    result += text.slice(result.length, start) + replacement + blanks;
  }
  return result + text.slice(result.length);
}

class OutlineBuilder {
  readonly #outline: Outline = {
    edits: [],
    requests: [],
    imports: [],
    exports: [],
    variables: [],
    stars: [],
    hasAwait: false,
  };
  readonly #text: string;
  /** The variable behind each exported name. */
  readonly #exported = new Map<string, string>();
  /** The names that functions assign to. Scopes are ignored, because a wrongly mutable export is only slower. */
  readonly #assigned = new Set<string>();

  constructor(text: string) {
    this.#text = text;
  }

  read(program: Acorn.Program): Outline {
    this.#visit(program, false);
    const { imports, exports, variables } = this.#outline;
    const imported = new Map(imports);
    for (const [exported, name] of this.#exported) {
      exports.push([exported, imported.get(name) ?? variables.length]);
      if (!imported.has(name)) variables.push({ name, isMutable: this.#assigned.has(name) });
    }
    return this.#outline;
  }

  #visit(node: Acorn.AnyNode, isInFunction: boolean): void {
    if (node.type === 'ImportDeclaration') this.#readImport(node);
    else if (node.type === 'ExportNamedDeclaration') this.#readExport(node);
    else if (node.type === 'ExportAllDeclaration') this.#readStar(node);
    else if (node.type === 'ExportDefaultDeclaration') this.#readDefault(node);
    else if (node.type === 'ImportExpression') this.#replaceKeyword(node.start, IMPORT);
    else if (node.type === 'MetaProperty' && node.meta.name === 'import')
      this.#replaceKeyword(node.start, LINK);
    else if ('callee' in node) this.#readCall(node);
    if (isInFunction) for (const name of listAssignedNames(node)) this.#assigned.add(name);
    else this.#outline.hasAwait ||= isAwait(node);
    // The initializer of a class field runs later, as the body of a function does.
    const beginsFunction = 'params' in node || node.type === 'PropertyDefinition';
    for (const child of childrenOf(node)) this.#visit(child, isInFunction || beginsFunction);
  }

  #replaceKeyword(start: number, variable: string): void {
    this.#outline.edits.push([start, start + 'import'.length, variable]);
  }

  /** The semicolon ends a previous statement that has none. */
  #overwrite(start: number, end: number, replacement = ''): void {
    this.#outline.edits.push([start, end, `;${replacement}`]);
  }

  #addRequest(source: Acorn.Literal): number {
    return this.#outline.requests.push(readName(source)) - 1;
  }

  #readImport(node: Acorn.ImportDeclaration): void {
    const request = this.#addRequest(node.source);
    for (const part of node.specifiers) {
      const name = part.type === 'ImportSpecifier' ? readName(part.imported) : 'default';
      const from = part.type === 'ImportNamespaceSpecifier' ? { request } : { request, name };
      this.#outline.imports.push([part.local.name, from]);
    }
    this.#overwrite(node.start, node.end);
  }

  #readExport({ start, end, source, specifiers, declaration }: Acorn.ExportNamedDeclaration): void {
    const request = source ? this.#addRequest(source) : undefined;
    for (const { local, exported } of specifiers) {
      if (request === undefined) this.#exported.set(readName(exported), readName(local));
      else this.#outline.exports.push([readName(exported), { request, name: readName(local) }]);
    }
    const declared = declaration?.type === 'VariableDeclaration' ? declaration.declarations : [declaration];
    for (const name of declared.flatMap((part) => (part ? listBoundNames(part.id) : [])))
      this.#exported.set(name, name);
    this.#overwrite(start, declaration?.start ?? end);
  }

  #readStar({ start, end, source, exported }: Acorn.ExportAllDeclaration): void {
    const request = this.#addRequest(source);
    if (exported) this.#outline.exports.push([readName(exported), { request }]);
    else this.#outline.stars.push(request);
    this.#overwrite(start, end);
  }

  #readDefault({ start, declaration }: Acorn.ExportDefaultDeclaration): void {
    const isDeclared = declaration.type === 'FunctionDeclaration' || declaration.type === 'ClassDeclaration';
    this.#exported.set('default', (isDeclared ? declaration.id?.name : undefined) ?? DEFAULT);
    if (!isDeclared) this.#overwrite(start, this.#findEnd('default', start), `let ${DEFAULT}=`);
    else if (declaration.id) this.#overwrite(start, declaration.start);
    else if (declaration.type === 'ClassDeclaration')
      this.#overwrite(start, this.#findEnd('class', start), `class ${DEFAULT}`);
    else {
      const keywords = `${declaration.async ? 'async ' : ''}function${declaration.generator ? '*' : ''}`;
      this.#overwrite(start, this.#findEnd('(', start), `${keywords} ${DEFAULT}(`);
    }
  }

  /** The end of the next such token outside comments. */
  #findEnd(token: string, start: number): number {
    const tokens = /\/\*[^]*?\*\/|\/\/.*|\w+|\S/g;
    tokens.lastIndex = start;
    let match = tokens.exec(this.#text);
    while (match !== null && match[0] !== token) match = tokens.exec(this.#text);
    return tokens.lastIndex;
  }

  /** Libraries write `Function('name', 'return import(name)')`, so that TypeScript does not make it a `require`. */
  #readCall({ callee, arguments: given }: Acorn.CallExpression | Acorn.NewExpression): void {
    if (callee.type !== 'Identifier' || (callee.name !== 'Function' && callee.name !== 'eval')) return;
    const code = given.at(-1);
    if (code?.type !== 'TemplateLiteral' && code?.type !== 'Literal') return;
    for (const { start, end } of code.type === 'Literal' ? [code] : code.quasis)
      for (const { index } of this.#text.slice(start, end).matchAll(/(?<![\w$.])import\(/g))
        this.#replaceKeyword(start + index, IMPORT);
  }
}

function readName(node: Acorn.Identifier | Acorn.Literal): string {
  return node.type === 'Identifier' ? node.name : String(node.value);
}

function isAwait(node: Acorn.AnyNode): boolean {
  if (node.type === 'VariableDeclaration') return node.kind === 'await using';
  return node.type === 'AwaitExpression' || (node.type === 'ForOfStatement' && node.await);
}

function listAssignedNames(node: Acorn.AnyNode): string[] {
  if (node.type === 'UpdateExpression') return listBoundNames(node.argument);
  const isLoop = node.type === 'ForInStatement' || node.type === 'ForOfStatement';
  return isLoop || node.type === 'AssignmentExpression' ? listBoundNames(node.left) : [];
}

function listBoundNames(node: Acorn.AnyNode): string[] {
  if (node.type === 'Identifier') return [node.name];
  if (node.type === 'Property') return listBoundNames(node.value);
  if (node.type === 'AssignmentPattern') return listBoundNames(node.left);
  return /Pattern$|^RestElement$/.test(node.type) ? childrenOf(node).flatMap(listBoundNames) : [];
}
