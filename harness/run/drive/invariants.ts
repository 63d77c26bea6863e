/**
 * Watches a running cluster for broken invariants: a failed `always` of a node, or one of the target's `invariants`
 * over the statuses of all nodes.
 *
 * The simulator shows all nodes at one moment. Real nodes answer one after another, and such a mixture of moments can
 * look wrong although the cluster never was. So a violation counts only if a second round finds no change in the fields
 * that the invariant read: all nodes then had these values between the two rounds (the double collect of Afek and
 * others, JACM 1993). Busy nodes may never stand still for that, so a last look follows when the clients have ended.
 */
import { UsageError } from '../../base/errors.ts';
import { equal, isJsonObject, received, type Json, type JsonObject } from '../../base/json.ts';
import { describeValue, describeThrown } from '../../base/mistake.ts';
import type { Cluster, Inspection } from '../../cluster/cluster.ts';
import type { Broken } from '../../history/assertions.ts';
import type { NodeId } from '../../node/program.ts';
import type { Invariant, ProgramTarget } from '../target/target.ts';

/** Milliseconds between two looks. A status can be costly, and a look at real nodes disturbs them. */
const EVERY_MS = { simulated: 10, real: 250 };
const ANSWER_MS = 500;
/** How often the last look tries to confirm a violation. */
const LAST_TRIES = 5;

export interface InvariantWatch {
  readonly cluster: Cluster;
  readonly target: Pick<ProgramTarget, 'name' | 'invariants'>;
  /** Called once, when the first statuses are tested. */
  readonly watched: (names: readonly string[]) => void;
  /** Whether to keep watching the other invariants after one has broken. */
  readonly goesOn?: boolean;
  /** Called for the first invariant that breaks. With `goesOn`, once for each. */
  readonly broken: (value: Broken) => void;
  /** Called instead if an invariant throws or gives no boolean. */
  readonly mistake: (error: UsageError) => void;
  readonly signal: AbortSignal;
}

/** What goes on beside the clients. drive.ts calls these functions around its phases, in this order. */
export interface Watcher {
  start?(): Promise<void>;
  drain?(signal: AbortSignal): Promise<void>;
  finish?(signal: AbortSignal): Promise<void> | undefined;
  stop?(): Promise<void>;
}

/** Watches until the signal aborts or an invariant breaks. `finish` takes the last look at real nodes. */
export function watchInvariants(watch: InvariantWatch): Watcher {
  const statuses = new StatusWatcher(watch);
  statuses.start();
  return { finish: () => (watch.cluster.inspect === undefined ? statuses.lookLast() : undefined) };
}

class StatusWatcher {
  readonly #watch: InvariantWatch;
  readonly #invariants: readonly (readonly [string, Invariant])[];
  readonly #told = new Set<string>();
  #hasLooked = false;
  #isOver: boolean;

  constructor(watch: InvariantWatch) {
    this.#watch = watch;
    this.#invariants = Object.entries(watch.target.invariants ?? {});
    // A signal that has aborted already calls no listener.
    this.#isOver = watch.signal.aborted;
    watch.signal.addEventListener('abort', () => (this.#isOver = true), { once: true });
  }

  start(): void {
    const { cluster } = this.#watch;
    if (cluster.inspect === undefined) void this.#poll();
    else {
      const everyMs = this.#invariants.length === 0 ? undefined : EVERY_MS.simulated;
      cluster.inspect((seen) => this.#tell(this.#brokenIn(seen)), everyMs);
    }
  }

  async lookLast(): Promise<void> {
    for (let tries = 1; !this.#isOver; tries++) {
      const doubted = await this.#look();
      if (doubted === undefined) return;
      if (tries >= LAST_TRIES) this.#tell({ ...doubted, unconfirmed: true });
    }
  }

  async #poll(): Promise<void> {
    const { cluster, signal } = this.#watch;
    while (!this.#isOver) {
      await this.#look();
      await cluster.time.sleep(EVERY_MS.real, signal);
    }
  }

  /** Looks at real nodes and tells of a violation. Returns it instead if the second round does not confirm it. */
  async #look(): Promise<Broken | undefined> {
    const failures = await this.#answersTo('_/assertions');
    const statuses = this.#invariants.length === 0 ? {} : await this.#answersTo('_/status');
    const broken = this.#brokenIn({ failures, statuses } as Inspection);
    if (broken?.statuses !== undefined) {
      const again = await this.#answersTo('_/status');
      const [[, invariant]] = this.#invariants.filter(([name]) => name === broken.broken);
      if (!equal(readBy(invariant, broken.statuses), readBy(invariant, again))) return broken;
    }
    this.#tell(broken);
    return undefined;
  }

  /** The answers of the nodes that have one. */
  async #answersTo(path: string): Promise<JsonObject> {
    const { cluster } = this.#watch;
    const ask = async (node: NodeId): Promise<[NodeId, Json][]> => {
      const reply = await cluster.call(node, path, {}, ANSWER_MS);
      return reply.kind === 'answer' && isJsonObject(reply.body) ? [[node, reply.body]] : [];
    };
    return Object.fromEntries((await Promise.all([...cluster.nodes, ...cluster.spares].map(ask))).flat());
  }

  #brokenIn({ failures, statuses }: Inspection): Broken | undefined {
    if (this.#isOver) return undefined;
    // A cluster of a user's own may answer an unknown route with an empty object.
    for (const node in failures)
      if (Object.hasOwn(failures[node], 'name') && !this.#told.has(failures[node].name))
        return { broken: failures[node].name, node };
    if (!this.#hasLooked) {
      if (Object.keys(statuses).length === 0) return undefined;
      this.#hasLooked = true;
      this.#watch.watched(this.#invariants.map(([name]) => name));
    }
    for (const [name, invariant] of this.#invariants)
      if (!this.#told.has(name) && !this.#holds(name, invariant, statuses))
        return { broken: name, statuses: received(statuses as Json) as JsonObject };
    return undefined;
  }

  #holds(name: string, invariant: Invariant, statuses: Inspection['statuses']): boolean {
    let why: string;
    try {
      const answer: unknown = invariant(statuses);
      if (typeof answer === 'boolean') return answer;
      why = `expected the invariant to return true or false, got ${describeValue(answer)}`;
    } catch (error) {
      why = `it threw ${describeThrown(error, invariant)}; a node that is down has no status`;
    }
    const { target, mistake } = this.#watch;
    this.#isOver = true;
    mistake(new UsageError(`${target.name}: invariants: "${name}": ${why}`));
    return true;
  }

  #tell(broken: Broken | undefined): void {
    if (broken === undefined || this.#isOver) return;
    this.#isOver = this.#watch.goesOn !== true;
    this.#told.add(broken.broken);
    this.#watch.broken(broken);
  }
}

/** The fields of each status that the invariant reads. Other fields, such as a clock, may change at any time. */
function readBy(invariant: Invariant, statuses: JsonObject): JsonObject {
  const read: Record<NodeId, Record<string, Json>> = {};
  const watched = Object.entries(received(statuses) as Record<NodeId, JsonObject>).map(([node, status]) => {
    read[node] = {};
    const get = (_: unknown, field: string): Json | undefined => {
      if (Object.hasOwn(status, field)) read[node][field] = status[field];
      return status[field];
    };
    return [node, new Proxy(status, { get })];
  });
  try {
    return { read, holds: invariant(Object.fromEntries(watched) as Inspection['statuses']) };
  } catch {
    // The next look reports the mistake.
    return {};
  }
}
