/** One key of a run in steps. The workload supplies two generators for each key: one of reads, and one of updates. */
import { equal } from '../../base/json.ts';
import type { Invocation } from '../../client/client.ts';
import type { Generator, OperationStep } from '../../generator/generator.ts';
import type { KeyOperations } from '../../generator/steppable.ts';
import type { NodeId } from '../../node/program.ts';

/** A key is used up after this many updates, or this many unknown outcomes. More would be slow to check. */
const KEY_LIFE = { updates: 30, unknownOutcomes: 4 };
/** A generator of updates may also yield reads or unwanted operations, so it is asked up to this many times. */
const DRAWS_MAX = 4;
/** Key number `n` skips its first `n % 4` updates. Keys then start with different values, so a mix-up of keys shows. */
const SKIP_PERIOD = 4;

/**
 * Asks a generator for its next operation, with new random values at each call. Undefined if the generator has none.
 * Generators are immutable, so a draw does not advance the generator: the step has its successor.
 */
export type Draw = (generator: Generator) => OperationStep | undefined;

export class Key {
  operations: KeyOperations;
  /** The number of updates that may have taken effect. */
  updates = 0;
  unknownOutcomes = 0;
  isExhausted = false;
  /** The nodes that have returned the key since its latest update. */
  readonly readAt = new Set<NodeId>();
  #updatesToSkip: number;

  constructor(operations: KeyOperations, index: number) {
    this.#updatesToSkip = index % SKIP_PERIOD;
    this.operations = operations;
  }

  get isUsedUp(): boolean {
    const { isExhausted, updates, unknownOutcomes } = this;
    return isExhausted || updates >= KEY_LIFE.updates || unknownOutcomes >= KEY_LIFE.unknownOutcomes;
  }

  takeRead(draw: Draw): Invocation | undefined {
    return this.#advance('reads', draw(this.operations.reads));
  }

  /** Takes the next update. It tries to avoid reads and the `avoided` functions, but takes one if it finds no other. */
  takeUpdate(draw: Draw, avoided: readonly string[]): Invocation | undefined {
    for (; this.#updatesToSkip > 0; this.#updatesToSkip--)
      this.#advance('updates', draw(this.operations.updates));
    const { reads, updates } = this.operations;
    // Nothing marks an operation as a read. So this draws a sample from the reads, which is never sent, and treats an
    // operation that equals the sample as a read.
    const sampleRead = draw(reads)?.operation;
    const isRead = ({ f, value }: Invocation): boolean =>
      f === sampleRead?.f && equal(value, sampleRead.value);
    const isUnwanted = (operation: Invocation): boolean => avoided.includes(operation.f) || isRead(operation);
    let step = draw(updates);
    for (let draws = 1; draws < DRAWS_MAX; draws++) {
      if (step === undefined || !isUnwanted(step.operation)) break;
      step = draw(updates);
    }
    return this.#advance('updates', step);
  }

  #advance(generator: 'reads' | 'updates', step: OperationStep | undefined): Invocation | undefined {
    if (step === undefined) this.isExhausted = true;
    else this.operations = { ...this.operations, [generator]: step.next };
    return step?.operation;
  }
}
