/**
 * Jepsen's histories as JSON: an array of operations, or operations one after another, with any line breaks. EDN's
 * keywords become strings, and its sets become {"$set": […]}.
 * The array may stand in a field such as `history`.
 */
import { JsonReader } from './entries/json-reader.ts';
import { EntriesParser } from './entries/parser.ts';
import type { HistoryFormat, HistoryParser } from './format.ts';

export const jepsenJson = {
  name: 'jepsen-json',
  dialect: 'foreign',
  detect: (head) => /^\s*(\[\s*)?(\{\s*["}]|\])/.test(head),
  parser: (builder): HistoryParser => new EntriesParser(JsonReader, builder),
} as const satisfies HistoryFormat;
