/**
 * The store as a state machine, with client sessions that make a retried command take effect once (Ongaro's
 * dissertation, section 6.3; the idea comes from the Viewstamped Replication papers). A duplicate gets the
 * answer of the first copy. Another command with the same number gets an error, because it is not applied.
 *
 * When there are too many sessions, or their answers are too large, every replica expires the session whose last
 * command is oldest in the log. The client of an expired session gets an error, and must open a new one.
 */
import { fnv1a } from '../../../harness/base/fnv.ts';
import { canonical, type Json } from '../../../harness/base/json.ts';
import { always } from '../../../harness/node/assertions.ts';
import type { StoreCommand } from './operations.ts';
import { RecentAnswers } from './recent-answers.ts';
import { NOTHING, type Command, type Outcome, type Query, type StateMachine } from './state-machine.ts';
import { Store } from './store.ts';

/** The last command of a session and its outcome. One is enough, because a client sends one command at a time. */
export type LastCommand = {
  readonly sequence: number;
  readonly outcome: Outcome;
  readonly fingerprint?: number;
};

/** Tells a retry from another command that a client gave the same number by mistake. */
export function fingerprintOf(command: Json): number {
  return fnv1a(canonical(command));
}

/**
 * The answer to a command that must not be applied: the earlier outcome for a duplicate, or an error if the
 * session expired or the number is used up. Undefined for a new command.
 */
export function answeredBefore(
  session: LastCommand | undefined,
  sequence: number,
  fingerprint?: number,
): Outcome | undefined {
  if (session === undefined) return { ok: false, error: 'session-expired' };
  if (sequence > session.sequence) return undefined;
  // A new session has the number 0, but no command yet.
  const isRetry = sequence > 0 && sequence === session.sequence && fingerprint === session.fingerprint;
  return isRetry ? session.outcome : { ok: false, error: 'stale-sequence' };
}

/** What the commands of sessions act on: the store, or a user's machine. */
export interface Service {
  answer(query: Query): Outcome;
  update(command: Command): Outcome;
  save(): Json;
  restore(saved: Json): void;
}

export class SessionMachine implements StateMachine {
  readonly #store: Service;
  readonly #sessions: RecentAnswers<number, LastCommand>;

  constructor(maxSessions: number, store: Service) {
    this.#store = store;
    this.#sessions = new RecentAnswers(maxSessions);
  }

  read(query: Query): Outcome {
    return this.#store.answer(query);
  }

  /** Commands were validated when they arrived from clients (requests.ts). */
  apply(index: number, given: Command | null): Outcome {
    if (given === null) return NOTHING;
    const command = given as StoreCommand;
    if (command.f === 'open-session') {
      this.#sessions.set(index, { sequence: 0, outcome: NOTHING });
      return { ok: true, value: index };
    }
    const { once } = command;
    if (once === null) return this.#store.update(command);
    const fingerprint = fingerprintOf(command);
    const before = answeredBefore(this.#sessions.get(once.session), once.sequence, fingerprint);
    if (before !== undefined) return before;
    const isNewNumber = once.sequence > (this.#sessions.get(once.session)?.sequence ?? Infinity);
    always(isNewNumber, 'a command is applied only in a live session, and under a new number');
    const outcome = this.#store.update(command);
    this.#sessions.set(once.session, { sequence: once.sequence, outcome, fingerprint });
    return outcome;
  }

  save(): string {
    return JSON.stringify({ values: this.#store.save(), sessions: this.#sessions.save() });
  }

  restore(text: string): void {
    const saved = JSON.parse(text) as { values: Json; sessions: [number, LastCommand][] };
    this.#store.restore(saved.values);
    this.#sessions.restore(saved.sessions);
  }
}

export class SessionStore extends SessionMachine {
  constructor(maxSessions: number, maxStoreBytes?: number) {
    super(maxSessions, new Store(maxStoreBytes));
  }
}
