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
import { EXPECTED_FUNCTION, isTransaction, withoutAnswers, type Entry } from './entry-fields.ts';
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
} from './vocabulary.ts';

export interface TranslationOptions {
  readonly fields?: FieldNames | undefined;
  /** The names under which the check will know the file's functions. They tell which calls are reads. */
  readonly rename?: ReadonlyMap<string, string> | undefined;
}

/** A function of the file: its name in the history, and the name that tells what it does. */
interface Named {
  readonly f: string;
  readonly does: string;
  readonly asks: boolean;
  readonly updates: boolean;
  /** Whether the flag `matched` says if it took effect. */
  readonly isConditional: boolean;
}

type Outcome = Exclude<OperationType, 'invoke'> | 'absent';

const GAVE_UP = /timed?[ _-]?out|deadline/i;
/** Updates that may return the value which they replaced. */
const REPLACING = ['write', 'put', 'set', 'append', 'delete'];
const PORCUPINE_FIELDS = '--field type=Kind,process=Id,f=Value.<name>,value=Value.<name>';

export class Translation {
  readonly layout: Layout;
  /** Whether each entry is a whole call. */
  areCalls = false;
  /** Whether the first entry has Jepsen's own fields, so that most entries need no translation. */
  #isPlain = false;
  #isBegun = false;
  readonly #source: SourceName;
  readonly #unusedFields: UnusedFields;
  readonly #given: FieldNames;
  readonly #rename: ReadonlyMap<string, string> | undefined;
  readonly #functions = new Map<Json | undefined, Named>();
  /** The latest function of each client, for completions that do not repeat it. */
  readonly #invoked = new Map<Json | undefined, Named | undefined>();
  /** Whether any successful read had a result, and the line of the first one that had none. */
  #hasResults = false;
  #blankLine: number | undefined;
  /** The line of the first call that counted as a success because no field said otherwise. */
  #assumedLine: number | undefined;
  /** The same for a cas that counted as a match. */
  #flaglessLine: number | undefined;

  constructor(source: SourceName, { fields = {}, rename }: TranslationOptions) {
    this.layout = new Layout(source, fields);
    this.#unusedFields = new UnusedFields(this.layout);
    this.#source = source;
    this.#given = fields;
    this.#rename = rename;
  }

  /** Whether the entries are events with Jepsen's names, so that Jepsen's conventions may hold. */
  get areJepsens(): boolean {
    const isOwn = (field: Field): boolean => plainName(this.layout.nameOf(field)) === field;
    return !this.areCalls && isOwn('process') && isOwn('type') && isOwn('f');
  }

  /** The names that stand for no field, if they may matter. */
  get unused(): readonly string[] {
    return this.#isPlain ? [] : this.layout.unused;
  }

