/** Runs the parsers on a text in memory, so that a test needs no file. */
import type { Doubts } from '../../../../harness/history/formats/builder.ts';
import { OutOfOrder } from '../../../../harness/history/formats/fields/order.ts';
import {
  beginParsing,
  type ReadHistory,
  type ReadOptions,
} from '../../../../harness/history/formats/read.ts';
import { HistorySource } from '../../../../harness/history/formats/source.ts';
import type { Operation } from '../../../../harness/history/operation.ts';

/**
 * Parses a history from text or bytes. Throws like `readHistory`.
 *
 * @param name how errors refer to the history
 */
export function parseHistory(
  content: string | Uint8Array,
  name: string,
  options: ReadOptions = {},
): ReadHistory & { readonly doubts: Doubts } {
  const bytes = Buffer.from(content);
  const source = new HistorySource(name, bytes);
  const head = source.head;
  const { format, builder, parser } = beginParsing(head, source, options);
  const history: Operation[] = [];
  const take = (): void => {
    for (let batch = builder.take(); batch.length > 0; batch = builder.take()) {
      for (const operation of batch) history.push(operation);
    }
  };
  try {
    for (const block of source.blocks()) {
      parser.take(block);
      take();
    }
    parser.end();
    builder.end();
    take();
  } catch (error) {
    if (error instanceof OutOfOrder) return parseHistory(bytes, name, { ...options, order: 'index' });
    throw error;
  }
  const { timeless } = format;
  const notes = [...builder.notes, ...builder.hints];
  const read = { history, notes, format: format.name, ...(timeless && { timeless }) };
  // Tests compare the rest with the result of `readHistory`.
  return Object.defineProperty(read, 'doubts', { value: builder.doubts });
}
