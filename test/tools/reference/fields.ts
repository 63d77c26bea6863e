/** Lists the fields of a type. Only the compiler knows those that come from `extends`, `Omit` or a zod schema. */
import ts from 'typescript';
import { OPTION_ROWS } from '../../../harness/plan/options.ts';
import { toSentences } from './wrap.ts';

/** A Markdown table. Outside code spans, `<` would begin an HTML tag. */
export function formatTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const escape = (cell: string): string =>
    cell
      .replace(/\s+/g, ' ')
      .replace(/`[^`]*`|</g, (text) => (text === '<' ? '&lt;' : text))
      .replaceAll('|', '\\|');
  return [head, head.map(() => '---'), ...rows].map((row) => `| ${row.map(escape).join(' | ')} |`).join('\n');
}

/** A field that only forwards to a method, such as `Cluster.cut`, has the comment of that method. */
function describeField(checker: ts.TypeChecker, field: ts.Symbol): string {
  const method = checker.getTypeOfSymbol(field).getSymbol();
  const isForwarding = method !== undefined && (method.flags & ts.SymbolFlags.Method) !== 0;
  const isOption = field.declarations?.[0].getSourceFile().fileName.endsWith('/plan/options.ts');
  const help = isOption ? OPTION_ROWS.find(([name]) => name === field.name)?.[1].help : undefined;
  // A field of an intersection has one comment for each of its declarations.
  const read = (symbol: ts.Symbol): string => symbol.getDocumentationComment(checker).at(0)?.text ?? '';
  return read(field) || (isForwarding ? read(method) : '') || (help === undefined ? '' : toSentences(help));
}

/** One table row for each field that is not `Internal:`. Unions, arrays, primitives and records have no rows. */
export function listFields(checker: ts.TypeChecker, type: ts.Type): string[][] {
  const isRecord = type.getProperties().every(({ declarations }) => declarations?.[0] === undefined);
  if (isRecord || type.isUnion() || checker.isTupleType(type)) return [];
  return type.getProperties().flatMap((field) => {
    const declaration = field.declarations?.[0];
    const file = declaration?.getSourceFile().fileName ?? '';
    if (file.includes('/node_modules/') || field.name.startsWith('__@')) return [];
    const comment = describeField(checker, field);
    if (comment.startsWith('Internal:')) return [];
    const isOptional = (field.flags & ts.SymbolFlags.Optional) !== 0;
    const written =
      declaration && ts.isPropertySignature(declaration) ? declaration.type?.getText() : undefined;
    const full = checker.getTypeOfSymbol(field);
    const text = (
      written ??
      checker.typeToString(
        isOptional ? full.getNonNullableType() : full,
        undefined,
        ts.TypeFormatFlags.NoTruncation | ts.TypeFormatFlags.UseAliasDefinedOutsideCurrentScope,
      )
    ).replace(/\/\*.*?\*\/|readonly |^\| /gs, '');
    const short = text.replace(/^(.{99,}) \| \(\1\)\[\]$/, '$1 | […]');
    const code = short.includes('`') ? `\`\` ${short} \`\`` : `\`${short}\``;
    return [[`\`${field.name}${isOptional ? '?' : ''}\``, code, comment]];
  });
}
