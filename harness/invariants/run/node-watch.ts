/**
 * Obtains the state of a cluster of node programs again and again, for node-checker.ts to test.
 *
 * The simulator shows all nodes at one moment. Real nodes respond one after another, and such a mixture of moments can
 * look wrong although the cluster never was. So a violation is *confirmed* only if a second round of requests finds no
 * change in the fields that the invariant read: all nodes then had these values between the two rounds (the "double
 * collect" of Afek and others, JACM 1993). Busy nodes may change too often for that, so a last check follows when the
 * clients have ended.
 */
import { equal, isJsonObject, received as copyAsJson, type Json, type JsonObject } from '../../base/json.ts';
import type { Cluster, Inspection } from '../../cluster/cluster.ts';
import type { NodeId } from '../../node/program.ts';
import type { Invariant } from '../../run/target/target.ts';
import { InvariantChecker, type InvariantCheckerOptions, type Violation } from './node-checker.ts';

/** The time between two checks. A status can be costly to compute, and each request disturbs a real node. */
const CHECK_INTERVAL_MS = { simulated: 10, real: 250 };
/** A real node that takes longer than this to respond is left out of a check. */
const RESPONSE_TIMEOUT_MS = 500;
/** How often the last check tries to confirm a violation before it reports the violation as unconfirmed. */
const LAST_CHECK_TRIES = 5;

export interface InvariantWatchOptions extends InvariantCheckerOptions {
  readonly cluster: Cluster;
}

interface InvariantWatch {
  readonly finish: () => Promise<void> | undefined;
}

export function watchInvariants(options: InvariantWatchOptions): InvariantWatch {
  const { cluster, signal } = options;
  const checker = new InvariantChecker(options);
  // Only the simulator can inspect its nodes without sending requests to them.
  const inspectSimulator = cluster.inspect?.bind(cluster);
  return inspectSimulator
    ? watchSimulator(inspectSimulator, checker)
    : watchRealNodes(cluster, checker, signal);
}

function watchSimulator(inspect: NonNullable<Cluster['inspect']>, checker: InvariantChecker): InvariantWatch {
  // The simulator reports a failed `always` at once, so only the target's invariants need an interval.
  const everyMs = checker.hasInvariants ? CHECK_INTERVAL_MS.simulated : undefined;
  inspect((inspection) => {
    const violation = checker.findViolation(inspection);
    if (violation !== undefined) checker.report(violation, { isConfirmed: true });
  }, everyMs);
  return { finish: () => undefined };
}

function watchRealNodes(cluster: Cluster, checker: InvariantChecker, signal: AbortSignal): InvariantWatch {
  void poll(cluster, checker, signal);
  return { finish: () => checkLastTime(cluster, checker) };
}

async function poll(cluster: Cluster, checker: InvariantChecker, signal: AbortSignal): Promise<void> {
  while (!checker.isOver) {
    await checkRealNodes(cluster, checker);
    await cluster.time.sleep(CHECK_INTERVAL_MS.real, signal);
  }
}

async function checkLastTime(cluster: Cluster, checker: InvariantChecker): Promise<void> {
  for (let tries = 1; !checker.isOver; tries++) {
    const unconfirmed = await checkRealNodes(cluster, checker);
    if (unconfirmed === undefined) return;
    if (tries >= LAST_CHECK_TRIES) checker.report(unconfirmed, { isConfirmed: false });
  }
}

/** Checks the nodes once, and reports a confirmed violation. Returns a violation that it could not confirm. */
async function checkRealNodes(cluster: Cluster, checker: InvariantChecker): Promise<Violation | undefined> {
  const failures = await fetchFromNodes(cluster, '_/assertions');
  const statuses = checker.hasInvariants ? await fetchFromNodes(cluster, '_/status') : {};
  // On these two paths, a node responds with the same objects that the simulator finds when it inspects a node.
  const violation = checker.findViolation({ failures, statuses } as Inspection);
  if (violation === undefined) return undefined;
  // A failed assertion concerns a single node, so it needs no second round.
  if (violation.kind === 'invariant') {
    const secondStatuses = await fetchFromNodes(cluster, '_/status');
    const invariant = checker.invariants[violation.name];
    const isUnchanged = equal(
      traceInvariant(invariant, violation.statuses),
      traceInvariant(invariant, secondStatuses),
    );
    if (!isUnchanged) return violation;
  }
  checker.report(violation, { isConfirmed: true });
  return undefined;
}

/** Requests the path from every node. Returns the responses by node, without the nodes that did not respond. */
async function fetchFromNodes(cluster: Cluster, path: string): Promise<JsonObject> {
  const ask = async (node: NodeId): Promise<[NodeId, Json][]> => {
    const reply = await cluster.call(node, path, {}, RESPONSE_TIMEOUT_MS);
    return reply.kind === 'answer' && isJsonObject(reply.body) ? [[node, reply.body]] : [];
  };
  const responses = await Promise.all([...cluster.nodes, ...cluster.spares].map(ask));
  return Object.fromEntries(responses.flat());
}

/**
 * Evaluates the invariant, and returns its result together with the fields that it read from each node's status. Two
 * rounds of statuses are compared by these fields alone, because other fields, such as a clock, may change at any time.
 */
function traceInvariant(invariant: Invariant, statuses: JsonObject): JsonObject {
  const fieldsRead: Record<NodeId, Record<string, Json>> = {};
  const tracedStatuses: Record<NodeId, JsonObject> = {};
  for (const [node, original] of Object.entries(statuses)) {
    // The invariant gets a copy, because it might change the status, as by sorting an array.
    const status = copyAsJson(original);
    if (!isJsonObject(status)) continue;
    fieldsRead[node] = {};
    tracedStatuses[node] = traceReads(status, fieldsRead[node]);
  }
  try {
    return { fieldsRead, holds: invariant(tracedStatuses) };
  } catch {
    // The next check reports that the invariant throws.
    return {};
  }
}

/** Wraps the status, so that each field that is read from it is also stored in `fieldsRead`. */
function traceReads(status: JsonObject, fieldsRead: Record<string, Json>): JsonObject {
  return new Proxy(status, {
    get(_, field: string) {
      if (Object.hasOwn(status, field)) fieldsRead[field] = status[field];
      return status[field];
    },
  });
}
