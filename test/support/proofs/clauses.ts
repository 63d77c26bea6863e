/**
 * The clauses in which the isolation checker explains an anomaly, each with what must hold in the history. In a
 * pattern, `from`, `to` and `other` are transactions, and `before` and `after` are values.
 */
import { asList } from '../../../harness/base/json.ts';
import { show } from '../../../harness/history/words.ts';
import {
  read,
  readsOf,
  returnedBefore,
  writesTo,
  wrote,
  type Search,
  type Transaction,
} from './transactions.ts';
import type { KeyVersions, Writer } from './versions.ts';

/** The parts of a clause, and what the history says about them. */
export interface Parts {
  readonly from: Transaction;
  readonly to: Transaction;
  readonly other: Transaction;
  readonly key: string;
  readonly before: string;
  readonly after: string;
  readonly number: string;
  readonly predicate: string;
  readonly all: readonly Transaction[];
  readonly versions: KeyVersions;
  readonly versionsOf: (key: string) => KeyVersions;
  /** Whether `to` wrote a later version: by the history, by the case at hand, or by an assumption that is named. */
  readonly isReplaced: (earlier: Writer) => boolean;
}

export type Clause = readonly [pattern: string, holds: (parts: Parts) => boolean];

const findSearches = (reader: Transaction, { predicate, key }: Parts, isFound: boolean): Search[] =>
  reader.searches.filter(({ name, found }) => name === predicate && Object.hasOwn(found, key) === isFound);
const found = (reader: Transaction, parts: Parts, text: string): boolean =>
  findSearches(reader, parts, true).some((search) => show(search.found[parts.key]) === text);
const missed = (reader: Transaction, parts: Parts): boolean => findSearches(reader, parts, false).length > 0;

/** Whether `to` replaced each version that fits a read of `from`. Both may also have read a value without a version. */
function replacedValue({ from, to, key, versions, isReplaced }: Parts, text: string): boolean {
  const writers = versions.withValue(from, text);
  return writers.length > 0 ? writers.every(isReplaced) : read(to, key, text);
}

/** Whether a chain of reads and of transactions of one client leads from the writer to the reader. */
function saw({ all, versionsOf }: Parts, reader: Transaction, writer: Transaction): boolean {
  const past = new Set([reader]);
  for (const later of past) {
    for (const earlier of all) {
      const isOwn = earlier.invoke.process === later.invoke.process && returnedBefore(earlier, later);
      if (isOwn || earlier.writes.some(({ key }) => versionsOf(key).seenBy(later).includes(earlier)))
        past.add(earlier);
    }
    if (past.has(writer)) return true;
  }
  return false;
}

