/** Finds the calls of assertions in a node program. Logs cannot list an assertion that no run has reached. */
import type { AnyNode, CallExpression, Program } from 'acorn';
import { fromHere } from '../../base/shell.ts';
import type { ParsedScript } from './syntax.ts';
import { ASSERTION_KINDS, type Assertion } from './tally.ts';

export interface AssertionCalls {
  readonly assertions: Assertion[];
  /** The `file:line` of each call of `sometimes` whose name is computed, and so is unknown before it runs. */
  readonly unnamed: readonly string[];
}

/** Matches a call such as `sometimes(`, also as esbuild renames it (`sometimes2(`), or an import `sometimes as …`. */
const ASSERTION_MENTION = /\b(sometimes|always)(\d*\(| as )/;
const ASSERTION_MODULE = /\/harness\/(index|node\/assertions)\.[jt]s$/;

interface AssertionImports {
  /** By the local name of a function: `import { always as check }` maps `check` to `always`. */
  readonly kindsByName: ReadonlyMap<string, Assertion['kind']>;
  readonly moduleNames: ReadonlySet<string>;
}

/** A quick test that saves parsing a bundle which certainly has no assertion. */
export function mayHaveAssertions(bundleText: string): boolean {
  return ASSERTION_MENTION.test(bundleText);
}

export function findAssertionCalls(bundle: ParsedScript, nodes: readonly AnyNode[]): AssertionCalls {
  const imports = listImports(bundle.program);
  const assertions: Assertion[] = [];
  const unnamed: string[] = [];
  for (const node of nodes) {
    if (node.type !== 'CallExpression') continue;
    const kind = findAssertionKind(node, imports);
    if (kind === undefined) continue;
    const position = bundle.findPosition(node);
    if (position === undefined) continue;
    const at = `${fromHere(position.file)}:${position.line}`;
    const nameArgument = node.arguments.at(1);
    if (nameArgument?.type === 'Literal' && typeof nameArgument.value === 'string')
      assertions.push({ kind, name: nameArgument.value, at });
    else if (kind === 'sometimes') unnamed.push(at);
  }
  return { assertions, unnamed };
}

function listImports(program: Program): AssertionImports {
  const kindsByName = new Map<string, Assertion['kind']>();
  const moduleNames = new Set<string>();
  const specifiers = program.body.flatMap((node) =>
    node.type === 'ImportDeclaration' && ASSERTION_MODULE.test(String(node.source.value))
      ? node.specifiers
      : [],
  );
  for (const specifier of specifiers) {
    if (specifier.type === 'ImportSpecifier') {
      const kind = readAssertionKind(specifier.imported);
      if (kind !== undefined) kindsByName.set(specifier.local.name, kind);
    } else moduleNames.add(specifier.local.name);
  }
  return { kindsByName, moduleNames };
}

function findAssertionKind(
  { callee }: CallExpression,
  { kindsByName, moduleNames }: AssertionImports,
): Assertion['kind'] | undefined {
  if (callee.type === 'Identifier') return kindsByName.get(callee.name);
  if (callee.type !== 'MemberExpression') return undefined;
  const isOfModule = callee.object.type === 'Identifier' && moduleNames.has(callee.object.name);
  return isOfModule ? readAssertionKind(callee.property) : undefined;
}

function readAssertionKind(node: AnyNode): Assertion['kind'] | undefined {
  return ASSERTION_KINDS.find((kind) => node.type === 'Identifier' && node.name === kind);
}
