/**
 * Takes the clients' requests for sagas, and finishes each saga despite crashes (Garcia-Molina and Salem,
 * "Sagas", section 7, call this the saga daemon). Both forms of sagas use it; they differ in how they run a saga.
 *
 * A saga's id is its idempotency key. A request that is sent again waits for the same saga, or gets its outcome.
 *
 * A forgotten id looks like a new one, so clients send a ticket: the number of the node's next saga, which the client
 * fetches before its first attempt. Any saga that this request has begun has at least that number. So if all sagas from
 * that number on are remembered and none has this id, the request is new.
 */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeId, type RequestHandler } from '../../harness/node/program.ts';
import { malformed, optionalNumberOf, textOf } from '../lib/requests.ts';
import type { SagaRequest } from './request.ts';
import type { OpenSaga, Outcome, SagaLog } from './saga-log.ts';

/** Sagas wait for dead services. This limits the memory that they take meanwhile. */
const OPEN_MAX = 1000;

/** The state of a saga on a node. `unknown`: no saga with this ID started there, or its record was purged. */
export type SagaOutcome =
  | { readonly state: 'done'; readonly results: JsonObject }
  | { readonly state: 'compensated'; readonly why: string }
  | { readonly state: 'running' | 'unknown' };

export interface Dependencies {
  readonly node: NodeId;
  readonly log: SagaLog;
  /** Throws a refusal if the request is malformed, or this node cannot run it. */
  readonly parse: (body: JsonObject) => SagaRequest;
  readonly run: (saga: OpenSaga) => Promise<Outcome>;
}

export class SagaDaemon {
  readonly #deps: Dependencies;
  readonly #running = new Map<string, Promise<Outcome>>();

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  resume(): void {
    for (const saga of this.#deps.log.open.values()) void this.#start(saga);
  }

  handlers(): Record<string, RequestHandler> {
    const { node, log } = this.#deps;
    return {
      saga: async (body) => {
        const outcome = await this.#admit(body);
        await log.durable();
        always(log.isStored(outcome), 'an outcome is on disk before its client hears of it');
        if ('why' in outcome) throw new Refusal(outcome.why, { compensated: true });
        return outcome.results;
      },
      start: (body) => {
        void this.#admit(body);
        return this.#whenDurable({ number: log.numberOf(textOf(body, 'id')) ?? null });
      },
      outcome: (body) =>
        this.#whenDurable(this.#stateOf(textOf(body, 'id'), optionalNumberOf(body, 'number'))),
      ticket: () => this.#whenDurable(`${node}/${log.next}`),
      unfinished: () => [...log.open.keys()],
    };
  }

  /** Whether a saga that began with this ticket may be forgotten. */
  protected isStale(ticket: number): boolean {
    return ticket < this.#deps.log.horizon.below;
  }

  /** Begins the saga, unless an earlier copy of the request has. */
  #admit(body: JsonObject): Outcome | Promise<Outcome> {
    const { log, parse } = this.#deps;
    const request = parse(body);
    const ticket = this.#ticketIn(body);
    if (log.conflictsWith(request)) throw malformed('id', `belongs to another saga: ${request.id}`);
    const known = log.outcome(request.id) ?? this.#running.get(request.id);
    sometimes(known instanceof Promise, 'a request is repeated while its saga runs');
    if (known !== undefined) return known;
    if (ticket !== undefined && this.isStale(ticket))
      throw new Refusal('forgotten: "ticket" is too old to tell whether this saga has run');
    if (log.open.size >= OPEN_MAX)
      throw new Refusal(`busy: ${OPEN_MAX} sagas are under way; try again later`);
    return this.#start(log.begin(request));
  }

  #ticketIn({ ticket = null }: JsonObject): number | undefined {
    if (ticket === null) return undefined;
    const { node, log } = this.#deps;
    const match = typeof ticket === 'string' ? /^(.+)\/(\d+)$/.exec(ticket) : null;
    if (match?.[1] === node && Number(match[2]) <= log.next) return Number(match[2]);
    throw malformed('ticket', `must be an answer of ${node} to the request "ticket"`);
  }

  /** The `number` distinguishes a forgotten saga from a later one with the same id. */
  #stateOf(id: string, number: number | undefined): SagaOutcome {
    const { log } = this.#deps;
    if (number !== undefined && number !== log.numberOf(id)) return { state: 'unknown' };
    const outcome = log.outcome(id);
    if (outcome === undefined) return { state: log.open.has(id) ? 'running' : 'unknown' };
    return 'why' in outcome ? { state: 'compensated', ...outcome } : { state: 'done', ...outcome };
  }

  async #whenDurable(answer: Json): Promise<Json> {
    await this.#deps.log.durable();
    return answer;
  }

  #start(saga: OpenSaga): Promise<Outcome> {
    const { id } = saga.request;
    const running = this.#deps.run(saga).finally(() => this.#running.delete(id));
    this.#running.set(id, running);
    return running;
  }
}
