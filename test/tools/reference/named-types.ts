/** Finds the types that a declaration names. Users meet them in signatures even if the package does not export them. */
import ts from 'typescript';
import type { Export } from './exports.ts';

/** Our own types among those that the declaration or its fields name, and that `shown`, its text on the page, has. */
export function listNamedTypes(checker: ts.TypeChecker, declaration: ts.Node, shown: string): Export[] {
  const words = new Set(shown.match(/\w+/g));
  const found: Export[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isBlock(node)) return;
    if (ts.isTypeReferenceNode(node) && words.has(node.typeName.getText())) {
      const target = resolveType(checker, node);
      if (target !== undefined) found.push({ name: node.typeName.getText(), declaration: target });
    }
    ts.forEachChild(node, visit);
  };
  const isType = ts.isInterfaceDeclaration(declaration) || ts.isTypeAliasDeclaration(declaration);
  const fields = isType ? checker.getTypeAtLocation(declaration).getProperties() : [];
  for (const node of [declaration, ...fields.flatMap((field) => field.declarations ?? [])]) visit(node);
  return found;
}

function resolveType(checker: ts.TypeChecker, { typeName }: ts.TypeReferenceNode): ts.Node | undefined {
  const symbol = checker.getSymbolAtLocation(typeName);
  const original = symbol && symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  return original?.declarations?.find(
    (node) => !node.getSourceFile().isDeclarationFile && !ts.isTypeParameterDeclaration(node),
  );
}
