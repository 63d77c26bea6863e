/**
 * The node program. All nodes are equal: each owns a part of the keys, coordinates requests for all keys, and keeps
 * hints for others. Broken variants replace a part, or an option.
 */
import { equal, type JsonObject } from '../../harness/base/json.ts';
import type { NodeContext, NodeProgram, RunningNode } from '../../harness/node/program.ts';
import { withinLimits } from '../lib/sizes.ts';
import { AntiEntropy, type AntiEntropyClass } from './anti-entropy.ts';
import { Coordinator, type CoordinatorClass } from './coordinator.ts';
import { has, union } from './dots.ts';
import { Hints, type Hint, type HintsClass } from './hints.ts';
import type { Compared, Exchange, Exchanged } from './messages.ts';
import { dynamoOptions } from './options.ts';
import { Peers } from './peers.ts';
import { Replica, type ReplicaClass } from './replica.ts';
import { membersOf, requestsTo } from './requests.ts';
import { Rounds } from './rounds.ts';
import { isSmall, joinOf, pieceOf } from './versions.ts';
import { isSameRound, isSettled } from './view.ts';

export interface Parts {
  readonly Coordinator: CoordinatorClass;
  readonly Replica: ReplicaClass;
  readonly Hints: HintsClass;
  readonly AntiEntropy: AntiEntropyClass;
  /** Options that override the target's. */
  readonly options: JsonObject;
}

const CORRECT: Parts = { Coordinator, Replica, Hints, AntiEntropy, options: {} };

export function dynamoProgram(replaced: Partial<Parts> = {}): NodeProgram {
  const parts = { ...CORRECT, ...replaced };
  return { start: (context) => start(context, parts) };
}

async function start(context: NodeContext, parts: Parts): Promise<RunningNode> {
  const firstMembers = 1 + context.peers.length - context.spares.length;
  const options = dynamoOptions({ ...context.options, ...parts.options }, firstMembers);
  const replica = new parts.Replica(context, options);
  const hints = new parts.Hints(context, joinOf(options));
  await Promise.all([replica.recover(), hints.recover()]);

  const peers: Peers = new Peers(context, replica, (from, message) => {
    if (message.f === 'exchange') return exchange({ context, replica, hints }, message);
    if (message.f === 'compare') return onceViewIsSafe(replica, antiEntropy.answer(from, message));
    rounds.hear(from, message);
    return {};
  });
  const antiEntropy: AntiEntropy = new parts.AntiEntropy(context, replica, peers);
  const coordinator = new parts.Coordinator({ context, options, replica, peers });
  // A hint goes to all owners if its own has lost the key, or if the write's other copies may be on nodes that leave.
  const send = ({ owner, key, versions }: Hint): Promise<boolean> => {
    const owners = replica.ownersOf(key);
    return peers.push(isSettled(replica.view) && owners.includes(owner) ? [owner] : owners, key, versions);
  };
  const transfer = async (): Promise<boolean> => {
    await coordinator.drained();
    const results = await Promise.all([hints.handOver(send), antiEntropy.handOver(), antiEntropy.fetchAll()]);
    await hints.durable();
    return !results.includes(false);
  };
  const rounds: Rounds = new Rounds({ context, replica, peers, w: options.w, transfer });
  // The simulator asks for the status after each event.
  let members: JsonObject;
  replica.onView = () => {
    members = membersOf(replica);
    hints.dropOld(replica.view.era);
    void rounds.run();
  };
  replica.onView();
  void antiEntropy.run();
  void hints.run(send);

  context.clients.serve(withinLimits(requestsTo({ context, options, replica, hints, coordinator })));
  return { status: () => ({ role: 'replica', ...replica.counts, hints: hints.size, ...members }) };
}

/**
 * A new owner compares its keys only once in a round. If a crash then undid the change of members here, this node would
 * confirm writes for the former owners again.
 */
async function onceViewIsSafe(replica: Replica, answer?: Compared): Promise<Compared | undefined> {
  if (!isSettled(replica.view)) await replica.durable();
  return answer;
}

interface Stores {
  readonly context: NodeContext;
  readonly replica: Replica;
  readonly hints: Hints;
}

/** Stores the offered versions, as an owner or as hints, and returns the copy. Undefined rejects the request. */
async function exchange(stores: Stores, request: Exchange): Promise<Exchanged | undefined> {
  if (!accepts(stores, request)) return undefined;
  const { context, replica, hints } = stores;
  const { key, versions, for: owner, except } = request;
  if (owner !== undefined) hints.hold(owner, key, versions);
  const copy = owner === undefined ? replica.merge(key, versions) : hints.held(key);
  context.failPoint('merged');
  await (owner === undefined ? replica : hints).durable();
  context.failPoint('durable');
  if (except === undefined)
    return isSmall(copy) ? { versions: copy, more: false } : { versions: [], more: true };
  const wanted = copy.filter(({ dot }) => !has(except, dot));
  const piece = pieceOf(wanted);
  if (piece.length === wanted.length) return { versions: piece, more: false };
  return { versions: piece, more: true, replaced: union(wanted.slice(piece.length).map(({ past }) => past)) };
}

/**
 * Whether this node is responsible for the request, and the sender's view was recent enough for its kind. A sender that
 * has missed a change of members would count confirmations of nodes that may be shut down at any moment.
 */
function accepts({ context, replica }: Stores, { view, kind, key, for: owner }: Exchange): boolean {
  const responsible = owner === undefined ? replica.ownersOf(key) : replica.ring.nodes;
  if (!responsible.includes(context.id)) return false;
  if (kind === 'repair') return isSameRound(view, replica.view);
  return view.era >= replica.view.era - 1 && equal(view.changes, replica.view.changes);
}
