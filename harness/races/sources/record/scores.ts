/**
 * Estimates how likely it is that a writer races with a neighbour. Only the relative sizes of the scores matter.
 *
 * A later neighbour that was refused is the best sign. If Ann books a seat and Bob's booking is then refused, the
 * application checks something that Ann has changed, and in the state before her booking, both requests pass that
 * check.
 */
import { findIdempotencyKey } from '../../../external/mocks/log.ts';
import { type TableRef, hasTable } from '../../observation/state.ts';
import type { RecordedRequest } from './requests.ts';

/** The points for what two requests have in common. A shared id is the best sign that they touch the same rows. */
const POINTS = { sharedId: 4, usesWrittenTable: 3, writesSameTable: 2, sharedUser: 1 };
/** A later neighbour has not had its effect in the writer's state yet, so it is more likely to succeed there. */
const LATER_NEIGHBOUR_BONUS = 1;
/** A refusal after the writer suggests a check that a race could bypass. */
const LATER_REFUSAL_FACTOR = 3;
/** A request that was refused before the writer will probably just be refused again. */
const EARLIER_REFUSAL_FACTOR = 0.25;
/** The scores of a writer with itself, by how the next request of the same name has ended. */
const SELF_SCORES = { notRefused: 0, otherRequestRefused: 1, sameRequestRefused: 2 };
/** Up to this score, a neighbour shares little more than the user, and most such pairs turn out to be independent. */
export const WEAK_SCORE_MAX = 2;

export class NeighbourScorer {
  /** The tables that the latest write of each request name has changed. A refused request shows no tables itself. */
  readonly #tablesByName = new Map<string, readonly TableRef[]>();
  /** Whether all requests come from one test. Any table that their statements share then relates them. */
  readonly #isSingleTest: boolean;

  constructor({ isSingleTest }: { isSingleTest: boolean }) {
    this.#isSingleTest = isSingleTest;
  }

  /** Takes each request, in the order of the recording. */
  add({ name, tables }: RecordedRequest): void {
    if (tables.length > 0) this.#tablesByName.set(name, tables);
  }

  /**
   * Returns 0 if the requests are not worth racing.
   *
   * @param nearby some requests of the recording, including all that lie between the writer and the neighbour
   */
  score(writer: RecordedRequest, neighbour: RecordedRequest, nearby: readonly RecordedRequest[]): number {
    if (needsLaterData(neighbour, writer) || isSameRequest(writer, neighbour)) return 0;
    const points = this.#countSharedPoints(writer, neighbour);
    if (points === 0) return 0;
    const isRefused = neighbour.outcome === 'refused';
    if (neighbour.index <= writer.index) return isRefused ? points * EARLIER_REFUSAL_FACTOR : points;
    // If a request like the writer has succeeded in between, that later request has probably caused the refusal.
    const between = nearby.filter(({ index }) => index > writer.index && index < neighbour.index);
    const isWriterRepeated = between.some(({ name, outcome }) => name === writer.name && outcome === 'ok');
    const factor = isRefused && !isWriterRepeated ? LATER_REFUSAL_FACTOR : 1;
    return factor * points + LATER_NEIGHBOUR_BONUS;
  }

  #countSharedPoints(writer: RecordedRequest, neighbour: RecordedRequest): number {
    let points = this.#countTablePoints(writer, neighbour);
    // One request must send the id. An id that is only in the rows of both requests is usually just the user's.
    if (sendsIdKnownTo(writer, neighbour) || sendsIdKnownTo(neighbour, writer)) points += POINTS.sharedId;
    const isAnonymous = writer.user === '';
    if (!isAnonymous && writer.user === neighbour.user) points += POINTS.sharedUser;
    return points;
  }

  #countTablePoints(writer: RecordedRequest, neighbour: RecordedRequest): number {
    if (this.#isSingleTest && usesTableWrittenBy(neighbour, writer)) return POINTS.usesWrittenTable;
    const neighbourTables = this.#tablesByName.get(neighbour.name) ?? [];
    return neighbourTables.some((table) => hasTable(writer.tables, table)) ? POINTS.writesSameTable : 0;
  }
}

/** If the next request of the same name is refused, the writer has reached a limit, which two copies would exceed. */
export function scoreWithItself(writer: RecordedRequest, laterRequests: readonly RecordedRequest[]): number {
  const next = laterRequests.find(({ name }) => name === writer.name);
  if (next?.outcome !== 'refused') return SELF_SCORES.notRefused;
  return isSameRequest(writer, next) ? SELF_SCORES.sameRequestRefused : SELF_SCORES.otherRequestRefused;
}

function sendsIdKnownTo(sender: RecordedRequest, owner: RecordedRequest): boolean {
  return sender.sentIds.some((id) => owner.ids.has(id));
}

function usesTableWrittenBy(request: RecordedRequest, writer: RecordedRequest): boolean {
  const writtenTables = new Set(writer.uses.flatMap(([action, table]) => (action === 'read' ? [] : table)));
  return request.uses.some(([, table]) => writtenTables.has(table));
}

/** Whether the neighbour sends an id that does not exist yet just before the writer, and so cannot work there. */
function needsLaterData({ dependsOnIndex }: RecordedRequest, writer: RecordedRequest): boolean {
  return dependsOnIndex !== undefined && dependsOnIndex >= writer.index;
}

/** Of the headers, only the credentials and an idempotency key count. Other headers, such as a trace id, may differ. */
function isSameRequest(a: RecordedRequest, b: RecordedRequest): boolean {
  if (a.request.method !== b.request.method || a.request.path !== b.request.path) return false;
  if (a.user !== b.user || !a.request.body.equals(b.request.body)) return false;
  return findIdempotencyKey(a.request.headers) === findIdempotencyKey(b.request.headers);
}
