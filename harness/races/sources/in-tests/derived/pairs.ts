/**
 * Lists the derived pairs of a test. docs/reference/races.md#derived-pairs has an example of each kind.
 *
 * A race needs a request that bases a decision on data which the other request changes. The more of that the recorded
 * statements show, the higher is the pair's priority.
 */
import type { ChangeLog } from '../../../../external/change-log.ts';
import { toTableKey } from '../../../observation/state.ts';
import type { Pair } from '../../../planning/starting-state.ts';
import type { SentRequest } from '../../record/exchange.ts';
import { IDENTIFYING_FIELD } from '../../record/known-values.ts';
import { nameAnother } from '../../record/states.ts';
import { type RequestMemory, isAnonymous, takeDistinct, toRequestKey } from './memory.ts';
import { withNewNames } from './respell.ts';
import { type Sample, canUndoTo, dependsOn, findPeers, sharesRow } from './sample.ts';
import type { Slot } from './slots.ts';
import type { Variants } from './variants.ts';

/**
 * A priority is also a time limit. A pair is tried only while all derived pairs together have taken less than this
 * multiple of the tests' own time. So the pairs with a low priority stop early, and leave time for the better pairs.
 */
const PRIORITY = {
  /** A test shows that a limit refuses a request. Two requests then compete for one freed place. */
  lastPlace: 3,
  /** A request was refused, and it depends on a row that an earlier test's request has changed. */
  causeOfRefusal: 2.5,
  /** As `sameTable`, and the requests are known to use the same row. */
  sameRow: 2,
  /** Each request depends on what the other request writes, and both write the same table. */
  sameTable: 1.25,
  /** Each request depends on what the other request writes, as in write skew. */
  mutualDependency: 1,
  /** A variant of the writer, or two requests that write one table, of which only one depends on the other. */
  plausible: 0.75,
  /** One request inserts a row after it has read a table from which the other request deletes. */
  orphan: 0.5,
  /** A variant that replaces a value which may not be an id at all. */
  possibleId: 0.25,
  none: 0,
};

// These limits trade the variety of pairs against the time that each test's races take.
/** How many candidates for a pair's second request are tried (attempt.ts). */
export const CANDIDATES_MAX = 6;
/** With how many requests from earlier tests a request is paired because they share a row. */
const EARLIER_WRITERS_MAX = 2;
/** How many ids of one request are varied, each in its own pair. */
const VARIED_IDS_MAX = 3;
/** How many recorded requests of another route are adapted to the writer's data. */
const ADAPTED_PER_ROUTE_MAX = 2;

/** A number below 100, which may just as well be an amount as an id. */
const SMALL_NUMBER = /^\d{1,2}$/;

/**
 * How to reach a state in which a limit, such as the size of a room, has exactly one place left. `remove`: the writer
 * was refused, so counted rows are removed. `repeat`: the writer succeeded, so it is repeated until it is refused.
 */
export type WayToLimit = 'remove' | 'repeat';

export interface DerivedPair {
  /** The first request. The race begins with the data as it was before this request. */
  readonly writer: Sample;
  /**
   * The request of the current test whose application gets both requests. It is the writer's request, unless the writer
   * comes from an earlier test, whose application may be closed.
   */
  readonly host: Sample;
  /** The name of the second request in reports, such as `POST /redeem by another user`. */
  readonly secondName: string;
  /** The name of the recorded route from which the second request is made, such as `POST /redeem`. */
  readonly secondRoute: string;
  /** Pairs with the same names are raced only once, unless they differ in this value. */
  readonly variation?: string;
  /** A value of `PRIORITY`. */
  readonly priority: number;
  /** Present if the race begins with one place left. */
  readonly wayToLimit?: WayToLimit;
  /** Makes up the candidates for the second request, the likeliest first. */
  readonly listCandidates: (variants: Variants) => Promise<SentRequest[]>;
}

export const toRequestNames = ({ writer, secondName }: DerivedPair): Pair =>
  [writer.recorded.name, secondName].sort() as [string, string];

