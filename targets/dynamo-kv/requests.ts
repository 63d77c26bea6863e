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
    const access = accessOf(body, options);
    const version = await coordinator.write(access, content, seenOf(body, 'context') ?? NOTHING_SEEN);
    return { context: { key: access.key, ...seenAfter(NOTHING_SEEN, [version]) } };
  };
  return {
    async read(body) {
      const [access, after] = [accessOf(body, options), seenOf(body, 'after')];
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
      if (seenOf(body, 'context') === undefined)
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
  const all = joinOf(options)(replica.copy(key), hints.held(key));
  await Promise.all([replica.durable(), hints.durable()]);
  const versions = pieceOf(all);
  const rest = all.slice(versions.length);
  return {
    versions: isOwner || all.length > 0 ? versions : null,
    ...(rest.length > 0 && { rest: digestOf(rest) }),
  };
}

/** Adds or removes a member, if the body names one. The answer does not wait until the keys have moved. */
async function changeMembers({ context, options, replica }: Node, body: JsonObject): Promise<Json> {
  const [field, other] = ['add', 'remove'].filter((name) => Object.hasOwn(body, name)) as Partial<string[]>;
  if (other !== undefined) throw malformed('remove', 'cannot be combined with "add"; send two requests');
  if (field !== undefined) {
    const nodes = [context.id, ...context.peers].toSorted(inOrder);
    const node = nodes.find((name) => name === body[field]);
    if (node === undefined) throw malformed(field, `must be one of the nodes ${nodes.join(', ')}`);
    const { intended } = replica;
    const { nodes: members } = ringOf(context, intended);
    if (members.includes(node) === (field === 'remove')) {
      const least = Math.max(options.r, options.w);
      if (field === 'remove' && members.length <= least)
        throw new Refusal(`a quorum needs ${least} members; add a node before you remove ${node}`);
      // The members' rounds do not wait for other nodes. Such a node could add itself while it is cut off, confirm
      // writes, and drop them as too old when it returns (rounds.ts).
      if (field === 'add' && members.length > 0 && !members.includes(context.id))
        throw new Refusal(
          `${context.id} is no member; ask one of ${members.toSorted(inOrder).join(', ')} to add ${node}`,
        );
      replica.decide(toggled(intended, node));
    }
  }
  // The first wait lets decided changes into the view. The second is for what the node has learned meanwhile.
  await replica.durable();
  const answer = membersOf(replica);
  await replica.durable();
  return answer;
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

function accessOf(body: JsonObject, { sloppy }: DynamoOptions): Access {
  const { strict = !sloppy } = body;
  if (typeof strict !== 'boolean') throw malformed('strict', 'must be true or false');
  return { key: keyOf(body), isStrict: strict };
}

/**
 * The context in this field, if there is one. A context of another key is refused, because its dots would match
 * versions that the client has not seen.
 */
function seenOf(body: JsonObject, field: string): Seen | undefined {
  const [key, { [field]: context = null }] = [keyOf(body), body];
  if (context === null) return undefined;
  const { seen = null, replacedIn = {}, key: own } = isJsonObject(context) ? context : ({} as JsonObject);
  if (!isDots(seen) || !isEras(replacedIn))
    throw malformed(field, 'must be the unchanged context from an earlier response');
  if (own !== key) throw malformed(field, 'belongs to another key');
  return { seen, replacedIn };
}

function isEras(value: Json): value is Seen['replacedIn'] {
  return isJsonObject(value) && Object.values(value).every(Number.isSafeInteger);
}
