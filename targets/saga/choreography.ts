/**
 * Sagas without an orchestrator. The request goes to the first service. Each service does its step and sends an event
 * to the service of the next one. If a step is refused, events travel back, and each service undoes its step.
 *
 * A service records its effect and the event that follows from it together, and repeats the event until the next
 * service has recorded its own. So in each saga some service always knows what comes next, and no service has to notice
 * that another one has crashed. The cost is that a saga waits until a dead service returns.
 */
import { isTransaction, transactionsOf, type Transaction } from '../../checkers/commit/saga/plan.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeContext } from '../../harness/node/program.ts';
import type { Calls } from '../lib/calls.ts';
import { keyOf, type Change, type Entry, type Ledger } from './ledger.ts';
import type { SagaEvent, SagaName } from './messages.ts';
import { stepsAfterPivot, type SagaRequest } from './request.ts';
import { SERVICES } from './roles.ts';
import type { OpenSaga, Outcome, SagaLog } from './saga-log.ts';
import type { Service } from './service.ts';

/** How long a service waits before it retries an event whose step cannot be done yet. */
const AGAIN_MS = 100;

export interface Dependencies {
  readonly context: NodeContext;
  readonly ledger: Ledger;
  readonly service: Service;
  /** The sagas that began at this service. */
  readonly log: SagaLog;
  readonly calls: Calls;
}

export class Choreography {
  readonly #deps: Dependencies;
  readonly #waiting = new Map<number, (outcome: Outcome) => void>();

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  resume(): void {
    sometimes(this.#deps.ledger.outbox.size > 0, 'a service sends an event again after a restart');
    // A copy, because an event for this service adds its successor at once, and that one is not yet on disk.
    for (const event of [...this.#deps.ledger.outbox.values()]) void this.#send(event);
  }

  /** Begins a saga, or resumes it after a crash. A first step that was already answered is not done again. */
  run({ request, number }: OpenSaga): Promise<Outcome> {
    const { context, log } = this.#deps;
    return new Promise((resolve) => {
      this.#waiting.set(number, resolve);
      const header = { saga: request.id, origin: context.id, number, horizon: log.horizon, clock: 0 };
      const steps = transactionsOf(request.plan) as readonly Transaction[];
      const first = createEvent({ ...header, steps }, 'next', 0);
      void log.durable().then(() => this.#send(first));
    });
  }

  /** Handles an event. False if the sender must offer it again. */
  async receive(event: SagaEvent): Promise<boolean> {
    const { context, ledger } = this.#deps;
    if (event.f === 'over') {
      await this.#end(event, { results: {} });
      return true;
    }
    let following: SagaEvent | undefined;
    const entry = this.#applyStep(event, (recorded) => {
      following = nextEvent(event, recorded);
      return following === undefined ? {} : { send: following };
    });
    if (entry === undefined) return false;
    context.failPoint('event-recorded');
    await ledger.durable();
    always(ledger.isStored(entry), 'an event is confirmed only when its entry is on disk');
    if (following !== undefined) void this.#send(following);
    if (event.at === 0 && entry.kind !== 'done') await this.#end(event, { why: entry.why ?? '' });
    return true;
  }

  #applyStep(event: SagaEvent, extraChange: (entry: Entry) => Change): Entry | undefined {
    const { service } = this.#deps;
    const { f, steps, at, why = '' } = event;
    const transaction = steps[at];
    if (f === 'back') return service.compensate({ ...event, f: 'undo', transaction, why }, extraChange);
    const sure = stepsAfterPivot({ sequence: steps }).has(transaction.step);
    return service.perform({ ...event, f: 'do', transaction, isolated: false, sure }, extraChange);
  }

  /** Sends the event to its service until the service has recorded it. */
  async #send(event: SagaEvent): Promise<void> {
    const { context, ledger, log, calls } = this.#deps;
    const isBegun = event.origin !== context.id || log.mayTell(event.number, event.horizon);
    always(isBegun && ledger.isStored(event), 'an event is on disk before it is sent', { event: event.name });
    const to = SERVICES[event.steps[event.at].at];
    if (to !== context.id) await calls.ask(to, event);
    else if (!(await this.receive(event))) {
      context.timers.after(AGAIN_MS, () => void this.#send(event));
      return;
    }
    context.failPoint('event-confirmed');
    if (ledger.outbox.has(event.name)) ledger.record({ sent: event.name });
  }

  async #end({ saga: id, number }: SagaName, outcome: Outcome): Promise<void> {
    const { log } = this.#deps;
    const saga = log.open.get(id);
    // A late event can belong to a forgotten saga with the same id.
    if (saga?.number === number) log.end(saga, outcome);
    this.#waiting.get(number)?.(outcome);
    this.#waiting.delete(number);
    await log.durable();
  }
}

function createEvent(fields: Omit<SagaEvent, 'f' | 'name' | 'at'>, f: SagaEvent['f'], at: number): SagaEvent {
  return { ...fields, f, at, name: `${f}/${at}/${keyOf(fields)}` };
}

/** The event to send after this ledger entry. Undefined if the saga ends with the entry. */
function nextEvent(event: SagaEvent, { kind, clock, why }: Entry): SagaEvent | undefined {
  const { steps, at } = event;
  const fields = { ...event, clock, ...(why === undefined ? {} : { why }) };
  if (kind !== 'done') return at === 0 ? undefined : createEvent(fields, 'back', at - 1);
  return at + 1 < steps.length ? createEvent(fields, 'next', at + 1) : createEvent(fields, 'over', 0);
}

/** Refuses a saga that needs an orchestrator, or whose first step belongs to another service. */
export function requireChoreography({ plan, isolated }: SagaRequest, node: string): void {
  if (isolated)
    throw new Refusal('bad-request: "isolated" is supported only by the orchestrator; send the saga there');
  if (!('sequence' in plan) || !plan.sequence.every(isTransaction)) {
    throw new Refusal(
      'bad-request: "plan" must be a plain sequence of steps; send any other plan to the orchestrator',
    );
  }
  const first = SERVICES[transactionsOf(plan)[0].at];
  if (first !== node)
    throw new Refusal(`bad-request: "plan" begins at ${first}, so send the saga to that node`);
}
