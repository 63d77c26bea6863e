/**
 * The rules of Raft that concern several servers, for a target's `invariants`. They fail when a promise is broken, and
 * need not wait for the crashes and elections after which a client would notice. A server that is down has no status,
 * and is taken to have kept its promises.
 */
import { equal } from '../../harness/base/json.ts';
import type { NodeId, NodeStatus } from '../../harness/node/program.ts';
import type { Invariant } from '../../harness/run/target/target.ts';
import type { Members } from './members.ts';
import { mostVoters } from './rules.ts';

type Status = Members & {
  readonly role: string;
  readonly epoch: number;
  readonly vote: NodeId | null;
  readonly commitIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly durableIndex: number;
  readonly durableTerm: number;
  readonly snapshotIndex: number;
  readonly snapshotChecksum: number;
  readonly membersIndex: number;
  readonly noopIndex: number;
  readonly holdsLease?: boolean;
  readonly keepsLease?: boolean;
};

/** The fields of a status that only these rules read, for a target's `unrecorded`. */
export const RULE_FIELDS: readonly (keyof Status)[] = [
  'vote',
  'durableIndex',
  'durableTerm',
  'snapshotChecksum',
  'noopIndex',
  'holdsLease',
  'keepsLease',
];

type Group = ReadonlyMap<NodeId, Status>;
type Rule = (group: Group) => boolean;

function ofLeaders(holds: (leader: Status, id: NodeId, group: Group) => boolean): Rule {
  return (group) => {
    for (const [id, own] of group) if (own.role === 'leader' && !holds(own, id, group)) return false;
    return true;
  };
}

function ofPairs(holds: (one: Status, other: Status) => boolean): Rule {
  return (group) => {
    const all = [...group.values()];
    return all.every((one) => all.every((other) => one === other || holds(one, other)));
  };
}

function byMajority(leader: Status, group: Group, agrees: (voter: Status) => boolean): boolean {
  return mostVoters(leader, (id) => {
    const voter = group.get(id);
    return voter === undefined || agrees(voter);
  });
}

const RULES: Readonly<Record<string, Rule>> = {
  'a majority remembers its vote for the leader': ofLeaders(
    (leader, id, group) =>
      leader.membersIndex > leader.noopIndex ||
      byMajority(
        leader,
        group,
        ({ epoch, vote }) => epoch > leader.epoch || (epoch === leader.epoch && vote === id),
      ),
  ),
  'a majority has the committed entries on disk': ofLeaders(
    (leader, _id, group) =>
      leader.commitIndex < Math.max(leader.noopIndex, leader.membersIndex) ||
      byMajority(
        leader,
        group,
        (voter) => voter.durableIndex >= leader.commitIndex && voter.durableTerm >= leader.epoch,
      ),
  ),
  'a majority refuses votes while a lease holds': ofLeaders(
    (leader, _id, group) =>
      leader.holdsLease !== true ||
      (byMajority(leader, group, (voter) => voter.keepsLease === true) &&
        [...group.values()].every(({ role, epoch }) => role !== 'leader' || epoch <= leader.epoch)),
  ),
  'no follower is ahead of its leader': ofPairs(
    (leader, other) =>
      leader.role !== 'leader' ||
      other.epoch > leader.epoch ||
      other.commitIndex <= Math.max(leader.commitIndex, leader.noopIndex - 1),
  ),
  'equal logs have equal members': ofPairs(
    (one, other) =>
      one.lastIndex !== other.lastIndex || one.lastTerm !== other.lastTerm || equal(one.voters, other.voters),
  ),
  'snapshots of one index are equal': ofPairs(
    (one, other) =>
      one.snapshotIndex !== other.snapshotIndex || one.snapshotChecksum === other.snapshotChecksum,
  ),
};

/** @param replicasOf the statuses of a node's replicas, one for each Raft group, in the same order on all nodes */
export function raftInvariants(
  replicasOf: (status: NodeStatus) => readonly NodeStatus[] = (status) => [status],
): Record<string, Invariant> {
  // One look gives the same statuses to every rule, so they are grouped once.
  let last: { readonly statuses: object; readonly groups: Group[] } | undefined;
  const groupsOf = (statuses: Parameters<Invariant>[0]): Group[] => {
    if (last?.statuses === statuses) return last.groups;
    const groups: Map<NodeId, Status>[] = [];
    for (const id in statuses)
      replicasOf(statuses[id]).forEach((replica, at) => {
        if ('durableIndex' in replica) (groups[at] ??= new Map()).set(id, replica as unknown as Status);
      });
    last = { statuses, groups };
    return groups;
  };
  return Object.fromEntries(
    Object.entries(RULES).map(([name, rule]): [string, Invariant] => [
      name,
      (statuses) => groupsOf(statuses).every(rule),
    ]),
  );
}
