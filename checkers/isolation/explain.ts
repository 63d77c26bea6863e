/** Puts into words why one transaction comes before another, and what each one did. */
import { formatCount } from '../../harness/base/words.ts';
import { equal, type Json } from '../../harness/base/json.ts';
import { show } from '../../harness/history/words.ts';
import type { Dependency } from './graph/cycles.ts';
import type { Footprints } from './graph/footprints.ts';
import { isOrder, RW, WR, WW, WW_UNSURE } from './graph/graph.ts';
import { isSearch } from './phantoms.ts';
import { propertyOf } from './versions/predicates.ts';
import { nameOfKey } from './versions/read-findings.ts';
import { ABORTED, ASKED, NEVER, WRITE, type Contents, type Transactions } from './versions/transactions.ts';
import type { Conclusion } from './visibility/conclusions.ts';

export interface TransactionEvidence {
  /** T1, T2, … in the order of the explanation. */
  readonly name: string;
  readonly process: number;
  /** Indices in the history. `returned` is null if the outcome is unknown. */
  readonly invoked: number;
  readonly returned: number | null;
  readonly outcome: 'ok' | 'fail' | 'info';
  /** What it did, as in `r x → [1,2], append x 3`. A long transaction is cut down to the steps that matter. */
  readonly text: string;
}

/** A dependency between two transactions, with its reason. */
export interface DependencyEvidence {
  readonly from: string;
  readonly to: string;
  readonly type: 'ww' | 'wr' | 'rw' | 'process' | 'realtime';
  /** The key that relates them. Absent for the order of a process and for real time. */
  readonly key?: Json;
  readonly why: string;
}

const TYPES: Readonly<Record<number, DependencyEvidence['type']>> = {
  [WW]: 'ww',
  [WW_UNSURE]: 'ww',
  [WR]: 'wr',
  [RW]: 'rw',
};

/** The most steps of one transaction that the evidence shows. */
const STEPS_SHOWN = 12;

/** Names transactions T1, T2, … in the order in which they are asked for. */
export type Naming = (transaction: number) => string;

/** The key behind a dependency. `earlier` is the version that the first transaction used, and `later` the second's. */
interface Relation {
  readonly key: number;
  readonly earlier: number;
  readonly later: number;
  /** The read, if one of the two read the key. */
  readonly read?: number;
}

/** The names of a dependency's two transactions. */
interface Names {
  readonly from: string;
  readonly to: string;
}

export class Explainer {
  readonly #transactions: Transactions;
  readonly #footprints: Footprints;
  readonly #contents: Contents;
  readonly #areLists: boolean;

  constructor(transactions: Transactions, footprints: Footprints, contents: Contents, areLists: boolean) {
    this.#transactions = transactions;
    this.#footprints = footprints;
    this.#contents = contents;
    this.#areLists = areLists;
  }

  /** Describes a transaction. `about` has the keys that the explanation names, if any. */
  transaction(transaction: number, name: string, about: readonly Json[] = []): TransactionEvidence {
    const { process, invoked, returned } = this.#transactions;
    const end = returned.at(transaction);
    return {
      name,
      process: process.at(transaction),
      invoked: invoked.at(transaction),
      returned: end === NEVER || end === ABORTED ? null : end,
      outcome: end === ABORTED ? 'fail' : end === NEVER ? 'info' : 'ok',
      text: this.#stepsOf(transaction, about).join(', '),
    };
  }

