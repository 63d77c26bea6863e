/**
 * Watches a running cluster for broken invariants: a failed `always` of a node, or one of the target's `invariants`
 * over the statuses of all nodes.
 *
 * The simulator shows all nodes at one moment. Real nodes answer one after another, and such a mixture of moments can
 * look wrong although the cluster never was. So a violation counts only if a second round gets the same statuses: all
 * nodes then had them between the two rounds (the double collect of Afek and others, JACM 1993).
 */
import { UsageError } from '../base/errors.ts';
import { equal, isJsonObject, received, type Json, type JsonObject } from '../base/json.ts';
import { givenWords, thrownWords } from '../base/mistake.ts';
import type { Cluster, Inspection } from '../cluster/cluster.ts';
import type { Broken, Watched } from '../history/assertions.ts';
import type { NodeId } from '../node/program.ts';
import type { Invariant, Target } from './target.ts';

/** Milliseconds between two looks. A status can be costly, and a look at real nodes disturbs them. */
const EVERY_MS = { simulated: 10, real: 250 };
const ANSWER_MS = 500;

export interface InvariantWatch {
  readonly cluster: Cluster;
  readonly target: Pick<Target, 'name' | 'invariants' | 'system'>;
  readonly watched: (value: Watched) => void;
  /** Called once, for the first invariant that breaks. */
  readonly broken: (value: Broken) => void;
  /** Called instead if an invariant throws or gives no boolean. */
  readonly mistake: (error: UsageError) => void;
  readonly signal: AbortSignal;
}

/** Watches in the background, until the signal aborts or an invariant breaks. */
export function watchInvariants(watch: InvariantWatch): void {
  if (watch.target.system === undefined) new Watcher(watch).start();
}

class Watcher {
  readonly #watch: InvariantWatch;
  readonly #invariants: readonly (readonly [string, Invariant])[];
  #hasLooked = false;
  #isOver = false;

  constructor(watch: InvariantWatch) {
    this.#watch = watch;
    this.#invariants = Object.entries(watch.target.invariants ?? {});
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

  async #poll(): Promise<void> {
    const { cluster, signal } = this.#watch;
    const statuses = async (): Promise<JsonObject> =>
      this.#invariants.length === 0 ? {} : this.#answersTo('_/status');
    while (!this.#isOver) {
      const failures = await this.#answersTo('_/assertions');
      const broken = this.#brokenIn({ failures, statuses: await statuses() } as Inspection);
      if (broken?.statuses === undefined || equal(broken.statuses, await statuses())) this.#tell(broken);
      await cluster.time.sleep(EVERY_MS.real, signal);
    }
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
    for (const node in failures) return { broken: failures[node].name, node };
    if (!this.#hasLooked) {
      if (Object.keys(statuses).length === 0) return undefined;
      this.#hasLooked = true;
      this.#watch.watched({ watched: this.#invariants.map(([name]) => name) });
    }
    for (const [name, invariant] of this.#invariants)
      if (!this.#holds(name, invariant, statuses))
        return { broken: name, statuses: received(statuses as Json) as JsonObject };
    return undefined;
  }

  #holds(name: string, invariant: Invariant, statuses: Inspection['statuses']): boolean {
    let why: string;
    try {
      const answer: unknown = invariant(statuses);
      if (typeof answer === 'boolean') return answer;
      why = `expected true or false of it, got ${givenWords(answer)}`;
    } catch (error) {
      why = `it threw ${thrownWords(error, invariant)}; a node that is down has no status`;
    }
    const { target, mistake } = this.#watch;
    this.#isOver = true;
    mistake(new UsageError(`${target.name}: invariants: "${name}": ${why}`));
    return true;
  }

  #tell(broken: Broken | undefined): void {
    if (broken === undefined || this.#isOver) return;
    this.#isOver = true;
    this.#watch.broken(broken);
  }
}