  /**
   * Whether the entry is a remark, such as the mark of a test's stage: an `info` of no process. If a client's
   * completion were mistaken for one, the outcome of its operation would stay unknown all the same.
   */
  isRemark(entry: JsonObject): boolean {
    if (this.areCalls) return false;
    if (this.#isBegun) {
      const { process, type } = this.layout.paths;
      return process !== undefined && at(entry, process) === undefined && at(entry, type) === 'info';
    }
    const names = Object.keys(entry).filter((name) => (entry as Entry)[name] !== undefined);
    const find = (field: Field): string | undefined =>
      names.find((name) => rankOf(field, plainName(name)) >= 0 || name === this.#given[field]?.split('.')[0]);
    const isOperation = (['process', 'start', 'value', 'input'] as const).some(
      (field) => find(field) !== undefined,
    );
    return !isOperation && entry[find('type') ?? ''] === 'info';
  }

  /** Looks at the next entry. Returns whether it needs `event` or `call`. */
  see(entry: JsonObject, line: number): boolean {
    if (!this.#isBegun) this.#begin(entry, line);
    const { type, value, process } = entry as Entry;
    const lacksNothing = value !== undefined || process === 'nemesis' || type === 'fail' || type === 'info';
    if (this.#isPlain && isType(type) && lacksNothing) return false;
    this.layout.see(entry, line);
    return true;
  }

  #begin(entry: JsonObject, line: number): void {
    this.#isBegun = true;
    const { layout } = this;
    const { type, process } = entry as Entry;
    const isOwn = isType(type) && process !== undefined && 'f' in entry && 'value' in entry;
    const has = (field: Field): boolean =>
      Object.keys(entry).some((name) => rankOf(field, plainName(name)) >= 0);
    this.#isPlain =
      Object.keys(this.#given).length === 0 && isOwn && (type === 'invoke' || !has('start') || !has('end'));
    if (this.#isPlain) {
      layout.keepOwnNames();
      return;
    }
    layout.see(entry, line);
    layout.requireGiven(['process', 'type', 'f', 'start']);
    this.areCalls = layout.paths.start !== undefined && meaningOf(at(entry, layout.paths.type)) !== 'invoke';
  }

  event(entry: JsonObject, line: number): Entry {
    const { paths } = this.layout;
    const word = at(entry, paths.type) ?? (entry as Entry).type;
    // Porcupine's events say whether they are a return.
    const meaning = typeof word === 'boolean' ? (word ? 'return' : 'invoke') : meaningOf(word);
    const isGuess = typeof word === 'boolean' && paths.type === undefined;
    if (meaning === undefined || isGuess) throw this.#typeless(entry, word, line);
    const process = at(entry, paths.process);
    const named =
      this.#function(entry, line) ?? (meaning === 'invoke' ? undefined : this.#invoked.get(process));
    if (meaning === 'invoke') this.#invoked.set(process, named);
    const outcome = meaning === 'return' ? this.#outcome(entry, named, line) : meaning;
    const type = typeOf(outcome, named);
    let value = at(entry, paths.value);
    if (type === 'invoke') value = this.#argument(entry, named, value);
    else if (type === 'ok') value = outcome === 'absent' ? null : this.#result(entry, named, value, line);
    if (type === 'invoke') this.#seeKey(entry, value, line);
    return {
      index: at(entry, paths.index),
      time: at(entry, paths.time),
      process,
      type,
      f: named?.f,
      key: at(entry, paths.key),
      value,
      error: this.#error(entry),
      node: at(entry, paths.node),
    };
  }

  call(entry: JsonObject, line: number): CallRecord {
    const { paths } = this.layout;
    const named = this.#function(entry, line);
    const value = at(entry, paths.value);
    const argument = this.#argument(entry, named, named?.asks === true ? null : value) ?? null;
    const hasSteps = (named === undefined || named.does === 'txn') && isTransaction(argument);
    if (named === undefined && !hasSteps) {
      throw this.#malformed(line, 'f', EXPECTED_FUNCTION, undefined);
    }
    this.#seeKey(entry, argument, line);
    const outcome = this.#outcome(entry, named, line);
    const result = outcome === 'ok' ? this.#result(entry, named, value, line) : undefined;
    return {
      process: at(entry, paths.process),
      start: at(entry, paths.start),
      end: at(entry, paths.end),
      type: typeOf(outcome, named),
      f: named?.f ?? 'txn',
      key: at(entry, paths.key),
      argument: hasSteps ? withoutAnswers(argument) : argument,
      result: result === undefined && named?.asks !== true ? argument : (result ?? null),
      error: this.#error(entry),
      node: at(entry, paths.node),
    };
  }

  /** Throws a UsageError if a field is missing from all entries. */
  end(): void {
    this.layout.requireGiven();
    const isChosen = (this.#given.output ?? this.#given.value) !== undefined;
    if (this.#blankLine === undefined || this.#hasResults || this.unused.length === 0 || isChosen) return;
    throw this.#source.malformed(
      this.#blankLine,
      `no read has a result, and these fields were not used: ${this.unused.join(', ')}; name the right one with ` +
        '--field value=<name> or --field output=<name>, or add --field output= if every read found nil',
    );
  }

  /** Throws a UsageError if an unused field may be the outcome or the key. Jepsen's tests add fields of any kind. */
  requireNoDoubt(hasTuples: boolean): void {
    const lacksKey =
      (this.#given.key ?? this.layout.paths.key) === undefined && !hasTuples && !this.areJepsens;
    const doubt =
      (this.#given.outcome === undefined ? this.#unusedFields.doubtOnOutcome : undefined) ??
      (lacksKey ? this.#unusedFields.doubtOnKey : undefined);
    if (doubt !== undefined) throw this.#source.malformed(doubt.line, doubt.message);
  }

  /** Throws a UsageError if the entries name no client, and one of their other fields may do so. */
  requireClients(line: number): void {
    const { paths, unused } = this.layout;
    if (paths.process !== undefined || this.#given.process !== undefined) return;
    const others = [...unused, ...(paths.node ?? [])];
    if (others.length === 0 && !this.areCalls) return;
    const listed = others.length === 0 ? '' : ` (perhaps ${others.join(', ')})`;
    throw this.#source.malformed(
      line,
      `the verdict depends on the order of each client's operations, but no field names the client; add ` +
        `--field process=<name>${listed}, or --field process= if there was only one client`,
    );
  }

  #seeKey(entry: JsonObject, argument: Json | undefined, line: number): void {
    if (this.layout.paths.key === undefined && !isTransaction(argument))
      this.#unusedFields.seeKeyless(entry, line);
  }

  #function(entry: JsonObject, line: number): Named | undefined {
    const given = at(entry, this.layout.paths.f);
    const known = this.#functions.get(given);
    if (known !== undefined || given === undefined) return known;
    if (typeof given !== 'number' && (typeof given !== 'string' || given === '')) {
      throw this.#malformed(line, 'f', "the function's name", given);
    }
    const name = String(given).replace(/^:/, '');
    const lower = name.toLowerCase();
    const isUsual = (ASKING.has(lower) || WRITING.has(lower)) && !this.areJepsens;
    const f = isUsual && this.#rename?.has(name) !== true ? lower : name;
    const does = this.#rename?.get(f) ?? f;
    const updates = isUpdate(does);
    // Go writes a false flag for the plain writes beside a cas too.
    const isConditional =
      does === 'cas' || (updates && Boolean(this.#given.matched) && !REPLACING.includes(does));
    const named = { f, does, asks: ASKING.has(does), updates, isConditional };
    this.#functions.set(given, named);
    return named;
  }

  #argument(entry: JsonObject, named: Named | undefined, value: Json | undefined): Json | undefined {
    const { paths } = this.layout;
    const input = this.#unwrapped(entry, 'input', paths.argument) ?? value;
    if (named?.asks === true) return isEmpty(input) ? null : input;
    if (named?.does !== 'cas' || (paths.expected ?? paths.next) === undefined) return input;
    const [expected, next] = [at(entry, paths.expected), at(entry, paths.next)];
    return [(paths.expected === undefined ? input : expected) ?? null, next ?? input ?? null];
  }

  #result(
    entry: JsonObject,
    named: Named | undefined,
    value: Json | undefined,
    line: number,
  ): Json | undefined {
    const { paths } = this.layout;
    const output = this.#unwrapped(entry, 'output', paths.result);
    const isGuessed = output !== undefined && this.#given.output === undefined;
    if (named?.asks !== true) {
      if (named?.isConditional === true) {
        if (this.#denies(entry, 'matched', line)) return false;
        this.#noteMatch(named, line);
      }
      if (output === undefined || named === undefined) return output === undefined ? value : output;
      const result = this.#readOutputFlag(entry, named, output, line) ?? output;
      if (isGuessed) this.#requirePlainOutput(named, result, line);
      return result;
    }
    const isAbsent = isEmpty(output ?? value)
      ? this.#denies(entry, 'found', line)
      : this.#flag(entry, 'found', line) === false;
    if (isAbsent) return null;
    if (isGuessed && !isEmpty(value) && !equal(output, value ?? null)) throw this.#outputOrOutcome(line);
    const result = output === undefined ? value : output;
    if (result === undefined) this.#blankLine ??= line;
    else this.#hasResults = true;
    return result;
  }

  /** The output of an update or a `contains`, if it spells a flag. Throws a UsageError if it may also be a value. */
  #readOutputFlag(entry: JsonObject, named: Named, output: Json, line: number): boolean | undefined {
    const { does } = named;
    if (does === 'contains') return readFlag(output) ?? undefined;
    const flag = typeof output === 'string' && named.updates ? readFlag(output) : undefined;
    if (typeof flag !== 'boolean') return undefined;
    if (output === this.#argument(entry, named, at(entry, this.layout.paths.value))) return undefined;
    if (!REPLACING.includes(does) || /^false$/i.test(output as string)) return flag;
    if (!flag && this.#given.output === undefined) throw this.#outputOrOutcome(line);
    return undefined;
  }

  /** Throws a UsageError if the output of a write may say that the write did not happen. */
  #requirePlainOutput({ f, does, updates }: Named, output: Json, line: number): void {
    if (LOCKING.has(does) && output === 0) {
      const name = this.#outputName;
      const remedy = `add --field matched=${name} if it was refused, or --field output=${name} if that is a token`;
      throw this.#source.malformed(line, `this ${f} returned 0; ${remedy}`);
    }
    if (!updates || output === '') return;
    const meaning = meaningOf(output);
    if (meaning === 'fail' || meaning === 'info') throw this.#outputOrOutcome(line);
    const isClear = meaning === 'ok' || typeof output === 'boolean' || typeof output === 'object';
    if (does !== 'cas' || isClear || (this.layout.paths.matched ?? this.layout.paths.outcome) !== undefined)
      return;
    const name = this.#outputName;
    throw this.#source.malformed(
      line,
      `a cas returned ${JSON.stringify(output)}, not true or false; add --field output=${name} if every cas ` +
        `matched, and also --field matched=${name} if 0 means that it did not`,
    );
  }

  /** Throws a UsageError if the flag `matched` appears only after a cas was taken to match without it. */
  #noteMatch({ f }: Named, line: number): void {
    if (this.layout.paths.matched === undefined) this.#flaglessLine ??= line;
    else if (this.#flaglessLine !== undefined) {
      const name = this.layout.nameOf('matched');
      const message = `this ${f} has no "${name}"; add --field matched=${name} if that means that it did not match`;
      throw this.#source.malformed(this.#flaglessLine, message);
    }
  }

  get #outputName(): string {
    return this.layout.nameOf(this.layout.paths.result === undefined ? 'output' : 'result');
  }

  /** The value in an input or output. A map without one is the value itself, unless it only holds other fields. */
  #unwrapped(entry: JsonObject, field: 'input' | 'output', inner: Path | undefined): Json | undefined {
    const { paths } = this.layout;
    const outer = at(entry, paths[field]);
    if (!isJsonObject(outer) || this.#given[field] !== undefined) return outer;
    const value = at(entry, inner);
    if (value !== undefined) return value;
    if (field === 'output' && (inner ?? paths.argument) !== undefined) return undefined;
    for (const name in outer) if (!this.layout.isField(field, name)) return outer;
    return undefined;
  }

  /** Whether a flag is false. Writers may leave out a false flag, so one that is known and missing counts as false. */
  #denies(entry: JsonObject, flag: 'found' | 'matched', line: number): boolean {
    const isKnown = this.layout.paths[flag] !== undefined || Boolean(this.#given[flag]);
    return isKnown && this.#flag(entry, flag, line) !== true;
  }

  /** Null if the entry lacks the flag. Throws a UsageError if it has anything else in its place. */
  #flag(entry: JsonObject, field: 'found' | 'matched' | 'unknown', line: number): boolean | null {
    const value = at(entry, this.layout.paths[field]);
    const flag = readFlag(value);
    if (flag !== undefined) return flag;
    throw this.#malformed(line, field, `${EXPECTED_FLAG} (--field ${field}= ignores the field)`, value);
  }

  /** How a call ended. */
  #outcome(entry: JsonObject, named: Named | undefined, line: number): Outcome {
    const { paths } = this.layout;
    if (this.#flag(entry, 'unknown', line) === true) return 'info';
    const error = this.#error(entry);
    const byError = error === undefined ? 'ok' : meaningOf(error) === 'absent' ? 'absent' : 'info';
    const isChosen = Boolean(this.#given.outcome);
    const field = isChosen || paths.outcome !== undefined ? 'outcome' : 'type';
    const word = at(entry, paths[field]) ?? '';
    const meaning = meaningOf(word) ?? (word !== '' && readFlag(word) === true ? 'ok' : undefined);
    const isPlainReturn = error === undefined && !(this.areCalls && isEmpty(at(entry, paths.end)));
    if (meaning === 'return' || (paths[field] === undefined && !isChosen)) {
      if (!isPlainReturn) return byError;
      this.#assumedLine ??= line;
      this.#unusedFields.seeAssumed(entry, line, named?.updates === true);
      return 'ok';
    }
    // The field appears only in calls that succeeded, so the earlier ones did not.
    if (meaning === 'ok' && field === 'outcome' && this.#assumedLine !== undefined) {
      throw this.#unclearOutcome(field, '', this.#assumedLine);
    }
    // Outside Jepsen, a call is often said to have failed when its client gave up.
    if (meaning === 'fail' && typeof error === 'string' && GAVE_UP.test(error)) return 'info';
    if (meaning !== undefined && meaning !== 'invoke') return meaning;
    if (error !== undefined) return byError;
    if (readFlag(word) === undefined) {
      const remedy = `replace the word in the file; --field ${field}= would also ignore its failures and timeouts`;
      throw this.#malformed(line, field, `ok, fail, unknown or not_found (${remedy})`, word);
    }
    if (isPlainReturn && !isChosen) throw this.#unclearOutcome(field, word, line);
    return 'info';
  }

  #unclearOutcome(field: Field, word: Json, line: number): UsageError {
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

  #error(entry: JsonObject): Json | undefined {
    const error = at(entry, this.layout.paths.error);
    const flag = readFlag(error);
    return flag === null || flag === false || meaningOf(error) === 'ok' ? undefined : error;
  }

  #outputOrOutcome(line: number): UsageError {
    const name = this.#outputName;
    return this.#source.malformed(
      line,
      `"${name}" may be what the call returned, or whether it succeeded; ` +
        `choose with --field output=${name} or --field outcome=${name}`,
      name,
    );
  }

  #typeless(entry: JsonObject, word: Json | undefined, line: number): UsageError {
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

/** A read that found no key has succeeded. Any other call that found none has changed nothing. */
function typeOf(outcome: Outcome | 'invoke', named: Named | undefined): OperationType {
  if (outcome !== 'absent') return outcome;
  return named?.asks === true ? 'ok' : 'fail';
}

/** Whether a field is missing, or has the value that Go gives to an unset one. */
function isEmpty(value: Json | undefined): boolean {
  return value === undefined || value === null || value === '' || value === false || value === 0;
}
