/** Asks the compiler what a module exports. It resolves only the types that are asked for, and checks nothing. */
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import ts from 'typescript';

/** An exported name and its declaration. For a name that comes from another package, that is the re-export. */
export interface Export {
  readonly name: string;
  readonly declaration: ts.Node;
  /** Replaces the declaration's comment on the page. */
  readonly summary?: string | undefined;
}

export function compile(paths: readonly string[]): ts.Program {
  const options = {
    strict: true,
    module: ts.ModuleKind.NodeNext,
    lib: ['lib.esnext.d.ts'],
    types: [],
  };
  const host = ts.createCompilerHost(options);
  // Only zod's types define fields of ours. Parsing the other packages would take seconds.
  host.fileExists = (path) => !/\/node_modules\/(?!zod\/)/.test(path) && ts.sys.fileExists(path);
  return ts.createProgram(paths, options, host);
}

export const loadValues = createRequire(import.meta.url) as <T>(
  path: string,
) => Record<string, T | undefined>;

export function listExports(program: ts.Program, path: string): Export[] {
  const checker = program.getTypeChecker();
  const file = program.getSourceFile(path);
  const module = file && checker.getSymbolAtLocation(file);
  assert.ok(module, `${path} is not a module`);
  return checker.getExportsOfModule(module).map((symbol) => {
    const original = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
    const reExport = ts.findAncestor(symbol.declarations?.[0], ts.isExportDeclaration);
    const isFromPackage = /^['"][^.]/.test(reExport?.moduleSpecifier?.getText() ?? '');
    // A namespace has its comment where it is exported.
    if (reExport && original.flags & ts.SymbolFlags.ValueModule)
      return { name: symbol.name, declaration: reExport };
    const declaration =
      original.declarations?.find((node) => !node.getSourceFile().isDeclarationFile) ??
      (isFromPackage ? reExport : undefined);
    assert.ok(declaration, `${path} exports ${symbol.name}, which has no declaration`);
    return { name: symbol.name, declaration };
  });
}
