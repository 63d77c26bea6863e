/**
 * Tables with a header, and a row for each call or for each event. The header names the fields, and shows the
 * separator. Papa Parse splits the rows, because csv-parse would double the time to read a large file.
 *
 * Cells have no types, and quotes give them none, because many writers quote every cell. So a cell is a number if it is
 * spelt as programs print numbers: `1.50` is 1.5, but `007` and `7` stay different values.
 *
 * A last line without a line end may be complete or cut off. It counts as cut only if it cannot be read as it stands.
 */
import { createRequire } from 'node:module';
import type Papa from 'papaparse';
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
const TITLE_LINES_MAX = 20;
const EXACT_DIGITS_MAX = String(Number.MAX_SAFE_INTEGER).length;
const HEADER_LENGTH_MAX = 4096;
/** A table that was copied from Markdown may end with this line. */
const CODE_FENCE = '```';
const ZERO = 0x30;
const REQUEST_FIELDS = ['process', 'start', 'f', 'key', 'value', 'input', 'expected', 'next'] as const;

/** Undefined for an empty cell. */
type Cell = Json | undefined;

interface Header {
  readonly linesAbove: number;
  readonly separator: string;
  /** The number of columns with a usual name. */
  readonly known: number;
  readonly width: number;
}

/** The first line with two usual column names, or else the line and separator that give the most columns. */
function findHeader(text: string): Header | undefined {
  const headers = text.split('\n', TITLE_LINES_MAX).flatMap((line, linesAbove) => {
    if (line.length > HEADER_LENGTH_MAX || /[{}]/.test(line)) return [];
    return SEPARATORS.flatMap((separator) => {
      const names = line.replaceAll('"', '').split(separator).map(plainName).filter(Boolean);
      if (names.length < 3 || names.some((name) => /^\d/.test(name))) return [];
      const known = names.filter((name) => FIELDS.some((field) => rankOf(field, name) >= 0)).length;
      // Blanks also separate the words of a sentence.
      const isProse = separator === ' ' && (known < 4 || known < names.length - 1);
      return isProse ? [] : [{ linesAbove, separator, known, width: names.length }];
    });
  });
  return headers.find(({ known }) => known >= 2) ?? headers.sort((a, b) => b.width - a.width).at(0);
}

class CsvParser implements HistoryParser {
  readonly #builder: HistoryBuilder;
  readonly #papa = createRequire(import.meta.url)('papaparse') as typeof Papa;
  #isFirstBlock = true;
  #separator = '';
  #titleLines = 0;
  #header: readonly Cell[] | undefined;
  #names: readonly string[] = [];
  /** The entry that every row starts from, so that all entries have one shape. */
  #emptyEntry: Readonly<Record<string, Cell>> = {};
  /** The text of a row whose quoted cell continues in the next block. */
  #unclosed = '';
  #previousBlockText = '';
  #rowLine = 1;

  constructor(builder: HistoryBuilder) {
    this.#builder = builder;
  }

  take(block: TextBlock): void {
    const added = `${block.text}\n`;
    if (this.#unclosed !== '' && !added.includes('"')) {
      this.#unclosed += added;
      return;
    }
    const whole = this.#isFirstBlock ? this.#startAtHeader(added) : this.#unclosed + added;
    this.#isFirstBlock = false;
    const text = withoutPadding(whole, this.#separator);
    const { data: rows, errors } = this.#papa.parse<string[]>(text, {
      delimiter: this.#separator,
      newline: '\n',
    });
    const error = errors.at(0);
    const firstLine = this.#rowLine;
    const hasQuotes = text.includes('"');
    // The last row is what follows the last line end: nothing, or a row whose quote is still open.
    const count = error?.row ?? rows.length - 1;
    const endsInTornRow = block.torn && error === undefined;
    for (let at = 0; at < count; at++) {
      if (endsInTornRow && at === count - 1 && this.#header !== undefined)
        this.#addTornRow(this.#toCells(rows[at]), added);
      else this.#addRow(this.#toCells(rows[at]));
      this.#rowLine += hasQuotes ? countLines(rows[at]) : 1;
    }
    this.#previousBlockText = added;
    this.#unclosed = '';
    if (error === undefined) return;
    if (error.code !== 'MissingQuotes')
      throw this.#malformed(
        'expected a separator after the closing quote; a quote inside a cell is written twice',
      );
    const lines = text.split('\n').slice(this.#rowLine - firstLine, -1);
    // Only a quote that opens on the last line counts as cut off. An earlier one may have swallowed whole rows.
    if (block.torn && lines.length === 1) this.#addCutRow(this.#toCells(rows[count].slice(0, -1)));
    else this.#unclosed = `${lines.join('\n')}\n`;
  }

