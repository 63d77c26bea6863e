/**
 * The client. It keeps the values and the context that it has last seen of each key. A write or a delete sends that
 * context, and so replaces exactly those values. The operation's result is the list of the replaced values.
 *
 * The client changes its node every second, and after a failure. Otherwise all clients would gather at the node that
 * was never down, and would all wait when that node fails.
 */
import {
  completionOf,
  type ClientContext,
  type ClientFactory,
  type Completion,
} from '../../harness/client/client.ts';
import type { Reply } from '../../harness/cluster/cluster.ts';
import { canonical, equal, type Json, type JsonObject } from '../../harness/base/json.ts';
import { withLargeValues } from '../lib/large-values.ts';
import { waryCalls } from '../lib/wary-calls.ts';
import { isBlindWrite, isStrictKey } from '../workloads/siblings.ts';

const STAY_MS = 1000;
const POLL_MS = 100;
const COPY_MS = 500;
/** A comparison of copies shows only the beginning of a long text. */
const TEXT_LENGTH_MAX = 100;

interface Seen {
  readonly values: readonly Json[];
  readonly context: Json;
}

const NOTHING: Seen = { values: [], context: null };

export const client: ClientFactory = (context) => {
  const valueOperations = valueClient(context);
  return {
    // Copies show only the beginnings of large values, which `withLargeValues` would report as damage.
    invoke: (invocation, timeoutMs) =>
      invocation.f === 'copies'
        ? copies(context, invocation.key ?? null, timeoutMs)
        : valueOperations.invoke(invocation, timeoutMs),
  };
};

const valueClient = withLargeValues((context) => {
  const seen = new Map<string, Seen>();
  const call = waryCalls(context);
  let { node } = context;
  let switchAt = context.now() + STAY_MS;
  const request = async (f: string, body: JsonObject, timeoutMs: number): Promise<Reply> => {
    const deadline = context.now() + timeoutMs;
    const near = context.near ?? context.nodes;
    if (context.now() >= switchAt) {
      node = context.random.pick(near);
      switchAt = context.now() + STAY_MS;
    }
    const others = near.filter((other) => other !== node);
    for (;;) {
      const reply = await call(node, f, body, deadline - context.now());
      const isGone = reply.kind === 'refused' && reply.unreachable === true;
      if (!isGone || others.length === 0 || context.now() >= deadline) return reply;
      [node] = others.splice(context.random.int(others.length), 1);
    }
  };
  return {
    async invoke({ f, key = null, value }, timeoutMs): Promise<Completion> {
      const name = canonical(key);
      const before = isBlindWrite(value) ? NOTHING : (seen.get(name) ?? NOTHING);
      if (f === 'delete' && before.context === null) return { type: 'fail', error: 'the key was not read' };
      const deadline = context.now() + timeoutMs;
      const access = { key, ...(isStrictKey(key) && { strict: true }) };
      const values: Json[] = f === 'write' ? [value] : [];
      let body: JsonObject = f === 'read' ? access : { ...access, value, context: before.context };
      // A read takes several requests if the siblings do not fit into one answer.
      for (let leftMs = timeoutMs; ; leftMs = Math.max(1, deadline - context.now())) {
        const reply = await request(f, body, leftMs);
        if (reply.kind !== 'answer') {
          switchAt = 0;
          return completionOf(reply, node);
        }
        const { values: piece = [], context: after = null, more } = reply.body as JsonObject;
        for (const sibling of piece as readonly Json[]) values.push(sibling);
        body = { ...access, after };
        if (more === true) continue;
        seen.set(name, { values, context: after });
        return { type: 'ok', value: f === 'read' ? values : before.values, node };
      }
    },
  };
});

/** The versions in an answer to `copy`, without long texts. The digest of versions that were left out comes last. */
function shortCopy({ versions, rest = null }: JsonObject): Json {
  const short = (versions as readonly JsonObject[]).map(({ dot, past, value, isTombstone = false }) => ({
    dot,
    past,
    value: typeof value === 'string' ? value.slice(0, TEXT_LENGTH_MAX) : value,
    ...(isTombstone === true && { isTombstone }),
  }));
  return rest === null ? short : [...short, { rest }];
}

/** Waits until all nodes that have versions of the key have the same ones, and returns them by node. */
async function copies(context: ClientContext, key: Json, timeoutMs: number): Promise<Completion> {
  const deadline = context.now() + timeoutMs;
  for (;;) {
    const replies = await Promise.all(
      context.nodes.map(async (node) => ({
        node,
        reply: await context.call(node, 'copy', { key }, COPY_MS),
      })),
    );
    const silent = replies.filter(({ reply }) => reply.kind !== 'answer').map(({ node }) => node);
    const found = replies.flatMap(({ node, reply }): [string, Json][] => {
      const copy = reply.kind === 'answer' ? (reply.body as JsonObject) : { versions: null };
      return copy['versions'] === null ? [] : [[node, shortCopy(copy)]];
    });
    const value = Object.fromEntries(found);
    const isEqual = found.every(([, versions]) => equal(versions, found[0][1]));
    if (silent.length === 0 && isEqual) return { type: 'ok', value };
    if (context.now() + POLL_MS + COPY_MS > deadline) {
      return { type: 'fail', error: silent.length > 0 ? { silent } : { copies: value } };
    }
    await context.sleep(POLL_MS);
  }
}
