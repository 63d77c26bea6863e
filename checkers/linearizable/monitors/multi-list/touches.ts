/**
 * Extracts what each transaction did to each list: the elements that it appended, and the length of the list before,
 * if that is known. The length follows from the transaction's own reads, or from the place of its elements in the
 * reads of others.
 */
import { canonical, equal, ownField, type Json, type JsonObject } from '../../../../harness/base/json.ts';
import { addTo } from '../../../../harness/base/collections.ts';
import { show } from '../../../../harness/history/words.ts';
import { inapplicable, invalid, type MonitorVerdict } from '../monitor.ts';

/** One step of a transaction. The value is undefined for a read of a crashed transaction. */
export interface ListSteps {
  readonly kind: 'r' | 'append';
  readonly list: string;
  readonly value: Json | undefined;
}

/** The effect of one transaction on one list. */
export interface Touch {
  readonly call: number;
  /** The appended elements, in order. */
  readonly elements: readonly Json[];
  /** Length of the list before the transaction; undefined if it is unknown. */
  readonly base: number | undefined;
  /** Whether any read shows one of the elements. */
  readonly observed: boolean;
}

/** A list and the transactions that used it. */
export interface ListTouches {
  /** The longest result of a read, and the call that returned it; -1 for the initial list. */
  readonly longest: { readonly call: number; readonly items: readonly Json[] };
  readonly touches: readonly Touch[];
}

/** Thrown to end the check early, with a contradiction between calls or with a condition that does not hold. */
export class Wrong extends Error {
  readonly verdict: MonitorVerdict;

  constructor(reason: string, ...conflict: readonly number[]) {
    super(reason);
    this.verdict = conflict.length === 0 ? inapplicable(reason) : invalid(conflict, reason);
  }
}

/** The steps of one transaction on one list. */
interface Visit {
  readonly call: number;
  readonly elements: Json[];
  readonly reads: { readonly items: readonly Json[]; readonly after: number }[];
}

/** The effects of all transactions, grouped by list. */
export function touchesOf(
  transactions: readonly (readonly ListSteps[])[],
  initial: JsonObject,
): ListTouches[] {
  const visits = new Map<string, Visit[]>();
  transactions.forEach((steps, call) => {
    for (const [list, own] of Map.groupBy(steps, (step) => step.list)) {
      addTo(visits, list, visitOf(call, own));
    }
  });
  return [...visits].map(([list, own]) =>
    touchesOfList(own, (ownField(initial, list) ?? []) as readonly Json[]),
  );
}

function visitOf(call: number, steps: readonly ListSteps[]): Visit {
  const visit: Visit = { call, elements: [], reads: [] };
  for (const { kind, value } of steps) {
    if (kind === 'append') visit.elements.push(value ?? null);
    else if (value !== undefined) {
      const items = value ?? [];
      if (!Array.isArray(items)) throw new Wrong(`the read ${show(items)} is not a list`);
      visit.reads.push({ items: items as readonly Json[], after: visit.elements.length });
    }
  }
  return visit;
}

function touchesOfList(visits: readonly Visit[], initial: readonly Json[]): ListTouches {
  const longest = longestOf(visits, initial);
  const writers = writersOf(visits, initial);
  const places = new Map<string, number>();
  longest.items.forEach((item, place) => {
    const name = canonical(item);
    if (places.has(name)) throw new Wrong(`${show(item)} was read twice in one list`, longest.call);
    if (place >= initial.length && !writers.has(name))
      throw new Wrong(`${show(item)} was read, but nothing appended it`, longest.call);
    places.set(name, place);
  });
  return { longest, touches: visits.map((visit) => touchOf(visit, longest, places)) };
}

/** Finds the longest read. Checks that the initial list and all other reads are prefixes of it. */
function longestOf(visits: readonly Visit[], initial: readonly Json[]): ListTouches['longest'] {
  let longest: ListTouches['longest'] = { call: -1, items: initial };
  for (const { call, reads } of visits) {
    for (const { items } of reads) if (items.length > longest.items.length) longest = { call, items };
  }
  const begins = (items: readonly Json[]): boolean =>
    items.every((item, place) => equal(item, longest.items[place] ?? null));
  if (!begins(initial))
    throw new Wrong('a read does not begin with the initial contents of the list', longest.call);
  for (const { call, reads } of visits) {
    for (const { items } of reads) {
      if (items.length < initial.length)
        throw new Wrong('a read does not begin with the initial contents of the list', call);
      if (!begins(items))
        throw new Wrong(
          'two reads of one list conflict: neither is a prefix of the other',
          call,
          longest.call,
        );
    }
  }
  return longest;
}

/** The appended elements in canonical form. Checks that each is appended once. */
function writersOf(visits: readonly Visit[], initial: readonly Json[]): ReadonlySet<string> {
  const known = new Set(initial.map(canonical));
  const writers = new Set<string>();
  for (const { elements } of visits) {
    for (const element of elements) {
      const name = canonical(element);
      if (known.has(name) || writers.has(name))
        throw new Wrong(`${show(element)} is appended more than once`);
      writers.add(name);
    }
  }
  return writers;
}

function touchOf(
  { call, elements, reads }: Visit,
  longest: ListTouches['longest'],
  places: ReadonlyMap<string, number>,
): Touch {
  const found = elements.map((element) => places.get(canonical(element)));
  const bases = [
    ...reads.map(({ items, after }) => items.length - after),
    ...found.flatMap((place, number) => (place === undefined ? [] : [place - number])),
  ];
  const base = bases.at(0);
  const observed = found.some((place) => place !== undefined);
  if (base === undefined) return { call, elements, base, observed };
  if (base < 0 || bases.some((other) => other !== base))
    throw new Wrong('a transaction does not see its own earlier appends to the list', call, longest.call);
  elements.forEach((element, number) => {
    if (found[number] === undefined && base + number < longest.items.length)
      throw new Wrong(`${show(element)} is not where its transaction appended it`, call, longest.call);
  });
  return { call, elements, base, observed };
}
