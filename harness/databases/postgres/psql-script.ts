/**
 * Splits a script for psql, such as the output of pg_dump, into statements, rows of COPY and psql's own commands. psql
 * itself is of no use here, because a simulated server has no socket, and a machine with only Docker has no psql.
 *
 * base/sql.ts matches a whole literal with one expression, which overflows the stack on the large values of a dump.
 */

export interface ScriptPart {
  /** `command` is a line that begins with a backslash. */
  readonly kind: 'statement' | 'command';
  /** Without the comments before it. */
  readonly text: string;
  /** Where it begins in the script. */
  readonly index: number;
  /** Present for COPY FROM stdin. `isComplete` is false if the script ends before the line `\.`. */
  readonly rows?: { readonly text: string; readonly index: number; readonly isComplete: boolean };
}

const LETTER = String.raw`a-z_\u0080-\uffff`;
/** A word, or else the beginning of a comment, a literal or a quoted name, or else any other character. */
const TOKEN = String.raw`--|/\*|e?'|\$(?:[${LETTER}][${LETTER}\d]*)?\$|[${LETTER}][${LETTER}\d$]*|\S`;
const END_OF_ROWS = /\n\\\.\r?(?:\n|$)/g;
const STANDARD_STRINGS = /^set\s+standard_conforming_strings\s*(?:=|to)\s*'?(on|off)/i;

/** The statement that is being read. */
interface OpenStatement {
  readonly index: number;
  readonly first: string;
  previous: string;
  /** Open brackets. A semicolon within them ends nothing, and neither does one within BEGIN ATOMIC … END. */
  brackets: number;
  blocks: number;
  hasRows: boolean;
}

/** Accepts any text. What is not SQL becomes a statement, which the server refuses. */
export function splitScript(script: string): ScriptPart[] {
  const parts: ScriptPart[] = [];
  const tokens = new RegExp(TOKEN, 'gi');
  let open: OpenStatement | undefined;
  let hasEscapes = false;
  for (let match; (match = tokens.exec(script)) !== null;) {
    const { index } = match;
    const token = match[0].toLowerCase();
    const end = findEnd(script, match[0], tokens.lastIndex, hasEscapes);
    tokens.lastIndex = end;
    if (token === '\\') parts.push({ kind: 'command', text: script.slice(index, end).trim(), index });
    // The server must see a comment that never ends, or the rest of the script would be skipped silently.
    if (token === '\\' || token === '--' || (token === '/*' && end <= script.length)) continue;
    open ??= { index, first: token, previous: '', brackets: 0, blocks: 0, hasRows: false };
    if (!endsStatement(open, token)) continue;
    const text = script.slice(open.index, end);
    const statement = { kind: 'statement', text, index: open.index } as const;
    if (open.hasRows) {
      const { next, ...rows } = readRows(script, end);
      parts.push({ ...statement, rows });
      tokens.lastIndex = next;
    } else parts.push(statement);
    const setting = STANDARD_STRINGS.exec(text);
    if (setting !== null) hasEscapes = setting[1].toLowerCase() === 'off';
    open = undefined;
  }
  if (open !== undefined)
    parts.push({ kind: 'statement', text: script.slice(open.index), index: open.index });
  return parts;
}

/** Updates the statement's nesting with its next token, and returns whether that token is its final semicolon. */
function endsStatement(open: OpenStatement, token: string): boolean {
  const { first, previous } = open;
  const isName = previous === '.' || (open.blocks > 0 && previous === 'as');
  open.previous = token;
  if (token === '(') open.brackets += 1;
  else if (token === ')') open.brackets -= 1;
  else if (open.brackets > 0 || isName) return false;
  else if (first === 'create' && previous === 'begin' && token === 'atomic') open.blocks += 1;
  else if (open.blocks > 0 && token === 'case') open.blocks += 1;
  else if (open.blocks > 0 && token === 'end') open.blocks -= 1;
  else if (first === 'copy' && previous === 'from' && token === 'stdin') open.hasRows = true;
  return token === ';' && open.blocks === 0;
}

/** The end of what the token begins. It lies beyond the script if the closing mark is missing. */
function findEnd(script: string, token: string, from: number, hasEscapes: boolean): number {
  const after = (mark: string): number => {
    const at = script.indexOf(mark, from);
    return at === -1 ? script.length + 1 : at + mark.length;
  };
  if (token === '--' || token === '\\') return after('\n');
  if (token === '/*') return findClose(script, from, /\/\*|\*\//g, { '/*': 1, '*/': -1 });
  if (/^e'$/i.test(token) || (token === "'" && hasEscapes))
    return findClose(script, from, /\\[^]|''?/g, { "'": -1 });
  const isQuote = token === "'" || token === '"' || (token.length > 1 && token.startsWith('$'));
  return isQuote ? after(token) : from;
}

/** `steps` says which of the marks nest, and which close. */
function findClose(
  script: string,
  from: number,
  marks: RegExp,
  steps: Partial<Record<string, number>>,
): number {
  marks.lastIndex = from;
  for (let depth = 1; depth > 0;) {
    const mark = marks.exec(script);
    if (mark === null) return script.length + 1;
    depth += steps[mark[0]] ?? 0;
  }
  return marks.lastIndex;
}

/** The rows begin in the line after their statement. */
function readRows(script: string, from: number): NonNullable<ScriptPart['rows']> & { next: number } {
  const index = script.indexOf('\n', from) + 1 || script.length;
  END_OF_ROWS.lastIndex = index - 1;
  const end = END_OF_ROWS.exec(script);
  if (end === null) return { text: '', index, isComplete: false, next: script.length };
  return { text: script.slice(index, end.index + 1), index, isComplete: true, next: END_OF_ROWS.lastIndex };
}