  end(): void {
    if (this.#unclosed !== '') throw this.#malformed('expected a closing quote: a cell is never closed');
    if (this.#titleLines > 0) this.#builder.note(`skipped lines above the header: ${this.#titleLines}`);
  }

  /** Learns the separator from the header, and returns the text without the title above it. */
  #startAtHeader(text: string): string {
    const header = findHeader(text);
    if (header === undefined)
      throw this.#malformed('expected a header, such as client,op,key,value,start,end');
    this.#separator = header.separator;
    this.#titleLines = header.linesAbove;
    this.#rowLine = header.linesAbove + 1;
    return text.split('\n').slice(header.linesAbove).join('\n');
  }

  #toCells(row: readonly string[]): Cell[] {
    return row.map((text, column) => parseShortInteger(text) ?? this.#toCell(text, column));
  }

  #toCell(cell: string, column: number): Cell {
    if (!MAY_BE_TYPED.test(cell)) return cell === '' ? undefined : cell;
    if (ROUNDED.test(cell)) {
      const expected = 'all digits (a spreadsheet rounds long numbers, unless their column is text)';
      throw this.#builder.source.malformedField(this.#rowLine, this.#names.at(column) ?? '', expected, cell);
    }
    // Spreadsheets separate by semicolons where the comma is the decimal mark.
    const hasComma = this.#separator === ';' && /^-?\d+,\d+$/.test(cell);
    return this.#parseKeepingLongTimes(hasComma ? cell.replace(',', '.') : cell, column);
  }

  /** A long time stays text, which is faster, and keeps all its digits. */
  #parseKeepingLongTimes(cell: string, column: number): Cell {
    if (cell.length <= EXACT_DIGITS_MAX) return parseCell(cell);
    const { time, start, end } = this.#builder.paths;
    const name = this.#names.at(column);
    const isTime = name === start?.[0] || name === end?.[0] || name === time?.[0];
    return isTime && /^\d[^e]*$/i.test(cell) ? cell : parseCell(cell);
  }

  #addRow(cells: readonly Cell[]): void {
    let filled = cells.length;
    while (filled > 0 && cells[filled - 1] === undefined) filled--;
    if (filled === 0 || (filled === 1 && cells[0] === CODE_FENCE)) return;
    if (this.#header === undefined) {
      this.#takeHeader(cells.slice(0, filled));
      return;
    }
    const names = this.#names;
    if (cells.length < names.length || filled > names.length) {
      throw this.#malformed(`expected ${names.length} cells, as in the header, got ${cells.length}`);
    }
    // Files that were joined repeat their header.
    if (cells[0] === this.#header[0] && this.#header.every((name, column) => name === cells[column])) return;
    const entry = { ...this.#emptyEntry };
    for (let column = 0; column < names.length; column++) entry[names[column]] = cells[column];
    this.#builder.add(entry as JsonObject, this.#rowLine);
  }

  /**
   * Reads a last row that has no line end. Its last cell may be cut off, which only a comparison with the last cells of
   * earlier rows can show. If the cell is invalid and an earlier one is longer, the row counts as cut. If it is valid
   * but is a prefix of an earlier one, the row is read, and reported as a doubt.
   */
  #addTornRow(cells: readonly Cell[], text: string): void {
    const last = cells.length - 1;
    const cell = cells[last];
    if (last === 0 && (cell === undefined || cell === CODE_FENCE)) return;
    if (last < this.#names.length - 1 || this.#builder.options.isCut === true) {
      this.#addCutRow(cells.slice(0, last));
      return;
    }
    const lastCells = (this.#previousBlockText + text)
      .slice(0, -1)
      .split('\n')
      .slice(this.#titleLines + 1)
      .map((line) => line.slice(line.lastIndexOf(this.#separator) + 1));
    const tornCell = lastCells.pop() ?? '';
    const longer = lastCells.filter((other) => other.length > tornCell.length);
    try {
      this.#addRow(cells);
      if (longer.some((other) => other.startsWith(tornCell))) this.#builder.notePossibleCut(this.#rowLine);
    } catch (error) {
      const cause = error instanceof Error ? (error.cause ?? error) : error;
      const isAboutCell = cause instanceof Malformed && cause.field === this.#names[last];
      if (!isAboutCell || longer.length === 0) throw error;
      this.#addCutRow(cells.slice(0, last));
    }
  }

  /** Reads a row with an intact request as a call that never returned: other clients may have seen its effect. */
  #addCutRow(intactCells: readonly Cell[]): void {
    const { paths, areCalls } = this.#builder;
    const lost = this.#names.slice(intactCells.length);
    const lacksRequest = REQUEST_FIELDS.some((field) => lost.includes(paths[field]?.[0] ?? ''));
    if (!areCalls || paths.end?.length !== 1 || lacksRequest) {
      this.#builder.noteTorn(this.#rowLine);
      return;
    }
    const [end] = paths.end;
    this.#addRow(this.#names.map((name, column) => (name === end ? undefined : intactCells[column])));
    this.#builder.note(
      `line ${this.#rowLine} is incomplete (the program that wrote it may have been killed): its call counts as ` +
        'never returned',
    );
  }

  #takeHeader(cells: readonly Cell[]): void {
    const names = cells.map((cell, column) => (typeof cell === 'string' ? cell : `column ${column + 1}`));
    const duplicate = names.find((name, column) => names.indexOf(name) < column);
    if (duplicate !== undefined) throw this.#malformed(`expected each column once, got "${duplicate}" twice`);
    this.#header = cells;
    this.#names = names;
    this.#emptyEntry = Object.fromEntries(names.map((name) => [name, undefined]));
  }

  #malformed(message: string): Error {
    return this.#builder.source.malformed(this.#rowLine, message);
  }
}

