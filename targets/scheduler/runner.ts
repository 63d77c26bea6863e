/**
 * The worker inside each node, which runs the jobs that name a function. It sends the leader the same requests as a
 * worker outside, and is fenced in the same way. It asks only when its own replica shows a ready job, so an idle
 * cluster writes nothing to its log.
 */
import type { Moment } from '../../checkers/computation/scheduler/records.ts';
import { isJsonObject, type JsonObject } from '../../harness/base/json.ts';
import { rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeFunctions, RequestHandler } from '../../harness/node/program.ts';
import { Calls, pause } from '../lib/calls.ts';
import { perform } from './functions.ts';
import type { Assignment } from './commands.ts';
import type { QueueServer } from './server.ts';

const POLL_MS = 50;
const TIMEOUT_MS = 500;
/** How often a worker extends its attempt within one visibility timeout. With three, one can be lost. */
const EXTENSIONS = 3;
/** A search sometimes delays a function by up to this time. */
const SLOW_MS_MAX = 400;

export class Runner {
  readonly #context: NodeContext;
  readonly #replica: QueueServer;
  readonly #calls: Calls;

  constructor(
    context: NodeContext,
    replica: QueueServer,
    requests: Readonly<Record<string, RequestHandler>>,
  ) {
    this.#context = context;
    this.#replica = replica;
    this.#calls = new Calls(context, async (_, { f, body }) => {
      try {
        return (await requests[f as string](body as JsonObject)) as JsonObject;
      } catch {
        // This node does not lead. Without an answer, the sender asks the next leader.
        return undefined;
      }
    });
  }

  async work(functions: NodeFunctions): Promise<never> {
    const { random, timers, failPoint } = this.#context;
    for (;;) {
      const { job, since } = await this.#take();
      const { id, attempt, visibilityMs } = job;
      const scheduleExtension = (): (() => void) =>
        timers.after(visibilityMs / EXTENSIONS, () => {
          void this.#ask('extend', { id, attempt, since });
          cancel = scheduleExtension();
        });
      let cancel = scheduleExtension();
      if (rarely('start a function late')) await pause(timers, random.between(0, SLOW_MS_MAX));
      failPoint('before-function');
      const [f, report] = await perform(functions, job);
      failPoint('after-function');
      cancel();
      await this.#askUntilAnswered(f, { ...report, since });
    }
  }

  /** Waits for a job. The token stays until it is refused, because a late copy of a request can still take a job. */
  async #take(): Promise<{ readonly job: Assignment; readonly since: number }> {
    const { id, clock, random, timers } = this.#context;
    const newToken = (): string => `${id}/${Math.floor(clock.wall())}/${random.int(2 ** 30)}`;
    for (let token = newToken(), isFirst = true; ; isFirst = false) {
      if (!isFirst) await pause(timers, POLL_MS);
      if (!this.#replica.hasFunctionFor(token)) continue;
      const since = this.#replica.summary().moment.index;
      const { value } = await this.#askUntilAnswered('take', { token, functions: true, since });
      sometimes(!isJsonObject(value), 'a worker in a node needs a new token');
      if (!isJsonObject(value)) token = newToken();
      else if (value.job !== null)
        return { job: value.job as Assignment, since: (value.moment as Moment).index };
    }
  }

  async #askUntilAnswered(f: string, body: JsonObject): Promise<JsonObject> {
    for (;;) {
      const answer = await this.#ask(f, body);
      if (answer !== undefined) return answer;
      await pause(this.#context.timers, POLL_MS);
    }
  }

  async #ask(f: string, body: JsonObject): Promise<JsonObject | undefined> {
    const { leader } = this.#replica.status();
    return typeof leader === 'string' ? this.#calls.ask(leader, { f, body }, TIMEOUT_MS) : undefined;
  }
}
