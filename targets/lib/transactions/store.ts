/**
 * The store of one participant. It votes on a branch, keeps a yes across restarts, and carries out the decision. It
 * knows no commit protocol.
 *
 * A promise is one synced journal record with the steps and the new values. A restart takes the locks of those steps
 * again, also for keys that were only read. Otherwise another transaction could write such a key before the decision,
 * which would break serializability. Before its vote, an interactive transaction has only locks here, nothing on disk.
 */
import { canonical, defined, equal, type Json } from '../../../harness/base/json.ts';
import { always, sometimes } from '../../../harness/node/assertions.ts';
import type { NodeContext } from '../../../harness/node/program.ts';
import { DurableState } from '../storage/durable-state.ts';
import type { Branch, Decision, Vote } from './branch.ts';
import { LockTable, type LockRequest } from './locks.ts';
import { isRead, perform, type Effects } from './steps.ts';

/** A transaction that this participant has promised to commit, and whose outcome it does not know. */
export interface Promised {
  readonly branch: Branch;
  readonly writes: readonly (readonly [key: string, value: Json])[];
  /** Whether all participants have voted yes. Only three-phase commit needs this. */
  preCommitted: boolean;
  /** Whether this participant has crashed since its vote. */
  readonly recovered: boolean;
  /** When it promised or recovered, on the monotonic clock. */
  readonly since: number;
}

type Change =
  | { readonly type: 'promised'; readonly branch: Branch; readonly writes: Promised['writes'] }
  | { readonly type: 'pre-committed'; readonly transaction: number }
  | { readonly type: 'decided'; readonly transaction: number; readonly decision: Decision }
  | { readonly type: 'value'; readonly key: string; readonly value: Json }
  | { readonly type: 'settled'; readonly below: number };

export class Store {
  protected readonly locks = new LockTable();
  readonly #context: NodeContext;
  readonly #disk: DurableState;
  readonly #values = new Map<string, Json>();
  readonly #promised = new Map<number, Promised>();
  readonly #decided = new Map<number, Decision>();
  /** Transactions that this participant voted against. They need not be durable, because a no promises nothing. */
  readonly #refused = new Set<number>();
  /** Votes in progress, because a request to vote can arrive again. */
  readonly #votes = new Map<number, Promise<Vote>>();
  /** All transactions with lower numbers have ended everywhere. */
  #settled = 0;

  constructor(context: NodeContext) {
    this.#context = context;
    this.#disk = new DurableState(context.disk, 'store.journal', () => this.#checkedImage());
  }

