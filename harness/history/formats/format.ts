/**
 * The contract of a history format: detect and parse. A new format is one file with a `HistoryFormat` and one
 * line in the registry (read.ts).
 *
 * Parsers work block by block, so that the same code can stream a history and read it as a whole.
 */
import type { HistoryBuilder } from './builder.ts';
import type { StepSink } from '../operation.ts';
import type { TextBlock } from './source.ts';

/** Parses one history. Throws a UsageError that names the file, line and field, and says what was expected. */
export interface HistoryParser {
  /** Takes the next block, and gives the builder all entries that are now complete. */
  take(block: TextBlock): void;
  end(): void;
}

export interface HistoryFormat {
  /** The name for `--format`. */
  readonly name: string;
  /**
   * `own` for the format of our recorder, which leaves nothing out. `foreign` for all others; see `Dialect` in
   * builder.ts.
   */
  readonly dialect: 'own' | 'foreign';
  /** Set if histories in this format tell us nothing about real time, not even by the order of their entries. */
  readonly timeless?: true;
  /** Whether a file that begins with this text has this format. */
  detect(head: string): boolean;
  parser(builder: HistoryBuilder): HistoryParser;
  /** For a format that lists only steps of transactions: a parser that gives them to the sink, not to the builder. */
  readonly stepParser?: (builder: HistoryBuilder, sink: StepSink) => HistoryParser;
}
