/**
 * A participant of two-phase commit. It votes, and then waits for the decision with its locks held.
 *
 * A participant that has voted yes may not decide by itself. If it hears nothing, it asks the coordinator and the other
 * participants ("cooperative termination": Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery in
 * Database Systems", 1987, chapter 7). One that knows the decision answers. So does one that has not voted yes: it
 * aborts and can never vote yes later. If all others voted yes and the coordinator is gone, the participant is blocked.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { pause } from '../lib/calls.ts';
import { decisionIn, transactionIn, type Branch } from '../lib/transactions/branch.ts';
import { Participant } from '../lib/transactions/participant.ts';

/** How long a participant waits for the decision before it asks, and for answers before it asks again. */
const INQUIRY_MS = 500;

export class TwoPhaseParticipant extends Participant {
  protected async awaitDecision({ transaction, participants }: Branch): Promise<void> {
    const hasJustVoted = this.store.promised(transaction)?.recovered === false;
    const waitsFirst = hasJustVoted && !rarely('ask for a decision at once');
    if (waitsFirst) await pause(this.context.timers, INQUIRY_MS);
    const others = [this.coordinator, ...participants.filter((other) => other !== this.context.id)];
    while (this.store.promised(transaction) !== undefined) await this.terminate(transaction, others);
  }

  protected async terminate(transaction: number, others: readonly NodeId[]): Promise<void> {
    const request = { type: 'inquiry', transaction };
    const answers = await Promise.all(others.map((other) => this.ask(other, request, INQUIRY_MS)));
    const decision = answers.map(decisionIn).find((known) => known !== undefined);
    const [fromCoordinator] = answers;
    const learnsFromPeer = fromCoordinator === undefined && decision === 'commit';
    sometimes(learnsFromPeer, 'a participant learns of a commit from another');
    if (decision !== undefined) await this.store.decide(transaction, decision);
  }

  protected async answer(_from: NodeId, request: JsonObject): Promise<JsonObject | undefined> {
    const transaction = transactionIn(request);
    if (transaction === undefined) return undefined;
    if (request['type'] === 'inquiry') {
      // This participant is in doubt too, so it cannot help the one that asks.
      if (this.store.promised(transaction) !== undefined) return undefined;
      // A participant that has not voted may abort. If it knows the decision already, this call changes nothing.
      await this.store.decide(transaction, 'abort');
      always(this.store.isStored('decided', transaction), 'a decision is on disk before others learn it');
      return { decision: this.store.decisionOn(transaction) ?? 'abort' };
    }
    const decision = decisionIn(request);
    if (decision === undefined) return undefined;
    const isKnown = (this.store.promised(transaction) ?? this.store.decisionOn(transaction)) !== undefined;
    always(decision === 'abort' || isKnown, 'only a participant that voted yes is told to commit', {
      transaction,
    });
    await this.store.decide(transaction, decision);
    const agrees = (this.store.remembered(transaction) ?? decision) === decision;
    always(agrees, 'a participant decides as its coordinator', { transaction });
    always(this.store.isStored('decided', transaction), 'a decision is on disk before it is acknowledged');
    return { acknowledged: true };
  }
}
