/** Parses JavaScript, and maps each node of its syntax tree back to the user's files by the inline source map. */
import module, { type SourceMapPayload, type SourceMapping } from 'node:module';
import { fileURLToPath } from 'node:url';
import { type AnyNode, type Program, parse } from 'acorn';
import { attempt } from '../../base/attempt.ts';
import { childrenOf } from '../../base/loading/syntax-tree.ts';

export interface Position {
  readonly file: string;
  /** The line and the column in that file, both from 1. */
  readonly line: number;
  readonly column: number;
  /** The index of the character in the parsed text, from 0. */
  readonly offset: number;
}

export class ParsedScript {
  readonly program: Program;
  readonly #text: string;
  readonly #url: string;
  readonly #sourceMap: module.SourceMap | undefined;

  /** The paths in the text's inline source map are relative to `url`. Without a map, the text is the file at `url`. */
  constructor(text: string, url: string, { hasSourceMap = true } = {}) {
    this.#sourceMap = hasSourceMap ? readInlineSourceMap(text) : undefined;
    this.#text = text;
    this.#url = url;
    const parseAs = (sourceType: 'module' | 'commonjs'): Program =>
      parse(text, { ecmaVersion: 'latest', sourceType, locations: true });
    this.program = attempt(() => parseAs('module')) ?? parseAs('commonjs');
  }

  /** The top-level statements without imports and exports. esbuild writes exports apart from their declarations. */
  get statements(): AnyNode[] {
    return this.program.body.filter(({ type }) => !type.startsWith('Import') && !type.startsWith('Export'));
  }

  getText({ start, end }: AnyNode): string {
    return this.#text.slice(start, end);
  }

  /** Where the node is in the user's files, with an identifier's original name. Undefined if esbuild added the node. */
  findPosition({ loc, start }: AnyNode): (Position & { readonly name?: string | undefined }) | undefined {
    // acorn counts lines from 1 and columns from 0. A source map counts both from 0.
    const { line = 0, column = 0 } = loc?.start ?? {};
    if (this.#sourceMap === undefined)
      return { file: fileURLToPath(this.#url), line, column: column + 1, offset: start };
    // Node's type declarations omit the field `name`, and the empty result for a text without mappings.
    const entry = this.#sourceMap.findEntry(line - 1, column) as SourceMapping & { readonly name?: string };
    // For a line without mappings, `findEntry` returns an entry of an earlier line.
    if (entry.generatedLine !== line - 1) return undefined;
    return {
      file: fileURLToPath(new URL(entry.originalSource, this.#url)),
      line: entry.originalLine + 1,
      column: entry.originalColumn + 1,
      offset: start,
      name: entry.name,
    };
  }
}

function readInlineSourceMap(text: string): module.SourceMap {
  const comment = text.slice(text.lastIndexOf('//# sourceMappingURL='));
  const [, base64] = comment.split(/[,\n]/);
  return new module.SourceMap(JSON.parse(Buffer.from(base64, 'base64').toString()) as SourceMapPayload);
}

export function listAllNodes(root: AnyNode): AnyNode[] {
  const nodes: AnyNode[] = [];
  const visit = (node: AnyNode): void => {
    nodes.push(node);
    for (const child of childrenOf(node)) visit(child);
  };
  visit(root);
  return nodes;
}
