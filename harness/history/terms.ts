/**
 * The leader terms that a server's `leads` function has returned, and their rule: a node must not acknowledge a write
 * as the leader of a term if another node has led that term, or if a higher term began before it.
 *
 * The rule needs a write, because a mere claim to lead an old term proves nothing. The node may be deposed, or may have
 * won with delayed votes. A new leader of etcd even reports its predecessor's term until it has committed an entry.
 */
import { faultSpans } from './faults.ts';
import type { History, Operation } from './operation.ts';

/** The name of the checker, and of the entry. The value is a `LeaderTerm`. */
export const LEADER_TERMS = 'leader-terms';

/** A node has said twice in a row that it leads this term. */
export type LeaderTerm = {
  readonly term: number;
  /** The role whose `leads` function has returned the term. Empty for the system's function. */
  readonly group: string;
  /** When the node first said so. */
  readonly seenNs: number;
  /** The last time at which the node did not yet report this term. Its leadership began after that. */
  readonly afterNs?: number;
  /** The invocation of a write that the node has acknowledged between the two responses. */
  readonly write?: { readonly index: number; readonly time: number };
  /** Present if another node has said in its latest response that it leads too. */
  readonly hasRival?: true;
  /** Present if some nodes restart on their own, which the history does not show. */
  readonly isSupervised?: true;
};

export type TermEntry = Operation & { readonly node: string; readonly value: LeaderTerm };

export interface TermConflict {
  readonly earlier: TermEntry;
  /** This leader acknowledged a write, in the same term as `earlier` or in a lower one. */
  readonly later: TermEntry;
}

/** Faults after which each node still has its memory, its clock and its peers. */
// prettier-ignore
const FAULTS_THAT_KEEP_STATE = [
  'partition', 'pause', 'slow-link', 'packets', 'connections', 'clients', 'slow-node', 'processor',
];

export const isTermEntry = (entry: Operation): entry is TermEntry =>
  entry.process === 'nemesis' && entry.f === LEADER_TERMS;

/** The entries of the same group, up to this one. */
function listUpTo(last: TermEntry, entries: readonly TermEntry[]): TermEntry[] {
  return entries.filter(({ index, value }) => index <= last.index && value.group === last.value.group);
}

/** Returns the conflict of an entry with the latest entry before it that it contradicts. */
export function findTermConflict(later: TermEntry, entries: readonly TermEntry[]): TermConflict | undefined {
  const { term, write } = later.value;
  if (write === undefined) return undefined;
  const known = listUpTo(later, entries);
  // A node that returns to a term that it has led before may only be a deposed leader.
  const first = known.find(({ node, value }) => node === later.node && value.term === term) ?? later;
  const { afterNs = -Infinity } = first.value;
  const earlier = known.findLast(({ node, time, index, value }) => {
    if (time > write.time || value.term < term) return false;
    if (value.term === term) return node !== later.node;
    // This entry has a higher term. It conflicts only if it certainly began before the term of `later` did.
    return node === later.node ? index < first.index : time <= afterNs;
  });
  return earlier && { earlier, later };
}

/**
 * Says why a correct system may have this conflict, unless its target claims otherwise: `leads` need not return a term
 * that survives a restart, or that all nodes share.
 *
 * - `groups`: several nodes have led at once without a fault, or have served in the first term. So each may lead a
 *   shard, or the number may be a constant.
 * - `restart`: a node may have forgotten the term.
 *
 * @param events the history, or only its entries of the nemesis
 */
export function findExcuse(
  { earlier, later }: TermConflict,
  events: History,
): 'groups' | 'restart' | undefined {
  const known = listUpTo(later, events.filter(isTermEntry));
  const faults = faultSpans(events).filter(({ start }) => start <= later.time);
  const firstFaultNs = faults.at(0)?.start ?? Infinity;
  const [first] = known;
  const leadsAnotherGroup = ({
    node,
    value: { term, write, hasRival, afterNs = -Infinity },
  }: TermEntry): boolean =>
    (hasRival === true && afterNs < firstFaultNs) ||
    (node !== first.node && term === first.value.term && write !== undefined);
  if (known.some(leadsAnotherGroup)) return 'groups';

  // The votes for a term precede its leader, so a restart matters from the previous term on.
  const lower = known.filter(({ value }) => value.term < later.value.term);
  const previous = lower.toSorted((a, b) => b.value.term - a.value.term).at(0);
  const sinceNs = Math.min(previous?.value.seenNs ?? 0, earlier.value.seenNs);
  const mayHaveForgotten = faults.some(
    ({ family, end }) => end >= sinceNs && !FAULTS_THAT_KEEP_STATE.includes(family),
  );
  return mayHaveForgotten || later.value.isSupervised === true ? 'restart' : undefined;
}
