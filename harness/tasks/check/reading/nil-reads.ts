/**
 * A successful read of nil means either that the object was absent, which may show lost data, or that the client
 * learned nothing. `--nil-reads` says which. Without that option, nil is a value, except in Jepsen's formats:
 *
 * - Jepsen's workload checkers skip reads of nil.
 * - By Knossos's rule, nil matches anything in a register that starts with another value.
 *
 * JSON with Jepsen's field names may come from any program. So it passes by Knossos's rule only if no skipped read can
 * show lost data.
 */
import { byKey } from '../../../../checkers/common/calls.ts';
import { callsOf, hasAnswer, isBlank } from '../../../../checkers/common/elements.ts';
import { canonical, type Json } from '../../../base/json.ts';
import type { LeftOut } from '../../../history/checker.ts';
import type { HistoryStream } from '../../../history/formats/read.ts';
import { isClient, pairCalls, type Operation } from '../../../history/operation.ts';
import { JEPSEN_FORMATS, type Batches, type Subject, type Transform } from './transforms.ts';

export const NIL_MEANINGS = ['absent', 'unknown'] as const;
export type NilMeaning = (typeof NIL_MEANINGS)[number];

/** Functions that change nothing that a check knows of, and whose result is all that they show. */
const READS = new Set(['read', 'get', 'final-read', 'final-poll', 'generate']);

/** The models that Knossos's rule applies to. Checks without a model (undefined) are about registers too. */
const REGISTERS: readonly (string | undefined)[] = ['register', 'cas-register', undefined];

/** What a read of an absent object returns, for each checker that takes no nil. */
const EMPTY_VALUE_BY_CHECKER: Readonly<Record<string, Json | undefined>> = {
  set: [],
  'set-full': [],
  'causal-reverse': [],
  broadcast: [],
  'g-set': [],
  counter: 0,
  'g-counter': 0,
  'pn-counter': 0,
  bank: {},
  kafka: {},
};

/** The checkers that skip a read of nil in Jepsen's files. To Maelstrom's checkers, nil is an empty object. */
const CHECKERS_THAT_SKIP_NIL: ReadonlySet<string> = new Set([
  'set',
  'set-full',
  'causal-reverse',
  'counter',
  'bank',
]);

const isNilRead = (entry: Operation): boolean =>
  entry.value === null && entry.type === 'ok' && READS.has(entry.f) && isClient(entry);

/** A read without a result counts as failed. If it counted as crashed, it would end its client's session. */
const asFailed = (entry: Operation): Operation => ({ ...entry, type: 'fail' });

interface NilOptions {
  readonly meaning: NilMeaning | undefined;
  /** Whether the file's directory or the user says that Jepsen wrote it. */
  readonly isFromJepsen: boolean;
}

export function chooseNilTransforms(
  { format, info }: HistoryStream,
  { model, checker, init = null }: Subject,
  { meaning, isFromJepsen }: NilOptions,
): Transform[] {
  if (meaning === 'unknown') return [new SkippedReads()];
  const empty = EMPTY_VALUE_BY_CHECKER[checker ?? ''];
  if (meaning === 'absent') return empty === undefined ? [] : [replaceNil(empty)];
  if (!JEPSEN_FORMATS.includes(format)) return [];
  const isSurelyJepsen = format !== 'jepsen-json' || isFromJepsen;
  if (checker !== undefined)
    return isSurelyJepsen && CHECKERS_THAT_SKIP_NIL.has(checker) ? [new SkippedEarlyReads()] : [];
  if (!REGISTERS.includes(model) || init === null) return [];
  const knossos = new SkippedReads({ info, init });
  return isSurelyJepsen ? [knossos] : [new VanishedValues(info), knossos];
}

function replaceNil(empty: Json): Transform {
  return {
    async *apply(batches) {
      for await (const batch of batches)
        yield batch.map((entry) => (isNilRead(entry) ? { ...entry, value: empty } : entry));
    },
  };
}

interface KnossosRule {
  readonly info: HistoryStream['info'];
  readonly init: Json;
}

