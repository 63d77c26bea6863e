/** Sends an operation of a chosen key to a chosen node, on any client thread that is idle. */
import { type Random, createRandom } from '../../base/random.ts';
import { type Interruption, NANOS_PER_MS } from '../../base/time.ts';
import type { Invocation } from '../../client/client.ts';
import { isOperation, settle } from '../../generator/step.ts';
import type { Operation } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import type { LiveRun } from '../../run/drive/live-run.ts';
import type { Draw, Key } from './key.ts';

/**
 * No two simulated operations begin at the same time, so that a list of the recorded times repeats the run. The gap
 * between them is `min` plus a counter modulo `variants`. It varies because two operations that wait for equal timers
 * could otherwise continue in the same nanosecond.
 */
const GAP_NS = { min: 1000, variants: 997 };

export class StepClients {
  readonly #run: LiveRun;
  readonly #stopped: Interruption;
  readonly #random: Random;
  readonly #busyThreads = new Set<number>();
  #drawCount = 0;
  #latestNs = 0;

  constructor(run: LiveRun, stopped: Interruption) {
    this.#stopped = stopped;
    this.#run = run;
    this.#random = createRandom(run.request.plan.seed).fork('step-operations');
  }

  async perform(
    node: NodeId,
    key: Key,
    take: (draw: Draw) => Invocation | undefined,
  ): Promise<Operation | undefined> {
    const thread = this.#findIdleThread(node);
    if (thread === undefined) return undefined;
    const invocation = take(this.#createDraw(thread));
    if (invocation === undefined) return undefined;
    this.#busyThreads.add(thread);
    const completion = await this.#send(invocation, key, thread, node);
    this.#run.spawn(this.#followUp(completion, key, thread, node));
    return completion;
  }

  /**
   * Performs what the workload wants the same client to do after a success, such as releasing a lock, and then frees
   * the thread. The step does not wait for these operations, so a lock may still be held when the next fault hits.
   */
  async #followUp(completion: Operation | undefined, key: Key, thread: number, node: NodeId): Promise<void> {
    const draw = this.#createDraw(thread);
    const followUps = completion?.type === 'ok' ? key.operations.after?.(completion) : undefined;
    if (followUps !== undefined)
      for (let step = draw(followUps); step !== undefined && !this.#stopped.aborted; step = draw(step.next))
        await this.#send(step.operation, key, thread, node);
    this.#busyThreads.delete(thread);
  }

  async #send(
    { f, value }: Invocation,
    { operations: { key } }: Key,
    thread: number,
    node: NodeId,
  ): Promise<Operation | undefined> {
    const { time, threads, isSimulated } = this.#run;
    if (isSimulated) {
      this.#latestNs =
        Math.max(this.#latestNs, time.now()) + GAP_NS.min + (this.#drawCount % GAP_NS.variants);
      await time.sleep((this.#latestNs - time.now()) / NANOS_PER_MS);
    }
    if (this.#stopped.aborted) return undefined;
    return threads.perform(thread, { f, value, ...(key !== undefined && { key }) }, { node });
  }

  #findIdleThread(node: NodeId): number | undefined {
    const { workers } = this.#run.clients;
    const idle = [...workers.keys()].filter((thread) => !this.#busyThreads.has(thread));
    const findAt = (wanted: NodeId | undefined): number | undefined =>
      idle.find((thread) => workers[thread].node === wanted);
    return findAt(node) ?? findAt(undefined) ?? idle.at(-1);
  }

  #createDraw(thread: number): Draw {
    const { time, clients, request } = this.#run;
    return (generator) => {
      this.#drawCount++;
      const { step } = settle(generator, {
        time: time.now(),
        threads: [thread],
        free: [thread],
        processOf: () => clients.workers[thread].process,
        random: this.#random.fork(this.#drawCount),
        seed: `${request.plan.seed}/${this.#drawCount}`,
      });
      return isOperation(step) ? step : undefined;
    };
  }
}
