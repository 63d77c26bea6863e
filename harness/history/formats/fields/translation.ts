/**
 * Translates the entries of other programs into Jepsen's terms. An entry is either an event, which begins or ends an
 * operation, or the record of a whole call. layout.ts finds its fields, and this file decides what they mean together.
 *
 * An error alone never counts as `fail`, because a call that timed out may have taken effect. Where a field has two
 * usual meanings with different verdicts, the user must choose.
 */
import { UsageError } from '../../../base/errors.ts';
import { equal, isJsonObject, type Json, type JsonObject } from '../../../base/json.ts';
import type { OperationType } from '../../operation.ts';
import { ASKING } from '../independent.ts';
import type { SourceName } from '../source.ts';
import type { CallRecord } from './call-records.ts';
import { EXPECTED_FUNCTION, isTransaction, withoutReadValues, type Entry } from './entry-fields.ts';
import { EXPECTED_FLAG, readFlag } from './flags.ts';
import { at, Layout, type Path } from './layout.ts';
import { UnusedFields } from './unused-fields.ts';
import {
  isType,
  isUpdate,
  LOCKING,
  meaningOf,
  plainName,
  rankOf,
  WRITING,
  type Field,
  type FieldNames,
  type Meaning,
} from './vocabulary.ts';

export interface TranslationOptions {
  readonly fields?: FieldNames | undefined;
  /** The names under which the check will know the file's functions. They tell which calls are reads. */
  readonly rename?: ReadonlyMap<string, string> | undefined;
}

interface FunctionInfo {
  /** The function's name in the history. */
  readonly f: string;
  /** The name after `rename`, which tells what the function does. */
  readonly checkedAs: string;
  readonly isRead: boolean;
  readonly updates: boolean;
  /** Whether the flag `matched` says if it took effect. */
  readonly isConditional: boolean;
}

/** `absent`: the call found no such key. */
type Outcome = Exclude<OperationType, 'invoke'> | 'absent';
/** Undefined if the entry lacks the field. */
type FieldValue = Json | undefined;

const TIMEOUT_ERROR = /timed?[ _-]?out|deadline/i;
/** Updates that may return the value which they replaced. */
const REPLACING = ['write', 'put', 'set', 'append', 'delete'];
const PORCUPINE_FIELDS = '--field type=Kind,process=Id,f=Value.<name>,value=Value.<name>';

export class Translation {
  readonly layout: Layout;
  /** Whether each entry is a whole call. */
  areCalls = false;
  /** If the first entry has Jepsen's own fields, most entries need no translation. */
  #hasJepsenFields = false;
  #isBeforeFirstEntry = true;
  readonly #source: SourceName;
  readonly #unusedFields: UnusedFields;
  readonly #userFields: FieldNames;
  readonly #rename: ReadonlyMap<string, string> | undefined;
  readonly #functions = new Map<Json | undefined, FunctionInfo>();
  /** The latest function of each client, for completions that do not repeat it. */
  readonly #invoked = new Map<Json | undefined, FunctionInfo | undefined>();
  /** Whether any successful read had a result, and the line of the first one that had none. */
  #hasResults = false;
  #firstLineWithoutResult: number | undefined;
  /** The line of the first call that counted as a success because no field said otherwise. */
  #firstAssumedOkLine: number | undefined;
  /** The line of the first cas that counted as a match because no flag said otherwise. */
  #firstAssumedMatchLine: number | undefined;

  constructor(source: SourceName, { fields = {}, rename }: TranslationOptions) {
    this.layout = new Layout(source, fields);
    this.#unusedFields = new UnusedFields(this.layout);
    this.#source = source;
    this.#userFields = fields;
    this.#rename = rename;
  }

  /** Whether the entries are events with Jepsen's names, so that Jepsen's conventions may hold. */
  get areJepsens(): boolean {
    const isStandard = (field: Field): boolean => plainName(this.layout.nameOf(field)) === field;
    return !this.areCalls && isStandard('process') && isStandard('type') && isStandard('f');
  }

