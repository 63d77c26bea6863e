/**
 * Reads histories in every supported format. The content decides which format it is, and whether it is compressed.
 * This file holds the registry of formats: a new format is one file beside this one, and one line in `formats`.
 */
import { UsageError, didYouMean } from '../../base/errors.ts';
import { HistoryBuilder, type BuildOptions, type Doubts } from './builder.ts';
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

/** Number of characters from which a format is detected. */
const HEAD_LENGTH = 1 << 16;

export interface ReadOptions extends BuildOptions {
  /** Detected from the content by default. With `jsonl`, the file must follow all rules of our recorder. */
  readonly format?: FormatName;
  /** Files that together hold the history. The path then only names them in messages. */
  readonly parts?: readonly string[];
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
export function formatNamed(name: string): FormatName {
  return lookUp(name).name;
}

function lookUp(name: string): Format {
  const format = formats.find((candidate) => candidate.name === name);
  if (format !== undefined) return format;
  const hint = didYouMean(
    name,
    formats.map((known) => known.name),
  );
  throw new UsageError(`unknown history format "${name}"${hint}: expected one of ${names()}`);
}

/** A history that is being read. */
export interface HistoryStream {
  readonly format: FormatName;
  /**
   * Whether the history has no real time, so that only the order within each process counts. Known once the first
   * operation is read.
   */
  readonly timeless: boolean;
  /** Notes for the user on how the file was read, one sentence each. Complete after the last operation. */
  readonly notes: readonly string[];
  /** The clients that were renumbered: their numbers here, with their names in the file. */
  readonly clients: ReadonlyMap<number, string>;
  /** Complete after the last operation. */
  readonly doubts: Doubts;
  readonly isTimed: boolean;
  /** Whether the entries are events with Jepsen's names. Known once the first operation is read. */
  readonly areJepsens: boolean;
  /**
   * All operations in order, in batches of some thousand. Can be iterated once. Throws a UsageError with file, line,
   * field and the expected value if the file is malformed. Only the current batch is in memory, except for an entry
   * that spans many lines, and a file that has to be sorted.
   */
  readonly operations: AsyncIterable<readonly Operation[]>;
  /** Reads the whole history into the sink, in place of `operations`. Only formats with a `stepParser` have this. */
  readonly readSteps?: (sink: StepSink) => Promise<void>;
  /** Closes the file. Reading the last operation also closes it. */
  close(): Promise<void>;
}

/**
 * Opens a history file, compressed with gzip or not; `-` is standard input. Throws a UsageError if the file cannot be
 * read, is empty, or has no known format. The operations throw `OutOfOrder` if the file has to be sorted first.
 */
export async function openHistory(path: string, options: ReadOptions = {}): Promise<HistoryStream> {
  const name = path === STANDARD_INPUT ? 'standard input' : path;
  const blocks = readBlocks(path, name, options.parts);
  const first = await blocks.next();
  const close = async (): Promise<void> => {
    await blocks.return();
  };
  const { format, builder, parser, stepParser } = await orClose(close, () => {
    return beginParsing(first.done === true ? '' : first.value.text, new SourceName(name), options);
  });
  async function* operations(): AsyncGenerator<readonly Operation[], void> {
    try {
      if (first.done !== true) parser.take(first.value);
      yield builder.take();
      for await (const block of blocks) {
        parser.take(block);
        yield builder.take();
      }
      parser.end();
      builder.end();
      for (let batch = builder.take(); batch.length > 0; batch = builder.take()) yield batch;
    } finally {
      await close();
    }
  }
  async function readWith(other: HistoryParser): Promise<void> {
    if (first.done !== true) other.take(first.value);
    for await (const block of blocks) other.take(block);
    other.end();
  }
  return {
    format: format.name,
    ...(stepParser !== undefined && { readSteps: (sink: StepSink) => readWith(stepParser(sink)) }),
    get timeless() {
      return isTimeless(format) || builder.lacksInvocations;
    },
    get notes() {
      return builder.notes;
    },
    get clients() {
      return builder.clients;
    },
    get doubts() {
      return builder.doubts;
    },
    get isTimed() {
      return builder.isTimed;
    },
    get areJepsens() {
      return builder.areJepsens;
    },
    operations: operations(),
    close,
  };
}

async function orClose<T>(close: () => Promise<void>, begin: () => T): Promise<T> {
  try {
    return begin();
  } catch (error) {
    await close();
    throw error;
  }
}

/**
 * Opens a history file, calls `use` with it, and closes it. If entries are out of order, reads and sorts the whole
 * file and calls `use` again. Throws a UsageError like `openHistory`.
 */
export async function withHistory<T>(
  path: string,
  options: ReadOptions,
  use: (stream: HistoryStream) => Promise<T>,
): Promise<T> {
  const stream = await openHistory(path, options);
  try {
    return await use(stream);
  } catch (error) {
    if (!(error instanceof OutOfOrder)) throw error;
    if (options.parts !== undefined || !(await canReadTwice(path))) {
      const remedy = 'if entries are only out of order, save them to a file, which can be read twice';
      throw new UsageError(`${error.message}; ${remedy}`, { cause: error });
    }
  } finally {
    await stream.close();
  }
  return withHistory(path, { ...options, order: 'index' }, use);
}

/** Reads a whole history file. Throws a UsageError like `openHistory`, and if the file is malformed. */
export function readHistory(path: string, options: ReadOptions = {}): Promise<ReadHistory> {
  return withHistory(path, options, async (stream) => {
    const history: Operation[] = [];
    for await (const batch of stream.operations) for (const operation of batch) history.push(operation);
    const { format, notes, timeless } = stream;
    return { history, notes, format, ...(timeless && { timeless }) };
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
  const head = text.slice(0, HEAD_LENGTH);
  if (head.trim() === '') {
    throw new UsageError(`${source.name}: the file is empty; expected a history (${names()})`);
  }
  const candidates = options.format === undefined ? formats : [lookUp(options.format)];
  const recognises = (text: string): boolean => candidates.some((candidate) => candidate.detect(text));
  const frame = findFrame(head, recognises);
  const format = formatOf(frame.inner, options);
  if (format === undefined) {
    const prefix = unknownPrefix(head, recognises);
    const expected = `expected one of ${names()}, or name the format`;
    const reason = prefix === undefined ? expected : `remove "${prefix}" and the like before each operation`;
    throw source.malformed(1, `not recognised as a history; ${reason}`);
  }
  // Other programs may write the same form as our recorder. Only a user who names the format knows that the file is
  // ours.
  const dialect = format.dialect === 'own' && options.format === undefined ? 'alike' : format.dialect;
  const builder = new HistoryBuilder(source, dialect, { ...options, timeless: isTimeless(format) });
  const framed = (inner: HistoryParser): HistoryParser => new FramedParser(frame, inner, builder);
  const { stepParser }: HistoryFormat = format;
  return {
    format,
    builder,
    parser: framed(format.parser(builder)),
    stepParser: stepParser && ((sink) => framed(stepParser(builder, sink))),
  };
}

function formatOf(head: string, { format, fields }: ReadOptions): Format | undefined {
  const found = format === undefined ? detect(head) : lookUp(format);
  if (fields === undefined) return found;
  // Our own parser knows only our names, and a table is recognised by the usual names of its columns.
  return found === jsonl ? jepsenJson : (found ?? csv);
}

function detect(head: string): Format | undefined {
  return formats.find((candidate) => candidate.detect(head));
}

/** Takes the general type, because only some formats in the registry declare `timeless`. */
function isTimeless(format: HistoryFormat): boolean {
  return format.timeless === true;
}

function names(): string {
  return formats.map(({ name }) => name).join(', ');
}

/** Formats with an unmistakable first line. A file that begins like this is a history, even if it is malformed. */
const CERTAIN: readonly HistoryFormat[] = [jsonl, porcupineKv, plume];

/**
 * Whether a file holds a history, judging by its beginning. Any JSON or EDN file could be one by its notation, and
 * any log may quote Jepsen's, so for these formats the first entry must be an operation. Throws a UsageError if the
 * file cannot be read.
 */
export async function holdsHistory(
  path: string,
  options: Pick<ReadOptions, 'fields'> = {},
): Promise<boolean> {
  const head = await readHead(path, HEAD_LENGTH);
  const frame = findFrame(head, (text) => detect(text) !== undefined);
  const format = formatOf(frame.inner, options);
  if (format === undefined || CERTAIN.includes(format)) return format !== undefined;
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