/** Lists the pairs for the requests of the current test, with the highest priority first. */
export function listDerivedPairs(
  samples: readonly Sample[],
  memory: RequestMemory,
  log: ChangeLog,
): DerivedPair[] {
  const earlierWriters = memory.recentWriters.filter(
    (writer) => !samples.includes(writer) && canUndoTo(writer, log),
  );
  const listPairs = (sample: Sample): DerivedPair[] => {
    const { hasWritten, mayWrite, outcome } = sample.recorded;
    if (mayWrite && outcome === 'refused')
      return [...pairAtLimit(sample, memory, 'remove'), ...pairWithEarlierTests(sample, earlierWriters)];
    if (!hasWritten) return [];
    return [
      ...pairAtLimit(sample, memory, 'repeat'),
      ...pairWithVariants(sample, memory),
      ...pairWithOtherRoutes(sample, memory),
      ...pairWithEarlierTests(sample, earlierWriters),
    ];
  };
  const pairs = samples.filter((sample) => canUndoTo(sample, log)).flatMap(listPairs);
  return pairs.sort((a, b) => b.priority - a.priority);
}

/** Returns the priority that two requests have by their tables alone. It is 0 if nothing suggests a race. */
export function ratePair(a: Sample, b: Sample): number {
  const isMutual = dependsOn(a, b) && dependsOn(b, a);
  const hasDependency = dependsOn(a, b) || dependsOn(b, a);
  const writeSameTable = !a.outputTables.isDisjointFrom(b.outputTables);
  if (isMutual) return writeSameTable ? PRIORITY.sameTable : PRIORITY.mutualDependency;
  if (hasDependency && writeSameTable) return PRIORITY.plausible;
  return mayLeaveOrphan(a, b) || mayLeaveOrphan(b, a) ? PRIORITY.orphan : PRIORITY.none;
}

function mayLeaveOrphan(inserter: Sample, deleter: Sample): boolean {
  return inserter.insertTables.size > 0 && !inserter.inputTables.isDisjointFrom(deleter.deleteTables);
}

/** Lets two requests compete for the last place, if the writer counts the rows of a table into which it inserts. */
function pairAtLimit(writer: Sample, memory: RequestMemory, wayToLimit: WayToLimit): DerivedPair[] {
  const { name, request } = writer.recorded;
  const siblings = listSiblings(writer, memory);
  // With `remove`, the writer was refused, and so does not show where it would insert. Its siblings show that instead.
  // If it has no siblings, any table that it counts may have the limit.
  const inserters = wayToLimit === 'repeat' ? [writer] : siblings;
  const mayInsertInto = (table: string): boolean =>
    inserters.length === 0 || inserters.some(({ insertTables }) => insertTables.has(table));
  const countingAccesses = writer.countingAccesses.filter((access) => mayInsertInto(toTableKey(access)));
  if (countingAccesses.length === 0) return [];
  const listCandidates = async (variants: Variants): Promise<SentRequest[]> => {
    const varied = [
      withNewNames(writer),
      ...(await variants.adapt(siblings)),
      ...(await variants.changeUser()),
    ];
    // The last candidate is the writer itself, because two equal copies can exceed a limit too.
    return [...dropCopies(writer, varied).slice(0, CANDIDATES_MAX - 1), request];
  };
  return [
    {
      writer: { ...writer, countingAccesses },
      host: writer,
      secondName: nameAnother(name),
      secondRoute: name,
      variation: wayToLimit,
      priority: wayToLimit === 'remove' ? PRIORITY.lastPlace : PRIORITY.plausible,
      wayToLimit,
      listCandidates,
    },
  ];
}

/** Pairs the writer with other requests to its own route, if it bases its decisions on a table that it writes. */
function pairWithVariants(writer: Sample, memory: RequestMemory): DerivedPair[] {
  if (!dependsOn(writer, writer)) return [];
  return listVariantKinds(writer, memory).map((kind) => ({
    ...kind,
    writer,
    host: writer,
    secondRoute: writer.recorded.name,
    listCandidates: async (variants) => dropCopies(writer, await kind.listCandidates(variants)),
  }));
}

type VariantKind = Pick<DerivedPair, 'secondName' | 'priority' | 'variation' | 'listCandidates'>;

