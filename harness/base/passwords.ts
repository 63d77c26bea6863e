/**
 * Recognizes a secret by its name: the name of its field, column, variable or key, or the name beside it in a row of
 * settings. Only that value is hidden, because the others are evidence.
 *
 * secrets/hide.ts applies these rules to all that is stored or printed. Other code calls them only where it is about
 * to drop the name or to cut the value. They keep no state, so they give the same text in every process and replay.
 */
import type { Json } from './json.ts';
import { listSqlValues } from './sql.ts';

export const HIDDEN = '***';
/** What stands for a known value (secrets/registry.ts): its encoding, if any, and its label. */
export const PLACEHOLDER = /hidden(?:-([a-z\d]+))?\(([\w.-]+)\)/g;
const HIDDEN_PART = new RegExp(String.raw`hidden(?:-\w+)?\([\w.-]+\)|\*\*\*`);
/** A value that is hidden already. It may end in punctuation, because the patterns below can capture that too. */
const ONLY_PLACEHOLDERS = new RegExp(`^(?:${PLACEHOLDER.source}\\W*)+$`);

/**
 * Makes a part of a pattern case-insensitive. The flag `i` would not do, because only case tells `dbPass` from
 * `bypass`. The part must have no escaped letter and no letter in a class.
 */
function anyCase(pattern: string): string {
  return pattern.replaceAll(/[a-z]/g, (letter) => `[${letter}${letter.toUpperCase()}]`);
}

const PASS = anyCase('(?:pass|pwd)');
const NAME_END = String.raw`(?:_?${anyCase('hash')})?(?![\w-])`;
/** Matches `DB_PASS`, `MYSQL_PWD` and `smtpPass`, but not `boardingPass` or `firstPass`. */
const LAST_WORD_PASS =
  String.raw`(?:(?:[a-zA-Z\d][-_]|${anyCase('db|pg')})${PASS}|[a-z\d]P(?:ass|wd)|;PWD)` +
  `(?<!${anyCase('(?:boarding|day|season|first|second|last)[-_]?pass')})${NAME_END}`;
const PASSWORD = `${anyCase(
  'passw(?:or)?d|passphrase|secret(?!ar)|credential|(?:api|access|private)[-_]?key',
)}|${LAST_WORD_PASS}`;
/** Under these names, a number is not a secret. In capitals, `PASS` is a verdict and `PWD` a directory. */
const TOKEN = String.raw`${anyCase('token(?!is|iz)')}|(?<![\w-])(?:pass|[pP]wd)${NAME_END}`;
const SECRET_NAME = `(?:${PASSWORD}|${TOKEN})`;
const NAMES_PASSWORD = new RegExp(PASSWORD);
const NAMES_SECRET = new RegExp(SECRET_NAME);
const ENDS_IN_SECRET = new RegExp(`${SECRET_NAME}$`);
const HOLDS_SECRET = new RegExp(
  String.raw`${SECRET_NAME}(?:[sS]|[-_]?${anyCase('(?:key|hash|value)')})?\W*$`,
);
/** A cheap filter that spares most texts the exact patterns. */
const STEM = /pass|pwd|secret|credential|(?:api|access|private).?key|token/i;
const MAY_HAVE_SECRET = new RegExp(`${STEM.source}|://|bearer|basic|[?&](?:key|sig|auth|jwt)`, 'i');
/** In data, these words name evidence, such as the id of a session or a key in a store. */
const ONLY_IN_HEADERS = /auth(?!or(?!i[sz]ation))|cookie|session|[cx]srf/i;
const ONLY_IN_VARIABLES = /(?:KEY|^PASS|^PWD|SALT|PEPPER|PRIVATE|(?:^|_)PIN)(?:_|$)/;
/** The columns of a row of settings, such as `{ name: 'smtp_password', value: '…' }`. */
const SETTING = { name: /(?:name|key|setting|option|var)\b/i, value: /(?:value|(?:\b|_)val)\b/i };
const NO_VALUE = /^(?:|true|false|null|nil|undefined)$/i;
/** Tokens that are not credentials: fencing tokens, which are numbers, and labels such as `client attempt 3`. */
const PLAIN_TOKEN = /^[-\d./:]{1,20}[,)\]}]*$|^\w+ .*\d$/;

