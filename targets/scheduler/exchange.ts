/**
 * The requests of one operation of the client. The queue recognises repeated requests, so each is repeated until a
 * leader answers or the operation's time is over. Commands carry `since`, which makes their late copies harmless.
 */
import type { Moment } from '../../checkers/computation/scheduler/records.ts';
import type { ClientContext, Completion } from '../../harness/client/client.ts';
import type { Json, JsonObject } from '../../harness/base/json.ts';
import type { LeaderSearch } from '../lib/replicated-log/leader-search.ts';

const READS = new Set(['job', 'jobs', 'dead-letters', 'schedules', 'summary']);
/** How many of its commands a client remembers. Enough that the queue has forgotten the oldest. */
const SENT_MAX = 300;

export class Stuck extends Error {}

export interface Memory {
  readonly search: LeaderSearch;
  /** The index in the last answer. */
  since: number;
  /** The last commands that the queue accepted, as they were sent. */
  readonly sent: (readonly [path: string, body: JsonObject])[];
}

export interface Answer {
  /** Undefined if the queue accepted the request. */
  readonly error: string | undefined;
  readonly value: JsonObject;
  readonly moment: Moment;
  /** True if an earlier copy of the request may have had an effect. */
  readonly uncertain: boolean;
}

export class Exchange {
  readonly context: ClientContext;
  readonly memory: Memory;
  readonly deadline: number;
  #mayHaveEffect = false;
  #node: string;

  constructor(context: ClientContext, memory: Memory, timeoutMs: number) {
    this.context = context;
    this.memory = memory;
    this.deadline = context.now() + timeoutMs;
    this.#node = context.node;
  }

  async complete(perform: () => Promise<Json>): Promise<Completion> {
    try {
      return { type: 'ok', value: await perform(), node: this.#node };
    } catch (error) {
      if (!(error instanceof Stuck)) throw error;
      return { type: this.#mayHaveEffect ? 'info' : 'fail', error: error.message };
    }
  }

  /** Returns the value of the response, and ends the operation if the queue refuses the request. */
  async need(path: string, body: JsonObject = {}): Promise<JsonObject> {
    const { error, value } = await (READS.has(path) ? this.send(path, body) : this.command(path, body));
    if (error !== undefined) throw new Stuck(error);
    return value;
  }

  /** Sends a command. If it is refused as `outdated`, sends it again with a newer `since`, provided that is safe. */
  async command(path: string, fields: JsonObject): Promise<Answer> {
    const { memory } = this;
    for (;;) {
      const body = { ...fields, since: memory.since };
      const answer = await this.send(path, body);
      const isWorthResending = answer.error === undefined && path !== 'extend' && answer.value.job !== null;
      if (isWorthResending) memory.sent.push([path, body]);
      if (memory.sent.length > SENT_MAX) memory.sent.shift();
      // An earlier copy may have taken effect if the answer is uncertain, but a second `take` does no harm.
      const isSafeToRepeat = !answer.uncertain || path === 'take';
      if (answer.error?.startsWith('outdated') !== true || !isSafeToRepeat) return answer;
    }
  }

  async send(path: string, body: JsonObject): Promise<Answer> {
    const attempts = await this.memory.search.request(path, body, this.deadline);
    const { uncertain } = attempts;
    const isDone = attempts.kind === 'answer' && attempts.body.ok === true;
    this.#mayHaveEffect ||= !READS.has(path) && (isDone || uncertain);
    if (attempts.kind === 'none') throw new Stuck(attempts.error);
    this.#node = attempts.node;
    const value = (isDone ? attempts.body.value : attempts.body) as JsonObject;
    const moment = value.moment as Moment;
    this.memory.since = moment.index;
    return { error: isDone ? undefined : (value.error as string), value, moment, uncertain };
  }

  async sleep(ms: number): Promise<void> {
    const allowedMs = Math.min(ms, this.deadline - this.context.now());
    if (allowedMs > 0) await this.context.sleep(allowedMs);
  }
}
