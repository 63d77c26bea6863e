/**
 * Sends demands to the nodes, and retries those that fail. Each *round* goes from node to node, and tries each
 * unmet demand that the node may serve. It leaves a node as soon as failures outnumber successes, as at a follower.
 *
 * Only final reads join the history. A repeated write has the value of an earlier write, and checkers would take it for
 * a duplicate. So the audit repeats writes last, and does not record them.
 */
import { NANOS_PER_MS, NANOS_PER_SECOND, formatDuration } from '../../../base/time.ts';
import { describeErrorKind, isUnavailable } from '../../../history/errors.ts';
import type { Operation } from '../../../history/operation.ts';
import type { Activity } from '../../../history/service/tally.ts';
import type { NodeId } from '../../../node/program.ts';
import type { LiveRun } from '../live-run.ts';
import type { Demand } from './demands.ts';
import { findFinalTimeoutMs } from './final.ts';

/** Only this many client threads send demands, because each of them opens a connection to each node. */
const THREADS_MAX = 8;
/** A round leaves a real node after `max` failures that each took at least `minNs`. More could cost minutes. */
const SLOW_FAILURES = { max: 4, minNs: NANOS_PER_SECOND };
const PAUSE_MS = { first: 50, max: 2000 };
/**
 * Checkers ignore what the nodes log during unrecorded operations. Log entries have whole milliseconds, so a gap of
 * this length before and after `firstUnrecordedNs` tells those entries from earlier entries.
 */
const LOG_GAP_MS = 2;

export interface RetryOptions {
  readonly nodes: readonly NodeId[];
  /** How long the retries go on while no demand is met. With 0, there is one round. */
  readonly limitMs: number;
  readonly isRecorded: boolean;
  /** Whether the first success ends the retries. One served key shows that a failover has happened. */
  readonly needsOnlyOne?: boolean;
  /** Whether each node gets all its demands, however many fail. */
  readonly isExhaustive?: boolean;
  /** No attempt begins after this time of the test's clock, even if demands are still being met. */
  readonly deadlineNs?: number;
}

/** The demands that are not met, each with its failure in the last round. That is undefined if it was not tried. */
export type Unmet = Map<Demand, Operation | undefined>;

export class Retries {
  attempts = 0;
  /** When the first unrecorded operation began. Undefined if all operations were recorded. */
  firstUnrecordedNs: number | undefined;
  #rounds = 0;
  readonly #run: LiveRun;

  constructor(run: LiveRun) {
    this.#run = run;
  }

