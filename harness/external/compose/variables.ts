/**
 * The variables of a compose file: `${NAME:-default}` in its values, and the files that define variables. Node's own
 * reader of such files does not expand variables, and skips a malformed line without a word. Messages here never quote
 * a value, because values are often passwords.
 */
import { type Refuse, readText, refuseAt } from './text-file.ts';

export interface Variables {
  readonly get: (name: string) => string | undefined;
  /** Called for a variable that is used without a value or a default. It counts as empty. */
  readonly missed: (name: string) => void;
}

export function interpolate(text: string, variables: Variables, refuse: Refuse): string {
  const dollar = /\$(\$|\{|[A-Za-z_]\w*)/g;
  let result = '';
  let copiedUpTo = 0;
  for (let found = dollar.exec(text); found !== null; found = dollar.exec(text)) {
    let [, expression] = found;
    if (expression === '{') {
      const end =
        closingBrace(text, dollar.lastIndex) ?? refuse('a "${" has no "}"; write $$ for a dollar sign');
      expression = text.slice(dollar.lastIndex, end);
      dollar.lastIndex = end + 1;
    }
    result +=
      text.slice(copiedUpTo, found.index) +
      (found[0] === '$$' ? '$' : evaluate(expression, variables, refuse));
    copiedUpTo = dollar.lastIndex;
  }
  return result + text.slice(copiedUpTo);
}

/** Finds the end of a `${…}`, whose default may contain braces. If they are unbalanced, the last one ends it. */
function closingBrace(text: string, from: number): number | undefined {
  let last: number | undefined;
  let depth = 1;
  for (let at = from; at < text.length && depth > 0; at++) {
    if (text[at] === '{') depth++;
    if (text[at] === '}') {
      last = at;
      depth--;
    }
  }
  return last;
}

function evaluate(expression: string, variables: Variables, refuse: Refuse): string {
  const [, name, operator, operand] =
    /^([A-Za-z_]\w*)(:?[-+?]|$)(.*)$/s.exec(expression) ??
    refuse(
      'expected ${NAME}, ${NAME:-default}, ${NAME:+other} or ${NAME:?error}; write $$ for a dollar sign',
    );
  const found = variables.get(name);
  const value = found === '' && operator.startsWith(':') ? undefined : found;
  if (operator.endsWith('+')) return value === undefined ? '' : interpolate(operand, variables, refuse);
  if (value !== undefined) return value;
  if (operator.endsWith('?'))
    refuse(
      `${name} has no value${operand && ` (${operand})`}; set it in the environment, in .env or in system.env`,
    );
  if (operator === '') variables.missed(name);
  return interpolate(operand, variables, refuse);
}

const COMMENT = String.raw`[ \t]*(?:#[^\n]*)?`;
const VALUE = String.raw`"(?<double>(?:[^"\\]|\\.)*)"|'(?<single>(?:[^'\\]|\\.)*)'|(?![ \t"'])(?<plain>[^\n]*)`;
const DEFINITION = String.raw`[ \t]*(?:export[ \t]+)?(?<name>[\w.[\]-]+)(?:[ \t]*[=:][ \t]*(?:${VALUE}))?`;
const ESCAPES: Readonly<Partial<Record<string, string>>> = {
  n: '\n',
  r: '\r',
  t: '\t',
  '"': '"',
  '\\': '\\',
  $: '$$',
};

/** Reads lines of `NAME=value`. A value may use the outer variables, and after them those of earlier lines. */
export function readVariables(file: string, outer: Variables, refuseFile: Refuse): Map<string, string> {
  const text = `${readText(file, refuseFile)}\n`;
  const defined = new Map<string, string>();
  const variables: Variables = { ...outer, get: (name) => outer.get(name) ?? defined.get(name) };
  const entry = new RegExp(`(?:${DEFINITION})?${COMMENT}\n`, 'ys');
  for (let line = 1; entry.lastIndex < text.length;) {
    const refuse = refuseAt(`${file}:${line}`);
    const found =
      entry.exec(text) ?? refuse('expected NAME=value; a value that begins with a quote must end with one');
    line += found[0].split('\n').length - 1;
    const groups: Partial<Record<string, string>> = found.groups ?? {};
    const { name, double, single, plain } = groups;
    if (name === undefined) continue;
    const template =
      double?.replaceAll(/\\./gs, (escape) => ESCAPES[escape[1]] ?? escape) ??
      plain?.split(' #', 1)[0].trimEnd();
    const value =
      template === undefined
        ? (single?.replaceAll("\\'", "'") ?? outer.get(name))
        : interpolate(template, variables, refuse);
    if (value !== undefined) defined.set(name, value);
  }
  return defined;
}
