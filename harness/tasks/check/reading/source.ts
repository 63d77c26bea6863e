/**
 * Opens a history file that any program may have written, and chooses what the user has not: the model, the initial
 * state and the place of the keys. The entries pass through transforms (transforms.ts) on their way to the check.
 */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ModelSource } from '../../../../checkers/index.ts';
import { models } from '../../../../checkers/models/index.ts';
import { loadModel } from '../../../../checkers/models/load.ts';
import { UsageError } from '../../../base/errors.ts';
import { parseJson } from '../../../base/files/json-file.ts';
import type { LeftOut, Validity } from '../../../history/checker.ts';
import { onlyForm } from '../../../history/formats/edn/reader.ts';
import { parseExact } from '../../../history/formats/entries/json-reader.ts';
import {
  withHistory,
  type FormatName,
  type HistoryStream,
  type ReadOptions,
} from '../../../history/formats/read.ts';
import type { Json } from '../../../base/json.ts';
import { locateHistory, type HistoryFile } from '../files.ts';
import { FunctionNames, type NameOptions } from './function-names.ts';
import { Preview, type Batches, type Subject, type Transform, chooseTransforms } from './transforms.ts';
import { FailedWrites, HistoryHead, MissingValues } from '../hints.ts';
import { LockNames, useValuesAsKeys } from './lock-names.ts';
import { CompletedValues, RefusedCalls } from './results.ts';
import { chooseNilTransforms, type NilMeaning } from './nil-reads.ts';
import { filterByKey } from './only-key.ts';
import type { Wrapping } from './wrapped-reads.ts';

/** How to read a file. Absent options follow from the format or from the entries. */
export interface SourceOptions
  extends NameOptions, Pick<ReadOptions, 'fields' | 'isCut' | 'keptProcess' | 'needsClients' | 'skipLines'> {
  /** A built-in model's name, or a module of the user's own: `./model.ts`, `./model.ts#export`. */
  readonly model?: string;
  /** The name given with `--checker`, if any. Such a checker accepts operations that no model has. */
  readonly checker?: string;
  /** The first state as the user typed it: JSON, or the notation of the file. */
  readonly init?: string;
  /** Where an entry has its key: in a field, first in a value `[key, value]`, as its value, or nowhere. */
  readonly key?: 'field' | 'tuple' | 'value' | 'none';
  /** Check only operations of this key, given as the user typed it. */
  readonly onlyKey?: string;
  readonly format?: FormatName;
  /** What determines the order of entries. Default: the file, unless the times contradict it (rereading.ts). */
  readonly order?: 'file' | 'time';
  /** Whether a history of transactions may consist of completions only. */
  readonly mayLackInvocations?: boolean;
  /** What a read of nil means. Default: see nil-reads.ts. */
  readonly nilReads?: NilMeaning;
}

export interface CheckSource {
  readonly path: string;
  readonly format: FormatName;
  readonly info: HistoryStream['info'];
  /** Undefined if neither the user nor the format names one. */
  readonly model: string | undefined;
  /** Replaces the named model, if the check has added constraints from this history to it. */
  readonly madeModel?: ModelSource;
  /** The initial state. Absent if the model's default applies. */
  readonly init?: Json;
  /** The entries to check, in batches of some thousand. They can be read once. */
  readonly operations: Batches;
  /** A faster way to read transactions, in place of `operations`. Undefined if format or options rule it out. */
  readonly readSteps: HistoryStream['readSteps'];
  holdsTransactions(): Promise<boolean>;
  /** The operations that were read but left out of the check. Complete after the last entry. */
  leftOut(): readonly LeftOut[];
  /** Why this verdict is not certain, if it is not. Complete after the last entry. */
  whyUnsure(valid: Validity): string | undefined;
  /** Whether the values of a lock's operations may name several locks. Complete after the last entry. */
  mayNameLocks(): boolean;
  /** Where the results of reads have the written values, if they wrap them. */
  findWrapping(): Wrapping | undefined;
  /**
   * Notes for the user on how the file was read, one sentence each; complete after the last entry. Given the outcome
   * of the check, they also name the clients in it and the mistakes in the file that may explain a violation.
   *
   * @param areTransactions whether the check was about transactions, which have no such mistakes
   */
  notes(outcome?: { readonly valid: Validity }, areTransactions?: boolean): readonly string[];
}

/** Formats that are used for one kind of object only. */
const FORMAT_DEFAULTS: Partial<Record<FormatName, { readonly model: string; readonly init: Json }>> = {
  'etcd-log': { model: 'cas-register', init: null },
  'porcupine-kv': { model: 'kv', init: '' },
  plume: { model: 'multi-register', init: null },
};

/** The model of etcd takes whole requests and responses. */
const ETCD_FIELDS = { input: 'Input', output: 'Output', key: '' };

/**
 * Opens the history in this file, in this run's directory or, for `-`, on standard input, and closes it after the use.
 * Throws a UsageError if it cannot be read.
 */
