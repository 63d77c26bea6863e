/**
 * The lines of a target that only refuse a malformed request or option. A search sends neither, so they are set aside.
 * The rule is narrow. It takes these lines, whether or not they were reached:
 *
 * - a `throw` or `return` of `malformed(…)`, of `new UsageError(…)`, or of a `new Refusal(…)` whose text begins with
 *   `bad-request`, if the statement begins its line;
 * - the head of a function whose only statement is of that kind.
 *
 * The condition that leads to a refusal still counts, and so do other refusals and errors.
 */
import { stripTypeScriptTypes } from 'node:module';
import { parse } from 'acorn';
import { listAllNodes } from '../../../harness/explore/coverage/syntax.ts';

const REFUSAL = /^(throw|return) (malformed\(|new UsageError\(|new Refusal\(\s*['`]bad-request)/;

export function refusalLines(source: string): Set<number> {
  const code = stripTypeScriptTypes(source);
  const lines = code.split('\n');
  const isRefusal = ({ type, start, end, loc }) =>
    /^(Throw|Return)Statement$/.test(type) &&
    REFUSAL.test(code.slice(start, end)) &&
    lines[loc.start.line - 1].slice(0, loc.start.column).trim() === '';
  const onlyRefuses = ({ type, body }) =>
    type === 'FunctionDeclaration' && body.body.length === 1 && isRefusal(body.body[0]);
  const nodes = listAllNodes(parse(code, { ecmaVersion: 'latest', sourceType: 'module', locations: true }));
  return new Set(
    nodes
      .filter((node) => isRefusal(node) || onlyRefuses(node))
      .flatMap(({ loc: { start, end } }) =>
        Array.from({ length: end.line - start.line + 1 }, (_, at) => start.line + at),
      ),
  );
}
