/**
 * Finds common mistakes in how a history was recorded or read. `HistoryHead` finds those that make a correct system
 * fail, and looks only at the first entries. The other two classes find those that let a broken system pass.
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

interface ReadingChoices extends Subject {
  readonly isInitGiven: boolean;
  readonly isKeyGiven: boolean;
  /** Whether the user said, with `--key field`, that values are to be read unchanged. */
  readonly areValuesWhole: boolean;
  readonly isNilMeaningGiven: boolean;
}

type HintRule = (calls: readonly Call[], choices: ReadingChoices) => string | undefined;

/** `undefined` is a check without a model, which assumes registers. */
const REGISTERS: readonly (string | undefined)[] = ['register', 'cas-register', 'kv', undefined];

const HEAD_LENGTH = 10_000;

export class HistoryHead implements Transform {
  readonly #choices: ReadingChoices;
  #entries: readonly Operation[] = [];

  constructor(choices: ReadingChoices) {
    this.#choices = choices;
  }

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) {
      if (this.#entries.length === 0) this.#entries = batch.slice(0, HEAD_LENGTH);
      yield batch;
    }
  }

  findHints(): readonly string[] {
    const calls = pairCalls(this.#entries);
    const rules = this.#choices.checker === undefined ? MODEL_RULES : CHECKER_RULES;
    return rules.flatMap((rule) => rule(calls, this.#choices) ?? []);
  }

  get whyUnsureOfViolation(): string | undefined {
    if (this.#choices.areValuesWhole) return undefined;
    const calls = pairCalls(this.#entries);
    return suspectBatches(calls, this.#choices) ?? suspectSets(calls);
  }

  findWrapping(): Wrapping | undefined {
    return findWrappedValues(pairCalls(this.#entries), this.#choices);
  }
}

/** Functions that change nothing. Any other function may be a write. */
const READ_ONLY_FUNCTIONS: ReadonlySet<string> = new Set([
  ...ASKING,
  'contains',
  'children',
  'final-read',
  'final-poll',
]);

/** Notices that no write succeeded. It looks at entries only up to the first one that may have changed something. */
export class FailedWrites implements Transform {
  #invoked = 0;
  #failed = 0;
  #hasSucceeded = false;

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) {
      for (let at = 0; at < batch.length && !this.#hasSucceeded; at++) this.#count(batch[at]);
      yield batch;
    }
  }

  get whyUnsureOfPass(): string | undefined {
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

  #count({ process, type, f, value }: Operation): void {
    if (process === 'nemesis' || READ_ONLY_FUNCTIONS.has(f)) return;
    const steps = hasSteps(value) ? (value as readonly (readonly Json[])[]) : undefined;
    const isReadOnlyTransaction = steps?.every(([step]) => step === 'r') === true;
    if (isReadOnlyTransaction) return;
    const isRefused = type === 'fail' || (type === 'ok' && f === 'cas' && value === false);
    if (type === 'ok' && !isRefused) this.#hasSucceeded = true;
    // The success of any function counts above, but the message counts only those that are known to be writes.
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

  get whyUnsureOfPass(): string | undefined {
    if (this.#hasValue || !this.#hasRead) return undefined;
    return (
      'No operation has an argument or a result: all are missing or empty. So the reads cannot show a violation. If ' +
      'the file has values, name their fields, as in --field input=<name>,output=<name>. Go writes only the fields ' +
      'whose names are capitalised.'
    );
  }
}

function getReadValue({ invoke, completion }: Call): Json | undefined {
  if (completion?.type !== 'ok') return undefined;
  if (invoke.f === 'read' || invoke.f === 'get') return completion.value;
  // A successful compare-and-set of [expected, new] has found the expected value.
  const isMatch = invoke.f === 'cas' && completion.value !== false && Array.isArray(invoke.value);
  return isMatch ? (invoke.value as readonly Json[])[0] : undefined;
}

function getWrittenValue({ invoke: { f, value } }: Call): Json | undefined {
  if (f === 'write' || f === 'put') return value;
  return f === 'cas' && Array.isArray(value) ? (value as readonly Json[])[1] : undefined;
}

function getAddedElement({ invoke: { f, value } }: Call): Json | undefined {
  return f === 'add' || f === 'enqueue' ? value : undefined;
}

function getReadElements(call: Call): readonly (Json | undefined)[] {
  const { invoke, completion } = call;
  const isTake = invoke.f === 'dequeue' || invoke.f === 'drain';
  const found = isTake && completion?.type === 'ok' ? completion.value : (getReadValue(call) ?? null);
  return itemsIn(found) ?? [found];
}

const getKey = ({ invoke, completion }: Call): string => canonical(invoke.key ?? completion?.key ?? null);

/** The values that operations read before anything can have written them, each with the index of its first read. */
function findInitialValues(calls: readonly Call[]): Map<string, { value: Json; index: number }> {
  const firstWriteEndByKey = new Map<string, number>();
  const firstAppendStartByKey = new Map<string, number>();
  const firstWriteStartByValue = new Map<string, number>();
  for (const call of calls) {
    const { invoke, completion } = call;
    if (completion?.type === 'fail') continue;
    const key = getKey(call);
    if (invoke.f === 'append') firstAppendStartByKey.getOrInsert(key, invoke.index);
    const written = getWrittenValue(call);
    if (written === undefined) continue;
    firstWriteStartByValue.getOrInsert(`${key} ${canonical(written)}`, invoke.index);
    if (completion?.type === 'ok')
      firstWriteEndByKey.set(key, Math.min(firstWriteEndByKey.get(key) ?? Infinity, completion.index));
  }
  const isBefore = (index: number | undefined, limit: number): boolean =>
    index !== undefined && index < limit;
  const values = new Map<string, { value: Json; index: number }>();
  for (const call of calls) {
    const { invoke, completion } = call;
    const value = getReadValue(call);
    if (value === undefined || completion === undefined) continue;
    const key = getKey(call);
    const wasOverwritten = isBefore(firstWriteEndByKey.get(key), invoke.index);
    // Appends build values that no single operation wrote.
    const mayBeAppended = isBefore(firstAppendStartByKey.get(key), completion.index);
    const mayBeWritten = isBefore(firstWriteStartByValue.get(`${key} ${canonical(value)}`), completion.index);
    if (!wasOverwritten && !mayBeAppended && !mayBeWritten)
      values.getOrInsert(canonical(value), { value, index: invoke.index });
  }
  return values;
}

const suspectOtherInitialState: HintRule = (calls, { model, init = null, isInitGiven }) => {
  if (isInitGiven || !REGISTERS.includes(model)) return undefined;
  const candidates = findInitialValues(calls);
  if (candidates.size !== 1) return undefined;
  const [{ value, index }] = candidates.values();
  if (equal(value, init)) return undefined;
  const remedy = `if that is the initial value, add --init ${formatForShell(value)}`;
  return `operation ${index} found ${show(value)} before any operation had written it; ${remedy}`;
};

const suspectKeyValuePairs: HintRule = (calls, { model, isKeyGiven }) => {
  const hasKeys = isKeyGiven || calls.some(({ invoke }) => invoke.key !== undefined);
  if (hasKeys || TRANSACTIONAL.includes(model)) return undefined;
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

const suspectTransactions: HintRule = (calls, { model }) => {
  const areTransactions = calls.every(({ invoke: { value } }) => value !== null && isTransaction(value));
  if (calls.length === 0 || !areTransactions || TRANSACTIONAL.includes(model)) return undefined;
  return (
    'values are transactions; use --model multi-register if they read and write, ' +
    'or --model multi-list if they read and append'
  );
};

/** Many stores return a string for every value. */
const suspectNumbersAsStrings: HintRule = (calls) => {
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
  const unfailedCalls = calls.filter(({ completion }) => completion?.type !== 'fail');
  const reads = calls.filter(({ invoke }) => ASKING.has(invoke.f));
  return findWrapping(listAccesses(getWrittenValue, unfailedCalls), listAccesses(getReadValue, reads));
}

const suspectWrappedReads: HintRule = (calls, choices) => {
  const wrapping = findWrappedValues(calls, choices);
  return wrapping && `${wrapping.mismatch}; record only the value as the result of a read`;
};

/** Suspects that a read of nil means "unknown", as in Jepsen, because the object did not begin as nil. */
const suspectNilMeansUnknown: HintRule = (calls, { init = null, model, isNilMeaningGiven }) => {
  const applies = model === 'counter' || (init !== null && REGISTERS.includes(model));
  if (isNilMeaningGiven || !applies || !calls.some((call) => getReadValue(call) === null)) return undefined;
  return (
    'reads of nil were checked as if they had found no value; ' +
    "if nil means that the client learned nothing, as in Jepsen's histories, add --nil-reads unknown"
  );
};

const suspectMissingResults: HintRule = (calls) => {
  const found = calls.map(getReadValue).filter((value) => value !== undefined);
  const isWritten = calls.some((call) => (getWrittenValue(call) ?? null) !== null);
  if (!isWritten || found.length === 0 || found.some((value) => value !== null)) return undefined;
  return 'every read found nil; if the reads had results, name their field with --field output=<name>';
};

const MODEL_RULES = [
  suspectOtherInitialState,
  suspectKeyValuePairs,
  suspectTransactions,
  suspectNumbersAsStrings,
  suspectWrappedReads,
  suspectNilMeansUnknown,
  suspectMissingResults,
];
const CHECKER_RULES = [suspectKeyValuePairs, suspectNumbersAsStrings];

function formatForShell(value: Json): string {
  if (value === null) return 'nil';
  const text = JSON.stringify(value);
  return /^[\w.-]+$/.test(text) ? text : `'${text}'`;
}