export async function withSource<T>(
  path: string,
  given: SourceOptions,
  use: (source: CheckSource) => Promise<T>,
): Promise<T> {
  const found = await locateHistory(path);
  const isEtcdReport = (given.model ?? given.checker ?? found.recordedBy) === 'etcd';
  const options = isEtcdReport
    ? { ...given, model: 'etcd', fields: { ...ETCD_FIELDS, ...given.fields } }
    : given;
  return withHistory(found.file, chooseReadOptions(found, options), (stream) =>
    use(createSource(path, found, stream, options)),
  );
}

/** Chooses how to parse the file. A run's own history is always read in our format, with its strict validation. */
function chooseReadOptions({ recordedBy, parts }: HistoryFile, options: SourceOptions): ReadOptions {
  const { format = recordedBy === 'splitbrain' ? 'jsonl' : undefined, key, order } = options;
  return {
    ...options,
    format,
    parts,
    order: order === 'time' ? order : undefined,
    independent: key === undefined ? undefined : key === 'tuple',
    // Our format has a field for keys, and a user's own model or checker may take tuples as they are.
    findTuples: format !== 'jsonl' && usesBuiltIn(options),
  };
}

/** False for a user's own model or checker, which gives values and results its own meaning. */
function usesBuiltIn({ model, checker = '' }: SourceOptions): boolean {
  return model === undefined ? !/[./\\]/.test(checker) : Object.hasOwn(models, model);
}

/** The model and the initial state: those that the user has given, or else the format's. */
function chooseSubject({ recordedBy }: HistoryFile, format: FormatName, options: SourceOptions): Subject {
  const { checker } = options;
  // A run of Jepsen gets the same model, whichever copy of its history is read.
  const formatDefaults =
    FORMAT_DEFAULTS[format] ?? (recordedBy === 'jepsen' ? FORMAT_DEFAULTS['etcd-log'] : undefined);
  const defaults = checker === undefined ? formatDefaults : undefined;
  const model = options.model ?? defaults?.model;
  if (options.init !== undefined) return { model, checker, init: parseValue(options.init, format) };
  // The format's initial state fits only the format's model.
  return { model, checker, init: model === defaults?.model ? defaults?.init : undefined };
}

function createSource(
  path: string,
  found: HistoryFile,
  stream: HistoryStream,
  options: SourceOptions,
): CheckSource {
  const { file, recordedBy } = found;
  const { format } = stream;
  const { rename, ignore, ignoreResults, key, onlyKey, fields, nilReads } = options;
  const subject = chooseSubject(found, format, options);
  const { model, init } = subject;
  const head = new HistoryHead({
    ...subject,
    isInitGiven: options.init !== undefined,
    isKeyGiven: key !== undefined,
    areValuesWhole: key === 'field',
    isNilMeaningGiven: nilReads !== undefined,
  });
  const isFromJepsen = recordedBy === 'jepsen' || options.format !== undefined;
  const locks = new LockNames();
  const isBuiltIn = usesBuiltIn(options);
  const mayGuessKeys = recordedBy !== 'splitbrain' && (key ?? fields?.key) === undefined;
  // Each transform sees the output of those before it, so names and keys are settled first.
  const transforms: Transform[] = [new FunctionNames(options, model)];
  if (key === 'value') transforms.push(useValuesAsKeys());
  if (isBuiltIn && mayGuessKeys) transforms.push(locks);
  transforms.push(new MissingValues());
  if (isBuiltIn) transforms.push(new RefusedCalls(), new CompletedValues());
  transforms.push(...chooseTransforms(subject));
  if (onlyKey !== undefined)
    transforms.push({ apply: (input) => filterByKey(path, onlyKey, parseValue(onlyKey, format), input) });
  transforms.push(...chooseNilTransforms(stream, subject, { meaning: nilReads, isFromJepsen }));
  transforms.push(new FailedWrites(), head);
  const transformed = transforms.reduce<Batches>((batches, step) => step.apply(batches), stream.operations);
  const operations = new Preview(transformed);
  // The fast path bypasses the transforms, so it cannot serve options that change the entries.
  const changesEntries = (rename ?? ignore ?? ignoreResults ?? onlyKey ?? key ?? fields) !== undefined;
  const readSteps = changesEntries || options.order === 'time' ? undefined : stream.readSteps;
  return {
    path,
    readSteps,
    format,
    info: stream.info,
    model,
    ...(init !== undefined && { init }),
    operations,
    holdsTransactions: async () => readSteps !== undefined || operations.beginsWithTransaction(),
    leftOut: () => transforms.flatMap(({ leftOut = [] }) => leftOut),
    whyUnsure(valid) {
      if (valid === 'unknown') return undefined;
      if (!valid) return transforms.map(({ whyUnsureOfViolation }) => whyUnsureOfViolation).find(Boolean);
      return [...transforms.map(({ whyUnsureOfPass }) => whyUnsureOfPass), stream.info.doubt].find(Boolean);
    },
    mayNameLocks: () => locks.mayBeKeys,
    findWrapping: () => head.findWrapping(),
    notes: (outcome, areTransactions = false) => [
      ...(outcome?.valid === false && !areTransactions ? head.findHints() : []),
      ...(outcome?.valid === false ? [...transforms, stream.info].flatMap(({ hints = [] }) => hints) : []),
      ...(recordedBy === 'jepsen' ? [`this is a run of Jepsen or Maelstrom: only ${file} was read`] : []),
      ...stream.info.notes,
      ...describeClientNumbers(stream.info.clients, outcome),
      ...transforms.flatMap(({ notes = [] }) => notes),
    ],
  };
}

