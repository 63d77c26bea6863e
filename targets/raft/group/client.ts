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

/**
 * The most calls that one client has under way. Thousands would time out, be repeated, and expire each other's
 * sessions.
 */
const CALLS_MAX = 64;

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
  readonly #idle: Session[] = [];
  /** Each call waits for the last one in its lane. */
  readonly #lanes = Array.from({ length: CALLS_MAX }, (): Promise<unknown> => Promise.resolve());
  #calls = 0;

  constructor(context: ClientContext, timeoutMs: number) {
    this.#context = context;
    this.#leader = new LeaderSearch(context);
    this.#timeoutMs = timeoutMs;
  }

  async call(f: string, input: Input, isCommand: boolean): Promise<Json> {
    const flaw = nonJsonPart(input);
    if (flaw !== undefined) throw new UsageError(`the arguments of ${f} must be JSON, but contain ${flaw}`);
    // The client port refuses a huge body without "bad-request", so the search would send it again and again.
    for (const [field, part] of Object.entries(input))
      if (!fits(part)) throw malformed(field, `must have at most ${VALUE_BYTES_MAX} bytes as JSON`);
    const deadline = this.#context.now() + this.#timeoutMs;
    // The caller may change its value while the call waits or is repeated.
    const copy = received(input) as Input;
    const lane = this.#calls++ % CALLS_MAX;
    const result = this.#lanes[lane].then(() => this.#send(f, copy, isCommand, deadline));
    this.#lanes[lane] = result.catch(() => undefined);
    return result;
  }

  async #send(f: string, input: Input, isCommand: boolean, deadline: number): Promise<Json> {
    for (;;) {
      const once = isCommand ? (this.#idle.pop() ?? (await this.#open(deadline))) : undefined;
      const attempts = await this.#leader.request(f, { ...input, ...once }, deadline);
      const error = attempts.kind === 'none' ? attempts.error : attempts.body['error'];
      const isExpired = error === 'session-expired';
      if (once !== undefined && !isExpired) this.#idle.push({ ...once, sequence: once.sequence + 1 });
      if (attempts.kind === 'answer' && typeof error !== 'string') return attempts.body['value'];
      const why = error as string;
      if (isCommand && attempts.uncertain && (isExpired || attempts.kind === 'none'))
        throw new Error(`${f} may or may not take effect: ${why}`);
      if (!isExpired || !isCommand) throw why.startsWith(FAILED) ? new Error(why) : new Refusal(why);
    }
  }

  async #open(deadline: number): Promise<Session> {
    const attempts = await this.#leader.request('open-session', {}, deadline);
    if (attempts.kind === 'none') throw new Refusal(`no Raft leader responded: ${attempts.error}`);
    return { session: attempts.body['value'], sequence: 1 };
  }
}
