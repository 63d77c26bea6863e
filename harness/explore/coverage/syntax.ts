/**
 * Parses JavaScript and finds the *points* of code coverage in it: its lines, functions and branches. program.ts and
 * application.ts use it to list all points before a search, and counters.ts to find them again in the scripts that V8
 * runs. The points come from the syntax and not from V8, because V8 knows nothing of code that it has never compiled.
 *
 * The text is usually the output of esbuild, and its inline source map leads back to the user's files. In this file, a
 * *node* is a node of the syntax tree.
 */
import module, { type SourceMapPayload, type SourceMapping } from 'node:module';
import { fileURLToPath } from 'node:url';
import { type AnyNode, type Function as FunctionNode, type Program, parse } from 'acorn';
import { attempt } from '../../base/attempt.ts';
import { childrenOf } from '../../base/loading/syntax-tree.ts';
import type { Point, PointKind } from './tally.ts';

export interface Position {
  /** The absolute path of the user's source file. */
  readonly file: string;
  /** The line and the column in that file, both from 1. */
  readonly line: number;
  readonly column: number;
  /** The index of the character in the parsed text, from 0. */
  readonly offset: number;
}

/** A point counts as reached if the code at `probe` has run. For example, the probe of a function is its body. */
export interface ProbedPoint {
  readonly point: Point;
  readonly probe: Position;
}

