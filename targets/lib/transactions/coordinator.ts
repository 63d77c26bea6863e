/**
 * The part of a coordinator that does not depend on the commit protocol. It takes transactions from clients, numbers
 * them, divides them among the participants, and retries a transaction that conflicts with an older one. An interactive
 * transaction (interactive.ts) takes the same path when its client commits.
 */
import { defined, textBytes, type Json, type JsonObject } from '../../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../../harness/node/assertions.ts';
import {
  Refusal,
  type NodeContext,
  type NodeId,
  type NodeStatus,
  type RunningNode,
} from '../../../harness/node/program.ts';
import type { OptionRange } from '../../../harness/run/target/search-options.ts';
import { Calls, pause } from '../calls.ts';
import { count, positive, defaultValues, parseOptions, option } from '../options.ts';
import { PIECE_BYTES_MAX, withinLimits } from '../sizes.ts';
import { DurableState } from '../storage/durable-state.ts';
import { transactionIn, voteIn, type Attempt, type Branch, type Decision, type Vote } from './branch.ts';
import { InteractiveTransactions, type Protocol } from './interactive.ts';
import { homeOf, participantsOf } from './roles.ts';
import { isRead, stepsOf, type Step } from './steps.ts';

const OPTIONS = {
  /** An interactive transaction is aborted after this time without a request. */
  idleMs: option(positive, 30_000),
  openMax: option(count, 256),
  openBytesMax: option(count, 16 * PIECE_BYTES_MAX),
  /**
   * New transactions wait while the running ones have more bytes. Otherwise the links to the participants would
   * overflow and drop messages, and three-phase commit is unsafe if messages are lost.
   */
  runningBytesMax: option(count, PIECE_BYTES_MAX / 4),
};

export const DEFAULTS = defaultValues(OPTIONS);

/** Small limits prevent concurrency, so a search picks the defaults half of the time. */
export const SEARCH_OPTIONS: Readonly<Record<keyof typeof DEFAULTS, OptionRange>> = {
  idleMs: { oneOf: [50, 150, 1200] },
  openMax: { oneOf: [3, DEFAULTS.openMax] },
  openBytesMax: { oneOf: [300, DEFAULTS.openBytesMax] },
  runningBytesMax: { oneOf: [100, DEFAULTS.runningBytesMax] },
};

/** Participants that do not vote in this time count as failed. */
const VOTE_MS = 500;
/** When `rarely` cuts the wait for votes short, it lasts at most this long, so that votes are still in transit. */
const GIVE_UP_MS_MAX = 20;
/** How long the coordinator tries to announce an abort. */
const ABORT_MS = 500;
/** How long a request waits for a lock, waits for its turn, or is retried after conflicts. */
const WAIT_MS = 1500;
/** The pause after attempt n is at most n times this. */
const RETRY_PAUSE_MS = 10;
const BUSY = 'busy: large transactions are running; try again';
const LOGGED_BYTES_MAX = 4096;
const NUMBERS_PER_INCARNATION = 1_000_000_000;

export interface Transaction {
  readonly number: number;
  readonly branches: ReadonlyMap<NodeId, Branch>;
}

/** A vote for each participant; undefined if none came in time. */
export type Votes = ReadonlyMap<NodeId, Vote | undefined>;

export interface DecisionCause {
  readonly votes?: Votes;
  readonly why?: string | undefined;
}

export type Outcome =
  | { readonly decision: 'commit'; readonly votes: Votes }
  | { readonly decision: 'abort'; readonly reason: string };

/** A record in the coordinator's journal. Each commit protocol adds its own types. */
export type CoordinatorRecord = { readonly type: string; readonly [field: string]: Json };

export abstract class Coordinator implements RunningNode {
  protected readonly context: NodeContext;
  protected readonly log: DurableState;
  /** Transactions whose outcome is open, or not known to all participants. */
  protected readonly unfinished = new Set<number>();
  readonly #limits: typeof DEFAULTS;
  #calls: Calls | undefined;
  /** Number of starts of this node. The journal calls it `life`. */
  #incarnation = 0;
  #nextNumber = 0;
  #runningBytes = 0;

