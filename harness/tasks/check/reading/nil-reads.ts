/**
 * A read that succeeded with nil means one of two things: the object was absent, or the client learned nothing. The
 * first may show lost data, and the second shows nothing. `--nil-reads` says which holds.
 *
 * Without that option, nil is a value to a model, and the workload checkers try both meanings. Jepsen's histories
 * keep Jepsen's meaning: its workload checkers skip nil, and by Knossos's rule nil matches anything in a register that
 * begins with another value. JSON with Jepsen's names may come from any program, so it passes by that rule only if no
 * skipped read can show lost data.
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
const EMPTY: Readonly<Record<string, Json | undefined>> = {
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
const SKIPPING: ReadonlySet<string> = new Set(['set', 'set-full', 'causal-reverse', 'counter', 'bank']);

const isNilRead = (entry: Operation): boolean =>
  entry.value === null && entry.type === 'ok' && READS.has(entry.f) && isClient(entry);

/** A read without a result counts as failed. If it counted as crashed, it would end its client's session. */
const asFailed = (entry: Operation): Operation => ({ ...entry, type: 'fail' });

interface NilOptions {
  readonly meaning: NilMeaning | undefined;
  /** Whether the file's directory or the user says that Jepsen wrote it. */
  readonly isJepsens: boolean;
}

/** The transforms that give reads of nil their meaning. */
export function chooseNilTransforms(
  { format, info }: HistoryStream,
  { model, checker, init = null }: Subject,
  { meaning, isJepsens }: NilOptions,
): Transform[] {
  if (meaning === 'unknown') return [new SkippedReads()];
  const empty = EMPTY[checker ?? ''];
  if (meaning === 'absent') return empty === undefined ? [] : [replaceNil(empty)];
  if (!JEPSEN_FORMATS.includes(format)) return [];
  const isCertain = format !== 'jepsen-json' || isJepsens;
  if (checker !== undefined) return isCertain && SKIPPING.has(checker) ? [new EarlyReads()] : [];
  if (!REGISTERS.includes(model) || init === null) return [];
  const knossos = new SkippedReads({ info, init });
  return isCertain ? [knossos] : [new VanishedValues(info), knossos];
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
      const applies = this.#rule?.info.areJepsens ?? true;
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

/** Skips each read of nil that a read with a result follows. A last read of nil stays, and makes a pass unknown. */
class EarlyReads implements Transform {
  leftOut: readonly LeftOut[] = [];

  async *apply(batches: Batches): Batches {
    // The workload checkers hold the whole history anyway.
    const entries: Operation[] = [];
    for await (const batch of batches) for (const entry of batch) entries.push(entry);
    const early = byKey(callsOf(pairCalls(entries), 'read')).flatMap((reads) =>
      reads.slice(0, Math.max(0, reads.findLastIndex(hasAnswer))).filter(isBlank),
    );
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
  readonly #heldFrom = new Map<Json, number>();
  doubt: string | undefined;

  constructor(info: HistoryStream['info']) {
    this.#info = info;
  }

  async *apply(batches: Batches): Batches {
    for await (const batch of batches) {
      if (this.#info.areJepsens) for (const entry of batch) this.#take(entry);
      yield batch;
    }
  }

  #take(entry: Operation): void {
    if (!isClient(entry) || this.doubt !== undefined) return;
    if (entry.type === 'invoke') this.#invocations[entry.process] = entry;
    const invocation = entry.type === 'ok' ? this.#invocations[entry.process] : undefined;
    if (invocation === undefined) return;
    const key = invocation.key ?? entry.key;
    const name = key === undefined ? '' : canonical(key);
    const heldFrom = this.#heldFrom.get(name);
    if (!isNilRead(entry)) {
      const isMiss = entry.f === 'cas' && entry.value === false;
      if (heldFrom === undefined && !isMiss) this.#heldFrom.set(name, entry.index);
    } else if (heldFrom !== undefined && heldFrom < invocation.index) {
      this.doubt =
        `The read at operation ${invocation.index} returned nil, though the register held a value at operation ` +
        `${heldFrom}. Add --nil-reads absent if nil means that the read found no value, or --nil-reads unknown if ` +
        'it means that the client learned nothing, as in Knossos.';
    }
  }
}
