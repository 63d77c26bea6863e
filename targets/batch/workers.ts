/**
 * The workers as the master sees them. The master pings each one, and keeps its slots filled. A worker that is wrongly
 * declared dead costs only time, because its attempts have no effect without a commit.
 */
import { always } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { pause, type Calls } from '../lib/calls.ts';
import { limitsOf, type Assignment, type Report, type WorkerRequest } from './protocol.ts';
import type { Slot } from './stages.ts';

const PING = { everyMs: 200, timeoutMs: 800 };
/** Timeout of one poll for an attempt's report. The master polls again as long as the worker answers pings. */
const REPORT_MS = 2000;
/** Pause of a slot after a lost attempt. Without it, a worker that loses attempts at once would get all tasks. */
const REST_MS = 100;

export interface Work {
  readonly assignment: Assignment;
  report(report: Report): void;
}

export interface WorkersPlan {
  readonly context: NodeContext;
  readonly calls: Calls;
  /** Counts the master's incarnations, and makes the names of attempts unique. */
  readonly epoch: number;
  ping(): WorkerRequest;
  workFor(slot: Slot): Work | undefined;
  /** Called when a worker joins, restarts or goes silent. `life` is undefined in the last case. */
  changed(worker: NodeId, life: string | undefined): void;
}

/** Lasts while one incarnation of a worker responds to pings. `busy` counts its occupied slots. */
interface Contact {
  readonly life: string;
  busy: number;
}

export class Workers {
  readonly #plan: WorkersPlan;
  /** The worker that has waited longest for an attempt comes first. */
  readonly #live = new Map<NodeId, Contact>();
  readonly #slots: number;
  #attempts = 0;

  constructor(plan: WorkersPlan) {
    this.#plan = plan;
    this.#slots = limitsOf(plan.context.options).slots;
    for (const worker of plan.context.peers) void this.#watch(worker);
  }

  get live(): NodeId[] {
    return [...this.#live.keys()].sort();
  }

  /** Gives every worker one attempt before any gets a second. */
  dispatch(): void {
    for (let busy = 0; busy < this.#slots; busy++) {
      for (const [worker, contact] of [...this.#live]) {
        if (contact.busy > busy) continue;
        const name = `${this.#plan.epoch}-${this.#attempts + 1}`;
        const work = this.#plan.workFor({ worker, life: contact.life, name });
        if (work !== undefined) void this.#run(worker, contact, work);
      }
    }
  }

  async #run(worker: NodeId, contact: Contact, work: Work): Promise<void> {
    const { calls, context } = this.#plan;
    const request: WorkerRequest = { kind: 'run', assignment: work.assignment };
    this.#attempts++;
    contact.busy++;
    always(contact.busy >= 1 && contact.busy <= this.#slots, 'a worker has no more attempts than slots');
    // Moves the worker to the end of the map.
    this.#live.delete(worker);
    this.#live.set(worker, contact);
    let report: Report | undefined;
    while (report === undefined) {
      report = (await calls.ask(worker, request, REPORT_MS)) as Report | undefined;
      if (this.#live.get(worker) !== contact) return;
    }
    work.report(report);
    context.failPoint('after-report');
    if ('lost' in report) {
      this.dispatch();
      await pause(context.timers, REST_MS);
    }
    contact.busy--;
    this.dispatch();
  }

  async #watch(worker: NodeId): Promise<never> {
    const { calls, context } = this.#plan;
    const ping = async (): Promise<string | undefined> =>
      (await calls.ask(worker, this.#plan.ping(), PING.timeoutMs))?.life as string | undefined;
    for (let isFirst = true; ; isFirst = false) {
      // The ping is repeated once, because a pause of the master itself can cause one timeout.
      const life = (await ping()) ?? (await ping());
      if (isFirst || life !== this.#live.get(worker)?.life) {
        if (life === undefined) this.#live.delete(worker);
        else this.#live.set(worker, { life, busy: 0 });
        context.log.info(life === undefined ? 'worker-lost' : 'worker-joined', { worker });
        this.#plan.changed(worker, life);
      }
      // Time alone can make an attempt a straggler, or end a task's wait for a cache.
      this.dispatch();
      await pause(context.timers, PING.everyMs);
    }
  }
}
