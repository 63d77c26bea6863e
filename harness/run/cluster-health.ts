/**
 * Checks that a cluster is healthy: every node responds to a probe, and messages travel on every link between two
 * nodes. A run checks this at its start, because a violation on a broken cluster says nothing about the target. It
 * checks again after the faults are healed, because a fault may have outlived its healing.
 *
 * Two watchers poll during the run (see drive/). `watchNodes` notices nodes that die without a fault. `watchRuntime`
 * notices that the runtime itself, such as Docker, is gone, so that the target is not blamed for the failed operations.
 *
 * No probe checks that a cluster starts empty, since no query fits every target. Runtimes give each run new disks, and
 * the process runtime refuses data directories that hold files.
 */
import { type Cluster, allLinks, linkName } from '../cluster/cluster.ts';
import type { FaultLedger } from '../cluster/ledger.ts';
import { probeHealth, silentLinks } from '../cluster/probe.ts';
import { HarnessError, UsageError } from '../base/errors.ts';
import type { NodeId } from '../node/program.ts';
import { type Bell, NANOS_PER_MS } from '../base/time.ts';

/** How long a node may take to respond to a probe. It is generous, because the machine may be busy. */
const NODE_RESPONSE_LIMIT_MS = 5000;
/** How long a link may take to deliver a probe's message before the link counts as silent. */
const LINK_DELIVERY_LIMIT_MS = 5000;
const POLL_INTERVAL_MS = 1000;
/** Failed polls in a row after which the runtime counts as gone. A busy machine may respond late once or twice. */
const RUNTIME_FAILURES_MAX = 3;
/**
 * Polls in a row that must find a node down before it counts as dead. One poll is not enough: a fault that waits for
 * a crash takes responsibility for the node only after it has noticed the crash.
 */
const POLLS_UNTIL_DEAD = 2;

/** Throws a HarnessError that names the unresponsive nodes or the silent links of a cluster that has just started. */
export async function assertHealthy(cluster: Cluster): Promise<void> {
  if ((await findHealthProblem(cluster)) === undefined) return;
  // No fault is active yet, so the network may only be slow. The second try gives each probe all the time there is.
  const problem = await findHealthProblem(cluster, cluster.nodes, LINK_DELIVERY_LIMIT_MS);
  if (problem !== undefined) throw new HarnessError(`before the test began ${problem}; see the nodes' logs`);
}

/**
 * Describes why these nodes are not a healthy cluster. Returns undefined if they are healthy.
 *
 * @param nodes default: the nodes that the cluster started with
 * @param probeTimeoutMs the time limit for a single probe of a link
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

/** Why a cluster is not healthy after the faults. */
export interface HealthProblem {
  readonly why: string;
  /** The nodes that do not respond. Empty if the problem is something else, such as a silent link. */
  readonly nodes: readonly NodeId[];
  /** True if the system under test is to blame, and false if the harness may be. */
  readonly blamesSystem: boolean;
}

export interface AfterHealingOptions {
  /** False if the healing of some fault has failed. */
  readonly isHealed: boolean;
  /** How long a running node may take until it responds again. */
  readonly limitMs: number;
  readonly signal: AbortSignal;
  /** Whether a crash of the node has been reported already, in a run that restarts crashed nodes. */
  readonly hasCrashed?: (node: NodeId) => boolean;
}

/**
 * Waits until the cluster is healthy after its faults, and returns undefined if it is. Otherwise the system is blamed
 * for a running node that does not respond, and for a node that is down or not ready although all faults were healed.
 * The harness is blamed for silent links.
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
    const blamesSystem = states.every((state) => state === 'running' || (state === 'down' && isHealed));
    const areAllRunning = states.every((state) => state === 'running');
    const mayStillRespond = areAllRunning && cluster.time.now() < deadlineNs;
    const areAllExcused = isHealed && unresponsive.every(isCrashExcused);
    if (!mayStillRespond && areAllExcused) return undefined;
    if (!mayStillRespond || signal.aborted)
      return {
        why: describeUnresponsive(unresponsive),
        nodes: unresponsive,
        blamesSystem: blamesSystem && !signal.aborted,
      };
    await cluster.time.sleep(POLL_INTERVAL_MS, signal);
  }

  const why = await findLinkProblem(cluster, nodes);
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

/**
 * Polls the members of the cluster until `stop` aborts, and calls `onDeath` once each time a member goes down although
 * no fault affects it. Never rejects.
 *
 * @param ledger the record of which faults affect which nodes at present
 */
export async function watchNodes(
  ledger: FaultLedger,
  stop: Bell,
  onDeath: (node: NodeId) => void,
): Promise<void> {
  const { cluster } = ledger;
  const downPollsByNode = new Map<NodeId, number>();
  const poll = async (node: NodeId): Promise<void> => {
    const hasNoFault = (): boolean => ledger.healthy().includes(node);
    // The ledger is asked twice, because a fault may begin while the state is being read.
    const isDown = hasNoFault() && (await cluster.state(node)) === 'down' && hasNoFault();
    const downPolls = isDown ? (downPollsByNode.get(node) ?? 0) + 1 : 0;
    downPollsByNode.set(node, downPolls);
    if (downPolls === POLLS_UNTIL_DEAD && !stop.aborted) onDeath(node);
  };
  while (!stop.aborted) {
    await Promise.allSettled(ledger.members().map(poll));
    await cluster.time.sleep(POLL_INTERVAL_MS, stop);
  }
}

/**
 * Polls the runtime for the state of a node until `signal` aborts. If several polls in a row fail, the function calls
 * `onGone` with the last error, and ends.
 */
export async function watchRuntime(
  cluster: Cluster,
  signal: AbortSignal,
  onGone: (error: unknown) => void,
): Promise<void> {
  const [node] = cluster.nodes;
  let failuresInARow = 0;
  while (!signal.aborted) {
    try {
      await cluster.state(node);
      failuresInARow = 0;
    } catch (error) {
      failuresInARow++;
      // A UsageError means that this program cannot be tested here, so further polls would fail too.
      if (failuresInARow === RUNTIME_FAILURES_MAX || error instanceof UsageError) {
        onGone(error);
        return;
      }
    }
    await cluster.time.sleep(POLL_INTERVAL_MS, signal);
  }
}