  /** Retries the demands until they are met or the time runs out. Empty if the clients were stopped meanwhile. */
  async retry(demands: readonly Demand[], options: RetryOptions): Promise<Unmet> {
    const { time, clientsStopped, request } = this.#run;
    const { limitMs, deadlineNs = Infinity } = options;
    const unmet: Unmet = new Map(demands.map((demand) => [demand, undefined]));
    const mayStayUnmet = options.needsOnlyOne === true ? Math.max(0, demands.length - 1) : 0;
    const isDone = (): boolean => unmet.size <= mayStayUnmet || clientsStopped.aborted;
    const mustStop = (): boolean => isDone() || time.now() > deadlineNs;
    if (!isDone() && !options.isRecorded && this.firstUnrecordedNs === undefined) {
      await time.sleep(LOG_GAP_MS);
      this.firstUnrecordedNs = time.now();
      await time.sleep(LOG_GAP_MS);
    }

    let lastProgressNs = time.now();
    let pauseMs = PAUSE_MS.first;
    while (!isDone()) {
      const [{ activity }] = unmet.keys();
      const unmetBefore = unmet.size;
      const isLastRound = time.now() - lastProgressNs >= limitMs * NANOS_PER_MS;
      const servingNode = findServingNode(this.#run, activity, options.nodes);
      this.#rounds++;
      // Only the failures of the last round are reported.
      for (const demand of unmet.keys()) unmet.set(demand, undefined);
      const otherNodes = options.nodes.filter((node) => node !== servingNode);
      const nodes = servingNode === undefined ? otherNodes : [servingNode, ...otherNodes];
      for (const node of nodes) await this.#tryAtNode(node, unmet, options, mustStop);

      if (isDone()) break;
      const hasProgress = unmet.size < unmetBefore && limitMs > 0;
      if (mustStop() || (isLastRound && !hasProgress)) return unmet;
      if (hasProgress) {
        lastProgressNs = time.now();
        pauseMs = PAUSE_MS.first;
        continue;
      }
      const nextPauseMs = Math.min(2 * pauseMs, PAUSE_MS.max);
      // Most retries end soon, so the user is told only when the pauses reach their maximum.
      if (pauseMs < PAUSE_MS.max && nextPauseMs === PAUSE_MS.max)
        request.observer.phase(`retrying ${activity.f} for up to ${formatDuration(limitMs)}`);
      await time.sleep(pauseMs, clientsStopped);
      pauseMs = nextPauseMs;
    }
    return new Map();
  }

  /** Sends the demands that this node may serve. Deletes those that are met from `unmet`, and notes failures there. */
  async #tryAtNode(
    node: NodeId,
    unmet: Unmet,
    options: RetryOptions,
    mustStop: () => boolean,
  ): Promise<void> {
    const run = this.#run;
    const { isRecorded, nodes, isExhaustive = false } = options;
    const mayGoHere = (demand: Demand): boolean => demand.node === undefined || demand.node === node;
    // All threads take their demands from this one iterator.
    const queue = [...unmet.keys()].filter(mayGoHere).values();
    const outcomes = { successes: 0, failures: 0, slowFailures: 0 };
    const isHopeless = (): boolean =>
      outcomes.failures > outcomes.successes ||
      (!run.isSimulated && outcomes.slowFailures >= SLOW_FAILURES.max);
    const send = async (thread: number): Promise<void> => {
      for (const demand of queue) {
        if (mustStop() || (!isExhaustive && isHopeless())) return;
        // The failing invocation may have a bad value, so every second round sends an invocation that once succeeded.
        const { successfulInvoke = demand.invoke } = demand;
        const invoke = this.#rounds % 2 === 0 ? successfulInvoke : demand.invoke;
        // A final read gets a longer timeout, because it may return everything that the test has written.
        const timeoutMs = demand.isFinalRead ? findFinalTimeoutMs(run) : undefined;
        for (const read of demand.firstReads ?? [])
          await run.threads.perform(thread, read, { node, isRecorded });
        const sentNs = run.time.now();
        this.attempts++;
        const completion = await run.threads.perform(thread, invoke, { node, timeoutMs, isRecorded });
        // If nothing shows which node should serve, this node counts as that node.
        const servingNode = demand.node ?? findServingNode(run, demand.activity, nodes) ?? node;
        // A follower's refusal does not show that a symptom has gone.
        const isAcceptable = servingNode === node && isAcceptableFailure(demand, completion);
        if (run.service.isServed(completion) || isAcceptable) {
          outcomes.successes++;
          unmet.delete(demand);
          continue;
        }
        outcomes.failures++;
        if (completion.time - sentNs >= SLOW_FAILURES.minNs) outcomes.slowFailures++;
        // The serving node's failure explains an outage better than a follower's.
        if (servingNode === node || unmet.get(demand) === undefined) unmet.set(demand, completion);
      }
    };
    const threads = [...run.clients.workers.keys()].slice(0, isExhaustive ? Infinity : THREADS_MAX);
    await Promise.all(threads.map(send));
  }
}

function isAcceptableFailure({ symptom, isTentative }: Demand, completion: Operation): boolean {
  const hasLostSymptom = symptom !== undefined && describeErrorKind(completion) !== symptom;
  return hasLostSymptom || (isTentative === true && !isUnavailable(completion));
}

/** Which of `nodes` should serve this kind of operation: the leader, or else the node that served it last. */
export function findServingNode(
  run: LiveRun,
  activity: Activity,
  nodes: readonly NodeId[],
): NodeId | undefined {
  const candidates = [...run.leaders.listLeading(), activity.servingNode];
  return candidates.find((node) => node !== undefined && nodes.includes(node));
}
