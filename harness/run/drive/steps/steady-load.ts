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
import type { NodeId } from '../../../node/program.ts';
import { FailoverBurst } from '../failover-burst.ts';
import { withRestingClients } from '../sides.ts';
import { createWork } from '../work.ts';

/** How long the workload runs without faults, before the first step and after the last step. */
const EXERCISE_MS = 400;
/** A wait ends after this many successes. Updates are not marked, but this many successes most likely include one. */
const SUCCESSES_MIN = 4;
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
  /** Begins at each success that counts towards a wait. */
  readonly #burst = new FailoverBurst();

  constructor(run: LiveRun, dispatcher: Dispatcher) {
    this.#run = run;
    const work = createWork(run.request, run.kind, () => this.#findSlowdown());
    const findVictims = (): ServiceWait['victims'] | undefined =>
      run.kind.routing.takesSides ? this.#findOpenWait()?.victims : undefined;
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
    if (entry.type === 'invoke') {
      this.#invokers.add(entry.process);
      this.#burst.countInvocation();
    }
    const wait = this.#findOpenWait();
    // An operation that began before the wait does not show that the system has survived the fault.
    if (wait !== undefined && entry.type === 'ok' && this.#invokers.has(entry.process))
      this.#countSuccess(wait, entry.node);
  }

  /** @param node undefined if the client has not said which node has served */
  #countSuccess(wait: ServiceWait, node: NodeId | undefined): void {
    if (node !== undefined && wait.victims.includes(node)) return;
    this.#burst.begin();
    this.#successes++;
    if (this.#successes < SUCCESSES_MIN) return;
    // The loop needs some node to attack next, so the first node stands in for an unknown one.
    wait.servingNode = node ?? this.#run.cluster.nodes[0];
    wait.ended.ring();
  }

  #findOpenWait(): ServiceWait | undefined {
    return this.#wait?.ended.aborted === false ? this.#wait : undefined;
  }

  /** The factor for the time between two operations. */
  #findSlowdown(): number {
    const failoverMs = this.#wait?.failoverMs ?? PLANNED_FAILOVER_MS;
    return this.#burst.slowdown ?? Math.max(1, failoverMs / PLANNED_FAILOVER_MS);
  }
}
