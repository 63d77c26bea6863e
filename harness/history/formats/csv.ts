/**
 * Tables with a header, and a row for each call or for each event. The header names the fields, and shows the
 * separator. Quotes follow RFC 4180.
 *
 * Cells have no types, and quotes give them none, because many writers quote every cell. So a cell is a number if it is
 * spelt as programs print numbers: `1.50` is 1.5, but `007` and `7` stay different values.
 *
 * A last line without a line end may be complete or cut off. It counts as cut only if it cannot be read as it stands.
 */
import { exactNumber } from '../../base/decimal.ts';
import type { Json, JsonObject } from '../../base/json.ts';
import type { HistoryBuilder } from './builder.ts';
import { onlyForm } from './edn/reader.ts';
import { FIELDS, plainName, rankOf } from './fields/vocabulary.ts';
import type { HistoryFormat, HistoryParser } from './format.ts';
import { parseExact } from './entries/json-reader.ts';
import { type TextBlock, Malformed } from './source.ts';

const SEPARATORS = [',', ';', '\t', '|', ' '];
/** The most lines above the header, such as a title or Excel's `sep=;`. */
const TITLE_MAX = 20;
/** The length of the largest exact integer. */
const SHORT_MAX = 16;
const HEADER_LENGTH_MAX = 4096;
/** The fields that say what a call asked for. */
const REQUEST = ['process', 'start', 'f', 'key', 'value', 'input', 'expected', 'next'] as const;
const [NEWLINE, BLANK, QUOTE, ZERO, SEMICOLON] = [0x0a, 0x20, 0x22, 0x30, 0x3b];

interface Header {
  readonly above: number;
  readonly separator: string;
  /** The number of columns with a usual name. */
  readonly known: number;
  readonly width: number;
}

/** The line that looks most like a header. */
function findHeader(text: string): Header | undefined {
  const headers = text.split('\n', TITLE_MAX).flatMap((line, above) => {
    if (line.length > HEADER_LENGTH_MAX || /[{}]/.test(line)) return [];
    return SEPARATORS.flatMap((separator) => {
      const names = line.replaceAll('"', '').split(separator).map(plainName).filter(Boolean);
      if (names.length < 3 || names.some((name) => /^\d/.test(name))) return [];
      const known = names.filter((name) => FIELDS.some((field) => rankOf(field, name) >= 0)).length;
      // Blanks also separate the words of a sentence.
      const isProse = separator === ' ' && (known < 4 || known < names.length - 1);
      return isProse ? [] : [{ above, separator, known, width: names.length }];
    });
  });
  return headers.find(({ known }) => known >= 2) ?? headers.sort((a, b) => b.width - a.width).at(0);
}

class CsvParser implements HistoryParser {
  readonly #builder: HistoryBuilder;
  #separator = 0;
  #above = 0;
  #header: readonly (Json | undefined)[] | undefined;
  #names: readonly string[] = [];
  /** The entry that every row starts from, so that all entries have one shape. */
  #blank: Readonly<Record<string, Json | undefined>> = {};
  /** The cells of the current row are the first `#count`. */
  readonly #cells: (Json | undefined)[] = [];
  #count = 0;
  /** The text so far of a quoted cell that continues in the next block. */
  #quoted: string | undefined;
  /** The text of the previous block. */
  #before = '';
  #line = 1;
  #rowLine = 1;

  constructor(builder: HistoryBuilder) {
    this.#builder = builder;
  }

