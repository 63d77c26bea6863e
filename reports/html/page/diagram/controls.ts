/**
 * Connects the message diagram with its controls: filters, selection, keys and buttons. The diagram has its own period,
 * not the timeline's, because messages take milliseconds where operations take seconds.
 */
import type { FaultRecord } from '../../../../harness/store/results.ts';
import { unpackTrace } from '../columns.ts';
import type { MarkedWindow, TraceData } from '../data.ts';
import { ARROWS_MAX, Diagram } from './diagram.ts';
import { element, facts, fillSelect, make } from '../dom.ts';
import { listenToKeys, listenToPointer } from '../input.ts';
import { spansOf } from './node-spans.ts';
import { redraws, showTip, type Point } from '../surface.ts';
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
import { itemFacts, itemWords, traceTip } from './trace-words.ts';
import { TimeView } from '../view.ts';

/** Number of items in view when the page opens. */
const FIRST_LOOK = { least: 100, most: 250 } as const;

export class DiagramControls {
  readonly #data: TraceData;
  readonly #all: TraceItems;
  readonly #view: TimeView;
  readonly #diagram: Diagram;
  readonly #list: TraceList;
  readonly #tip = element('diagram-tip', HTMLElement);
  readonly #problem: MarkedWindow | undefined;
  /** The items that pass the filters. */
  #items: TraceItems;
  #selected: TraceItem | undefined;
  /** Draws again at the next frame. */
  readonly #schedule: () => void;

  constructor(data: TraceData, faults: readonly FaultRecord[], problems: readonly MarkedWindow[]) {
    const all = unpackTrace(data.items);
    this.#data = data;
    this.#all = new TraceItems(all);
    this.#items = this.#all;
    this.#view = new TimeView(data.to + 1, data.from);
    this.#problem = problems[0];
    this.#diagram = new Diagram(element('diagram-canvas', HTMLCanvasElement), this.#view, {
      nodes: data.nodes,
      faults,
      problems,
      spans: spansOf(all, data.nodes, data.to),
      items: [],
      selected: undefined,
    });
    this.#list = new TraceList((item) => this.#select(item));
    this.#schedule = redraws(this.#diagram.surface, () => this.draw());
  }

  /** `timeline` is the view of the timeline, for the buttons that go from one to the other. */
  start(timeline: TimeView): void {
    this.#firstLook();
    this.#select(undefined);
    this.draw();
    this.#view.onChange(this.#schedule);
    this.#listenToFilters();
    this.#listenToButtons(timeline);
    const { surface } = this.#diagram;
    listenToPointer(surface, {
      hover: (place) => this.#hover(place),
      click: ({ x, y }) => this.#select(this.#diagram.hit(x, y)),
    });
    listenToKeys(surface.canvas, this.#view, {
      step: (direction, where) => this.#step(direction, where),
      clear: () => this.#select(undefined),
    });
  }

  /** Shows this period, as far as the trace covers it. */
  show(from: number, to: number): void {
    this.#view.show(from, to);
  }

  draw(): void {
    const items = this.#items.during(this.#view.from, this.#view.to);
    this.#diagram.set({ items, selected: this.#selected });
    this.#diagram.draw();
    this.#list.show(items);
    const many = this.#diagram.crowded
      ? `; zoom in to fewer than ${ARROWS_MAX} to see individual events`
      : '';
    element('diagram-count', HTMLElement).textContent =
      `${items.length.toLocaleString('en-US')} events in view${many}`;
  }

  /** Shows the first problem and the items before it, or the beginning of the run if there is no problem. */
  #firstLook(): void {
    const { from } = this.#data;
    const problem = this.#problem;
    // The period ends with the wrong answer, because its cause lies before it.
    const [first, last] =
      problem === undefined
        ? stretchFrom(this.#all, Math.max(0, from), FIRST_LOOK.most)
        : stretchTo(this.#all, [problem.from, problem.to], FIRST_LOOK);
    const margin = Math.max(1e6, (last - first) * 0.1);
    this.show(first - margin, last + margin);
  }

  #select(item: TraceItem | undefined): void {
    this.#selected = item;
    this.#view.anchor = item?.time ?? this.#problem?.to;
    const place = element('diagram-details', HTMLElement);
    if (item === undefined) place.replaceChildren('Click an arrow, or press n, to read the message.');
    else {
      const content = item.content === null ? '' : make('pre', {}, JSON.stringify(item.content, null, 2));
      place.replaceChildren(make('strong', {}, itemWords(item)), facts(itemFacts(item)), content);
      const { from, to, span } = this.#view;
      if (item.time < from || item.time > to) this.show(item.time - span / 2, item.time + span / 2);
    }
    this.#schedule();
  }

  #step(direction: 1 | -1, where: 'time' | 'lane'): void {
    const { all } = this.#items;
    const selected = this.#selected;
    if (selected === undefined) {
      const { from, to } = this.#view;
      const first = this.#items.during(from, to).find(({ time }) => time >= from);
      if (first !== undefined) this.#select(first);
      return;
    }
    const { nodes } = this.#data;
    const node = nodes[nodes.indexOf(selected.node) + direction];
    const next =
      where === 'time'
        ? all[all.indexOf(selected) + direction]
        : all.find((item) => item.node === node && item.time >= selected.time);
    if (next !== undefined) this.#select(next);
  }

  #hover(place: Point | undefined): void {
    const item = place && this.#diagram.hit(place.x, place.y);
    showTip(this.#tip, this.#diagram.surface, place, item && traceTip(item));
  }

  #listenToFilters(): void {
    const node = element('trace-node', HTMLSelectElement);
    const type = element('trace-type', HTMLSelectElement);
    const text = element('trace-text', HTMLInputElement);
    const chosenNode = fillSelect(node, this.#data.nodes);
    const types = [...new Set(this.#all.all.map((item) => item.type))].sort();
    const chosenType = fillSelect(type, types);
    const boxes = (Object.keys(TRACE_KINDS) as TraceKind[]).map((kind) => ({
      kind,
      box: element(`kind-${kind}`, HTMLInputElement),
    }));
    const apply = (): void => {
      const filter: TraceFilter = {
        kinds: new Set(boxes.filter(({ box }) => box.checked).map(({ kind }) => kind)),
        node: chosenNode(),
        type: chosenType(),
        text: text.value === '' ? undefined : text.value.toLowerCase(),
      };
      this.#items = new TraceItems(this.#all.all.filter((item) => passesTrace(filter, item)));
      this.#schedule();
    };
    for (const control of [node, type, text, ...boxes.map(({ box }) => box)])
      control.addEventListener('input', apply);
  }

  #listenToButtons(timeline: TimeView): void {
    const actions: Readonly<Record<string, () => void>> = {
      'diagram-in': () => this.#view.zoom(0.5),
      'diagram-out': () => this.#view.zoom(2),
      'diagram-first': () => this.#firstLook(),
      'diagram-follow': () => this.show(timeline.from, timeline.to),
      'diagram-lead': () => {
        timeline.show(this.#view.from, this.#view.to);
        element('timeline', HTMLElement).scrollIntoView();
      },
    };
    for (const [id, action] of Object.entries(actions))
      element(id, HTMLButtonElement).addEventListener('click', action);
  }
}