  async recover(): Promise<void> {
    await this.#disk.recover((record) => this.#apply(record as Change, true));
    for (const { branch } of this.#promised.values()) void this.locks.acquire(lockRequestOf(branch));
    sometimes(this.#promised.size > 1, 'a participant restarts with several transactions in doubt');
    const decided = (wanted: Decision): number[] =>
      [...this.#decided].filter(([, decision]) => decision === wanted).map(([transaction]) => transaction);
    const known = { inDoubt: this.inDoubt, committed: decided('commit'), aborted: decided('abort') };
    this.#context.log.info('recovered', known);
  }

  get inDoubt(): number[] {
    return [...this.#promised.keys()];
  }

  promised(transaction: number): Promised | undefined {
    return this.#promised.get(transaction);
  }

  /**
   * The decision, if this participant knows it. Settled transactions are forgotten, and count as aborted. That is safe:
   * a commit is settled only after all participants have acknowledged it, so none of them asks about it again.
   */
  decisionOn(transaction: number): Decision | undefined {
    if (this.#promised.has(transaction)) return undefined;
    return this.#decided.get(transaction) ?? (transaction < this.#settled ? 'abort' : undefined);
  }

  /** Like `decisionOn`, but undefined for a transaction that is forgotten. */
  remembered(transaction: number): Decision | undefined {
    return this.#decided.get(transaction);
  }

  /** Whether a crash can no longer lose such a record of the transaction. */
  isStored(type: 'promised' | 'pre-committed' | 'decided', transaction: number): boolean {
    return !(this.#disk.unsynced as readonly Change[]).some(
      (change) =>
        change.type === type && ('branch' in change ? change.branch : change).transaction === transaction,
    );
  }

  /** Whether the transaction holds or wants locks, and has not voted yes. This participant may still abort it. */
  isActive(transaction: number): boolean {
    return this.locks.has(transaction) && !this.#promised.has(transaction);
  }

  /**
   * Locks the key of one step of an interactive transaction, and reads it. A yes promises nothing yet. A repeated
   * request gets no answer while the first one waits, or after the vote.
   */
  async lock(branch: Branch): Promise<Vote | undefined> {
    if (this.locks.isWaiting(branch.transaction) || this.#promised.has(branch.transaction)) return undefined;
    // Transactions that abort before their vote must be forgotten too.
    this.#settle(branch.settled);
    const effects = await this.#perform(branch, branch.steps);
    return 'vote' in effects ? effects : { vote: 'yes', results: effects.results };
  }

  /** Locks the keys, performs the steps, and votes yes. Votes no after a lock conflict or an impossible step. */
  prepare(branch: Branch): Promise<Vote> {
    const { transaction } = branch;
    const inProgress = this.#votes.get(transaction);
    if (inProgress !== undefined) return inProgress;
    const vote = this.#vote(branch).finally(() => this.#votes.delete(transaction));
    this.#votes.set(transaction, vote);
    return vote;
  }

  async #vote(branch: Branch): Promise<Vote> {
    const { transaction, participants, steps, incarnation } = branch;
    const earlier = this.#promised.get(transaction)?.branch;
    const isRepeated = earlier !== undefined;
    if (isRepeated)
      always(equal(earlier.steps, steps), 'no two transactions have one number', { transaction });
    sometimes(isRepeated, 'a participant repeats its yes');
    const isInteractive = incarnation !== undefined;
    if (isInteractive && !this.#isOver(transaction))
      always(this.#isLocked(branch), 'an interactive transaction has kept its locks until its vote', {
        transaction,
      });
    // The client of an interactive transaction has the results of its reads already.
    const effects = await this.#perform(
      branch,
      isInteractive ? steps.filter((step) => !isRead(step)) : steps,
    );
    if ('vote' in effects) return effects;
    // The decision can arrive during any await, so it is checked again after each.
    if (this.decisionOn(transaction) !== undefined) return this.#voteNoAfterDecision(transaction);
    if (!isRepeated) {
      this.#record({ type: 'promised', branch, writes: [...effects.writes] });
      this.#context.failPoint('promise-written');
      await this.promiseStored();
      if (this.decisionOn(transaction) !== undefined) return this.#voteNoAfterDecision(transaction);
      this.#context.log.info('voted', { transaction, vote: 'yes', participants });
    }
    return { vote: 'yes', results: effects.results };
  }

  /** Takes the locks of the branch, and performs these steps of it. Returns a no if the transaction cannot go on. */
  async #perform(branch: Branch, steps: Branch['steps']): Promise<Effects | Vote> {
    const { transaction } = branch;
    if (this.#isOver(transaction)) return this.#voteNoAfterDecision(transaction);
    const isLocked = this.#promised.has(transaction) || (await this.locks.acquire(lockRequestOf(branch)));
    if (!isLocked) return this.#voteNo(branch, 'conflict');
    if (this.decisionOn(transaction) !== undefined) return this.#voteNoAfterDecision(transaction);
    const effects = perform(steps, this.#values);
    return typeof effects === 'string' ? this.#voteNo(branch, effects) : effects;
  }

  /** Resolves when the record of the vote is on disk. The vote must not leave this node before. */
  protected promiseStored(): Promise<void> {
    return this.#disk.durable();
  }

  #isOver(transaction: number): boolean {
    return this.#refused.has(transaction) || this.decisionOn(transaction) !== undefined;
  }

  #isLocked({ transaction, steps }: Branch): boolean {
    return steps.every((step) => this.locks.protects(transaction, canonical(step[1]), !isRead(step)));
  }

  #voteNoAfterDecision(transaction: number): Vote {
    sometimes(transaction < this.#settled, 'a request arrives after its transaction is forgotten');
    this.locks.release(transaction);
    return { vote: 'no', reason: 'aborted' };
  }

  #voteNo({ transaction, settled }: Branch, reason: string): Vote {
    this.#settle(settled);
    this.#refused.add(transaction);
    this.locks.release(transaction);
    this.#context.log.info('voted', { transaction, vote: 'no', reason });
    return { vote: 'no', reason };
  }

  preCommit(transaction: number): Promise<void> {
    if (this.#promised.get(transaction)?.preCommitted === false) {
      this.#record({ type: 'pre-committed', transaction });
    }
    return this.#disk.durable();
  }

  /**
   * Carries out the decision, and resolves when it is on disk. A repeated decision changes nothing.
   *
   * The locks are released before the write ends. That is safe, because a transaction that sees the new values can vote
   * only after this record is on disk.
   */
  async decide(transaction: number, decision: Decision, why?: string): Promise<void> {
    const isNew = this.decisionOn(transaction) === undefined;
    const promised = this.#promised.get(transaction);
    const inDoubtMs =
      promised?.recovered === false
        ? Math.round(this.#context.clock.monotonic() - promised.since)
        : undefined;
    if (promised !== undefined)
      always(this.#isLocked(promised.branch), 'a transaction keeps its locks from its vote to its decision', {
        transaction,
      });
    sometimes(promised?.recovered === true && decision === 'commit', 'a promise is kept after a restart');
    if (isNew) {
      this.#record({ type: 'decided', transaction, decision });
      this.#context.failPoint(`${decision}-written`);
    }
    this.locks.release(transaction);
    await this.#disk.durable();
    if (isNew) this.#context.log.info('decided', { transaction, decision, ...defined({ why, inDoubtMs }) });
  }

  #record(change: Change): void {
    if (change.type === 'promised')
      always(!this.#isOver(change.branch.transaction), 'no yes follows a no or a decision');
    if (change.type === 'decided')
      always(!this.#decided.has(change.transaction), 'a participant decides once');
    this.#apply(change, false);
    this.#disk.record(change);
  }

  #apply(change: Change, recovered: boolean): void {
    switch (change.type) {
      case 'promised': {
        const { branch, writes } = change;
        const since = this.#context.clock.monotonic();
        this.#promised.set(branch.transaction, { branch, writes, preCommitted: false, recovered, since });
        this.#settle(branch.settled);
        break;
      }
      case 'pre-committed': {
        const promised = this.#promised.get(change.transaction);
        if (promised !== undefined) promised.preCommitted = true;
        break;
      }
      case 'decided': {
        const { transaction, decision } = change;
        const writes = decision === 'commit' ? (this.#promised.get(transaction)?.writes ?? []) : [];
        for (const [key, value] of writes) {
          if (value === null) this.#values.delete(key);
          else this.#values.set(key, value);
        }
        this.#promised.delete(transaction);
        this.#decided.set(transaction, decision);
        break;
      }
      case 'value':
        this.#values.set(change.key, change.value);
        break;
      case 'settled':
        this.#settle(change.below);
        break;
    }
  }

  #settle(below: number): void {
    if (below <= this.#settled) return;
    this.#settled = below;
    for (const known of [this.#decided, this.#refused]) {
      for (const transaction of known.keys()) if (transaction < below) known.delete(transaction);
    }
  }

  /** The records of a rewritten journal. Without the assertion, a bug in them would show only after a restart. */
  #checkedImage(): Change[] {
    const image = [...this.#image()];
    const copy = new Store(this.#context);
    for (const change of image) copy.#apply(change, true);
    always(equal(copy.#durablePart(), this.#durablePart()), 'a rewritten journal rebuilds the store');
    return image;
  }

  #durablePart(): Json {
    const promised = [...this.#promised.values()].map((promise) => [
      promise.branch,
      promise.writes,
      promise.preCommitted,
    ]);
    const unsettled = [...this.#decided].filter(([transaction]) => transaction >= this.#settled);
    return [this.#settled, [...this.#values], unsettled, promised];
  }

  *#image(): Iterable<Change> {
    yield { type: 'settled', below: this.#settled };
    for (const [key, value] of this.#values) yield { type: 'value', key, value };
    for (const [transaction, decision] of this.#decided) yield { type: 'decided', transaction, decision };
    for (const [transaction, { branch, writes, preCommitted }] of this.#promised) {
      yield { type: 'promised', branch, writes };
      if (preCommitted) yield { type: 'pre-committed', transaction };
    }
  }
}

function lockRequestOf({ transaction, age, steps }: Branch): LockRequest {
  const keys = new Map<string, boolean>();
  for (const step of steps) {
    const key = canonical(step[1]);
    keys.set(key, keys.get(key) === true || !isRead(step));
  }
  return { transaction, age, keys };
}