// Each pattern from here on finds a secret in a text by what precedes it, and captures the two separately.
/** `postgres://user:secret@host` and `https://secret@host`. Before a database's host, a single word is a user. */
const IN_URL = /(:\/\/[^\s:/@"]*:|\bhttps?:\/\/(?=[^\s:/@"]{8,}@))([^\s/"]+)(?=@)/g;
/** `Bearer secret` and `Authorization: Token secret`. A word of lower-case letters after them is prose. */
const IN_HEADER = new RegExp(
  String.raw`(\bBearer |${anyCase('authorization')}\W{1,7}${anyCase('(?:basic|bearer|token)')} )` +
    String.raw`(?![a-z]+(?![\w=]))([\w.~+/=-]{4,})`,
  'g',
);
/** "Basic" is also an ordinary word, so a match counts only if it decodes to `user:password`. */
const BASIC_LOGIN = /\b(Basic )([A-Za-z\d+/]{4,}={0,2})/g;
/** A field of a multipart form. Its line breaks may have been escaped, or have become spaces. */
const IN_FORM = /(; name=\\?"[^"]{1,100}"(?:\s|\\[rn])+)(.*?)(?=(?:\r?\n| |\\r\\n)--|$)/gs;
/** `name: 'smtp_password', value: 'secret'`. */
const IN_SETTING = new RegExp(
  String.raw`(["']([\w.:-]{1,100})\\?["'],\s{0,9}(?:\\?["'])?\w{0,20}value(?:\\?["'])?\s?(?:=>|[:=])\s?(\\?["']))` +
    String.raw`((?:(?!\3)(?:\\.|.))*)`,
  'gi',
);
/** `set('password', 's3cret')`. A second word of mere letters is more likely the next in a list of names. */
const IN_PAIR = /([([](["'])([\w.:-]{1,100})\2, ?\2)(?![a-z_]*\2)((?:(?!\2)[^\\]|\\.)*)(?=\2[)\]])/gi;
/** `Key (id, token)=(1, secret) already exists`, in an error of PostgreSQL. */
const IN_KEY = /\(([\w", ]{1,200})\)=\((.*?)\)(?= |\.?$)/gm;
/** In source code, what lies between a statement with placeholders and the list of its parameters. */
const BEFORE_PARAMETERS = /(["'`], ?)(?=[[(])(?<=(?:\$\d|[=(,] ?\?)[^'"`]{0,200}["'`], ?)/;
const IN_INSERT = new RegExp(String.raw`\binsert into .*?(?=${BEFORE_PARAMETERS.source}|$)`, 'gim');
/**
 * `token: 'secret'`, `PGPASSWORD="secret"` and `PASSWORD 'secret'`, but not `Unexpected token '<'`. The quotes are
 * escaped in JSON within JSON, and the last is missing if the text was cut.
 */
const QUOTED = new RegExp(
  String.raw`(${SECRET_NAME}\w{0,20}(?:\\?["'])?\s{0,3}` +
    String.raw`(?:=>|[:=]|(?<!(?:${anyCase('tokens?')}|${PASS})\W{0,4}))\s{0,3}(\\?["'\x60]))` +
    String.raw`(?![\s,:;)}\]])((?:(?!\2)(?:\\.|.))*)(?=\2|(?<=[:=]\s{0,3}\2\3)$)`,
  'gm',
);
/** `password=secret`, as in connection strings and variables. */
const ASSIGNED = new RegExp(String.raw`(${SECRET_NAME}\w{0,20}=(?!>))([^\s&;'"\x60$\\]+)`, 'g');
/** A number in JSON, or a word with letters and digits. Other words are prose, as in `invalid token: expired`. */
const AFTER_COLON = new RegExp(
  String.raw`(${SECRET_NAME}\w{0,20}(?:": ?(?=\d)|: ?(?=[\w.+/-]{0,200}(?:[a-zA-Z]\d|\d[a-zA-Z]))))([\w.+/=-]+)`,
  'g',
);
/** Shorter cookies and words of headers are settings, such as a language. */
const HEADER_SECRET_LENGTH_MIN = 8;

export function namesSecret(name: string): boolean {
  return STEM.test(name) && NAMES_SECRET.test(name);
}

/** Whether the name says that its value is a secret, and is not only about one, as `tokenHolder` is. */
export function holdsSecret(name: string): boolean {
  return STEM.test(name) && HOLDS_SECRET.test(name);
}

export function namesPassword(name: string): boolean {
  return NAMES_PASSWORD.test(name);
}

/** A cheap filter. If it returns false, `hidePasswords` would change nothing. */
export function mayNameSecret(text: string): boolean {
  return text.length >= 'pwd=x'.length && MAY_HAVE_SECRET.test(text);
}

export function namesSecretHeader(name: string): boolean {
  return namesSecret(name) || ONLY_IN_HEADERS.test(name);
}

/** The secret words of a header. A server often keeps a signed cookie without its signature, so parts count too. */
export function listCredentials([name, header]: readonly [string, string]): string[] {
  if (!namesSecretHeader(name)) return [];
  const values = header.replaceAll(name === 'cookie' ? /(?:^|;)[^=;]*=/g : /^\w+ /g, ' ').split(' ');
  return values
    .flatMap((value) => [value, ...value.split(/%[\dA-F]{2}|[.:|]/)])
    .filter(({ length }) => length >= HEADER_SECRET_LENGTH_MIN);
}

/** @param name of an environment variable, in capitals */
export function namesSecretVariable(name: string): boolean {
  return namesSecret(name) || ONLY_IN_VARIABLES.test(name);
}

/** Whether a value under this name must be hidden. `name` may also be several names, or a text that contains them. */
export function isSecret(name: string, value: string): boolean {
  if (!namesSecret(name) || NO_VALUE.test(value) || ONLY_PLACEHOLDERS.test(value)) return false;
  return NAMES_PASSWORD.test(name) || !PLAIN_TOKEN.test(value);
}

/**
 * The name to pass to `isSecret` for a field. For the `value` of `{ name: 'smtp_password', value: … }`, that is
 * `smtp_password`. For other fields, it is the field's own name.
 */
export function nameField(row: object, field: string): string {
  if (!SETTING.value.test(field)) return field;
  for (const column in row) {
    const name = nameSetting(row[column as keyof object]);
    if (name !== undefined && column !== field && SETTING.name.test(column)) return name;
  }
  return field;
}

/** Undefined unless the text is the name of a secret setting. */
function nameSetting(text: unknown): string | undefined {
  if (typeof text !== 'string' || !/^[\w.:-]{1,100}$/.test(text) || !namesSecret(text)) return undefined;
  // `password_min_length` only mentions a secret. Under the name `token`, `isSecret` leaves a number visible.
  return ENDS_IN_SECRET.test(text) ? text : 'token';
}

/** The strings and the parameters of a statement that are the values of secret settings. */
export function listSecretSettings(sql: string, parameters: readonly string[] = []): string[] {
  if (![...parameters, ...sql.split("'")].some(nameSetting)) return [];
  let count = 0;
  const numbered =
    parameters.length === 0 || sql.includes('$1') ? sql : sql.replaceAll('?', () => `$${++count}`);
  const cells = listSqlValues(numbered).map(({ text, literal, names }) => ({
    names,
    // The text of a parameter is `$1`, `$2` and so on.
    value: literal ?? parameters.at(Number(text.slice(1)) - 1) ?? '',
  }));
  const nameCells = cells.filter(({ names }) => SETTING.name.test(names));
  const valueCells = cells.filter(({ names }) => SETTING.value.test(names));
  return cells.flatMap((cell, at) => {
    const name = nameSetting(cell.value);
    if (name === undefined) return [];
    const row = nameCells.indexOf(cell);
    // In an INSERT without columns, `names` has all words of the statement, and the value follows the setting's name.
    const lacksColumns = /\bvalues\b/.test(cell.names);
    let candidates: typeof cells = [];
    if (lacksColumns) candidates = ENDS_IN_SECRET.test(cell.value) ? cells.slice(at + 1, at + 2) : [];
    else if (row >= 0) candidates = nameCells.length === valueCells.length ? [valueCells[row]] : valueCells;
    return candidates.map(({ value }) => value).filter((value) => isSecret(name, value));
  });
}

/** Returns what stands for a secret. `name` is the text before the secret, or the kind of secret that its place has. */
export type Replace = (secret: string, name: string) => string;

const mask: Replace = () => HIDDEN;

export function hidePasswords(text: string, replace = mask): string {
  if (!mayNameSecret(text)) return text;
  const hide = (name: string, value: string): string =>
    isSecret(name, value) ? replace(value, name) : value;
  const hideNamed = (_: string, name: string, value: string): string => name + hide(name, value);
  const hidePassword = (_: string, start: string, value: string): string => start + hide('password', value);
  return text
    .replaceAll(IN_URL, hidePassword)
    .replaceAll(IN_HEADER, hidePassword)
    .replaceAll(BASIC_LOGIN, (match, scheme: string, login: string) =>
      decodeLogin(login) === undefined ? match : hidePassword(match, scheme, login),
    )
    .replaceAll(IN_FORM, hideNamed)
    .replaceAll(
      IN_SETTING,
      (_, start: string, name: string, _quote, value: string) => start + hide(nameSetting(name) ?? '', value),
    )
    .replaceAll(IN_PAIR, (match, start: string, _, name: string, value: string) =>
      ENDS_IN_SECRET.test(name) ? start + hide(name, value) : match,
    )
    .replaceAll(
      IN_KEY,
      (_, names: string, values: string) => `(${names})=(${hideInKey(names, values, hide)})`,
    )
    .replaceAll(IN_INSERT, (sql) => hideInSql(sql, replace))
    .replaceAll(QUOTED, (match, name: string, _, value: string) => hideNamed(match, name, value))
    .replaceAll(ASSIGNED, hideNamed)
    .replaceAll(AFTER_COLON, hideNamed);
}

/** For a line of source code, where the parameters of a statement follow it in a list. */
export function hideInCode(line: string): string {
  const [statement, comma = '', ...rest] = line.split(BEFORE_PARAMETERS);
  const list = rest.join('');
  const parameters = namesSecret(statement)
    ? list.replaceAll(/(["'`])(?:\\.|(?!\1)[^\\])*\1/g, `$1${HIDDEN}$1`)
    : list;
  return hidePasswords(statement) + comma + hidePasswords(parameters);
}

/** The `user:password` of a Basic login. Undefined for any other text. */
export function decodeLogin(base64: string): string | undefined {
  const login = Buffer.from(base64, 'base64').toString();
  return /^[^\p{Cc}\uFFFD]+:[^\p{Cc}\uFFFD]*$/u.test(login) ? login : undefined;
}

function hideInKey(names: string, values: string, hide: (name: string, value: string) => string): string {
  const columns = names.split(', ');
  const parts = values.split(', ');
  // A value with a comma makes it impossible to pair values with columns, so all are hidden together.
  if (columns.length !== parts.length) return hide(names, values);
  return parts.map((part, at) => hide(columns[at], part)).join(', ');
}

/** Hides the literals of a statement that belong to secret columns. */
export function hideInSql(sql: string, replace = mask): string {
  if (!namesSecret(sql)) return sql;
  const settings = listSecretSettings(sql);
  let shown = '';
  let copied = 0;
  for (const { text, index, literal, names } of listSqlValues(sql)) {
    if (literal === undefined || !(isSecret(names, literal) || settings.includes(literal))) continue;
    shown += `${sql.slice(copied, index)}'${replace(literal, names)}'`;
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

/** A cache of the field names that cannot name a secret. Every entry of a history repeats the same few names. */
const plainFields = new Set<string>();
const PLAIN_FIELDS_MAX = 1000;

function cacheIfPlain(field: string): void {
  if (plainFields.size >= PLAIN_FIELDS_MAX || !/^[a-zA-Z]+$/.test(field)) return;
  if (!namesSecret(field) && !SETTING.value.test(field)) plainFields.add(field);
}

/**
 * Applies `change` to each string and number in a value. Copies only the parts that change, because a history can fill
 * half of the memory.
 *
 * @param name the name of the nearest enclosing secret field, followed by the names of the fields below it. Empty
 * outside secret fields.
 * @param rename changes the name of a field, unless the name has only letters
 */
export function mapScalars(
  value: unknown,
  name: string,
  change: (scalar: string | number, name: string) => string | number,
  rename?: (field: string) => string,
): unknown {
  if (typeof value === 'string' || typeof value === 'number') return change(value, name);
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    let items: unknown[] | undefined;
    for (let at = 0; at < value.length; at++) {
      const changed = mapScalars(value[at], name, change, rename);
      if (!Object.is(changed, value[at])) (items ??= value.slice())[at] = changed;
    }
    return items ?? value;
  }
  let copy: Record<string, unknown> | undefined;
  let isRenamed = false;
  for (const field in value) {
    const part: unknown = value[field as keyof object];
    const isPlain = plainFields.has(field);
    let innerName = name === '' ? '' : `${name} ${field}`;
    if (!isPlain) {
      const fieldName = nameField(value, field);
      if (namesSecret(fieldName)) innerName = fieldName;
      cacheIfPlain(field);
    }
    const changed = mapScalars(part, innerName, change, rename);
    if (!Object.is(changed, part)) (copy ??= { ...value })[field] = changed;
    isRenamed ||= !isPlain && rename !== undefined && rename(field) !== field;
  }
  if (rename === undefined || !isRenamed) return copy ?? value;
  return Object.fromEntries(Object.entries(copy ?? value).map(([field, part]) => [rename(field), part]));
}

/** Whether `shown` can be this text with its secrets hidden, on any machine and by any release. */
export function matchesHidden(shown: string, text: string): boolean {
  const [first, ...parts] = shown.split(HIDDEN_PART);
  const last = parts.pop();
  if (last === undefined || !text.startsWith(first)) return shown === text;
  let end = first.length;
  for (const part of parts) {
    const at = text.indexOf(part, end);
    if (at < 0) return false;
    end = at + part.length;
  }
  return text.endsWith(last) && end <= text.length - last.length;
}
