/**
 * Connects the message diagram with its controls: filters, selection, keys and buttons. The diagram has its own period,
 * not the timeline's, because messages take milliseconds where operations take seconds.
 */
import { formatCount } from '../../../../harness/base/words.ts';
import { bindControls, type Address } from '../address.ts';
import type { PageData, TraceData } from '../data.ts';
import { ARROWS_MAX, Diagram } from './diagram.ts';
import { element, fillSelect, onClick } from '../dom.ts';
import { countMatches, drawNote, nameFilters } from '../filter-notes.ts';
import { listenToKeys, listenToPointer } from '../input.ts';
import { computeSpans } from './node-spans.ts';
import { createRedrawScheduler, showTip, type Point } from '../surface.ts';
import {
  passesTrace,
  stretchFrom,
  stretchTo,
  TRACE_KINDS,
  TraceItems,
  type TraceFilter,
  type TraceItem,
  type TraceKind,
} from './trace-items.ts';
import { TraceList } from './trace-list.ts';
import { traceTip } from './trace-words.ts';
import { TimeView } from '../view.ts';
import { faultSelection, itemSelection, momentSelection, type Selection } from '../viewer/selection.ts';

/** Number of items in view around a selection. With more, few arrows have room for a label. */
const IN_VIEW = { least: 20, most: 70 } as const;
/** The view may always begin this long before a selection. */
const CONTEXT_NS = 20e6;

/** A shrunk run ends with its culprit, whose marks would be cut off at the edge. */
const END_MARGIN_NS = 3e6;

const KINDS = Object.keys(TRACE_KINDS) as TraceKind[];

