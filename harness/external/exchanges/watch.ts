/**
 * Follows the exchanges of a run's clients. It gives each operation a log, passes finished logs on to be stored, and
 * at the end says which outcomes were misreported and which nodes got no request.
 */
import { formatList, listFew, plural } from '../../base/words.ts';
import type { Completion, Invocation } from '../../client/client.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import type { Exchange } from '../../history/external/exchange.ts';
import type { Misreport } from '../../history/checker.ts';
import type { History } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import type { MisreportDetector } from './misreports.ts';
import { type LogContext, OperationLog } from './operation-log.ts';

/** Stores the exchanges of a run that has a directory. */
export interface ExchangeSink {
  add(operation: number, line: string): void;
}

export interface ExchangeFindings {
  readonly misreports: readonly Misreport[];
  /** Why the run cannot pass. */
  readonly caveats: readonly string[];
  /** What a pass does not cover. */
  readonly notes: readonly string[];
}

/** A log is stored when this many later operations have ended, so that it has the responses that came too late. */
const LOGS_HELD = 64;
/** In a run with fewer operations for each node, chance may leave a node without a request. */
const OPERATIONS_PER_NODE_MIN = 10;
/** A function that takes longer may have run a program synchronously. */
const INSTANT_NS = 1e6;

/** The successes of a run in which no node has got a request so far. */
interface UnseenSuccesses {
  readonly operations: number[];
  /** Those that ended without waiting for anything. */
  instant: number;
  /** Those that ended while all nodes were dead. */
  whileAllDead: number;
}

export class ExchangeWatch implements LogContext {
  readonly now: () => number;
  readonly findNode: LogContext['findNode'];
  readonly #system: SystemAccess;
  readonly #detector: MisreportDetector;
  readonly #sink: ExchangeSink | undefined;
  /** The logs that the sink will get: those of running operations, and those that wait for late responses. */
  readonly #running = new Set<OperationLog>();
  readonly #finished: OperationLog[] = [];
  /** The nodes that operations were meant for. With fewer clients than nodes, those may not be all. */
  readonly #assigned = new Set<NodeId>();
  readonly #reached = new Set<NodeId>();
  /** The successes with a request to another node than their own, by the index of the invocation. */
  readonly #rerouted = new Set<number | undefined>();
  /** The addresses that got a request and belong to no node. */
  readonly #foreignAddresses = new Set<string>();
  readonly #unseenSuccesses: UnseenSuccesses = { operations: [], instant: 0, whileAllDead: 0 };
  readonly #unseenStarts = new WeakMap<
    OperationLog,
    { readonly isInstant: () => boolean; readonly wereAllDead: boolean }
  >();
  #operations = 0;
  #hasFailure = false;
  #hasSuccessDuringKill = false;

  constructor(system: SystemAccess, now: () => number, detector: MisreportDetector, sink?: ExchangeSink) {
    this.#system = system;
    this.now = now;
    this.findNode = (address) => system.findNode(address);
    this.#detector = detector;
    this.#sink = sink;
  }

  noteSent({ node, address = '' }: Exchange): void {
    if (node === undefined) this.#foreignAddresses.add(address);
    else this.#reached.add(node);
  }

