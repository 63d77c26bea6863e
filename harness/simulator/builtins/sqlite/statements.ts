/**
 * Rewrites the few statements that would reach a real file, show its path, or wait in real time. A file's name can be
 * any expression, so it passes through a function of the connection (connection.ts).
 */

const MAY_NEED_REWRITING = /\b(attach\b|vacuum\b|pragma)/i;
/** Comments, quoted texts and names, words, and any other character but white space. */
const TOKEN =
  /--.*|\/\*[^]*?(?:\*\/|$)|(?:'[^']*')+|(?:"[^"]*")+|(?:`[^`]*`)+|\[[^\]]*\]|(?=\S)[:@]?[\w$\P{ASCII}]+|\S/gu;
const DATABASE_LIST = 'SELECT seq, name, splitbrain_path(file) AS file FROM pragma_database_list';
const PROCESS_WIDE_PRAGMA = /^((temp|data)_store_directory|(soft|hard)_heap_limit)$/;

interface Token {
  /** In lower case. */
  readonly text: string;
  readonly start: number;
  readonly end: number;
}

export interface StatementEffects {
  setBusyTimeout(ms: number): void;
  refuse(call: string, why: string): never;
}

export function rewriteSql(sql: string, effects: StatementEffects): string {
  if (!MAY_NEED_REWRITING.test(sql)) return sql;
  return splitStatements(sql)
    .flatMap((tokens) => listEdits(tokens, effects))
    .toSorted((a, b) => b.start - a.start)
    .reduce((edited, { start, end, text }) => edited.slice(0, start) + text + edited.slice(end), sql);
}

function splitStatements(sql: string): Token[][] {
  const statements: Token[][] = [[]];
  for (const { 0: text, index: start } of sql.matchAll(TOKEN)) {
    if (text === ';') statements.push([]);
    else if (!/^(--|\/\*)/.test(text))
      statements.at(-1)?.push({ text: text.toLowerCase(), start, end: start + text.length });
  }
  return statements.filter((tokens) => tokens.length > 0);
}

/** The edits for one statement. An edit has the form of a token: its text replaces its range. */
function listEdits(tokens: readonly Token[], effects: StatementEffects): Token[] {
  const words = tokens.map(({ text }) => text);
  if (words[0] === 'attach') {
    const fileStart = words[1] === 'database' ? 2 : 1;
    return wrapInCall('splitbrain_attach', tokens.slice(fileStart, words.lastIndexOf('as')));
  }
  if (words[0] === 'vacuum' && words.includes('into'))
    return wrapInCall('splitbrain_output', tokens.slice(words.indexOf('into') + 1));
  if (words[0] === 'pragma') {
    // The forms are `PRAGMA [schema.]name = value` and `PRAGMA [schema.]name(value)`.
    const [name = '', , ...value] = words.slice(words[2] === '.' ? 3 : 1);
    const unquote = (text: string): string => text.replaceAll(/['"`[\])]/g, '');
    const text = rewritePragma(unquote(name), unquote(value.join('')), effects);
    return text === undefined ? [] : [{ text, start: tokens[0].start, end: tokens[tokens.length - 1].end }];
  }
  // The table-valued function `pragma_database_list` shows real paths too.
  return tokens.flatMap(({ text, start }, at) => {
    if (text !== 'pragma_database_list' || !['from', 'join'].includes(words[at - 1])) return [];
    const hasParentheses = words[at + 1] === '(' && words[at + 2] === ')';
    return { text: `(${DATABASE_LIST})`, start, end: tokens[hasParentheses ? at + 2 : at].end };
  });
}

function wrapInCall(name: string, expression: readonly Token[]): Token[] {
  if (expression.length === 0) return [];
  const { start } = expression[0];
  const { end } = expression[expression.length - 1];
  // ATTACH reads a double-quoted name as a string. A function would read it as a column, so it gets single quotes.
  if (name === 'splitbrain_attach' && expression.length === 1 && /^"[^'"]*"$/.test(expression[0].text))
    return [
      { text: ` ${name}('`, start, end: start + 1 },
      { text: "')", start: end - 1, end },
    ];
  return [
    { text: ` ${name}(`, start, end: start },
    { text: ')', start: end, end },
  ];
}

function rewritePragma(name: string, value: string, effects: StatementEffects): string | undefined {
  if (name === 'database_list') return DATABASE_LIST;
  if (name === 'busy_timeout') {
    if (value !== '') effects.setBusyTimeout(Math.max(0, Number.parseInt(value) || 0));
    return 'SELECT splitbrain_timeout() AS timeout';
  }
  if (value === '') return undefined;
  if (PROCESS_WIDE_PRAGMA.test(name))
    effects.refuse(`PRAGMA ${name}`, 'it would act on the process that runs all nodes');
  if (name === 'trusted_schema' && !/^(1|on|yes|true)$/.test(value))
    effects.refuse(
      'PRAGMA trusted_schema = OFF',
      'the schema could then not use simulated time and randomness',
    );
  return undefined;
}
