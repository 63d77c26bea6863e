/**
 * Turns records of whole calls, each with a start and an end, into invocations and completions. Records come in any
 * order, so they wait in columns until the file ends. ties.ts then orders the entries that have the same time.
 */
import { getOrInsert } from '../../../base/collections.ts';
import type { Json } from '../../../base/json.ts';
import { plural } from '../../../base/words.ts';
import type { Draft, OperationType } from '../../operation.ts';
import type { SourceName } from '../source.ts';
import type { Layout } from './layout.ts';
import { ProcessNumbers } from '../process-numbers.ts';
import { sortedPlaces, Times, unitNamed } from './times.ts';

export interface CallRecord extends Readonly<
  Record<'process' | 'start' | 'end' | 'key' | 'error' | 'node', Json | undefined>
> {
  readonly type: OperationType;
  readonly f: string;
  readonly argument: Json;
  readonly result: Json;
}

interface Context {
  readonly source: SourceName;
  readonly layout: Layout;
  readonly needsClients: boolean;
  readonly note: (sentence: string) => void;
}

interface Client {
  readonly process: number;
  /** Its processes that have no open call. */
  readonly idle: number[];
  /** Its latest call in each of the two passes over the calls, or NONE. */
  lastChecked: number;
  lastInvoked: number;
}

const NONE = -1;
const BATCH_LENGTH = 2048;
/** Ends of calls that never returned: the largest integers of 64 bits, infinity, and Go's unset date. */
const NEVER = /^(?:922337203685477\d{4}$|1844674407370955\d{4}$|\+?inf|nan$|0001-01-01|-?$)/i;

const PIECE_BITS = 12;

/** A long list in pieces. A single array is copied whenever it grows, which takes several times its memory. */
class Column<Item> {
  readonly #pieces: Item[][] = [];
  #length = 0;

  push(item: Item): void {
    const place = this.#length++ % (1 << PIECE_BITS);
    if (place === 0) this.#pieces.push(new Array<Item>(1 << PIECE_BITS));
    this.#pieces[this.#pieces.length - 1][place] = item;
  }

  at(call: number): Item {
    return this.#pieces[call >> PIECE_BITS][call % (1 << PIECE_BITS)];
  }
}