/** The reasons for each type of arrow. */
export const ARROWS: Readonly<Record<string, readonly Clause[]>> = {
  process: [
    [
      '(?:client|process) {number} performed {from} before {to}',
      ({ from, to, number }) =>
        returnedBefore(from, to) && [from, to].every(({ invoke }) => String(invoke.process) === number),
    ],
  ],
  realtime: [['{from} had returned before {to} was invoked', ({ from, to }) => returnedBefore(from, to)]],
  wr: [
    [
      '{to} read the {before} that {from} (?:wrote|appended) to {key}',
      ({ from, to, key, before }) => wrote(from, key, before) && read(to, key, before),
    ],
    [
      '{to} looked for {predicate} and found {key}, which {from} had {set}',
      (parts) => wrote(parts.from, parts.key, parts.after) && found(parts.to, parts, parts.after),
    ],
    [
      '{to} looked for {predicate} and did not find {key}, which {from} had {set}',
      (parts) => {
        const { from, to, key, after, versions } = parts;
        const isOnly = (writers: readonly Writer[]) => writers.length === 1 && writers[0] === from;
        return (
          wrote(from, key, after) &&
          findSearches(to, parts, false).some((search) => isOnly(versions.unmatched(to, search)))
        );
      },
    ],
  ],
  ww: [
    [
      '{to} appended {after} to {key} after the {before} of {from}',
      ({ from, to, key, before, after, versions, isReplaced }) =>
        wrote(from, key, before) &&
        wrote(to, key, after) &&
        (versions.isListedBefore(before, after) || isReplaced(from)),
    ],
    [
      '{to} wrote {after} to {key} after the {before} of {from}',
      ({ from, to, key, before, after, isReplaced }) =>
        wrote(from, key, before) && wrote(to, key, after) && isReplaced(from),
    ],
    [
      '{to} read the {before} that {from} wrote to {key}, and itself wrote {after}',
      ({ from, to, key, before, after, isReplaced }) =>
        wrote(from, key, before) && wrote(to, key, after) && isReplaced(from),
    ],
    [
      '{to} wrote {key} after {from} had written it',
      ({ from, to, key, versions, isReplaced }) =>
        writesTo(from, key).length > 0 && (isReplaced(from) || versions.isChainedBefore(from, to)),
    ],
    [
      '{other} read {key} from {to} although it saw {from}, which wrote {key} too',
      (parts) => {
        const { from, to, other, key, versions } = parts;
        return (
          writesTo(from, key).length > 0 && versions.seenBy(other).includes(to) && saw(parts, other, from)
        );
      },
    ],
  ],
  rw: [
    [
      '{from} read {key} without the {after} that {to} appended',
      ({ from, to, key, after }) =>
        wrote(to, key, after) &&
        readsOf(from, key).some((list) => asList(list).every((element) => show(element) !== after)),
    ],
    [
      '{from} read {key} up to the {before}, and {to} appended {after} later',
      ({ from, to, key, before, after, all, isReplaced }) =>
        read(from, key, before) &&
        wrote(to, key, after) &&
        all.every((writer) => writer.outcome === 'fail' || !wrote(writer, key, before) || isReplaced(writer)),
    ],
    [
      '{from} read the initial {before} from {key}, which {to} replaced with {after}',
      ({ from, to, key, before, after, versions }) =>
        read(from, key, before) &&
        wrote(to, key, after) &&
        versions.withValue(from, before).includes(versions.initial),
    ],
    [
      '{from} read {before} from {key}, which {to} replaced with {after}',
      (parts) =>
        read(parts.from, parts.key, parts.before) &&
        wrote(parts.to, parts.key, parts.after) &&
        replacedValue(parts, parts.before),
    ],
    [
      '{from} looked for {predicate} and found {key}, which {to} {set} later',
      (parts) =>
        wrote(parts.to, parts.key, parts.after) &&
        findSearches(parts.from, parts, true).some((search) =>
          replacedValue(parts, show(search.found[parts.key])),
        ),
    ],
    [
      '{from} looked for {predicate} and did not find {key}, which {to} had {set}',
      (parts) =>
        wrote(parts.to, parts.key, parts.after) &&
        findSearches(parts.from, parts, false).some((search) =>
          parts.versions.unmatched(parts.from, search).every(parts.isReplaced),
        ),
    ],
    [
      '{to} wrote {key} after {from} had (?:read|not found) it',
      ({ from, to, versions, isReplaced }) =>
        versions.seenBy(from).some((seen) => isReplaced(seen) || versions.isChainedBefore(seen, to)),
    ],
  ],
};

const readsFromOther = ({ from, to, key, before }: Parts): boolean =>
  read(from, key, before) && wrote(to, key, before);
const writesAgain = ({ to, key }: Parts, text: string): boolean =>
  writesTo(to, key)
    .slice(0, -1)
    .some((value) => show(value) === text);

/** A long list is shown around the place that matters, or by its length and the element that it lacks. */
function readList(reader: Transaction, key: string, text: string): boolean {
  const [, length, lacked] = /^(\d+) elements without (.+)$/.exec(text) ?? [];
  if (lacked !== undefined)
    return readsOf(reader, key)
      .map((value) => asList(value))
      .some((list) => list.length === Number(length) && list.every((element) => show(element) !== lacked));
  return text.includes('…') || read(reader, key, text) || (text === '[]' && read(reader, key, 'nil'));
}