function listVariantKinds(writer: Sample, memory: RequestMemory): VariantKind[] {
  const { name, effect, request } = writer.recorded;
  const siblings = listSiblings(writer, memory);
  const siblingEffect = siblings.at(0)?.recorded.effect ?? effect;
  const kinds: VariantKind[] = [
    {
      secondName: nameAnother(name),
      priority: PRIORITY.sameTable,
      // An effect names the tables and columns that a request writes. Each combination of effects gets its own race.
      variation: [effect, siblingEffect].sort().join(),
      listCandidates: async (variants) => [...(await variants.adapt(siblings)), withNewNames(writer)],
    },
  ];
  const usesTwoIdsOfOneColumn = writer.idSlots.some((slot) => findPeers(writer, slot).length > 0);
  if (usesTwoIdsOfOneColumn)
    kinds.push({
      secondName: `${name} with actor and object swapped`,
      priority: PRIORITY.mutualDependency,
      listCandidates: (variants) => variants.swapActorAndObject(),
    });
  for (const slot of takeDistinct(writer.idSlots, VARIED_IDS_MAX, ({ label }) => label))
    kinds.push({
      secondName: `${name} with another ${slot.label}`,
      priority: rateChangeOfId(slot),
      listCandidates: (variants) => variants.changeId(slot),
    });
  if (!isAnonymous(request))
    kinds.push({
      secondName: `${name} by another user`,
      priority: PRIORITY.plausible,
      listCandidates: (variants) => variants.changeUser(),
    });
  return kinds;
}

/** A small number in a field that is not named like an id may be an amount that only happens to equal an id. */
function rateChangeOfId({ label, value }: Slot): number {
  const isNamedLikeId = IDENTIFYING_FIELD.test(label) || label.endsWith(':id');
  return SMALL_NUMBER.test(value) && !isNamedLikeId ? PRIORITY.possibleId : PRIORITY.plausible;
}

/** Pairs the writer with each other route whose tables suggest a race, by adapting that route's recorded requests. */
function pairWithOtherRoutes(writer: Sample, { writersByRoute }: RequestMemory): DerivedPair[] {
  return [...writersByRoute].flatMap(([route, samples]) => {
    if (route === writer.recorded.name) return [];
    const bestFirst = samples.toSorted((a, b) => ratePair(writer, b) - ratePair(writer, a));
    const priority = ratePair(writer, bestFirst[0]);
    if (priority === PRIORITY.none) return [];
    const listCandidates = (variants: Variants): Promise<SentRequest[]> =>
      variants.adapt(bestFirst.slice(0, ADAPTED_PER_ROUTE_MAX));
    return { writer, host: writer, secondName: route, secondRoute: route, priority, listCandidates };
  });
}

/**
 * Pairs a request with earlier tests' requests that have changed one of its rows. Those have had their effect already,
 * so the earlier request is the writer, and the race begins before it.
 */
function pairWithEarlierTests(host: Sample, earlierWriters: readonly Sample[]): DerivedPair[] {
  const { name: route, request } = host.recorded;
  const related = earlierWriters.filter((writer) => sharesRow(host, writer));
  return takeDistinct(related, EARLIER_WRITERS_MAX, ({ recorded }) => recorded.name).flatMap((writer) => {
    const priority = rateSharedRow(host, writer);
    if (priority === PRIORITY.none || isCopy(writer, request)) return [];
    const secondName = route === writer.recorded.name ? nameAnother(route) : route;
    // The request may need adapting, because tests that share some rows may still have their own users.
    const listCandidates = async (variants: Variants): Promise<SentRequest[]> => [
      request,
      ...(await variants.adapt([host])),
    ];
    return { writer, host, secondName, secondRoute: route, priority, listCandidates };
  });
}

function rateSharedRow(later: Sample, earlier: Sample): number {
  if (later.recorded.outcome === 'refused' && dependsOn(later, earlier)) return PRIORITY.causeOfRefusal;
  const priority = ratePair(later, earlier);
  return priority === PRIORITY.sameTable ? PRIORITY.sameRow : priority;
}

/**
 * Lists the other remembered requests to the same route. Those that write different columns come first, because they
 * can overwrite the writer's columns with old values.
 */
function listSiblings(sample: Sample, { writersByRoute }: RequestMemory): Sample[] {
  const siblings = writersByRoute.get(sample.recorded.name)?.filter((writer) => writer !== sample) ?? [];
  const hasSameEffect = ({ recorded }: Sample): boolean => recorded.effect === sample.recorded.effect;
  return siblings.sort((a, b) => Number(hasSameEffect(a)) - Number(hasSameEffect(b)));
}

function isCopy({ recorded }: Sample, request: SentRequest): boolean {
  return toRequestKey(request) === toRequestKey(recorded.request);
}

/** Two equal copies of the writer need no derived pair, because ../search.ts races them anyway. */
function dropCopies(writer: Sample, requests: readonly SentRequest[]): SentRequest[] {
  return requests.filter((request) => !isCopy(writer, request));
}