/** Skips reads of nil: because the user says so, or by Knossos's rule, which needs entries with Jepsen's names. */
class SkippedReads implements Transform {
  readonly #rule: KnossosRule | undefined;
  readonly #counts = new Map<string, number>();

  constructor(rule?: KnossosRule) {
    this.#rule = rule;
  }

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) {
      // Whether the entries have Jepsen's field names is known only once they are being read.
      const applies = this.#rule === undefined || this.#rule.info.areJepsens;
      yield applies ? batch.map((entry) => (isNilRead(entry) ? this.#skip(entry) : entry)) : batch;
    }
  }

  #skip(entry: Operation): Operation {
    this.#counts.set(entry.f, (this.#counts.get(entry.f) ?? 0) + 1);
    return asFailed(entry);
  }

  get leftOut(): readonly LeftOut[] {
    return [...this.#counts].map(([f, count]) => ({ f, count, matters: false }));
  }

  get notes(): readonly string[] {
    const count = this.#counts.get('read');
    if (count === undefined || this.#rule === undefined) return [];
    return [
      `Reads that returned nil (${count}) were skipped: where a register begins with ` +
        `${JSON.stringify(this.#rule.init)}, nil means that the value is unknown (Knossos's rule). ` +
        'With --nil-reads absent, nil is a value.',
    ];
  }
}

/** Skips a read of nil if a later read of its key has a result. A final read of nil stays, and makes a pass unknown. */
class SkippedEarlyReads implements Transform {
  leftOut: readonly LeftOut[] = [];

  async *apply(batches: Batches): Batches {
    // The workload checkers hold the whole history anyway.
    const entries: Operation[] = [];
    for await (const batch of batches) for (const entry of batch) entries.push(entry);
    const early = byKey(callsOf(pairCalls(entries), 'read')).flatMap((reads) => {
      const lastWithResult = reads.findLastIndex(hasAnswer);
      return reads.filter((read, position) => position < lastWithResult && isBlank(read));
    });
    const skipped = new Set(early.map(({ completion }) => completion));
    if (early.length > 0) this.leftOut = [{ f: 'read', count: early.length, matters: false }];
    yield entries.map((entry) => (skipped.has(entry) ? asFailed(entry) : entry));
  }
}

/**
 * Finds the first read of nil that began after its key was known to hold a value. Earlier reads of nil only show a
 * register that the store had not created yet.
 */
class VanishedValues implements Transform {
  readonly #info: HistoryStream['info'];
  readonly #invocations: (Operation | undefined)[] = [];
  /** For each key, the index of the first success that wrote or found a value. */
  readonly #firstValueIndexByKey = new Map<Json, number>();
  whyUnsureOfPass: string | undefined;

  constructor(info: HistoryStream['info']) {
    this.#info = info;
  }

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) {
      if (this.#info.areJepsens) for (const entry of batch) this.#observe(entry);
      yield batch;
    }
  }

  #observe(entry: Operation): void {
    if (!isClient(entry) || this.whyUnsureOfPass !== undefined) return;
    if (entry.type === 'invoke') this.#invocations[entry.process] = entry;
    const invocation = entry.type === 'ok' ? this.#invocations[entry.process] : undefined;
    if (invocation === undefined) return;
    const key = invocation.key ?? entry.key;
    const name = key === undefined ? '' : canonical(key);
    const valueIndex = this.#firstValueIndexByKey.get(name);
    if (!isNilRead(entry)) {
      const isFailedCas = entry.f === 'cas' && entry.value === false;
      if (valueIndex === undefined && !isFailedCas) this.#firstValueIndexByKey.set(name, entry.index);
    } else if (valueIndex !== undefined && valueIndex < invocation.index) {
      this.whyUnsureOfPass =
        `The read at operation ${invocation.index} returned nil, though the register held a value at operation ` +
        `${valueIndex}. Add --nil-reads absent if nil means that the read found no value, or --nil-reads unknown ` +
        'if it means that the client learned nothing, as in Knossos.';
    }
  }
}
