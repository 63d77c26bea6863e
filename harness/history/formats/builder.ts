/**
 * Builds a history from the entries that a format's parser hands over. It translates foreign names, sorts the entries
 * if necessary, reads their fields, and checks the rules for processes (../processes.ts). Call records skip the last
 * two steps, and go to fields/call-records.ts. README.md defines the terms.
 */
import { UsageError } from '../../base/errors.ts';
import { isJsonObject, type Json, type JsonObject } from '../../base/json.ts';
import { CallRecords } from './fields/call-records.ts';
import type { Layout } from './fields/layout.ts';
import { Ties } from './fields/ties.ts';
import { Times } from './fields/times.ts';
import { Translation, type TranslationOptions } from './fields/translation.ts';
import { EntryFields, isTransaction, withoutReadValues, type Entry } from './fields/entry-fields.ts';
import { splitTuples, TupleSearch, type FormatOptions } from './independent.ts';
import { isClient, type Draft, type Operation } from '../operation.ts';
import {
  Disorder,
  indexIn,
  OutOfOrder,
  sortByIndex,
  sortByTime,
  type EntryOrder,
  type PlacedEntry,
} from './fields/order.ts';
import { ProcessNumbers } from './process-numbers.ts';
import { Processes, type Violation } from '../processes.ts';
import type { SourceName } from './source.ts';

/**
 * The program that wrote the entries.
 *
 * - `own`: our recorder, which leaves nothing out.
 * - `foreign`: another program, such as Jepsen or Porcupine. Index, time and value may be missing, in sequential
 *   histories even the process, and a process may continue after an `info`.
 * - `alike`: the file looks like our recorder's, but another program may have written it. It is read as `foreign`,
 *   except that a gap between indices means that the file is damaged.
 */
export type Dialect = 'own' | 'alike' | 'foreign';

export interface BuildOptions extends FormatOptions, TranslationOptions {
  /** Whether to find out from the entries if their values are independent tuples. */
  readonly findTuples?: boolean;
  /** The field to sort entries by. Without it, entries keep the file's order. */
  readonly order?: EntryOrder | undefined;
  /**
   * Whether a history of transactions may consist of completions only, as in tests of Elle. Each then gets an
   * invocation just before it. So the order of the entries tells nothing about different processes.
   */
  readonly mayLackInvocations?: boolean;
  /** Whether the check depends on the order of each client's operations. Checks of transactions always do. */
  readonly needsClients?: boolean;
  /** The process whose order is kept in a tie; see fields/ties.ts. */
  readonly keptProcess?: number | 'all';
  /** Whether the last cell of a table without a final line end is known to be cut off. */
  readonly isCut?: boolean;
  /** Whether the format has no real time. */
  readonly timeless?: boolean;
  /** Matches the lines that are not operations. */
  readonly skipLines?: RegExp;
}

/** Ambiguities in the file. The caller may read it again with other options, and compare the verdicts. */
export interface Doubts extends Readonly<Pick<Disorder, 'reversedLine' | 'tiedLine'>> {
  /** The last line, if it was read as it stands but may be cut off. */
  readonly cutLine: number | undefined;
  /** The processes that lost some of their own order to equal times. */
  readonly unordered: readonly number[];
  readonly entries: number;
}

