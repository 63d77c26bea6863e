/**
 * Finds mistakes in recording or reading a history that make a correct system look wrong. The search runs only after a
 * violation, and only on the first entries, which are enough to show each mistake.
 *
 * Also finds the mistakes that make a broken system look right: no write succeeded, or no value was recorded.
 */
import { itemsIn } from '../../../checkers/common/elements.ts';
import { show } from '../../history/words.ts';
import { isTransaction } from '../../history/formats/fields/entry-fields.ts';
import { UPDATING } from '../../history/formats/fields/vocabulary.ts';
import { ASKING, hasSteps } from '../../history/formats/independent.ts';
import { pairCalls, type Call, type Operation } from '../../history/operation.ts';
import { canonical, equal, type Json } from '../../base/json.ts';
import { suspectBatches, suspectSets } from './reading/collections.ts';
import { TRANSACTIONAL, type Batches, type Transform, type Subject } from './reading/transforms.ts';
import { findWrapping, type Access, type Wrapping } from './reading/wrapped-reads.ts';

interface ReadAs extends Subject {
  readonly isInitGiven: boolean;
  readonly isKeyGiven: boolean;
  /** Whether the user said, with `--key field`, that values are to be read unchanged. */
  readonly areValuesWhole: boolean;
  readonly isNilSettled: boolean;
}

type Hint = (calls: readonly Call[], read: ReadAs) => string | undefined;

const REGISTERS: readonly (string | undefined)[] = ['register', 'cas-register', 'kv', undefined];

const HEAD_LENGTH = 10_000;

/** Keeps the first entries of a history, and finds mistakes in them that may explain a violation. */
export class HistoryHead implements Transform {
  readonly #read: ReadAs;
  #entries: readonly Operation[] = [];