export class CallRecords {
  readonly #clients = new Map<number, Client>();
  readonly numbers = new ProcessNumbers((process) => this.#clients.has(process));
  readonly #context: Context;
  readonly #times = new Times();
  readonly #client = new Column<Client>();
  readonly #line = new Column<number>();
  readonly #start: number[] = [];
  /** Infinity if the call never returned. */
  readonly #end: number[] = [];
  readonly #type = new Column<OperationType>();
  readonly #f = new Column<string>();
  readonly #key = new Column<Json | undefined>();
  readonly #argument = new Column<Json>();
  /** The result of a call that succeeded, and the error of any other. */
  readonly #resultOrError = new Column<Json | undefined>();
  readonly #node: (string | undefined)[] = [];
  /** The process of each open call; NONE for all other calls. */
  #openProcess = new Int32Array(0);
  /** Whether each client makes one call at a time. Porcupine ignores clients, so its users may give all the same id. */
  #areSerial = true;
  #batch: Draft[] = [];
  #unknownCount = 0;
  #index = 0;
  #now = 0;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Throws a UsageError if the record has no valid client or times. */
  add(call: CallRecord, line: number): void {
    if (call.process === 'nemesis') {
      this.#context.note('calls of the nemesis (the fault injector) were skipped');
      return;
    }
    const start = this.#times.read(call.start ?? null);
    if (start === undefined)
      throw this.#malformed(line, 'start', this.#times.describeExpected(call.start), call.start);
    const end = neverReturned(call) ? Infinity : this.#times.read(call.end ?? null);
    if (end === undefined)
      throw this.#malformed(line, 'end', this.#times.describeExpected(call.end), call.end);
    if (end < start) throw this.#malformed(line, 'end', 'a time that is not before the start', call.end);
    const type = end === Infinity && call.type === 'ok' ? 'info' : call.type;
    const { node } = call;
    if (typeof node === 'string' || typeof node === 'number') this.#node[this.length] = String(node);
    if (type === 'info') this.#unknownCount += 1;
    this.#client.push(this.#getOrAddClient(call.process, line));
    this.#line.push(line);
    this.#start.push(start);
    this.#end.push(end);
    this.#type.push(type);
    this.#f.push(call.f);
    this.#key.push(call.key);
    this.#argument.push(call.argument);
    this.#resultOrError.push(type === 'ok' ? call.result : call.error);
  }

  get isUnitKnown(): boolean {
    return this.#times.isUnitKnown;
  }

  get length(): number {
    return this.#start.length;
  }

  /** The entries in order of time, after the last `add`. Throws a UsageError if the calls cannot be ordered. */
  *batches(): Generator<Draft[], undefined> {
    const start = this.#start;
    const end = this.#end;
    const count = this.length;
    const byEnd = sortedPlaces(end);
    const byStart = sortedPlaces(start, byEnd);
    this.#settleTimes(start[byStart[0]], start[byStart[count - 1]]);
    this.#checkClientsAreSerial(byStart);
    const unknown = plural(this.#unknownCount, 'call');
    if (this.#unknownCount > 0)
      this.#context.note(`${unknown} without a known outcome may or may not have taken effect`);
    this.#openProcess = new Int32Array(count).fill(NONE);
    for (let started = 0, ended = 0; ended < count;) {
      const time = Math.min(started < count ? start[byStart[started]] : Infinity, end[byEnd[ended]]);
      // Calls that never returned are completed last, at the latest finite time.
      if (time !== Infinity) this.#now = this.#times.convert(time) ?? this.#now;
      for (; started < count && start[byStart[started]] === time; started++) this.#invoke(byStart[started]);
      for (; ended < count && end[byEnd[ended]] === time; ended++) this.#complete(byEnd[ended]);
      if (this.#batch.length < BATCH_LENGTH && ended < count) continue;
      yield this.#batch;
      this.#batch = [];
    }
  }

  #getOrAddClient(name: Json | undefined, line: number): Client {
    const { layout, needsClients } = this.#context;
    const isNamed = typeof name === 'string' ? name !== '' : Number.isInteger(name);
    const mustBeNamed = name !== undefined || (needsClients && layout.paths.process !== undefined);
    if (mustBeNamed && !isNamed) {
      throw this.#malformed(line, 'process', "a client's number or name", name);
    }
    if (!isNamed && !needsClients) this.#areSerial = false;
    const process = this.numbers.of(isNamed ? (name as number | string) : 0);
    const create = (): Client => ({ process, idle: [process], lastChecked: NONE, lastInvoked: NONE });
    return getOrInsert(this.#clients, process, create);
  }

  #settleTimes(first: number, last: number): void {
    const { layout, source, note } = this.#context;
    if (layout.paths.end === undefined) {
      throw source.malformed(
        this.#line.at(0),
        'no call has an end time; use --field end=<name> to select the field that contains it',
      );
    }
    const start = layout.nameOf('start');
    const end = layout.nameOf('end');
    const unit = unitNamed(start) ?? unitNamed(end);
    if (unit !== (unitNamed(end) ?? unit)) {
      throw source.malformed(this.#line.at(0), `expected "${start}" and "${end}" in the same unit`);
    }
    const sentence = this.#times.settle({ first, last, count: this.length, unit });
    if (sentence !== undefined) note(sentence);
  }

  /** Clears `#areSerial`, or throws if order matters, when a client starts a call during its own successful one. */
  #checkClientsAreSerial(byStart: readonly number[]): void {
    const { source, needsClients, note } = this.#context;
    if (!this.#areSerial) return;
    for (const call of byStart) {
      const client = this.#client.at(call);
      const previous = client.lastChecked;
      client.lastChecked = call;
      if (previous === NONE || this.#type.at(previous) !== 'ok') continue;
      if (this.#end[previous] <= this.#start[call]) continue;
      const name = this.numbers.nameOf(client.process);
      const overlap = `client ${name} starts a call before its call on line ${this.#line.at(previous)} has returned`;
      if (needsClients) {
        const remedy = 'use --field process=<name> to select the field that identifies the client';
        throw source.malformed(this.#line.at(call), `${overlap}, so its calls have no order; ${remedy}`);
      }
      note(`${overlap}: only the times were used to order calls`);
      this.#areSerial = false;
      return;
    }
  }

  /** Invokes a call. A serial client's previous call is completed first, even if it has no end time. */
  #invoke(call: number): void {
    const client = this.#client.at(call);
    if (this.#areSerial && client.lastInvoked !== NONE) this.#complete(client.lastInvoked);
    client.lastInvoked = call;
    this.#openProcess[call] = client.idle.pop() ?? this.numbers.another(client.process);
    this.#emit(call, 'invoke', this.#argument.at(call));
  }

  #complete(call: number): void {
    if (this.#openProcess[call] === NONE) return;
    const type = this.#type.at(call);
    const resultOrError = this.#resultOrError.at(call);
    const entry = this.#emit(call, type, type === 'ok' ? (resultOrError ?? null) : this.#argument.at(call));
    if (type !== 'ok' && resultOrError !== undefined) entry.error = resultOrError;
    this.#client.at(call).idle.push(this.#openProcess[call]);
    this.#openProcess[call] = NONE;
  }

  #emit(call: number, type: OperationType, value: Json): Draft {
    const process = this.#openProcess[call];
    const entry: Draft = { index: this.#index++, time: this.#now, process, type, f: this.#f.at(call), value };
    const key = this.#key.at(call);
    const node = this.#node.at(call);
    if (key !== undefined) entry.key = key;
    if (node !== undefined) entry.node = node;
    this.#batch.push(entry);
    return entry;
  }

  #malformed(line: number, field: 'process' | 'start' | 'end', expected: string, got: unknown): Error {
    const { source, layout } = this.#context;
    return source.malformedField(line, layout.nameOf(field), expected, got);
  }
}

function neverReturned({ start, end = null }: CallRecord): boolean {
  if (typeof end !== 'number') return end === null || (typeof end === 'string' && NEVER.test(end));
  // 0 and -1 mean "unset" only if they lie before the start.
  if (end === 0 || end === -1) return typeof start !== 'number' || start > end;
  return end === Number.MAX_SAFE_INTEGER || end >= 2 ** 63;
}
