/**
 * Sagas with random plans, and repeated requests. The plans nest all forms, have pivots, and add and take the same few
 * items, also in parallel. Some could make an amount negative, and the system must reject those. Ids are reused: with
 * the same request, at another node, with another plan, and after the system has forgotten them.
 *
 * The value of each operation is the request for a saga, as in trip.ts. It may have a `ticket` that an earlier
 * operation returned. `polled` tells the client to start the saga and then ask for its outcome.
 */
import { isTransaction, type Plan, type Transaction } from '../../checkers/commit/saga/plan.ts';
import type { Json, JsonObject } from '../../harness/base/json.ts';
import type { Random } from '../../harness/base/random.ts';
import { fromFunction, isOperation, type Generator } from '../../harness/generator/index.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { retried } from './keys.ts';
import { AUDIT, trip } from './trip.ts';

const ITEM_BY_SERVICE: Readonly<Record<string, string>> = { flights: 'seat', hotels: 'room', cars: 'car' };
const SERVICES = Object.keys(ITEM_BY_SERVICE);
/** New items come after this many operations, because the old ones are sold out. */
const OPERATIONS_PER_STOCK = 6;
/** How many requests back a repeated one lies: a few, or enough for the system to have forgotten it. */
const LOOK_BACK = { near: 6, far: 200 };
const TICKET_EVERY = 10;

/** A step with a timeout is supervised and retried like a user's own function. */
const TIMEOUTS_MS = [20, 200, 1000];

type Request = JsonObject & { readonly plan: Plan };

/** Builds one random plan. Its items have the number `stock` in their names. */
class Planner {
  readonly #random: Random;
  readonly #stock: number;
  #steps = 0;

  constructor(random: Random, stock: number) {
    this.#random = random;
    this.#stock = stock;
  }

