/**
 * Parses YAML as leniently as Compose does. Compose ignores the indentation of lines inside brackets and quotes, and
 * the library insists on it. Leading spaces mean nothing there, so this file indents those lines and parses again.
 */
import { type Document, LineCounter, isCollection, isScalar, parseDocument, visit } from 'yaml';

interface Parsed {
  readonly document: Document.Parsed;
  readonly lines: LineCounter;
}

/** Each repair parses the whole file again. */
const REPAIRS_MAX = 100;
/** A quoted text, a comment or a bracket. */
const TOKEN = /(?<![^\s,:[{])(?:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*')|(?<=\s)#[^\n]*|[[\]{}]/gs;

export function parseYaml(text: string): Parsed {
  let parsed = parse(text);
  for (let repairs = 0; repairs < REPAIRS_MAX && parsed.document.errors.length > 0; repairs++) {
    const start = findOpenerBefore(parsed.document, parsed.document.errors[0].pos[0]);
    if (start === undefined) break;
    const end = findCloser(text, start);
    const indent = ' '.repeat(parsed.lines.linePos(start).col);
    const head = text.slice(0, start) + text.slice(start, end).replaceAll(/\n[ \t]*/g, `\n${indent}`);
    text = head + text.slice(end);
    const next = parse(text);
    // If the repair did not help, the first error names the cause best.
    if (next.document.errors.some(({ pos }) => pos[0] <= head.length)) break;
    if (next.document.errors.at(0)?.pos[0] === parsed.document.errors[0].pos[0]) break;
    parsed = next;
  }
  return parsed;
}

function parse(text: string): Parsed {
  const lines = new LineCounter();
  const options = { lineCounter: lines, prettyErrors: false, uniqueKeys: false };
  return { document: parseDocument(text, options), lines };
}

/** The offset of the last outermost bracket or quote that opens before this offset. */
function findOpenerBefore(document: Document, offset: number): number | undefined {
  let last: number | undefined;
  visit(document, {
    Value(_, node) {
      const opens = isCollection(node) ? node.flow : isScalar(node) && node.type?.startsWith('QUOTE');
      if (opens !== true) return undefined;
      if (node.range && node.range[0] < offset) last = node.range[0];
      return visit.SKIP;
    },
  });
  return last;
}

/** The offset after the bracket or quote that closes the one at `start`. If none does, `start` itself. */
function findCloser(text: string, start: number): number {
  let depth = 0;
  for (const { 0: token, index } of text.slice(start).matchAll(TOKEN)) {
    if (token === '[' || token === '{') depth++;
    if (token === ']' || token === '}') depth--;
    if (depth === 0) return start + index + token.length;
  }
  return start;
}