  /** The unrecognized field names. Jepsen's tests add fields of any kind, so those do not count. */
  get unused(): readonly string[] {
    return this.#hasJepsenFields ? [] : this.layout.unused;
  }

  /**
   * Whether the entry is a remark, such as the mark of a test's stage: an `info` of no process. If a client's
   * completion were mistaken for one, the outcome of its operation would stay unknown all the same.
   */
  isRemark(entry: JsonObject): boolean {
    if (this.areCalls) return false;
    if (!this.#isBeforeFirstEntry) {
      const { process, type } = this.layout.paths;
      return process !== undefined && at(entry, process) === undefined && at(entry, type) === 'info';
    }
    // The layout is still empty, and a remark must not shape it, so the fields are looked up by name.
    const names = Object.keys(entry).filter((name) => (entry as Entry)[name] !== undefined);
    const find = (field: Field): string | undefined =>
      names.find(
        (name) => rankOf(field, plainName(name)) >= 0 || name === this.#userFields[field]?.split('.')[0],
      );
    const isOperation = (['process', 'start', 'value', 'input'] as const).some(
      (field) => find(field) !== undefined,
    );
    return !isOperation && entry[find('type') ?? ''] === 'info';
  }

  /** Adds the entry's field names to the layout, and says how to read it. A `standard` entry needs no translation. */
  classify(entry: JsonObject, line: number): 'standard' | 'event' | 'call' {
    if (this.#isBeforeFirstEntry) this.#inspectFirstEntry(entry, line);
    const { type, value, process } = entry as Entry;
    const lacksNothing = value !== undefined || process === 'nemesis' || type === 'fail' || type === 'info';
    if (this.#hasJepsenFields && isType(type) && lacksNothing) return 'standard';
    this.layout.see(entry, line);
    return this.areCalls ? 'call' : 'event';
  }

  #inspectFirstEntry(entry: JsonObject, line: number): void {
    this.#isBeforeFirstEntry = false;
    const { layout } = this;
    const { type, process } = entry as Entry;
    const hasJepsenNames = isType(type) && process !== undefined && 'f' in entry && 'value' in entry;
    const has = (field: Field): boolean =>
      Object.keys(entry).some((name) => rankOf(field, plainName(name)) >= 0);
    const isWholeCall = type !== 'invoke' && has('start') && has('end');
    this.#hasJepsenFields = Object.keys(this.#userFields).length === 0 && hasJepsenNames && !isWholeCall;
    if (this.#hasJepsenFields) {
      layout.keepOwnNames();
      return;
    }
    layout.see(entry, line);
    layout.requireGiven(['process', 'type', 'f', 'start']);
    this.areCalls = layout.paths.start !== undefined && meaningOf(at(entry, layout.paths.type)) !== 'invoke';
  }

  readEvent(entry: JsonObject, line: number): Entry {
    const { paths } = this.layout;
    const word = at(entry, paths.type) ?? (entry as Entry).type;
    const meaning = meaningOfEventType(word);
    const isUnassignedFlag = typeof word === 'boolean' && paths.type === undefined;
    if (meaning === undefined || isUnassignedFlag) throw this.#explainMissingType(entry, word, line);
    const process = at(entry, paths.process);
    const info =
      this.#readFunction(entry, line) ?? (meaning === 'invoke' ? undefined : this.#invoked.get(process));
    if (meaning === 'invoke') this.#invoked.set(process, info);
    const outcome = meaning === 'return' ? this.#readOutcome(entry, info, line) : meaning;
    const type = toOperationType(outcome, info);
    let value = at(entry, paths.value);
    if (type === 'invoke') value = this.#readArgument(entry, info, value);
    else if (type === 'ok') value = outcome === 'absent' ? null : this.#readResult(entry, info, value, line);
    if (type === 'invoke') this.#watchForKeyField(entry, value, line);
    return {
      index: at(entry, paths.index),
      time: at(entry, paths.time),
      process,
      type,
      f: info?.f,
      key: at(entry, paths.key),
      value,
      error: this.#readError(entry),
      node: at(entry, paths.node),
    };
  }

  readCall(entry: JsonObject, line: number): CallRecord {
    const { paths } = this.layout;
    const info = this.#readFunction(entry, line);
    const value = at(entry, paths.value);
    const argument = this.#readArgument(entry, info, info?.isRead === true ? null : value) ?? null;
    const hasSteps = (info === undefined || info.checkedAs === 'txn') && isTransaction(argument);
    if (info === undefined && !hasSteps) {
      throw this.#malformed(line, 'f', EXPECTED_FUNCTION, undefined);
    }
    this.#watchForKeyField(entry, argument, line);
    const outcome = this.#readOutcome(entry, info, line);
    const result = outcome === 'ok' ? this.#readResult(entry, info, value, line) : undefined;
    return {
      process: at(entry, paths.process),
      start: at(entry, paths.start),
      end: at(entry, paths.end),
      type: toOperationType(outcome, info),
      f: info?.f ?? 'txn',
      key: at(entry, paths.key),
      argument: hasSteps ? withoutReadValues(argument) : argument,
      result: result === undefined && info?.isRead !== true ? argument : (result ?? null),
      error: this.#readError(entry),
      node: at(entry, paths.node),
    };
  }

  /** Throws a UsageError if no entry had a field that the user named, or if the results of reads were not found. */
  end(): void {
    this.layout.requireGiven();
    const isNamedByUser = (this.#userFields.output ?? this.#userFields.value) !== undefined;
    const mayHaveMissedResults = !this.#hasResults && this.unused.length > 0 && !isNamedByUser;
    if (this.#firstLineWithoutResult === undefined || !mayHaveMissedResults) return;
    throw this.#source.malformed(
      this.#firstLineWithoutResult,
      `no read has a result, and these fields were not used: ${this.unused.join(', ')}; name the right one with ` +
        '--field value=<name> or --field output=<name>, or add --field output= if every read found nil',
    );
  }

  /** Throws a UsageError if an unused field may be the outcome or the key. */
  checkUnusedFields(hasTuples: boolean): void {
    const lacksKey =
      (this.#userFields.key ?? this.layout.paths.key) === undefined && !hasTuples && !this.areJepsens;
    const doubt =
      (this.#userFields.outcome === undefined ? this.#unusedFields.doubtOnOutcome : undefined) ??
      (lacksKey ? this.#unusedFields.doubtOnKey : undefined);
    if (doubt !== undefined) throw this.#source.malformed(doubt.line, doubt.message);
  }

  /** Throws a UsageError if the entries name no client, and one of their other fields may do so. */
  requireClients(line: number): void {
    const { paths, unused } = this.layout;
    if (paths.process !== undefined || this.#userFields.process !== undefined) return;
    const others = [...unused, ...(paths.node ?? [])];
    if (others.length === 0 && !this.areCalls) return;
    const listed = others.length === 0 ? '' : ` (perhaps ${others.join(', ')})`;
    throw this.#source.malformed(
      line,
      `the verdict depends on the order of each client's operations, but no field names the client; add ` +
        `--field process=<name>${listed}, or --field process= if there was only one client`,
    );
  }

  #watchForKeyField(entry: JsonObject, argument: FieldValue, line: number): void {
    if (this.layout.paths.key === undefined && !isTransaction(argument))
      this.#unusedFields.seeKeyless(entry, line);
  }

  #readFunction(entry: JsonObject, line: number): FunctionInfo | undefined {
    const given = at(entry, this.layout.paths.f);
    const known = this.#functions.get(given);
    if (known !== undefined || given === undefined) return known;
    if (typeof given !== 'number' && (typeof given !== 'string' || given === '')) {
      throw this.#malformed(line, 'f', "the function's name", given);
    }
    const name = String(given).replace(/^:/, '');
    const lower = name.toLowerCase();
    const isWellKnown = (ASKING.has(lower) || WRITING.has(lower)) && !this.areJepsens;
    const f = isWellKnown && this.#rename?.has(name) !== true ? lower : name;
    const checkedAs = this.#rename?.get(f) ?? f;
    const updates = isUpdate(checkedAs);
    // Go writes `matched: false` for plain writes too, so the flag is ignored for those.
    const isConditional =
      checkedAs === 'cas' || (updates && Boolean(this.#userFields.matched) && !REPLACING.includes(checkedAs));
    const info = { f, checkedAs, isRead: ASKING.has(checkedAs), updates, isConditional };
    this.#functions.set(given, info);
    return info;
  }

  #readArgument(entry: JsonObject, info: FunctionInfo | undefined, value: FieldValue): FieldValue {
    const { paths } = this.layout;
    const input = this.#unwrap(entry, 'input', paths.argument) ?? value;
    if (info?.isRead === true) return isEmpty(input) ? null : input;
    if (info?.checkedAs !== 'cas' || (paths.expected ?? paths.next) === undefined) return input;
    // If only one half of a cas has a field of its own, the input is the other half.
    const expected = paths.expected === undefined ? input : at(entry, paths.expected);
    return [expected ?? null, at(entry, paths.next) ?? input ?? null];
  }

  #readResult(
    entry: JsonObject,
    info: FunctionInfo | undefined,
    value: FieldValue,
    line: number,
  ): FieldValue {
    const output = this.#unwrap(entry, 'output', this.layout.paths.result);
    if (info?.isRead === true) return this.#readResultOfRead(entry, output, value, line);
    if (info?.isConditional === true) {
      if (this.#isFlagFalse(entry, 'matched', line)) return false;
      this.#noteMatch(info, line);
    }
    if (output === undefined) return value;
    if (info === undefined) return output;
    const result = this.#readOutputFlag(entry, info, output, line) ?? output;
    if (this.#isOutputGuessed) this.#requirePlainOutput(info, result, line);
    return result;
  }

  /** Null if the read found no key, and undefined if the entry has no result at all. */
  #readResultOfRead(entry: JsonObject, output: FieldValue, value: FieldValue, line: number): FieldValue {
    // A missing flag `found` means "not found" only if the read has no value either.
    const isAbsent = isEmpty(output ?? value)
      ? this.#isFlagFalse(entry, 'found', line)
      : this.#readFlag(entry, 'found', line) === false;
    if (isAbsent) return null;
    const hasTwoResults = output !== undefined && !isEmpty(value) && !equal(output, value ?? null);
    if (hasTwoResults && this.#isOutputGuessed) throw this.#explainAmbiguousOutput(line);
    const result = output === undefined ? value : output;
    if (result === undefined) this.#firstLineWithoutResult ??= line;
    else this.#hasResults = true;
    return result;
  }

  /** The output of an update or a `contains`, if it spells a flag. Throws a UsageError if it may also be a value. */
  #readOutputFlag(entry: JsonObject, info: FunctionInfo, output: Json, line: number): boolean | undefined {
    const { checkedAs } = info;
    if (checkedAs === 'contains') return readFlag(output) ?? undefined;
    if (typeof output !== 'string' || !info.updates) return undefined;
    const flag = readFlag(output);
    if (typeof flag !== 'boolean') return undefined;
    const echoesArgument = output === this.#readArgument(entry, info, at(entry, this.layout.paths.value));
    if (echoesArgument) return undefined;
    // A word such as "no" or "off" may be the value that a write has replaced. Only "false" is taken for a flag.
    const mayBeOldValue = REPLACING.includes(checkedAs) && !/^false$/i.test(output);
    if (!mayBeOldValue) return flag;
    if (!flag && this.#isOutputGuessed) throw this.#explainAmbiguousOutput(line);
    return undefined;
  }

  /** Throws a UsageError if the output of a write may say that the write did not happen. */
  #requirePlainOutput({ f, checkedAs, updates }: FunctionInfo, output: Json, line: number): void {
    if (LOCKING.has(checkedAs) && output === 0) {
      const name = this.#outputName;
      const remedy = `add --field matched=${name} if it was refused, or --field output=${name} if that is a token`;
      throw this.#source.malformed(line, `this ${f} returned 0; ${remedy}`);
    }
    if (!updates || output === '') return;
    const meaning = meaningOf(output);
    if (meaning === 'fail' || meaning === 'info') throw this.#explainAmbiguousOutput(line);
    const isClear = meaning === 'ok' || typeof output === 'boolean' || typeof output === 'object';
    const hasStatusField = (this.layout.paths.matched ?? this.layout.paths.outcome) !== undefined;
    if (checkedAs !== 'cas' || isClear || hasStatusField) return;
    const name = this.#outputName;
    throw this.#source.malformed(
      line,
      `a cas returned ${JSON.stringify(output)}, not true or false; add --field output=${name} if every cas ` +
        `matched, and also --field matched=${name} if 0 means that it did not`,
    );
  }

  /** Throws a UsageError if the flag `matched` appears only after a cas was taken to match without it. */
  #noteMatch({ f }: FunctionInfo, line: number): void {
    if (this.layout.paths.matched === undefined) this.#firstAssumedMatchLine ??= line;
    else if (this.#firstAssumedMatchLine !== undefined) {
      const name = this.layout.nameOf('matched');
      const message = `this ${f} has no "${name}"; add --field matched=${name} if that means that it did not match`;
      throw this.#source.malformed(this.#firstAssumedMatchLine, message);
    }
  }

  get #isOutputGuessed(): boolean {
    return this.#userFields.output === undefined;
  }

  get #outputName(): string {
    return this.layout.nameOf(this.layout.paths.result === undefined ? 'output' : 'result');
  }