  /** @param operation the history's index of the invocation, if the history has it */
  begin(operation: number | undefined, node: NodeId): OperationLog {
    const log = new OperationLog(this, operation, node);
    this.#assigned.add(node);
    this.#operations++;
    if (this.#sink !== undefined && operation !== undefined) this.#running.add(log);
    if (this.#reached.size === 0)
      this.#unseenStarts.set(log, { isInstant: this.#startInstantTest(), wereAllDead: this.#areAllDead() });
    return log;
  }

  /** Call when the function `code` has ended. A programming error leaves no `completion`. */
  end(log: OperationLog, invocation: Invocation, completion: Completion | undefined, code: unknown): void {
    log.settle();
    if (completion !== undefined) this.#detector.add(invocation, completion, log, code);
    if (completion?.type !== 'ok') this.#hasFailure = true;
    else if (this.#reached.size === 0) this.#addUnseen(log);
    else if (log.exchanges.some(({ node }) => node !== log.node)) this.#rerouted.add(log.operation);
    if (!this.#running.has(log)) return;
    this.#running.delete(log);
    this.#finished.push(log);
    if (this.#finished.length >= 2 * LOGS_HELD) this.#store(this.#finished.splice(0, LOGS_HELD));
  }

  /** @param operation the history's index of an invocation that has succeeded */
  wasRerouted(operation: number): boolean {
    return this.#rerouted.has(operation);
  }

  /** Call each time that a driver has sent this operation's request again by itself. */
  noteDriverRetry({ operation }: OperationLog, f: string): void {
    if (operation !== undefined) this.#detector.addDriverRetry(operation, f);
  }

  /** Stores the remaining logs, with those of the functions that have never ended. */
  flush(): void {
    this.#store([...this.#finished.splice(0), ...this.#running]);
    this.#running.clear();
  }

  /** @param hasLeader whether the system is known to have a leader, to which a client may send everything */
  conclude(readHistory: () => History, hasLeader: boolean): ExchangeFindings {
    const untouched = this.#findUntouchedCluster();
    if (untouched !== undefined) return { misreports: [untouched], caveats: [], notes: [] };
    const misreports = this.#detector.conclude(readHistory);
    const hasFewOperations = this.#operations < OPERATIONS_PER_NODE_MIN * this.#system.entries.length;
    if (hasFewOperations) return { misreports, caveats: [], notes: [] };
    const reach = this.#reached.size === 0 ? this.#judgeUnseenClient() : this.#judgeUnreachedNodes(hasLeader);
    return { misreports, caveats: [], notes: [], ...reach };
  }

  #store(logs: readonly OperationLog[]): void {
    for (const log of logs) if (log.operation !== undefined) this.#sink?.add(log.operation, log.format());
  }

  #areAllDead(): boolean {
    return this.#system.entries.every((node) => this.#system.isKilled(node));
  }

  /** Returns a function that tells whether the code since this call has waited for no event. */
  #startInstantTest(): () => boolean {
    const startNs = this.now();
    let hasWaited = false;
    // A tick that a microtask schedules runs only when no microtask is left.
    void Promise.resolve().then(() => process.nextTick(() => (hasWaited = true)));
    return () => !hasWaited && this.now() - startNs < INSTANT_NS;
  }

  #addUnseen(log: OperationLog): void {
    const start = this.#unseenStarts.get(log);
    if (start === undefined || log.operation === undefined) return;
    this.#unseenSuccesses.operations.push(log.operation);
    if (this.#system.entries.some((node) => this.#system.isKilled(node))) this.#hasSuccessDuringKill = true;
    if (start.isInstant()) this.#unseenSuccesses.instant++;
    if (start.wereAllDead && this.#areAllDead()) this.#unseenSuccesses.whileAllDead++;
  }

  /**
   * Reports a client that never talks to the cluster. Requests of native drivers and child processes are not recorded,
   * so this needs further proof: a success while all nodes were dead, or a majority of instant successes.
   */
  #findUntouchedCluster(): Misreport | undefined {
    const { operations, instant, whileAllDead } = this.#unseenSuccesses;
    const isProven = whileAllDead > 0 || instant > operations.length / 2;
    if (this.#reached.size > 0 || !isProven) return undefined;
    const proof =
      whileAllDead > 0
        ? `${plural(whileAllDead, 'operation')} succeeded while all nodes were dead`
        : `${plural(instant, 'operation')} succeeded without waiting for anything`;
    return {
      operations,
      reported: 'ok',
      isCertain: true,
      sentence: `The client never reached the cluster: no node got a request${this.#describeForeign()}, and ${proof}.`,
      remedy: 'Make each client function send its request to an address in `reach`, and await the response.',
    };
  }

  #describeForeign(): string {
    if (this.#foreignAddresses.size === 0) return '';
    return ` (the requests went to ${listFew([...this.#foreignAddresses])})`;
  }

  /** When no request was recorded, only a failed operation shows that the client depends on the cluster. */
  #judgeUnseenClient(): Partial<ExchangeFindings> {
    const unseen = `No request was seen to reach a node${this.#describeForeign()}`;
    if (this.#hasFailure || !this.#hasSuccessDuringKill)
      return { notes: [`${unseen}: splitbrain cannot follow a proxy, a native driver or a child process.`] };
    const remedy =
      'Check that the client talks to the cluster. If it does, add kill:all to the faults to show that.';
    return { caveats: [`${unseen}, and no operation failed although nodes were killed. ${remedy}`] };
  }

  #judgeUnreachedNodes(hasLeader: boolean): Partial<ExchangeFindings> {
    const unreached = this.#system.entries.filter((node) => !this.#reached.has(node));
    // A foreign address may lead to any node.
    if (unreached.length === 0 || this.#foreignAddresses.size > 0) return {};
    const finding =
      `Some nodes got no request: ${formatList(unreached)}. ` +
      `The client sent everything to ${formatList([...this.#reached].sort())}.`;
    // A client that has used several nodes chooses among them, as by the shard of a key.
    const isExplained = hasLeader || this.#reached.size > 1 || this.#assigned.isSubsetOf(this.#reached);
    if (isExplained) return { notes: [finding] };
    const remedy =
      'Send each request to the address in `reach`. If only a primary serves clients, name it with `leads`.';
    return { caveats: [`${finding} ${remedy}`] };
  }
}
