/**
 * Lists the pairs that a test comes near, but does not send. A race needs a request that decides by data which the
 * other request changes. The more of that the recorded statements show, the more a pair promises.
 */
import type { ChangeLog } from '../../../../databases/change-log.ts';
import { nameTable } from '../../../observation/state.ts';
import type { SentRequest } from '../../record/exchange.ts';
import { ID_FIELD } from '../../record/requests.ts';
import { nameAnother } from '../../record/states.ts';
import { type Memory, findUser, identifyRequest, keep } from './memory.ts';
import { type Sample, dependsOn, sharesRow } from './sample.ts';
import type { Slot } from './slots.ts';
import { type Variants, listPeers, rename } from './variants.ts';

/**
 * A pair is tried only while all derived pairs together have taken less than this multiple of the tests' own time. So
 * the pairs that promise less leave time for those that promise more.
 */
const PROMISE = {
  limit: 3,
  refusal: 2.5,
  sameRow: 2,
  sameTable: 1.25,
  cycle: 1,
  variant: 0.75,
  orphan: 0.5,
  guess: 0.25,
};
/** Of the earlier requests that have changed a row of the present request. */
const EARLIER_MAX = 2;
/** Further ids of one request are not varied. */
const IDS_MAX = 3;

export interface DerivedPair {
  /** The request before which the race begins. */
  readonly writer: Sample;
  /** A request of the present test. Its application gets both requests, because an earlier one may be closed. */
  readonly host: Sample;
  /** Of the second request, and of the recorded request from which that is made. */
  readonly name: string;
  readonly model: string;
  /** Tells pairs with equal names apart, if each is worth a race. */
  readonly kind?: string;
  readonly promise: number;
  /** Present if the race begins with one place left: how to get there from the writer's starting state. */
  readonly toLimit?: 'remove' | 'repeat';
  /** The candidates for the second request. */
  readonly list: (variants: Variants) => Promise<SentRequest[]>;
}

/** The most promising pair comes first. */
export function listDerivedPairs(samples: readonly Sample[], memory: Memory, log: ChangeLog): DerivedPair[] {
  const isReachable = ({ recorded: { start } }: Sample): boolean =>
    start.length > 0 && log.findBarrier(start) === undefined;
  const earlier = memory.writers.filter((writer) => !samples.includes(writer) && isReachable(writer));
  const pairs = samples.filter(isReachable).flatMap((sample) => {
    const { hasWritten, mayWrite, outcome } = sample.recorded;
    const isRefused = mayWrite && outcome === 'refused';
    if (isRefused) return [...listAtLimit(sample, memory, 'remove'), ...listWithEarlier(sample, earlier)];
    if (!hasWritten) return [];
    return [
      ...listAtLimit(sample, memory, 'repeat'),
      ...listVariants(sample, memory),
      ...listWithOtherRoutes(sample, memory),
      ...listWithEarlier(sample, earlier),
    ];
  });
  return pairs.sort((a, b) => b.promise - a.promise);
}

export function ratePair(a: Sample, b: Sample): number {
  const directions = [dependsOn(a, b), dependsOn(b, a)].filter(Boolean).length;
  const sharesOutput = !a.outputs.isDisjointFrom(b.outputs);
  if (directions === 2) return sharesOutput ? PROMISE.sameTable : PROMISE.cycle;
  if (directions === 1 && sharesOutput) return PROMISE.variant;
  const mayOrphan = (child: Sample, parent: Sample): boolean =>
    child.inserts.size > 0 && !child.inputs.isDisjointFrom(parent.deletes);
  return mayOrphan(a, b) || mayOrphan(b, a) ? PROMISE.orphan : 0;
}

function rateOnSharedRow(a: Sample, b: Sample): number {
  const promise = ratePair(a, b);
  return promise === PROMISE.sameTable ? PROMISE.sameRow : promise;
}

function listOthersOfRoute(sample: Sample, { routes }: Memory): Sample[] {
  const others = routes.get(sample.recorded.name)?.filter((other) => other !== sample) ?? [];
  const isAlike = ({ recorded }: Sample): number => Number(recorded.effect === sample.recorded.effect);
  // A request that writes other columns can overwrite those of the writer.
  return others.sort((a, b) => isAlike(a) - isAlike(b));
}

function dropEquals({ recorded }: Sample, requests: readonly SentRequest[]): SentRequest[] {
  return requests.filter((request) => identifyRequest(request) !== identifyRequest(recorded.request));
}

