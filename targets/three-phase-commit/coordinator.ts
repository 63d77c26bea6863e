/**
 * The coordinator of three-phase commit (Skeen, "Nonblocking Commit Protocols", SIGMOD 1981). It adds one phase to
 * two-phase commit: before it commits, it sends a pre-commit, which tells all participants that all have voted yes. So
 * once a process has committed, no participant is uncertain, and the participants can finish without the coordinator.
 *
 * A participant that does not acknowledge in time counts as crashed, and the coordinator commits without it. That is
 * why the protocol needs a network that delivers in time.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { pause } from '../lib/calls.ts';
import { transactionIn } from '../lib/transactions/branch.ts';
import type { CoordinatorRecord, DecisionCause } from '../lib/transactions/coordinator.ts';
import { TwoPhaseCoordinator } from '../two-phase-commit/coordinator.ts';
import { stateIn } from './states.ts';
import { ANSWER_MS, PATIENCE_MS } from './times.ts';

interface PreCommitted {
  readonly participants: readonly NodeId[];
  /** Whether the coordinator has crashed since. The participants may then have decided without it. */
  readonly recovered: boolean;
}

export class ThreePhaseCoordinator extends TwoPhaseCoordinator {
  readonly #preCommitted = new Map<number, PreCommitted>();

  protected override async commit(
    transaction: number,
    participants: readonly NodeId[],
    cause: DecisionCause,
  ): Promise<void> {
    this.#preCommitted.set(transaction, { participants, recovered: false });
    this.log.record({ type: 'pre-commit', transaction, participants });
    await this.log.durable();
    always(this.isStored('pre-commit', transaction), 'a pre-commit is on disk before it is sent', {
      transaction,
    });
    const answers = await Promise.all(
      participants.map((participant) => {
        const acknowledged = this.ask(participant, { type: 'pre-commit', transaction }, ANSWER_MS);
        this.context.failPoint('pre-commit-sent');
        return acknowledged;
      }),
    );
    const silent = participants.filter((_, index) => answers[index] === undefined);
    sometimes(silent.length > 0, 'a coordinator commits without a silent participant');
    const why =
      silent.length === 0 ? undefined : `${silent.join(' and ')} did not acknowledge the pre-commit`;
    await this.#decideToCommit(transaction, participants, { ...cause, why });
  }

  async #decideToCommit(
    transaction: number,
    participants: readonly NodeId[],
    cause: DecisionCause,
  ): Promise<void> {
    await super.commit(transaction, participants, cause);
    this.#preCommitted.delete(transaction);
  }

  protected override get inDoubt(): readonly number[] {
    return [...this.#preCommitted.keys()];
  }

  protected override answer(from: NodeId, request: JsonObject): JsonObject | undefined {
    const transaction = transactionIn(request);
    const isRecovering = transaction !== undefined && this.#preCommitted.get(transaction)?.recovered === true;
    return isRecovering ? { state: 'recovering' } : super.answer(from, request);
  }

  protected override apply(record: CoordinatorRecord): void {
    super.apply(record);
    const { type, transaction } = record;
    const participants = record['participants'] as readonly NodeId[];
    if (type === 'pre-commit') this.#preCommitted.set(Number(transaction), { participants, recovered: true });
    else this.#preCommitted.delete(Number(transaction));
  }

  protected override image(): readonly CoordinatorRecord[] {
    const records = [...this.#preCommitted].map(([transaction, { participants }]) => {
      return { type: 'pre-commit', transaction, participants };
    });
    return [...records, ...super.image()];
  }

  protected override resume(): void {
    super.resume();
    for (const [transaction, { participants }] of this.#preCommitted) {
      this.unfinished.add(transaction);
      void this.#learnDecision(transaction, participants);
    }
  }

  /** Asks the participants for their decision. If all of them have crashed too, none has decided, so this commits. */
  async #learnDecision(transaction: number, participants: readonly NodeId[]): Promise<void> {
    const request = { type: 'inquiry', transaction };
    for (;;) {
      const answers = await Promise.all(participants.map((node) => this.ask(node, request, ANSWER_MS)));
      const states = answers.map(stateIn);
      sometimes(states.includes('abort'), 'participants abort what their dead coordinator had pre-committed');
      if (states.includes('commit') || states.every((state) => state === 'recovering')) {
        const why = `its participants were ${states.join(' and ')}`;
        await this.#decideToCommit(transaction, participants, { why });
        return;
      }
      if (!states.includes('abort')) {
        await pause(this.context.timers, PATIENCE_MS);
        continue;
      }
      this.#preCommitted.delete(transaction);
      this.unfinished.delete(transaction);
      this.log.record({ type: 'abort', transaction });
      this.reportDecision(transaction, 'abort', { why: 'a participant had' });
      return;
    }
  }
}
