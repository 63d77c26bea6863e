/**
 * A client worker: a thread that runs one logical process after another. It limits the time of every operation, and
 * records `info` if anything goes wrong after a request was sent. The process then ends, and the next one opens a
 * client on another node.
 */
import { isDeepStrictEqual } from 'node:util';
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
import { Refusals } from './refusals.ts';
import { CLIENT_BUG } from '../history/errors.ts';

/** How long the worker waits for a client beyond the client's own timeout. */
const GRACE_MS = 250;
/** Pause after a client threw or found its node down. Without it, failing clients would run in a tight loop. */
const PAUSE_MS = 50;
/** How long a thread stays away from its own node, at least. */
const AWAY_MS_MIN = 1000;
/**
 * A thread leaves its node after a timeout. So a node that is cut off for long would get no more requests, and its
 * stale reads would go unseen. A thread that has been away for `awayMs`, which is longer than most faults, *visits* its
 * node. It stays there through some timeouts, because its writes hang, and its first read has a new key without values.
 */
const VISIT = { awayMs: 5000, timeouts: 2 };
/** How long a request to a node that the thread avoids gets to leave. */
const SENDING_MS = 1;
/** One thread in this number stays away from a crowded node, because some bugs show only from another node. */
const UNCROWDED_EVERY = 4;

/** How a thread moves between nodes. The client of a node program needs none of this: it chooses its nodes itself. */
export interface Routing {
  /** Whether it advances by one node, and not by two, after an unknown outcome at a node that is down. */
  readonly triesEveryNode?: boolean;
  /** Whether it goes back to its own node. Otherwise no client would use a node again after a single fault on it. */
  readonly returnsHome?: boolean;
  /** Whether it slows down at a node that refuses its operations, and then leaves. */
  readonly backsOff?: boolean;
  /** Whether some threads leave the nodes that a fault takes away (run/drive/sides.ts). */
  readonly takesSides?: boolean;
  /** Whether it keeps one node for the whole run. Leaving a failing instance would hide that it never recovers. */
  readonly staysWithNode?: boolean;
}

export interface WorkerOptions {
  readonly routing?: Routing;
  readonly cluster: Cluster;
  readonly factory: ClientFactory;
  readonly timeoutMs: number;
  readonly random: Random;
  /** Sends a request from a client that may be located beside a node. Default: `cluster.call`. */
  readonly call?: (...request: [...Parameters<Cluster['call']>, beside?: NodeId]) => Promise<Reply>;
  /**
   * Whether the nodes `beside` and `node` reach each other. Present if each thread is located beside one node for the
   * whole run. A client prefers the nodes that it can reach.
   */
  readonly reaches?: ((beside: NodeId, node: NodeId) => boolean) | undefined;
  /** The current members of the cluster. Default: the nodes that it started with. */
  readonly nodes?: () => readonly NodeId[];
  /** The node that most threads prefer first. */
  readonly crowded?: NodeId | undefined;
  /** Whether a thread that errors have driven away may stay at its own node again, and not only visit it. */
  readonly mayReturn?: (() => boolean) | undefined;
  readonly impatience?: Impatience | undefined;
  /** Receives every outcome, to find bugs in the target. */
  readonly mistakes?: Pick<TargetBugDetector, 'clear' | 'suspect'>;
}

interface OpenClient {
  readonly client: Client;
  readonly node: NodeId;
  /** Whether no process was listening on its node. The next client then uses another node. */
  nodeGone: boolean;
  /** A bug in the node program that a node reported during this operation. */
  mistake: string | undefined;
}

export class ClientWorker {
  /** The history's index of the invocation that `perform` gets next. */
  invocationIndex: number | undefined;
  readonly #options: WorkerOptions;
  readonly #thread: number;
  #process: number;
  /** Number of clients that this thread has closed. Each new client prefers the next node. */
  #closedCount = 0;
  /** The value of `#closedCount` when the thread was last at its own node. */
  #closedCountAtHome = 0;
  #reopenedNs = 0;
  /** Present during a visit to its own node (`VISIT`), with the unknown outcomes that do not yet end the visit. */
  #visit: { readonly timeoutsLeft: number } | undefined;
  /** Whether the open client has another node than it would have had, because the thread avoided that node. */
  #wasDiverted = false;
  #key: Invocation['key'];
  #opened: OpenClient | undefined;
  #pinned: NodeId | undefined;
  /** The node that was chosen for the latest operation. */
  #chosen: NodeId | undefined;
  #avoided: readonly NodeId[] = [];
  /** Present during an operation. Ends it with an unknown outcome. */
  #giveUp: (() => void) | undefined;
  /** What happens to the requests of the latest operation. */
  #disturbance: Disturbance | undefined;
  readonly #refusals: Refusals | undefined;
  readonly #caller: Caller['thread'] = {};
  readonly #onClose: (() => void)[] = [];

