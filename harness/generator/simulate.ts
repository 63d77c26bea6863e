/**
 * Runs a generator against simulated clients and returns the history: for tests of generators, for documentation, and
 * for trying out a workload. It follows the same rules as the real interpreter, with a clock that jumps to the next
 * event. The idea is from jepsen.generator.test.
 */
import { HarnessError } from '../base/errors.ts';
import type { Operation, OperationType } from '../history/operation.ts';
import type { Json } from '../base/json.ts';
import { createRandom, type Random } from '../base/random.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import { Workers } from './context.ts';
import type { Generator, OperationStep, Thread } from './generator.ts';
import { isOperation, settle, timeOf, type Settled } from './step.ts';

/** The outcome of a simulated operation. */
export interface Outcome {
  /** `ok` for success, `fail` for failure, or `info` for an unknown outcome. */
  readonly type: Exclude<OperationType, 'invoke'>;
  /** The result of the operation. */
  readonly value: Json;
  /** Duration in nanoseconds. */
  readonly tookNs: number;
}

/** Simulates a system by returning the outcome of each invocation. Its random numbers are not the generator's. */
export type Outcomes = (invocation: Operation, random: Random) => Outcome;

/** Options of `simulate`. */
export interface SimulationOptions {
  /** Number of client threads. Default: 2. */
  readonly clients?: number;
  /** Seed of the generator's random numbers. Default: `0`. */
  readonly seed?: string;
  /** Seed of the simulated system's random numbers. Default: the generator's seed. */
  readonly outcomeSeed?: string;
  /** The simulation ends after this many invocations. Default: 1,000. */
  readonly operationsMax?: number;
}

/** A simulated system for `simulate`, in which every operation succeeds at once. */
export const quickOutcomes: Outcomes = ({ value }) => ({ type: 'ok', value, tookNs: 0 });

/** A simulated system for `simulate`, in which every operation succeeds after 10 ms. */
export const perfectOutcomes: Outcomes = ({ value }) => ({ type: 'ok', value, tookNs: 10 * NANOS_PER_MS });

/** For `simulate`: operations succeed, fail or have an unknown outcome equally often. Each takes up to 20 ms. */
export const imperfectOutcomes: Outcomes = ({ value }, random) => ({
  type: random.pick(['ok', 'fail', 'info'] as const),
  value,
  tookNs: random.int(20 * NANOS_PER_MS),
});

interface PendingCompletion {
  readonly time: number;
  readonly thread: Thread;
  readonly completion: Omit<Operation, 'index'>;
}

class Simulation {
  readonly history: Operation[] = [];
  readonly #workers: Workers;
  readonly #outcomes: Outcomes;
  readonly #random: Random;
  /** In the order of their times. */
  readonly #underWay: PendingCompletion[] = [];
  #generator: Generator;
  #time = 0;
  #invocationsLeft: number;

  constructor(generator: Generator, outcomes: Outcomes, options: SimulationOptions) {
    const { clients = 2, seed = '0', outcomeSeed = seed, operationsMax = 1000 } = options;
    this.#generator = generator;
    this.#outcomes = outcomes;
    this.#workers = new Workers(clients, seed);
    this.#random = createRandom(outcomeSeed).fork('outcomes');
    this.#invocationsLeft = operationsMax;
  }

  run(): Operation[] {
    for (;;) {
      const step = this.#invocationsLeft === 0 ? undefined : this.#ask();
      const nextCompletion = this.#underWay.at(0);
      const hasNoTime = step === undefined || step === 'pending';
      const due = hasNoTime ? Infinity : Math.max(this.#time, timeOf(step));
      if (nextCompletion !== undefined && nextCompletion.time <= due) {
        this.#complete(nextCompletion);
      } else if (step === undefined) {
        return this.history;
      } else if (step === 'pending') {
        throw new HarnessError(
          'The generator would wait forever: it is pending while no operation is running. Make it return an ' +
            'operation, or end.',
        );
      } else {
        // No operation completes before `due`, so the generator need not be asked again.
        this.#time = due;
        if (isOperation(step)) this.#invoke(step);
      }
    }
  }

  #ask(): Settled['step'] {
    const settled = settle(this.#generator, this.#workers.at(this.#time));
    this.#generator = settled.generator;
    return settled.step;
  }

  #invoke({ operation, next }: OperationStep): void {
    const { thread, f, value, key } = operation;
    const process = this.#workers.processOf(thread);
    const content = key === undefined ? { f, value } : { f, value, key };
    this.#workers.occupy(thread);
    this.#generator = next;
    const type = thread === 'nemesis' ? 'info' : 'invoke';
    const invocation = this.#record({ time: this.#time, process, type, ...content }, thread);
    this.#invocationsLeft--;

    const outcome = this.#outcomes(invocation, this.#random);
    const time = this.#time + outcome.tookNs;
    const completionType = thread === 'nemesis' ? 'info' : outcome.type;
    const completion = { time, ...content, process, type: completionType, value: outcome.value } as const;
    const later = this.#underWay.findIndex((other) => other.time > time);
    this.#underWay.splice(later === -1 ? this.#underWay.length : later, 0, { time, thread, completion });
  }

  #complete({ time, thread, completion }: PendingCompletion): void {
    this.#underWay.shift();
    this.#time = time;
    this.#workers.release(thread);
    this.#record(completion, thread);
    if (completion.type === 'info') this.#workers.retire(thread);
  }

  #record(entry: Omit<Operation, 'index'>, thread: Thread): Operation {
    const operation = { index: this.history.length, ...entry };
    this.history.push(operation);
    this.#generator = this.#generator.update(this.#workers.at(this.#time), operation, thread);
    return operation;
  }
}

/**
 * Returns the history of a generator that runs against a simulated system.
 *
 * @throws HarnessError if the generator is pending while no operation is running, because it would wait for ever.
 * @example simulate(limit(3, repeat(op('read'))), perfectOutcomes, { clients: 2 })
 */
export function simulate(
  generator: Generator,
  outcomes: Outcomes,
  options: SimulationOptions = {},
): Operation[] {
  return new Simulation(generator, outcomes, options).run();
}

/**
 * Returns the invocations in a history, including the invocations of the nemesis. All entries of the nemesis are
 * `info`: every second one is a completion.
 */
export function invocationsOf(history: readonly Operation[]): Operation[] {
  let nemesisBusy = false;
  return history.filter(({ process, type }) => {
    if (process !== 'nemesis') return type === 'invoke';
    nemesisBusy = !nemesisBusy;
    return nemesisBusy;
  });
}
