/** The node program. Every node owns some keys, coordinates requests for all keys, and keeps hints for other nodes. */
import { equal, type JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeProgram, RunningNode } from '../../harness/node/program.ts';
import { withinLimits } from '../lib/sizes.ts';
import { AntiEntropy } from './anti-entropy.ts';
import { Coordinator } from './coordinator.ts';
import { eraOf, has, union } from './dots.ts';
import { Hints, type Hint } from './hints.ts';
import type { Compared, Exchange, Exchanged } from './messages.ts';
import { dynamoOptions } from './options.ts';
import { Peers } from './peers.ts';
import { Replica } from './replica.ts';
import { membersOf, requestsTo } from './requests.ts';
import { Rounds } from './rounds.ts';
import { isSmall, joinOf, pieceOf } from './versions.ts';
import { isSameRound, isSettled } from './view.ts';

/** `options` override those of the target. */
const CORRECT = { Coordinator, Replica, Hints, AntiEntropy, options: {} as JsonObject };

type Parts = typeof CORRECT;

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
    if (message.f === 'compare') return whenViewIsDurable(replica, antiEntropy.answer(from, message));
    rounds.hear(from, message);
    return {};
  });
  const antiEntropy: AntiEntropy = new parts.AntiEntropy(context, replica, peers);
  const coordinator = new parts.Coordinator({ context, options, replica, peers });
  // A hint goes to all owners if its node no longer owns the key, or while the other copies may be on leaving nodes.
  const send = ({ owner, key, versions }: Hint): Promise<boolean> => {
    const owners = replica.ownersOf(key);
    return peers.push(isSettled(replica.view) && owners.includes(owner) ? [owner] : owners, key, versions);
  };
  const transfer = async (): Promise<boolean> => {
    const { era } = replica.view;
    await coordinator.drained();
    const results = await Promise.all([hints.handOver(send), antiEntropy.handOver(), antiEntropy.fetchAll()]);
    const isOnDisk = hints.mark();
    await hints.durable();
    if (results.includes(false)) return false;
    always(isOnDisk() && !hints.hasOlderThan(era - 1), 'a round leaves no hints from before the last era');
    return true;
  };
  const rounds: Rounds = new Rounds({ context, replica, peers, w: options.w, transfer });
  // Cached, because the simulator asks for the status after each event.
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
async function whenViewIsDurable(replica: Replica, answer?: Compared): Promise<Compared | undefined> {
  const { view } = replica;
  const isOnDisk = replica.mark();
  if (!isSettled(view)) await replica.durable();
  always(isSettled(view) || isOnDisk(), 'a new owner is answered only when its view is durable here');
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
  assertRecent(replica, request);
  if (owner !== undefined) hints.hold(owner, key, versions);
  const copy = owner === undefined ? replica.merge(key, versions) : hints.held(key);
  const store = owner === undefined ? replica : hints;
  const isOnDisk = store.mark();
  context.failPoint('merged');
  await store.durable();
  always(isOnDisk(), 'an answer shows only durable versions');
  context.failPoint('durable');
  const { pieceBytes } = replica.options;
  if (except === undefined)
    return isSmall(copy, pieceBytes) ? { versions: copy, more: false } : { versions: [], more: true };
  const wanted = copy.filter(({ dot }) => !has(except, dot));
  const piece = pieceOf(wanted, pieceBytes);
  if (piece.length === wanted.length) return { versions: piece, more: false };
  return { versions: piece, more: true, replaced: union(wanted.slice(piece.length).map(({ past }) => past)) };
}

/** Asserts the limits on the age of a request, on which the count of eras in rounds.ts relies. */
function assertRecent({ view: local }: Replica, { view, kind, versions }: Exchange): void {
  always(equal(view.changes, local.changes), 'a request counts only under the members of its sender');
  if (kind === 'repair') always(view.era === local.era, 'stored versions travel within one era');
  else
    for (const { dot } of versions) always(local.era - eraOf(dot[0]) <= 1, 'a write is at most one era old');
  sometimes(versions.length > 0 && view.era < local.era, 'a write of the last era is accepted');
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