export class DiagramControls {
  readonly view: TimeView;
  readonly #nodes: readonly string[];
  readonly #allItems: TraceItems;
  readonly #diagram: Diagram;
  readonly #list: TraceList;
  readonly #tip = element('diagram-tip', HTMLElement);
  readonly #choose: (selection: Selection | undefined) => void;
  readonly #controls = {
    node: element('trace-node', HTMLSelectElement),
    type: element('trace-type', HTMLSelectElement),
    text: element('trace-text', HTMLInputElement),
    boxes: KINDS.map((kind) => element(`kind-${kind}`, HTMLInputElement)),
  };
  #pageFilterNode: string | undefined;
  #filteredItems: TraceItems;
  #selection: Selection | undefined;
  /** The selection that came from a click in the diagram. The view does not move for it. */
  #clicked: Selection | undefined;
  readonly #scheduleDraw: () => void;

  constructor(
    { nodes, faults }: PageData,
    { from, to }: TraceData,
    items: readonly TraceItem[],
    choose: (selection: Selection | undefined) => void,
  ) {
    this.#nodes = nodes;
    this.#choose = choose;
    this.#allItems = new TraceItems(items);
    this.#filteredItems = this.#allItems;
    this.view = new TimeView(to + END_MARGIN_NS, from);
    const content = { nodes, faults, spans: computeSpans(items, nodes, to), items: [] };
    this.#diagram = new Diagram(element('diagram-canvas', HTMLCanvasElement), this.view, content);
    this.#list = new TraceList((item) => choose(itemSelection(item)));
    this.#scheduleDraw = createRedrawScheduler(this.#diagram.surface.canvas, () => this.draw());
  }

  /** `timeline` is the view of the timeline, for the buttons that go from one to the other. */
  start(timeline: TimeView, address: Address, onFiltered: () => void): void {
    const { node, type, text, boxes } = this.#controls;
    fillSelect(node, this.#nodes);
    fillSelect(type, [...new Set(this.#allItems.all.map((item) => item.type))].sort());
    const fields = {
      'messages-node': node,
      'messages-type': type,
      'messages-text': text,
      'messages-hide': boxes,
    };
    bindControls(address, fields, () => {
      this.#filter();
      onFiltered();
    });
    this.view.onChange(this.#scheduleDraw);
    onClick('diagram-in', () => this.view.zoom(0.5));
    onClick('diagram-out', () => this.view.zoom(2));
    onClick('diagram-follow', () => this.view.show(timeline.from, timeline.to));
    onClick('diagram-lead', () => timeline.show(this.view.from, this.view.to));
    const { surface } = this.#diagram;
    listenToPointer(surface, {
      hover: (place) => this.#hover(place),
      click: (place) => {
        this.#clicked = this.#hit(place);
        this.#choose(this.#clicked);
      },
    });
    listenToKeys(surface.canvas, this.view, {
      step: (direction, where) => this.#step(direction, where),
      clear: () => this.#choose(undefined),
    });
  }

  showStart(): void {
    this.#showAround(stretchFrom(this.#allItems, Math.max(0, this.view.min), IN_VIEW.most));
  }

  /** Follows the page's filter by node, unless the diagram has its own. */
  followNode(node: string | undefined): void {
    if (node === this.#pageFilterNode) return;
    this.#pageFilterNode = node;
    this.#controls.node.options[0].text = node === undefined ? 'all' : `${node}, as filtered`;
    this.#filter();
  }

  /** Follows the viewer's selection. For an operation, it shows the messages that led to the response. */
  select(selection: Selection | undefined): void {
    this.#selection = selection;
    this.view.anchor = selection?.at;
    this.#scheduleDraw();
    if (selection === undefined || selection === this.#clicked) return;
    const { at, call, item } = selection;
    const from = selection.since ?? selection.from;
    const { span } = this.view;
    if (item !== undefined) {
      if (at < this.view.from || at > this.view.to) this.view.show(at - span / 2, at + span / 2);
      return;
    }
    // Events long before the selection would squeeze its own into a few pixels.
    const earliest = from - Math.max(at - from, CONTEXT_NS);
    const [first] = stretchTo(this.#filteredItems, [from, at], IN_VIEW);
    // For a fault, or a call without a response, the later events are the interesting ones.
    const looksAhead = selection.fault !== undefined || call?.outcome === 'info';
    const last = looksAhead ? stretchFrom(this.#filteredItems, at, IN_VIEW.most)[1] : at;
    this.#showAround([Math.max(first, earliest), last]);
  }

  draw(): void {
    const items = this.#filteredItems.during(this.view.from, this.view.to);
    this.#diagram.set({ items, selection: this.#selection });
    this.#diagram.draw();
    this.#list.show(items);
    const many = this.#diagram.isCrowded
      ? `; zoom in to fewer than ${ARROWS_MAX} to see individual events`
      : '';
    element('diagram-count', HTMLElement).textContent = `${formatCount(items.length)} events in view${many}`;
  }

  #showAround([first, last]: readonly [number, number]): void {
    const margin = Math.max(1e6, (last - first) * 0.1);
    this.view.show(first - margin, last + margin);
  }

  #hit({ x, y }: Point): Selection {
    const item = this.#diagram.hit(x, y);
    if (item !== undefined) return itemSelection(item);
    const fault = this.#diagram.hitFault(x, y);
    return fault ? faultSelection(fault) : momentSelection(this.#diagram.surface.timeAt(x));
  }

  /** Selects the neighbouring item in time or on the next lane. Without a selected item, selects the first in view. */
  #step(direction: 1 | -1, where: 'time' | 'lane'): void {
    const { all } = this.#filteredItems;
    const selected = this.#selection?.item;
    if (selected === undefined) {
      const { from, to } = this.view;
      const first = this.#filteredItems.during(from, to).find(({ time }) => time >= from);
      if (first !== undefined) this.#choose(itemSelection(first));
      return;
    }
    const nodes = this.#nodes;
    const node = nodes[nodes.indexOf(selected.node) + direction];
    const next =
      where === 'time'
        ? all[all.indexOf(selected) + direction]
        : all.find((item) => item.node === node && item.time >= selected.time);
    if (next !== undefined) this.#choose(itemSelection(next));
  }

  #hover(place: Point | undefined): void {
    const item = place && this.#diagram.hit(place.x, place.y);
    showTip(this.#tip, this.#diagram.surface, place, item && traceTip(item));
  }

  #filter(): void {
    const { node, type, text, boxes } = this.#controls;
    const filter: TraceFilter = {
      kinds: new Set(KINDS.filter((_, index) => boxes[index].checked)),
      node: node.value || this.#pageFilterNode,
      type: type.value || undefined,
      text: text.value.trim().toLowerCase() || undefined,
    };
    const allItems = this.#allItems.all;
    this.#filteredItems = new TraceItems(allItems.filter((item) => passesTrace(filter, item)));
    const hidden = KINDS.flatMap((kind) => (filter.kinds.has(kind) ? [] : TRACE_KINDS[kind]));
    const active = nameFilters({ node: filter.node, type: filter.type, text: filter.text }, hidden);
    const note = drawNote(active, countMatches(this.#filteredItems.all.length, allItems.length, 'event'));
    element('diagram-note', HTMLElement).replaceChildren(...note);
    this.#scheduleDraw();
  }
}