  /** The value in an input or output. A map without one is the value itself, unless it only holds other fields. */
  #unwrap(entry: JsonObject, field: 'input' | 'output', inner: Path | undefined): FieldValue {
    const { paths } = this.layout;
    const outer = at(entry, paths[field]);
    if (!isJsonObject(outer) || this.#userFields[field] !== undefined) return outer;
    const value = at(entry, inner);
    if (value !== undefined) return value;
    // If other inputs or outputs wrap their value, this output has left out an empty one.
    if (field === 'output' && (inner ?? paths.argument) !== undefined) return undefined;
    for (const name in outer) if (!this.layout.isField(field, name)) return outer;
    return undefined;
  }

  /** Whether a flag is false. Writers may leave out a false flag, so one that is known and missing counts as false. */
  #isFlagFalse(entry: JsonObject, flag: 'found' | 'matched', line: number): boolean {
    const isKnown = this.layout.paths[flag] !== undefined || Boolean(this.#userFields[flag]);
    return isKnown && this.#readFlag(entry, flag, line) !== true;
  }

  /** Null if the entry lacks the flag. Throws a UsageError if it has anything else in its place. */
  #readFlag(entry: JsonObject, field: 'found' | 'matched' | 'unknown', line: number): boolean | null {
    const value = at(entry, this.layout.paths[field]);
    const flag = readFlag(value);
    if (flag !== undefined) return flag;
    throw this.#malformed(line, field, `${EXPECTED_FLAG} (--field ${field}= ignores the field)`, value);
  }

  /**
   * Decides how a call ended. The flag `unknown` wins, then a word in the field `outcome` or `type`, then the error. A
   * call with none of these has succeeded.
   */
  #readOutcome(entry: JsonObject, info: FunctionInfo | undefined, line: number): Outcome {
    const { paths } = this.layout;
    if (this.#readFlag(entry, 'unknown', line) === true) return 'info';
    const error = this.#readError(entry);
    const outcomeOfError = classifyError(error);
    const isNamedByUser = Boolean(this.#userFields.outcome);
    const field = isNamedByUser || paths.outcome !== undefined ? 'outcome' : 'type';
    const word = at(entry, paths[field]) ?? '';
    const meaning = meaningOf(word) ?? (word !== '' && readFlag(word) === true ? 'ok' : undefined);
    const neverReturned = this.areCalls && isEmpty(at(entry, paths.end));
    const isPlainReturn = error === undefined && !neverReturned;
    const hasOutcomeField = isNamedByUser || paths[field] !== undefined;
    if (meaning === 'return' || !hasOutcomeField) {
      if (!isPlainReturn) return outcomeOfError;
      this.#firstAssumedOkLine ??= line;
      this.#unusedFields.seeAssumed(entry, line, info?.updates === true);
      return 'ok';
    }
    // Earlier calls lacked this field and counted as successes. That was wrong if only successes have it.
    if (meaning === 'ok' && field === 'outcome' && this.#firstAssumedOkLine !== undefined) {
      throw this.#explainUnclearOutcome(field, '', this.#firstAssumedOkLine);
    }
    // Outside Jepsen, a call is often said to have failed when its client gave up.
    if (meaning === 'fail' && typeof error === 'string' && TIMEOUT_ERROR.test(error)) return 'info';
    if (meaning !== undefined && meaning !== 'invoke') return meaning;
    if (error !== undefined) return outcomeOfError;
    if (readFlag(word) === undefined) {
      const remedy = `replace the word in the file; --field ${field}= would also ignore its failures and timeouts`;
      throw this.#malformed(line, field, `ok, fail, unknown or not_found (${remedy})`, word);
    }
    // The word is false or missing, which may mean a timeout, a missing key or a refusal.
    if (isPlainReturn && !isNamedByUser) throw this.#explainUnclearOutcome(field, word, line);
    return 'info';
  }

  #explainUnclearOutcome(field: Field, word: Json, line: number): UsageError {
    const name = this.layout.nameOf(field);
    const success =
      word === '' ? `error=${name} if only failed calls have it` : 'outcome= if the call succeeded';
    return this.#source.malformed(
      line,
      `"${name}" is ${word === '' ? 'missing' : JSON.stringify(word)} without an error; add --field outcome=${name} ` +
        `if the outcome is then unknown, --field found=${name} if a read found nothing, --field matched=${name} if a ` +
        `cas, an acquire or an enqueue was refused, or --field ${success}`,
      name,
    );
  }

  #readError(entry: JsonObject): FieldValue {
    const error = at(entry, this.layout.paths.error);
    const flag = readFlag(error);
    const meansNoError = flag === null || flag === false || meaningOf(error) === 'ok';
    return meansNoError ? undefined : error;
  }

  #explainAmbiguousOutput(line: number): UsageError {
    const name = this.#outputName;
    return this.#source.malformed(
      line,
      `"${name}" may be what the call returned, or whether it succeeded; ` +
        `choose with --field output=${name} or --field outcome=${name}`,
      name,
    );
  }

  #explainMissingType(entry: JsonObject, word: FieldValue, line: number): UsageError {
    const has = word === undefined ? ` (the entry has ${Object.keys(entry).slice(0, 20).join(', ')})` : '';
    const error = this.#malformed(line, 'type', `one of invoke, ok, fail, info${has}`, word);
    if (typeof (entry as Entry)['Kind'] === 'boolean')
      return new UsageError(`${error.message}; for Porcupine's events, add ${PORCUPINE_FIELDS}`, {
        cause: error,
      });
    if (word !== undefined && this.layout.paths.f?.[0] !== 'type') return error;
    return new UsageError(
      `${error.message}; add --field type=<name>, or --field start=<name>,end=<name> if an entry is a whole call, ` +
        'or --skip-lines <pattern> if it is no operation',
      { cause: error },
    );
  }

  #malformed(line: number, field: Field, expected: string, got: unknown): UsageError {
    return this.#source.malformedField(line, this.layout.nameOf(field), expected, got);
  }
}

/** Porcupine's events have a flag in place of a type, which is true for a return. */
function meaningOfEventType(word: FieldValue): Meaning | undefined {
  if (typeof word !== 'boolean') return meaningOf(word);
  return word ? 'return' : 'invoke';
}

function classifyError(error: FieldValue): Outcome {
  if (error === undefined) return 'ok';
  return meaningOf(error) === 'absent' ? 'absent' : 'info';
}

/** A read that found no key has succeeded. Any other call that found none has changed nothing. */
function toOperationType(outcome: Outcome | 'invoke', info: FunctionInfo | undefined): OperationType {
  if (outcome !== 'absent') return outcome;
  return info?.isRead === true ? 'ok' : 'fail';
}

/** Whether a field is missing, or has the value that Go gives to an unset one. */
function isEmpty(value: FieldValue): boolean {
  return value === undefined || value === null || value === '' || value === false || value === 0;
}
