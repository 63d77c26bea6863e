/**
 * Interactive transactions, as the coordinator sees them: a client begins one, reads and writes request by request, and
 * commits or aborts. Each request takes its lock at the key's participant, which keeps it until the outcome is known.
 *
 * Written values stay here until the commit, which hands all steps to the commit protocol like any other transaction.
 * So no other transaction can see an aborted write, and nothing is on disk before the vote. A crash of the coordinator
 * aborts its open transactions. A crash of a participant loses its locks, so each answer names the participant's
 * incarnation, and a later incarnation refuses the transaction.
 */
import { equal, textBytes, type Json, type JsonObject } from '../../../harness/base/json.ts';
import { always } from '../../../harness/node/assertions.ts';
import { Refusal, type NodeId, type NodeTimers, type RequestHandler } from '../../../harness/node/program.ts';
import { malformed } from '../requests.ts';
import { PIECE_BYTES_MAX } from '../sizes.ts';
import { transactionIn, voteIn, type Attempt } from './branch.ts';
import { flawOf, isAccount, isRead, STEPS_MAX, type Step } from './steps.ts';

export interface InteractiveLimits {
  readonly idleMs: number;
  readonly openMax: number;
  readonly openBytesMax: number;
}

export interface Protocol {
  begin(): number;
  /** Asks the key's participant for the step's lock, and for the value if the step reads. */
  lock(attempt: Attempt, step: Step): readonly [NodeId, Promise<JsonObject | undefined>];
  /** Resolves with undefined after a commit, and with the reason after an abort. */
  commit(attempt: Attempt): Promise<string | undefined>;
  abort(transaction: number, participants: Iterable<NodeId>, why: string): void;
}

interface OpenTransaction extends Attempt {
  readonly steps: Step[];
  readonly incarnations: Map<NodeId, string>;
  bytes: number;
  /** The participant that a request is waiting for. */
  waitsFor: NodeId | undefined;
  cancelIdleTimer: () => void;
}

export class InteractiveTransactions {
  readonly #protocol: Protocol;
  readonly #timers: NodeTimers;
  readonly #limits: InteractiveLimits;
  readonly #open = new Map<number, OpenTransaction>();

  constructor(protocol: Protocol, timers: NodeTimers, limits: InteractiveLimits) {
    this.#protocol = protocol;
    this.#timers = timers;
    this.#limits = limits;
  }

