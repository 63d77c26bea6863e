/**
 * Logs of Porcupine's key-value test: `{:process 9, :type :invoke, :f :append, :key "0", :value "x 9 0 y"}`, one map
 * per line. The functions are get, put and append, and keys are strings. The `:ok` entry of a get holds the value it
 * found. A file whose first key is a number is not Porcupine's, and its keys need not begin as empty strings.
 */
import { isJsonObject, type Json } from '../../base/json.ts';
import type { HistoryBuilder } from './builder.ts';
import { EdnReader } from './edn/reader.ts';
import { EntriesParser } from './entries/parser.ts';
import type { HistoryFormat, HistoryParser } from './format.ts';

const FUNCTIONS: readonly (Json | undefined)[] = ['get', 'put', 'append'];

function add(entry: Json, line: number, builder: HistoryBuilder): void {
  if (isJsonObject(entry) && !FUNCTIONS.includes(entry.f)) {
    throw builder.source.malformedField(line, 'f', 'one of get, put, append', entry.f);
  }
  if (isJsonObject(entry) && typeof entry.key !== 'string' && typeof entry.key !== 'number') {
    throw builder.source.malformedField(line, 'key', 'a string or a number', entry.key);
  }
  builder.add(entry, line);
}

export const porcupineKv = {
  name: 'porcupine-kv',
  dialect: 'foreign',
  detect: (head) => /^\s*\{:process \d+, :type :\w+, :f :(get|put|append), :key "/.test(head),
  parser: (builder): HistoryParser =>
    new EntriesParser(EdnReader, {
      source: builder.source,
      add: (entry, line) => add(entry, line, builder),
      note: builder.note,
      noteTorn: (line) => builder.noteTorn(line),
    }),
} as const satisfies HistoryFormat;