/** Removes the blanks with which people align columns. The pattern matches quoted cells whole, to keep theirs. */
function withoutPadding(text: string, separator: string): string {
  const blank = String.raw`[^\S\n${separator}]`;
  if (separator !== ' ' && !new RegExp(blank).test(text)) return text;
  const leading = separator === ' ' ? String.raw`[^\S\n]` : blank;
  const cellStart = String.raw`(?<![^\n${separator}])`;
  const trailing = String.raw`(?<!${blank})${blank}+(?=[\n${separator}])`;
  const quoted = '"[^"]*(?:""[^"]*)*"?';
  const padding = new RegExp(`${cellStart}(?:${leading}*(${quoted})|${leading}+)|${trailing}`, 'g');
  return text.replaceAll(padding, '$1');
}

function countLines(row: readonly string[]): number {
  return row.reduce((lines, cell) => lines + (cell.includes('\n') ? cell.split('\n').length - 1 : 0), 1);
}

/** Most cells are whole numbers, for which this loop is several times faster than a pattern and `Number`. */
function parseShortInteger(text: string): number | undefined {
  if (text === '' || text.length >= EXACT_DIGITS_MAX || (text.length > 1 && text.startsWith('0')))
    return undefined;
  let number = 0;
  for (let at = 0; at < text.length; at++) {
    const digit = text.charCodeAt(at) - ZERO;
    if (digit < 0 || digit > 9) return undefined;
    number = 10 * number + digit;
  }
  return number;
}

/** A number in the form to which spreadsheets round long numbers, such as `1.23E+15`. */
const ROUNDED = /^-?\d(?:[.,]\d+)?E\+\d\d$/;
/** The beginning of every cell that is more than text. */
const MAY_BE_TYPED = /^(?:[-\d[{"]|#\{|="|(?:true|false|null|nil|none|<nil>|\\N)$)/i;

/** An exponent needs a point or a sign, because `12e34` may be a hexadecimal id. */
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+(?:e[+-]?\d+)?|e[+-]\d+)?$/i;
/** A string or another token in a list or map. A string includes the colon that makes it a name. */
const TOKEN = /"(?:[^"\\]|\\.)*"?(?:\s*:(?![a-z]))?|[^\s,:[\]{}"]+/g;
const MAY_NEED_RESPELLING = /"-?\d{16}|[\s,:[{](?:-?0\d|\+\d)|\de\d/i;

/** Spells a token of a list so that it equals a cell with its digits. Many programs write long ids as strings. */
function respellLikeCell(token: string): string {
  if (/^"-?[1-9]\d{15,}"$/.test(token)) return token.slice(1, -1);
  return /^[+-]?\d[\d.]*(?:e\d+)?$/i.test(token) && !NUMBER.test(token) ? `"${token}"` : token;
}

function parseCell(cell: string): Cell {
  if (!MAY_BE_TYPED.test(cell)) return cell === '' ? undefined : cell;
  if (/^[-\d]/.test(cell)) return NUMBER.test(cell) ? exactNumber(cell) : cell;
  // The NULL of PostgreSQL's COPY and of MySQL. In lower case, it is a line end.
  if (cell.startsWith('\\')) return cell === '\\N' ? null : cell;
  if (/^[tf]/i.test(cell)) return cell.toLowerCase() === 'true';
  // The other words in `MAY_BE_TYPED` are spellings of null.
  if (/^[a-z<]/i.test(cell)) return null;
  // `="007"` keeps Excel from changing a cell.
  if (cell.startsWith('=')) return /^="[^"]*"$/.test(cell) ? parseCell(cell.slice(2, -1)) : cell;
  return parseJsonOrEdn(cell);
}

/** A cell that is neither stays text. */
function parseJsonOrEdn(cell: string): Json {
  const needsRespelling = !cell.startsWith('"') && MAY_NEED_RESPELLING.test(cell);
  const text = needsRespelling ? cell.replaceAll(TOKEN, respellLikeCell) : cell;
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