  constructor(read: ReadAs) {
    this.#read = read;
  }

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) {
      if (this.#entries.length === 0) this.#entries = batch.slice(0, HEAD_LENGTH);
      yield batch;
    }
  }

  /** The mistakes found, one sentence each. */
  findHints(): readonly string[] {
    const calls = pairCalls(this.#entries);
    const all =
      this.#read.checker === undefined
        ? [
            otherInitialState,
            unsplitTuples,
            transactions,
            numbersAsTexts,
            wrappedReads,
            silentReads,
            emptyReads,
          ]
        : [unsplitTuples, numbersAsTexts];
    return all.flatMap((hint) => hint(calls, this.#read) ?? []);
  }

  get excuse(): string | undefined {
    if (this.#read.areValuesWhole) return undefined;
    const calls = pairCalls(this.#entries);
    return suspectBatches(calls, this.#read) ?? suspectSets(calls);
  }

  findWrapping(): Wrapping | undefined {
    return findWrappedValues(pairCalls(this.#entries), this.#read);
  }
}

/** Functions that change nothing. Any other function may be a write. */
const READING: ReadonlySet<string> = new Set([...ASKING, 'contains', 'children', 'final-read', 'final-poll']);

/** Notices that no write succeeded. It looks at entries only up to the first one that may have changed something. */
export class FailedWrites implements Transform {
  #invoked = 0;
  #failed = 0;
  #hasSucceeded = false;

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) {
      for (let at = 0; at < batch.length && !this.#hasSucceeded; at++) this.#take(batch[at]);
      yield batch;
    }
  }

  get doubt(): string | undefined {
    if (this.#hasSucceeded || this.#invoked === 0) return undefined;
    const what =
      this.#failed === this.#invoked
        ? `Every write failed (${this.#invoked})`
        : `No write is known to have succeeded (${this.#failed} of ${this.#invoked} failed)`;
    return (
      `${what}, so this history cannot show whether the system keeps what it acknowledges. ` +
      'Look at the errors of the writes.'
    );
  }

  #take({ process, type, f, value }: Operation): void {
    if (process === 'nemesis' || READING.has(f)) return;
    const steps = hasSteps(value) ? (value as readonly (readonly Json[])[]) : undefined;
    if (steps?.every(([step]) => step === 'r') === true) return;
    const isRefused = type === 'fail' || (type === 'ok' && f === 'cas' && value === false);
    if (type === 'ok' && !isRefused) this.#hasSucceeded = true;
    if (steps === undefined && !UPDATING.has(f) && f !== 'txn') return;
    if (type === 'invoke') this.#invoked += 1;
    else if (isRefused) this.#failed += 1;
  }
}

/** Notices that no entry has a value. Every read then fits every write, whatever the system did. */
export class MissingValues implements Transform {
  #hasValue = false;
  #hasRead = false;

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) {
      for (let at = 0; at < batch.length && !this.#hasValue; at++) {
        const { process, f, value } = batch[at];
        if (process === 'nemesis') continue;
        this.#hasRead ||= ASKING.has(f);
        // Go writes {} for a struct whose fields are not exported.
        this.#hasValue = typeof value === 'object' ? Object.keys(value ?? {}).length > 0 : value !== '';
      }
      yield batch;
    }
  }

  get doubt(): string | undefined {
    if (this.#hasValue || !this.#hasRead) return undefined;
    return (
      'No operation has an argument or a result: all are missing or empty. So the reads cannot show a violation. If ' +
      'the file has values, name their fields, as in --field input=<name>,output=<name>. Go writes only the fields ' +
      'whose names are capitalised.'
    );
  }
}

/** The value that the operation found, if its result shows one. */
function getReadValue({ invoke, completion }: Call): Json | undefined {
  if (completion?.type !== 'ok') return undefined;
  if (invoke.f === 'read' || invoke.f === 'get') return completion.value;
  const isMatch = invoke.f === 'cas' && completion.value !== false && Array.isArray(invoke.value);
  return isMatch ? (invoke.value as readonly Json[])[0] : undefined;
}

/** The value that a write, put or compare-and-set stores. */
function getWrittenValue({ invoke: { f, value } }: Call): Json | undefined {
  if (f === 'write' || f === 'put') return value;
  return f === 'cas' && Array.isArray(value) ? (value as readonly Json[])[1] : undefined;
}

function getAddedElement({ invoke: { f, value } }: Call): Json | undefined {
  return f === 'add' || f === 'enqueue' ? value : undefined;
}

/** The values that the operation found, also as elements of a list or a set. */
function getReadElements(call: Call): readonly (Json | undefined)[] {
  const { invoke, completion } = call;
  const isTake = invoke.f === 'dequeue' || invoke.f === 'drain';
  const found = isTake && completion?.type === 'ok' ? completion.value : (getReadValue(call) ?? null);
  return itemsIn(found) ?? [found];
}

const getKey = ({ invoke, completion }: Call): string => canonical(invoke.key ?? completion?.key ?? null);

/** Suspects another initial state: before the first write ended, all operations saw one value that none had written. */
const otherInitialState: Hint = (calls, { model, init = null, isInitGiven }) => {
  if (isInitGiven || !REGISTERS.includes(model)) return undefined;
  const overwritten = new Map<string, number>();
  const written = new Map<string, number>();
  const appended = new Map<string, number>();
  for (const call of calls) {
    const { invoke, completion } = call;
    const left = getWrittenValue(call);
    if (completion?.type === 'fail') continue;
    const key = getKey(call);
    if (invoke.f === 'append' && !appended.has(key)) appended.set(key, invoke.index);
    if (left === undefined) continue;
    const done = completion?.type === 'ok' ? completion.index : Infinity;
    overwritten.set(key, Math.min(overwritten.get(key) ?? Infinity, done));
    const name = `${key} ${canonical(left)}`;
    if (!written.has(name)) written.set(name, call.invoke.index);
  }
  const beginnings = new Map<string, { value: Json; index: number }>();
  for (const call of calls) {
    const value = getReadValue(call);
    if (value === undefined || (overwritten.get(getKey(call)) ?? Infinity) < call.invoke.index) continue;
    // Appends build values that no single operation wrote.
    if ((appended.get(getKey(call)) ?? Infinity) < (call.completion?.index ?? 0)) continue;
    const wroteAt = written.get(`${getKey(call)} ${canonical(value)}`) ?? Infinity;
    if (wroteAt < (call.completion?.index ?? 0) || beginnings.has(canonical(value))) continue;
    beginnings.set(canonical(value), { value, index: call.invoke.index });
  }
  if (beginnings.size !== 1) return undefined;
  const [{ value, index }] = beginnings.values();
  if (equal(value, init)) return undefined;
  const remedy = `if that is the initial value, add --init ${formatForShell(value)}`;
  return `operation ${index} found ${show(value)} before any operation had written it; ${remedy}`;
};

/** Suspects that values are pairs of key and value, though no read names a key. */
const unsplitTuples: Hint = (calls, { model, isKeyGiven }) => {
  if (isKeyGiven || TRANSACTIONAL.includes(model) || calls.some(({ invoke }) => invoke.key !== undefined)) {
    return undefined;
  }
  const values = calls.flatMap((call) => [call.invoke.value, getReadValue(call) ?? null]);
  const given = values.filter((value) => value !== null);
  const isPair = (value: Json): boolean => Array.isArray(value) && value.length === 2 && !hasSteps(value);
  if (given.length > 0 && given.every(isPair)) {
    return 'every value is a pair; if they are [key, value], add --key tuple';
  }
  if (model !== 'kv') return undefined;
  return (
    'no operation has a key, so all were checked as operations on one key; ' +
    'name their field with --field key=<name>, or write values as [key, value] and add --key tuple'
  );
};

const transactions: Hint = (calls, { model }) => {
  const areTransactions = calls.every(({ invoke: { value } }) => value !== null && isTransaction(value));
  if (calls.length === 0 || !areTransactions || TRANSACTIONAL.includes(model)) return undefined;
  return (
    'values are transactions; use --model multi-register if they read and write, ' +
    'or --model multi-list if they read and append'
  );
};

/** Suspects that numbers were written and read back as text. Many stores return text for every value. */
const numbersAsTexts: Hint = (calls) => {
  const written = new Set(calls.map((call) => getWrittenValue(call) ?? getAddedElement(call)));
  for (const text of calls.flatMap((call) => getReadElements(call))) {
    if (typeof text !== 'string' || written.has(text) || !written.has(Number(text))) continue;
    return (
      `the number ${text} was written, and the string ${show(text)} was read; ` +
      'these are different values, so record both as numbers or both as strings'
    );
  }
  return undefined;
};

function findWrappedValues(calls: readonly Call[], { model, checker }: Subject): Wrapping | undefined {
  if (checker !== undefined || !REGISTERS.includes(model)) return undefined;
  const listAccesses = (getValue: (call: Call) => Json | undefined, among: readonly Call[]): Access[] =>
    among.map((call) => ({ call, value: getValue(call) ?? null })).filter(({ value }) => value !== null);
  const happened = calls.filter(({ completion }) => completion?.type !== 'fail');
  const reads = calls.filter(({ invoke }) => ASKING.has(invoke.f));
  return findWrapping(listAccesses(getWrittenValue, happened), listAccesses(getReadValue, reads));
}

const wrappedReads: Hint = (calls, read) => {
  const wrapping = findWrappedValues(calls, read);
  return wrapping && `${wrapping.mismatch}; record only the value as the result of a read`;
};

/** Suspects that a read of nil means "unknown", as in Jepsen, because the object did not begin as nil. */
const silentReads: Hint = (calls, { init = null, model, isNilSettled }) => {
  const applies = model === 'counter' || (init !== null && REGISTERS.includes(model));
  if (isNilSettled || !applies || !calls.some((call) => getReadValue(call) === null)) return undefined;
  return (
    'reads of nil were checked as if they had found no value; ' +
    "if nil means that the client learned nothing, as in Jepsen's histories, add --nil-reads unknown"
  );
};

/** Suspects that the results of reads are in another field, because every read found nil. */
const emptyReads: Hint = (calls) => {
  const found = calls.map(getReadValue).filter((value) => value !== undefined);
  const isWritten = calls.some((call) => (getWrittenValue(call) ?? null) !== null);
  if (!isWritten || found.length === 0 || found.some((value) => value !== null)) return undefined;
  return 'every read found nil; if the reads had results, name their field with --field output=<name>';
};

/** The value in the form that a user types in a shell. */
function formatForShell(value: Json): string {
  if (value === null) return 'nil';
  const text = JSON.stringify(value);
  return /^[\w.-]+$/.test(text) ? text : `'${text}'`;
}