  take(block: TextBlock): void {
    const text = `${block.text}\n`;
    let at = this.#separator === 0 ? this.#begin(text) : 0;
    while (at < text.length) {
      if (this.#quoted === undefined) while (text.charCodeAt(at) === BLANK) at++;
      const isQuoted = this.#quoted !== undefined || text.charCodeAt(at) === QUOTE;
      at = isQuoted ? this.#quotedCell(text, at) : this.#plainCell(text, at);
      if (text.charCodeAt(at++) !== NEWLINE) continue;
      if (block.torn && at === text.length && this.#header !== undefined) this.#lastRow(text);
      else this.#row();
      this.#count = 0;
      this.#rowLine = ++this.#line;
    }
    this.#before = text;
    // A quote that is open for several lines may have swallowed rows.
    if (!block.torn || this.#quoted === undefined || this.#line > this.#rowLine + 1) return;
    this.#quoted = undefined;
    this.#cutRow(this.#count);
  }

  end(): void {
    if (this.#quoted !== undefined) throw this.#malformed('expected a closing quote: a cell is never closed');
    if (this.#above > 0) this.#builder.note(`skipped lines above the header: ${this.#above}`);
  }

  /** Returns the position of the header. */
  #begin(text: string): number {
    const header = findHeader(text);
    if (header === undefined)
      throw this.#malformed('expected a header, such as client,op,key,value,start,end');
    this.#separator = header.separator.charCodeAt(0);
    this.#above = header.above;
    this.#rowLine = this.#line = header.above + 1;
    return text.split('\n', header.above).reduce((sum, line) => sum + line.length + 1, 0);
  }

  /** Reads a cell, and returns the position behind it. Most cells are whole numbers, which need no string. */
  #plainCell(text: string, start: number): number {
    const separator = this.#separator;
    let at = start;
    let number = 0;
    for (
      let code = text.charCodeAt(at);
      code !== separator && code !== NEWLINE;
      code = text.charCodeAt(++at)
    ) {
      number = code >= ZERO && code <= ZERO + 9 ? 10 * number + (code - ZERO) : NaN;
    }
    const length = at - start;
    if (length === 0) this.#cells[this.#count++] = undefined;
    else if (Number.isNaN(number)) this.#addText(text.slice(start, at).trim());
    else {
      const isExact = number <= Number.MAX_SAFE_INTEGER && (length === 1 || text.charCodeAt(start) !== ZERO);
      const column = this.#count++;
      this.#cells[column] = isExact ? number : this.#typed(text.slice(start, at), column);
    }
    return at;
  }

  #quotedCell(text: string, start: number): number {
    const from = this.#quoted === undefined ? start + 1 : start;
    let at = from;
    for (; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (code === NEWLINE) this.#line++;
      if (code !== QUOTE) continue;
      if (text.charCodeAt(at + 1) !== QUOTE) break;
      at++;
    }
    const cell = (this.#quoted ?? '') + text.slice(from, at).replaceAll('""', '"');
    this.#quoted = at === text.length ? cell : undefined;
    if (at === text.length) return at;
    this.#addText(cell);
    for (at++; text.charCodeAt(at) !== this.#separator && text.charCodeAt(at) !== NEWLINE; at++) {
      if (text.charCodeAt(at) === BLANK) continue;
      throw this.#malformed(
        'expected a separator after the closing quote; a quote inside a cell is written twice',
      );
    }
    return at;
  }

  #addText(cell: string): void {
    if (!TYPED.test(cell)) {
      this.#cells[this.#count++] = cell === '' ? undefined : cell;
      return;
    }
    if (ROUNDED.test(cell)) {
      const column = this.#names.at(this.#count) ?? '';
      const expected = 'all digits (a spreadsheet rounds long numbers, unless their column is text)';
      throw this.#builder.source.malformedField(this.#rowLine, column, expected, cell);
    }
    // Spreadsheets separate by semicolons where the comma is the decimal mark.
    const hasComma = this.#separator === SEMICOLON && /^-?\d+,\d+$/.test(cell);
    const column = this.#count++;
    this.#cells[column] = this.#typed(hasComma ? cell.replace(',', '.') : cell, column);
  }

  /** A long time stays text, which is faster, and keeps all its digits. */
  #typed(cell: string, column: number): Json | undefined {
    if (cell.length <= SHORT_MAX) return valueOf(cell);
    const { time, start, end } = this.#builder.paths;
    const name = this.#names.at(column);
    const isTime = name === start?.[0] || name === end?.[0] || name === time?.[0];
    return isTime && /^\d[^e]*$/i.test(cell) ? cell : valueOf(cell);
  }