export class HistoryBuilder {
  readonly source: SourceName;
  readonly options: BuildOptions;
  #cutLine: number | undefined;
  /** Set by `noteSeveralHistories`. Unlike `doubts`, it rules out a pass, however the file is read. */
  doubt: string | undefined;
  readonly #hints = new Set<string>();
  readonly #dialect: Dialect;
  readonly #order: EntryOrder | undefined;
  readonly #numbers: ProcessNumbers = new ProcessNumbers((process): boolean => this.#processes.has(process));
  readonly #processes: Processes = new Processes('line', (process) => this.#numbers.nameOf(process));
  readonly #entryFields: EntryFields;
  readonly #translation: Translation;
  #calls: CallRecords | undefined;
  /** The operations of `#calls`. Set once the file has ended. */
  #callBatches: Iterator<Draft[], undefined> | undefined;
  readonly #notes = new Set<string>();
  /** Entries that wait until the file ends, to be sorted. */
  #unsorted: PlacedEntry[] = [];
  /** Operations that `take` has not handed out yet. */
  #ready: Draft[] = [];
  #count = 0;
  /** The last operation before those in `#ready`. */
  #lastTaken: Operation | undefined;
  /** Whether entries have an index, so that sorting might help. */
  #isIndexed: boolean;
  #firstIndex = 0;
  /** The latest index. Undefined as long as the indices count up by one without a gap. */
  #irregularIndex: number | undefined;
  /** Whether clients' values are [key, value] tuples (independent.ts). While undecided, operations wait in `#ready`. */
  #values: 'tuples' | 'plain' | 'undecided';
  readonly #tupleSearch = new TupleSearch();
  /** Whether the history consists of completions only. Undefined before the first operation of a client. */
  #lacksInvocations: boolean | undefined;
  /** Whether the check follows each client's order. Undefined before the first entry of a client. */
  #needsClients: boolean | undefined;
  readonly #times: Times;
  readonly #disorder = new Disorder();
  /** Set once the file has ended, if times order its entries. */
  #ties: Ties | undefined;

