/**
 * Matches the effects of one id with the requests for it. Usually there is one of each. But clients repeat requests,
 * also at another node or with another plan, and a ledger does not say which request an effect belongs to. So every
 * match is tried, and the id is flawed only if all of them are.
 *
 * Copies of a request must have one effect if the node must still remember the id, or if they have the same ticket.
 * While the id is remembered, it also cannot serve two plans at one node, or one plan at two nodes.
 */
import { canonical, equal } from '../../../harness/base/json.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import type { Effect, Request } from './evidence.ts';
import { findFlaw, type Flaw, type Saga } from './legality.ts';

export interface Flawed {
  readonly saga: Saga;
  readonly flaw: Flaw;
}

/** The effects of one saga that a node ran. */
type Run = readonly Effect[];

/** With more matches than this, the requests for an id are not judged. */
const MATCHES_MAX = 10_000;

/** Tells whether a node must have remembered an id from the first of its requests to the last. */
export function makeIsRemembered(
  allRequests: readonly Request[],
  kept: number,
): (requests: readonly Request[]) => boolean {
  const startOf = ({ call }: Request): number => call.invoke.index;
  const endOf = ({ call: { completion } }: Request): number =>
    completion === undefined || completion.type === 'info' ? Infinity : completion.index;
  const starts = Float64Array.from(allRequests, startOf).sort();
  const ends = Float64Array.from(allRequests, endOf).sort();
  // A node forgets an outcome once `kept` more sagas have ended. Only sagas that overlap these requests can do that.
  return (requests) => {
    const begunBeforeEnd = lowerBound(starts, Math.max(...requests.map(endOf)));
    const endedBeforeStart = lowerBound(ends, startOf(requests[0]));
    return begunBeforeEnd - endedBeforeStart <= kept;
  };
}

/** The flaw in the best match. `unjudged` if there are too many matches. */
export function findFlawOfId(
  requests: readonly Request[],
  effects: readonly Effect[],
  isRemembered: boolean,
): Flawed | 'unjudged' | undefined {
  const copies = [...Map.groupBy(requests, ({ content }) => content).values()];
  const runs = [...Map.groupBy(effects, ({ origin, number }) => canonical([origin, number])).values()];
  const matches = copies.length ** runs.length;
  if (matches > MATCHES_MAX) return 'unjudged';
  let best: readonly Flawed[] = [];
  for (let match = 0; match < matches; match++) {
    // Written in base `copies.length`, `match` has one digit for each run: the request to which that run belongs.
    const ownerOf = (run: number): number => Math.floor(match / copies.length ** run) % copies.length;
    const sagas = copies.flatMap((sameContent, at) => {
      const ownedRuns = runs.filter((_, run) => ownerOf(run) === at);
      return buildSagas(sameContent, ownedRuns, isRemembered);
    });
    const flawed = sagas.flatMap((saga, at) => {
      const flaw = findFlaw(saga) ?? (isRemembered ? findIdClash(saga, sagas.slice(0, at)) : undefined);
      return flaw === undefined ? [] : { saga, flaw };
    });
    if (flawed.length === 0) return undefined;
    if (match === 0 || implausibility(flawed) < implausibility(best)) best = flawed;
  }
  return best[0];
}

/** Ranks flawed matches. An unplanned effect most likely belongs to another request, so it weighs most. */
function implausibility(flawed: readonly Flawed[]): number {
  return flawed.reduce((sum, { flaw }) => sum + (flaw.kind === 'with a strange effect' ? MATCHES_MAX : 1), 0);
}

/**
 * The sagas to judge for the copies of one request. If they must have one effect, all runs and responses form one saga.
 * Otherwise each run is judged alone, and each successful response needs some run that explains it.
 */
function buildSagas(copies: readonly Request[], runs: readonly Run[], isRemembered: boolean): Saga[] {
  const [{ id, plan, call, ticket }] = copies;
  const sagaOf = (effects: Run, answered: readonly Request[]): Saga => ({
    id,
    plan,
    call,
    calls: answered.map((request) => request.call),
    effects: Map.groupBy(effects, ({ step }) => step),
  });
  const hasTicket = ticket !== null && copies.every((copy) => equal(copy.ticket, ticket));
  const isOneSaga = isRemembered || hasTicket || copies.length === 1 || runs.length > copies.length;
  if (isOneSaga) return [sagaOf(runs.flat(), copies)];
  const unexplained = copies
    .filter((copy) => copy.call.completion?.type === 'ok')
    .filter((copy) => runs.every((run) => findFlaw(sagaOf(run, [copy])) !== undefined));
  return [
    ...runs.map((run) => sagaOf(run, [])),
    ...unexplained.map((copy) => sagaOf(runs.at(0) ?? [], [copy])),
  ];
}

/** Finds another saga that took effect under the same id: with the same plan, or at the same node. */
function findIdClash(saga: Saga, others: readonly Saga[]): Flaw | undefined {
  const firstOf = ({ effects }: Saga): Effect | undefined => [...effects.values()].flat().at(0);
  const effect = firstOf(saga);
  for (const other of others) {
    const rival = firstOf(other);
    if (effect === undefined || rival === undefined) continue;
    const isSamePlan = equal(saga.plan, other.plan);
    if (!isSamePlan && effect.origin !== rival.origin) continue;
    const clause = isSamePlan
      ? 'two requests with its plan took effect'
      : 'one node ran two plans with its id';
    return {
      kind: 'with a repeated effect',
      text: `A saga's id must be unique, but ${clause}.`,
      clause,
      wrong: [effect, rival],
    };
  }
  return undefined;
}
