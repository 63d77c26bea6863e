/**
 * The clients' operations in a simulated run in steps (loop.ts), if the loop cannot choose them: the workload is not
 * `steppable`, or the user has set `--rate`. The workload's own generator runs all the time, and clients stay on both
 * sides of a fault (../sides.ts).
 *
 * After each fault, the loop waits until some node serves again. This class watches the history, and ends that wait
 * after a few successes at nodes that the fault spares.
 */
import type { Generator } from '../../../generator/generator.ts';
import { clientsAndNemesis } from '../../../generator/index.ts';
import type { LiveRun } from '../live-run.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { Load, ServiceWait } from './load.ts';
import { type Operation, isClient } from '../../../history/operation.ts';
import { createWork } from '../clients.ts';
import { withRestingClients } from '../sides.ts';

/** How long the workload runs without faults, before the first step and after the last step. */
const EXERCISE_MS = 400;
/** A wait ends after this many successes. Updates are not marked, but this many successes most likely include one. */
const SUCCESSES_MIN = 4;
/**
 * Stale reads show only briefly after a failover, so this many operations after a success begin `speed` times as fast.
 */
const BURST = { operations: 16, speed: 5 };
/** The plan's rate suits a failover of this length. A slower system gets a lower rate, so its steps cost no more. */
const PLANNED_FAILOVER_MS = 500;

export class SteadyLoad implements Load {
  readonly generator: Generator;
  readonly #run: LiveRun;
  /** The processes that have invoked an operation since the wait began. */
  readonly #invokers = new Set<number>();
  /** The latest wait, which may have ended. */
  #wait: ServiceWait | undefined;
  /** The number of successes that count towards the latest wait. */
  #successes = 0;
  /** The number of operations that are left in the current burst. There is no burst if it is 0 or less. */
  #burstLeft = 0;

  constructor(run: LiveRun, dispatcher: Dispatcher) {
    this.#run = run;
    const work = createWork(run.request, run.kind, () => this.#findSlowdown());
    const findVictims = (): ServiceWait['victims'] | undefined =>
      this.#wait?.ended.aborted === false && run.kind.routing.takesSides ? this.#wait.victims : undefined;
    this.generator = clientsAndNemesis(
      withRestingClients(work, run.clients.workers, findVictims),
      dispatcher,
    );
  }

  exercise(): Promise<void> {
    return this.#run.time.sleep(EXERCISE_MS);
  }

  seekServingNode(wait: ServiceWait): void {
    this.#wait = wait;
    this.#successes = 0;
    this.#invokers.clear();
  }

  add(entry: Operation): void {
    if (!isClient(entry)) return;
    // A client need not say which node has served. The first node then stands in.
    const { type, process, node = this.#run.cluster.nodes[0] } = entry;
    const wait = this.#wait;
    if (type === 'invoke') {
      this.#invokers.add(process);
      this.#burstLeft--;
    }
    if (wait === undefined || wait.ended.aborted) return;
    // An operation that began before the wait does not show that the system has survived the fault.
    const isNewSuccess = type === 'ok' && this.#invokers.has(process);
    const isAtVictim = entry.node !== undefined && wait.victims.includes(node);
    if (!isNewSuccess || isAtVictim) return;
    this.#burstLeft = BURST.operations;
    if (++this.#successes < SUCCESSES_MIN) return;
    wait.servingNode = node;
    wait.ended.ring();
  }

  /** The factor for the time between two operations. */
  #findSlowdown(): number {
    if (this.#burstLeft > 0) return 1 / BURST.speed;
    return Math.max(1, (this.#wait?.failoverMs ?? 0) / PLANNED_FAILOVER_MS);
  }
}
