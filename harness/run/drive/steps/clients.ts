/**
 * Performs one read or update of a key at a chosen node, on any client that is idle. In a run in steps (loop.ts), the
 * loads (key-requests.ts, real/bursts.ts) choose each operation's key and node, instead of the workload's main
 * generator. This class finds a client thread, takes the operation from the key's generators, and sends it.
 */
import { type Random, createRandom } from '../../../base/random.ts';
import type { Invocation } from '../../../client/client.ts';
import { isOperation, settle } from '../../../generator/step.ts';
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import type { LiveRun } from '../live-run.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { Draw, Key } from './key.ts';

/** Takes the next read or the next update from a key. Returns undefined if the key has no such operation left. */
export type TakeOperation = (draw: Draw) => Invocation | undefined;

export class StepClients {
  readonly #run: LiveRun;
  readonly #dispatcher: Dispatcher;
  readonly #random: Random;
  readonly #busyThreads = new Set<number>();
  #drawCount = 0;

  constructor(run: LiveRun, dispatcher: Dispatcher) {
    this.#run = run;
    this.#dispatcher = dispatcher;
    this.#random = createRandom(run.request.plan.seed).fork('step-operations');
  }

  /** Returns the operation's completion. Undefined if no client is idle, or if the key has no such operation left. */
  async perform(node: NodeId, key: Key, take: TakeOperation): Promise<Operation | undefined> {
    const thread = this.#findIdleThread(node);
    if (thread === undefined) return undefined;
    const invocation = take(this.#createDraw(thread));
    if (invocation === undefined) return undefined;
    this.#busyThreads.add(thread);
    const completion = await this.#send(invocation, key, thread, node);
    this.#dispatcher.spawn(this.#followUp(completion, key, thread, node));
    return completion;
  }

  /**
   * Performs what the workload wants the same client to do after a success, such as releasing a lock, and then frees
   * the thread. The step does not wait for these operations, so a lock may still be held when the next fault hits.
   */
  async #followUp(completion: Operation, key: Key, thread: number, node: NodeId): Promise<void> {
    const draw = this.#createDraw(thread);
    const followUps = completion.type === 'ok' ? key.operations.after?.(completion) : undefined;
    if (followUps !== undefined)
      for (let step = draw(followUps); step !== undefined; step = draw(step.next))
        await this.#send(step.operation, key, thread, node);
    this.#busyThreads.delete(thread);
  }

  #send(
    { f, value }: Invocation,
    { operations: { key } }: Key,
    thread: number,
    node: NodeId,
  ): Promise<Operation> {
    return this.#dispatcher.perform({ f, value, thread, node, ...(key !== undefined && { key }) });
  }

  /** Prefers a client that is connected to the node, and then a client without a connection. */
  #findIdleThread(node: NodeId): number | undefined {
    const { workers } = this.#run.clients;
    const idle = [...workers.keys()].filter((thread) => !this.#busyThreads.has(thread));
    const findAt = (wanted: NodeId | undefined): number | undefined =>
      idle.find((thread) => workers[thread].node === wanted);
    return findAt(node) ?? findAt(undefined) ?? idle.at(-1);
  }

  /** Each draw gets a context with only this thread, and with a fresh random stream. */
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
