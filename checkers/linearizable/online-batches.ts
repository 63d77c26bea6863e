/**
 * Checks a history that grows in batches, as that of a real cluster does. After each batch, every changed key is
 * decided again from its start, with the algorithms of the final check. For short keys that is about ten times cheaper
 * than the frontier of online.ts, which cannot look ahead to later reads. Only keys that have become too long or too
 * hard move to the frontier.
 *
 * Open calls count as crashed, so a violation is certain whatever they return later.
 */
import { getOrInsert } from '../../harness/base/collections.ts';
import { canonical } from '../../harness/base/json.ts';
import { firstIndexWhere } from '../../harness/base/searching.ts';
import type { Violation } from '../../harness/history/checker.ts';
import { pack, unpack } from '../../harness/history/formats/packed.ts';
import { type History, type Operation, isClient } from '../../harness/history/operation.ts';
import { DEFAULT_MEMORY_BYTES } from './deadline.ts';
import { type DecideOptions, Decider } from './decide.ts';
import { isFailure } from './explain/trials.ts';
import { OnlineLinearizability, type OnlineOptions } from './online.ts';
import { recordCalls } from './record.ts';
import { modelOfPart, requireKnown, splitCalls, withoutSilent } from './split.ts';

const LIMITS = {
  /** A key of this length takes a few milliseconds to decide, which each batch can afford. */
  keyEntries: 4096,
  /** Beyond this number of entries, the least recently used keys are packed into a tenth of the memory. */
  unpackedEntries: 200_000,
  /** For one decision: about 200 ms. */
  steps: 1_000_000,
  /** A key with open calls is decided only in one of this many batches, because it will soon change again. */
  busyBatches: 4,
};

/** Takes all entries either by `addBatch` or by `add`. Throws a ModelError if the model is at fault. */
export class BatchedLinearizability extends OnlineLinearizability {
  readonly #options: OnlineOptions;
  readonly #limits: typeof LIMITS;
  readonly #decideOptions: DecideOptions;
  /** The entries of each key by its name, the least recently used key first. */
  readonly #unpacked = new Map<string, History>();
  readonly #packed = new Map<string, Uint8Array[]>();
  readonly #leftToFrontier = new Set<string>();
  #unpackedEntries = 0;
  #batches = 0;

  constructor(options: OnlineOptions, limits: Partial<typeof LIMITS> = {}) {
    super(options);
    this.#options = options;
    this.#limits = { ...LIMITS, ...limits };
    this.#decideOptions = {
      algorithm: 'auto',
      without: new Set(),
      verdictOnly: true,
      steps: this.#limits.steps,
      memoryBytes: DEFAULT_MEMORY_BYTES,
      remainingMs: () => Infinity,
    };
  }

  addBatch(batch: History): Violation | undefined {
    this.#batches++;
    const changed = new Map<string, Operation[]>();
    for (const entry of batch.filter(isClient)) {
      const name = this.#options.split === false || entry.key === undefined ? '' : canonical(entry.key);
      getOrInsert(changed, name, () => this.#take(name)).push(entry);
    }
    const violations = [...changed].flatMap(([name, entries]) => this.#checkKey(name, entries) ?? []);
    this.#packIdleKeys();
    return violations.sort((a, b) => a.index - b.index).at(0);
  }

  #checkKey(name: string, entries: History): Violation | undefined {
    const isTooLong = entries.length > this.#limits.keyEntries;
    if (isTooLong || this.#leftToFrontier.has(name)) return this.#addToFrontier(name, entries);
    const outcome = this.#shouldDecideNow(entries) ? this.#decide(entries) : 'postponed';
    if (outcome === 'too hard') return this.#addToFrontier(name, entries);
    this.#unpacked.set(name, entries);
    this.#unpackedEntries += entries.length;
    if (outcome !== 'fails') return undefined;
    // Bisect for the entry with which the key first fails.
    const failsUpTo = (last: number): boolean => this.#decide(entries.slice(0, last + 1)) === 'fails';
    const { index, key } = entries[firstIndexWhere(0, entries.length - 1, failsUpTo)];
    return this.#options.split === false || key === undefined ? { index } : { index, key };
  }

  #shouldDecideNow(entries: History): boolean {
    const openCalls = entries.reduce((count, { type }) => count + (type === 'invoke' ? 1 : -1), 0);
    return openCalls === 0 || this.#batches % this.#limits.busyBatches === 0;
  }

  #decide(entries: History): 'passes' | 'fails' | 'too hard' {
    const { model, split = true } = this.#options;
    const recorded = recordCalls(entries, model);
    requireKnown(recorded, model);
    const calls = withoutSilent(recorded, model);
    for (const part of split ? splitCalls(calls, model) : [{ key: undefined, calls }]) {
      const found = new Decider(modelOfPart(this.#options, part)).decide(part.calls, this.#decideOptions);
      const fails = found.kind === 'none' ? undefined : isFailure(found);
      if (fails === undefined) return 'too hard';
      if (fails) return 'fails';
    }
    return 'passes';
  }

  #addToFrontier(name: string, entries: History): Violation | undefined {
    this.#leftToFrontier.add(name);
    for (const entry of entries) {
      const violation = this.add(entry);
      if (violation !== undefined) return violation;
    }
    return undefined;
  }

  #take(name: string): Operation[] {
    const entries = this.#unpacked.get(name)?.slice() ?? unpack(this.#packed.get(name) ?? []);
    if (this.#unpacked.delete(name)) this.#unpackedEntries -= entries.length;
    this.#packed.delete(name);
    return entries;
  }

  #packIdleKeys(): void {
    for (const name of this.#unpacked.keys()) {
      if (this.#unpackedEntries <= this.#limits.unpackedEntries) return;
      const blocks = pack(this.#take(name)).map(({ bytes }) => bytes);
      this.#packed.set(name, blocks);
    }
  }
}
