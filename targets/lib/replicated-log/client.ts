/**
 * The client of a replicated store, for any log underneath (Ongaro's dissertation, sections 6.2 and 6.3). It
 * finds the leader (leader-search.ts) and retries a command until it has an answer or runs out of time. Every
 * retry carries the same session and sequence number, so the command takes effect at most once.
 *
 * Outcomes: `ok` and `fail` if the state machine says so; also `fail` if every attempt was refused, because
 * then none had an effect; `info` if one attempt may have had an effect. Reads have no effect, so a read
 * without an answer is a `fail` and its process can continue.
 */
import type {
  Client,
  ClientContext,
  ClientFactory,
  Completion,
  Invocation,
} from '../../../harness/client/client.ts';
import { isJsonObject, type Json } from '../../../harness/base/json.ts';
import { withLargeValues } from '../large-values.ts';
import { LeaderSearch, type Attempts } from './leader-search.ts';
import { isReadOnly } from './operations.ts';
import { STORE_ERRORS } from './store.ts';

export type Requests = Pick<LeaderSearch, 'request'>;

/** Requests of an operator. They need no session, and the operation's value is their body. */
const OPERATOR_REQUESTS = ['transfer', 'move', 'configuration'];

/**
 * Wrong sequence numbers, as functions of the session's last one. A workload selects one with `misnumbered` in a value.
 * If the store then acknowledges the command and drops it as a duplicate, the checkers find a lost write.
 */
export const MISNUMBERINGS: Readonly<Record<string, (last: number) => number>> = {
  zero: () => 0,
  last: (last) => last,
  earlier: (last) => last - 1,
};

/** The longest pause after a session has expired. Without it, many clients would expire each other's new sessions. */
const EXPIRED_PAUSE_MS = 500;

export class LogClient implements Client {
  readonly #context: ClientContext;
  readonly #requests: Requests;
  #session: Json | null = null;
  #sequence = 0;

  constructor(context: ClientContext, requests: Requests) {
    this.#context = context;
    this.#requests = requests;
  }

  async invoke(invocation: Invocation, timeoutMs: number): Promise<Completion> {
    const deadline = this.#context.now() + timeoutMs;
    const { f, value } = invocation;
    const key = invocation.key ?? null;
    if (isReadOnly(f, value))
      return completionOfRead(await this.#requests.request(f, { key, value }, deadline));
    if (OPERATOR_REQUESTS.includes(f)) {
      const attempts = await this.#requests.request(f, isJsonObject(value) ? value : {}, deadline);
      return completionOfCommand(attempts, value);
    }
    const refusal = await this.#openSession(deadline);
    if (refusal !== undefined) return refusal;
    const body = { key, value, session: this.#session, sequence: this.#sequenceFor(value) };
    const attempts = await this.#requests.request(f, body, deadline);
    if (attempts.kind === 'answer' && attempts.body.error === 'session-expired') {
      this.#session = null;
      const pause = this.#context.random.between(0, EXPIRED_PAUSE_MS);
      await this.#context.sleep(Math.min(pause, Math.max(0, deadline - this.#context.now())));
    }
    return completionOfCommand(attempts, value);
  }

  #sequenceFor(value: Json): number {
    const misnumbering = isJsonObject(value) ? value.misnumbered : undefined;
    return typeof misnumbering === 'string' ? MISNUMBERINGS[misnumbering](this.#sequence) : ++this.#sequence;
  }

  /** Opens a session before the first command. Returns the failed completion if that is not possible. */
  async #openSession(deadline: number): Promise<Completion | undefined> {
    if (this.#session !== null) return undefined;
    const attempts = await this.#requests.request('open-session', {}, deadline);
    if (attempts.kind === 'none') return { type: 'fail', error: `no session: ${attempts.error}` };
    this.#session = attempts.body.value ?? null;
    this.#sequence = 0;
    return undefined;
  }
}

function completionOfRead(attempts: Attempts): Completion {
  if (attempts.kind === 'none') return { type: 'fail', error: attempts.error };
  const { body, node } = attempts;
  return body.ok === false
    ? { type: 'fail', error: body.error ?? null, node }
    : { type: 'ok', value: body.value ?? null, node };
}

function completionOfCommand(attempts: Attempts, value: Json): Completion {
  if (attempts.kind === 'none') {
    return { type: attempts.uncertain ? 'info' : 'fail', error: attempts.error };
  }
  const { body, node, uncertain } = attempts;
  // The answer to a transfer has more than a value.
  if (body.ok === true && 'term' in body) return { type: 'ok', value: body, node };
  if (body.ok === true) return { type: 'ok', value: body.value ?? value, node };
  const error = body.error ?? 'the answer says neither ok nor error';
  // A store error is the outcome of all copies. After another error, an unanswered earlier copy may have been applied.
  const hadNoEffect = !uncertain || STORE_ERRORS.some((known) => known === error);
  return { type: hadNoEffect ? 'fail' : 'info', error, node };
}

export const logClient: ClientFactory = withLargeValues(
  (context) => new LogClient(context, new LeaderSearch(context)),
);
