/** The client of a group from `raftNode`. It finds the leader, and repeats a request until it has an answer. */
import { UsageError } from '../../../harness/base/errors.ts';
import { received, type Json } from '../../../harness/base/json.ts';
import type { ClientContext } from '../../../harness/client/client.ts';
import { Refusal } from '../../../harness/node/program.ts';
import { connect, type Addresses } from '../../../harness/client/connection.ts';
import { LeaderSearch } from '../../lib/replicated-log/leader-search.ts';
import { malformed } from '../../lib/requests.ts';
import { fits, VALUE_BYTES_MAX } from '../../lib/sizes.ts';
import { nonJsonPart } from '../../lib/user-values.ts';
import { FAILED, type Machine } from './machine.ts';

/** With thousands of concurrent calls, each would time out, be retried, and expire the sessions of the others. */
const CONCURRENT_CALLS_MAX = 64;

/** Converts the functions of a state machine into the asynchronous functions of its client. */
type Remote<Functions> = {
  readonly [Name in keyof Functions]: Functions[Name] extends (
    state: never,
    ...input: infer Input
  ) => infer Result
    ? (...input: Input) => Promise<Result>
    : never;
};

type Parts = Pick<Machine<never>, 'commands' | 'queries'>;

/** A client with an asynchronous function for each command and query of a `Machine`, without the parameter `state`. */
export type RaftClient<Own extends Parts> = Remote<Own['commands'] & Own['queries']>;

/**
 * Creates a client for the Raft group at these addresses. Each call takes effect at most once. A call rejects with a
 * `Refusal` if it had no effect, and with a different error if its outcome is unknown.
 */
export function raftClient<Own extends Parts>(
  machine: Own,
  addresses: Addresses,
  { timeoutMs = 30_000 }: { readonly timeoutMs?: number } = {},
): RaftClient<Own> {
  if (!(timeoutMs > 0)) throw new UsageError(`timeoutMs: expected a number above 0, got ${timeoutMs}`);
  const calls = new GroupCalls(connect(addresses), timeoutMs);
  const functions = Object.keys({ ...machine.commands, ...machine.queries }).map((f) => {
    const isCommand = Object.hasOwn(machine.commands, f);
    return [f, (value: Json = null, key: Json = null) => calls.call(f, { key, value }, isCommand)];
  });
  return Object.fromEntries(functions) as RaftClient<Own>;
}

type Input = { readonly key: Json; readonly value: Json };
type Session = { readonly session: Json; readonly sequence: number };

export class GroupCalls {
  readonly #context: ClientContext;
  readonly #leader: LeaderSearch;
  readonly #timeoutMs: number;
  /** A session has one command under way at a time, so concurrent commands each take their own. */
  readonly #idleSessions: Session[] = [];
  /** Calls are spread over these queues in turn. Each promise settles when its queue's last call has ended. */
  readonly #queues = Array.from({ length: CONCURRENT_CALLS_MAX }, (): Promise<unknown> => Promise.resolve());
  #calls = 0;

  constructor(context: ClientContext, timeoutMs: number) {
    this.#context = context;
    this.#leader = new LeaderSearch(context);
    this.#timeoutMs = timeoutMs;
  }

  async call(f: string, input: Input, isCommand: boolean): Promise<Json> {
    const flaw = nonJsonPart(input);
    if (flaw !== undefined) throw new UsageError(`the arguments of ${f} must be JSON, but contain ${flaw}`);
    // The client port rejects a huge body without "bad-request", so `LeaderSearch` would retry it until the deadline.
    for (const [field, part] of Object.entries(input))
      if (!fits(part)) throw malformed(field, `must have at most ${VALUE_BYTES_MAX} bytes as JSON`);
    const deadline = this.#context.now() + this.#timeoutMs;
    // The caller may change its value while the call waits or is repeated.
    const copy = received(input) as Input;
    const queue = this.#calls++ % CONCURRENT_CALLS_MAX;
    const result = this.#queues[queue].then(() => this.#send(f, copy, isCommand, deadline));
    this.#queues[queue] = result.catch(() => undefined);
    return result;
  }

  async #send(f: string, input: Input, isCommand: boolean, deadline: number): Promise<Json> {
    // Only a command whose session has expired goes round this loop again, with another session.
    for (;;) {
      const session = isCommand
        ? (this.#idleSessions.pop() ?? (await this.#openSession(deadline)))
        : undefined;
      const attempts = await this.#leader.request(f, { ...input, ...session }, deadline);
      const error = attempts.kind === 'none' ? attempts.error : attempts.body['error'];
      const isExpired = error === 'session-expired';
      if (session !== undefined && !isExpired)
        this.#idleSessions.push({ ...session, sequence: session.sequence + 1 });
      if (attempts.kind === 'answer' && typeof error !== 'string') return attempts.body['value'];
      const message = error as string;
      const isOutcomeUnknown = isCommand && attempts.uncertain && (isExpired || attempts.kind === 'none');
      if (isOutcomeUnknown) throw new Error(`${f} may or may not take effect: ${message}`);
      if (isExpired && isCommand) continue;
      throw message.startsWith(FAILED) ? new Error(message) : new Refusal(message);
    }
  }

  async #openSession(deadline: number): Promise<Session> {
    const attempts = await this.#leader.request('open-session', {}, deadline);
    if (attempts.kind === 'none') throw new Refusal(`no Raft leader responded: ${attempts.error}`);
    return { session: attempts.body['value'], sequence: 1 };
  }
}
