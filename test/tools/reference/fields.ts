/** Lists the fields of a type. Only the compiler knows those that come from `extends`, `Omit` or a zod schema. */
import ts from 'typescript';
import { OPTION_ROWS } from '../../../harness/plan/options.ts';

/** A Markdown table. Outside code spans, `<` would begin an HTML tag. */
export function formatTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const escape = (cell: string): string =>
    cell
      .replace(/\s+/g, ' ')
      .replace(/`[^`]*`|</g, (text) => (text === '<' ? '&lt;' : text))
      .replaceAll('|', '\\|');
  return [head, head.map(() => '---'), ...rows].map((row) => `| ${row.map(escape).join(' | ')} |`).join('\n');
}

/** One table row for each field: name, type and comment. Unions, arrays and primitives have none. */
export function listFields(checker: ts.TypeChecker, type: ts.Type): string[][] {
  if (type.isUnion() || checker.isTupleType(type)) return [];
  return type.getProperties().flatMap((field) => {
    const declaration = field.declarations?.[0];
    const file = declaration?.getSourceFile().fileName ?? '';
    if (file.includes('/node_modules/') || field.name.startsWith('__@')) return [];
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
    const option = file.endsWith('/plan/options.ts')
      ? OPTION_ROWS.find(([name]) => name === field.name)
      : undefined;
    const comment =
      ts.displayPartsToString(field.getDocumentationComment(checker)) || (option?.[1].help ?? '');
    return [
      [
        `\`${field.name}${isOptional ? '?' : ''}\``,
        text.includes('`') ? `\`\` ${text} \`\`` : `\`${text}\``,
        comment,
      ],
    ];
  });
}