  constructor(context: NodeContext) {
    this.context = context;
    this.#limits = parseOptions('a commit protocol', OPTIONS, context.options);
    this.log = new DurableState(context.disk, 'coordinator.journal', () => [
      { type: 'life', life: this.#incarnation },
      ...this.image(),
    ]);
  }

  async start(): Promise<void> {
    await this.log.recover((record) => {
      const change = record as CoordinatorRecord;
      if (change.type === 'life') this.#incarnation = Number(change['life']);
      else this.apply(change);
    });
    this.#incarnation += 1;
    this.log.record({ type: 'life', life: this.#incarnation });
    await this.log.durable();
    this.#nextNumber = this.#incarnation * NUMBERS_PER_INCARNATION;
    this.#calls = new Calls(this.context, (from, request) => this.#receive(from, request));
    this.resume();
    const handlers = {
      transact: (body: JsonObject) => this.#transact(body),
      ...this.#interactive().handlers,
      'in-doubt': () => this.inDoubt,
    };
    this.context.clients.serve(withinLimits(handlers, PIECE_BYTES_MAX));
  }

  status(): NodeStatus {
    return { role: 'primary', unfinished: this.unfinished.size };
  }

  /** The transactions whose outcome this node does not know, and learns from others. */
  protected get inDoubt(): readonly number[] {
    return [];
  }

  protected abstract run(transaction: Transaction): Promise<Outcome>;

  protected abstract answer(from: NodeId, request: JsonObject): JsonObject | undefined;

  protected abstract apply(record: CoordinatorRecord): void;

  protected abstract image(): readonly CoordinatorRecord[];

  protected abstract resume(): void;

  protected ask(to: NodeId, request: JsonObject, timeoutMs?: number): Promise<JsonObject | undefined> {
    if (this.#calls === undefined) throw new Error('the coordinator has not started');
    return this.#calls.ask(to, request, timeoutMs);
  }

  /** Whether a crash can no longer lose a record of this type, or that of one transaction. */
  protected isStored(type: string, transaction?: number): boolean {
    const unsynced = this.log.unsynced as readonly CoordinatorRecord[];
    return !unsynced.some((record) => record.type === type && record['transaction'] === transaction);
  }

  /** Asks all participants for their votes. Waits until all have voted, one has voted no, or the time is up. */
  protected collectVotes({ branches }: Transaction): Promise<Votes> {
    const votes = new Map<NodeId, Vote | undefined>();
    const waitMs = rarely('give up on votes early')
      ? this.context.random.between(1, GIVE_UP_MS_MAX)
      : VOTE_MS;
    return new Promise((resolve) => {
      for (const [participant, branch] of branches) {
        void this.ask(participant, { type: 'vote', branch }, waitMs).then((answer) => {
          const vote = voteIn(answer);
          votes.set(participant, vote);
          if (votes.size === branches.size || vote?.vote === 'no') resolve(new Map(votes));
        });
      }
    });
  }

  /** Logs the decision and its reason, for people and for the checker `atomic-commitment`. */
  protected reportDecision(transaction: number, decision: Decision, { votes, why }: DecisionCause): void {
    const cast = [...(votes ?? [])].map(([participant, vote]) => [participant, vote?.vote ?? 'none']);
    const cause = defined({ votes: votes && (Object.fromEntries(cast) as JsonObject), why });
    this.context.log.info('decided', { transaction, decision, ...cause });
  }

  /** Decides to abort, and tells these participants. An abort needs no record, and those that miss it will ask. */
  protected abort(transaction: number, participants: Iterable<NodeId>, cause: DecisionCause): void {
    always(this.unfinished.has(transaction), 'only an unfinished transaction is aborted', { transaction });
    this.unfinished.delete(transaction);
    this.reportDecision(transaction, 'abort', cause);
    for (const participant of participants) {
      void this.ask(participant, { type: 'decision', transaction, decision: 'abort' }, ABORT_MS);
    }
  }

  #receive(from: NodeId, request: JsonObject): JsonObject | undefined {
    if (request['type'] !== 'open') return this.answer(from, request);
    const transaction = transactionIn(request);
    return { open: transaction !== undefined && this.unfinished.has(transaction) };
  }

  async #transact(body: JsonObject): Promise<Json> {
    const steps = stepsOf(body);
    const { clock, random, timers } = this.context;
    const deadline = clock.monotonic() + WAIT_MS;
    const age = this.#nextNumber;
    for (let attempt = 1; ; attempt++) {
      const result = await this.#attempt({ number: this.#begin(), age, steps });
      sometimes(attempt > 2 && 'steps' in result, 'a transaction commits after several conflicts');
      if ('steps' in result) return result;
      if (result.reason !== 'conflict' || clock.monotonic() > deadline) throw new Refusal(result.reason);
      await pause(timers, random.between(0, attempt * RETRY_PAUSE_MS));
    }
  }

  #interactive(): InteractiveTransactions {
    const protocol: Protocol = {
      begin: () => this.#begin(),
      lock: (attempt, [f, key]) => {
        const [[home, branch]] = this.#splitIntoBranches({ ...attempt, steps: [[f, key, null]] });
        return [home, this.ask(home, { type: 'lock', branch }, WAIT_MS)];
      },
      commit: async (attempt) => {
        const result = await this.#attempt(attempt);
        return 'reason' in result ? result.reason : undefined;
      },
      abort: (transaction, participants, why) => this.abort(transaction, participants, { why }),
    };
    return new InteractiveTransactions(protocol, this.context.timers, this.#limits);
  }

  #begin(): number {
    always(this.isStored('life'), 'a range of numbers is on disk before it is used');
    this.unfinished.add(this.#nextNumber);
    return this.#nextNumber++;
  }

  /** Runs the commit protocol. Returns the steps with their results, or the reason for an abort. */
  async #attempt(attempt: Attempt): Promise<{ steps: readonly Step[] } | { reason: string }> {
    const { number, steps, incarnations } = attempt;
    const { clock, log, timers } = this.context;
    if (steps.length === 0) {
      this.unfinished.delete(number);
      return { steps };
    }
    const deadline = clock.monotonic() + WAIT_MS;
    while (this.#runningBytes > this.#limits.runningBytesMax) {
      if (clock.monotonic() > deadline) {
        this.abort(number, incarnations?.keys() ?? [], { why: BUSY });
        return { reason: BUSY };
      }
      await pause(timers, RETRY_PAUSE_MS);
    }
    const bytes = textBytes(steps);
    log.info('began', { transaction: number, ...(bytes <= LOGGED_BYTES_MAX && { steps }) });
    const transaction = { number, branches: this.#splitIntoBranches(attempt) };
    this.#runningBytes += bytes;
    const outcome = await this.run(transaction);
    this.#runningBytes -= bytes;
    if (outcome.decision === 'abort') return { reason: outcome.reason };
    always(this.isStored('commit', number), 'a commit is on disk before its client hears of it', { number });
    return { steps: resultsOf(steps, transaction, outcome.votes) };
  }

  #splitIntoBranches({ number, age, steps, incarnations }: Attempt): Transaction['branches'] {
    const { id, peers } = this.context;
    const participants = participantsOf([id, ...peers]);
    const homes = Map.groupBy(steps, ([, key]) => homeOf(key, participants));
    const settled = Math.min(...this.unfinished);
    const common = { transaction: number, age, settled, participants: [...homes.keys()] };
    const branches = [...homes].map(([home, branchSteps]): [NodeId, Branch] => [
      home,
      { ...common, steps: branchSteps, ...defined({ incarnation: incarnations?.get(home) }) },
    ]);
    return new Map(branches);
  }
}

function resultsOf(steps: readonly Step[], { branches }: Transaction, votes: Votes): readonly Step[] {
  const results = new Map<Step, Json>();
  for (const [participant, { steps: branchSteps }] of branches) {
    const vote = votes.get(participant);
    if (vote?.vote === 'yes') branchSteps.forEach((step, index) => results.set(step, vote.results[index]));
  }
  return steps.map((step) => (isRead(step) ? ['r', step[1], results.get(step) ?? null] : step));
}

export function reasonIn(votes: Votes): string {
  for (const vote of votes.values()) if (vote?.vote === 'no') return vote.reason;
  const missing = [...votes].filter(([, vote]) => vote === undefined).map(([participant]) => participant);
  return `no vote from ${missing.join(' and ')}`;
}
