/**
 * Decides whether a fault on a dependency explains why a service exited. Many services exit when they lose their
 * database, and rely on `restart`. Some fault is in force during most of a run, so the service's output must also
 * mention a lost connection. Otherwise a crash loop would pass.
 */
import type { NodeId } from '../../node/program.ts';
import type { PodSpec } from './spec.ts';

/** How long a fault still explains exits after it ends. A service may notice only at a timeout or its next request. */
const AFTERMATH_MS = 10_000;
const LOST_CONNECTION =
  /conn(?:ect|refused|reset)|timed? ?out|unreach|unavailable|broken pipe|epipe|\beof\b|hang up/i;

export class Outages {
  readonly #pods: readonly Pick<PodSpec, 'id' | 'after'>[];
  readonly #now: () => number;
  /** For each node and each fault on it: the time until which the fault explains exits. Infinity while it is active. */
  readonly #untilMs = new Map<NodeId, Map<string, number>>();

  constructor(pods: readonly Pick<PodSpec, 'id' | 'after'>[], now = (): number => performance.now()) {
    this.#pods = pods;
    this.#now = now;
  }

  begin(fault: string, node: NodeId): void {
    this.#untilMs.getOrInsertComputed(node, () => new Map()).set(fault, Infinity);
  }

  /** Does nothing unless a fault of this name is active on the node. */
  end(fault: string, node: NodeId): void {
    const faults = this.#untilMs.get(node);
    if (faults?.get(fault) === Infinity) faults.set(fault, this.#now() + AFTERMATH_MS);
  }

  /**
   * The fault that explains why this pod just exited: one on a node that it depends on, directly or indirectly.
   *
   * @param line the pod's output that most likely explains the exit
   */
  causeFor(pod: NodeId, line = ''): string | undefined {
    if (!LOST_CONNECTION.test(line)) return undefined;
    const needed = new Set([pod]);
    for (const id of needed) {
      const { after = {} } = this.#pods.find((spec) => spec.id === id) ?? {};
      for (const other of Object.keys(after)) needed.add(other);
      if (id === pod) continue;
      for (const [fault, untilMs] of this.#untilMs.get(id) ?? [])
        if (untilMs > this.#now()) return `it depends on ${id}, which suffered a fault (${fault})`;
    }
    return undefined;
  }
}
