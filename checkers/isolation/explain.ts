/** Puts into words why one transaction comes before another, and what each one did. */
import { formatCount } from '../../harness/base/words.ts';
import { asList, equal, type Json } from '../../harness/base/json.ts';
import { show } from '../../harness/history/words.ts';
import { assert } from '../common/assert.ts';
import type { JudgedHistory } from './decide.ts';
import type { Dependency } from './graph/cycles.ts';
import type { Footprints } from './graph/footprints.ts';
import { isOrder, RW, WR, WW, WW_UNSURE } from './graph/graph.ts';
import { isUnreturned } from './phantoms.ts';
import { Reasons, type Reason } from './reasons.ts';
import { describeWrite } from './versions/predicate-findings.ts';
import { nameOfKey } from './versions/read-findings.ts';
import {
  ABORTED,
  UNANSWERED_READ,
  NEVER,
  WRITE,
  type Contents,
  type Transactions,
} from './versions/transactions.ts';
import type { Conclusion } from './visibility/conclusions.ts';
import { insertExcerpt, isShort, showElements } from '../common/excerpt.ts';

export interface TransactionEvidence {
  /** The name by which the explanation refers to the transaction: `T1`, `T2` and so on. */
  readonly name: string;
  /** The number of the client process that ran the transaction. */
  readonly process: number;
  /** The index of the transaction's invocation in the history. */
  readonly invoked: number;
  /** The index of the transaction's completion in the history. Null if the outcome is unknown. */
  readonly returned: number | null;
  /** `ok`: the transaction committed. `fail`: it aborted. `info`: its outcome is unknown. */
  readonly outcome: 'ok' | 'fail' | 'info';
  /** The transaction's steps, as in `r x → [1,2], append x 3`. Long transactions show only the relevant steps. */
  readonly text: string;
}

/** A dependency between two transactions, with its reason. */
export interface DependencyEvidence {
  /** The name of the transaction that must come first, such as `T1`. */
  readonly from: string;
  /** The name of the transaction that must come later. */
  readonly to: string;
  /** The kind of dependency: write-write, write-read, read-write, the order of one process, or real time. */
  readonly type: 'ww' | 'wr' | 'rw' | 'process' | 'realtime';
  /** The key that both transactions used. Absent for the types `process` and `realtime`. */
  readonly key?: Json;
  /** Explains in words why `from` must come before `to`. */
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

type Names = Pick<DependencyEvidence, 'from' | 'to'>;

interface ExplainerInput extends Pick<JudgedHistory, 'transactions' | 'footprints' | 'areLists' | 'assumed'> {
  readonly contents: Contents;
}

function outcomeOf(returned: number): TransactionEvidence['outcome'] {
  if (returned === ABORTED) return 'fail';
  return returned === NEVER ? 'info' : 'ok';
}

export class Explainer {
  readonly #transactions: Transactions;
  readonly #footprints: Footprints;
  readonly #contents: Contents;
  readonly #areLists: boolean;
  readonly #reasons: Reasons;

  constructor({ transactions, footprints, contents, areLists, assumed }: ExplainerInput) {
    this.#transactions = transactions;
    this.#footprints = footprints;
    this.#contents = contents;
    this.#areLists = areLists;
    this.#reasons = new Reasons(footprints, assumed);
  }

  /** Describes a transaction. `relevantKeys` has the keys that the explanation names, if any. */
  transaction(transaction: number, name: string, relevantKeys: readonly Json[] = []): TransactionEvidence {
    const { process, invoked, returned } = this.#transactions;
    const end = returned.at(transaction);
    return {
      name,
      process: process.at(transaction),
      invoked: invoked.at(transaction),
      returned: end === NEVER || end === ABORTED ? null : end,
      outcome: outcomeOf(end),
      text: this.#describeSteps(transaction, relevantKeys).join(', '),
    };
  }

