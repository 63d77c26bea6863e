/**
 * Draws the message diagram (Lamport's space-time diagram): a lane for each node, time from left to right, an arrow for
 * each message that arrived and a cross for each lost one. The clients have a line at the top. Their requests and the
 * answers are triangles on the node's lane.
 *
 * Thousands of arrows would hide everything. Then each lane shows a histogram of the messages sent and lost instead.
 */
import { getOrInsert } from '../../../../harness/base/collections.ts';
import type { FaultRecord } from '../../../../harness/store/results.ts';
import { drawFaultRows, FAULT_ROW_HEIGHT, faultAt, faultRows, labelFaultRows } from '../fault-rows.ts';
import { isLeading, type NodeSpans, type Span } from './node-spans.ts';
import {
  AXIS_HEIGHT,
  colour,
  drawMoment,
  drawTimeAxis,
  MARGIN_LEFT,
  Surface,
  type Segment,
} from '../surface.ts';
import { isLost, type TraceItem } from './trace-items.ts';
import { type TimeView, clamp } from '../view.ts';
import type { Selection } from '../viewer/selection.ts';
import { Labels } from './labels.ts';

const LANE_HEIGHT = { max: 56, min: 36, shared: 180 } as const;
/** With more items than this in view, the diagram draws histograms. */
export const ARROWS_MAX = 1500;
/** Up to this many items, there is room for lines to the clients. */
const CLIENT_LINES_MAX = 120;
const HIT_DISTANCE = 8;
/** The arrow of a lost message ends at this fraction of its way. */
const LOST_SHARE = 0.45;
const BAR_WIDTH = 4;

export interface DiagramContent {
  readonly nodes: readonly string[];
  readonly faults: readonly FaultRecord[];
  readonly spans: ReadonlyMap<string, NodeSpans>;
  /** The items in view that pass the filters, in order of time. */
  readonly items: readonly TraceItem[];
  readonly selection?: Selection | undefined;
}

export class Diagram {
  readonly surface: Surface;
  readonly #view: TimeView;
  readonly #faultRows: readonly FaultRecord[][];
  readonly #laneIndices: ReadonlyMap<string, number>;
  #content: DiagramContent;
  #laneHeight: number = LANE_HEIGHT.max;
  #clientsY = 0;

  constructor(canvas: HTMLCanvasElement, view: TimeView, content: DiagramContent) {
    this.surface = new Surface(canvas, view);
    this.#view = view;
    this.#content = content;
    this.#faultRows = faultRows(content.faults);
    this.#laneIndices = new Map(content.nodes.map((node, index) => [node, index]));
  }

  /** Takes effect at the next `draw`. */
  set(change: Partial<DiagramContent>): void {
    this.#content = { ...this.#content, ...change };
  }

  get isCrowded(): boolean {
    return this.#content.items.length > ARROWS_MAX;
  }

