/**
 * Finds the points in a parsed script. They come from the syntax and not from V8, because V8 knows nothing of code that
 * it has never compiled. In this file, a *node* is a node of the syntax tree.
 */
import type { AnyNode, Function as FunctionNode } from 'acorn';
import { childrenOf } from '../../base/loading/syntax-tree.ts';
import type { Point, PointKind } from './tally.ts';
import type { ParsedScript, Position } from './syntax.ts';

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

/** The points in these nodes. A line occurs once for each piece of code on it, and callers use its first point. */
export function findScriptPoints(script: ParsedScript, nodes: readonly AnyNode[]): ProbedPoint[] {
  const points: ProbedPoint[] = [];
  const addPoint = (kind: PointKind, node: AnyNode, { name = '', probeNode = node } = {}): void => {
    const position = script.findPosition(node);
    const probe = script.findPosition(probeNode);
    // Code that esbuild has generated has no position of its own in the user's file.
    if (position === undefined || probe?.file !== position.file) return;
    points.push({ point: [kind, position.line, kind === 'line' ? 0 : position.column, name], probe });
  };
  // `parentName` names an anonymous function after its variable or property, as in `const retry = () => …`.
  const visit = (node: AnyNode, parentName?: AnyNode): void => {
    if (isKeepNameCall(node)) return;
    const definition = findFunction(node);
    if (definition !== undefined) {
      const name = formatFunctionName(script, definition.id ?? findDeclaredName(node) ?? parentName);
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
function formatFunctionName(script: ParsedScript, nameNode: AnyNode | undefined): string {
  if (nameNode === undefined) return '(anonymous)';
  return script.findPosition(nameNode)?.name ?? script.getText(nameNode).replaceAll(REMOVED_FROM_NAMES, '');
}

function countsAsCode({ type }: AnyNode): boolean {
  if (type === 'BlockStatement' || type === 'EmptyStatement') return false;
  return type.endsWith('Statement') || OTHER_CODE_TYPES.includes(type);
}

function listExecutedChildren(node: AnyNode): AnyNode[] {
  if (node.type === 'PropertyDefinition') return node.value ? [node.value] : [];
  return node.type === 'CatchClause' ? [node.body] : childrenOf(node);
}

function findFunction(node: AnyNode): FunctionNode | undefined {
  const isObjectMethod = node.type === 'Property' && (node.method || node.kind !== 'init');
  const candidate = isObjectMethod || node.type === 'MethodDefinition' ? node.value : node;
  return 'params' in candidate ? candidate : undefined;
}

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
