/**
 * The state of each node at one moment. Without a trace, only the confirmed faults and the latest leader are known, so
 * a node then has "no fault" and is not called "up".
 */
import { isJsonObject } from '../../../../harness/base/json.ts';
import { firstIndexWhere } from '../../../../harness/base/searching.ts';
import { nameFault, readEffect } from '../../../../harness/store/fault-record.ts';
import type { FaultRecord } from '../../../../harness/store/results.ts';
import { compact } from '../../../compact.ts';
import type { PageData } from '../data.ts';
import { isLeading, computeSpans, type NodeSpans, type Span } from '../diagram/node-spans.ts';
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
  readonly #tracedNodes = new Set<string>();

  /** `items` are those of the run's trace, in order of time. */
  constructor(run: Run, items: readonly TraceItem[]) {
    this.#run = run;
    this.#spans = computeSpans(items, run.nodes, Infinity);
    for (const node of run.nodes) this.#statuses.set(node, []);
    for (const item of items) {
      if (item.kind === 'state') this.#statuses.get(item.node)?.push(item);
      if (item.kind === 'life') this.#tracedNodes.add(item.node);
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
    const leader = hasRoles ? undefined : leaders.findLast((leaderNote) => leaderNote.time <= time);
    return nodes.map((node) => {
      const away = current(this.#spans.get(node)?.away)?.what;
      const role = current(this.#spans.get(node)?.roles);
      const hasLifeEvents = isTraced && this.#tracedNodes.has(node);
      // If the trace shows that the node is stopped, that replaces the less exact record of the kill or pause.
      const isStopInTrace = hasLifeEvents && away !== undefined;
      const effects = active
        .filter((fault) => !isStopInTrace || readEffect(fault).by === undefined)
        .flatMap((fault) => describeEffect(fault, node));
      const isRestarting =
        !hasLifeEvents &&
        restarts.some((restart) => restart.nodes.includes(node) && restart.from <= time && time < restart.to);
      const impairments = [...new Set(compact([away, ...effects, isRestarting && 'restarting']))];
      const leaderNote =
        leader?.node === node ? `latest leader, seen from ${formatSeconds(leader.time)}` : '';
      return {
        node,
        condition: impairments.join(', ') || (hasLifeEvents ? 'up' : 'no fault'),
        isImpaired: impairments.length > 0,
        role: role === undefined ? leaderNote : describeRole(role),
        leads: role === undefined ? leaderNote !== '' : isLeading(role),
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

function describeEffect(fault: FaultRecord, node: string): string[] {
  const { sides, links, flaps, by, state } = readEffect(fault);
  const again = flaps === true ? ' again and again' : '';
  if (sides?.some((side) => side.includes(node))) {
    const reached = new Set(sides.filter((side) => side.includes(node)).flat());
    const others = [...new Set(sides.flat())].filter((other) => !reached.has(other));
    return others.length === 0 ? [] : [`cut off from ${others.toSorted().join(' ')}${again}`];
  }
  if (links !== undefined) {
    const cutLinks = links.filter((link) => link.split(/[↮↛]/).includes(node));
    return cutLinks.length === 0 ? [] : [`${cutLinks.join(' ')} cut${again}`];
  }
  if (!fault.nodes.includes(node)) return [];
  if (by === 'kill') return ['down'];
  return [state ?? `under the fault ${nameFault(fault)}`];
}
