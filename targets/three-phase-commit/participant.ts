/**
 * A participant of three-phase commit. When the coordinator is silent, the participants finish without it: one of them
 * leads, asks the others for their states, and decides by rules (states.ts).
 *
 * The rules are right only if silence means a crash. If the network is cut, both sides lead, and may not decide alike.
 *
 * A participant that crashed since its vote was silent itself, so the others may have decided without it. It neither
 * leads nor counts until it has learned the decision. If all processes have crashed ("total failure"), none of them has
 * decided, and what the coordinator had written down counts.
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
  readonly #heard = new Map<number, number>();
  /** Transactions that this participant leads. */
  readonly #leading = new Set<number>();

  protected async awaitDecision(branch: Branch): Promise<void> {
    const { transaction, participants } = branch;
    const turn = rarely('lead out of turn') ? 0 : participants.toSorted().indexOf(this.context.id);
    const patienceMs = PATIENCE_MS + STAGGER_MS * turn;
    if (this.store.promised(transaction)?.recovered !== true) this.#hear(transaction);
    for (;;) {
      const leftMs =
        (this.#heard.get(transaction) ?? -Infinity) + patienceMs - this.context.clock.monotonic();
      if (leftMs > 0) await pause(this.context.timers, leftMs);
      const promised = this.store.promised(transaction);
      if (promised === undefined) break;
      if (leftMs > 0) continue;
      await (this.isRecovering(promised) ? this.#learn(promised) : this.terminate(promised));
      this.#hear(transaction);
    }
    this.#heard.delete(transaction);
  }

  /** Whether this participant has crashed since its vote, so that the other processes may have decided without it. */
  protected isRecovering({ recovered }: Promised): boolean {
    return recovered;
  }

  /** Leads the termination protocol, unless a participant whose name sorts earlier takes over. */
  protected async terminate({ branch }: Promised): Promise<void> {
    const { transaction } = branch;
    this.#leading.add(transaction);
    const states = await this.#askForStates(branch);
    if (!this.#leading.has(transaction)) return;
    const counted = [...states.values(), this.#stateOf(transaction)].filter(
      (state) => state !== 'recovering',
    );
    let decision = decisionFrom(counted);
    if (decision === 'pre-commit') {
      const uncertain = [...states.keys()].filter((node) => states.get(node) === 'uncertain');
      sometimes(uncertain.length > 0, 'a leader finds both uncertain and committable participants');
      await this.store.preCommit(transaction);
      await Promise.all(
        uncertain.map((node) => this.ask(node, { type: 'pre-commit', transaction }, ANSWER_MS)),
      );
      decision = 'commit';
    }
    if (!this.#leading.delete(transaction)) return;
    await this.#decide(branch, decision, reasonFor(this.#others(branch), states));
  }

  /** Asks the other processes for the decision, and commits if all of them have crashed too. */
  async #learn({ branch }: Promised): Promise<void> {
    const request = { type: 'inquiry', transaction: branch.transaction };
    const answers = await Promise.all(this.#others(branch).map((node) => this.ask(node, request, ANSWER_MS)));
    const states = answers.map(stateIn);
    const known = states.find((state) => state === 'commit' || state === 'abort');
    sometimes(
      states.every((state) => state === 'recovering'),
      'all processes of a transaction have crashed',
    );
    if (known !== undefined) {
      await this.#carryOut(branch.transaction, known);
    } else if (states.every((state) => state === 'recovering')) {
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

  /** No process may commit while another is uncertain. A cut network breaks that, so the checker judges it. */
  #carryOut(transaction: number, decision: Decision, why?: string): Promise<void> {
    if (decision === 'commit' && this.#stateOf(transaction) === 'uncertain')
      this.context.log.warn('committed-while-uncertain', { transaction });
    return this.store.decide(transaction, decision, why);
  }

  /** The states of the other processes that answer in time. */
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

  #hear(transaction: number): void {
    if (this.store.promised(transaction) === undefined) return;
    this.#heard.set(transaction, this.context.clock.monotonic());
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
      case 'pre-commit':
        this.#hear(transaction);
        await this.store.preCommit(transaction);
        always(
          this.store.isStored('pre-committed', transaction),
          'a pre-commit is on disk before it is acknowledged',
        );
        return { acknowledged: true };
      case 'state':
        return this.#follow(from, transaction) ? this.#tellState(transaction) : undefined;
      case 'inquiry':
        return this.#tellState(transaction);
      default: {
        const decision = decisionIn(request);
        if (decision === undefined) return undefined;
        await this.#carryOut(transaction, decision);
        always(
          this.store.isStored('decided', transaction),
          'a decision is on disk before it is acknowledged',
        );
        return { acknowledged: true };
      }
    }
  }

  /** Lets another participant lead. Of two that begin at once, the first by name leads. */
  #follow(leader: NodeId, transaction: number): boolean {
    sometimes(this.#leading.has(transaction), 'two participants lead at once');
    if (this.#leading.has(transaction) && leader > this.context.id) return false;
    this.#leading.delete(transaction);
    this.#hear(transaction);
    return true;
  }

  async #tellState(transaction: number): Promise<JsonObject> {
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
function reasonFor(others: readonly NodeId[], states: ReadonlyMap<NodeId, State>): string {
  return others.map((node) => `${node} was ${states.get(node) ?? 'silent'}`).join(', ');
}
