/**
 * The coordinator of two-phase commit with presumed abort (Mohan, Lindsay and Obermarck, "Transaction Management in the
 * R* Distributed Database Management System", TODS 1986).
 *
 * A transaction is committed once one record is synced. An abort needs no record: the coordinator answers "abort" to
 * every inquiry about a transaction that it does not know. So it must remember a commit until all participants have
 * acknowledged it.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { transactionIn, type Vote } from '../lib/transactions/branch.ts';
import {
  Coordinator,
  reasonIn,
  type CoordinatorRecord,
  type DecisionCause,
  type Outcome,
  type Transaction,
} from '../lib/transactions/coordinator.ts';

export class TwoPhaseCoordinator extends Coordinator {
  /** Participants of committed transactions, until all have acknowledged. */
  readonly #committed = new Map<number, readonly NodeId[]>();

  protected async run(transaction: Transaction): Promise<Outcome> {
    const participants = [...transaction.branches.keys()];
    const [{ settled }] = transaction.branches.values();
    const areAllUnsettled = [...this.#committed.keys(), ...this.inDoubt].every((number) => number >= settled);
    always(areAllUnsettled, 'participants are told to forget only transactions that have ended everywhere');
    const votes = await this.collectVotes(transaction);
    if (!participants.every((participant) => this.isYes(votes.get(participant)))) {
      // A participant that voted no has aborted already.
      const others = participants.filter((participant) => votes.get(participant)?.vote !== 'no');
      this.abort(transaction.number, others, { votes });
      return { decision: 'abort', reason: reasonIn(votes) };
    }
    this.context.failPoint('all-voted-yes');
    await this.commit(transaction.number, participants, { votes });
    return { decision: 'commit', votes };
  }

  protected isYes(vote: Vote | undefined): boolean {
    return vote?.vote === 'yes';
  }

  /** Decides to commit. Once that is on disk, the decision is final. */
  protected async commit(
    transaction: number,
    participants: readonly NodeId[],
    cause: DecisionCause,
  ): Promise<void> {
    this.#committed.set(transaction, participants);
    this.log.record({ type: 'commit', transaction, participants });
    await this.commitStored();
    this.reportDecision(transaction, 'commit', cause);
    void this.#complete(transaction, participants);
  }

  /** Resolves when the commit is on disk. No participant may hear of it before. */
  protected commitStored(): Promise<void> {
    return this.log.durable();
  }

  /** Tells all participants to commit until they have acknowledged, and then forgets the transaction. */
  async #complete(transaction: number, participants: readonly NodeId[]): Promise<void> {
    always(this.isStored('commit', transaction), 'a commit is on disk before it is sent', { transaction });
    await Promise.all(
      participants.map((participant) => {
        const acknowledged = this.ask(participant, { type: 'decision', transaction, decision: 'commit' });
        this.context.failPoint('commit-sent');
        return acknowledged;
      }),
    );
    this.#committed.delete(transaction);
    this.unfinished.delete(transaction);
    this.log.record({ type: 'end', transaction });
  }

  /** Answers an inquiry with the presumed abort. An unfinished transaction gets no answer; its outcome follows. */
  protected answer(_from: NodeId, request: JsonObject): JsonObject | undefined {
    const transaction = transactionIn(request);
    if (transaction === undefined || this.unfinished.has(transaction)) return undefined;
    always(!this.#committed.has(transaction), 'no abort is presumed of a committed transaction', {
      transaction,
    });
    return { decision: 'abort' };
  }

  protected apply(record: CoordinatorRecord): void {
    const { type, transaction, participants } = record;
    if (type === 'commit') this.#committed.set(Number(transaction), participants as readonly NodeId[]);
    if (type === 'end') this.#committed.delete(Number(transaction));
  }

  protected image(): readonly CoordinatorRecord[] {
    return [...this.#committed].map(([transaction, participants]) => ({
      type: 'commit',
      transaction,
      participants,
    }));
  }

  protected resume(): void {
    sometimes(this.#committed.size > 0, 'a coordinator completes a commit after a restart');
    for (const [transaction, participants] of this.#committed) {
      this.unfinished.add(transaction);
      void this.#complete(transaction, participants);
    }
  }
}