/** The model to check with. Throws a UsageError that asks for it if neither the user nor the format names it. */
export async function resolveModel(source: CheckSource): Promise<ModelSource> {
  const { path, model, format } = source;
  if (model !== undefined) return source.madeModel ?? parseModelOption(model);
  if (await source.holdsTransactions()) {
    throw new UsageError(
      `${path}: transactions need a model here: --model multi-list if they append, --model multi-register if they ` +
        'write; to learn which isolation level holds, remove --consistency, --algorithm and --witness',
    );
  }
  throw new UsageError(
    `${path}: a ${format} history needs a model; ` +
      'name one, for instance --model cas-register (splitbrain list shows all)',
  );
}

/** Throws a UsageError if the text that follows `--model` names no model. */
export async function requireModel(text: string): Promise<void> {
  await loadModel(await parseModelOption(text));
}

/** `./model.ts#export` names a module, everything else a built-in model. */
async function parseModelOption(text: string): Promise<ModelSource> {
  if (Object.hasOwn(models, text)) return text;
  // This loads zod and much of the harness, which a built-in model does not need.
  const { isPath } = await import('../../../run/target/reference.ts');
  const [path, name] = text.split('#') as [string, string?];
  if (!isPath(path)) return text;
  if (!existsSync(path))
    throw new UsageError(
      `--model: there is no file ${path}; a model is a registered name or the path of a module`,
    );
  const module = pathToFileURL(resolve(path)).href;
  return name === undefined ? { module } : { module, export: name };
}

/** Formats whose values are JSON. All others write EDN. */
const JSON_FORMATS: readonly FormatName[] = ['jsonl', 'jepsen-json', 'csv'];
/** The beginning of a list, an object, a set or a quoted text. */
const COMPOSITE = /^(#?\{|[[("])/;

/**
 * The value that a user typed for a file of this format. Users copy keywords, nil and sets from an EDN history. A word
 * without another meaning is text.
 */
function parseValue(text: string, format: FormatName): Json {
  const json = tryParseJson(text);
  if (json !== undefined) return json;
  // Our own output shows null as nil for every format.
  if (text === 'nil') return null;
  const isEdn = !JSON_FORMATS.includes(format) || COMPOSITE.test(text);
  return (isEdn ? onlyForm(text) : undefined) ?? text;
}

/** Keeps large numbers exact. */
function tryParseJson(text: string): Json | undefined {
  const isJson = parseJson(text, '--init or --only-key', () => undefined) !== undefined;
  return isJson ? parseExact(text) : undefined;
}

/** Throws a UsageError if the text only begins like a composite value: `{"x":` is a typing mistake. */
export function assertCompleteValue(option: string, text: string): void {
  if (!COMPOSITE.test(text) || tryParseJson(text) !== undefined || onlyForm(text) !== undefined) return;
  throw new UsageError(
    `${option}: ${text} is neither JSON nor EDN; expected a value such as 0, unlocked, [1,2] or '{"x":1}'`,
  );
}

const CLIENTS_NAMED = 8;

/**
 * Clients are renumbered if a file names them by text or by numbers that are too large. This note lists the new
 * numbers: of all clients, or if there are many, of the clients in the outcome.
 */
function describeClientNumbers(clients: ReadonlyMap<number, string>, outcome: unknown): readonly string[] {
  if (clients.size === 0) return [];
  const isFew = clients.size <= CLIENTS_NAMED;
  const named = (isFew ? [...clients.keys()] : [...new Set(findProcesses(outcome))])
    .filter((process) => clients.has(process))
    .slice(0, CLIENTS_NAMED)
    .map((process) => `process ${process} is ${clients.get(process) ?? ''}`);
  const total = isFew ? '' : ` (${clients.size} clients, in order of appearance)`;
  return [`clients are numbered here${total}${named.length === 0 ? '' : `: ${named.join(', ')}`}`];
}

function* findProcesses(evidence: unknown): Generator<number, void> {
  if (typeof evidence !== 'object' || evidence === null) return;
  for (const [name, value] of Object.entries(evidence)) {
    if (name === 'process' && typeof value === 'number') yield value;
    else yield* findProcesses(value);
  }
}