  get handlers(): Record<string, RequestHandler> {
    return {
      begin: () => ({ transaction: this.#begin() }),
      read: async (body) => ({ value: await this.#perform(this.#findIdle(body), parseStep('r', body)) }),
      write: (body) => this.#perform(this.#findIdle(body), parseStep('w', body)),
      delete: (body) => this.#perform(this.#findIdle(body), parseStep('delete', body)),
      commit: (body) => this.#commit(this.#findIdle(body)),
      abort: (body) => {
        this.#abort(this.#find(body), 'its client asked for it');
        return null;
      },
    };
  }

  #begin(): number {
    const { openMax } = this.#limits;
    if (this.#open.size >= openMax) {
      throw new Refusal(`busy: ${openMax} transactions are open; commit or abort some`);
    }
    const number = this.#protocol.begin();
    const empty = { steps: [], incarnations: new Map(), bytes: 0, waitsFor: undefined };
    const open: OpenTransaction = { number, age: number, ...empty, cancelIdleTimer: () => undefined };
    this.#open.set(number, open);
    this.#startIdleTimer(open);
    return number;
  }

  async #perform(open: OpenTransaction, step: Step): Promise<Json> {
    this.#reserveBytes(open, step);
    open.cancelIdleTimer();
    const written = open.steps.findLast((earlier) => !isRead(earlier) && equal(earlier[1], step[1]));
    const value = written === undefined ? await this.#lock(open, step) : written[2];
    open.steps.push(step);
    this.#startIdleTimer(open);
    return isRead(step) ? value : null;
  }

  #reserveBytes(open: OpenTransaction, step: Step): void {
    const bytes = textBytes(step);
    const { openBytesMax } = this.#limits;
    if (open.steps.length === STEPS_MAX || open.bytes + bytes > PIECE_BYTES_MAX) {
      const limits = `${STEPS_MAX} steps and ${PIECE_BYTES_MAX} bytes`;
      throw new Refusal(`too-large: a transaction has at most ${limits}; commit or abort it`);
    }
    if ([...this.#open.values()].reduce((sum, other) => sum + other.bytes, bytes) > openBytesMax) {
      throw new Refusal(`busy: open transactions hold ${openBytesMax} bytes; commit or abort some`);
    }
    open.bytes += bytes;
  }

  /** Aborts the transaction if it does not get the lock. That is what resolves deadlocks (locks.ts). */
  async #lock(open: OpenTransaction, step: Step): Promise<Json> {
    const [home, asked] = this.#protocol.lock(open, step);
    open.waitsFor = home;
    const answer = await asked;
    if (!this.#open.has(open.number)) throw new Refusal('aborted: its client asked for it');
    const vote = voteIn(answer);
    const incarnation = answer?.['incarnation'];
    if (vote?.vote !== 'yes' || typeof incarnation !== 'string') {
      const reason = vote?.vote === 'no' ? vote.reason : `no lock from ${home} in time`;
      this.#abort(open, reason);
      throw new Refusal(`aborted: ${reason}`);
    }
    open.waitsFor = undefined;
    const isSameIncarnation = (open.incarnations.get(home) ?? incarnation) === incarnation;
    always(isSameIncarnation, 'all locks at a node are from one of its lives');
    open.incarnations.set(home, incarnation);
    return vote.results[0];
  }

  async #commit(open: OpenTransaction): Promise<null> {
    this.#close(open);
    const reason = await this.#protocol.commit(open);
    if (reason !== undefined) throw new Refusal(`aborted: ${reason}`);
    return null;
  }

  #abort(open: OpenTransaction, why: string): void {
    const { number, incarnations, waitsFor } = open;
    this.#close(open);
    const participants = new Set(incarnations.keys());
    if (waitsFor !== undefined) participants.add(waitsFor);
    this.#protocol.abort(number, participants, why);
  }

  #close(open: OpenTransaction): void {
    always(this.#open.get(open.number) === open, 'an interactive transaction ends once');
    open.cancelIdleTimer();
    this.#open.delete(open.number);
  }

  #startIdleTimer(open: OpenTransaction): void {
    open.cancelIdleTimer = this.#timers.after(this.#limits.idleMs, () =>
      this.#abort(open, 'its client was silent'),
    );
  }

  /** Ended transactions are forgotten at once. No number is used twice, so a late request is always refused. */
  #find(body: JsonObject): OpenTransaction {
    const number = transactionIn(body);
    if (number === undefined)
      throw malformed('transaction', 'must be a transaction number returned by the request "begin"');
    const open = this.#open.get(number);
    if (open !== undefined) return open;
    throw new Refusal(
      `not-open: transaction ${number} has ended or never began; it is aborted unless you sent its commit before`,
    );
  }

  #findIdle(body: JsonObject): OpenTransaction {
    const open = this.#find(body);
    if (open.waitsFor === undefined) return open;
    throw new Refusal(`busy: transaction ${open.number} is in another request; wait for its answer`);
  }
}

function parseStep(f: 'r' | 'w' | 'delete', body: JsonObject): Step {
  const required = f === 'w' ? ['key', 'value'] : ['key'];
  const missing = required.find((field) => !Object.hasOwn(body, field));
  if (missing !== undefined) throw malformed(missing, 'is missing');
  const step: Step = [f, body['key'], f === 'w' ? body['value'] : null];
  if (f !== 'r' && isAccount(step[1])) throw malformed('key', 'names an account; use transact with "add"');
  const flaw = flawOf(step);
  if (flaw !== undefined) throw new Refusal(`bad-request: the request ${flaw}`);
  return step;
}
