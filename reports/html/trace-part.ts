/**
 * Selects the part of a trace that fits into a page, which is the part around the first problem. The sending and the
 * arrival of a message become one item.
 */
import type { Json } from '../../harness/base/json.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import type { TraceEntry } from '../../harness/store/results.ts';
import { buildScene } from '../scene.ts';
import { groupProblems } from '../story.ts';
import { DELIVERED, messageType, type TraceItem } from './page/diagram/trace-items.ts';

export const TRACE_ITEMS_MAX = 100_000;
/** The fraction of the items that may be from before the first problem. */
const BEFORE_SHARE = 0.7;

export interface TracePart {
  /** In order of time. The first items tell the state of each node when this part begins. */
  readonly items: readonly TraceItem[];
  readonly from: number;
  readonly to: number;
  readonly omitted: number;
}

/** Undefined if the run was not traced. The part has at most `max` items. */
export function tracePart(record: RunRecord, max = TRACE_ITEMS_MAX): TracePart | undefined {
  if (record.trace === undefined) return undefined;
  const collector = new Collector(findProblemStart(record), max);
  for (const entry of record.trace) collector.take(entry);
  return collector.part;
}

/** Start of the first problem. If there is none, -Infinity, which keeps the beginning of the trace. */
function findProblemStart(record: RunRecord): number {
  const windows = groupProblems(record.results).map(({ problems }) => buildScene(problems[0], record).period);
  return windows.find((window) => window !== undefined)?.[0] ?? -Infinity;
}

type MutableItem = { -readonly [Field in keyof TraceItem]: TraceItem[Field] };

class Collector {
  readonly #problemStart: number;
  readonly #max: number;
  #items: MutableItem[] = [];
  #omitted = 0;
  #isFull = false;
  readonly #inTransit = new Map<number, MutableItem>();
  /** For each node, the last `life` and `state` items that were dropped. They give its state when the part begins. */
  readonly #initialStates = new Map<string, TraceItem>();

  constructor(problemStart: number, max: number) {
    this.#problemStart = problemStart;
    this.#max = max;
  }

  take(entry: TraceEntry): void {
    if (entry.what === 'deliver' || entry.what === 'drop') {
      const message = this.#inTransit.get(entry.id);
      this.#inTransit.delete(entry.id);
      if (message === undefined) return;
      message.end = entry.time;
      message.fate = entry.what === 'drop' ? entry.why : DELIVERED;
      return;
    }
    const item = toItem(entry);
    if (item === undefined) return;
    if (this.#items.length >= this.#max && !this.#isFull) this.#makeRoom(entry.time);
    if (this.#isFull) this.#omitted++;
    else {
      this.#items.push(item);
      if (entry.what === 'send') this.#inTransit.set(entry.id, item);
    }
  }

  get part(): TracePart {
    const items = [...[...this.#initialStates.values()].sort((a, b) => a.time - b.time), ...this.#items];
    const from = this.#items.at(0)?.time ?? 0;
    const to = this.#items.reduce((last, { time, end = time }) => Math.max(last, end), from);
    return { items, from, to, omitted: this.#omitted };
  }

  /** Drops the oldest items if they are long before the problem. Otherwise the collector is full. */
  #makeRoom(now: number): void {
    const before = this.#items.findLastIndex(({ time }) => time < this.#problemStart) + 1;
    const keep = now < this.#problemStart ? this.#max / 2 : this.#max * BEFORE_SHARE;
    const surplus = Math.max(0, before - Math.floor(keep));
    this.#isFull = surplus === 0;
    for (const item of this.#items.slice(0, surplus)) {
      if (item.kind === 'life' || item.kind === 'state')
        this.#initialStates.set(`${item.node} ${item.kind}`, item);
    }
    this.#items = this.#items.slice(surplus);
    this.#omitted += surplus;
  }
}

/** Undefined for the harness's own probes: they are not part of the tested system. */
function toItem(entry: Exclude<TraceEntry, { what: 'deliver' | 'drop' }>): MutableItem | undefined {
  const { time } = entry;
  switch (entry.what) {
    case 'send': {
      const { from, to, message } = entry;
      return { kind: 'message', time, node: from, to, type: messageType(message), content: message };
    }
    case 'request': {
      const { node, path, body } = entry;
      return isProbe(path) ? undefined : { kind: 'request', time, node, type: path, content: body };
    }
    case 'reply': {
      const { node, path, kind, answer } = entry;
      return isProbe(path)
        ? undefined
        : { kind: 'reply', time, node, type: path, fate: kind, content: answer };
    }
    case 'timer':
      return { kind: 'timer', time, node: entry.node, type: 'timer', content: null };
    case 'disk': {
      const { what: _, time: __, node, action, ...content } = entry;
      return { kind: 'disk', time, node, type: action, content };
    }
    case 'life': {
      const { node, change, reason } = entry;
      return { kind: 'life', time, node, type: change, content: reason ?? null };
    }
    case 'state': {
      const { node, status } = entry;
      return { kind: 'state', time, node, type: status.role ?? 'state', content: { ...status } as Json };
    }
  }
}

function isProbe(path: string): boolean {
  return path.startsWith('_/');
}
