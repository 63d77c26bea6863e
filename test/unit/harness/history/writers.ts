/** Writes histories in every format that splitbrain reads, as input for tests, fuzzing and benchmarks. */
import { UsageError } from '../../../../harness/base/errors.ts';
import type { Json } from '../../../../harness/base/json.ts';
import type { FormatOptions } from '../../../../harness/history/formats/independent.ts';
import { formatLine, ordered } from '../../../../harness/history/formats/jsonl.ts';
import type { FormatName } from '../../../../harness/history/formats/read.ts';
import { pairCalls, type Call, type History, type Operation } from '../../../../harness/history/operation.ts';
import { writeEdn, writeKeyword } from './edn-writer.ts';

const WRITERS: Record<FormatName, (history: History, options: FormatOptions) => string> = {
  jsonl: (history) => history.map((operation, index) => formatLine(ordered(operation, index))).join(''),
  'jepsen-edn': (history, options) =>
    history.map((operation, index) => writeEdnLine(operation, index, options)).join(''),
  'jepsen-json': writeJson,
  'etcd-log': (history, options) => history.map((operation) => writeLogLine(operation, options)).join(''),
  'porcupine-kv': writePorcupine,
  plume: writePlume,
  csv: writeCsv,
};

/** The text of a history file. Throws a UsageError if the format cannot express an operation. */
export function formatHistory(history: History, name: FormatName, options: FormatOptions = {}): string {
  return WRITERS[name](history, options);
}

/** The value to write: joined with the key if independent tuples are requested. */
function writtenValue({ key, value }: Operation, options: FormatOptions): Operation['value'] {
  return options.independent === true && key !== undefined ? [key, value] : value;
}

