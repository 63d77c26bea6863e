/**
 * Operations as Jepsen prints them: process, type, function, value and perhaps an error, separated by tabs, or by
 * blanks in old versions. In history.txt and in Knossos's reports, each operation has a line of its own. In
 * jepsen.log and on the console, the name of a logger comes first, and the lines are mixed with those of other
 * loggers, stack traces and the test map.
 *
 * Lines without an operation are skipped and counted. A line that looks like an operation but cannot be read is an
 * error, because leaving it out could change the verdict.
 *
 * This is the form that Jepsen's etcd test logged and that Porcupine and other checkers accept:
 * `INFO  jepsen.util - 0	:invoke	:read	nil`. If an operation failed or has an unknown outcome, a keyword such as
 * `:timed-out` takes the place of the value. That keyword is the error; the value is the one of the invocation. The
 * form has no times, nodes or keys, and no errors for the nemesis.
 */
import type { Json, JsonObject } from '../../base/json.ts';
import type { HistoryBuilder } from './builder.ts';
import { EdnReader, onlyForm } from './edn/reader.ts';
import { ValueScanner } from './entries/value-scanner.ts';
import { isType } from './fields/vocabulary.ts';
import type { HistoryFormat, HistoryParser } from './format.ts';
import type { TextBlock } from './source.ts';

const TYPE = ':(?:invoke|ok|fail|info)';
/** A process and its type. A keyword needs a tab behind it, because maps hold `:type :ok` too. */
const BEGINNING = String.raw`(?:(?:[\w"][\w".:@/-]{0,80}|:nemesis)[ \t]+|:[\w.-]{1,80}\t)${TYPE}[ \t]+:`;
const AT_LINE_START = new RegExp(String.raw`^[ \t]*\[?${BEGINNING}`, 'm');
const AFTER_PREFIX = new RegExp(String.raw`\s${BEGINNING}`);
const SECOND_OPERATION = new RegExp(String.raw`\s(?:\d+|:nemesis)\s+${TYPE}\s+:|\t${TYPE}\t:`);

/** Loggers of operations in old and new versions of Jepsen. Some forks add the time in brackets. */
const LOGGER = /\bjepsen\.(?:util|print)(?: -|:)?\s+(?:\[ \d+ \] )?/;
/** Any other logger is recognised by the level of its messages. */
const LEVEL = /\b(?:DEBUG|INFO|WARN|ERROR)\b/;

/** The loggers that the scanner of bytes knows. */
const LOGGER_ENDS = ['jepsen.util - ', 'jepsen.util: ', 'jepsen.print ', 'jepsen.print: ', 'jepsen.util '];
const [TAB, NEWLINE, SPACE, ZERO, COLON] = [0x09, 0x0a, 0x20, 0x30, 0x3a];

/** Also matches an incomplete operation. */
const LOOKS_LIKE_OPERATION =
  /\t:|^(?:(?:\d+|:nemesis)\s+(?:\S+\s+)?:|(?:\S+\s+)?:(?:invoke|ok|fail|info)(?:\s|$))/;
const COLUMNS = /^(\S+)\s+:(\S+)\s+(\S+)\s+(\S.*)$/;

/** Knossos reports an invalid history by repeating it up to the first impossible operation. An explanation follows. */
const REPORT = /^\s*Not linearizable\. Linearizable prefix was:/;
const REPORT_LAST = /^\s*Followed by inconsistent operation:/;