  #row(): void {
    const cells = this.#cells;
    let filled = this.#count;
    while (filled > 0 && cells[filled - 1] === undefined) filled--;
    if (filled === 0 || (filled === 1 && cells[0] === '```')) return;
    if (this.#header === undefined) {
      this.#takeHeader(cells.slice(0, filled));
      return;
    }
    const names = this.#names;
    if (this.#count < names.length || filled > names.length) {
      throw this.#malformed(`expected ${names.length} cells, as in the header, got ${this.#count}`);
    }
    // Files that were joined repeat their header.
    if (cells[0] === this.#header[0] && this.#header.every((name, column) => name === cells[column])) return;
    const entry = { ...this.#blank };
    for (let column = 0; column < names.length; column++) entry[names[column]] = cells[column];
    this.#builder.add(entry as JsonObject, this.#rowLine);
  }

  /** Reads a last row that has no line end. */
  #lastRow(text: string): void {
    const last = this.#count - 1;
    const cell = this.#cells[last];
    if (last === 0 && (cell === undefined || cell === '```')) return;
    if (last < this.#names.length - 1 || this.#builder.options.isCut === true) {
      this.#cutRow(last);
      return;
    }
    const separator = String.fromCharCode(this.#separator);
    const endings = (this.#before + text)
      .slice(0, -1)
      .split('\n')
      .slice(this.#above + 1)
      .map((line) => line.slice(line.lastIndexOf(separator) + 1));
    const ending = endings.pop() ?? '';
    const longer = endings.filter((other) => other.length > ending.length);
    try {
      this.#row();
      if (longer.some((other) => other.startsWith(ending))) this.#builder.cutLine = this.#rowLine;
    } catch (error) {
      const cause = error instanceof Error ? (error.cause ?? error) : error;
      const isAboutCell = cause instanceof Malformed && cause.field === this.#names[last];
      if (!isAboutCell || longer.length === 0) throw error;
      this.#cutRow(last);
    }
  }

  /** Reads a row of which only some cells are whole. Other clients may have seen the effect of its call. */
  #cutRow(whole: number): void {
    const { paths, areCalls } = this.#builder;
    const lost = this.#names.slice(whole);
    if (
      !areCalls ||
      paths.end?.length !== 1 ||
      REQUEST.some((field) => lost.includes(paths[field]?.[0] ?? ''))
    ) {
      this.#builder.noteTorn(this.#rowLine);
      return;
    }
    this.#count = this.#names.length;
    this.#cells.fill(undefined, whole)[this.#names.indexOf(paths.end[0])] = undefined;
    this.#row();
    this.#builder.note(
      `line ${this.#rowLine} is incomplete (the program that wrote it may have been killed): its call counts as ` +
        'never returned',
    );
  }

  #takeHeader(cells: readonly (Json | undefined)[]): void {
    const names = cells.map((cell, column) => (typeof cell === 'string' ? cell : `column ${column + 1}`));
    const twice = names.find((name, column) => names.indexOf(name) < column);
    if (twice !== undefined) throw this.#malformed(`expected each column once, got "${twice}" twice`);
    this.#header = cells;
    this.#names = names;
    this.#blank = Object.fromEntries(names.map((name) => [name, undefined]));
  }

  #malformed(message: string): Error {
    return this.#builder.source.malformed(this.#rowLine, message);
  }
}

const ROUNDED = /^-?\d(?:[.,]\d+)?E\+\d\d$/;
/** The beginning of every cell that is more than text. */
const TYPED = /^(?:[-\d[{"]|#\{|="|(?:true|false|null|nil|none|<nil>|\\N)$)/i;

/** An exponent needs a point or a sign, because `12e34` may be a hexadecimal id. */
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+(?:e[+-]?\d+)?|e[+-]\d+)?$/i;
/** A string or another token in a list or map, and a sign that `asInCells` may have to change one. */
const TOKEN = /"(?:[^"\\]|\\.)*"?(?:\s*:(?![a-z]))?|[^\s,:[\]{}"]+/g;
const ODD_DIGITS = /"-?\d{16}|[\s,:[{](?:-?0\d|\+\d)|\de\d/i;

function numberOrText(cell: string): Json {
  return NUMBER.test(cell) ? exactNumber(cell) : cell;
}

/** Spells a token of a list so that it equals a cell with its digits. Many programs write long ids as strings. */
function asInCells(token: string): string {
  if (/^"-?[1-9]\d{15,}"$/.test(token)) return token.slice(1, -1);
  return /^[+-]?\d[\d.]*(?:e\d+)?$/i.test(token) && !NUMBER.test(token) ? `"${token}"` : token;
}

/** The value of a cell. Undefined for an empty one. */
function valueOf(cell: string): Json | undefined {
  if (!TYPED.test(cell)) return cell === '' ? undefined : cell;
  if (/^[-\d]/.test(cell)) return numberOrText(cell);
  // The NULL of PostgreSQL's COPY and of MySQL. In lower case, it is a line end.
  if (cell.startsWith('\\')) return cell === '\\N' ? null : cell;
  if (/^[a-z<]/i.test(cell)) return /^[tf]/i.test(cell) ? cell.length === 'true'.length : null;
  // `="007"` keeps Excel from changing a cell.
  if (cell.startsWith('=')) return /^="[^"]*"$/.test(cell) ? valueOf(cell.slice(2, -1)) : cell;
  const text = !cell.startsWith('"') && ODD_DIGITS.test(cell) ? cell.replaceAll(TOKEN, asInCells) : cell;
  // A failed JSON.parse is slow, so it does not get what is plainly EDN.
  if (/^(?:#|[[{]+:|\[\w+ [^,])/.test(cell)) return onlyForm(text) ?? cell;
  try {
    return parseExact(text);
  } catch {
    return onlyForm(text) ?? cell;
  }
}

export const csv = {
  name: 'csv',
  dialect: 'foreign',
  detect: (head) => (findHeader(head)?.known ?? 0) >= 2,
  parser: (builder): HistoryParser => new CsvParser(builder),
} as const satisfies HistoryFormat;
