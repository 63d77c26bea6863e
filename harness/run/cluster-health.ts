/**
 * Checks that every node responds to a probe, and that every link delivers messages. A run checks this at its start,
 * because a violation on a broken cluster says nothing about the target, and again after the faults are healed.
 */
import { type Cluster, allLinks, linkName } from '../cluster/cluster.ts';
import { probeHealth, silentLinks } from '../cluster/probe.ts';
import { HarnessError } from '../base/errors.ts';
import type { NodeId } from '../node/program.ts';
import { NANOS_PER_MS } from '../base/time.ts';

/** How long a node may take to respond to a probe. It is generous, because the machine may be busy. */
const NODE_RESPONSE_LIMIT_MS = 5000;
const LINK_DELIVERY_LIMIT_MS = 5000;
const POLL_INTERVAL_MS = 1000;

/** Throws a HarnessError that names the unresponsive nodes or the silent links of a cluster that has just started. */
export async function assertHealthy(cluster: Cluster): Promise<void> {
  if ((await findHealthProblem(cluster)) === undefined) return;
  // No fault is active yet, so a silent link may only be slow. In the second try, a single probe may take as long as
  // all probes of that link together.
  const problem = await findHealthProblem(cluster, cluster.nodes, LINK_DELIVERY_LIMIT_MS);
  if (problem !== undefined) throw new HarnessError(`before the test began ${problem}; see the nodes' logs`);
}

/**
 * Describes why these nodes are not a healthy cluster. Returns undefined if they are healthy.
 *
 * @param nodes default: the nodes that the cluster started with
 * @param probeTimeoutMs the time limit for a single probe of a link. A link is probed until `LINK_DELIVERY_LIMIT_MS`.
 */
export async function findHealthProblem(
  cluster: Cluster,
  nodes: readonly NodeId[] = cluster.nodes,
  probeTimeoutMs?: number,
): Promise<string | undefined> {
  const unresponsive = await findUnresponsiveNodes(cluster, nodes);
  return unresponsive.length > 0
    ? describeUnresponsive(unresponsive)
    : findLinkProblem(cluster, nodes, probeTimeoutMs);
}

export interface HealthProblem {
  readonly why: string;
  /** The nodes that do not respond. Empty if the problem is something else, such as a silent link. */
  readonly nodes: readonly NodeId[];
  /** True if the system under test is to blame, and false if the harness may be. */
  readonly blamesSystem: boolean;
}

export interface AfterHealingOptions {
  readonly isHealed: boolean;
  /** How long a running node may take until it responds again. */
  readonly limitMs: number;
  readonly signal: AbortSignal;
  /** Whether a crash of the node has been reported already, in a run that restarts crashed nodes. */
  readonly hasCrashed?: (node: NodeId) => boolean;
}

/**
 * Waits until the cluster is healthy after its faults. Returns undefined if it is, and otherwise the first problem of
 * these three steps:
 *
 * 1. An external system must pass its readiness check. The system is to blame, unless a fault was not healed.
 * 2. Each node must respond to a probe. A running node gets `limitMs` for that, and a node that is down gets no time.
 *    The system is to blame for a running node, and for a node that is down although all faults were healed.
 * 3. Each link must deliver messages. The harness is to blame, since it has cut and restored the links.
 *
 * If all unresponsive nodes of step 2 have an excused crash, there is no problem, and step 3 is skipped. An interrupted
 * run never blames the system.
 */
export async function findProblemAfterHealing(
  cluster: Cluster,
  nodes: readonly NodeId[],
  { isHealed, limitMs, signal, hasCrashed }: AfterHealingOptions,
): Promise<HealthProblem | undefined> {
  const deadlineNs = cluster.time.now() + limitMs * NANOS_PER_MS;
  const whyNotReady = cluster.awaitReady === undefined ? undefined : await cluster.awaitReady(signal);
  if (whyNotReady !== undefined)
    return { why: whyNotReady, nodes: [], blamesSystem: isHealed && !signal.aborted };

  // All nodes were ready a moment ago, so an unresponsive node has crashed since. That is no new problem if the target
  // declares a supervisor for the node, or if a crash of the node has been reported.
  const isCrashExcused = (node: NodeId): boolean =>
    cluster.system?.supervised?.includes(node) === true || hasCrashed?.(node) === true;
  for (;;) {
    const unresponsive = await findUnresponsiveNodes(cluster, nodes);
    if (unresponsive.length === 0) break;
    const states = await Promise.all(unresponsive.map((node) => cluster.state(node).catch(() => undefined)));
    const areAllRunning = states.every((state) => state === 'running');
    const mayStillRespond = areAllRunning && cluster.time.now() < deadlineNs;
    const areAllExcused = isHealed && unresponsive.every(isCrashExcused);
    if (!mayStillRespond && areAllExcused) return undefined;
    if (!mayStillRespond || signal.aborted) {
      const isSystemsFault = states.every((state) => state === 'running' || (state === 'down' && isHealed));
      const blamesSystem = isSystemsFault && !signal.aborted;
      return { why: describeUnresponsive(unresponsive), nodes: unresponsive, blamesSystem };
    }
    await cluster.time.sleep(POLL_INTERVAL_MS, signal);
  }

  let why = await findLinkProblem(cluster, nodes);
  // The simulator's record proves that no fault is left, so a silent link may only be slow, and gets more time.
  if (why !== undefined && isHealed && cluster.record !== undefined)
    why = await findLinkProblem(cluster, nodes, LINK_DELIVERY_LIMIT_MS);
  return why === undefined ? undefined : { why, nodes: [], blamesSystem: false };
}

async function findUnresponsiveNodes(cluster: Cluster, nodes: readonly NodeId[]): Promise<NodeId[]> {
  const responded = await Promise.all(
    nodes.map((node) => probeHealth(cluster, node, NODE_RESPONSE_LIMIT_MS)),
  );
  return nodes.filter((_, index) => !responded[index]);
}

function describeUnresponsive(unresponsive: readonly NodeId[]): string {
  return `${unresponsive.join(', ')} did not respond within ${NODE_RESPONSE_LIMIT_MS} ms`;
}

async function findLinkProblem(
  cluster: Cluster,
  nodes: readonly NodeId[],
  probeTimeoutMs?: number,
): Promise<string | undefined> {
  // The links of a cluster that splitbrain did not start can be probed only if the user provides a way.
  if (cluster.links === undefined) return undefined;
  const silent = await silentLinks(cluster, allLinks(nodes), LINK_DELIVERY_LIMIT_MS, probeTimeoutMs);
  if (silent.length === 0) return undefined;
  return `no message was delivered on ${silent.map(linkName).join(', ')} within ${LINK_DELIVERY_LIMIT_MS} ms`;
}