/** The end of a test in Jepsen's log. The console may continue with the next test. */
const TEST_OVER = /\bRun complete, writing\b/;
/** Matches a line that ends in a number or a word, which may have been cut off. */
const MAY_BE_CUT = /\s(?!(?:nil|true|false)$)[^\s"\])}]+$/;

const KEYWORD = /^:[^\s"]+$/;
/** An error message instead of a value: values contain no other bare words. */
const SENTENCE = /^(?!(?:nil|true|false)(?:\s|$))[A-Za-z]/;
/** The separator between the value and the next column. */
const NEXT_COLUMN = /^(?:\t| {2})/;

const SHOWN_MAX = 80;

type Fields = Readonly<Partial<Record<'value' | 'error', Json>>>;

/** Whether a line of the text holds an operation as Jepsen prints it, or Jepsen's log begins there. */
function holdsJepsenText(text: string): boolean {
  if (AT_LINE_START.test(text) || /^\s*\S.*\bjepsen test runner\b/.test(text)) return true;
  return (
    AFTER_PREFIX.test(text) && text.split('\n').some((line) => AT_LINE_START.test(splitLine(line).columns))
  );
}

class JepsenTextParser implements HistoryParser {
  readonly #builder: HistoryBuilder;
  readonly #scanner = new ValueScanner(true);
  #line = 0;
  #skippedLines = 0;
  /** Whether operations follow the name of a logger. The first operation decides. */
  #hasLogger: boolean | undefined;
  #isTestOver = false;
  /** A report of Knossos goes on after the history, with lines that only look like operations. */
  #report: 'within history' | 'before last operation' | 'after history' = 'within history';

  constructor(builder: HistoryBuilder) {
    this.#builder = builder;
  }

  take({ bytes, torn }: TextBlock): void {
    this.#scanner.bytes = bytes;
    for (let start = 0; start <= bytes.length;) {
      this.#line += 1;
      const canScan = this.#hasLogger !== undefined && this.#report === 'within history' && !this.#isTestOver;
      const entry = canScan ? scanLine(this.#scanner, start, this.#hasLogger === true) : undefined;
      const newline = entry === undefined ? bytes.indexOf(NEWLINE, start) : this.#scanner.position;
      const end = newline === -1 ? bytes.length : newline;
      if (entry === undefined) this.#read(bytes.toString('utf8', start, end), torn && newline === -1);
      else this.#builder.add(entry, this.#line);
      start = end + 1;
    }
  }

  end(): void {
    if (this.#skippedLines > 0)
      this.#builder.note(`skipped lines without an operation: ${this.#skippedLines}`);
  }

  #read(line: string, torn: boolean): void {
    const { hasLogger, columns } = splitLine(line);
    if (!LOOKS_LIKE_OPERATION.test(columns) || (this.#report === 'after history' && !hasLogger)) {
      if (line.trim() !== '') this.#skippedLines += 1;
      if (TEST_OVER.test(line)) this.#isTestOver = true;
      if (REPORT.test(line) && this.#hasLogger !== undefined) this.#report = 'after history';
      if (REPORT_LAST.test(line) && this.#report === 'within history') this.#report = 'before last operation';
      return;
    }
    if (this.#report === 'before last operation') this.#report = 'after history';
    this.#hasLogger ??= hasLogger;
    if (this.#hasLogger !== hasLogger) {
      const expected = this.#hasLogger
        ? 'a logger before the operation'
        : 'an operation without a logger prefix';
      throw this.#malformed(`expected ${expected}, as in the lines before, got ${abridge(line)}`);
    }
    if (this.#isTestOver)
      this.#builder.noteSeveralHistories('the log has more operations after the end of a test');
    const fields = this.#parseColumns(columns, line);
    if (torn && fields['type'] === 'ok' && MAY_BE_CUT.test(columns)) {
      this.#builder.hint(
        `line ${this.#line} does not end with a newline: if it was cut off, its value may be incomplete`,
      );
    }
    this.#builder.add(fields, this.#line);
  }

  #parseColumns(columns: string, line: string): JsonObject {
    const [, process = '', type = '', f = '', rest = ''] = COLUMNS.exec(columns) ?? [];
    if (rest === '') {
      const logger = this.#hasLogger === true ? 'jepsen.util - ' : '';
      const expected = `expected "${logger}process :type :function value"`;
      throw this.#malformed(`${expected}, got ${abridge(line)}`);
    }
    if (SECOND_OPERATION.test(rest))
      throw this.#malformed(`expected one operation per line, got ${abridge(line)}`);
    const name = process.replaceAll(/^[:"]|"$/g, '');
    const fields: Record<string, Json> = {
      process: /^\d+$/.test(name) ? Number(name) : name,
      type,
      f: f.startsWith(':') ? f.slice(1) : f,
    };
    const { value, error } = this.#parseRest(name, type, rest);
    if (value !== undefined) fields['value'] = value;
    if (error !== undefined) fields['error'] = error;
    return fields;
  }

  #parseRest(process: string, type: string, rest: string): Fields {
    if (process === 'nemesis') return parseNemesisFields(rest);
    return type === 'fail' || type === 'info' ? parseFailure(rest) : this.#parseValue(rest);
  }

  /** The argument of an invocation, or the result of a success. */
  #parseValue(rest: string): Fields {
    const reader = new EdnReader(rest, (_, message) => this.#malformed(`field "value": ${message}`));
    const value = reader.form();
    const behind = rest.slice(reader.position);
    if (behind === '') return { value };
    if (NEXT_COLUMN.test(behind)) return { value, error: onlyForm(behind) ?? behind.trim() };
    throw this.#malformed(`expected a value and an optional error, got ${abridge(rest)}`);
  }

  #malformed(message: string): Error {
    return this.#builder.source.malformed(this.#line, message);
  }
}

const isBlank = (code: number): boolean => code === SPACE || code === TAB;

/**
 * Reads an ordinary operation of a client from bytes, and stops at the end of its line. Undefined for any other line,
 * which the parser then reads as text.
 */
function scanLine(scanner: ValueScanner, start: number, isLogged: boolean): JsonObject | undefined {
  const { bytes } = scanner;
  // The type is the first keyword of the line, and the process is the word before it.
  let end = start;
  for (; bytes[end] !== COLON || !isBlank(bytes[end - 1]); end++) {
    if (end === bytes.length || bytes[end] === NEWLINE) return undefined;
  }
  while (isBlank(bytes[end - 1])) end--;
  let from = end;
  while (from > start && !isBlank(bytes[from - 1])) from--;
  if (isLogged ? !followsLogger(bytes, from) : from > start) return undefined;
  const process = scanClient(bytes, from, end);
  scanner.position = end;
  scanner.lines = 0;
  const type = nextColumn(scanner) === COLON ? scanner.value(0, 0) : undefined;
  if (process === undefined || !isType(type) || nextColumn(scanner) !== COLON) return undefined;
  const f = scanner.value(0, 0);
  if (f === undefined) return undefined;
  const isError = nextColumn(scanner) === COLON && (type === 'fail' || type === 'info');
  const value = scanner.value(0, 0);
  if (value === undefined || bytes[scanner.position] !== NEWLINE || scanner.lines > 0) return undefined;
  return isError ? { process, type, f, error: value } : { process, type, f, value };
}

function followsLogger(bytes: Buffer, position: number): boolean {
  for (const logger of LOGGER_ENDS) {
    let at = 0;
    while (at < logger.length && bytes[position - logger.length + at] === logger.charCodeAt(at)) at++;
    if (at === logger.length) return true;
  }
  return false;
}

function scanClient(bytes: Buffer, from: number, end: number): number | string | undefined {
  let number = 0;
  let at = from;
  for (; at < end && bytes[at] >= ZERO && bytes[at] <= ZERO + 9; at++)
    number = 10 * number + (bytes[at] - ZERO);
  if (at === end) return at > from ? number : undefined;
  const name = bytes.toString('latin1', from, end);
  return /^(?!nemesis$)\w[\w-]*$/.test(name) ? name : undefined;
}

/** Skips blanks, and returns the byte behind them. */
function nextColumn(scanner: ValueScanner): number {
  while (isBlank(scanner.bytes[scanner.position])) scanner.position++;
  return scanner.bytes[scanner.position];
}

/** The value, the error, or both, for an operation that failed or has an unknown outcome. */
function parseFailure(rest: string): Fields {
  if (KEYWORD.test(rest)) return { error: rest.slice(1) };
  if (SENTENCE.test(rest)) return { error: rest };
  try {
    const reader = new EdnReader(rest, (_, message) => new SyntaxError(message));
    const value = reader.form();
    const behind = rest.slice(reader.position);
    return behind === '' ? { value } : { value, error: onlyForm(behind) ?? behind.trim() };
  } catch {
    // Not a value, so the whole text is the error message. The value is the one of the invocation.
    return { error: rest };
  }
}

/** The value of a nemesis operation, perhaps with an error. The value may be a sentence. */
function parseNemesisFields(rest: string): Fields {
  const [first, ...others] = rest.split('\t');
  const value = onlyForm(first);
  if (value === undefined) return { value: rest };
  return others.length === 0 ? { value } : { value, error: others.join('\t') };
}

/** The part of the line that may be an operation, and whether the name of a logger comes before it. */
function splitLine(line: string): { hasLogger: boolean; columns: string } {
  const start = AT_LINE_START.test(line) ? 0 : loggerEnd(line);
  const columns = line.slice(start).trim();
  // Some writers print each operation as a vector.
  const isVector = columns.startsWith('[') && columns.endsWith(']');
  return { hasLogger: start > 0, columns: isVector ? columns.slice(1, -1) : columns };
}

/** The position behind the prefix of a logger, or 0 if the line has none. */
function loggerEnd(line: string): number {
  const logger = LOGGER.exec(line);
  if (logger !== null) return logger.index + logger[0].length;
  const level = line.search(LEVEL);
  const blank = level === -1 ? -1 : line.slice(level).search(AFTER_PREFIX);
  return blank === -1 ? 0 : level + blank + 1;
}

function abridge(text: string): string {
  return text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text;
}

/** Text that Jepsen printed. Named after the logs of Jepsen's etcd test. */
export const etcdLog = {
  name: 'etcd-log',
  dialect: 'foreign',
  detect: holdsJepsenText,
  parser: (builder): HistoryParser => new JepsenTextParser(builder),
} as const satisfies HistoryFormat;
