/**
 * Reads histories in every supported format. The content decides which format it is, and whether it is compressed.
 * This file holds the registry of formats: a new format is one file beside this one, and one line in `formats`.
 */
import { UsageError, didYouMean } from '../../base/errors.ts';
import { HistoryBuilder, type BuildOptions } from './builder.ts';
import { csv } from './csv.ts';
import type { HistoryFormat, HistoryParser } from './format.ts';
import { findFrame, FramedParser, unknownPrefix } from './framing.ts';
import { canReadTwice, readBlocks, readHead, STANDARD_INPUT } from './input.ts';
import { jepsenEdn } from './jepsen-edn.ts';
import { jepsenJson } from './jepsen-json.ts';
import { etcdLog } from './jepsen-text.ts';
import { jsonl } from './jsonl.ts';
import type { Operation, StepSink } from '../operation.ts';
import { OutOfOrder } from './fields/order.ts';
import { plume } from './plume.ts';
import { porcupineKv } from './porcupine-kv.ts';
import { SourceName, TextBlock } from './source.ts';

/** All formats, the most specific first. The first one that recognises a file reads it. */
export const formats = [
  jsonl,
  porcupineKv,
  jepsenEdn,
  jepsenJson,
  etcdLog,
  plume,
  csv,
] as const satisfies HistoryFormat[];

type Format = (typeof formats)[number];

export type FormatName = Format['name'];

export const FORMAT_NAMES = formats.map(({ name }) => name);

/** Number of characters from which a format is detected. */
const HEAD_LENGTH = 1 << 16;

export interface ReadOptions extends BuildOptions {
  /** Detected from the content by default. With `jsonl`, the file must follow all rules of our recorder. */
  readonly format?: FormatName | undefined;
  /** Files that together hold the history. The path then only names them in messages. */
  readonly parts?: readonly string[] | undefined;
}

export interface ReadHistory {
  readonly history: Operation[];
  readonly format: FormatName;
  /** Notes for the user on how the file was read, one sentence each: a torn last line, missing times, … */
  readonly notes: readonly string[];
  /** Set if the format has no real time. */
  readonly timeless?: true;
}

/** The format with this name. Throws a UsageError that lists all formats if there is none. */
export function findFormat(name: string): Format {
  const format = formats.find((candidate) => candidate.name === name);
  if (format !== undefined) return format;
  const hint = didYouMean(name, FORMAT_NAMES);
  throw new UsageError(`unknown history format "${name}"${hint}: expected one of ${FORMAT_NAMES.join(', ')}`);
}

export interface HistoryStream {
  readonly format: FormatName;
  /** What the reader has learnt about the file. Complete after the last operation. */
  readonly info: Pick<
    HistoryBuilder,
    | 'timeless'
    | 'notes'
    | 'hints'
    | 'doubt'
    | 'clients'
    | 'doubts'
    | 'isTimed'
    | 'isUnitKnown'
    | 'areJepsens'
    | 'paths'
  >;
  /**
   * All operations in order, in batches of some thousand. Can be iterated once. Throws a UsageError with file, line,
   * field and the expected value if the file is malformed. Only the current batch is in memory, except for an entry
   * that spans many lines, and a file that has to be sorted.
   */
  readonly operations: AsyncIterable<readonly Operation[]>;
  /** Reads the whole history into the sink, in place of `operations`. Only formats with a `stepParser` have this. */
  readonly readSteps: ((sink: StepSink) => Promise<void>) | undefined;
}

/** The operations throw `OutOfOrder` if the file has to be sorted first. */
async function parseBlocks(
  blocks: AsyncGenerator<TextBlock, void>,
  name: string,
  options: ReadOptions,
): Promise<HistoryStream> {
  const first = await blocks.next();
  const head = first.done === true ? '' : first.value.text;
  const { format, builder, parser, stepParser } = beginParsing(head, new SourceName(name), options);
  async function* operations(): AsyncGenerator<readonly Operation[], void> {
    if (first.done !== true) parser.take(first.value);
    yield builder.take();
    for await (const block of blocks) {
      parser.take(block);
      yield builder.take();
    }
    parser.end();
    builder.end();
    for (let batch = builder.take(); batch.length > 0; batch = builder.take()) yield batch;
  }
  async function readWith(stepReader: HistoryParser): Promise<void> {
    if (first.done !== true) stepReader.take(first.value);
    for await (const block of blocks) stepReader.take(block);
    stepReader.end();
  }
  return {
    format: format.name,
    info: builder,
    operations: operations(),
    readSteps: stepParser && ((sink) => readWith(stepParser(sink))),
  };
}

/**
 * Opens a history file, calls `use` with it, and closes it. If entries are out of order, reads and sorts the whole
 * file and calls `use` again. The file may be compressed with gzip; `-` is standard input. Throws a UsageError if the
 * file cannot be read, is empty, or has no known format.
 */
