/**
 * The one rule by which secrets stay out of logs and reports, which get published. A value is secret if its name says
 * so: the name of its field, column, variable or key. Only that value is hidden, because the others are evidence.
 */
import type { Json } from './json.ts';
import { listSqlValues } from './sql.ts';

export const HIDDEN = '***';
const PASSWORD = 'passw(?:or)?d|passphrase|secret(?!ar)|credential|(?:api|access|private)[-_]?key';
const NAME = `(?:${PASSWORD}|token(?!i[sz]))`;
const NAMES_PASSWORD = new RegExp(PASSWORD, 'i');
const NAMES_SECRET = new RegExp(NAME, 'i');
const NO_VALUE = /^(?:|true|false|null|nil|undefined)$/i;
/** Fencing tokens are numbers, and workloads label attempts with a few words. Neither opens a door. */
const PLAIN_TOKEN = /^[-\d./:]{1,20}[,)\]}]*$|^\w+ .*\d$/;

const MAY_HAVE_SECRET = new RegExp(`${NAME}|://|bearer|basic`, 'i');
/** `postgres://user:secret@host`. */
const IN_URL = /(:\/\/[^\s:/@]*:)[^\s/]+@/g;
const IN_HEADER = /(\bBearer |authorization\W{1,5}(?:basic|bearer) )(?![a-z]+\b)[\w.~+/=-]{6,}/g;
/** `Key (id, token)=(1, secret) already exists`, in an error of PostgreSQL. */
const IN_KEY = /\(([\w", ]{1,200})\)=\((.*?)\)(?= |\.?$)/gm;
const IN_INSERT = /\binsert into .*/gi;
/**
 * `token: 'secret'`, `PGPASSWORD="secret"` and `PASSWORD 'secret'`, but not `Unexpected token '<'`. The quotes are
 * escaped in JSON within JSON, and the last is missing if the text was cut.
 */
const QUOTED = new RegExp(
  String.raw`(${NAME}\w{0,20}(?:\\?["'])?\s{0,3}(?:=>|[:=]|(?<!tokens?\W{0,4}))\s{0,3}(\\?["'\x60]))` +
    String.raw`(?![\s,:;)}\]])((?:(?!\2)(?:\\.|.))*)(?=\2|(?<=[:=]\s{0,3}\2\3)$)`,
  'gim',
);
/** `password=secret`, as in connection strings and variables. */
const ASSIGNED = new RegExp(String.raw`(${NAME}\w{0,20}=(?!>))([^\s&;'"\x60$\\]+)`, 'gi');
/** A number in JSON, or a word with letters and digits. Other words are prose, as in `invalid token: expired`. */
const AFTER_COLON = new RegExp(
  String.raw`(${NAME}\w{0,20}(?:": ?(?=\d)|: ?(?=[\w.+/-]{0,200}(?:[a-z]\d|\d[a-z]))))([\w.+/=-]+)`,
  'gi',
);
/** A word by which a secret is recognized where it has no name. Lower-case words and numbers would match too much. */
const WORD = /[\w+~@#$%^&!-]{6,}/g;
const COMMON_WORD = /^(?:.?[a-z_-]+|[^a-zA-Z]+)$/;

/** Whether values under this name can be secret. */
export function namesSecret(name: string): boolean {
  return NAMES_SECRET.test(name);
}

/** The rule. `name` may also be several names, or a text that has them. */
export function isSecret(name: string, value: string): boolean {
  return (
    namesSecret(name) && !NO_VALUE.test(value) && (NAMES_PASSWORD.test(name) || !PLAIN_TOKEN.test(value))
  );
}

/** Hides the secrets that a text names. */
export function hidePasswords(text: string): string {
  if (!MAY_HAVE_SECRET.test(text)) return text;
  return text
    .replaceAll(IN_URL, `$1${HIDDEN}@`)
    .replaceAll(IN_HEADER, `$1${HIDDEN}`)
    .replaceAll(IN_KEY, (_, names: string, values: string) => `(${names})=(${hideInKey(names, values)})`)
    .replaceAll(IN_INSERT, hideInSql)
    .replaceAll(QUOTED, (all, name: string, _, value: string) => hideNamed(all, name, value))
    .replaceAll(ASSIGNED, hideNamed)
    .replaceAll(AFTER_COLON, hideNamed);
}

function hideNamed(both: string, name: string, value: string): string {
  return isSecret(name, value) ? name + HIDDEN : both;
}

function hideInKey(names: string, values: string): string {
  const [columns, parts] = [names.split(', '), values.split(', ')];
  if (columns.length !== parts.length) return isSecret(names, values) ? HIDDEN : values;
  return parts.map((part, at) => (isSecret(columns[at], part) ? HIDDEN : part)).join(', ');
}

/** Hides the literals of a statement that belong to secret columns. */
export function hideInSql(sql: string): string {
  if (!namesSecret(sql)) return sql;
  let [shown, copied] = ['', 0];
  for (const { text, index, literal, names } of listSqlValues(sql)) {
    if (literal === undefined || !isSecret(names, literal)) continue;
    shown += `${sql.slice(copied, index)}'${HIDDEN}'`;
    copied = index + text.length;
  }
  return shown + sql.slice(copied);
}

/** Hides the secrets in a user's value, such as a row, at any depth. Returns the value itself if it has none. */
export function hideSecrets(value: Json): Json {
  return mapScalars(value, '', (scalar, name) => {
    if (name !== '' && isSecret(name, String(scalar))) return HIDDEN;
    return typeof scalar === 'string' ? hidePasswords(scalar) : scalar;
  }) as Json;
}

/**
 * Hides the secrets in each text of the harness's own data. The names of its fields say nothing: a count may stand
 * under the name of an operation, such as `resetPassword`.
 *
 * @param known from `findSecrets`. These words are also hidden where they have no name, such as in an error.
 */
export function hideInTexts<T>(data: T, known: ReadonlySet<string> = new Set()): T {
  const hideKnown = (text: string): string =>
    known.size === 0 ? text : text.replaceAll(WORD, (word) => (known.has(word) ? HIDDEN : word));
  return mapScalars(data, '', (scalar) =>
    typeof scalar === 'string' ? hideKnown(hidePasswords(scalar)) : scalar,
  ) as T;
}

/** The distinctive words of the secret fields in a value. */
export function findSecrets(value: unknown): Set<string> {
  const words = new Set<string>();
  mapScalars(value, '', (scalar, name) => {
    if (name !== '' && typeof scalar === 'string' && isSecret(name, scalar))
      for (const [word] of scalar.matchAll(WORD)) if (!COMMON_WORD.test(word)) words.add(word);
    return scalar;
  });
  return words;
}

/**
 * Copies only what changes, because a history can fill half of the memory.
 *
 * @param name that of the nearest secret field around the value, or empty
 */
function mapScalars(
  value: unknown,
  name: string,
  change: (scalar: string | number, name: string) => string | number,
): unknown {
  if (typeof value === 'string' || typeof value === 'number') return change(value, name);
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    let items: unknown[] | undefined;
    for (let at = 0; at < value.length; at++) {
      const changed = mapScalars(value[at], name, change);
      if (!Object.is(changed, value[at])) (items ??= value.slice())[at] = changed;
    }
    return items ?? value;
  }
  let copy = value;
  for (const field in value) {
    const part: unknown = value[field as keyof object];
    const changed = mapScalars(part, namesSecret(field) ? field : name, change);
    if (!Object.is(changed, part)) copy = { ...copy, [field]: changed };
  }
  return copy;
}