/** Besides functions and most statements, these types of nodes make their line count as a line of code. */
const OTHER_CODE_TYPES = ['VariableDeclaration', 'SwitchCase', 'Identifier', 'Literal', 'ThisExpression'];
/** The helper that esbuild calls to preserve the name of a function. It may have a suffix, as in `__name2`. */
const KEEP_NAME_HELPER = /^__name\d*$/;
/** What the name of a function loses when it is taken from the text: the key `"get user"` becomes `getuser`. */
const REMOVED_FROM_NAMES = /[\s,"]/g;

export class ParsedScript {
  readonly program: Program;
  readonly #text: string;
  readonly #url: string;
  readonly #sourceMap: module.SourceMap | undefined;

  /** The paths in the text's inline source map are relative to `url`. Without a map, the text is the file at `url`. */
  constructor(text: string, url: string, { hasSourceMap = true } = {}) {
    this.#sourceMap = hasSourceMap ? readInlineSourceMap(text) : undefined;
    this.#text = text;
    this.#url = url;
    const parseAs = (sourceType: 'module' | 'commonjs'): Program =>
      parse(text, { ecmaVersion: 'latest', sourceType, locations: true });
    this.program = attempt(() => parseAs('module')) ?? parseAs('commonjs');
  }

  /** The top-level statements without imports and exports. esbuild writes exports apart from their declarations. */
  get statements(): AnyNode[] {
    return this.program.body.filter(({ type }) => !type.startsWith('Import') && !type.startsWith('Export'));
  }

  /**
   * The top-level statements that run for their effects, and the declarations that they use, directly or indirectly.
   * esbuild keeps more than that: it cannot drop `export default defineTarget(…)`, because a call may have effects.
   */
  listReachable(): AnyNode[] {
    const topLevel = this.statements.flatMap((node): AnyNode[] =>
      node.type === 'VariableDeclaration' ? node.declarations : [node],
    );
    const declarationsByName = new Map<string, AnyNode>();
    for (const node of topLevel)
      if ('id' in node && node.id)
        for (const name of listVariableNames(node.id)) declarationsByName.set(name, node);
    const reachable = new Set(topLevel.filter((node) => !('id' in node)));
    // The loop also visits what it adds. It can ignore scopes: esbuild gives no inner variable a top-level name.
    for (const node of reachable) {
      for (const name of listVariableNames(node)) {
        const declaration = declarationsByName.get(name);
        if (declaration !== undefined) reachable.add(declaration);
      }
    }
    return topLevel.filter((node) => reachable.has(node));
  }

  /** Where the node is in the user's files, with an identifier's original name. Undefined if esbuild added the node. */
  findPosition({ loc, start }: AnyNode): (Position & { readonly name?: string | undefined }) | undefined {
    // acorn counts lines from 1 and columns from 0. A source map counts both from 0.
    const { line = 0, column = 0 } = loc?.start ?? {};
    if (this.#sourceMap === undefined)
      return { file: fileURLToPath(this.#url), line, column: column + 1, offset: start };
    const entry = this.#sourceMap.findEntry(line - 1, column) as SourceMapping & { readonly name?: string };
    // For a line without mappings, `findEntry` returns an entry of an earlier line.
    if (entry.generatedLine !== line - 1) return undefined;
    return {
      file: fileURLToPath(new URL(entry.originalSource, this.#url)),
      line: entry.originalLine + 1,
      column: entry.originalColumn + 1,
      offset: start,
      name: entry.name,
    };
  }

  /** The points in these nodes. A line occurs once for each piece of code on it, and callers use its first point. */
  findPoints(nodes: readonly AnyNode[]): ProbedPoint[] {
    const points: ProbedPoint[] = [];
    const addPoint = (kind: PointKind, node: AnyNode, { name = '', probeNode = node } = {}): void => {
      const position = this.findPosition(node);
      const probe = this.findPosition(probeNode);
      if (position === undefined || probe?.file !== position.file) return;
      points.push({ point: [kind, position.line, kind === 'line' ? 0 : position.column, name], probe });
    };
    // `parentName` names an anonymous function after its variable or property, as in `const retry = () => …`.
    const visit = (node: AnyNode, parentName?: AnyNode): void => {
      if (isKeepNameCall(node)) return;
      const definition = findFunction(node);
      if (definition !== undefined) {
        const name = this.#formatName(definition.id ?? findDeclaredName(node) ?? parentName);
        // The head of a function counts as reached when the function is called, and not when it is defined.
        addPoint('line', node, { probeNode: definition.body });
        addPoint('function', node, { name, probeNode: definition.body });
        visit(definition.body);
        return;
      }
      if (countsAsCode(node)) addPoint('line', node);
      for (const { name, body } of listBranches(node)) addPoint('branch', body, { name });
      for (const child of listExecutedChildren(node)) visit(child, findDeclaredName(node));
    };
    for (const node of nodes) visit(node);
    return points;
  }

  /** Prefers the name in the source map, because esbuild may have renamed the function. */
  #formatName(nameNode: AnyNode | undefined): string {
    if (nameNode === undefined) return '(anonymous)';
    const written = this.#text.slice(nameNode.start, nameNode.end);
    return this.findPosition(nameNode)?.name ?? written.replaceAll(REMOVED_FROM_NAMES, '');
  }
}

/** Reads the last comment of the form `sourceMappingURL=data:application/json;base64,<map>`. */
function readInlineSourceMap(text: string): module.SourceMap {
  const comment = text.slice(text.lastIndexOf('//# sourceMappingURL='));
  const [, base64] = comment.split(/[,\n]/);
  return new module.SourceMap(JSON.parse(Buffer.from(base64, 'base64').toString()) as SourceMapPayload);
}

/** The node and all nodes inside it, with each parent before its children. */
export function listAllNodes(root: AnyNode): AnyNode[] {
  const nodes: AnyNode[] = [];
  const visit = (node: AnyNode): void => {
    nodes.push(node);
    for (const child of childrenOf(node)) visit(child);
  };
  visit(root);
  return nodes;
}

/** The names of the variables in a node. For `user.name + user[field]`, these are `user`, `user` and `field`. */
function listVariableNames(node: AnyNode): string[] {
  if (node.type === 'Identifier') return [node.name];
  const propertyName = findPropertyName(node);
  return childrenOf(node).flatMap((child) => (child === propertyName ? [] : listVariableNames(child)));
}

/** The `name` in `user.name` or `{ name: 1 }`. Undefined for a computed name, and for other nodes. */
function findPropertyName(node: AnyNode): AnyNode | undefined {
  if (!('computed' in node) || node.computed) return undefined;
  return 'key' in node ? node.key : node.property;
}

function countsAsCode({ type }: AnyNode): boolean {
  if (type === 'BlockStatement' || type === 'EmptyStatement') return false;
  return type.endsWith('Statement') || OTHER_CODE_TYPES.includes(type);
}

/** The node's children without the name of a class field or of a caught error, which are not code that runs. */
function listExecutedChildren(node: AnyNode): AnyNode[] {
  if (node.type === 'PropertyDefinition') return node.value ? [node.value] : [];
  return node.type === 'CatchClause' ? [node.body] : childrenOf(node);
}

/** The function that the node is, or that it defines as a method, getter or setter. Undefined for other nodes. */
function findFunction(node: AnyNode): FunctionNode | undefined {
  const isObjectMethod = node.type === 'Property' && (node.method || node.kind !== 'init');
  const candidate = isObjectMethod || node.type === 'MethodDefinition' ? node.value : node;
  return 'params' in candidate ? candidate : undefined;
}

/** The name of the variable, property or method that the node declares. Undefined for other nodes. */
function findDeclaredName(node: AnyNode): AnyNode | undefined {
  if (node.type === 'VariableDeclarator') return node.id;
  return 'key' in node ? node.key : undefined;
}

/** Whether esbuild has added the statement for `keepNames`. It maps to the function's line, but is not its code. */
function isKeepNameCall(node: AnyNode): boolean {
  if (node.type !== 'ExpressionStatement' || node.expression.type !== 'CallExpression') return false;
  const { callee } = node.expression;
  return callee.type === 'Identifier' && KEEP_NAME_HELPER.test(callee.name);
}

/** The branches of the node for which V8 has a counter. It has none for an `else` that is not written. */
function listBranches(node: AnyNode): { name: string; body: AnyNode }[] {
  if (node.type === 'IfStatement' || node.type === 'ConditionalExpression') {
    const thenBranch = { name: 'then', body: node.consequent };
    return node.alternate ? [thenBranch, { name: 'else', body: node.alternate }] : [thenBranch];
  }
  if (node.type === 'LogicalExpression') return [{ name: node.operator, body: node.right }];
  if (node.type === 'CatchClause') return [{ name: 'catch', body: node.body }];
  return node.type === 'SwitchCase' ? [{ name: 'case', body: node }] : [];
}
