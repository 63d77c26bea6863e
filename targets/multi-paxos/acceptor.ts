/**
 * The acceptor: what it promises and what it accepts (PMS 2.2). Its answers wait until what they say is on disk.
 *
 * An acceptor can leave any message unanswered, and this one ignores other candidates while it hears from a
 * leader. So a node that returns from a partition does not depose a working leader. With `readLeases`, this
 * silence is what makes the leader's lease valid.
 */
import { equal } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Ballot } from '../lib/replicated-log/ballots.ts';
import { nextPiece } from '../lib/replicated-log/promises.ts';
import type { Accept, Prepare, Report } from './messages.ts';
import { Replica } from './replica.ts';

export abstract class Acceptor extends Replica {
  private heardFromLeader = -Infinity;
  private heardLeader: NodeId | null = null;
  private readonly startedAt = this.context.clock.monotonic();

  /** Called when this acceptor promises a ballot or hears from its leader. */
  protected abstract postponeElection(): void;

  /** Called when this acceptor has accepted a message from the leader, which also says what is chosen. */
  protected abstract acceptedFrom(leader: NodeId, accept: Accept): void;

  /** Phase 1b. */
  protected onPrepare(from: NodeId, { ballot, from: slot, after }: Prepare): void {
    if (ballot < this.promised) {
      this.reply(from, { type: 'nack', ballot, promised: this.promised });
      return;
    }
    if (this.mustIgnore(from)) return;
    const isNewBallot = ballot > this.promised;
    if (isNewBallot) {
      this.follow(null);
      this.promise(ballot);
    }
    // A candidate that asks for a further piece of the promise is still alive.
    if (isNewBallot || after !== undefined) this.postponeElection();
    always(ballot === this.promised, 'an acceptor reports only to the ballot that it has promised');
    const [accepted, piece] = nextPiece(this.acceptedFromSlot(slot), ([at]) => at, after);
    const firstCovered = Math.max(slot, (after ?? 0) + 1, this.log.base + 1);
    for (let at = firstCovered; at <= (piece.until ?? this.log.last); at++) {
      const reported = accepted.find(([other]) => other === at);
      always(reported?.[1] === this.log.at(at)?.ballot, 'a promise reports every accepted command', {
        slot: at,
      });
    }
    this.reply(from, { type: 'promise', ballot, from: slot, base: this.log.base, accepted, ...piece });
  }

  protected acceptedFromSlot(slot: number): Report[] {
    return [...this.log.from(slot)].map(([at, { ballot, command }]) => [at, ballot, command]);
  }

  /** True if this acceptor must ignore the candidate, because this node leads or still hears from another leader. */
  private mustIgnore(candidate: NodeId): boolean {
    if (this.role === 'leader') return true;
    const now = this.context.clock.monotonic();
    const [shortest] = this.options.electionTimeoutMs;
    // Before a restart, this acceptor may have confirmed a lease that still holds. So it ignores all candidates.
    if (this.options.readLeases && now - this.startedAt < shortest) return true;
    // A late prepare from before the leader's restart clears `this.leader`, but the leader's lease still holds.
    const leader = this.options.readLeases ? this.heardLeader : this.leader;
    return leader !== null && leader !== candidate && now - this.heardFromLeader < shortest;
  }

  /** Phase 2b, for all slots of the message. */
  protected onAccept(from: NodeId, accept: Accept): void {
    const { ballot, commands, from: first, round, delays } = accept;
    if (ballot < this.promised) {
      this.reply(from, { type: 'nack', ballot, promised: this.promised });
      return;
    }
    if (ballot > this.promised) this.promise(ballot);
    if (this.role !== 'follower' || this.leader !== from) this.follow(from);
    this.heardFromLeader = this.context.clock.monotonic();
    this.heardLeader = from;
    this.postponeElection();
    this.accept(first, ballot, commands);
    this.acceptedFrom(from, accept);
    const count = commands.length;
    this.reply(from, { type: 'accept-reply', ballot, from: first, count, round, delays: delays + 1 });
  }

  /**
   * Stores the commands that are new. A slot known to be chosen stays as it is, because later ballots propose
   * the same command in it.
   */
  private accept(from: number, ballot: Ballot, commands: Accept['commands']): void {
    always(ballot === this.promised, 'an acceptor accepts only in the ballot that it has promised');
    commands.forEach((command, offset) => this.assertCompatible(from + offset, ballot, command));
    const isNew = (slot: number): boolean => slot > this.applied && this.log.at(slot)?.ballot !== ballot;
    const first = commands.findIndex((_command, offset) => isNew(from + offset));
    if (first === -1) return;
    const entries = commands.slice(first).map((command) => ({ ballot, command }));
    this.storage.saveEntries(from + first, entries);
    this.context.failPoint('acceptor-accepted');
  }

  /** A ballot has one command for a slot, and later ballots repeat a chosen one (PMS 2.2, P2b). */
  private assertCompatible(slot: number, ballot: Ballot, command: Accept['commands'][number]): void {
    const stored = this.log.at(slot);
    if (stored === undefined || stored.ballot > ballot) return;
    const isSame = equal(stored.command, command);
    always(isSame || stored.ballot < ballot, 'a ballot has one command for a slot', { slot, ballot });
    always(isSame || slot > this.applied, 'later ballots propose the chosen command', { slot, ballot });
    sometimes(!isSame, 'a later ballot replaces an accepted command');
  }
}
