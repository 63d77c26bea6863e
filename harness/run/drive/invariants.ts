/**
 * Watches a cluster of node programs for broken invariants. These are the `always` assertions inside each node, and the
 * target's `invariants`, which are functions of the statuses of all nodes. drive.ts starts the watch. Invariants on the
 * data of an external system are in ../application/invariants.ts.
 *
 * The simulator shows all nodes at one moment. Real nodes respond one after another, and such a mixture of moments can
 * look wrong although the cluster never was. So a violation counts only if a second round of requests finds no change
 * in the fields that the invariant read: all nodes then had these values between the two rounds (the "double collect"
 * of Afek and others, JACM 1993). Busy nodes may change too often for that, so a last check follows when the clients
 * have ended.
 */
import { UsageError } from '../../base/errors.ts';
import { equal, isJsonObject, received, type Json, type JsonObject } from '../../base/json.ts';
import { describeValue, describeThrown } from '../../base/mistake.ts';
import type { Cluster, Inspection } from '../../cluster/cluster.ts';
import type { Broken } from '../../history/assertions.ts';
import type { NodeId } from '../../node/program.ts';
import type { Invariant, ProgramTarget } from '../target/target.ts';

/** The time between two checks. A status can be costly to compute, and each request disturbs a real node. */
const CHECK_INTERVAL_MS = { simulated: 10, real: 250 };
/** A real node that takes longer than this to respond is left out of a check. */
const RESPONSE_TIMEOUT_MS = 500;
/** How often the last check tries to confirm a violation before it reports the violation as unconfirmed. */
const LAST_CHECK_TRIES = 5;

export interface InvariantWatchOptions {
  readonly cluster: Cluster;
  readonly target: Pick<ProgramTarget, 'name' | 'invariants'>;
  /** Called once with the names of the invariants, when the first statuses are tested. */
  readonly onFirstCheck: (names: readonly string[]) => void;
  /** Whether to keep watching the other invariants after an invariant has broken. */
  readonly continuesAfterViolation?: boolean;
  /** Called for the first invariant that breaks or, with `continuesAfterViolation`, for each invariant that breaks. */
  readonly onBroken: (value: Broken) => void;
  /** Called if an invariant throws, or does not return a boolean. The watch then ends. */
  readonly onTargetBug: (error: UsageError) => void;
  readonly signal: AbortSignal;
}

/** Checks that run beside the clients. drive.ts calls these methods in this order. */
export interface Watcher {
  /** Called before the clients begin. */
  start?(): Promise<void>;
  /** Waits for the system's background work. Called after the faults are healed, before the final operations. */
  drain?(signal: AbortSignal): Promise<void>;
  /** Makes the last check. Called after the final operations. */
  finish?(signal: AbortSignal): Promise<void> | undefined;
  /** Releases resources. Called in every case, also after an error. */
  stop?(): Promise<void>;
}

/** Watches until the signal aborts or an invariant breaks. On real nodes, `finish` makes the last check. */
export function watchInvariants(options: InvariantWatchOptions): Watcher {
  const watcher = new StatusWatcher(options);
  watcher.start();
  return { finish: () => (options.cluster.inspect === undefined ? watcher.checkLastTime() : undefined) };
}

class StatusWatcher {
  readonly #options: InvariantWatchOptions;
  readonly #invariants: Readonly<Record<string, Invariant>>;
  readonly #names: readonly string[];
  /** The names of the invariants and assertions that have been reported as broken. */
  readonly #reported = new Set<string>();
  #hasSeenStatuses = false;
  #isOver: boolean;

