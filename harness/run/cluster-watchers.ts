/**
 * Polls a cluster for two events that nothing else would report: a node that dies although no fault affects it, which
 * is a failure of the target, and a runtime that has gone away, for which the target must not be blamed.
 */
import type { Cluster } from '../cluster/cluster.ts';
import type { FaultLedger } from '../cluster/ledger.ts';
import { UsageError } from '../base/errors.ts';
import type { NodeId } from '../node/program.ts';
import type { Bell } from '../base/time.ts';

/** A shorter interval would notice an event sooner, but each poll is a request to the runtime. */
const POLL_INTERVAL_MS = 1000;
/** Failed polls in a row after which the runtime counts as gone. A busy machine may respond late once or twice. */
const RUNTIME_FAILURES_MAX = 3;
/**
 * Polls in a row that must find a node down before it counts as dead. One poll is not enough: a fault that waits for
 * a crash takes responsibility for the node only after it has noticed the crash.
 */
const POLLS_UNTIL_DEAD = 2;

/** Calls `onDeath` each time a member goes down although no fault affects it, until `stop` aborts. Never rejects. */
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

/** Polls the runtime until `signal` aborts. If several polls in a row fail, calls `onGone` with the last error. */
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