  /** The step that read this element in a long list, and a count of the other steps. Undefined if the list is short. */
  quoteRead(transaction: number, key: number, element: Json): string | undefined {
    const { firstStep, endStep, steps } = this.#transactions;
    const first = firstStep.at(transaction);
    const end = endStep.at(transaction);
    for (let step = first; step < end; step++) {
      const f = steps.f.at(step);
      if (steps.key.at(step) !== key || f === UNANSWERED_READ || f === WRITE) continue;
      const list = asList(this.#contents.valueOf(step));
      if (isShort(list) || !list.some((item) => equal(item, element))) continue;
      const rest = end - first > 1 ? `, … ${formatCount(end - first - 1)} more` : '';
      return insertExcerpt(this.#describeStep(step), list, showElements(list, [element])) + rest;
    }
    return undefined;
  }

  #describeSteps(transaction: number, relevantKeys: readonly Json[]): readonly string[] {
    const { firstStep, endStep, steps, keys } = this.#transactions;
    const first = firstStep.at(transaction);
    const allSteps = Array.from({ length: endStep.at(transaction) - first }, (_, place) => first + place);
    if (allSteps.length <= STEPS_SHOWN) return allSteps.map((step) => this.#describeStep(step));
    const isRelevant = (step: number): boolean =>
      relevantKeys.some((key) => equal(key, keys.at(steps.key.at(step))));
    const shown = (relevantKeys.length === 0 ? allSteps : allSteps.filter(isRelevant)).slice(0, STEPS_SHOWN);
    const omitted = formatCount(allSteps.length - shown.length);
    return [...shown.map((step) => this.#describeStep(step)), `… ${omitted} more`];
  }

  #describeStep(step: number): string {
    const { steps, keys } = this.#transactions;
    const key = keys.at(steps.key.at(step));
    const name = typeof key === 'string' ? key : show(key);
    const f = steps.f.at(step);
    if (f === UNANSWERED_READ) return `r ${name}`;
    const value = show(this.#contents.valueOf(step));
    return f === WRITE ? `${this.#areLists ? 'append' : 'w'} ${name} ${value}` : `r ${name} → ${value}`;
  }

  nameOf(key: number): string {
    return nameOfKey(this.#transactions.keys.at(key));
  }

  /** Explains a dependency. `supposedKey` is set if it follows from a hypothetical order of that key's versions. */
  dependency(dependency: Dependency, name: Naming, supposedKey?: number): DependencyEvidence {
    const { from, to, kind } = dependency;
    if (isOrder(kind)) return this.#describeOrder(from, to, name);
    const { keys } = this.#transactions;
    const named = { from: name(from), to: name(to), type: TYPES[kind] };
    if (supposedKey !== undefined) {
      const accessed = this.isPhantom(dependency, supposedKey) ? 'not found' : 'read';
      const verb = kind === RW ? accessed : 'written';
      const why = `${named.to} wrote ${this.nameOf(supposedKey)} after ${named.from} had ${verb} it`;
      return { ...named, key: keys.at(supposedKey), why };
    }
    const reason = this.#reasons.find(dependency);
    assert(reason !== undefined, 'a dependency has no reason');
    const words = this.#describeReason(kind, reason, named);
    const why = reason.basis === 'assumed' ? `${words}, according to the assumed version order` : words;
    return { ...named, key: keys.at(reason.key), why };
  }

  /** Whether this is an anti-dependency whose only cause is a key that a predicate read did not return. */
  isPhantom(dependency: Dependency, supposedKey?: number): boolean {
    if (dependency.kind !== RW) return false;
    const footprints = this.#footprints;
    const { versions, keyOf } = footprints;
    if (supposedKey === undefined) {
      const read = this.#reasons.find(dependency)?.read;
      return read !== undefined && isUnreturned(footprints, read);
    }
    const reads = footprints.readsOf(dependency.from);
    return reads.every(
      (read) => keyOf[versions.seen[read]] !== supposedKey || isUnreturned(footprints, read),
    );
  }

  #describeOrder(from: number, to: number, name: Naming): DependencyEvidence {
    const { process } = this.#transactions;
    const earlier = name(from);
    const later = name(to);
    const pair = { from: earlier, to: later };
    return process.at(from) === process.at(to)
      ? { ...pair, type: 'process', why: `process ${process.at(from)} performed ${earlier} before ${later}` }
      : { ...pair, type: 'realtime', why: `${earlier} had returned before ${later} was invoked` };
  }

  /** Explains an edge that was inferred from what a reader saw. */
  conclusion({ earlier, later, reader, key }: Conclusion, name: Naming): DependencyEvidence {
    const from = name(earlier);
    const to = name(later);
    const readerName = name(reader);
    const keyName = this.nameOf(key);
    const why = `${readerName} read ${keyName} from ${to} although it saw ${from}, which wrote ${keyName} too`;
    return { from, to, type: 'ww', key: this.#transactions.keys.at(key), why };
  }

  #describeReason(kind: number, reason: Reason, names: Names): string {
    const { key, earlier, later, read, basis } = reason;
    const { from, to } = names;
    const { versions } = this.#footprints;
    if (read !== undefined && versions.foundBy?.(versions.readStep[read]) !== undefined)
      return this.#describePredicateRead(kind, reason, read, names);
    const name = this.nameOf(key);
    const before = show(versions.valueOf(earlier));
    const after = show(versions.valueOf(later));
    const wrote = this.#areLists ? 'appended' : 'wrote';
    if (kind === WR) return `${to} read the ${before} that ${from} ${wrote} to ${name}`;
    if (kind !== RW) {
      return basis === 'read'
        ? `${to} read the ${before} that ${from} wrote to ${name}, and itself wrote ${after}`
        : `${to} ${wrote} ${after} to ${name} after the ${before} of ${from}`;
    }
    if (this.#areLists) {
      return basis === 'known'
        ? `${from} read ${name} without the ${after} that ${to} appended`
        : `${from} read ${name} up to the ${before}, and ${to} appended ${after} later`;
    }
    const what = earlier === versions.first[key] ? `the initial ${before}` : before;
    return `${from} read ${what} from ${name}, which ${to} replaced with ${after}`;
  }

  /** What a predicate read shows about a key that another transaction wrote. The read may not have returned the key. */
  #describePredicateRead(kind: number, { key, earlier, later }: Reason, read: number, names: Names): string {
    const { versions } = this.#footprints;
    const { steps } = this.#transactions;
    const reader = kind === WR ? names.to : names.from;
    const writer = kind === WR ? names.from : names.to;
    const predicate = this.nameOf(steps.key.at(versions.readStep[read]));
    const isFound = !isUnreturned(this.#footprints, read);
    const wrote = describeWrite(versions.valueOf(kind === WR ? earlier : later));
    const result = `${isFound ? 'found' : 'did not find'} ${this.nameOf(key)}`;
    const write = isFound && kind === RW ? `${wrote} later` : `had ${wrote}`;
    return `${reader} looked for ${predicate} and ${result}, which ${writer} ${write}`;
  }
}