  constructor(options: InvariantWatchOptions) {
    this.#options = options;
    this.#invariants = options.target.invariants ?? {};
    this.#names = Object.keys(this.#invariants);
    // A signal that has aborted already calls no listener.
    this.#isOver = options.signal.aborted;
    options.signal.addEventListener('abort', () => (this.#isOver = true), { once: true });
  }

  start(): void {
    const { cluster } = this.#options;
    if (cluster.inspect === undefined) void this.#poll();
    else {
      // The simulator reports a failed `always` at once, so only the target's invariants need an interval.
      const everyMs = this.#names.length === 0 ? undefined : CHECK_INTERVAL_MS.simulated;
      cluster.inspect((seen) => this.#report(this.#findViolation(seen)), everyMs);
    }
  }

  async checkLastTime(): Promise<void> {
    for (let tries = 1; !this.#isOver; tries++) {
      const suspected = await this.#checkRealNodes();
      if (suspected === undefined) return;
      if (tries >= LAST_CHECK_TRIES) this.#report({ ...suspected, unconfirmed: true });
    }
  }

  async #poll(): Promise<void> {
    const { cluster, signal } = this.#options;
    while (!this.#isOver) {
      await this.#checkRealNodes();
      await cluster.time.sleep(CHECK_INTERVAL_MS.real, signal);
    }
  }

  /** Checks real nodes once, and reports a confirmed violation. Returns a violation that it could not confirm. */
  async #checkRealNodes(): Promise<Broken | undefined> {
    const failures = await this.#fetchFromNodes('_/assertions');
    const statuses = this.#names.length === 0 ? {} : await this.#fetchFromNodes('_/status');
    const broken = this.#findViolation({ failures, statuses } as Inspection);
    if (broken?.statuses !== undefined) {
      const secondStatuses = await this.#fetchFromNodes('_/status');
      const invariant = this.#invariants[broken.broken];
      const firstTrace = traceInvariant(invariant, broken.statuses);
      if (!equal(firstTrace, traceInvariant(invariant, secondStatuses))) return broken;
    }
    this.#report(broken);
    return undefined;
  }

  /** Requests the path from every node. Returns the responses by node, without the nodes that did not respond. */
  async #fetchFromNodes(path: string): Promise<JsonObject> {
    const { cluster } = this.#options;
    const ask = async (node: NodeId): Promise<[NodeId, Json][]> => {
      const reply = await cluster.call(node, path, {}, RESPONSE_TIMEOUT_MS);
      return reply.kind === 'answer' && isJsonObject(reply.body) ? [[node, reply.body]] : [];
    };
    const responses = await Promise.all([...cluster.nodes, ...cluster.spares].map(ask));
    return Object.fromEntries(responses.flat());
  }

  /** Returns the first failed assertion or broken invariant that has not been reported yet. */
  #findViolation({ failures, statuses }: Inspection): Broken | undefined {
    if (this.#isOver) return undefined;
    // A failure must have a name, because a user's own cluster may respond to an unknown path with an empty object.
    for (const node in failures)
      if (Object.hasOwn(failures[node], 'name') && !this.#reported.has(failures[node].name))
        return { broken: failures[node].name, node };
    if (!this.#hasSeenStatuses) {
      if (Object.keys(statuses).length === 0) return undefined;
      this.#hasSeenStatuses = true;
      this.#options.onFirstCheck(this.#names);
    }
    for (const name of this.#names)
      if (!this.#reported.has(name) && !this.#holds(name, this.#invariants[name], statuses))
        return { broken: name, statuses: received(statuses as Json) as JsonObject };
    return undefined;
  }

  /**
   * Evaluates one invariant. A buggy invariant ends the watch and counts as true, because the system is not to blame.
   */
  #holds(name: string, invariant: Invariant, statuses: Inspection['statuses']): boolean {
    let why: string;
    try {
      const result: unknown = invariant(statuses);
      if (typeof result === 'boolean') return result;
      why = `expected the invariant to return true or false, got ${describeValue(result)}`;
    } catch (error) {
      why = `it threw ${describeThrown(error, invariant)}; a node that is down has no status`;
    }
    const { target, onTargetBug } = this.#options;
    this.#isOver = true;
    onTargetBug(new UsageError(`${target.name}: invariants: "${name}": ${why}`));
    return true;
  }

  #report(broken: Broken | undefined): void {
    if (broken === undefined || this.#isOver) return;
    this.#isOver = this.#options.continuesAfterViolation !== true;
    this.#reported.add(broken.broken);
    this.#options.onBroken(broken);
  }
}

/**
 * Evaluates the invariant, and returns its result together with the fields that it read from each node's status. Two
 * rounds of statuses are compared by these fields alone, because other fields, such as a clock, may change at any time.
 */
function traceInvariant(invariant: Invariant, statuses: JsonObject): JsonObject {
  const read: Record<NodeId, Record<string, Json>> = {};
  const tracedStatuses = Object.entries(received(statuses) as Record<NodeId, JsonObject>).map(
    ([node, status]) => {
      read[node] = {};
      const get = (_: unknown, field: string): Json | undefined => {
        if (Object.hasOwn(status, field)) read[node][field] = status[field];
        return status[field];
      };
      return [node, new Proxy(status, { get })];
    },
  );
  try {
    return { read, holds: invariant(Object.fromEntries(tracedStatuses) as Inspection['statuses']) };
  } catch {
    // The next check reports that the invariant throws.
    return {};
  }
}