  constructor(thread: number, options: WorkerOptions) {
    this.#options = options;
    this.#thread = thread;
    this.#process = thread;
    this.#refusals = options.routing?.backsOff ? new Refusals() : undefined;
  }

  get process(): number {
    return this.#process;
  }

  /** Undefined until the next operation opens a client. */
  get node(): NodeId | undefined {
    return this.#opened?.node;
  }

  /**
   * Performs one operation. Never rejects, and always ends.
   *
   * @param node the node to use. The caller then also decides when to try again, so the thread does not back off.
   */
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
      this.#chosen = node;
      if (node === undefined) this.#returnHomeIfDue(invocation);
      else if (this.#opened !== undefined && this.#opened.node !== node) this.#reopen();
      const opened = (this.#opened ??= this.#open());
      const completion = parseCompletion(await this.#invokeWithTimeout(opened.client, invocation, timeoutMs));
      const { mistake } = opened;
      opened.mistake = undefined;
      if (mistake === undefined || completion.type === 'ok') mistakes?.clear(f, completion.type === 'ok');
      else mistakes?.suspect(f, true, () => mistake);
      if (opened.nodeGone) {
        // After an `info`, `become` opens the next client. Advancing twice would skip a node, or with two nodes return
        // to the same one.
        if (routing?.triesEveryNode !== true || completion.type !== 'info') this.#reopen();
        await time.sleep(PAUSE_MS);
      } else if (completion.type === 'ok') this.#refusals?.served();
      else if (completion.type === 'fail' && this.#refusals !== undefined && node === undefined)
        await this.#backOff(this.#refusals);
      // The recovery of each instance is judged, so a timeout must name its instance too.
      return routing?.staysWithNode ? { node: opened.node, ...completion } : completion;
    } catch (error) {
      if (isFetchFailure(error)) {
        await time.sleep(PAUSE_MS);
        return { type: 'info', error: describeNetworkError(error) };
      }
      const called: unknown = Reflect.get(this.#opened?.client ?? {}, 'invoke') ?? factory;
      mistakes?.suspect(f, isProgrammingError(error), () => describeClientError(error, called));
      await time.sleep(PAUSE_MS);
      return { type: 'info', error: CLIENT_BUG + messageOf(error) };
    }
  }

  /** Continues as another process after an `info` ended the current one. */
  become(process: number): void {
    this.#process = process;
    const timeoutsLeft = this.#visit?.timeoutsLeft ?? 0;
    this.#reopen();
    if (timeoutsLeft === 0) return;
    this.#closedCountAtHome = this.#closedCount;
    this.#visit = { timeoutsLeft: timeoutsLeft - 1 };
  }

  /** From now on, this thread's clients talk only to this node. */
  pin(node: NodeId): void {
    this.#pinned = node;
    if (this.#opened?.node !== node) this.#reopen();
  }

  /**
   * Keeps this thread away from these nodes, until the next call, except for visits. It leaves such a node by giving up
   * an operation. The history then shows that its process has ended, and with it any lock that lasts as long as its
   * connection.
   */
  avoid(nodes: readonly NodeId[]): void {
    const { system, nodes: all } = this.#options.cluster;
    this.#avoided = (system?.entries ?? all).every((node) => nodes.includes(node)) ? [] : nodes;
    this.#visit = undefined;
    if (this.#mustLeave) this.#giveUp?.();
  }

  #avoids(node: NodeId): boolean {
    return this.#visit === undefined && this.#avoided.includes(node);
  }

  get #mustLeave(): boolean {
    return this.#chosen === undefined && this.#opened !== undefined && this.#avoids(this.#opened.node);
  }

  /** Lets the client release its connections. */
  close(): void {
    for (const close of this.#onClose.splice(0)) close();
  }

  #chooseTimeout(): number {
    const { timeoutMs, impatience } = this.#options;
    return Math.max(timeoutMs, impatience?.patienceMs(this.#thread) ?? 0);
  }

  async #backOff(refusals: Refusals): Promise<void> {
    const { time, system } = this.#options.cluster;
    const { leaves, pauseMs } = refusals.refused(time.now());
    const hasOtherNode = this.#pinned === undefined && system?.entries.length !== 1;
    if (leaves && hasOtherNode) this.#reopen();
    if (pauseMs > 0) await time.sleep(pauseMs);
  }

  #reopen(): void {
    this.close();
    this.#refusals?.moved();
    this.#opened = undefined;
    this.#closedCount++;
    this.#visit = undefined;
    this.#reopenedNs = this.#options.cluster.time.now();
  }

  /** Only between two keys: a lock or a delivery may last as long as its connection. */
  #returnHomeIfDue({ key }: Invocation): void {
    const { cluster, mayReturn } = this.#options;
    if (mayReturn === undefined) return;
    const lastKey = this.#key;
    this.#key = key;
    const isAway = this.#closedCount > this.#closedCountAtHome || this.#wasDiverted;
    if (!isAway) return;
    const awayNs = cluster.time.now() - this.#reopenedNs;
    if (awayNs < AWAY_MS_MIN * NANOS_PER_MS || isDeepStrictEqual(key, lastKey)) return;
    const isVisit = !mayReturn();
    if (isVisit && awayNs < VISIT.awayMs * NANOS_PER_MS) return;
    this.#reopen();
    this.#closedCountAtHome = this.#closedCount;
    if (isVisit) this.#visit = { timeoutsLeft: VISIT.timeouts };
  }

  #open(): OpenClient {
    const { cluster, factory, random } = this.#options;
    const call: NonNullable<WorkerOptions['call']> =
      this.#options.call ?? ((node, path, body, timeoutMs) => cluster.call(node, path, body, timeoutMs));
    const { time, system } = cluster;
    const members = (): readonly NodeId[] => system?.entries ?? this.#options.nodes?.() ?? cluster.nodes;
    const { reaches } = this.#options;
    // A thread stays beside the same node for the whole run, whichever nodes join or leave.
    const beside = reaches === undefined ? undefined : cluster.nodes[this.#thread % cluster.nodes.length];
    const isNear = (node: NodeId): boolean =>
      !this.#avoids(node) && (beside === undefined || reaches?.(beside, node) !== false);
    const near = (): readonly NodeId[] => {
      const reachable = members().filter(isNear);
      return reachable.length === 0 ? members() : reachable;
    };
    const preferred = this.#pickNode(members(), near());
    this.#wasDiverted = this.#avoids(this.#pickNode(members(), members()));
    const session = `${this.#process}.${this.#closedCount}`;
    const seen: Omit<OpenClient, 'client'> = { node: preferred, nodeGone: false, mistake: undefined };
    const client = factory({
      process: this.#process,
      session,
      node: preferred,
      get nodes() {
        return members();
      },
      get near() {
        return near();
      },
      random: random.fork(session),
      now: () => time.now() / NANOS_PER_MS,
      sleep: (ms) => time.sleep(ms),
      call: async (node, path, body, timeoutMs) => {
        const send = (withinMs: number): Promise<Reply> => call(node, path, body, withinMs, beside);
        const reply = await (this.#disturbance?.(node, timeoutMs, send) ?? send(timeoutMs));
        if (node === preferred && reply.kind === 'refused' && reply.unreachable === true)
          seen.nodeGone = true;
        if (reply.kind !== 'answer') seen.mistake ??= reply.mistake;
        return reply;
      },
      ...(system !== undefined && {
        outside: {
          system,
          moveOn: () => (seen.nodeGone = true),
          onClose: (close) => this.#onClose.push(close),
          findInvocationIndex: () => this.invocationIndex,
        },
      }),
    });
    assertClient(client);
    return Object.assign(seen, { client });
  }

  /** The node for the next client. Clients go round the reachable members, starting at the thread's own node. */
  #pickNode(members: readonly NodeId[], near: readonly NodeId[]): NodeId {
    const fixed = this.#chosen ?? this.#pinned;
    if (fixed !== undefined) return fixed;
    if (this.#options.routing?.staysWithNode) return members[this.#thread % members.length];
    const crowded = members.findIndex((node) => node === this.#options.crowded);
    const first =
      crowded >= 0 && (this.#thread + 1) % UNCROWDED_EVERY > 0 ? crowded : this.#thread % members.length;
    const rotated = [...members.slice(first), ...members.slice(0, first)].filter((node) =>
      near.includes(node),
    );
    return rotated[(this.#closedCount - this.#closedCountAtHome) % rotated.length];
  }

  /** The client's result, or `info` after the timeout. */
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
      if (!this.#mustLeave) invoked.then(resolve, reject);
      else {
        invoked.catch(reject);
        void cluster.time.sleep(SENDING_MS).then(this.#giveUp);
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

/** The message about a client that threw. Unless the error is a plain bug, it says what to return instead. */
function describeClientError(error: unknown, called: unknown): string {
  const message = `the client threw: ${describeThrown(error, called)}`;
  return isProgrammingError(error)
    ? message
    : `${message}; instead of throwing, return { type: 'fail', error } or { type: 'info', error }`;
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
  const payload = type === 'ok' ? value : type === 'fail' || type === 'info' ? error : undefined;
  if (payload !== undefined) return result as Completion;
  throw new TypeError(
    `expected { type: 'ok', value } or { type: 'fail' | 'info', error } of it, ` +
      `which completionOf(reply, node) makes of a node's reply; got ${JSON.stringify(result)}`,
  );
}
