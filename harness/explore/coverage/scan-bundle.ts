/**
 * Finds the assertions and the points in the bundle of a node program. Only the code that the program's `node` export
 * can reach counts. The bundle has more than that, such as the target's clients: esbuild cannot drop
 * `export default defineTarget(…)`, because a call may have effects.
 *
 * In this file, a *node* is a node of the syntax tree.
 */
import type { AnyNode } from 'acorn';
import { childrenOf } from '../../base/loading/syntax-tree.ts';
import { type AssertionCalls, findAssertionCalls } from './assertion-calls.ts';
import { GENERATED_ENTRY } from './bundle-program.ts';
import { type ProbedPoint, findScriptPoints } from './find-points.ts';
import { ParsedScript, listAllNodes } from './syntax.ts';

/** `url` is the URL of the program's module. Throws if points are wanted and the program has none. */
export function scanBundle(
  text: string,
  url: string,
  { withPoints }: { withPoints: boolean },
): { calls: AssertionCalls; points: ProbedPoint[] } {
  const bundle = new ParsedScript(text, url);
  const reachable = listReachable(bundle.statements);
  const points = withPoints ? findProgramPoints(bundle, reachable) : [];
  return { calls: findAssertionCalls(bundle, reachable.flatMap(listAllNodes)), points };
}

function findProgramPoints(bundle: ParsedScript, nodes: readonly AnyNode[]): ProbedPoint[] {
  const points = findScriptPoints(bundle, nodes).filter(({ probe }) => !probe.file.endsWith(GENERATED_ENTRY));
  if (points.length === 0) throw new Error('all its code is in packages, so it has no coverage');
  return points;
}

/** The statements that run for their effects, and the declarations that they use, directly or indirectly. */
function listReachable(statements: readonly AnyNode[]): AnyNode[] {
  // In `var a = …, b = …`, only one of the variables may be used.
  const topLevel = statements.flatMap((node): AnyNode[] =>
    node.type === 'VariableDeclaration' ? node.declarations : [node],
  );
  const declarationsByName = new Map(
    topLevel.flatMap((node) => listDeclaredNames(node).map((name) => [name, node] as const)),
  );
  const reachable = new Set(topLevel.filter((node) => !isDeclaration(node)));
  // The loop also visits what it adds. It can ignore scopes: esbuild gives no inner variable a top-level name.
  for (const node of reachable) {
    for (const name of listVariableNames(node)) {
      const declaration = declarationsByName.get(name);
      if (declaration !== undefined) reachable.add(declaration);
    }
  }
  return topLevel.filter((node) => reachable.has(node));
}

function isDeclaration(node: AnyNode): boolean {
  return 'id' in node;
}

function listDeclaredNames(node: AnyNode): string[] {
  return 'id' in node && node.id ? listVariableNames(node.id) : [];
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
