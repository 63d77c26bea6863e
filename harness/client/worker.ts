/**
 * A client worker: a thread that runs one logical process after another. It limits the time of every operation, and
 * records `info` if anything goes wrong after a request was sent. The process then ends, and the next one opens a
 * client on another node (node-chooser.ts).
 */
import type { Cluster, Reply } from '../cluster/cluster.ts';
import { describeNetworkError, isFetchFailure, messageOf } from '../base/errors.ts';
import { isJsonObject } from '../base/json.ts';
import { describeValue, isProgrammingError, describeThrown } from '../base/mistake.ts';
import type { NodeId } from '../node/program.ts';
import type { Random } from '../base/random.ts';
import { Bell, NANOS_PER_MS } from '../base/time.ts';
import { type Caller, callers } from './caller.ts';
import type { Client, ClientFactory, Completion, Invocation } from './client.ts';
import { type Disturbance, GAVE_UP, type Impatience } from './impatience.ts';
import type { TargetBugDetector } from './mistakes.ts';
import { type NodeChoiceOptions, NodeChooser } from './node-chooser.ts';
import { Refusals } from './refusals.ts';
import { CLIENT_BUG } from '../history/errors.ts';

/** How long the worker waits for a client beyond the client's own timeout. */
const GRACE_MS = 250;
/** Pause after a client threw or found its node down. Without it, failing clients would run in a tight loop. */
const PAUSE_MS = 50;
/** The time that a request gets to leave, before a thread that avoids its node gives it up. */
const SENDING_MS = 1;

/** How a thread moves between nodes. The client of a node program needs none of this: it chooses its nodes itself. */
export interface Routing {
  /** Whether it advances by one node, and not by two, after an unknown outcome at a node that is down. */
  readonly triesEveryNode?: boolean;
  /** Whether it goes back to its first node after a while (node-chooser.ts). */
  readonly returnsHome?: boolean;
  /** Whether it slows down at a node that refuses its operations, and then leaves. */
  readonly backsOff?: boolean;
  /** Whether some threads leave the nodes that a fault takes away (run/drive/sides.ts). */
  readonly takesSides?: boolean;
  /** Whether it keeps one node for the whole run. Leaving a failing instance would hide that it never recovers. */
  readonly staysWithNode?: boolean;
}

export interface WorkerOptions extends NodeChoiceOptions {
  readonly routing?: Routing;
  readonly factory: ClientFactory;
  readonly timeoutMs: number;
  readonly random: Random;
  /** Sends a request from a client that may be located beside a node. Default: `cluster.call`. */
  readonly call?: (...request: [...Parameters<Cluster['call']>, beside?: NodeId]) => Promise<Reply>;
  readonly impatience?: Impatience | undefined;
  readonly mistakes?: Pick<TargetBugDetector, 'clear' | 'suspect'>;
}

interface OpenClient {
  readonly client: Client;
  readonly node: NodeId;
  /** Whether no process was listening on its node. The next client then uses another node. */
  isNodeGone: boolean;
  /** A bug in the node program that a node reported during this operation. */
  reportedBug: string | undefined;
}

export class ClientWorker {
  /** The history's index of the invocation that `perform` gets next. */
  invocationIndex: number | undefined;
  readonly #options: WorkerOptions;
  readonly #thread: number;
  #process: number;
  readonly #chooser: NodeChooser;
  #opened: OpenClient | undefined;
  /** Present during an operation. Ends it with an unknown outcome. */
  #giveUp: (() => void) | undefined;
  /** Present if the client is to give up requests of the current operation early (impatience.ts). */
  #disturbance: Disturbance | undefined;
  #previousKey: Invocation['key'];
  readonly #refusals: Refusals | undefined;
  readonly #caller: Caller['thread'] = {};
  readonly #onClose: (() => void)[] = [];

  constructor(thread: number, options: WorkerOptions) {
    this.#options = options;
    this.#thread = thread;
    this.#process = thread;
    this.#chooser = new NodeChooser(thread, options);
    this.#refusals = options.routing?.backsOff ? new Refusals() : undefined;
  }

  get process(): number {
    return this.#process;
  }

  get node(): NodeId | undefined {
    return this.#opened?.node;
  }