  #stepsOf(transaction: number, about: readonly Json[]): readonly string[] {
    const { firstStep, endStep, steps, keys } = this.#transactions;
    const first = firstStep.at(transaction);
    const all = Array.from({ length: endStep.at(transaction) - first }, (_, place) => first + place);
    if (all.length <= STEPS_SHOWN) return all.map((step) => this.#step(step));
    const matters = (step: number): boolean => about.some((key) => equal(key, keys.at(steps.key.at(step))));
    const shown = (about.length === 0 ? all : all.filter(matters)).slice(0, STEPS_SHOWN);
    const left = formatCount(all.length - shown.length);
    return [...shown.map((step) => this.#step(step)), `… ${left} more`];
  }

  #step(step: number): string {
    const { steps, keys } = this.#transactions;
    const key = keys.at(steps.key.at(step));
    const name = typeof key === 'string' ? key : show(key);
    const f = steps.f.at(step);
    if (f === ASKED) return `r ${name}`;
    const value = show(this.#contents.valueOf(step));
    return f === WRITE ? `${this.#areLists ? 'append' : 'w'} ${name} ${value}` : `r ${name} → ${value}`;
  }

  nameOf(key: number): string {
    return nameOfKey(this.#transactions.keys.at(key));
  }

  /** Explains a dependency. If it follows from a hypothetical order of one key's versions, `assumed` is that key. */
  dependency({ from, to, kind }: Dependency, name: Naming, assumed?: number): DependencyEvidence {
    if (isOrder(kind)) return this.#order(from, to, name);
    const named = { from: name(from), to: name(to), type: TYPES[kind] };
    if (assumed !== undefined) {
      const did = kind === RW ? 'read' : 'written';
      const why = `${named.to} wrote ${this.nameOf(assumed)} after ${named.from} had ${did} it`;
      return { ...named, key: this.#transactions.keys.at(assumed), why };
    }
    const isWrite = TYPES[kind] === 'ww';
    const relation =
      kind === WR ? this.#read(from, to) : isWrite ? this.#replaced(from, to) : this.#missed(from, to);
    if (relation === undefined) {
      return {
        ...named,
        ...((isWrite ? this.#followed(from, to, named) : undefined) ?? this.#assumed(from, to, named.to)),
      };
    }
    const key = this.#transactions.keys.at(relation.key);
    return { ...named, key, why: this.#words(kind, relation, named) };
  }

  #order(from: number, to: number, name: Naming): DependencyEvidence {
    const { process } = this.#transactions;
    const [earlier, later, by] = [name(from), name(to), process.at(from)];
    const pair = { from: earlier, to: later };
    return by === process.at(to)
      ? { ...pair, type: 'process', why: `process ${by} performed ${earlier} before ${later}` }
      : { ...pair, type: 'realtime', why: `${earlier} had returned before ${later} was invoked` };
  }

  /** A key that `to` read from `from`, and wrote afterwards. */
  #followed(from: number, to: number, names: Names): Pick<DependencyEvidence, 'key' | 'why'> | undefined {
    const { versions, keyOf } = this.#footprints;
    const { steps, endStep, keys } = this.#transactions;
    for (const read of this.#footprints.readsOf(to)) {
      const version = versions.seen[read];
      if (versions.writer[version] !== from) continue;
      const key = keyOf[version];
      for (let step = versions.readStep[read]; step < endStep.at(to); step++) {
        if (steps.key.at(step) !== key || steps.f.at(step) !== WRITE) continue;
        const [before, after] = [show(versions.valueOf(version)), show(this.#contents.valueOf(step))];
        const seen = `the ${before} that ${names.from} wrote to ${this.nameOf(key)}`;
        return { key: keys.at(key), why: `${names.to} read ${seen}, and then wrote ${after}` };
      }
    }
    return undefined;
  }

  /** A relation that follows only from the user's assumptions about the keys (assumptions.ts). */
  #assumed(from: number, to: number, name: string): Pick<DependencyEvidence, 'key' | 'why'> {
    const { versions, keyOf } = this.#footprints;
    const read = [...this.#footprints.readsOf(from)].map((place) => versions.seen[place]);
    for (const version of [...read, ...this.#footprints.writesOf(from)]) {
      const later = this.#footprints.writeOf(to, keyOf[version]);
      if (later === undefined) continue;
      const key = this.#transactions.keys.at(keyOf[version]);
      const value = show(versions.valueOf(later));
      return {
        key,
        why: `${name} wrote ${value} to ${nameOfKey(key)} later, according to the assumed version order`,
      };
    }
    return { why: `${name} wrote a later version` };
  }

  /** Explains an edge that was inferred from what a reader saw. */
  conclusion({ earlier, later, reader, key }: Conclusion, name: Naming): DependencyEvidence {
    const [from, to, by, of] = [name(earlier), name(later), name(reader), this.nameOf(key)];
    const why = `${by} read ${of} from ${to} although it saw ${from}, which wrote ${of} too`;
    return { from, to, type: 'ww', key: this.#transactions.keys.at(key), why };
  }

  #words(kind: number, relation: Relation, names: Names): string {
    const { key, earlier, later, read } = relation;
    const { from, to } = names;
    if (read !== undefined && isSearch(this.#transactions, this.#footprints, read)) {
      return this.#searchInWords(kind, relation, read, names);
    }
    const { versions } = this.#footprints;
    const name = this.nameOf(key);
    const [before, after] = [show(versions.valueOf(earlier)), show(versions.valueOf(later))];
    const wrote = this.#areLists ? 'appended' : 'wrote';
    if (kind === WR) return `${to} read the ${before} that ${from} ${wrote} to ${name}`;
    if (TYPES[kind] === 'ww') return `${to} ${wrote} ${after} to ${name} after the ${before} of ${from}`;
    if (this.#areLists) return `${from} read ${name} without the ${after} that ${to} appended`;
    const what = earlier === versions.first[key] ? `the initial ${before}` : before;
    return `${from} read ${what} from ${name}, which ${to} replaced with ${after}`;
  }

  /** What a predicate read shows about a key that another transaction wrote. The read may not have returned the key. */
  #searchInWords(kind: number, { key, earlier, later }: Relation, read: number, names: Names): string {
    const { versions } = this.#footprints;
    const { steps, keys } = this.#transactions;
    const [reader, writer] = kind === WR ? [names.to, names.from] : [names.from, names.to];
    const step = versions.readStep[read];
    const isFound = Object.hasOwn((this.#contents.valueOf(step) ?? {}) as object, propertyOf(keys.at(key)));
    const value = versions.valueOf(kind === WR ? earlier : later);
    const did = value === null ? 'deleted' : `set to ${show(value)}`;
    return (
      `${reader} looked for ${this.nameOf(steps.key.at(step))} and ${isFound ? 'found' : 'did not find'} ` +
      `${this.nameOf(key)}, which ${writer} ${isFound && kind === RW ? `${did} later` : `had ${did}`}`
    );
  }

  /** A key that `to` read from `from`. */
  #read(from: number, to: number): Relation | undefined {
    const { versions, keyOf } = this.#footprints;
    for (const read of this.#footprints.readsOf(to)) {
      const version = versions.seen[read];
      if (this.#footprints.sourceOf(version) !== from) continue;
      const own = this.#footprints.writeOf(from, keyOf[version]);
      const seen = own === undefined || own > version ? version : own;
      return { key: keyOf[version], earlier: seen, later: version, read };
    }
    return undefined;
  }

  /** A key that both wrote, with the versions that are nearest to each other. */
  #replaced(from: number, to: number): Relation | undefined {
    const { keyOf } = this.#footprints;
    let best: Relation | undefined;
    for (const earlier of this.#footprints.writesOf(from)) {
      const later = this.#footprints.writeOf(to, keyOf[earlier]);
      if (later === undefined || later < earlier || !this.#footprints.isOrdered(earlier)) continue;
      const isBetter = best === undefined || later - earlier < best.later - best.earlier;
      if (isBetter) best = { key: keyOf[earlier], earlier, later };
    }
    return best;
  }

  /** A key that `from` read in an earlier version than the one that `to` wrote. */
  #missed(from: number, to: number): Relation | undefined {
    const { versions, keyOf } = this.#footprints;
    let found: Relation | undefined;
    for (const read of this.#footprints.readsOf(from)) {
      const earlier = versions.seen[read];
      const key = keyOf[earlier];
      const later = this.#footprints.writeOf(to, key);
      if (later === undefined || later === earlier) continue;
      const isOrdered = this.#footprints.isOrdered(earlier);
      const isLater = isOrdered ? later > earlier : this.#hasReplaced(to, earlier);
      // A read of a single key is clearer evidence than a predicate read.
      const isBetter = found?.key !== key && !isSearch(this.#transactions, this.#footprints, read);
      if (isLater && (found === undefined || isBetter)) found = { key, earlier, later, read };
    }
    return found;
  }

  #hasReplaced(transaction: number, version: number): boolean {
    const { seen } = this.#footprints.versions;
    return this.#footprints.readsOf(transaction).some((read) => seen[read] === version);
  }
}
