/** The states of each node over time: when it was down or paused, and which role it reported. */
import { isJsonObject } from '../../../../harness/base/json.ts';
import type { TraceItem } from './trace-items.ts';

export interface Span {
  readonly from: number;
  readonly to: number;
  /** `down`, `paused` or a role. */
  readonly what: string;
  readonly epoch?: number;
}

export interface NodeSpans {
  /** When the node was down or paused. */
  readonly away: readonly Span[];
  /** The roles that the node reported. It has none while it is down. */
  readonly roles: readonly Span[];
}

/**
 * The state of a node before and after each lifecycle event. Undefined means running. Clients cannot reach a node while
 * it boots, so it counts as down until it is up.
 */
const CHANGES = new Map<string, { readonly before?: string; readonly after?: string }>([
  ['boot', { before: 'down', after: 'down' }],
  ['up', { before: 'down' }],
  ['down', { after: 'down' }],
  ['pause', { after: 'paused' }],
  ['resume', { before: 'paused' }],
]);
const LEADING: ReadonlySet<string> = new Set(['leader', 'primary']);

export function isLeading({ what }: Span): boolean {
  return LEADING.has(what);
}

/** The spans of each node up to `end`. `items` must be in order of time. */
export function computeSpans(
  items: readonly TraceItem[],
  nodes: readonly string[],
  end: number,
): Map<string, NodeSpans> {
  const byNode = new Map(nodes.map((node) => [node, new NodeHistory()]));
  for (const item of items) {
    if (item.kind === 'life') byNode.get(item.node)?.addLifeEvent(item);
    else if (item.kind === 'state') byNode.get(item.node)?.addStatus(item);
  }
  return new Map([...byNode].map(([node, history]) => [node, history.finish(end)]));
}

type OpenSpan = Omit<Span, 'to'>;

class NodeHistory {
  readonly #away: Span[] = [];
  readonly #roles: Span[] = [];
  #hasLifeEvent = false;
  #openAway: OpenSpan | undefined;
  #openRole: OpenSpan | undefined;

  addLifeEvent({ time, type }: TraceItem): void {
    const change = CHANGES.get(type);
    if (change === undefined) return;
    const { before, after } = change;
    // The first event also shows in which state the node was when the trace began.
    if (!this.#hasLifeEvent && before !== undefined) this.#openAway = { from: -Infinity, what: before };
    this.#hasLifeEvent = true;
    if (this.#openAway?.what === after) return;
    if (this.#openAway !== undefined) this.#away.push({ ...this.#openAway, to: time });
    this.#openAway = after === undefined ? undefined : { from: time, what: after };
    if (after === 'down') this.#endRole(time);
  }

  addStatus({ time, content }: TraceItem): void {
    if (!isJsonObject(content)) return;
    const { role, epoch } = content;
    if (typeof role !== 'string') return;
    if (this.#openRole?.what === role && this.#openRole.epoch === epoch) return;
    this.#endRole(time);
    this.#openRole = { from: time, what: role, ...(typeof epoch === 'number' ? { epoch } : {}) };
  }

  finish(end: number): NodeSpans {
    if (this.#openAway !== undefined) this.#away.push({ ...this.#openAway, to: end });
    this.#endRole(end);
    return { away: this.#away, roles: this.#roles };
  }

  #endRole(time: number): void {
    if (this.#openRole !== undefined) this.#roles.push({ ...this.#openRole, to: time });
    this.#openRole = undefined;
  }
}
