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
export interface ListStep {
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

export interface ListTouches {
  /** The longest result of a read, and the call that returned it; -1 for the initial list. */
  readonly longest: { readonly call: number; readonly items: readonly Json[] };
  readonly touches: readonly Touch[];
}

/** Ends the check from within its nested loops. monitor.ts catches it and returns the verdict. */
export class EarlyVerdict extends Error {
  readonly verdict: MonitorVerdict;

  constructor(verdict: MonitorVerdict) {
    super('the verdict is known');
    this.verdict = verdict;
  }
}

function contradiction(calls: number[], reason: string): EarlyVerdict {
  return new EarlyVerdict(invalid(calls, reason));
}

interface ListAccess {
  readonly call: number;
  readonly elements: Json[];
  readonly reads: { readonly items: readonly Json[]; readonly ownAppendsBefore: number }[];
}

export function touchesOf(
  transactions: readonly (readonly ListStep[])[],
  initial: JsonObject,
): ListTouches[] {
  const accessesByList = new Map<string, ListAccess[]>();
  transactions.forEach((steps, call) => {
    for (const [list, listSteps] of Map.groupBy(steps, (step) => step.list)) {
      addTo(accessesByList, list, toAccess(call, listSteps));
    }
  });
  return [...accessesByList].map(([list, accesses]) =>
    touchesOfList(accesses, (ownField(initial, list) ?? []) as readonly Json[]),
  );
}

function toAccess(call: number, steps: readonly ListStep[]): ListAccess {
  const access: ListAccess = { call, elements: [], reads: [] };
  for (const { kind, value } of steps) {
    if (kind === 'append') access.elements.push(value ?? null);
    else if (value !== undefined) {
      const items = value ?? [];
      if (!Array.isArray(items))
        throw new EarlyVerdict(inapplicable(`the read ${show(items)} is not a list`));
      access.reads.push({ items: items as readonly Json[], ownAppendsBefore: access.elements.length });
    }
  }
  return access;
}

function touchesOfList(accesses: readonly ListAccess[], initial: readonly Json[]): ListTouches {
  const longest = findLongestRead(accesses, initial);
  const appended = collectAppended(accesses, initial);
  const places = new Map<string, number>();
  longest.items.forEach((item, place) => {
    const name = canonical(item);
    if (places.has(name)) throw contradiction([longest.call], `${show(item)} was read twice in one list`);
    if (place >= initial.length && !appended.has(name))
      throw contradiction([longest.call], `${show(item)} was read, but nothing appended it`);
    places.set(name, place);
  });
  return { longest, touches: accesses.map((access) => touchOf(access, longest, places)) };
}

/** Finds the longest read. Checks that the initial list and all other reads are prefixes of it. */
function findLongestRead(accesses: readonly ListAccess[], initial: readonly Json[]): ListTouches['longest'] {
  let longest: ListTouches['longest'] = { call: -1, items: initial };
  for (const { call, reads } of accesses) {
    for (const { items } of reads) if (items.length > longest.items.length) longest = { call, items };
  }
  const isPrefixOfLongest = (items: readonly Json[]): boolean =>
    items.every((item, place) => equal(item, longest.items[place] ?? null));
  const wrongStart = 'a read does not begin with the initial contents of the list';
  const divergence = 'two reads of one list conflict: neither is a prefix of the other';
  if (!isPrefixOfLongest(initial)) throw contradiction([longest.call], wrongStart);
  for (const { call, reads } of accesses) {
    for (const { items } of reads) {
      if (items.length < initial.length) throw contradiction([call], wrongStart);
      if (!isPrefixOfLongest(items)) throw contradiction([call, longest.call], divergence);
    }
  }
  return longest;
}

/** The appended elements in canonical form. Checks that each is appended once. */
function collectAppended(accesses: readonly ListAccess[], initial: readonly Json[]): ReadonlySet<string> {
  const initialNames = new Set(initial.map(canonical));
  const appended = new Set<string>();
  for (const { elements } of accesses) {
    for (const element of elements) {
      const name = canonical(element);
      if (initialNames.has(name) || appended.has(name))
        throw new EarlyVerdict(inapplicable(`${show(element)} is appended more than once`));
      appended.add(name);
    }
  }
  return appended;
}

function touchOf(
  { call, elements, reads }: ListAccess,
  longest: ListTouches['longest'],
  places: ReadonlyMap<string, number>,
): Touch {
  // Each read of the transaction, and each of its elements that a read shows, implies a base. They must all agree.
  const positions = elements.map((element) => places.get(canonical(element)));
  const bases = [
    ...reads.map(({ items, ownAppendsBefore }) => items.length - ownAppendsBefore),
    ...positions.flatMap((place, index) => (place === undefined ? [] : [place - index])),
  ];
  const base = bases.at(0);
  const observed = positions.some((place) => place !== undefined);
  if (base === undefined) return { call, elements, base, observed };
  const conflict = [call, longest.call];
  if (base < 0 || bases.some((other) => other !== base))
    throw contradiction(conflict, 'a transaction does not see its own earlier appends to the list');
  elements.forEach((element, index) => {
    // No read shows the element, although the longest one reaches the place where it must be.
    if (positions[index] === undefined && base + index < longest.items.length)
      throw contradiction(conflict, `${show(element)} is not where its transaction appended it`);
  });
  return { call, elements, base, observed };
}
