/**
 * The workload's own generator beside the steps. It serves a workload that is not `steppable`, and a user who has
 * named a rate. Clients keep to both sides of a fault (../sides.ts).
 */
import type { Generator } from '../../../generator/generator.ts';
import { clientsAndNemesis } from '../../../generator/index.ts';
import type { LiveRun } from '../live-run.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { Load, ServiceWait } from './load.ts';
import { type Operation, isClient } from '../../../history/operation.ts';
import { createWork } from '../clients.ts';
import { withRests } from '../sides.ts';

const EXERCISE_MS = 400;
/** The workload does not mark its updates. This number of successes most likely includes an update. */
const SUCCESSES_MIN = 4;
/** Stale reads show only briefly after a failover, so the operations after a first success begin faster. */
const HURRY = { operations: 16, speed: 5 };
/** The plan's rate suits a failover of this length. A slower system gets no more operations in each step. */
const PLANNED_FAILOVER_MS = 500;

export class SteadyLoad implements Load {
  readonly generator: Generator;
  readonly #run: LiveRun;
  /** The processes that have invoked an operation since the wait began. */
  readonly #invokers = new Set<number>();
  #wait: ServiceWait | undefined;
  #successes = 0;
  #hurried = 0;

  constructor(run: LiveRun, dispatcher: Dispatcher) {
    this.#run = run;
    const work = createWork(run.request, run.kind, () => this.#findSlowdown());
    const findVictims = (): ServiceWait['victims'] | undefined =>
      this.#wait?.ended.aborted === false && run.kind.routing.takesSides ? this.#wait.victims : undefined;
    this.generator = clientsAndNemesis(withRests(work, run.clients.workers, findVictims), dispatcher);
  }

  exercise(): Promise<void> {
    return this.#run.time.sleep(EXERCISE_MS);
  }

  seekServer(wait: ServiceWait): void {
    this.#wait = wait;
    this.#successes = 0;
    this.#invokers.clear();
  }

  add(entry: Operation): void {
    if (!isClient(entry)) return;
    const { type, process, node = this.#run.cluster.nodes[0] } = entry;
    const wait = this.#wait;
    if (type === 'invoke') {
      this.#invokers.add(process);
      this.#hurried--;
    }
    if (type !== 'ok' || wait === undefined || wait.ended.aborted || !this.#invokers.has(process)) return;
    if (entry.node !== undefined && wait.victims.includes(node)) return;
    this.#hurried = HURRY.operations;
    if (++this.#successes < SUCCESSES_MIN) return;
    wait.server = node;
    wait.ended.ring();
  }

  #findSlowdown(): number {
    if (this.#hurried > 0) return 1 / HURRY.speed;
    return Math.max(1, (this.#wait?.failoverMs ?? 0) / PLANNED_FAILOVER_MS);
  }
}
