/** Performs one read or update of a key at a chosen node, on a client that is idle. */
import { type Random, createRandom } from '../../../base/random.ts';
import type { Invocation } from '../../../client/client.ts';
import { isOperation, settle } from '../../../generator/step.ts';
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import type { LiveRun } from '../live-run.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { Draw, Key } from './keys.ts';

export class StepClients {
  readonly #run: LiveRun;
  readonly #dispatcher: Dispatcher;
  readonly #random: Random;
  readonly #busy = new Set<number>();
  #draws = 0;

  constructor(run: LiveRun, dispatcher: Dispatcher) {
    this.#run = run;
    this.#dispatcher = dispatcher;
    this.#random = createRandom(run.request.plan.seed).fork('step-operations');
  }

  /** Undefined if no client is idle, or if the key has no such operation. */
  async perform(
    node: NodeId,
    key: Key,
    take: (draw: Draw) => Invocation | undefined,
  ): Promise<Operation | undefined> {
    const thread = this.#findIdleThread(node);
    if (thread === undefined) return undefined;
    const invocation = take(this.#createDraw(thread));
    if (invocation === undefined) return undefined;
    this.#busy.add(thread);
    const completion = await this.#send(invocation, key, thread, node);
    this.#dispatcher.spawn(this.#followUp(completion, key, thread, node));
    return completion;
  }

  /** The step does not wait for these operations, so a lock is still held when the next fault hits. */
  async #followUp(first: Operation, key: Key, thread: number, node: NodeId): Promise<void> {
    const draw = this.#createDraw(thread);
    const generator = first.type === 'ok' ? key.operations.after?.(first) : undefined;
    for (let step = generator && draw(generator); step !== undefined; step = draw(step.next))
      await this.#send(step.operation, key, thread, node);
    this.#busy.delete(thread);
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
    const idle = [...workers.keys()].filter((thread) => !this.#busy.has(thread));
    const findAt = (wanted: NodeId | undefined): number | undefined =>
      idle.find((thread) => workers[thread].node === wanted);
    return findAt(node) ?? findAt(undefined) ?? idle.at(-1);
  }

  #createDraw(thread: number): Draw {
    const { time, clients, request } = this.#run;
    return (generator) => {
      const { step } = settle(generator, {
        time: time.now(),
        threads: [thread],
        free: [thread],
        processOf: () => clients.workers[thread].process,
        random: this.#random.fork(++this.#draws),
        seed: `${request.plan.seed}/${this.#draws}`,
      });
      return isOperation(step) ? step : undefined;
    };
  }
}
