/**
 * The members of the cluster, as log entries set them (chapter 4), and the majorities that follow from them.
 *
 * There are two ways to change the members. With one server at a time (section 4.1), any majority of the old
 * members overlaps any majority of the new ones, so one entry is enough. With joint consensus (section 4.3),
 * any number of servers can change: a first entry holds the old and the new voters, and decisions need a
 * majority of both; once it is committed, a second entry holds the new voters alone.
 *
 * Learners (section 4.2.1) receive the log and do not vote. So a new server catches up before its vote counts.
 */
import { type Json, isJsonObject } from '../../harness/base/json.ts';
import { Refusal, type NodeId } from '../../harness/node/program.ts';
import { Configuration, reachedByQuorum } from '../lib/replicated-log/configuration.ts';

export type Members = {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** The old voters during a joint consensus, otherwise empty. */
  readonly outgoing: readonly NodeId[];
};

export function ofVoters(voters: readonly NodeId[]): Members {
  return { voters, learners: [], outgoing: [] };
}

export function isMembers(value: Json | undefined): value is Members {
  if (!isJsonObject(value)) return false;
  const { voters, learners, outgoing } = value;
  return [voters, learners, outgoing].every(
    (list) => Array.isArray(list) && list.every((node) => typeof node === 'string'),
  );
}

export type MembershipChange =
  /** Adds a learner. It becomes a voter when it has caught up, unless `learner` is true. */
  | { readonly add: NodeId; readonly learner: boolean }
  | { readonly remove: NodeId }
  /** Replaces all voters, by joint consensus. */
  | { readonly voters: readonly NodeId[] };

export function parseChange(body: Json, nodes: readonly NodeId[]): MembershipChange {
  const { add, remove, voters, learner } = isJsonObject(body) ? body : {};
  const isNode = (value: Json | undefined): value is NodeId => nodes.some((node) => node === value);
  if (isNode(add)) return { add, learner: learner === true };
  if (isNode(remove)) return { remove };
  const isVoterList = Array.isArray(voters) && voters.length > 0 && voters.every(isNode);
  if (isVoterList) return { voters: [...new Set(voters)] };
  throw new Refusal(
    'expected {"add":node}, {"add":node,"learner":true}, {"remove":node} or {"voters":[nodes]}, ' +
      `where each node is one of ${nodes.join(', ')}`,
  );
}

/**
 * The members after the first step of this change; undefined if nothing changes. Throws a Refusal for an
 * impossible change.
 */
export function applyChange(members: Members, change: MembershipChange): Members | undefined {
  const { voters, learners } = members;
  if ('voters' in change) {
    if (new Set(change.voters).symmetricDifference(new Set(voters)).size === 0) return undefined;
    return { voters: change.voters, learners: without(learners, change.voters), outgoing: voters };
  }
  if ('remove' in change) {
    const { remove } = change;
    if (learners.includes(remove)) return { ...members, learners: without(learners, [remove]) };
    if (!voters.includes(remove)) return undefined;
    if (voters.length === 1) throw new Refusal(`${remove} is the last voter`);
    return { ...members, voters: without(voters, [remove]) };
  }
  const known = voters.includes(change.add) || learners.includes(change.add);
  return known ? undefined : { ...members, learners: [...learners, change.add] };
}

export function promoteLearner(members: Members, node: NodeId): Members {
  return { ...members, voters: [...members.voters, node], learners: without(members.learners, [node]) };
}

export function leaveJointConsensus(members: Members): Members {
  return { ...members, outgoing: [] };
}

function without(nodes: readonly NodeId[], gone: readonly NodeId[]): NodeId[] {
  return nodes.filter((node) => !gone.includes(node));
}

/** Counts majorities. During a joint consensus it requires a majority of both the new and the old voters. */
export class Electorate {
  readonly members: Members;
  readonly #incoming: Configuration;
  readonly #outgoing: Configuration | undefined;

  constructor(members: Members) {
    this.members = members;
    this.#incoming = new Configuration(members.voters);
    this.#outgoing = members.outgoing.length === 0 ? undefined : new Configuration(members.outgoing);
  }

  get voters(): readonly NodeId[] {
    const { voters, outgoing } = this.members;
    return outgoing.length === 0 ? voters : [...new Set([...voters, ...outgoing])];
  }

  get replicas(): readonly NodeId[] {
    return [...new Set([...this.voters, ...this.members.learners])];
  }

  hasQuorum(ids: ReadonlySet<NodeId>): boolean {
    return this.#incoming.hasQuorum(ids) && (this.#outgoing?.hasQuorum(ids) ?? true);
  }

  /** The highest value that a majority has reached, or 0. `valueOf` returns how far one voter is. */
  reachedByQuorum(valueOf: (voter: NodeId) => number): number {
    const reached = reachedByQuorum(this.#incoming, valueOf);
    return this.#outgoing === undefined
      ? reached
      : Math.min(reached, reachedByQuorum(this.#outgoing, valueOf));
  }
}
