/**
 * Foresight for lists and strings that are appended to and read as a whole. It must never rule out too much; the
 * fuzz test compares it with brute force. Two facts are known in advance:
 *
 * - If a value is only ever appended to, then at any time it is a prefix of the longest value that was read, or a
 *   continuation of it. So one read settles the order of all appends before it, and a search need not try the other
 *   orders.
 * - A value that is a prefix of no value that was ever read will not be read until an operation overwrites it,
 *   however it grows. All such values are equivalent, so one stands for all.
 */
import { firstIndexWhere } from '../../harness/base/searching.ts';
import { canonical, equal, type Json } from '../../harness/base/json.ts';
import type { Foresight } from './model.ts';

type Growing = string | readonly Json[];

const isGrowing = (value: Json): value is Growing => typeof value === 'string' || Array.isArray(value);

/** Sorted strings, in which a string with a given prefix is found by bisection. */
class Texts {
  readonly #sorted: readonly string[];
  /** A string that is a prefix of none of the strings. */
  readonly neverRead: string;

  constructor(texts: Iterable<string>) {
    this.#sorted = [...new Set(texts)].sort();
    let neverRead = '?';
    while (this.hasPrefix(neverRead)) neverRead += '?';
    this.neverRead = neverRead;
  }

  hasPrefix(prefix: string): boolean {
    const sorted = this.#sorted;
    const first = firstIndexWhere(0, sorted.length, (at) => sorted[at] >= prefix);
    return sorted.at(first)?.startsWith(prefix) === true;
  }
}

/** For each element that can come next, what can follow it. */
type Trie = Map<string | number, Trie>;

const nameElement = (element: Json): string | number =>
  Number.isFinite(element) ? (element as number) : canonical(element);

/** All prefixes of some lists. A search asks at every step, and a trie needs no text of the whole list. */
class Lists {
  /** Undefined without lists, where even the empty list is not a prefix. */
  readonly #root: Trie | undefined;
  /** A list that is a prefix of none of the lists. */
  readonly neverRead: readonly Json[];

  constructor(lists: readonly (readonly Json[])[]) {
    for (const list of lists) {
      let node: Trie = (this.#root ??= new Map());
      for (const element of list) node = node.getOrInsertComputed(nameElement(element), () => new Map());
    }
    let neverRead: readonly Json[] = ['?'];
    while (this.hasPrefix(neverRead)) neverRead = [...neverRead, '?'];
    this.neverRead = neverRead;
  }

  hasPrefix(prefix: readonly Json[]): boolean {
    let node = this.#root;
    for (let at = 0; node !== undefined && at < prefix.length; at++) node = node.get(nameElement(prefix[at]));
    return node !== undefined;
  }
}

function areCompatible(held: Growing, longest: Growing): boolean {
  if (typeof held === 'string' && typeof longest === 'string') {
    return held.startsWith(longest) || longest.startsWith(held);
  }
  const shared = Math.min(held.length, longest.length);
  for (let place = 0; place < shared; place++) {
    if (!equal(held[place], longest[place])) return false;
  }
  return true;
}

/**
 * Builds the `Foresight` for a value from the values that reads and other operations found.
 *
 * @param onlyGrows whether the value is only appended to and read
 */
export function foreseeGrowth(found: readonly Json[], onlyGrows: boolean): Foresight<Json> {
  const texts = new Texts(found.filter((value) => typeof value === 'string'));
  const lists = new Lists(found.filter((value) => Array.isArray(value)) as readonly (readonly Json[])[]);
  const longest = found
    .filter(isGrowing)
    .reduce<Growing>((best, value) => (value.length > best.length ? value : best), '');
  const isNeverRead = (value: Growing): boolean =>
    typeof value === 'string' ? !texts.hasPrefix(value) : !lists.hasPrefix(value);
  return {
    admits(value) {
      if (!onlyGrows || !isGrowing(value) || longest.length === 0) return true;
      return areCompatible(value, longest) || extendsStandIn(value);
    },
    standIn(value) {
      if (!isGrowing(value) || !isNeverRead(value)) return value;
      return typeof value === 'string' ? texts.neverRead : lists.neverRead;
    },
  };

  /** Whether the value extends the stand-in for all values that are never read. */
  function extendsStandIn(value: Growing): boolean {
    if (typeof value === 'string') return value.startsWith(texts.neverRead);
    return value.length >= lists.neverRead.length && areCompatible(value, lists.neverRead);
  }
}
