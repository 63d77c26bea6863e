/**
 * The demands that the recovery audit has not met yet, while retries.ts retries them round after round. A *demand* is
 * an operation of the run that must succeed once more (phases/audit/demands.ts).
 */
import type { Operation } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Demand } from '../../phases/audit/demands.ts';

export interface UnmetDemand {
  readonly demand: Demand;
  /** The latest failure. If the time was up before any attempt, this is the demand's invocation. */
  readonly failure: Operation;
}

export class OpenDemands {
  readonly #open: Set<Demand>;
  /** The failure of each demand that has failed in the current round. */
  readonly #failures = new Map<Demand, Operation>();

  constructor(demands: readonly Demand[]) {
    this.#open = new Set(demands);
  }

  get size(): number {
    return this.#open.size;
  }

  /** Call only while a demand is open. */
  get first(): Demand {
    const [first] = this.#open;
    return first;
  }

  /** The open demands that may be met at this node. */
  listFor(node: NodeId): Demand[] {
    return [...this.#open].filter((demand) => demand.node === undefined || demand.node === node);
  }

  beginRound(): void {
    this.#failures.clear();
  }

  markMet(demand: Demand): void {
    this.#open.delete(demand);
  }

  /** A follower's refusal says little, so a failure at the node that should serve replaces any other failure. */
  addFailure(demand: Demand, failure: Operation, { isAtServingNode }: { isAtServingNode: boolean }): void {
    if (isAtServingNode || !this.#failures.has(demand)) this.#failures.set(demand, failure);
  }

  /** The open demands that have failed in the current round. */
  listFailed(): UnmetDemand[] {
    return this.listAll().filter(({ demand }) => this.#failures.has(demand));
  }

  /** All open demands, including the demands that the current round has not tried. */
  listAll(): UnmetDemand[] {
    return [...this.#open].map((demand) => ({
      demand,
      failure: this.#failures.get(demand) ?? demand.invoke,
    }));
  }
}
