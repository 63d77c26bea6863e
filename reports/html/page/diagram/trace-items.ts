/** The items of a trace on the page, in order of time. A message is one item from its sending to its arrival. */
import { isJsonObject, type Json } from '../../../../harness/base/json.ts';
import { lowerBound } from '../../../../harness/base/searching.ts';

export type TraceKind = 'message' | 'request' | 'reply' | 'state' | 'life' | 'timer' | 'disk';

export const TRACE_KINDS: Readonly<Record<TraceKind, string>> = {
  message: 'messages',
  request: "clients' requests",
  reply: 'responses to clients',
  state: 'states of nodes',
  life: 'starts, stops, pauses',
  disk: 'disks',
  timer: 'timers',
};

/** One event. For a message, `time` is when it was sent, `node` is its sender, and `to` is its receiver. */
export interface TraceItem {
  readonly kind: TraceKind;
  readonly time: number;
  readonly node: string;
  readonly to?: string;
  /** For a message: when it arrived or was lost. Absent if it was still in transit at the end. */
  readonly end?: number;
  /** For a message: `delivered`, or why it was lost. For an answer: its kind. */
  readonly fate?: string;
  /** The type of a message, the path of a request, or the action on a disk or a node. */
  readonly type: string;
  readonly content: Json;
}

export const DELIVERED = 'delivered';

/** Most protocols have the type in the message, as the field `type` or `kind`. */
export function messageType(message: Json): string {
  if (typeof message === 'string') return message;
  if (!isJsonObject(message)) return 'message';
  const name = message['type'] ?? message['kind'];
  return typeof name === 'string' ? name : 'message';
}

export function isLost({ kind, fate }: TraceItem): boolean {
  return kind === 'message' && fate !== undefined && fate !== DELIVERED;
}

/** Only messages last longer than a moment. A message that was still in transit at the end has no end. */
function endTime({ kind, time, end }: TraceItem): number {
  return end ?? (kind === 'message' ? Infinity : time);
}

export class TraceItems {
  readonly all: readonly TraceItem[];
  readonly #times: Float64Array;
  /** The longest time that a message was in transit. `during` must look back this far. */
  readonly #longest: number;

  /** `all` must be in order of time. */
  constructor(all: readonly TraceItem[]) {
    this.all = all;
    this.#times = new Float64Array(all.length);
    let longest = 0;
    all.forEach((item, index) => {
      this.#times[index] = item.time;
      longest = Math.max(longest, endTime(item) - item.time);
    });
    this.#longest = longest;
  }

  during(from: number, to: number): TraceItem[] {
    const first = lowerBound(this.#times, from - this.#longest);
    const found: TraceItem[] = [];
    for (let index = first; index < this.all.length; index++) {
      const item = this.all[index];
      if (item.time > to) break;
      if (endTime(item) >= from) found.push(item);
    }
    return found;
  }
}

/** Selects the items to show. An absent field matches every item. */
export interface TraceFilter {
  readonly kinds: ReadonlySet<TraceKind>;
  /** For a message, this can be the sender or the receiver. */
  readonly node?: string | undefined;
  readonly type?: string | undefined;
  /** Lower-case text to find in the type or the content. */
  readonly text?: string | undefined;
}

export function passesTrace({ kinds, node, type, text }: TraceFilter, item: TraceItem): boolean {
  return (
    kinds.has(item.kind) &&
    (node === undefined || item.node === node || item.to === node) &&
    (type === undefined || item.type === type) &&
    (text === undefined || `${item.type} ${JSON.stringify(item.content)}`.toLowerCase().includes(text))
  );
}

/** A period that begins at `from` and has at most `most` items. */
export function stretchFrom({ all }: TraceItems, from: number, most: number): readonly [number, number] {
  const later = all.filter(({ time }) => time >= from);
  return [from, later.slice(0, most).at(-1)?.time ?? from];
}

/** Moves the start of a period until the period has between `least` and `most` items. */
export function stretchTo(
  { all }: TraceItems,
  [from, to]: readonly [from: number, to: number],
  { least, most }: { readonly least: number; readonly most: number },
): readonly [number, number] {
  // The nodes of an application start long before their first message.
  const earlier = all.filter(({ time, kind }) => time <= to && (time >= 0 || kind !== 'life'));
  const latest = earlier.slice(-least).at(0)?.time ?? from;
  const earliest = earlier.at(-most)?.time ?? -Infinity;
  return [Math.max(Math.min(from, latest), earliest), to];
}