/** The clauses about anomalies that are not cycles. */
export const FINDINGS: readonly Clause[] = [
  [
    '{from} read {before} from {key}, which no transaction (?:wrote|appended)',
    ({ from, key, before, all }) =>
      read(from, key, before) && !all.some((writer) => wrote(writer, key, before)),
  ],
  [
    '{from} read {before} from {key}, which {to} (?:wrote|appended), but {to} aborted',
    (parts) => readsFromOther(parts) && parts.to.outcome === 'fail',
  ],
  [
    '{from} read {before} from {key} before {to}, which (?:wrote|appended) it, (?:replaced it|appended more)',
    (parts) => readsFromOther(parts) && writesAgain(parts, parts.before),
  ],
  [
    '{from} read the {before} that {to} appended to {key}, but not the next element of {to}',
    (parts) => readsFromOther(parts) && writesAgain(parts, parts.before),
  ],
  ['{from} read {before} from {key} before {to} itself (?:wrote|appended) it', readsFromOther],
  [
    '{from} and {to} both read {before} from {key}, and both replaced it',
    ({ from, to, key, before }) =>
      [from, to].every(
        (one) =>
          (read(one, key, before) || (before === 'nil' && read(one, key, '[]'))) &&
          writesTo(one, key).length > 0,
      ),
  ],
  [
    '{from} read {before} from {key}, and {to} read {after}: element {number} is .+ for {from}, but .+ for {to}',
    ({ from, to, key, before, after }) =>
      before !== after && readList(from, key, before) && readList(to, key, after),
  ],
  [
    '{from} (?:wrote|appended) {before} to {key}, and then read {after}',
    ({ from, key, before, after }) => wrote(from, key, before) && readList(from, key, after),
  ],
  [
    '{from} read {before} from {key} both before and after it appended {after}',
    ({ from, key, before, after }) =>
      wrote(from, key, after) && readsOf(from, key).filter((list) => show(list) === before).length > 1,
  ],
  [
    '{from} read {before} from {key}, and later in the same transaction {after}',
    ({ from, key, before, after }) =>
      before !== after && readList(from, key, before) && readList(from, key, after),
  ],
  [
    '{from} appended {after} to {key} after {before}, which {to} had appended, but {to} aborted',
    ({ from, to, key, before, after, versions }) =>
      wrote(from, key, after) &&
      wrote(to, key, before) &&
      to.outcome === 'fail' &&
      versions.isListedBefore(before, after),
  ],
  [
    '{from} read a list from {key} with {before} more often than it was appended',
    ({ from, key, before, all }) => {
      const count = (values) => values.filter((value) => show(value) === before).length;
      return readsOf(from, key).some(
        (list) => count(asList(list)) > count(all.flatMap((one) => writesTo(one, key))),
      );
    },
  ],
  [
    'reads of {key} show the elements that {from} appended in a different order, or only later ones',
    ({ from, key, versions }) => {
      const elements = writesTo(from, key).map((element) => show(element));
      return elements.slice(1).some((element, place) => versions.isListedBefore(element, elements[place]));
    },
  ],
  [
    '{from} read nil from {key}, which {to} had {set} in the initial state',
    ({ from, to, key, after, versions }) =>
      read(from, key, 'nil') &&
      wrote(to, key, after) &&
      versions.initial === to &&
      versions.withValue(from, 'nil').length === 0,
  ],
  [
    '{from} looked for {predicate} and found {key} with {before}, which does not match',
    (parts) =>
      findSearches(parts.from, parts, true).some(
        ({ found: rows, matches }) => show(rows[parts.key]) === parts.before && !matches(rows[parts.key]),
      ),
  ],
  [
    '{from} looked for {predicate} and did not find {key}, though every value of {key} matches: .+',
    (parts) =>
      findSearches(parts.from, parts, false).some(
        (search) => parts.versions.unmatched(parts.from, search).length === 0,
      ),
  ],
  [
    '{from} looked for {predicate} and did not find {key}, which {to} had {set}, but {to} aborted',
    (parts) =>
      missed(parts.from, parts) && wrote(parts.to, parts.key, parts.after) && parts.to.outcome === 'fail',
  ],
  [
    '{from} looked for {predicate} and did not find {key}, which {to} had {set}, but {to} wrote it again',
    (parts) => missed(parts.from, parts) && writesAgain(parts, parts.after),
  ],
  [
    '{from} looked for {predicate} and did not find {key}, which {from} had {set}',
    (parts) => missed(parts.from, parts) && wrote(parts.from, parts.key, parts.after),
  ],
  [
    '{from} looked for {predicate} and found {key} with {before}, which {from} had {set}',
    (parts) => found(parts.from, parts, parts.before) && wrote(parts.from, parts.key, parts.after),
  ],
  ['{from} read {before} from {key}', ({ from, key, before }) => read(from, key, before)],
  [
    '{from} did not find {key}',
    ({ from, key }) => from.searches.some((search) => !Object.hasOwn(search.found, key)),
  ],
  [
    'in the assumed order, each of the values {before} of {key} came before the others',
    ({ key, before, all }) =>
      before
        .split(', ')
        .every((text) => text === 'nil' || all.some((one) => wrote(one, key, text) || read(one, key, text))),
  ],
];

/** Clauses that cite no values of transactions. The comparison with brute force tests the verdicts that they state. */
export const SUMMARIES =
  /^(several writes fit|(in )?every order of the|what T\d.* wrote has no|the response to T1)/;
