/**
 * A node of an external system leaves its cluster, and joins again with an empty disk, as when an operator replaces a
 * machine. Real systems do not take a removed member back with its old data.
 *
 * The steps go on in the background, among other faults. Each is repeated until another member's list shows its effect.
 * A request that timed out may still take effect, so the fault never turns back: healing completes the steps.
 */
import { messageOf } from '../../harness/base/errors.ts';
import { describeThrown, isProgrammingError } from '../../harness/base/mistake.ts';
import type { Confirmation, Fault, FaultLedger } from '../../harness/cluster/fault.ts';
import type { MemberGroup } from '../../harness/cluster/operator.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { createDistrustMark } from '../common/confirm.ts';
import { inState, perRun } from '../common/family.ts';
import { ALIVE, createOutage, isInOutage, startIfDown } from '../common/outage.ts';
import { RepeatingFault } from '../common/repeating-fault.ts';
import { ANY_ERROR } from '../storage/file-locks.ts';

const RETRY_MS = 200;
/** Time for the remaining steps, once all other faults are healed. */
const FINISH_MS = 60_000;
const MEMBERS_MIN = 3;

const absentNodes = perRun(() => new Set<NodeId>());

interface Step {
  /** Completes the sentence "n1 could not …". */
  readonly goal: string;
  /** Resolves to true if the step is done. */
  attempt(): Promise<boolean>;
}

class Rejoin extends RepeatingFault<{ node: NodeId; group: MemberGroup }> {
  readonly #outage = createOutage(this.ledger);
  /** A new member may fail to start while it cannot reach the others. */
  readonly #distrust = createDistrustMark([this.plan.node], this.ledger, { mayBeDown: true });
  readonly #steps = this.#listSteps();
  #requests = 0;
  #obstacle = 'the list of members did not change';
  #finished: Promise<unknown> | undefined;

  get isBusy(): boolean {
    return this.#steps.length > 0;
  }

  async confirm(): Promise<Confirmation> {
    this.#finished ??= this.loop.waitUntil(FINISH_MS, () => !this.isBusy);
    await this.#finished;
    const { node } = this.plan;
    if (!this.isBusy)
      return { confirmed: true, evidence: `${node} left the members, and is one of them again` };
    const why = this.loop.failure?.evidence ?? this.#obstacle;
    return { confirmed: false, evidence: `${node} could not ${this.#steps[0].goal}: ${why}` };
  }

  protected override start(): Promise<void> {
    absentNodes(this.ledger).add(this.plan.node);
    this.#distrust.set();
    return super.start();
  }

  protected async restore(): Promise<Confirmation> {
    const confirmation = await this.confirm();
    // The fault must stay active, or the system would be blamed for its missing node.
    if (!confirmation.confirmed) throw new Error(confirmation.evidence);
    this.#distrust.clear();
    absentNodes(this.ledger).delete(this.plan.node);
    return confirmation;
  }

  protected async step(): Promise<void> {
    try {
      if ((await this.#steps.at(0)?.attempt()) === true) return void this.#steps.shift();
    } catch (error) {
      if (isProgrammingError(error)) throw new Error(describeThrown(error), { cause: error });
      this.#obstacle = messageOf(error);
    }
    await this.loop.pause(RETRY_MS);
  }

  #listSteps(): Step[] {
    const { node, group } = this.plan;
    const join = async (): Promise<boolean> =>
      (!group.startsFirst || (await this.#startNode())) && this.#change('add');
    return [
      { goal: 'leave', attempt: () => this.#change('remove') },
      { goal: 'be reset', attempt: () => this.#reset() },
      { goal: 'join', attempt: join },
      { goal: 'become ready', attempt: async () => (await this.#startNode()) && group.isReady(node) },
    ];
  }

  async #change(how: 'add' | 'remove'): Promise<boolean> {
    const { node, group } = this.plan;
    const others = group.nodes.filter((other) => other !== node);
    // One member's list may be older than the previous change, so all must agree.
    const lists = await Promise.all(others.map((other) => group.list(other)));
    if (lists.some((members, index) => !members.includes(others[index])))
      throw new Error('members.list left out the node that was asked');
    const agreeing = lists.filter((members) => members.includes(node) === (how === 'add')).length;
    if (agreeing === 0) await group.change(how, others[this.#requests++ % others.length], node);
    return agreeing === others.length;
  }

  async #reset(): Promise<boolean> {
    const { node, group } = this.plan;
    await this.#outage.begin([node], ALIVE, () => this.ledger.cluster.kill(node));
    await group.reset(node);
    return true;
  }

  async #startNode(): Promise<boolean> {
    const { node } = this.plan;
    this.#obstacle = 'see its log';
    await this.#outage.end([node]);
    if (!isInOutage(node, this.ledger)) await startIfDown(node, this.ledger);
    return (await this.ledger.cluster.state(node)) === 'running';
  }
}

export function leaveAndRejoin(node: NodeId, ledger: FaultLedger): Fault | string {
  const group = ledger.cluster.system?.operator?.findGroup(node);
  if (group === undefined) return `the role of ${node} has no \`members\``;
  if (group.nodes.length < MEMBERS_MIN) return `a node leaves only a cluster of at least ${MEMBERS_MIN}`;
  if (absentNodes(ledger).size > 0) return 'another node has not rejoined yet';
  const fault = new Rejoin({ node, group }, ledger);
  return fault.toFault({
    ...inState([node], 'removed, and added again with an empty disk', { stops: true }),
    named: { family: 'membership', kind: 'leave', parameters: { node } },
    // Many programs exit when they learn of their removal.
    errors: ANY_ERROR,
    conclude: () => fault.confirm(),
    needsCalm: () => fault.isBusy,
  });
}