function listAtLimit(writer: Sample, memory: Memory, toLimit: 'remove' | 'repeat'): DerivedPair[] {
  const { name, request } = writer.recorded;
  const others = listOthersOfRoute(writer, memory);
  // A refused request does not show what it would insert, unless another test does.
  const inserters = toLimit === 'repeat' ? [writer] : others;
  const isFilled = (table: string): boolean =>
    inserters.length === 0 || inserters.some(({ inserts }) => inserts.has(table));
  const counts = writer.counts.filter((count) => isFilled(nameTable(count)));
  if (counts.length === 0) return [];
  const list = async (variants: Variants): Promise<SentRequest[]> => {
    const varied = [rename(writer), ...(await variants.adopt(others)), ...(await variants.changeUser())];
    return [...dropEquals(writer, varied).slice(0, IDS_MAX + 2), request];
  };
  const promise = toLimit === 'remove' ? PROMISE.limit : PROMISE.variant;
  const names = { name: nameAnother(name), model: name, kind: toLimit };
  return [{ ...names, writer: { ...writer, counts }, host: writer, promise, toLimit, list }];
}

function listVariants(writer: Sample, memory: Memory): DerivedPair[] {
  if (!dependsOn(writer, writer)) return [];
  const { name: model, effect, request } = writer.recorded;
  const toPair = (name: string, promise: number, list: DerivedPair['list'], kind = ''): DerivedPair => ({
    writer,
    host: writer,
    name,
    model,
    kind,
    promise,
    list: async (variants) => dropEquals(writer, await list(variants)),
  });
  const others = listOthersOfRoute(writer, memory);
  const listOthers: DerivedPair['list'] = async (variants) => [
    ...(await variants.adopt(others)),
    rename(writer),
  ];
  const effects = String([effect, others.at(0)?.recorded.effect ?? effect].sort());
  const pairs = [toPair(nameAnother(model), PROMISE.sameTable, listOthers, effects)];
  if (writer.ids.some((slot) => listPeers(writer, slot).length > 0))
    pairs.push(
      toPair(`${model} with actor and object swapped`, PROMISE.cycle, (variants) => variants.swap()),
    );
  for (const slot of keep(writer.ids, IDS_MAX, ({ label }) => label))
    pairs.push(
      toPair(`${model} with another ${slot.label}`, rateId(slot), (variants) => variants.changeId(slot)),
    );
  if (Object.keys(findUser(request)).length > 0)
    pairs.push(toPair(`${model} by another user`, PROMISE.variant, (variants) => variants.changeUser()));
  return pairs;
}

/** A small number may be an amount that only happens to equal an id. */
function rateId({ label, value }: Slot): number {
  const mayBeAmount = /^\d{1,2}$/.test(value) && !ID_FIELD.test(label) && !label.endsWith(':id');
  return mayBeAmount ? PROMISE.guess : PROMISE.variant;
}

function listWithOtherRoutes(writer: Sample, { routes }: Memory): DerivedPair[] {
  return [...routes].flatMap(([name, samples]) => {
    const ranked = samples.toSorted((a, b) => ratePair(writer, b) - ratePair(writer, a));
    const promise = name === writer.recorded.name ? 0 : ratePair(writer, ranked[0]);
    const list: DerivedPair['list'] = (variants) => variants.adopt(ranked.slice(0, 2));
    return promise === 0 ? [] : { writer, host: writer, name, model: name, promise, list };
  });
}

/** Tests that share their rows have already sent the earlier request. So the race begins before that request. */
function listWithEarlier(host: Sample, earlier: readonly Sample[]): DerivedPair[] {
  const { name: model, outcome, request } = host.recorded;
  const writers = earlier.filter((writer) => sharesRow(host, writer));
  return keep(writers, EARLIER_MAX, ({ recorded }) => recorded.name).flatMap((writer) => {
    const isCause = outcome === 'refused' && dependsOn(host, writer);
    const promise = isCause ? PROMISE.refusal : rateOnSharedRow(host, writer);
    if (promise === 0 || dropEquals(writer, [request]).length === 0) return [];
    const name = model === writer.recorded.name ? nameAnother(model) : model;
    // The tests may share some rows, and still have users of their own.
    const list: DerivedPair['list'] = async (variants) => [request, ...(await variants.adopt([host]))];
    return { writer, host, name, model, promise, list };
  });
}
