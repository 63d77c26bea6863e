/** The requests of clients. A malformed one gets a refusal that names the field, before anything happens. */
import { canonical, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeContext, type RequestHandler } from '../../harness/node/program.ts';
import { inOrder } from '../lib/node-order.ts';
import { malformed } from '../lib/requests.ts';
import { NOTHING_SEEN, seenAfter, type Seen } from './contexts.ts';
import type { Access, Coordinator } from './coordinator.ts';
import { isDots } from './dots.ts';
import type { Hints } from './hints.ts';
import type { DynamoOptions } from './options.ts';
import type { Replica } from './replica.ts';
import { digestOf, joinOf, pieceOf, type Version } from './versions.ts';
import { isSettled, joinersOf, leaversOf, ringOf, toggled } from './view.ts';

interface Node {
  readonly context: NodeContext;
  readonly options: DynamoOptions;
  readonly replica: Replica;
  readonly hints: Hints;
  readonly coordinator: Coordinator;
}

export function requestsTo(node: Node): Readonly<Record<string, RequestHandler>> {
  const { options, coordinator } = node;
  const write = async (body: JsonObject, content: Pick<Version, 'value' | 'isTombstone'>): Promise<Json> => {
    const access = parseAccess(body, options);
    const version = await coordinator.write(access, content, parseContext(body, 'context') ?? NOTHING_SEEN);
    return { context: { key: access.key, ...seenAfter(NOTHING_SEEN, [version]) } };
  };
  return {
    async read(body) {
      const access = parseAccess(body, options);
      const after = parseContext(body, 'after');
      const { versions, more } = await coordinator.read(access, after?.seen);
      sometimes(after !== undefined, 'a client reads siblings in pieces');
      return {
        values: versions.filter(({ isTombstone }) => isTombstone !== true).map(({ value }) => value),
        context: { key: access.key, ...seenAfter(after ?? NOTHING_SEEN, versions) },
        ...(more && { more }),
      };
    },
    write(body) {
      if (!Object.hasOwn(body, 'value')) throw malformed('value', 'is missing');
      return write(body, { value: body['value'] });
    },
    delete(body) {
      if (parseContext(body, 'context') === undefined)
        throw malformed('context', 'is missing; read the key first, and send the context from that response');
      return write(body, { value: null, isTombstone: true });
    },
    copy: (body) => copy(node, keyOf(body)),
    members: (body) => changeMembers(node, body),
  };
}

/**
 * This node's own versions of the key, as an owner or for others. Null if it is no owner and has none. `rest` is the
 * digest of the versions that do not fit into the answer.
 */
async function copy({ context, options, replica, hints }: Node, key: string): Promise<Json> {
  const isOwner = replica.ownersOf(key).includes(context.id);
  const held = joinOf(options)(replica.copy(key), hints.held(key));
  await Promise.all([replica.durable(), hints.durable()]);
  const versions = pieceOf(held);
  const rest = held.slice(versions.length);
  return {
    versions: isOwner || held.length > 0 ? versions : null,
    ...(rest.length > 0 && { rest: digestOf(rest) }),
  };
}

/** Adds or removes a member, if the body names one. The answer does not wait until the keys have moved. */
async function changeMembers(node: Node, body: JsonObject): Promise<Json> {
  const { replica } = node;
  const adds = Object.hasOwn(body, 'add');
  const removes = Object.hasOwn(body, 'remove');
  if (adds && removes) throw malformed('remove', 'cannot be combined with "add"; send two requests');
  if (adds) decideChange(node, 'add', body['add']);
  if (removes) decideChange(node, 'remove', body['remove']);
  // The first wait lets decided changes into the view. The second is for what the node has learned meanwhile.
  await replica.durable();
  const answer = membersOf(replica);
  await replica.durable();
  return answer;
}

function decideChange({ context, options, replica }: Node, change: 'add' | 'remove', name: Json): void {
  const nodes = [context.id, ...context.peers].toSorted(inOrder);
  const node = nodes.find((each) => each === name);
  if (node === undefined) throw malformed(change, `must be one of the nodes ${nodes.join(', ')}`);
  const { intended } = replica;
  const { nodes: members } = ringOf(context, intended);
  const isMadeAlready = members.includes(node) === (change === 'add');
  if (isMadeAlready) return;
  const quorum = Math.max(options.r, options.w);
  if (change === 'remove' && members.length <= quorum)
    throw new Refusal(`a quorum needs ${quorum} members; add a node before you remove ${node}`);
  // The members' rounds do not wait for other nodes. Such a node could add itself while it is cut off, confirm writes,
  // and drop them as too old when it returns (rounds.ts).
  if (change === 'add' && members.length > 0 && !members.includes(context.id))
    throw new Refusal(
      `${context.id} is no member; ask one of ${members.toSorted(inOrder).join(', ')} to add ${node}`,
    );
  replica.decide(toggled(intended, node));
}

/**
 * `pending`: keys are moving. `joining`: the added nodes that still fetch theirs. `leaving`: the removed nodes that
 * should stay up. `epoch`: the number of changes.
 */
export function membersOf({ view, ring }: Replica): JsonObject {
  return {
    members: ring.nodes.toSorted(inOrder),
    pending: !isSettled(view),
    joining: joinersOf(view, ring),
    leaving: leaversOf(view, ring),
    epoch: Object.values(view.changes).reduce((sum, count) => sum + count, 0),
  };
}

/** The key as text. Keys can be any JSON but null. */
function keyOf({ key = null }: JsonObject): string {
  if (key === null) throw malformed('key', 'is missing');
  return canonical(key);
}

function parseAccess(body: JsonObject, { sloppy }: DynamoOptions): Access {
  const { strict = !sloppy } = body;
  if (typeof strict !== 'boolean') throw malformed('strict', 'must be true or false');
  return { key: keyOf(body), isStrict: strict };
}

/** Refuses the context of another key, because its dots would match versions that the client has not seen. */
function parseContext(body: JsonObject, field: string): Seen | undefined {
  const expectedKey = keyOf(body);
  const { [field]: context = null } = body;
  if (context === null) return undefined;
  const { seen = null, replacedIn = {}, key } = isJsonObject(context) ? context : ({} as JsonObject);
  if (!isDots(seen) || !isEras(replacedIn))
    throw malformed(field, 'must be the unchanged context from an earlier response');
  if (key !== expectedKey) throw malformed(field, 'belongs to another key');
  return { seen, replacedIn };
}

function isEras(value: Json): value is Seen['replacedIn'] {
  return isJsonObject(value) && Object.values(value).every(Number.isSafeInteger);
}
