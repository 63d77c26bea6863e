/**
 * Reads a bundle from esbuild: which of its code the program can reach, and the lines, functions and branches in it.
 * They come from the syntax and not from V8, because V8 does not know code that it has never compiled.
 */
import module, { type SourceMapPayload, type SourceMapping } from 'node:module';
import { fileURLToPath } from 'node:url';
import { type AnyNode, type Function as FunctionNode, type Program, parse } from 'acorn';
import { attempt } from '../../base/attempt.ts';
import { childrenOf } from '../../base/loading/syntax-tree.ts';
import type { Point, PointKind } from './tally.ts';

/** A position in a source file and in the bundle. Lines and columns count from 1. */
export interface Place {
  readonly file: string;
  readonly line: number;
  readonly column: number;
  readonly offset: number;
}

/** A point has been reached if the code at `probe` has run. */
export interface ProbedPoint {
  readonly point: Point;
  readonly probe: Place;
}

/** Nodes that make their line a line of code, besides functions. */
const CODE =
  /^(?!Block|Empty).*Statement$|^(VariableDeclaration|SwitchCase|Identifier|Literal|ThisExpression)$/;

export class Bundle {
  readonly program: Program;
  readonly #text: string;
  readonly #map: module.SourceMap | undefined;
  readonly #url: string;

  /** @param isMapped whether the text has an inline source map, whose paths are relative to `url` */
  constructor(text: string, url: string, isMapped = true) {
    this.#map = isMapped ? readInlineMap(text) : undefined;
    this.#text = text;
    this.#url = url;
    const read = (sourceType: 'module' | 'commonjs'): Program =>
      parse(text, { ecmaVersion: 'latest', sourceType, locations: true });
    this.program = attempt(() => read('module')) ?? read('commonjs');
  }

  /** esbuild writes exports apart from their declarations, so this leaves out no code. */
  get statements(): AnyNode[] {
    return this.program.body.filter(({ type }) => !/^(Import|Export)/.test(type));
  }

  /**
   * The statements that run for their effects, and the declarations that they need. esbuild keeps more: it cannot drop
   * `export default defineTarget(…)`, because a call may have effects.
   */
  reachable(): AnyNode[] {
    const parts = this.statements.flatMap((node): AnyNode[] =>
      node.type === 'VariableDeclaration' ? node.declarations : [node],
    );
    const declared = new Map(
      parts.flatMap((node) =>
        'id' in node && node.id ? namesIn(node.id).map((name) => [name, node] as const) : [],
      ),
    );
    const kept = new Set(parts.filter((node) => !('id' in node)));
    // The loop also visits what it adds. esbuild gives no inner variable the name of a top-level one.
    for (const node of kept) for (const name of namesIn(node)) kept.add(declared.get(name) ?? node);
    return parts.filter((node) => kept.has(node));
  }

  /** Undefined for code that esbuild has added. */
  placeOf({ loc, start }: AnyNode): (Place & { readonly name?: string | undefined }) | undefined {
    const { line = 0, column = 0 } = loc?.start ?? {};
    if (this.#map === undefined)
      return { file: fileURLToPath(this.#url), line, column: column + 1, offset: start };
    const entry = this.#map.findEntry(line - 1, column) as SourceMapping & { readonly name?: string };
    if (entry.generatedLine !== line - 1) return undefined;
    return {
      file: fileURLToPath(new URL(entry.originalSource, this.#url)),
      line: entry.originalLine + 1,
      column: entry.originalColumn + 1,
      offset: start,
      name: entry.name,
    };
  }

  /** The points in these nodes. A line may come several times: its first point stands for it. */
  pointsIn(nodes: readonly AnyNode[]): ProbedPoint[] {
    const found: ProbedPoint[] = [];
    const add = (kind: PointKind, node: AnyNode, name = '', probed = node): void => {
      const [place, probe] = [this.placeOf(node), this.placeOf(probed)];
      if (place === undefined || probe?.file !== place.file) return;
      found.push({ point: [kind, place.line, kind === 'line' ? 0 : place.column, name], probe });
    };
    const visit = (node: AnyNode, label?: AnyNode): void => {
      if (isNaming(node)) return;
      const defined = functionOf(node);
      if (defined !== undefined) {
        // The head of a function counts as reached when the function is called, not when it is defined.
        add('line', node, '', defined.body);
        add('function', node, this.#nameOf(defined.id ?? labelOf(node) ?? label), defined.body);
        visit(defined.body);
        return;
      }
      if (CODE.test(node.type)) add('line', node);
      for (const [name, branch] of branchesOf(node)) if (branch) add('branch', branch, name);
      for (const child of runningChildrenOf(node)) visit(child, labelOf(node));
    };
    for (const node of nodes) visit(node);
    return found;
  }

  #nameOf(label: AnyNode | undefined): string {
    if (label === undefined) return '(anonymous)';
    return this.placeOf(label)?.name ?? this.#text.slice(label.start, label.end).replaceAll(/[\s,"]/g, '');
  }
}

function readInlineMap(text: string): module.SourceMap {
  const map = text.slice(text.lastIndexOf('//# sourceMappingURL=')).split(/[,\n]/)[1];
  return new module.SourceMap(JSON.parse(Buffer.from(map, 'base64').toString()) as SourceMapPayload);
}

/** The node and all nodes in it. */
export function allIn(node: AnyNode, found: AnyNode[] = []): AnyNode[] {
  found.push(node);
  for (const child of childrenOf(node)) allIn(child, found);
  return found;
}

/** The names of the variables in a node, without those of properties. */
function namesIn(node: AnyNode): string[] {
  if (node.type === 'Identifier') return [node.name];
  const label = 'computed' in node && !node.computed ? ('key' in node ? node.key : node.property) : undefined;
  return childrenOf(node).flatMap((child) => (child === label ? [] : namesIn(child)));
}

/** Leaves out the names of fields and caught errors, which are no code of their own. */
function runningChildrenOf(node: AnyNode): AnyNode[] {
  if (node.type === 'PropertyDefinition') return node.value ? [node.value] : [];
  return node.type === 'CatchClause' ? [node.body] : childrenOf(node);
}

function functionOf(node: AnyNode): FunctionNode | undefined {
  const isMethod =
    node.type === 'MethodDefinition' || (node.type === 'Property' && (node.method || node.kind !== 'init'));
  const inner = isMethod ? node.value : node;
  return 'params' in inner ? inner : undefined;
}

/** The name under which a node defines its value. */
function labelOf(node: AnyNode): AnyNode | undefined {
  if (node.type === 'VariableDeclarator') return node.id;
  return 'key' in node ? node.key : undefined;
}

/** A statement that esbuild adds for `keepNames`. It maps to the function that it names. */
function isNaming(node: AnyNode): boolean {
  if (node.type !== 'ExpressionStatement' || node.expression.type !== 'CallExpression') return false;
  return node.expression.callee.type === 'Identifier' && /^__name\d*$/.test(node.expression.callee.name);
}

/** The branches for which V8 has a counter. It has none for an `else` that is not written. */
function branchesOf(node: AnyNode): [string, AnyNode | null | undefined][] {
  if (node.type === 'IfStatement' || node.type === 'ConditionalExpression')
    return [
      ['then', node.consequent],
      ['else', node.alternate],
    ];
  if (node.type === 'LogicalExpression') return [[node.operator, node.right]];
  if (node.type === 'CatchClause') return [['catch', node.body]];
  return node.type === 'SwitchCase' ? [['case', node]] : [];
}
