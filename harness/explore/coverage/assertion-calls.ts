/**
 * Finds the calls of splitbrain's assertions in the bundle of a node program, for program.ts. `always(condition, name)`
 * must hold whenever it is evaluated, and `sometimes(condition, name)` should be true in at least one run. An assertion
 * that no run reaches leaves no trace in the logs, so only the source can tell that it exists.
 */
import type { AnyNode, CallExpression, Program } from 'acorn';
import { fromHere } from '../../base/shell.ts';
import type { ParsedScript } from './syntax.ts';
import { ASSERTION_KINDS, type Assertion } from './tally.ts';

export interface AssertionCalls {
  /** The calls whose name is a plain string. */
  readonly assertions: Assertion[];
  /** The `file:line` of each call of `sometimes` whose name is computed, and so is unknown before it runs. */
  readonly unnamed: readonly string[];
}

/** Matches a call such as `sometimes(`, also as esbuild renames it (`sometimes2(`), or an import `sometimes as …`. */
const ASSERTION_MENTION = /\b(sometimes|always)(\d*\(| as )/;
/** The modules of splitbrain that export the assertions: harness/index.ts and harness/node/assertions.ts. */
const ASSERTION_MODULE = /\/harness\/(index|node\/assertions)\.[jt]s$/;
/** Stands for an import of the whole module, as in `import * as splitbrain from 'splitbrain'`. */
const WHOLE_MODULE = '*';

/** A quick test that saves parsing a bundle which certainly has no assertion. */
export function mayHaveAssertions(bundleText: string): boolean {
  return ASSERTION_MENTION.test(bundleText);
}

/** @param nodes the nodes of the bundle's syntax tree among which to look for calls */
export function findAssertionCalls(bundle: ParsedScript, nodes: readonly AnyNode[]): AssertionCalls {
  const imports = listImports(bundle.program);
  const assertions: Assertion[] = [];
  const unnamed: string[] = [];
  for (const node of nodes) {
    if (node.type !== 'CallExpression') continue;
    const kind = findAssertionKind(node, imports);
    const position = kind && bundle.findPosition(node);
    if (kind === undefined || position === undefined) continue;
    const at = `${fromHere(position.file)}:${position.line}`;
    const nameArgument = node.arguments.at(1);
    if (nameArgument?.type === 'Literal' && typeof nameArgument.value === 'string')
      assertions.push({ kind, name: nameArgument.value, at });
    else if (kind === 'sometimes') unnamed.push(at);
  }
  return { assertions, unnamed };
}

/** What the bundle imports from splitbrain: the exported name or `WHOLE_MODULE`, by the local name in the bundle. */
function listImports(program: Program): Map<string, string> {
  const imports = new Map<string, string>();
  for (const node of program.body) {
    if (node.type !== 'ImportDeclaration' || !ASSERTION_MODULE.test(String(node.source.value))) continue;
    for (const specifier of node.specifiers) {
      const exported =
        specifier.type === 'ImportSpecifier' ? readIdentifier(specifier.imported) : WHOLE_MODULE;
      imports.set(specifier.local.name, exported);
    }
  }
  return imports;
}

/** The assertion that this calls, under whatever name the bundle has imported it. Undefined for any other call. */
function findAssertionKind(
  { callee }: CallExpression,
  imports: ReadonlyMap<string, string>,
): Assertion['kind'] | undefined {
  const isModuleMember =
    callee.type === 'MemberExpression' && imports.get(readIdentifier(callee.object)) === WHOLE_MODULE;
  const exported = isModuleMember ? readIdentifier(callee.property) : imports.get(readIdentifier(callee));
  return ASSERTION_KINDS.find((kind) => kind === exported);
}

/** The empty string if the node is not an identifier. */
function readIdentifier(node: AnyNode): string {
  return node.type === 'Identifier' ? node.name : '';
}