  /** Never rejects, and always ends. A caller that names a `node` also times its retries, so there is no back-off. */
  async perform(
    invocation: Invocation,
    timeoutMs = this.#chooseTimeout(),
    node?: NodeId,
  ): Promise<Completion> {
    const { cluster, mistakes, factory, routing } = this.#options;
    const { time } = cluster;
    const { f } = invocation;
    this.#disturbance = this.#options.impatience?.of(invocation);
    try {
      this.#chooser.requested = node;
      if (node === undefined) this.#returnHomeIfDue(invocation);
      else if (this.#opened !== undefined && this.#opened.node !== node) this.#dropClient();
      const opened = (this.#opened ??= this.#open());
      const completion = parseCompletion(await this.#invokeWithTimeout(opened.client, invocation, timeoutMs));
      this.#passOnReportedBug(opened, f, completion);
      if (opened.isNodeGone) {
        // After an `info`, `become` drops the client. Dropping it twice would skip a node, or with two nodes return to
        // the same one.
        const leavesDropToBecome = routing?.triesEveryNode === true && completion.type === 'info';
        if (!leavesDropToBecome) this.#dropClient();
        await time.sleep(PAUSE_MS);
      } else if (completion.type === 'ok') {
        this.#refusals?.served();
      } else if (completion.type === 'fail' && this.#refusals !== undefined && node === undefined) {
        await this.#backOff(this.#refusals);
      }
      // The recovery of each instance is judged, so a timeout must name its instance too.
      return routing?.staysWithNode ? { node: opened.node, ...completion } : completion;
    } catch (error) {
      if (isFetchFailure(error)) {
        await time.sleep(PAUSE_MS);
        return { type: 'info', error: describeNetworkError(error) };
      }
      const throwingCode: unknown = Reflect.get(this.#opened?.client ?? {}, 'invoke') ?? factory;
      mistakes?.suspect(f, isProgrammingError(error), () => describeClientError(error, throwingCode));
      await time.sleep(PAUSE_MS);
      return { type: 'info', error: CLIENT_BUG + messageOf(error) };
    }
  }

  /** Continues as another process after an `info` ended the current one. */
  become(process: number): void {
    this.#process = process;
    // Dropping the client ends a visit at the home node, so the visit is resumed if it may last another timeout.
    const timeoutsLeft = this.#chooser.visitTimeoutsLeft;
    this.#dropClient();
    if (timeoutsLeft > 0) this.#chooser.visitHome(timeoutsLeft - 1);
  }

  pin(node: NodeId): void {
    this.#chooser.pinned = node;
    if (this.#opened?.node !== node) this.#dropClient();
  }

  /**
   * Keeps this thread away from these nodes, until the next call. It leaves such a node by giving up an operation. The
   * history then shows that its process has ended, and with it any lock that lasts as long as its connection.
   */
  avoid(nodes: readonly NodeId[]): void {
    this.#chooser.avoid(nodes);
    if (this.#mustLeave) this.#giveUp?.();
  }

  get #mustLeave(): boolean {
    const { node } = this;
    return this.#chooser.requested === undefined && node !== undefined && this.#chooser.avoids(node);
  }

  close(): void {
    for (const close of this.#onClose.splice(0)) close();
  }

  /** Tells the detector whether a node has reported a bug in the node program during an operation that failed. */
  #passOnReportedBug(opened: OpenClient, f: string, { type }: Completion): void {
    const { mistakes } = this.#options;
    const { reportedBug } = opened;
    opened.reportedBug = undefined;
    if (reportedBug === undefined || type === 'ok') mistakes?.clear(f, type === 'ok');
    else mistakes?.suspect(f, true, () => reportedBug);
  }

  #chooseTimeout(): number {
    const { timeoutMs, impatience } = this.#options;
    return Math.max(timeoutMs, impatience?.patienceMs(this.#thread) ?? 0);
  }

  async #backOff(refusals: Refusals): Promise<void> {
    const { time, system } = this.#options.cluster;
    const { leaves, pauseMs } = refusals.refused(time.now());
    const hasOtherNode = this.#chooser.pinned === undefined && system?.entries.length !== 1;
    if (leaves && hasOtherNode) this.#dropClient();
    if (pauseMs > 0) await time.sleep(pauseMs);
  }

  /** The next operation opens a new client, at the next node. */
  #dropClient(): void {
    this.close();
    this.#refusals?.moved();
    this.#opened = undefined;
    this.#chooser.moveOn();
  }

  #returnHomeIfDue({ key }: Invocation): void {
    const plannedReturn = this.#chooser.planReturn(key, this.#previousKey);
    this.#previousKey = key;
    if (plannedReturn === undefined) return;
    this.#dropClient();
    if (plannedReturn === 'stay') this.#chooser.stayHome();
    else this.#chooser.visitHome();
  }

  #open(): OpenClient {
    const { cluster, factory, random } = this.#options;
    const call: NonNullable<WorkerOptions['call']> =
      this.#options.call ?? ((node, path, body, timeoutMs) => cluster.call(node, path, body, timeoutMs));
    const { time, system } = cluster;
    const chooser = this.#chooser;
    const preferred = chooser.pickNode();
    const session = `${this.#process}.${chooser.moveCount}`;
    const state: Omit<OpenClient, 'client'> = { node: preferred, isNodeGone: false, reportedBug: undefined };
    const client = factory({
      process: this.#process,
      session,
      node: preferred,
      get nodes() {
        return chooser.listMembers();
      },
      get near() {
        return chooser.listReachable();
      },
      random: random.fork(session),
      now: () => time.now() / NANOS_PER_MS,
      sleep: (ms) => time.sleep(ms),
      call: async (node, path, body, timeoutMs) => {
        const send = (withinMs: number): Promise<Reply> => call(node, path, body, withinMs, chooser.location);
        const reply = await (this.#disturbance?.(node, timeoutMs, send) ?? send(timeoutMs));
        if (node === preferred && reply.kind === 'refused' && reply.unreachable === true)
          state.isNodeGone = true;
        if (reply.kind !== 'answer') state.reportedBug ??= reply.mistake;
        return reply;
      },
      ...(system !== undefined && {
        outside: {
          system,
          moveOn: () => (state.isNodeGone = true),
          onClose: (close) => this.#onClose.push(close),
          findInvocationIndex: () => this.invocationIndex,
        },
      }),
    });
    assertClient(client);
    return Object.assign(state, { client });
  }

  async #invokeWithTimeout(client: Client, invocation: Invocation, timeoutMs: number): Promise<Completion> {
    const { cluster } = this.#options;
    const finished = new Bell();
    // Not `Promise.race`: its loser resolves the race a second time, and Node.js takes microseconds to report that.
    const { promise, resolve, reject } = Promise.withResolvers<Completion>();
    void cluster.time.sleep(timeoutMs + GRACE_MS, finished).then(() => {
      if (!finished.aborted) resolve({ type: 'info', error: `timed out after ${timeoutMs} ms` });
    });
    this.#giveUp = () => resolve({ type: 'info', error: GAVE_UP });
    try {
      const invoked = Promise.resolve(this.#invoke(client, invocation, timeoutMs));
      if (this.#mustLeave) {
        // The result is ignored, so that the process ends with `info` (see `avoid`).
        invoked.catch(reject);
        void cluster.time.sleep(SENDING_MS).then(this.#giveUp);
      } else {
        invoked.then(resolve, reject);
      }
      return await promise;
    } finally {
      this.#giveUp = undefined;
      this.#caller.operation = this.invocationIndex = undefined;
      finished.ring();
    }
  }

  #invoke(client: Client, invocation: Invocation, timeoutMs: number): Promise<Completion> {
    const { time, followsCallers } = this.#options.cluster;
    if (followsCallers !== true) return client.invoke(invocation, timeoutMs);
    this.#caller.operation = { process: this.#process, invocation, invokedNs: time.now() };
    return callers.run({ thread: this.#caller, index: this.invocationIndex }, () =>
      client.invoke(invocation, timeoutMs),
    );
  }
}

function describeClientError(error: unknown, throwingCode: unknown): string {
  const message = `the client threw: ${describeThrown(error, throwingCode)}`;
  if (isProgrammingError(error)) return message;
  return `${message}; instead of throwing, return { type: 'fail', error } or { type: 'info', error }`;
}

/** Users write factories, so the result may have any type. */
function assertClient(client: unknown): asserts client is Client {
  if (typeof (client as Partial<Client> | null | undefined)?.invoke === 'function') return;
  throw new TypeError(
    `the target's client() gave ${describeValue(client)}, and no client: return { invoke }`,
  );
}

/** Users write clients, so the result may have any type. Throws a TypeError if it is not a completion. */
function parseCompletion(result: unknown): Completion {
  const fields: Readonly<Record<string, unknown>> = isJsonObject(result) ? result : {};
  const { type, value, error } = fields;
  const isSuccess = type === 'ok' && value !== undefined;
  const isError = (type === 'fail' || type === 'info') && error !== undefined;
  if (isSuccess || isError) return result as Completion;
  throw new TypeError(
    `expected { type: 'ok', value } or { type: 'fail' | 'info', error } of it, ` +
      `which completionOf(reply, node) makes of a node's reply; got ${JSON.stringify(result)}`,
  );
}
