/**
 * Jepsen's history.edn: one map per line (`{:type :invoke, :f :read, :value nil, :process 0, :time 123, :index 0}`),
 * or one big vector of maps, with or without a tag. The vector may stand in a field such as `:history`.
 */
import { EdnReader } from './edn/reader.ts';
import { EntriesParser } from './entries/parser.ts';
import type { HistoryFormat, HistoryParser } from './format.ts';

export const jepsenEdn = {
  name: 'jepsen-edn',
  dialect: 'foreign',
  detect: (head) => /^(\s|,|;[^\n]*\n)*(#[\w.]+\s*)?([[(]\s*)?(#[\w.]+\s*)?\{\s*:/.test(head),
  parser: (builder): HistoryParser => new EntriesParser(EdnReader, builder),
} as const satisfies HistoryFormat;
