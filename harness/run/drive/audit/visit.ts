/**
 * One *visit* of the recovery audit to one node (retries.ts): it tries each open demand once that the node may serve.
 * A *demand* is an operation of the run that must succeed once more (phases/audit/demands.ts). The visit gives up as
 * soon as failures outnumber successes, as they do at a follower.
 *
 * A `Visit` provides the operations for the interpreter and is also its sink, and so sees the outcome of each demand.
 */
import { defined } from '../../../base/json.ts';
import type { Invocation } from '../../../client/client.ts';
import { describeErrorKind, isUnavailable } from '../../../history/errors.ts';
import type { Operation, ProcessId } from '../../../history/operation.ts';
import type { NodeId } from '../../../node/program.ts';
import type { Activity } from '../../phases/audit/activity.ts';
import type { Demand } from '../../phases/audit/demands.ts';
import type { ServiceRecord } from '../../phases/audit/service-record.ts';
import { type OperationSink, UNRECORDED_INDEX } from '../interpreter.ts';
import type { LiveRun } from '../live-run.ts';
import type { OpenDemands } from './open-demands.ts';

export interface VisitOptions {
  readonly run: LiveRun;
  readonly serviceRecord: ServiceRecord;
  readonly open: OpenDemands;
  /** The visited node, which is one of `nodes`. */
  readonly node: NodeId;
  readonly nodes: readonly NodeId[];
  /** Whether the operations join the history. */
  readonly isRecorded: boolean;
  /** Whether to send a demand's `successfulInvoke`, if it has one, in place of its `invoke`. */
  readonly prefersSuccessfulInvoke: boolean;
  /** Whether the visit must end although it has demands left. */
  readonly mustEnd: () => boolean;
}

export class Visit implements OperationSink {
  /** The demands to try, in this order. */
  readonly demands: readonly Demand[];
  /** The number of operations that have begun. */
  attempts = 0;
  readonly #options: VisitOptions;
  /** The demand of each process's latest operation. */
  readonly #running = new Map<ProcessId, Demand>();
  #successes = 0;
  #failures = 0;

  constructor(options: VisitOptions) {
    this.#options = options;
    this.demands = options.open.listFor(options.node);
  }

  /** The operation with this position in the visit. Undefined if the visit is over. */
  findInvocation(index: number): Invocation | undefined {
    const { prefersSuccessfulInvoke, mustEnd } = this.#options;
    if (this.#failures > this.#successes || index >= this.demands.length || mustEnd()) return undefined;
    const { invoke, successfulInvoke = invoke } = this.demands[index];
    const { f, value, key } = prefersSuccessfulInvoke ? successfulInvoke : invoke;
    return { f, value, ...defined({ key }) };
  }

  record(entry: Omit<Operation, 'index'>): Operation {
    const operation = this.#options.isRecorded
      ? this.#options.run.sink.record(entry)
      : this.#keepOutOfHistory(entry);
    const demand = this.#running.get(entry.process);
    // The invocations come in the order of the demands.
    if (entry.type === 'invoke') this.#running.set(entry.process, this.demands[this.attempts++]);
    else if (demand !== undefined) this.#addCompletion(demand, operation);
    return operation;
  }

  /** Only the record of what has worked gets the entry. */
  #keepOutOfHistory(entry: Omit<Operation, 'index'>): Operation {
    const operation = { ...entry, index: UNRECORDED_INDEX };
    this.#options.serviceRecord.add(operation);
    return operation;
  }

  #addCompletion(demand: Demand, completion: Operation): void {
    const { run, serviceRecord, open, node, nodes } = this.#options;
    const servingNode = demand.node ?? findServingNode(run, demand.activity, nodes);
    // If no node is known to be the one that should serve, any node may be.
    const isAtServingNode = servingNode === undefined || servingNode === node;
    // A demand with a symptom only has to stop failing in that way. A follower's refusal does not show that.
    const hasLostSymptom = demand.symptom !== undefined && describeErrorKind(completion) !== demand.symptom;
    const hasResponded = demand.isTentative === true && !isUnavailable(completion);
    if (serviceRecord.isServed(completion) || (isAtServingNode && (hasLostSymptom || hasResponded))) {
      this.#successes++;
      open.markMet(demand);
    } else {
      this.#failures++;
      open.addFailure(demand, completion, { isAtServingNode });
    }
  }
}

/** Which of `nodes` should serve this kind of operation: the leader, or else the node that served it last. */
export function findServingNode(
  run: LiveRun,
  activity: Activity,
  nodes: readonly NodeId[],
): NodeId | undefined {
  const candidates = [...run.failovers.leaders.listLeading(), activity.servingNode];
  return candidates.find((node) => node !== undefined && nodes.includes(node));
}