  /** The item at this point of the canvas, or the nearest one within a few pixels. */
  hit(x: number, y: number): TraceItem | undefined {
    if (this.isCrowded || x < MARGIN_LEFT) return undefined;
    let best: TraceItem | undefined;
    let nearest = HIT_DISTANCE;
    for (const item of this.#content.items) {
      const distance = distanceTo(this.#segment(item), x, y);
      if (distance >= nearest) continue;
      best = item;
      nearest = distance;
    }
    return best;
  }

  hitFault(x: number, y: number): FaultRecord | undefined {
    return faultAt(this.surface, this.#faultRows, AXIS_HEIGHT, { x, y });
  }

  draw(): void {
    const { nodes, faults, items, selection } = this.#content;
    const labels = new Labels(this.surface);
    this.#laneHeight = clamp(LANE_HEIGHT.shared / nodes.length, LANE_HEIGHT.min, LANE_HEIGHT.max);
    const lanesTop = AXIS_HEIGHT + this.#faultRows.length * FAULT_ROW_HEIGHT;
    this.#clientsY = lanesTop + 18;
    const height = Math.ceil(this.#laneY(nodes.length - 1) + this.#laneHeight / 2 + 4);
    const { surface } = this;
    surface.begin(height);
    surface.clipped(() => {
      this.#shadeFaults(faults);
      drawTimeAxis(surface);
      if (selection !== undefined) drawMoment(surface, selection.at);
      drawFaultRows(surface, this.#faultRows, AXIS_HEIGHT, selection?.fault);
      surface.line({ x1: 0, y1: this.#clientsY, x2: surface.width, y2: this.#clientsY }, 'line', 1);
      for (const node of nodes) this.#drawLane(node);
      if (this.isCrowded) this.#drawHistograms(items);
      else this.#drawItems(items);
      if (selection?.item !== undefined) this.#drawSelected(selection.item, labels);
      for (const node of nodes) this.#labelRoles(node, labels);
      const unselected = this.isCrowded ? [] : items.filter((item) => item !== selection?.item);
      for (const item of unselected) this.#label(item, labels);
    });
    surface.marginLabel('clients', this.#clientsY, 'muted');
    for (const node of nodes) surface.marginLabel(node, this.#laneY(this.#laneIndex(node)), 'text');
    labelFaultRows(surface, this.#faultRows, AXIS_HEIGHT);
  }

  #laneIndex(node: string): number {
    return this.#laneIndices.get(node) ?? 0;
  }

  #laneY(place: number): number {
    return this.#clientsY + (place + 0.75) * this.#laneHeight;
  }

  /** Place of an item on the canvas: a line between two lanes for a message, a point beside the lane for the others. */
  #segment(item: TraceItem): Segment {
    // A message that was still in transit at the end is drawn up to the end.
    const { kind, time, node, to, end = this.#view.max } = item;
    const x1 = this.surface.x(time);
    const y1 = this.#laneY(this.#laneIndex(node));
    if (to === undefined) {
      const y = y1 + Y_OFFSETS[kind];
      return { x1, y1: y, x2: x1, y2: y };
    }
    const y2 = this.#laneY(this.#laneIndex(to));
    const x2 = this.surface.x(end);
    if (hasArrived(item)) return { x1, y1, x2: Math.max(x2, x1), y2 };
    // A message that was lost at once still gets a short line, which shows its direction.
    return { x1, y1, x2: Math.max(x2, x1 + 6), y2: y1 + (y2 - y1) * LOST_SHARE };
  }

  #shadeFaults(faults: readonly FaultRecord[]): void {
    for (const { start, end = this.#view.max, nodes } of faults) {
      const x = this.surface.x(start);
      const width = Math.max(1, this.surface.x(end) - x);
      for (const node of nodes) {
        const place = this.#laneIndices.get(node);
        if (place === undefined) continue;
        const y = this.#laneY(place) - this.#laneHeight / 2;
        this.surface.fill('fault-band', x, y + 1, width, this.#laneHeight - 2);
      }
    }
  }

  #drawLane(node: string): void {
    const y = this.#laneY(this.#laneIndex(node));
    this.surface.line({ x1: 0, y1: y, x2: this.surface.width, y2: y }, 'muted', 1);
    const { away, roles } = this.#content.spans.get(node) ?? { away: [], roles: [] };
    for (const span of roles.filter(isLeading)) this.#drawLeading(span, y);
    for (const span of away) this.#drawAbsence(span, y);
  }

  #drawLeading(span: Span, y: number): void {
    const { from, to } = this.#visibleExtent(span);
    if (to > from) this.surface.fill('good', from, y - 3, Math.max(2, to - from), 6);
  }

  #labelRoles(node: string, labels: Labels): void {
    const { context } = this.surface;
    const y = this.#laneY(this.#laneIndex(node)) - 11;
    for (const span of this.#content.spans.get(node)?.roles ?? []) {
      const { from, to } = this.#visibleExtent(span);
      const words = span.epoch === undefined ? span.what : `${span.what} ${span.epoch}`;
      const { width } = context.measureText(words);
      if (width + 8 > to - from) continue;
      labels.write(words, isLeading(span) ? 'good' : 'muted', [{ x: from + 4 + width / 2, y }]);
    }
  }

  /** Names a message on its arrow, and a client's request on the clients' line. */
  #label(item: TraceItem, labels: Labels): void {
    const segment = this.#segment(item);
    if (item.kind === 'request') labels.write(item.type, 'doubt', [{ x: segment.x1, y: this.#clientsY - 9 }]);
    else if (isLost(item)) labels.writeAlong(`${item.type}: ${item.fate}`, 'fault', segment);
    else if (item.kind === 'message') labels.writeAlong(item.type, 'text', segment);
  }

  /** A bar over the lane while the node was down or paused. */
  #drawAbsence(span: Span, y: number): void {
    const { from, to } = this.#visibleExtent(span);
    if (to <= from) return;
    const { context } = this.surface;
    this.surface.fill('panel', from, y - 9, to - from, 18);
    context.globalAlpha = span.what === 'down' ? 0.75 : 0.45;
    this.surface.fill('fault', from, y - 7, Math.max(2, to - from), 14);
    context.globalAlpha = 1;
    if (context.measureText(span.what).width + 8 > to - from) return;
    this.surface.write(span.what === 'down' ? 'label' : 'text', span.what, from + 4, y + 0.5);
  }

  #visibleExtent({ from, to }: Span): { from: number; to: number } {
    const right = MARGIN_LEFT + this.surface.plotWidth;
    return {
      from: Math.max(MARGIN_LEFT, this.surface.x(Math.max(from, this.#view.from))),
      to: Math.min(right, this.surface.x(Math.min(to, this.#view.to))),
    };
  }

  #drawItems(items: readonly TraceItem[]): void {
    const isSparse = items.length <= CLIENT_LINES_MAX;
    for (const item of items) if (item.kind !== 'message') this.#drawMark(item, isSparse);
    for (const item of items) if (item.kind === 'message') this.#drawMessage(item, isSparse);
  }

  #drawMessage(item: TraceItem, isSparse: boolean): void {
    const segment = this.#segment(item);
    const lost = isLost(item);
    this.surface.context.globalAlpha = isSparse || lost ? 0.9 : 0.55;
    this.surface.line(segment, lost ? 'fault' : 'ok', 1.2, chooseDash(item));
    if (lost) this.#drawCross(segment.x2, segment.y2);
    else if (hasArrived(item)) this.#drawArrowhead(segment);
    this.surface.context.globalAlpha = 1;
  }

  #drawMark(item: TraceItem, isSparse: boolean): void {
    const { x1: x, y1: y } = this.#segment(item);
    const { kind, fate, content } = item;
    switch (kind) {
      case 'request':
      case 'reply':
        if (isSparse) this.surface.line({ x1: x, y1: this.#clientsY, x2: x, y2: y }, 'line', 1);
        this.#drawTriangle(x, kind === 'request' ? this.#clientsY + 4 : this.#clientsY, kind, 'filled');
        this.#drawTriangle(x, y, kind, kind === 'request' || fate === 'answer' ? 'filled' : 'hollow');
        return;
      case 'disk': {
        const failed = typeof content === 'object' && content !== null && 'error' in content;
        this.surface.fill(failed ? 'fault' : 'muted', x - 1, y - 3, 2, failed ? 9 : 6);
        return;
      }
      case 'timer':
        this.surface.fill('doubt', x - 1.5, y - 1.5, 3, 3);
        return;
      default:
        this.surface.fill(kind === 'life' ? 'fault' : 'muted', x - 0.5, y - 4, kind === 'life' ? 2 : 1, 8);
    }
  }

  /** Draws a histogram on each lane: messages sent above the line, lost messages below it. */
  #drawHistograms(items: readonly TraceItem[]): void {
    const lanes = new Map<number, Map<number, { sent: number; lost: number }>>();
    let most = 1;
    for (const item of items) {
      if (item.kind !== 'message') continue;
      const bars = getOrInsert(lanes, this.#laneIndex(item.node), () => new Map());
      const column = Math.floor((this.surface.x(item.time) - MARGIN_LEFT) / BAR_WIDTH);
      const bar = getOrInsert(bars, column, () => ({ sent: 0, lost: 0 }));
      bar.sent++;
      if (isLost(item)) bar.lost++;
      most = Math.max(most, bar.sent);
    }
    const scale = (this.#laneHeight * 0.42) / most;
    for (const [lane, bars] of lanes) {
      const y = this.#laneY(lane);
      for (const [column, { sent, lost }] of bars) {
        const x = MARGIN_LEFT + column * BAR_WIDTH;
        this.surface.fill('ok', x, y - sent * scale, BAR_WIDTH - 1, sent * scale);
        this.surface.fill('fault', x, y, BAR_WIDTH - 1, Math.max(lost > 0 ? 2 : 0, lost * scale));
      }
    }
  }

  #drawSelected(item: TraceItem, labels: Labels): void {
    const segment = this.#segment(item);
    if (item.to === undefined) {
      this.surface.outline('focus', 2.5, segment.x1 - 7, segment.y1 - 7, 14, 14);
    } else {
      this.surface.line(segment, 'focus', 3, chooseDash(item));
      if (hasArrived(item)) this.#drawArrowhead(segment, 9, 'focus');
    }
    this.#label(item, labels);
  }

  #drawArrowhead({ x1, y1, x2, y2 }: Segment, size = 6, name: 'ok' | 'focus' = 'ok'): void {
    const { context } = this.surface;
    const angle = Math.atan2(y2 - y1, x2 - x1);
    context.fillStyle = colour(name);
    context.beginPath();
    context.moveTo(x2, y2);
    for (const side of [-1, 1])
      context.lineTo(x2 - size * Math.cos(angle + side * 0.4), y2 - size * Math.sin(angle + side * 0.4));
    context.fill();
  }

  #drawCross(x: number, y: number): void {
    const size = 4;
    this.surface.line({ x1: x - size, y1: y - size, x2: x + size, y2: y + size }, 'fault', 2);
    this.surface.line({ x1: x - size, y1: y + size, x2: x + size, y2: y - size }, 'fault', 2);
  }

  /** Points down for a request and up for an answer. An answer other than success is hollow. */
  #drawTriangle(x: number, y: number, kind: 'request' | 'reply', style: 'filled' | 'hollow'): void {
    const { context } = this.surface;
    const tip = kind === 'request' ? 4 : -4;
    context.beginPath();
    context.moveTo(x, y + tip);
    context.lineTo(x - 4, y - tip);
    context.lineTo(x + 4, y - tip);
    context.closePath();
    context.strokeStyle = context.fillStyle = colour('info');
    context.lineWidth = 1.2;
    if (style === 'filled') context.fill();
    else context.stroke();
  }
}

/** How far below its lane's line the mark of an item is drawn. */
const Y_OFFSETS: Readonly<Record<TraceItem['kind'], number>> = {
  message: 0,
  request: -8,
  reply: -8,
  state: 0,
  life: 0,
  disk: 9,
  timer: 5,
};

const isInTransit = ({ fate }: TraceItem): boolean => fate === undefined;
const hasArrived = (message: TraceItem): boolean => !isInTransit(message) && !isLost(message);
const chooseDash = (message: TraceItem): number[] => (isInTransit(message) ? [4, 3] : []);

function distanceTo({ x1, y1, x2, y2 }: Segment, x: number, y: number): number {
  const dx = x2 - x1;
  const dy = y2 - y1;
  const squaredLength = dx * dx + dy * dy;
  const share = squaredLength === 0 ? 0 : clamp(((x - x1) * dx + (y - y1) * dy) / squaredLength, 0, 1);
  return Math.hypot(x1 + share * dx - x, y1 + share * dy - y);
}
