/**
 * Phase 1b in pieces, for the Paxos logs. A promise reports the accepted values of many slots, and they may not fit
 * into one message. So the acceptor sends the first ones, and the candidate asks for the rest with the same ballot.
 * The acceptor has promised that ballot, so it accepts nothing in lower ones between two pieces.
 */
import { defined, type Json } from '../../../harness/base/json.ts';
import { rarely } from '../../../harness/node/assertions.ts';
import type { NodeId } from '../../../harness/node/program.ts';
import { batchOf } from './flow.ts';
import { natural, optional } from './messages.ts';

/** The slots that a piece covers. The first piece has no `after`, and the last one has no `until`. */
export type Piece = { readonly after?: number; readonly until?: number };

export const PIECE_FIELDS = { after: optional(natural), until: optional(natural) };

/** The reports after the slot `after` that fit into one message. They must be in the order of their slots. */
export function nextPiece<T extends Json>(
  reports: readonly T[],
  slotOf: (report: T) => number,
  after: number | undefined,
): [reports: T[], piece: Piece] {
  const remaining = reports.filter((report) => slotOf(report) > (after ?? 0));
  const sendsOneReport = remaining.length > 1 && rarely('promise in small pieces');
  const { entries } = batchOf(sendsOneReport ? [remaining[0]] : remaining);
  const until = entries.length < remaining.length ? slotOf(entries[entries.length - 1]) : undefined;
  return [entries, defined({ after, until })];
}

export class PartialPromises<T> {
  readonly #parts = new Map<NodeId, { readonly until: number; readonly reports: readonly T[] }>();

  /** The fields with which a prepare message asks this acceptor for its next piece. */
  wanted(acceptor: NodeId): Pick<Piece, 'after'> {
    return defined({ after: this.#parts.get(acceptor)?.until });
  }

  /** Adds a piece. Returns all reports with the last piece, and `misplaced` for a duplicate. */
  add(
    acceptor: NodeId,
    { after, until }: Piece,
    more: readonly T[],
  ): readonly T[] | 'unfinished' | 'misplaced' {
    const part = this.#parts.get(acceptor);
    if (after !== part?.until) return 'misplaced';
    const reports = [...(part?.reports ?? []), ...more];
    if (until === undefined) this.#parts.delete(acceptor);
    else this.#parts.set(acceptor, { until, reports });
    return until === undefined ? reports : 'unfinished';
  }
}