  /** A flat sequence of bookings, which works both with an orchestrator and without one. */
  flatPlan(): Plan {
    return { sequence: this.#several(() => this.#booking()) };
  }

  anyRequest(): Request {
    const random = this.#random;
    const booking = (): Plan => this.#booking();
    const bonus = (): Plan => this.#step(`miles/${random.int(3)}`, 5);
    const pivot = (): Plan => ({ ...this.#booking(), pivot: true });
    return random.pick<() => Request>([
      () => ({ plan: this.flatPlan(), choreographed: random.chance(0.5) }),
      () => ({ plan: this.#nested(2, booking) }),
      () => ({ plan: { sequence: [this.#nested(1, booking), pivot(), this.#nested(1, bonus)] } }),
      () => ({ plan: { sequence: [booking(), pivot(), bonus()] }, choreographed: true }),
      () => ({ plan: this.#loans(), isolated: true }),
    ])();
  }

  /** Adds and takes one item whose amount is 0 at first. Compensating the addition could make the amount negative. */
  #loans(): Plan {
    const random = this.#random;
    const at = random.pick(SERVICES);
    const change = (add: number): Plan => this.#step(`loan/${this.#stock}`, add, at);
    const branch = (add: number): Plan => {
      const steps = { sequence: random.shuffle([change(add), this.#booking()]) };
      return random.chance(0.5) ? steps : { first: [steps, this.#step('nothing', 0)] };
    };
    const parts = [branch(2), branch(random.pick([-2, -1, 1]))];
    return { sequence: [random.chance(0.5) ? { parallel: parts } : { sequence: parts }, this.#booking()] };
  }

  #nested(depth: number, leaf: () => Plan): Plan {
    if (depth === 0 || this.#random.chance(0.2)) return leaf();
    const parts = this.#several(() => this.#nested(depth - 1, leaf));
    return this.#random.pick<Plan>([{ sequence: parts }, { parallel: parts }, { first: parts }]);
  }

  #several(make: () => Plan): Plan[] {
    return Array.from({ length: 1 + this.#random.int(3) }, make);
  }

  #booking(): Transaction {
    const at = this.#random.pick(SERVICES);
    return this.#step(`${ITEM_BY_SERVICE[at]}/${this.#stock}`, -1, at);
  }

  #step(item: string, add: number, at = this.#random.pick(SERVICES)): Transaction {
    const limit = this.#random.chance(0.5) ? { timeoutMs: this.#random.pick(TIMEOUTS_MS) } : {};
    return { step: `step ${++this.#steps}`, at, item, add, ...limit };
  }
}

interface Past {
  readonly count: number;
  /** The latest original requests, the newest first. */
  readonly requests: readonly Request[];
  /** The latest ticket, or null before the first. */
  readonly ticket: Json;
}

function newRequest({ count, ticket }: Past, planner: Planner, random: Random): Request {
  const request = { id: `saga ${count}`, ...planner.anyRequest() } as Request;
  if (request['choreographed'] === true || random.chance(0.3)) return request;
  return { ...request, ticket, polled: random.chance(0.2) };
}

/** A request with an earlier id, if there is one that fits. */
function repeatedRequest({ requests }: Past, planner: Planner, random: Random): Request | undefined {
  const near = requests.slice(0, LOOK_BACK.near);
  const pick = (from: readonly Request[]): Request | undefined =>
    from.length > 0 ? random.pick(from) : undefined;
  switch (random.pick(['same', 'late', 'other node', 'other plan'] as const)) {
    case 'same':
      return pick(near);
    case 'late':
      return pick(requests.slice(LOOK_BACK.far / 2).filter(({ ticket = null }) => ticket !== null));
    case 'other node': {
      // Switching between orchestrated and choreographed changes the node. Only a flat plan can run both ways.
      const old = pick(near.filter(({ plan }) => 'sequence' in plan && plan.sequence.every(isTransaction)));
      return old && { id: old['id'], plan: old.plan, choreographed: old['choreographed'] !== true };
    }
    case 'other plan': {
      const old = pick(near);
      return old && { id: old['id'], plan: planner.flatPlan(), choreographed: random.chance(0.5) };
    }
  }
}

function requests(past: Past): Generator {
  const draw = fromFunction((_, { random }) => {
    if (past.count % TICKET_EVERY === 0) return { f: 'ticket', value: null };
    const planner = new Planner(random, Math.floor(past.count / OPERATIONS_PER_STOCK));
    const again = random.chance(0.4) ? repeatedRequest(past, planner, random) : undefined;
    if (again !== undefined) return { f: 'repeat', value: { ...again, polled: false } };
    return { f: 'saga', value: newRequest(past, planner, random) };
  });
  const generator: Generator = {
    next(context) {
      const step = draw.next(context);
      if (!isOperation(step)) return step;
      const { f, value } = step.operation;
      const latest =
        f === 'saga' ? [value as Request, ...past.requests.slice(0, LOOK_BACK.far)] : past.requests;
      return { ...step, next: requests({ ...past, count: past.count + 1, requests: latest }) };
    },
    update: (_, { type, f, value }) =>
      type === 'ok' && f === 'ticket' ? requests({ ...past, ticket: value }) : generator,
  };
  return generator;
}

export const plans: Workload = {
  ...trip,
  name: 'plans',
  summary:
    'run sagas with random plans, and reuse their IDs, including on different nodes and with different plans',
  operations: {
    audit: AUDIT,
    saga: '{ value: { id, plan, isolated?, ticket? } } runs the saga; fails if it was compensated or rejected',
    repeat: 'runs a saga with an ID that was used before',
    ticket:
      'returns a ticket, which lets the node reject duplicates of later sagas even after it has purged their IDs',
  },
  generator: () => requests({ count: 0, requests: [], ticket: null }),
  // Each attempt has its own seat, because an earlier one may have taken it.
  progressGenerator: () =>
    retried(
      fromFunction((index) => {
        const steps = SERVICES.map((at) => ({
          step: at,
          at,
          item: `${ITEM_BY_SERVICE[at]}/late ${index}`,
          add: -1,
        }));
        return { f: 'saga', value: { id: `late saga ${index}`, plan: { sequence: steps } } };
      }),
    ),
  // Ticket requests are too rare to show that their node serves. The sagas at that node show it.
  mayFail: ['repeat', 'ticket'],
};