function writeCell(value: Json | undefined): string {
  if (value === undefined) return '';
  const isWord =
    typeof value === 'string' &&
    /^[a-z][\w-]*$/.test(value) &&
    !/^(?:true|false|null|nil|none)$/i.test(value);
  const text = isWord ? value : JSON.stringify(value);
  return /[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

function writeCsv(history: History, options: FormatOptions): string {
  const rows = history.map((operation) => {
    const { time, process, type, f, error, node } = operation;
    const key = options.independent === true ? undefined : operation.key;
    return `${[time, process, type, f, key, writtenValue(operation, options), error, node].map(writeCell).join()}\n`;
  });
  return `time,process,type,f,key,value,error,node\n${rows.join('')}`;
}

function writeJson(history: History, options: FormatOptions): string {
  const lines = history.map((operation, index) => {
    const { key, ...rest } = ordered(operation, index);
    const joined = { ...rest, value: writtenValue(operation, options) };
    return JSON.stringify(key === undefined || options.independent === true ? joined : { ...joined, key });
  });
  return `[\n${lines.join(',\n')}\n]\n`;
}

function writeEdnLine(operation: Operation, index: number, options: FormatOptions): string {
  const { process, type, f, key, time, error, node } = operation;
  const value = writtenValue(operation, options);
  const fields = [
    `:type :${type}`,
    `:f ${writeKeyword(f)}`,
    `:value ${f === 'txn' ? writeTransaction(value) : writeEdn(value)}`,
    `:process ${process === 'nemesis' ? ':nemesis' : process}`,
    `:time ${time}`,
    `:index ${index}`,
  ];
  if (key !== undefined && options.independent !== true) fields.push(`:key ${writeEdn(key)}`);
  if (error !== undefined) fields.push(`:error ${writeEdn(error)}`);
  if (node !== undefined) fields.push(`:node ${writeEdn(node)}`);
  return `{${fields.join(', ')}}\n`;
}

/** Elle expects keywords for micro-operations: `[[:append 4 2] [:r 5 nil]]`. */
function writeTransaction(value: Json): string {
  if (!Array.isArray(value)) return writeEdn(value);
  return `[${(value as readonly Json[]).map(writeMicroOperation).join(' ')}]`;
}

function writeMicroOperation(operation: Json): string {
  if (!Array.isArray(operation) || typeof operation[0] !== 'string') return writeEdn(operation);
  const [f, ...rest] = operation as [string, ...Json[]];
  return `[${[writeKeyword(f), ...rest.map(writeEdn)].join(' ')}]`;
}

function writeLogLine(operation: Operation, options: FormatOptions): string {
  const { index, process, type, f, key, error } = operation;
  if (key !== undefined && options.independent !== true) {
    throw new UsageError(
      `etcd-log has no keys, but operation ${index} has one: write independent tuples or jepsen-edn`,
    );
  }
  if (!writeKeyword(f).startsWith(':')) {
    throw new UsageError(
      `etcd-log needs functions of one word, but operation ${index} is "${f}": write jepsen-edn`,
    );
  }
  const value = writeEdn(writtenValue(operation, options));
  const keyword =
    typeof error === 'string' && (type === 'fail' || type === 'info') ? writeKeyword(error) : '';
  const columns = [process === 'nemesis' ? ':nemesis' : process, `:${type}`, writeKeyword(f)];
  if (error === undefined || process === 'nemesis') columns.push(value);
  else if (keyword.startsWith(':')) columns.push(keyword);
  else columns.push(value, writeEdn(error));
  return `INFO  jepsen.util - ${columns.join('\t')}\n`;
}

function writePlume(history: History): string {
  let committed = 0;
  const lines = pairCalls(history).flatMap((call) => {
    const aborted = call.completion?.type === 'fail';
    return writePlumeLines(call, aborted ? -1 : committed++);
  });
  return lines.map((line) => `${line}\n`).join('');
}

function writePlumeLines({ invoke, completion }: Call, txn: number): string[] {
  const { index, process, f } = invoke;
  if (completion?.type !== 'ok' && completion?.type !== 'fail') {
    throw refused(`the outcome of operation ${index} is unknown`);
  }
  const { value } = completion;
  if (f !== 'txn' || !Array.isArray(value)) throw refused(`operation ${index} is ${f}`);
  return (value as readonly Json[]).map((item) => {
    const [kind, key = null, held = null] = Array.isArray(item) ? (item as readonly Json[]) : [];
    const letter = kind === 'r' || kind === 'read' ? 'r' : kind === 'w' || kind === 'write' ? 'w' : undefined;
    if (letter === undefined || !isInteger(key) || !(held === null || (isInteger(held) && held !== 0))) {
      throw refused(`operation ${index} does ${JSON.stringify(item)}`);
    }
    return `${letter}(${key},${held ?? 0},${process},${txn})`;
  });
}

function isInteger(value: Json): value is number | string {
  return typeof value === 'string' ? /^-?\d{16,}$/.test(value) : Number.isSafeInteger(value);
}

function refused(what: string): UsageError {
  return new UsageError(
    'plume holds transactions that committed or aborted, with reads and writes of integers other than 0 ' +
      `under integer keys; ${what}: write jepsen-edn instead`,
  );
}

function writePorcupineLine({ index, process, type, f, key, value }: Operation): string {
  const plain = typeof key === 'string' && (value === null || typeof value === 'string');
  if (!['get', 'put', 'append'].includes(f) || !plain) {
    throw new UsageError(
      'porcupine-kv holds get, put and append of strings by string keys; ' +
        `operation ${index} is ${f} of key ${JSON.stringify(key)} and value ${JSON.stringify(value)}: ` +
        'write jepsen-edn instead',
    );
  }
  return `{:process ${process}, :type :${type}, :f :${f}, :key ${writeEdn(key)}, :value ${writeEdn(value)}}\n`;
}

/** Leaves out the nemesis, failed operations, and completions with an unknown outcome. */
function writePorcupine(history: History): string {
  const written = pairCalls(history).flatMap(({ invoke, completion }) => {
    if (completion?.type === 'fail') return [];
    return completion?.type === 'ok' ? [invoke, completion] : [invoke];
  });
  return written
    .sort((a, b) => a.index - b.index)
    .map(writePorcupineLine)
    .join('');
}
