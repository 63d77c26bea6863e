/**
 * The rules of Raft that concern several servers, for a target's `invariants`. They fail as soon as a rule is broken,
 * without the crashes and elections after which a client would notice. A server that is down has no status, and is
 * assumed to comply.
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

function forEveryLeader(holds: (leader: Status, group: Group, id: NodeId) => boolean): Rule {
  return (group) => {
    for (const [id, status] of group) if (status.role === 'leader' && !holds(status, group, id)) return false;
    return true;
  };
}

function forEveryPair(holds: (a: Status, b: Status) => boolean): Rule {
  return (group) => {
    const statuses = [...group.values()];
    return statuses.every((a) => statuses.every((b) => a === b || holds(a, b)));
  };
}

function majorityAgrees(leader: Status, group: Group, agrees: (voter: Status) => boolean): boolean {
  return mostVoters(leader, (id) => {
    const voter = group.get(id);
    return voter === undefined || agrees(voter);
  });
}

/** In a status, `epoch` is the term. */
const RULES: Readonly<Record<string, Rule>> = {
  'a majority remembers its vote for the leader': forEveryLeader((leader, group, id) => {
    const membersChangedSinceElection = leader.membersIndex > leader.noopIndex;
    if (membersChangedSinceElection) return true;
    const remembers = ({ epoch, vote }: Status): boolean =>
      epoch > leader.epoch || (epoch === leader.epoch && vote === id);
    return majorityAgrees(leader, group, remembers);
  }),
  'a majority has the committed entries on disk': forEveryLeader((leader, group) => {
    // Until then, the commit index was reached in an earlier term or with other members.
    if (leader.commitIndex < Math.max(leader.noopIndex, leader.membersIndex)) return true;
    const hasEntries = ({ durableIndex, durableTerm }: Status): boolean =>
      durableIndex >= leader.commitIndex && durableTerm >= leader.epoch;
    return majorityAgrees(leader, group, hasEntries);
  }),
  'a majority refuses votes while a lease holds': forEveryLeader((leader, group) => {
    if (leader.holdsLease !== true) return true;
    const hasLaterLeader = group
      .values()
      .some(({ role, epoch }) => role === 'leader' && epoch > leader.epoch);
    return !hasLaterLeader && majorityAgrees(leader, group, (voter) => voter.keepsLease === true);
  }),
  'no follower is ahead of its leader': forEveryPair((leader, other) => {
    if (leader.role !== 'leader' || other.epoch > leader.epoch) return true;
    // A new leader may not know yet that the entries before its no-op are committed.
    return other.commitIndex <= Math.max(leader.commitIndex, leader.noopIndex - 1);
  }),
  'equal logs have equal members': forEveryPair(
    (a, b) => a.lastIndex !== b.lastIndex || a.lastTerm !== b.lastTerm || equal(a.voters, b.voters),
  ),
  'snapshots of one index are equal': forEveryPair(
    (a, b) => a.snapshotIndex !== b.snapshotIndex || a.snapshotChecksum === b.snapshotChecksum,
  ),
};

/** @param replicasOf the statuses of a node's replicas, one for each Raft group, in the same order on all nodes */
export function raftInvariants(
  replicasOf: (status: NodeStatus) => readonly NodeStatus[] = (status) => [status],
): Record<string, Invariant> {
  // The harness passes the same object of statuses to every rule, so the grouping is cached.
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