  constructor(source: SourceName, dialect: Dialect, options: BuildOptions) {
    this.source = source;
    this.#dialect = dialect;
    this.options = options;
    this.#translation = new Translation(source, options);
    this.#isIndexed = dialect === 'alike';
    this.#order = options.order;
    this.#values = options.independent === true ? 'tuples' : 'plain';
    if (options.independent === undefined && options.findTuples === true) this.#values = 'undecided';
    if (options.mayLackInvocations !== true) this.#lacksInvocations = false;
    // The times of `addChecked` are taken as they stand, so the others must count from 0 too.
    this.#times = new Times(dialect === 'foreign' ? undefined : 0);
    this.#entryFields = new EntryFields({
      times: this.#times,
      source,
      own: dialect === 'own',
      numbers: this.#numbers,
      processes: this.#processes,
      timeless: options.timeless === true,
      note: this.note,
      hint: this.hint,
    });
  }

  /** Notes for the user on how the file was read, one sentence each: a torn last line, missing times, … */
  get notes(): string[] {
    return [...this.#notes];
  }

  /** Notes that may explain a violation, and do not weaken a pass. */
  get hints(): readonly string[] {
    const { overlapLine } = this.#disorder;
    if (overlapLine === undefined) return [...this.#hints];
    const overlap =
      'some operations have overlapping timestamps but are sequential in the file (first on line ' +
      `${overlapLine}): the file's order was used; --order time sorts them by time`;
    return [...this.#hints, overlap];
  }

  get doubts(): Doubts {
    const { reversedLine, tiedLine, doesTimePass } = this.#disorder;
    const mayOrderMatter = this.#dialect !== 'own' && this.#lacksInvocations !== true;
    return {
      reversedLine: mayOrderMatter ? reversedLine : undefined,
      // Indices say in which order entries with equal times were recorded.
      tiedLine: mayOrderMatter && doesTimePass && !this.#isIndexed ? tiedLine : undefined,
      cutLine: this.#cutLine,
      unordered: [...(this.#ties?.unordered ?? [])],
      entries: this.#count + 2 * (this.#calls?.length ?? 0),
    };
  }

  /** Where the entries keep their fields. Known after the first one. */
  get paths(): Layout['paths'] {
    return this.#translation.layout.paths;
  }

  get areCalls(): boolean {
    return this.#translation.areCalls;
  }

  /** The clients that were renumbered: their numbers here, with their names in the file. */
  get clients(): ReadonlyMap<number, string> {
    return (this.#calls?.numbers ?? this.#numbers).renamed;
  }

  /** Whether the entries are events with Jepsen's names. Known after the first one. */
  get areJepsens(): boolean {
    return this.#translation.areJepsens;
  }

  /** Whether an entry so far looked like an operation, even if it was refused. */
  get hasOperations(): boolean {
    const { f, type, start } = this.#translation.layout.paths;
    return this.#count > 0 || (f !== undefined && (type ?? start) !== undefined);
  }

  get isUnitKnown(): boolean {
    return (this.#calls ?? this.#times).isUnitKnown;
  }

  get isTimed(): boolean {
    return this.#entryFields.areTimed;
  }

  /** Whether only the order within each process counts. Known after the first operation. */
  get timeless(): boolean {
    return this.options.timeless === true || this.#lacksInvocations === true;
  }

  readonly note = (sentence: string): void => void this.#notes.add(sentence);

  /** Such a file cannot pass, because the writes of one history may explain the reads of another. */
  noteSeveralHistories(sign: string, remedy = ''): void {
    if (this.doubt !== undefined) return;
    this.doubt = `The file may contain several histories: ${sign}. Check each separately${remedy}.`;
    this.hint(`${sign}; if the file contains several histories, check each separately`);
  }

  /** Adds a note that matters only if the history fails. */
  readonly hint = (sentence: string): void => void this.#hints.add(sentence);

  notePossibleCut(line: number): void {
    this.#cutLine = line;
  }

  noteTorn(line: number): void {
    this.note(`line ${line} is incomplete (the program that wrote it may have been killed) and was skipped`);
  }

  /** Adds the entry at this line. Throws a UsageError if the entry is malformed or breaks a rule. */
  add(given: Json, line: number): void {
    if (!isJsonObject(given)) {
      const got = JSON.stringify(given).slice(0, 60);
      throw this.source.malformed(line, `expected an operation as a map, got ${got}`);
    }
    if (this.#dialect !== 'own' && this.#translation.isRemark(given)) {
      this.note('entries of the type info without a process are no operations, and were skipped');
      return;
    }
    const kind = this.#dialect === 'own' ? 'standard' : this.#translation.classify(given, line);
    // Call records cannot follow operations that `addChecked` has appended.
    if (kind === 'call' && this.#count === 0) this.#addCall(given, line);
    else this.#addEvent(kind === 'standard' ? given : this.#translation.readEvent(given, line), line);
  }

  #addEvent(entry: Entry, line: number): void {
    if (this.#order === 'time' && (entry['time'] ?? null) === null) {
      if (entry['process'] === 'nemesis') return;
      const expected = 'a timestamp, which --order time requires';
      throw this.source.malformedField(line, 'time', expected, entry['time']);
    }
    if (this.#order === undefined) this.#read(entry, line);
    else this.#unsorted.push({ entry, line });
  }

  /** Adds an operation whose fields the scanner has already checked one by one. */
  addChecked(operation: Operation, line: number): void {
    const isNextInOrder =
      operation.index === this.#count && this.#irregularIndex === undefined && this.#order === undefined;
    const needsNoConversion =
      this.#values !== 'tuples' && !this.#numbers.areChanged && !this.#times.areConverted;
    if (isNextInOrder && needsNoConversion && this.#calls === undefined) this.#append(operation, line);
    else this.add({ ...operation }, line);
  }

  /** Hands out the operations that were added since the last call. After `end`, call it until it returns none. */
  take(): Operation[] {
    const batch =
      this.#callBatches === undefined ? this.#takeEvents() : (this.#callBatches.next().value ?? []);
    return this.#ties?.arrange(batch) ?? batch;
  }

  #takeEvents(): Draft[] {
    if (this.#values === 'undecided' || this.#ready.length === 0) return [];
    const ready = this.#ready;
    this.#ready = [];
    this.#lastTaken = ready.at(-1);
    const wereConverted = this.#entryFields.settleTimes(ready, this.#translation.layout.nameOf('time'));
    if (wereConverted) this.#disorder.convert((time) => this.#times.convert(time));
    return ready;
  }

  /** Sorts the entries that have waited for the end of the file. Throws a UsageError if there are none at all. */
  end(): void {
    this.#translation.end();
    const { unused } = this.#translation;
    if (unused.length > 0)
      this.note(`unrecognized fields were ignored: ${unused.join(', ')}; use --field to say what they mean`);
    if (this.#order !== undefined) {
      const entries =
        this.#order === 'time' ? sortByTime(this.#unsorted) : sortByIndex(this.#unsorted, this.note);
      this.#unsorted = [];
      for (const { entry, line } of entries) this.#read(entry, line);
    }
    if (this.#values === 'undecided') this.#applyTupleDecision(this.#tupleSearch.end());
    this.#translation.checkUnusedFields(this.#values === 'tuples');
    const isOrderedByTime = this.#order === 'time' && this.#lacksInvocations !== true;
    if (this.#calls !== undefined || isOrderedByTime) {
      this.#ties = new Ties({
        numbers: this.#calls?.numbers ?? this.#numbers,
        needsClients: this.#needsClients === true,
        keptProcess: this.options.keptProcess,
      });
    }
    if (this.#calls !== undefined && this.#calls.length > 0) {
      this.#callBatches = this.#calls.batches();
      return;
    }
    if (this.#count > 0) return;
    const reasons = [...this.#notes].map((note) => ` (${note})`).join('');
    throw new UsageError(`${this.source.name}: contains no operations${reasons}; expected at least one`);
  }

  #addCall(entry: JsonObject, line: number): void {
    const call = this.#translation.readCall(entry, line);
    if (this.#values === 'tuples') {
      throw this.source.malformed(
        line,
        '--key tuple needs separate entries for invocations and completions; for one entry per call, add ' +
          '--field key=value.0,value=value.1',
      );
    }
    this.#calls ??= new CallRecords({
      source: this.source,
      layout: this.#translation.layout,
      needsClients: this.#decideIfClientsMatter(call.argument, line),
      note: this.note,
    });
    this.#calls.add(call, line);
  }

  /** The first value decides. Throws a UsageError if clients matter and no field names them. */
  #decideIfClientsMatter(value: Json | undefined, line: number): boolean {
    const { needsClients = false, mayLackInvocations = false } = this.options;
    this.#needsClients = needsClients || (mayLackInvocations && isTransaction(value));
    if (this.#needsClients) this.#translation.requireClients(line);
    return this.#needsClients;
  }

  #read(entry: Entry, line: number): void {
    if (this.#needsClients === undefined && entry['type'] !== 'info')
      this.#decideIfClientsMatter(entry['value'], line);
    this.#checkIndex(entry, line);
    const previous = this.#ready.at(-1) ?? this.#lastTaken;
    const operation = this.#entryFields.read(entry, line, previous, this.#values === 'tuples');
    if (isClient(operation)) {
      this.#lacksInvocations ??= operation.type !== 'invoke' && isTransaction(operation.value);
      if (this.#lacksInvocations) this.#addInvocation(operation, line);
    }
    this.#append(operation, line);
  }

  #addInvocation(completion: Draft, line: number): void {
    if (completion.type === 'invoke') {
      const remedy = 'remove the completions at the start of the file that have no invocation';
      throw this.source.malformed(line, `expected completions only, as in the earlier entries; or ${remedy}`);
    }
    this.#append({ ...completion, type: 'invoke', value: withoutReadValues(completion.value) }, line);
    completion.index += 1;
  }

  #append(operation: Draft, line: number): void {
    const violation = this.#processes.take(operation, line);
    if (violation !== undefined) this.#tolerateOrThrow(violation, line);
    this.#count += 1;
    this.#ready.push(operation);
    this.#disorder.see(operation, line);
    if (this.#values === 'undecided' && operation.type === 'invoke' && isClient(operation)) {
      this.#applyTupleDecision(this.#tupleSearch.take(operation));
    }
  }

  /** Only other programs' reuse of a process after an `info` is tolerated. `OutOfOrder` makes the caller sort. */
  #tolerateOrThrow({ kind, message }: Violation, line: number): void {
    if (kind !== 'reused' || this.#dialect === 'own') {
      const error = this.source.malformed(line, `${message}${this.#remedyFor(kind)}`);
      throw this.#isIndexed && this.#order === undefined ? new OutOfOrder(error) : error;
    }
    this.note(
      'some processes continue after an operation with an unknown outcome (info): such operations may still take ' +
        'effect at any later time',
    );
  }

  #remedyFor(kind: Violation['kind']): string {
    if (this.#dialect === 'own') return '';
    if (this.#entryFields.areProcessless) return '; if there are several clients, add --field process=<name>';
    if (!this.#isIndexed && this.#entryFields.areTimed && this.#order === undefined) {
      return '; if the file is not in order, --order time sorts it';
    }
    const mayBeExcerpt = kind === 'orphaned' && this.#firstIndex !== 0;
    if (!mayBeExcerpt) return '';
    return '; if the file is an excerpt, remove the completions whose invocations are missing';
  }

  #checkIndex({ index: given, type }: Entry, line: number): void {
    const position = this.#count;
    if (this.#dialect === 'own') {
      if (given === position) return;
      throw this.source.malformedField(line, 'index', `${position}, the next in order`, given);
    }
    const index = indexIn(given);
    if (index === undefined || this.#order === 'time') return;
    this.#isIndexed = true;
    if (position === 0) this.#firstIndex = index;
    // `addChecked` bypasses this method, so the latest of regular indices is computed and not stored.
    const latest = this.#irregularIndex ?? this.#firstIndex + position - 1;
    if (index !== latest + 1 || this.#irregularIndex !== undefined)
      this.#handleIrregularIndex(index, latest, line);
    if (index === this.#firstIndex && position > 0 && type === 'invoke') {
      this.noteSeveralHistories(`index ${index} is repeated on line ${line}`, ', or else add --field index=');
    } else if (index !== position)
      this.hint('indices do not count from 0: entries were numbered by position');
  }

  /** A gap is allowed in a foreign file, whose indices may count something else. A step back needs sorting. */
  #handleIrregularIndex(index: number, latest: number, line: number): void {
    const isDamaged = this.#dialect === 'alike' && this.#firstIndex === 0;
    const isSorted = this.#order !== undefined;
    // A return to the first index is the start of another history, which the caller notes.
    const goesBackwards = index < latest && index !== this.#firstIndex;
    if (isDamaged || (goesBackwards && !isSorted)) {
      const remedy = 'if entries were omitted on purpose, add --format jepsen-json';
      const expected = `${this.#count}, the next in order (${remedy})`;
      const error = this.source.malformedField(line, 'index', expected, index);
      throw isSorted ? error : new OutOfOrder(error);
    }
    this.#irregularIndex = index;
  }

  /** @param areTuples undefined while the entries so far leave that open */
  #applyTupleDecision(areTuples: boolean | undefined): void {
    if (areTuples === undefined) return;
    this.#values = areTuples ? 'tuples' : 'plain';
    if (!areTuples) return;
    const unsplittable = splitTuples(this.#ready);
    if (unsplittable !== undefined) {
      const remedy = 'if values are not [key, value], add --key field';
      throw new UsageError(
        `${this.source.name}: operation ${unsplittable.index} has a different key than its invocation; ${remedy}`,
      );
    }
    this.note(
      'values were read as [key, value] pairs, because reads include a key; use --key field to read values unchanged',
    );
  }
}
