/**
 * The acceptor: what it promises and what it accepts (PMS 2.2). Its answers wait until what they say is on
 * disk.
 *
 * An acceptor can leave any message unanswered, and this one ignores other candidates while it hears from a
 * leader. So a node that returns from a partition does not depose a working leader. With `readLeases`, this
 * silence is what makes the leader's lease valid.
 */
import type { NodeId } from '../../harness/node/program.ts';
import type { Ballot } from '../lib/replicated-log/ballots.ts';
import { nextPiece } from '../lib/replicated-log/promises.ts';
import type { Accept, Prepare, Report } from './messages.ts';
import { Replica } from './replica.ts';

export abstract class Acceptor extends Replica {
  /** When the leader was last heard from, on the monotonic clock. */
  private heardFromLeader = -Infinity;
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
    if (this.isBound(from)) return;
    if (ballot > this.promised) {
      this.follow(null);
      this.promise(ballot);
      this.postponeElection();
    } else if (after !== undefined) this.postponeElection();
    const [accepted, piece] = nextPiece(this.acceptedFromSlot(slot), ([at]) => at, after);
    this.reply(from, { type: 'promise', ballot, from: slot, base: this.log.base, accepted, ...piece });
  }

  protected acceptedFromSlot(slot: number): Report[] {
    return [...this.log.from(slot)].map(([at, { ballot, command }]) => [at, ballot, command]);
  }

  /** True if this acceptor must ignore the candidate, because this node leads or still hears from another leader. */
  private isBound(candidate: NodeId): boolean {
    if (this.role === 'leader') return true;
    const now = this.context.clock.monotonic();
    const [shortest] = this.options.electionTimeoutMs;
    // Before a restart, this acceptor may have confirmed a lease that still holds. So it ignores all candidates.
    if (this.options.readLeases && now - this.startedAt < shortest) return true;
    return this.leader !== null && this.leader !== candidate && now - this.heardFromLeader < shortest;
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
    const isNew = (slot: number): boolean => slot > this.applied && this.log.at(slot)?.ballot !== ballot;
    const first = commands.findIndex((_command, offset) => isNew(from + offset));
    if (first === -1) return;
    const entries = commands.slice(first).map((command) => ({ ballot, command }));
    this.storage.saveEntries(from + first, entries);
    this.context.failPoint('acceptor-accepted');
  }
}
