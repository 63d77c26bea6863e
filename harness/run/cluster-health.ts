/**
 * A test begins and ends on a cluster that is whole: every node answers and hears every other. Otherwise a violation
 * would tell nothing about the target, or a fault that should be gone would go on. While the test runs, the runtime
 * itself is watched: when a container engine goes away, every operation fails for a reason that is not the target's.
 *
 * No probe checks that a cluster starts empty, since no question fits every target. Runtimes give each run new disks,
 * and the process runtime refuses data directories that hold files.
 */
import { type Cluster, allLinks, linkName } from '../cluster/cluster.ts';
import type { FaultLedger } from '../cluster/ledger.ts';
import { probeHealth, silentLinks } from '../cluster/probe.ts';
import { HarnessError, UsageError } from '../base/errors.ts';
import type { NodeId } from '../node/program.ts';
import { type Bell, NANOS_PER_MS } from '../base/time.ts';

const ANSWER_MS = 5000;
const CARRY_MS = 5000;
const WATCH_INTERVAL_MS = 1000;
/** Failures in a row after which the runtime counts as gone. A busy machine may answer late once or twice. */
const WATCH_FAILURES_MAX = 3;

/**
 * Throws a HarnessError that names the nodes that do not answer and the links that are silent. No fault is in force
 * yet, so a slow link belongs to the network: links that short probes find silent are probed again with more time.
 */
export async function assertHealthy(cluster: Cluster): Promise<void> {
  const isHealthy = (await findHealthProblem(cluster)) === undefined;
  const problem = isHealthy ? undefined : await findHealthProblem(cluster, cluster.nodes, CARRY_MS);
  if (problem !== undefined) throw new HarnessError(`before the test began ${problem}; see the nodes' logs`);
}

/**
 * Why these nodes are not a healthy cluster, in words; undefined if they are.
 *
 * @param nodes default: the nodes that the cluster started with
 * @param roundMs a link counts as silent when a probe takes longer than this
 */
export async function findHealthProblem(
  cluster: Cluster,
  nodes: readonly NodeId[] = cluster.nodes,
  roundMs?: number,
): Promise<string | undefined> {
  const unresponsive = await findUnresponsiveNodes(cluster, nodes);
  return unresponsive.length > 0
    ? describeUnresponsive(unresponsive)
    : findLinkProblem(cluster, nodes, roundMs);
}

/** Why a cluster is not healthy after the faults. */
export interface HealthProblem {
  readonly why: string;
  /** The nodes that do not answer. */
  readonly nodes: readonly NodeId[];
  /** Whether the system is to blame, and not the harness. */
  readonly blamesSystem: boolean;
}

export interface Healing {
  /** False if the healing of some fault has failed. */
  readonly isHealed: boolean;
  /** Time that a running node gets to answer. */
  readonly limitMs: number;
  readonly signal: AbortSignal;
  /** Whether a crash of the node is a finding already, in a run that restarts it. */
  readonly hasCrashed?: (node: NodeId) => boolean;
}

/**
 * Blames the system for a running node that does not answer, and for a node that is down or not ready although all
 * faults were healed. Blames the harness for silent links.
 */
export async function findProblemAfterHealing(
  cluster: Cluster,
  nodes: readonly NodeId[],
  { isHealed, limitMs, signal, hasCrashed }: Healing,
): Promise<HealthProblem | undefined> {
  const deadline = cluster.time.now() + limitMs * NANOS_PER_MS;
  const unready = cluster.awaitReady === undefined ? undefined : await cluster.awaitReady(signal);
  if (unready !== undefined) return { why: unready, nodes: [], blamesSystem: isHealed && !signal.aborted };
  for (;;) {
    const unresponsive = await findUnresponsiveNodes(cluster, nodes);
    if (unresponsive.length === 0) break;
    const states = await Promise.all(unresponsive.map((node) => cluster.state(node).catch(() => undefined)));
    const blamesSystem = states.every((state) => state === 'running' || (state === 'down' && isHealed));
    const mayAnswer = blamesSystem && !states.includes('down') && cluster.time.now() < deadline;
    // These were ready a moment ago, so they have crashed since, which their supervisor excuses.
    const areExcused = unresponsive.every(
      (node) => cluster.system?.supervised?.includes(node) === true || hasCrashed?.(node) === true,
    );
    if (!mayAnswer && isHealed && areExcused) return undefined;
    if (!mayAnswer || signal.aborted)
      return {
        why: describeUnresponsive(unresponsive),
        nodes: unresponsive,
        blamesSystem: blamesSystem && !signal.aborted,
      };
    await cluster.time.sleep(WATCH_INTERVAL_MS, signal);
  }
  const why = await findLinkProblem(cluster, nodes);
  return why === undefined ? undefined : { why, nodes: [], blamesSystem: false };
}

async function findUnresponsiveNodes(cluster: Cluster, nodes: readonly NodeId[]): Promise<NodeId[]> {
  const health = await Promise.all(nodes.map((node) => probeHealth(cluster, node, ANSWER_MS)));
  return nodes.filter((_, index) => !health[index]);
}

function describeUnresponsive(unresponsive: readonly NodeId[]): string {
  return `${unresponsive.join(', ')} did not respond within ${ANSWER_MS} ms`;
}

async function findLinkProblem(
  cluster: Cluster,
  nodes: readonly NodeId[],
  roundMs?: number,
): Promise<string | undefined> {
  // The links of an already running cluster can be probed only if the user provides a way.
  if (cluster.links === undefined) return undefined;
  const silent = await silentLinks(cluster, allLinks(nodes), CARRY_MS, roundMs);
  if (silent.length === 0) return undefined;
  return `no message was delivered on ${silent.map(linkName).join(', ')} within ${CARRY_MS} ms`;
}

/** Calls `died` once for each time that a member is found down although no fault holds it. Never rejects. */
export async function watchNodes(
  ledger: FaultLedger,
  stop: Bell,
  died: (node: NodeId) => void,
): Promise<void> {
  const { cluster } = ledger;
  const looksDown = new Map<NodeId, number>();
  const look = async (node: NodeId): Promise<void> => {
    const isFree = (): boolean => ledger.healthy().includes(node);
    const isDown = isFree() && (await cluster.state(node)) === 'down' && isFree();
    looksDown.set(node, isDown ? (looksDown.get(node) ?? 0) + 1 : 0);
    // The first look is not enough: a fault that waits for a crash holds the node only when it has noticed.
    if (looksDown.get(node) === 2 && !stop.aborted) died(node);
  };
  while (!stop.aborted) {
    await Promise.allSettled(ledger.members().map(look));
    await cluster.time.sleep(WATCH_INTERVAL_MS, stop);
  }
}

/**
 * Calls `gone` with the error when the runtime fails several times in a row to tell a node's state. Ends with the
 * signal.
 */
export async function watchRuntime(
  cluster: Cluster,
  signal: AbortSignal,
  gone: (error: unknown) => void,
): Promise<void> {
  const [node] = cluster.nodes;
  let failures = 0;
  while (!signal.aborted) {
    try {
      await cluster.state(node);
      failures = 0;
    } catch (error) {
      failures++;
      // A UsageError means that this program cannot be tested here: the third try would fail like the first.
      if (failures === WATCH_FAILURES_MAX || error instanceof UsageError) {
        gone(error);
        return;
      }
    }
    await cluster.time.sleep(WATCH_INTERVAL_MS, signal);
  }
}
