/**
 * The acceptor (Paxos Made Simple, section 2.2). It can answer a prepare request at any time, and can accept
 * a proposal "iff it has not responded to a prepare request having a greater number" (P1a). Promises and
 * accepted proposals are in stable storage before the answer leaves (section 2.5).
 *
 * A node is built in layers, each a class that extends the one before: Acceptor, Proposer, PaxosNode (learner
 * and clients). A broken variant overrides one method of any layer. A cluster runs many independent instances
 * of Paxos, one for each key.
 */
import { equal } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { NO_BALLOT, type Ballot } from '../lib/replicated-log/ballots.ts';
import { Configuration } from '../lib/replicated-log/configuration.ts';
import type { Accept, Message, Prepare } from './messages.ts';
import type { Storage } from './storage.ts';

export abstract class Acceptor {
  protected readonly context: NodeContext;
  protected readonly storage: Storage;
  protected readonly configuration: Configuration;

  constructor(context: NodeContext, storage: Storage) {
    this.context = context;
    this.storage = storage;
    this.configuration = new Configuration([context.id, ...context.peers]);
  }

  protected abstract dispatch(from: NodeId, message: Message): void;

  /** Sends immediately. A message to this node itself arrives in a later microtask. */
  protected send(to: NodeId, message: Message): void {
    this.#assertDurable(message);
    if (to === this.context.id) queueMicrotask(() => this.dispatch(to, message));
    else this.context.network.send(to, message);
  }

  #assertDurable(message: Message): void {
    if (message.type === 'reject' || message.type === 'chosen') return;
    const { promised, accepted } = this.storage.durableAt(message.instance);
    always(message.ballot <= promised, 'a ballot is promised on disk before it is used', {
      type: message.type,
    });
    const isOnDisk = reportedBallot(message) <= (accepted?.ballot ?? NO_BALLOT);
    always(isOnDisk, 'a proposal is on disk before it counts as accepted');
  }

  protected reply(to: NodeId, message: Message): void {
    this.storage.whenDurable(() => this.send(to, message));
  }

  /**
   * Phase 1b. The ballot that is already promised gets the same answer again: the message is a duplicate, or
   * the proposer did not receive the answer.
   */
  protected onPrepare(from: NodeId, { instance, ballot }: Prepare): void {
    const acceptance = this.storage.at(instance);
    const { promised, accepted } = acceptance;
    if (ballot < promised) {
      this.reply(from, { type: 'reject', instance, ballot, promised });
      return;
    }
    if (ballot > promised) this.promise(instance, ballot);
    always(ballot === acceptance.promised, 'an acceptor reports only to the ballot that it has promised');
    always(accepted === acceptance.accepted, 'a promise reports the accepted proposal');
    this.reply(from, { type: 'promise', instance, ballot, accepted });
  }

  protected promise(instance: string, ballot: Ballot): void {
    this.storage.at(instance).promised = ballot;
    this.persistPromise(instance);
  }

  /**
   * Section 2.5: "an acceptor records its intended response in stable storage before actually sending the response".
   */
  protected persistPromise(instance: string): void {
    this.storage.save(instance);
  }

  /** Phase 2b. */
  protected onAccept(from: NodeId, { instance, ballot, value }: Accept): void {
    const acceptance = this.storage.at(instance);
    const { promised, accepted } = acceptance;
    if (ballot < promised) {
      this.reply(from, { type: 'reject', instance, ballot, promised });
      return;
    }
    const replacesValue = accepted !== null && !equal(accepted.value, value);
    sometimes(replacesValue, 'a later ballot replaces an accepted value');
    sometimes(ballot > promised, 'an acceptor accepts a ballot whose phase 1 it missed');
    if (ballot !== accepted?.ballot) {
      acceptance.promised = ballot;
      acceptance.accepted = { ballot, value };
      this.storage.save(instance);
    }
    const isHighest = ballot >= promised && ballot === acceptance.promised;
    always(isHighest, 'an acceptor accepts only in the highest ballot that it knows');
    always(equal(acceptance.accepted, { ballot, value }), 'a ballot has one value', { instance, ballot });
    this.reply(from, { type: 'accepted', instance, ballot });
  }
}

function reportedBallot(message: Message): Ballot {
  if (message.type === 'accepted') return message.ballot;
  return (message.type === 'promise' ? message.accepted?.ballot : undefined) ?? NO_BALLOT;
}
