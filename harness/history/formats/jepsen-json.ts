/**
 * Jepsen's histories as JSON: an array of operations, or operations one after another, with any line breaks. EDN's
 * keywords become strings, and its sets become {"$set": […]}.
 * The array may stand in a field such as `history`.
 */
import { JsonReader } from './entries/json-reader.ts';
import { EntriesParser } from './entries/parser.ts';
import type { HistoryFormat, HistoryParser } from './format.ts';
import { writtenValue } from './independent.ts';
import { ordered } from './jsonl.ts';

export const jepsenJson = {
  name: 'jepsen-json',
  summary: "Jepsen's operations as JSON: an array, or one after another",
  dialect: 'foreign',
  detect: (head) => /^\s*(\[\s*)?(\{\s*["}]|\])/.test(head),
  parser: (builder): HistoryParser => new EntriesParser(JsonReader, builder),
  write(history, options) {
    const lines = history.map((operation, index) => {
      const { key, ...rest } = ordered(operation, index);
      const joined = { ...rest, value: writtenValue(operation, options) };
      return JSON.stringify(key === undefined || options.independent === true ? joined : { ...joined, key });
    });
    return `[\n${lines.join(',\n')}\n]\n`;
  },
} as const satisfies HistoryFormat;
