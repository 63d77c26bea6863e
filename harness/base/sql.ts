/**
 * Reads just enough of PostgreSQL's SQL to tell code from literals and comments, and to say which columns a value
 * belongs to. It accepts any text, also one that was cut.
 */

const TOKEN = new RegExp(
  [
    String.raw`(?<comment>--.*|/\*(?:/\*[^]*?\*/|[^])*?(?:\*/|$))`,
    String.raw`e'(?<escaped>(?:[^'\\]|\\[^]?|'')*)(?:'|$)`,
    String.raw`'(?<quoted>(?:[^']|'')*)(?:'|$)`,
    String.raw`(?<tag>\$(?:[a-z_]\w*)?\$)(?<dollars>[^]*?)(?:\k<tag>|$)`,
    String.raw`"(?<name>[^"]*(?:""[^"]*)*)"`,
    String.raw`(?<word>[\p{L}_][\p{L}\w$]*)`,
    String.raw`\$?\d+|::|\S`,
  ].join('|'),
  'giu',
);
/** Each of these ends an expression. */
const CLAUSE = /^(?:select|from|where|and|or|set|on|having|returning|limit|offset|values|do|call|union|;)$/;
/** These say nothing about the values beside them. */
const NO_COLUMN = /^(?:as|not|in|is|null|distinct|array|case|when|then|else|end)$/;

export interface SqlToken {
  readonly text: string;
  readonly index: number;
  /** A keyword or a name, in lower case and without quotes. */
  readonly word: string | undefined;
  /** The content of a string. */
  readonly literal: string | undefined;
}

/** Leaves out comments. */
export function tokenizeSql(sql: string): SqlToken[] {
  return [...sql.matchAll(TOKEN)].flatMap(({ 0: text, index, groups = {} }) => {
    const { comment, escaped, quoted, dollars, name, word } = groups as Partial<Record<string, string>>;
    const token = { text, index, word: (name ?? word)?.toLowerCase(), literal: escaped ?? quoted ?? dollars };
    return comment === undefined ? token : [];
  });
}

/** A comment up to the end of its line would swallow the rest, so it becomes one in brackets. */
export function toOneLine(sql: string): string {
  const closed = sql.includes('--')
    ? sql.replaceAll(TOKEN, (text) => (text.startsWith('--') ? `/*${text.slice(2)} */` : text))
    : sql;
  return closed.replaceAll(/\s+/g, ' ').trim();
}

interface Expression {
  readonly outer: Expression | undefined;
  readonly words: string[];
  hasColumn: boolean;
}

/** The statement, or what a pair of brackets encloses. */
interface Level {
  readonly outer: Expression | undefined;
  expression: Expression;
  /** Whether commas separate expressions here. The arguments of a function belong together. */
  isList: boolean;
  /** After VALUES: the columns of the INSERT. */
  columns?: readonly string[] | undefined;
  /** In a row of VALUES: the columns that are still to come. */
  readonly rest?: string[];
  readonly words: string[];
}

/**
 * The strings and the parameters, such as `$1`, of a statement. `names` has the words of the expression in which a
 * value stands, and its column in an INSERT. If those have no column, any name of the statement may be meant.
 */
export function listSqlValues(sql: string): (SqlToken & { readonly names: string })[] {
  const tokens = tokenizeSql(sql);
  const levels: Level[] = [
    { outer: undefined, expression: beginExpression(undefined), isList: true, words: [] },
  ];
  const values: [SqlToken, Expression][] = [];
  let closed: Level | undefined;
  for (const [at, token] of tokens.entries()) {
    const level = levels[levels.length - 1];
    const { expression } = level;
    const text = token.text.toLowerCase();
    if (token.literal !== undefined || /^\$\d/.test(text)) values.push([token, expression]);
    else if (['(', '[', 'case'].includes(text)) levels.push(enterBrackets(level));
    else if ([')', ']', 'end'].includes(text) && levels.length > 1) closed = levels.pop();
    else if (text === ',' && level.isList)
      level.expression = beginExpression(level.outer, level.rest?.shift());
    else if (CLAUSE.test(text)) {
      level.expression = beginExpression(
        level.outer,
        text === 'limit' || text === 'offset' ? text : undefined,
      );
      level.isList = true;
      level.columns = text === 'values' && tokens[at - 1]?.text === ')' ? closed?.words : undefined;
    } else if (token.word !== undefined) {
      const isTypeOrFunction = tokens[at - 1]?.text === '::' || tokens.at(at + 1)?.text === '(';
      expression.hasColumn ||= !isTypeOrFunction && !NO_COLUMN.test(text);
      expression.words.push(token.word);
      level.words.push(token.word);
    }
  }
  const allWords = tokens.flatMap(({ word }) => word ?? []).join(' ');
  return values.map(([token, expression]) => ({
    ...token,
    names: expression.hasColumn ? listWords(expression).join(' ') : allWords,
  }));
}

function beginExpression(outer: Expression | undefined, column?: string): Expression {
  return { outer, words: column === undefined ? [] : [column], hasColumn: column !== undefined };
}

function enterBrackets({ expression, columns }: Level): Level {
  if (columns === undefined) return { outer: expression, expression, isList: false, words: [] };
  const [first, ...rest] = columns;
  return { outer: undefined, expression: beginExpression(undefined, first), isList: true, rest, words: [] };
}

function listWords(expression: Expression | undefined): string[] {
  return expression === undefined ? [] : [...expression.words, ...listWords(expression.outer)];
}
