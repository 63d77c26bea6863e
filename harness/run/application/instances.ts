/**
 * Whether each instance of an application has recovered by itself. Other instances hide one whose pool or worker is
 * dead, and a kill would revive it. So the wait for recovery (phases/recovery.ts) lasts until every instance has done
 * again all that it did before, and the nemesis kills no instance that still has to show this.
 */
import { getOrInsert } from '../../base/collections.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Application } from '../../cluster/application.ts';
import type { Holding } from '../../history/background.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { Lag } from '../../history/recovery.ts';
import { MAY_FAIL, isError } from '../../history/stalls.ts';
import type { NodeId } from '../../node/program.ts';
import type { FaultRecord } from '../../store/results.ts';
import type { Workload } from '../target.ts';

/** An operation that an instance has not got for this long is not expected of it. */
const RECENT_NS = 10_000 * NANOS_PER_MS;

/** These faults only slow an instance down. */
export const MILD_FAULTS = ['statements:delay', 'steps:wait'];

/** One operation or event on one instance. Times are in nanoseconds since the start of the test. */
interface Activity {
  /** When the latest success began. */
  servedNs: number;
  /** When the latest attempt ended. Infinity for an event, which needs no attempt. */
  triedNs: number;
}

export class Instances {
  readonly #nodes: Pick<Application, 'instances' | 'databases'>;
  readonly #recurring: Readonly<Record<string, string>>;
  readonly #mayFail: readonly string[];
  readonly #recentNs: number;
  readonly #invokedNs = new Map<number, number>();
  readonly #activities = new Map<NodeId, Map<string, Activity>>();

  constructor(
    nodes: Pick<Application, 'instances' | 'databases'>,
    { background, mayFail = [] }: Pick<Workload, 'background' | 'mayFail'>,
    operationTimeoutMs: number,
  ) {
    this.#nodes = nodes;
    this.#recurring = background?.recurring ?? {};
    this.#mayFail = [...MAY_FAIL, ...mayFail];
    this.#recentNs = RECENT_NS + operationTimeoutMs * NANOS_PER_MS;
  }

  add(entry: Operation): void {
    const { f, time, node } = entry;
    if (!isClient(entry)) {
      if (node === undefined || !Object.hasOwn(this.#recurring, f)) return;
      // The nodes of a role run the same code, so what one does is expected of all.
      for (const peer of this.#nodes.instances.filter((other) => roleOf(other) === roleOf(node)))
        this.#activity(peer, f).triedNs = Infinity;
      this.#activity(node, f).servedNs = time;
    } else if (entry.type === 'invoke') this.#invokedNs.set(entry.process, time);
    else if (node !== undefined) {
      const activity = this.#activity(node, f);
      activity.triedNs = time;
      if (entry.type === 'ok' || (!isError(entry) && this.#mayFail.includes(f)))
        activity.servedNs = Math.max(activity.servedNs, this.#invokedNs.get(entry.process) ?? time);
    }
  }

  /** What the instances have not done since that time. */
  findLags(sinceNs: number, nowNs: number): Lag[] {
    const working = new Set(
      [...this.#activities.values()].flatMap((own) =>
        [...own].flatMap(([f, { servedNs }]) => (servedNs >= 0 ? f : [])),
      ),
    );
    return [...this.#activities].flatMap(([node, own]) =>
      [...own]
        .filter(
          ([f, { servedNs, triedNs }]) =>
            working.has(f) && servedNs < sinceNs && nowNs - triedNs < this.#recentNs,
        )
        .map(([f]) => ({
          node,
          f,
          symptom: Object.hasOwn(this.#recurring, f) ? this.#recurring[f] : `completed no ${f}`,
        })),
    );
  }

  /**
   * Why these nodes must not be killed now. Undefined if they may.
   *
   * @param restarts whether an earlier fault has ended the processes of its nodes
   */
  whyNotKill(
    nodes: readonly NodeId[],
    faults: readonly FaultRecord[],
    restarts: (fault: FaultRecord) => boolean,
    nowNs: number,
  ): string | undefined {
    const { instances } = this.#nodes;
    const endOf = ({ start, end = start }: FaultRecord): number => end;
    const waiting = nodes.filter((node) => {
      const latest = this.#listFaultsOf(node, faults)
        .toSorted((a, b) => endOf(a) - endOf(b))
        .at(-1);
      // A process that is newer than all other faults has nothing to recover from.
      if (
        !instances.includes(node) ||
        latest === undefined ||
        (restarts(latest) && latest.nodes.includes(node))
      )
        return false;
      return this.findLags(endOf(latest), nowNs).some((lag) => lag.node === node);
    });
    return waiting.length === 0
      ? undefined
      : `${waiting.join(' ')} has not recovered yet, and a restart would hide that`;
  }

  /** See `Holding.cutOff`. */
  findCutOff(node: NodeId, faults: readonly FaultRecord[]): Holding['cutOff'] {
    const own = this.#listFaultsOf(node, faults).filter(
      ({ family, kind }) => !MILD_FAULTS.includes(`${family}:${kind}`),
    );
    const endNs = own.reduce((latest, { end = Infinity }) => Math.max(latest, end), 0);
    return own.length === 0 ? undefined : endNs === Infinity ? 'active' : endNs;
  }

  /** The faults of this instance or of a database. */
  #listFaultsOf(node: NodeId, faults: readonly FaultRecord[]): FaultRecord[] {
    return faults.filter(({ nodes }) =>
      nodes.some((one) => one === node || this.#nodes.databases.includes(one)),
    );
  }

  #activity(node: NodeId, f: string): Activity {
    const own = getOrInsert(this.#activities, node, () => new Map<string, Activity>());
    return getOrInsert(own, f, () => ({ servedNs: -Infinity, triedNs: -Infinity }));
  }
}

function roleOf(node: NodeId): string {
  return node.replace(/-\d+$/, '');
}
