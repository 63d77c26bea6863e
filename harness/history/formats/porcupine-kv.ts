/**
 * Logs of Porcupine's key-value test: `{:process 9, :type :invoke, :f :append, :key "0", :value "x 9 0 y"}`, one map
 * per line. The functions are get, put and append, and keys are strings. The `:ok` entry of a get holds the value it
 * found. A file whose first key is a number is not Porcupine's, and its keys need not begin as empty strings.
 *
 * The format has only invocations and successes. So the writer leaves out operations that failed, writes operations
 * with an unknown outcome without a completion, and leaves out the nemesis.
 */
import { UsageError } from '../../base/errors.ts';
import { isJsonObject, type Json } from '../../base/json.ts';
import type { HistoryBuilder } from './builder.ts';
import { EdnReader } from './edn/reader.ts';
import { EntriesParser } from './entries/parser.ts';
import { writeEdn } from './edn/writer.ts';
import type { HistoryFormat, HistoryParser } from './format.ts';
import { pairCalls, type History, type Operation } from '../operation.ts';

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

function writeLine({ index, process, type, f, key, value }: Operation): string {
  const plain = typeof key === 'string' && (value === null || typeof value === 'string');
  if (!FUNCTIONS.includes(f) || !plain) {
    throw new UsageError(
      'porcupine-kv holds get, put and append of strings by string keys; ' +
        `operation ${index} is ${f} of key ${JSON.stringify(key)} and value ${JSON.stringify(value)}: ` +
        'write jepsen-edn instead',
    );
  }
  return `{:process ${process}, :type :${type}, :f :${f}, :key ${writeEdn(key)}, :value ${writeEdn(value)}}\n`;
}

function write(history: History): string {
  const written = pairCalls(history).flatMap(({ invoke, completion }) => {
    if (completion?.type === 'fail') return [];
    return completion?.type === 'ok' ? [invoke, completion] : [invoke];
  });
  return written
    .sort((a, b) => a.index - b.index)
    .map(writeLine)
    .join('');
}

export const porcupineKv = {
  name: 'porcupine-kv',
  summary: "logs of Porcupine's key-value test: get, put, append, one EDN map a line",
  dialect: 'foreign',
  detect: (head) => /^\s*\{:process \d+, :type :\w+, :f :(get|put|append), :key "/.test(head),
  parser: (builder): HistoryParser =>
    new EntriesParser(EdnReader, {
      source: builder.source,
      add: (entry, line) => add(entry, line, builder),
      note: (sentence) => builder.note(sentence),
      noteTorn: (line) => builder.noteTorn(line),
    }),
  write,
} as const satisfies HistoryFormat;
