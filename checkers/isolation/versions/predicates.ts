/**
 * Registers with predicate reads, which ask for all keys whose value matches, as in Elle's closed-predicate workload.
 * Keys are inserted and deleted, and an `init` operation gives their initial values.
 *
 * To the rest of the checker, all of this is reads and writes. `insert` and `init` write a value, and `delete` writes
 * nil. A predicate read reads a key of its own, which is named after the predicate, such as `all values = 0`. The value
 * is what was found. predicate-reads.ts tells which versions of the other keys this read saw.
 */
import { UsageError } from '../../../harness/base/errors.ts';
import type { Operation } from '../../../harness/history/operation.ts';
import {
  canonical,
  equal,
  isJsonObject,
  asList,
  type Json,
  type JsonObject,
} from '../../../harness/base/json.ts';
import { getOrInsert } from '../../../harness/base/collections.ts';
import { show } from '../../../harness/history/words.ts';
import { readPredicate, type Predicate } from './predicate.ts';
import {
  findPredicateReads,
  type PredicateReads,
  type PredicateRead,
  type SearchedHistory,
} from './predicate-reads.ts';
import { buildPredicateVersions, type ChosenRead } from './predicate-versions.ts';
import type { Registers } from './registers.ts';
import { READ, type Contents, type Transactions } from './transactions.ts';
import type { Versions } from './versions.ts';

type PlainStep = readonly [f: 'r' | 'w', key: Json, value: Json];

/** This runs for every step of a history of registers, and a lookup in a set would be slower. */
const isPredicateStep = (f: unknown): boolean => f === 'rp' || f === 'insert' || f === 'delete';

/** Whether the operation gives each key its initial value. */
export function isInit({ f, value }: Operation): boolean {
  return f === 'init' && isJsonObject(value);
}

/** How the response to `init` contradicts its request. Completes "The response …". */
export function findInitContradiction(request: Operation, { value }: Operation): string | undefined {
  const asked = new Map(Object.entries(request.value as JsonObject));
  for (const [key, got] of Object.entries(isJsonObject(value) ? value : {})) {
    if (asked.has(key) && !equal(asked.get(key) ?? null, got))
      return `has ${show(got)} for ${key}, but the request has ${show(asked.get(key))}`;
  }
  return undefined;
}

export function needsPredicates(entry: Operation): boolean {
  const { value } = entry;
  if (!Array.isArray(value)) return isInit(entry);
  return (value as readonly Json[]).some((step) => Array.isArray(step) && isPredicateStep(step[0]));
}

/** A key as the name of a property. JSON has only text there, so `26` and `"26"` are the same key. */
function propertyOf(key: Json): string {
  return typeof key === 'string' ? key : canonical(key);
}

export class Predicates implements Contents, SearchedHistory {
  readonly searches = new Map<number, PredicateRead>();
  readonly inits = new Set<number>();
  readonly #transactions: Transactions;
  readonly #registers: Registers;
  /** Keys by property name, in the form in which the history first had them. */
  readonly #keys = new Map<string, Json>();
  readonly #predicates = new Map<number, Predicate>();
  #reads: PredicateReads | undefined;

  /** `registers` may already have steps, if the history began without predicates. */
  constructor(transactions: Transactions, registers: Registers) {
    this.#transactions = transactions;
    this.#registers = registers;
    for (let key = 0; key < transactions.keys.size; key++) this.#internKey(transactions.keys.at(key));
  }

  /** An operation's steps as reads and writes. Also records `init`s and predicates. Throws if a step is invalid. */
  stepsOf(entry: Operation, transaction: number): readonly PlainStep[] {
    const { index, key, f, value } = entry;
    if (key !== undefined) {
      throw new UsageError(
        `operation ${index} belongs to the object ${show(key)}; expected one set of keys for all predicate reads`,
      );
    }
    if (isInit(entry)) {
      this.inits.add(transaction);
      return Object.entries(value as object).map(([name, first]) => [
        'w',
        this.#internKey(name),
        first as Json,
      ]);
    }
    if (!Array.isArray(value)) {
      throw new UsageError(
        `operation ${index} is not a transaction, but ${f} with ${show(value)}; ` +
          'expected a list such as [["insert", "x", 1], ["rp", "true", null]]',
      );
    }
    return (value as readonly Json[]).map((step) => this.#toPlainStep(index, step));
  }

  #toPlainStep(index: number, step: Json): PlainStep {
    const parts: readonly (Json | undefined)[] = asList(step);
    const [f, key, value = null] = parts;
    if (key !== undefined) {
      if (f === 'r' || f === 'read') return ['r', this.#internKey(key), value];
      if (f === 'w' || f === 'write' || f === 'insert') return ['w', this.#internKey(key), value];
      if (f === 'delete') return ['w', this.#internKey(key), null];
      if (f === 'rp') return ['r', this.#registerPredicate(index, key), this.#requireFoundKeys(index, value)];
    }
    throw new UsageError(
      `operation ${index} has the step ${show(step)}; ` +
        'expected ["r", key, value], ["w", key, value], ["insert", key, value], ["delete", key] ' +
        'or ["rp", predicate, found]',
    );
  }

  #internKey(key: Json): Json {
    return getOrInsert(this.#keys, propertyOf(key), () => key);
  }

  #registerPredicate(index: number, given: Json): string {
    const predicate = readPredicate(given);
    if (predicate === undefined) {
      throw new UsageError(
        `operation ${index} has the predicate ${show(given)}; ` +
          'expected "true", ["=", value] or ["mod", divisor, remainder]',
      );
    }
    this.#predicates.set(this.#transactions.keys.idOf(predicate.name), predicate);
    return predicate.name;
  }

  #requireFoundKeys(index: number, value: Json): Json {
    if (value === null || isJsonObject(value)) return value;
    throw new UsageError(
      `operation ${index} has a predicate read that found ${show(value)}; expected keys with values, such as {"x": 1}`,
    );
  }

  write(transaction: number, key: number, value: Json): void {
    this.#registers.write(transaction, key, value);
  }

  read(transaction: number, key: number, value: Json): void {
    const predicate = this.#predicates.get(key);
    if (predicate === undefined) {
      this.#registers.read(transaction, key, value);
      return;
    }
    const { keys } = this.#transactions;
    const found = Object.entries(value ?? {}).map(
      ([name, foundValue]) => [keys.idOf(this.#internKey(name)), foundValue as Json] as const,
    );
    const step = this.#transactions.addStep(transaction, key, READ, 0);
    this.searches.set(step, { predicate, found: new Map(found), value });
  }

  /** The version that each read saw, once all steps are recorded. */
  get reads(): PredicateReads {
    return (this.#reads ??= findPredicateReads(this.#transactions, this));
  }

  versions(transactions = this.#transactions, chosen: readonly ChosenRead[] = []): Versions {
    return buildPredicateVersions(transactions, this, this.reads, chosen);
  }

  isKey(key: number): boolean {
    return !this.#predicates.has(key);
  }

  valueOf(step: number): Json {
    const search = this.searches.get(step);
    return search === undefined ? this.#registers.valueOf(step) : search.value;
  }
}
