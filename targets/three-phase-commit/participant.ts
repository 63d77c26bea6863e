/**
 * A participant of three-phase commit. When the coordinator is silent, the participants finish without it: one of them
 * leads, asks the others for their states, and decides by rules (states.ts).
 *
 * The rules are safe only if silence means a crash. In a partition, each side gets a leader, and they may disagree.
 *
 * The others may have decided without a participant that crashed after its vote. So a recovering participant neither
 * leads nor counts, and only asks for the decision. If all processes are recovering ("total failure"), none of them has
 * decided, and they commit.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { pause } from '../lib/calls.ts';
import { decisionIn, transactionIn, type Branch, type Decision } from '../lib/transactions/branch.ts';
import { Participant } from '../lib/transactions/participant.ts';
import type { Promised } from '../lib/transactions/store.ts';
import { decisionFrom, stateIn, type State } from './states.ts';
import { ANSWER_MS, PATIENCE_MS, STAGGER_MS } from './times.ts';

export class ThreePhaseParticipant extends Participant {
  /** When this participant last heard of a transaction from a process that leads it. */
  readonly #heardAt = new Map<number, number>();
  readonly #leading = new Set<number>();

  protected async awaitDecision(branch: Branch): Promise<void> {
    const { transaction, participants } = branch;
    // Participants time out one after another, in the order of their names, so that usually only one of them leads.
    const rank = rarely('lead out of turn') ? 0 : participants.toSorted().indexOf(this.context.id);
    const timeoutMs = PATIENCE_MS + STAGGER_MS * rank;
    // A recovering participant starts no timeout, and so asks at once.
    if (this.store.promised(transaction)?.recovered !== true) this.#restartTimeout(transaction);
    for (;;) {
      const heardAt = this.#heardAt.get(transaction);
      const leftMs = heardAt === undefined ? 0 : heardAt + timeoutMs - this.context.clock.monotonic();
      if (leftMs > 0) await pause(this.context.timers, leftMs);
      const promised = this.store.promised(transaction);
      if (promised === undefined) break;
      // A message during the pause may have restarted the timeout.
      if (leftMs > 0) continue;
      await (this.isRecovering(promised) ? this.#learnDecision(promised) : this.terminate(promised));
      this.#restartTimeout(transaction);
    }
    this.#heardAt.delete(transaction);
  }

  protected isRecovering({ recovered }: Promised): boolean {
    return recovered;
  }

  /** Leads the termination protocol, unless a participant whose name sorts earlier takes over. */
  protected async terminate({ branch }: Promised): Promise<void> {
    const { transaction } = branch;
    this.#leading.add(transaction);
    const states = await this.#askForStates(branch);
    if (!this.#leading.has(transaction)) return;
    const allStates = [...states.values(), this.#stateOf(transaction)];
    let decision = decisionFrom(allStates.filter((state) => state !== 'recovering'));
    if (decision === 'pre-commit') {
      const uncertain = [...states.keys()].filter((node) => states.get(node) === 'uncertain');
      sometimes(uncertain.length > 0, 'a leader finds both uncertain and committable participants');
      await this.store.preCommit(transaction);
      await Promise.all(
        uncertain.map((node) => this.ask(node, { type: 'pre-commit', transaction }, ANSWER_MS)),
      );
      decision = 'commit';
    }
    if (!this.#leading.has(transaction)) return;
    this.#leading.delete(transaction);
    await this.#decide(branch, decision, describeStates(this.#others(branch), states));
  }

  /** Asks the other processes for the decision, and commits if all of them have crashed too. */
  async #learnDecision({ branch }: Promised): Promise<void> {
    const request = { type: 'inquiry', transaction: branch.transaction };
    const answers = await Promise.all(this.#others(branch).map((node) => this.ask(node, request, ANSWER_MS)));
    const states = answers.map(stateIn);
    const known = states.find((state) => state === 'commit' || state === 'abort');
    const areAllRecovering = states.every((state) => state === 'recovering');
    sometimes(areAllRecovering, 'all processes of a transaction have crashed');
    if (known !== undefined) {
      await this.#carryOut(branch.transaction, known);
    } else if (areAllRecovering) {
      // Even the coordinator is recovering, and it recovers only transactions on which all had voted yes.
      await this.#decide(branch, 'commit', 'all others had crashed too');
    }
  }

  /** Decides and tells the other participants, unless the decision arrived in the meantime. */
  async #decide(branch: Branch, decision: Decision, why: string): Promise<void> {
    const { transaction } = branch;
    if (this.store.promised(transaction) === undefined) return;
    await this.#carryOut(transaction, decision, why);
    for (const node of this.#others(branch)) {
      if (node === this.coordinator) continue;
      void this.ask(node, { type: 'decision', transaction, decision }, ANSWER_MS);
    }
  }

  /** No process should commit while it is uncertain. A partition can cause that, so it is logged and not asserted. */
  #carryOut(transaction: number, decision: Decision, why?: string): Promise<void> {
    if (decision === 'commit' && this.#stateOf(transaction) === 'uncertain')
      this.context.log.warn('committed-while-uncertain', { transaction });
    return this.store.decide(transaction, decision, why);
  }

  async #askForStates(branch: Branch): Promise<ReadonlyMap<NodeId, State>> {
    const request = { type: 'state', transaction: branch.transaction };
    const states = new Map<NodeId, State>();
    await Promise.all(
      this.#others(branch).map(async (node) => {
        const state = stateIn(await this.ask(node, request, ANSWER_MS));
        if (state !== undefined) states.set(node, state);
      }),
    );
    return states;
  }

  #others({ participants }: Branch): readonly NodeId[] {
    return [this.coordinator, ...participants.filter((node) => node !== this.context.id)];
  }

  #restartTimeout(transaction: number): void {
    if (this.store.promised(transaction) === undefined) return;
    this.#heardAt.set(transaction, this.context.clock.monotonic());
  }

  #stateOf(transaction: number): State {
    const promised = this.store.promised(transaction);
    if (promised === undefined) return this.store.decisionOn(transaction) ?? 'abort';
    if (this.isRecovering(promised)) return 'recovering';
    return promised.preCommitted ? 'committable' : 'uncertain';
  }

  protected async answer(from: NodeId, request: JsonObject): Promise<JsonObject | undefined> {
    const transaction = transactionIn(request);
    if (transaction === undefined) return undefined;
    switch (request['type']) {
      case 'pre-commit': {
        this.#restartTimeout(transaction);
        await this.store.preCommit(transaction);
        const isStored = this.store.isStored('pre-committed', transaction);
        always(isStored, 'a pre-commit is on disk before it is acknowledged');
        return { acknowledged: true };
      }
      case 'state':
        return this.#yieldTo(from, transaction) ? this.#reportState(transaction) : undefined;
      case 'inquiry':
        return this.#reportState(transaction);
      default: {
        const decision = decisionIn(request);
        if (decision === undefined) return undefined;
        await this.#carryOut(transaction, decision);
        const isStored = this.store.isStored('decided', transaction);
        always(isStored, 'a decision is on disk before it is acknowledged');
        return { acknowledged: true };
      }
    }
  }

  /** Lets another participant lead, and returns true. Of two that begin at once, the first by name leads. */
  #yieldTo(leader: NodeId, transaction: number): boolean {
    sometimes(this.#leading.has(transaction), 'two participants lead at once');
    if (this.#leading.has(transaction) && leader > this.context.id) return false;
    this.#leading.delete(transaction);
    this.#restartTimeout(transaction);
    return true;
  }

  async #reportState(transaction: number): Promise<JsonObject> {
    const promised = this.store.promised(transaction);
    // A participant that has not voted yes aborts, and can never vote yes later.
    if (promised === undefined) await this.store.decide(transaction, 'abort');
    const state = this.#stateOf(transaction);
    if (state !== 'commit' && state !== 'abort') return { state };
    always(this.store.isStored('decided', transaction), 'a decision is on disk before others learn it');
    return { decision: state };
  }
}

/** For example `n1 was silent, n3 was uncertain`. */
function describeStates(others: readonly NodeId[], states: ReadonlyMap<NodeId, State>): string {
  return others.map((node) => `${node} was ${states.get(node) ?? 'silent'}`).join(', ');
}
