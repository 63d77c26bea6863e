/**
 * Requests changes of membership in the background until the nodes' views show them, as jepsen.nemesis.membership does.
 * A request may be refused, lost or pending for as long as other faults last, and the nemesis must not wait for that.
 */
import type { Reply } from '../../harness/cluster/cluster.ts';
import type { FaultLedger } from '../../harness/cluster/fault.ts';
import type { Membership, MembershipChange } from '../../harness/cluster/membership.ts';
import { probeHealth, ANSWER_MS } from '../../harness/cluster/probe.ts';
import { messageOf } from '../../harness/base/errors.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { BackgroundLoop } from '../common/background-loop.ts';

/** How long to wait for a change that no fault hinders. A hindered one goes on in the background. */
const UNHINDERED_WAIT_MS = 5000;
/** How long to wait even for a hindered change, because the other fault may end soon. */
const HINDERED_WAIT_MS = 500;
const POLL_MS = 50;

type OnRemoved = (node: NodeId) => Promise<void>;

/** Makes the changes in order. `onRemoved` is called for each node whose removal has succeeded. */
export class MembershipChanges {
  readonly #ledger: FaultLedger;
  readonly #changes: MembershipChange[];
  readonly #loop: BackgroundLoop;
  #requests = 0;
  #isRequestPending = false;
  #leaderHint: NodeId | undefined;
  #lastReply = 'nobody answered yet';

  constructor(ledger: FaultLedger, changes: readonly MembershipChange[], onRemoved?: OnRemoved) {
    this.#ledger = ledger;
    this.#changes = [...changes];
    this.#loop = new BackgroundLoop(ledger.cluster.time, (loop) => this.#step(loop, onRemoved));
    void this.#loop.start();
  }

  /** Waits until all changes have succeeded, `hindered` returns true, or time is up. */
  async settled(hindered: () => Promise<boolean>): Promise<void> {
    const { time } = this.#ledger.cluster;
    const begun = time.now();
    for (;;) {
      const waitedMs = (time.now() - begun) / NANOS_PER_MS;
      if (this.#changes.length === 0 || this.#loop.failure !== undefined || waitedMs > UNHINDERED_WAIT_MS)
        return;
      if (waitedMs > HINDERED_WAIT_MS && (await hindered())) return;
      await time.sleep(POLL_MS);
    }
  }

  /** The change that has not succeeded yet and the last answer to it; undefined when there is none. */
  get obstacle(): string | undefined {
    if (this.#loop.failure !== undefined) return this.#loop.failure.evidence;
    const next = this.#changes.at(0);
    return next === undefined ? undefined : `to ${next.change} ${next.node} is open: ${this.#lastReply}`;
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async #step({ pause }: BackgroundLoop, onRemoved?: OnRemoved): Promise<void> {
    const next = this.#changes.at(0);
    if (next !== undefined) {
      const view = await this.#ledger.surveyMembers();
      // A pending change might undo this one.
      if (view !== undefined && !view.pending && isDone(next, view.members)) {
        if (next.change === 'remove') await onRemoved?.(next.node);
        this.#changes.shift();
        return;
      }
      if (!this.#isRequestPending && view?.pending !== true) await this.#ask(next);
    }
    await pause(POLL_MS);
  }

  /** Asks the node that an answer named, else the leader, else one node after another. */
  async #ask(change: MembershipChange): Promise<void> {
    const { membership } = this.#ledger;
    const healthy = this.#ledger.healthy();
    const node =
      this.#leaderHint ?? (await this.#ledger.leader()) ?? healthy.at(this.#requests % healthy.length);
    this.#leaderHint = undefined;
    if (node === undefined || membership === undefined) return;
    this.#requests++;
    this.#isRequestPending = true;
    void requestChange(membership, this.#ledger, node, change).then((reply) => {
      this.#isRequestPending = false;
      this.#lastReply = `${node}: ${reply.kind === 'answer' ? 'taken up' : reply.error}`;
      const leader = reply.kind === 'refused' ? reply.details['leader'] : undefined;
      if (typeof leader === 'string' && leader !== node) this.#leaderHint = leader;
    });
  }
}

/** Never rejects, so that callers need not wait for the reply. The nodes' views show the result sooner. */
export function requestChange(
  membership: Membership,
  { cluster }: FaultLedger,
  node: NodeId,
  change: MembershipChange,
): Promise<Reply> {
  return membership
    .request(cluster, node, change)
    .catch((error: unknown): Reply => ({ kind: 'lost', error: messageOf(error) }));
}

function isDone({ change, node }: MembershipChange, members: readonly NodeId[]): boolean {
  return members.includes(node) === (change === 'add');
}

/** Whether other faults may explain why a change does not succeed. The calling fault has killed the `silent` nodes. */
export async function mayBeHindered(ledger: FaultLedger, silent: readonly NodeId[] = []): Promise<boolean> {
  const { cluster } = ledger;
  const members = ledger.members().filter((node) => !silent.includes(node));
  if (ledger.cutLinks().length > 0 || ledger.conditions().length > 0) return true;
  // Nodes that have all just restarted may not know yet what was decided.
  if ((await ledger.surveyMembers()) === undefined) return true;
  const answers = await Promise.all(members.map((node) => probeHealth(cluster, node, ANSWER_MS)));
  return answers.includes(false);
}
