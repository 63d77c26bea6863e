/**
 * The writes that each read may have seen. Once a source is chosen for a read, values can be replaced by the numbers of
 * the steps that wrote them. That gives a history with unique values, which the rest of the checker decides.
 */
import { canonical, equal, type Json } from '../../../harness/base/json.ts';
import { addTo } from '../../../harness/base/collections.ts';
import type { Recorded } from '../recorder.ts';
import { Lists } from '../versions/lists.ts';
import { countSetups } from '../versions/register-versions.ts';
import { Registers } from '../versions/registers.ts';
import { UNANSWERED_READ, READ, READ_OWN, WRITE, type Transactions } from '../versions/transactions.ts';
import type { Versions } from '../versions/versions.ts';

/** The source of a register's initial value. */
const INITIAL = -1;

/** A value that was read: by one read of a register, or at one place of a list by all its reads. */
export interface Sighting {
  /** The first step that read it. */
  readonly step: number;
  readonly key: number;
  /** Undefined if a predicate read did not return the key. */
  readonly value: Json | undefined;
  /** The steps that may have written it. Sightings of one value share this list. */
  readonly writes: readonly number[];
  /** Undefined while none is chosen. */
  source: number | undefined;
}

/** A history whose reads tell which write they saw. */
export interface Resolved {
  readonly transactions: Transactions;
  readonly versions: Versions;
}

/** What a search for sources can choose from. */
export interface Choices {
  /** The sightings that have no source at first. */
  readonly ambiguous: readonly Sighting[];
  /** The number of values that were read or written. */
  readonly size: number;
  /** The possible sources, the likeliest first. */
  listCandidates(sighting: Sighting): readonly number[];
  /** The history with the chosen sources. It lacks the reads without a source, which could only add anomalies. */
  resolve(): Resolved;
}

/** The latest write before the read comes first. Steps are numbered in the order of completions. */
export function sortByLikelihood(writes: readonly number[], read: number): number[] {
  return [...writes.filter((write) => write < read).reverse(), ...writes.filter((write) => write > read)];
}

export class Sources implements Choices {
  readonly ambiguous: Sighting[] = [];
  readonly size: number;
  readonly #recorded: Recorded;
  /** By reading step. */
  readonly #sightings = new Map<number, readonly Sighting[]>();
  readonly #setups: number;
  /** The ambiguous sightings of each value. */
  readonly #sightingsByWrites: ReadonlyMap<Sighting['writes'], readonly Sighting[]>;

  constructor(recorded: Recorded, init: Json) {
    const { transactions, contents, kind } = recorded;
    const { steps, keys } = transactions;
    const areLists = kind === 'list-append';
    this.#recorded = recorded;
    this.#setups = areLists ? 0 : countSetups(transactions, (step) => equal(contents.valueOf(step), init));
    const writes = new Map<string, number[]>();
    if (!areLists) for (let key = 0; key < keys.size; key++) writes.set(canonical([key, init]), [INITIAL]);
    for (const [step, key] of steps.key.values.entries()) {
      if (steps.f.at(step) === WRITE && steps.transaction.at(step) >= this.#setups)
        addTo(writes, canonical([key, contents.valueOf(step)]), step);
    }
    // All reads of a list share one sighting for each position. Each read of a register has its own.
    const shared = new Map<string, Sighting>();
    for (const [step, key] of steps.key.values.entries()) {
      if (steps.f.at(step) !== READ) continue;
      const read = contents.valueOf(step);
      const sightings = (areLists ? (read as readonly Json[]) : [read]).map((value, place) => {
        const id = `${key} ${areLists ? place : step}`;
        const sighting =
          shared.get(id) ?? this.#addSighting(step, value, writes.get(canonical([key, value])) ?? []);
        shared.set(id, sighting);
        return sighting;
      });
      this.#sightings.set(step, sightings);
    }
    this.#sightingsByWrites = Map.groupBy(this.ambiguous, (sighting) => sighting.writes);
    this.size = [...this.#sightings.values()].reduce(
      (sum, { length }) => sum + Math.max(0, length - 1),
      steps.key.length,
    );
  }

  #addSighting(step: number, value: Json, writes: readonly number[]): Sighting {
    const key = this.#recorded.transactions.steps.key.at(step);
    const sighting = { step, key, value, writes, source: writes.length === 1 ? writes[0] : undefined };
    if (sighting.source === undefined) this.ambiguous.push(sighting);
    return sighting;
  }

  listCandidates({ step, writes }: Sighting): readonly number[] {
    const { transactions, kind } = this.#recorded;
    // An append fills only one place.
    const taken = new Set(
      kind === 'list-append' ? this.#sightingsByWrites.get(writes)?.map(({ source }) => source) : [],
    );
    const ordered =
      kind === 'list-append' ? writes.filter((write) => !taken.has(write)) : sortByLikelihood(writes, step);
    const hasAborted = (write: number): number =>
      Number(write !== INITIAL && transactions.hasAborted(transactions.steps.transaction.at(write)));
    return ordered.sort((a, b) => hasAborted(a) - hasAborted(b));
  }

  resolve(): Resolved {
    const { steps } = this.#recorded.transactions;
    const transactions = this.#recorded.transactions.withoutSteps();
    const areLists = this.#recorded.kind === 'list-append';
    const contents = areLists ? new Lists(transactions) : new Registers(transactions, { init: INITIAL });
    const lastWrites = new Int32Array(transactions.keys.size);
    for (let step = 0; step < steps.key.length; step++) {
      const transaction = steps.transaction.at(step);
      const key = steps.key.at(step);
      const sources = this.#sightings.get(step)?.map(({ source }) => source);
      if (steps.f.at(step) === WRITE) {
        lastWrites[key] = transaction < this.#setups ? INITIAL : step;
        contents.write(transaction, key, lastWrites[key]);
      } else if (steps.f.at(step) === READ_OWN) {
        contents.read(transaction, key, lastWrites[key]);
      } else if (sources?.every((source) => source !== undefined) === true) {
        contents.read(transaction, key, areLists ? sources : sources[0]);
      } else {
        transactions.addStep(transaction, key, UNANSWERED_READ, 0);
      }
    }
    return { transactions, versions: contents.versions() };
  }
}
