/**
 * The state of each node at one moment. It says only what is known. A trace tells whether a node ran, and what it said
 * about itself. Without a trace, the confirmed faults and the latest leader are all that the run has recorded, so a
 * node has "no fault" and is not called "up".
 */
import { isJsonObject } from '../../../../harness/base/json.ts';
import { firstIndexWhere } from '../../../../harness/base/searching.ts';
import { nameFault, readEffect } from '../../../../harness/store/fault-record.ts';
import type { FaultRecord } from '../../../../harness/store/results.ts';
import type { PageData } from '../data.ts';
import { isLeading, spansOf, type NodeSpans, type Span } from '../diagram/node-spans.ts';
import type { TraceItem } from '../diagram/trace-items.ts';
import { contentWords } from '../diagram/trace-words.ts';
import { formatSeconds } from '../view.ts';

export interface NodeState {
  readonly node: string;
  /** `up`, `down`, `paused` or `no fault`, and what faults do to the node: `cut off from n1 n2`. */
  readonly condition: string;
  readonly isImpaired: boolean;
  readonly role: string;
  readonly leads: boolean;
  /** The other fields of its `status()`. */
  readonly status: string;
}

type Run = Pick<PageData, 'nodes' | 'faults' | 'restarts' | 'leaders' | 'trace'>;

export class NodeStates {
  readonly #run: Run;
  readonly #spans: ReadonlyMap<string, NodeSpans>;
  readonly #statuses = new Map<string, TraceItem[]>();
  /** The nodes whose starts and stops the trace records. */
  readonly #watched = new Set<string>();

  /** `items` are those of the run's trace, in order of time. */
  constructor(run: Run, items: readonly TraceItem[]) {
    this.#run = run;
    this.#spans = spansOf(items, run.nodes, Infinity);
    for (const node of run.nodes) this.#statuses.set(node, []);
    for (const item of items) {
      if (item.kind === 'state') this.#statuses.get(item.node)?.push(item);
      if (item.kind === 'life') this.#watched.add(item.node);
    }
  }

  /** Empty if nothing is known about any node. */
  at(time: number): NodeState[] {
    const { nodes, faults, restarts, leaders, trace } = this.#run;
    if (trace === undefined && faults.length === 0 && leaders.length === 0) return [];
    const isTraced = trace !== undefined && (trace.isWhole || (trace.from <= time && time <= trace.to));
    const active = faults.filter(
      ({ confirmed, start, end = Infinity }) => confirmed && start <= time && time < end,
    );
    const current = (spans: readonly Span[] = []): Span | undefined =>
      isTraced ? spans.find(({ from, to }) => from <= time && time < to) : undefined;
    const hasRoles = nodes.some((node) => current(this.#spans.get(node)?.roles) !== undefined);
    const leader = hasRoles ? undefined : leaders.findLast((seen) => seen.time <= time);
    return nodes.map((node) => {
      const away = current(this.#spans.get(node)?.away)?.what;
      const role = current(this.#spans.get(node)?.roles);
      const isWatched = isTraced && this.#watched.has(node);
      // The trace knows better than the fault's record when the node stopped.
      const effects = active.flatMap((fault) =>
        isWatched && away !== undefined && readEffect(fault).by !== undefined
          ? []
          : describeEffect(fault, node),
      );
      const isRestarting =
        !isWatched &&
        restarts.some((restart) => restart.nodes.includes(node) && restart.from <= time && time < restart.to);
      const troubles = [...new Set([away ?? [], effects, isRestarting ? 'restarting' : []].flat())];
      const seen = leader?.node === node ? `latest leader, seen from ${formatSeconds(leader.time)}` : '';
      return {
        node,
        condition: troubles.join(', ') || (isWatched ? 'up' : 'no fault'),
        isImpaired: troubles.length > 0,
        role: role === undefined ? seen : describeRole(role),
        leads: role === undefined ? seen !== '' : isLeading(role),
        status: isTraced && away !== 'down' ? this.#describeStatus(node, time) : '',
      };
    });
  }

  #describeStatus(node: string, time: number): string {
    const items = this.#statuses.get(node) ?? [];
    const known = firstIndexWhere(0, items.length, (place) => items[place].time > time);
    const content = known === 0 ? null : items[known - 1].content;
    if (!isJsonObject(content)) return '';
    const { role: _, epoch: __, ...others } = content;
    return contentWords(others);
  }
}

function describeRole({ what, epoch }: Span): string {
  return epoch === undefined ? what : `${what}, epoch ${epoch}`;
}

/** What the fault does to this node. Empty if it leaves the node alone. */
function describeEffect(fault: FaultRecord, node: string): string[] {
  const { sides, links, flaps, by, state } = readEffect(fault);
  const again = flaps === true ? ' again and again' : '';
  if (sides?.some((side) => side.includes(node))) {
    const reached = new Set(sides.filter((side) => side.includes(node)).flat());
    const others = [...new Set(sides.flat())].filter((other) => !reached.has(other));
    return others.length === 0 ? [] : [`cut off from ${others.toSorted().join(' ')}${again}`];
  }
  if (links !== undefined) {
    const own = links.filter((link) => link.split(/[↮↛]/).includes(node));
    return own.length === 0 ? [] : [`${own.join(' ')} cut${again}`];
  }
  if (!fault.nodes.includes(node)) return [];
  if (by === 'kill') return ['down'];
  return [state ?? `under the fault ${nameFault(fault)}`];
}