export async function withHistory<T>(
  path: string,
  options: ReadOptions,
  use: (stream: HistoryStream) => Promise<T>,
): Promise<T> {
  const name = path === STANDARD_INPUT ? 'standard input' : path;
  const blocks = readBlocks(path, name, options.parts);
  try {
    return await use(await parseBlocks(blocks, name, options));
  } catch (error) {
    if (!(error instanceof OutOfOrder)) throw error;
    if (options.parts !== undefined || !(await canReadTwice(path))) {
      const remedy = 'if entries are only out of order, save them to a file, which can be read twice';
      throw new UsageError(`${error.message}; ${remedy}`, { cause: error });
    }
  } finally {
    await blocks.return();
  }
  // The file was out of order.
  return withHistory(path, { ...options, order: 'index' }, use);
}

/** Reads a whole history file. Throws a UsageError like `withHistory`, and if the file is malformed. */
export function readHistory(path: string, options: ReadOptions = {}): Promise<ReadHistory> {
  return withHistory(path, options, async (stream) => {
    const history: Operation[] = [];
    for await (const batch of stream.operations) for (const operation of batch) history.push(operation);
    const { notes, hints, timeless } = stream.info;
    return { history, notes: [...notes, ...hints], format: stream.format, ...(timeless && { timeless }) };
  });
}

interface Parsing {
  readonly format: Format;
  readonly builder: HistoryBuilder;
  readonly parser: HistoryParser;
  readonly stepParser: ((sink: StepSink) => HistoryParser) | undefined;
}

/** Detects the format, unless it is given, and makes the parser. */
export function beginParsing(text: string, source: SourceName, options: ReadOptions): Parsing {
  const { skipLines } = options;
  const lines = text.slice(0, HEAD_LENGTH).split('\n');
  const head = lines.map((line) => (skipLines?.test(line) === true ? '' : line)).join('\n');
  if (head.trim() === '') {
    throw new UsageError(
      `${source.name}: the file is empty; expected a history (${FORMAT_NAMES.join(', ')})`,
    );
  }
  const candidates = options.format === undefined ? formats : [findFormat(options.format)];
  const recognises = (text: string): boolean => candidates.some((candidate) => candidate.detect(text));
  const frame = findFrame(head, recognises);
  const format = chooseFormat(frame.inner, options);
  if (format === undefined) {
    const prefix = unknownPrefix(head, recognises);
    const expected = `expected one of ${FORMAT_NAMES.join(', ')}, or set the format with --format`;
    const reason =
      prefix === undefined ? expected : `remove prefixes such as "${prefix}" before each operation`;
    throw source.malformed(1, `not recognised as a history; ${reason}`);
  }
  // Other programs may write the same form as our recorder. Only a user who names the format knows that the file is
  // ours.
  const dialect = format.dialect === 'own' && options.format === undefined ? 'alike' : format.dialect;
  const { stepParser, timeless }: HistoryFormat = format;
  const builder = new HistoryBuilder(source, dialect, { ...options, timeless: timeless === true });
  const framed = (inner: HistoryParser): HistoryParser => new FramedParser(frame, inner, builder);
  return {
    format,
    builder,
    parser: framed(format.parser(builder)),
    stepParser: stepParser && ((sink) => framed(stepParser(builder, sink))),
  };
}

function chooseFormat(head: string, { format, fields }: ReadOptions): Format | undefined {
  const found = format === undefined ? detect(head) : findFormat(format);
  if (fields === undefined) return found;
  // Our own parser knows only our names, and a table is recognised by the usual names of its columns.
  return found === jsonl ? jepsenJson : (found ?? csv);
}

function detect(head: string): Format | undefined {
  return formats.find((candidate) => candidate.detect(head));
}

/** Formats with an unmistakable first line. A file that begins like this is a history, even if it is malformed. */
const UNMISTAKABLE_FORMATS: readonly HistoryFormat[] = [jsonl, porcupineKv, plume];

/**
 * Whether a file holds a history, judging by its beginning. Any JSON or EDN file could be one by its notation, and
 * any log may quote Jepsen's, so for these formats the first entry must be an operation. Throws a UsageError if the
 * file cannot be read.
 */
export function holdsHistory(path: string, options: Pick<ReadOptions, 'fields'> = {}): boolean {
  const head = readHead(path, HEAD_LENGTH);
  const frame = findFrame(head, (text) => detect(text) !== undefined);
  const format = chooseFormat(frame.inner, options);
  if (format === undefined || UNMISTAKABLE_FORMATS.includes(format)) return format !== undefined;
  const [firstLine] = frame.inner.split('\n', 1);
  if (format === etcdLog && !etcdLog.detect(firstLine)) return false;
  const builder = new HistoryBuilder(new SourceName(path), format.dialect, options);
  try {
    const parser = new FramedParser(frame, format.parser(builder), builder);
    parser.take(new TextBlock(Buffer.from(head), true));
  } catch {
    // If an operation came before the error, the file is a malformed history.
  }
  return builder.hasOperations;
}
