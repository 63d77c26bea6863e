/**
 * The viewer. It holds the one selection that the timeline, the list of steps, the message diagram, the panel of the
 * moment and the page's figures and tables all show. Any of them can change it, and only through `#select`.
 */
import type { FaultRecord } from '../../../../harness/store/results.ts';
import type { Address } from '../address.ts';
import type { CallTable, PlacedCall } from '../call-table.ts';
import { toLanes, type Lane, type RowFilter } from '../calls.ts';
import { unpackTrace } from '../columns.ts';
import type { PageData } from '../data.ts';
import { DiagramControls } from '../diagram/controls.ts';
import { element, onClick } from '../dom.ts';
import { Filters, UNFILTERED, type Filtered } from '../filters.ts';
import { listenToKeys, listenToPointer, stepFrom } from '../input.ts';
import { periodAround } from '../marked.ts';
import { Overview } from '../overview.ts';
import { byCompletion, type Completed } from '../stats.ts';
import { createRedrawScheduler, showTip } from '../surface.ts';
import { goTo } from '../tabs.ts';
import { Timeline } from '../timeline.ts';
import { TimeView } from '../view.ts';
import { Audit } from './audit.ts';
import { tipWords } from './details.ts';
import { MomentPanel } from './moment.ts';
import { callSelection, faultSelection, momentSelection, type Selection } from './selection.ts';
import { SelectionNames } from './selection-names.ts';
import { StepList } from './step-list.ts';

/** The elements to which ../../viewer/links.ts has given something to select. */
const LINKS = '[data-operation], [data-fault], [data-from]';
const PROBLEM_LINKS = '[data-operations]';
/** The link to the problem that has failed the run. */
const FAILURE_ID = 'show-failure';
/** A period without operations is shown with this share of the run around it, at least. */
const CONTEXT_SHARE = 0.05;

/** The problem that the reader looks at. Its calls stand out, whatever is selected. */
interface MarkedProblem {
  readonly link: HTMLElement;
  readonly calls: readonly PlacedCall[];
  /** What is drawn red: the problem's impossible operations, or its period if it has no operations. */
  readonly culprits: readonly Selection[];
}

export class Viewer {
  readonly view: TimeView;
  readonly #address: Address;
  readonly #names: SelectionNames;
  readonly #calls: CallTable;
  readonly #faults: readonly FaultRecord[];
  readonly #timeline: Timeline;
  readonly #overview: Overview;
  readonly #filters: Filters;
  readonly #steps: StepList;
  readonly #moment: MomentPanel;
  readonly #diagram: DiagramControls | undefined;
  readonly #audit: Audit | undefined;
  readonly #scheduleDraw: () => void;
  readonly #problemLinks = [...document.querySelectorAll<HTMLElement>(PROBLEM_LINKS)];
  #marked: MarkedProblem | undefined;
  #filtered = UNFILTERED;
  #lanes: readonly Lane[];
  #selection: Selection | undefined;

  constructor(data: PageData, calls: CallTable, address: Address) {
    const { faults, problems } = data;
    const select = (selection: Selection | undefined): void => this.#select(selection);
    const items = data.trace === undefined ? [] : unpackTrace(data.trace.items);
    this.#address = address;
    this.#calls = calls;
    this.#faults = faults;
    this.#lanes = toLanes(calls);
    const ends = [...faults.map(({ start, end }) => end ?? start), ...problems.map(({ to }) => to)];
    // One nanosecond more, so that the view includes the last event.
    this.view = new TimeView(ends.reduce((latest, end) => Math.max(latest, end), calls.last) + 1);
    this.#audit = data.audit && new Audit(data.audit, calls);
    const content = {
      faults,
      problems,
      marked: [],
      lanes: this.#lanes,
      isShown: UNFILTERED.isShown,
      bands: this.#audit?.listBands(UNFILTERED) ?? [],
      isCulprit: (selection: Selection) => this.#isCulprit(selection),
    };
    this.#timeline = new Timeline(element('timeline-canvas', HTMLCanvasElement), this.view, content);
    this.#overview = new Overview(element('overview-canvas', HTMLCanvasElement), this.view, data);
    this.#diagram = data.trace && new DiagramControls(data, data.trace, items, select);
    this.#moment = new MomentPanel(data, items, address, select);
    const steps = [...this.#moment.listSteps(), ...(this.#audit?.listSteps() ?? [])];
    this.#names = new SelectionNames({ calls, faults, items, steps, logs: this.#moment.logs });
    this.#steps = new StepList(calls, [...faults.map(faultSelection), ...steps], {
      choose: select,
      findStyle: (step) => ({
        isMarked: this.#marked?.calls.some(({ row }) => row === step.call?.row) ?? false,
        isCulprit: this.#isCulprit(step),
        hasCode: step.fault === undefined && this.#moment.findCode(step).length > 0,
      }),
    });
    this.#scheduleDraw = createRedrawScheduler(this.#timeline.surface.canvas, () => this.#drawTimeline());
    this.#filters = new Filters(calls, data);
  }

  /** Opens at what the address names. `onFiltered` gets the calls that pass the filters, now and at each change. */
  start(onFiltered: (completed: Completed) => void): void {
    const updateCompleted = (isShown?: RowFilter): void => {
      const completed = byCompletion(this.#calls, isShown);
      this.#overview.setCalls(completed);
      onFiltered(completed);
    };
    updateCompleted();
    this.#diagram?.start(this.view, this.#address, () => this.#writeAddress());
    this.#filters.start(this.#address, (change) => {
      updateCompleted(change.isShown);
      this.#applyFilters(change);
    });
    this.view.onChange(this.#scheduleDraw);
    for (const view of [this.view, this.#diagram?.view]) view?.onChange(() => this.#writeAddress());
    this.#listenToTimeline();
    this.#listenToPage();
    this.#address.follow(() => this.#readAddress());
    this.draw();
    // The lists can scroll to the selection only when they have their size: now, and whenever their tab opens.
    this.#showSelection();
    createRedrawScheduler(element('viewer', HTMLElement), () => this.#showSelection());
  }

  draw(): void {
    this.#drawTimeline();
    this.#diagram?.draw();
  }

  #drawTimeline(): void {
    this.#timeline.draw();
    this.#overview.draw();
  }

  #applyFilters(filtered: Filtered): void {
    const { isShown, node } = filtered;
    this.#filtered = filtered;
    this.#lanes = toLanes(this.#calls, isShown);
    this.#timeline.set({ lanes: this.#lanes, bands: this.#audit?.listBands(filtered) ?? [] });
    this.#steps.filter(filtered);
    this.#moment.logs.followNode(node);
    this.#diagram?.followNode(node);
    this.#showSelection();
    // The period of the messages around a selection depends on their filters.
    if (this.#diagram !== undefined) this.#writeAddress();
  }

  /** Also writes the periods in view, because they depend on how the reader reached the selection. */
  #writeAddress(): void {
    const link = this.#marked?.link;
    const isDefault = link === undefined || link.id === FAILURE_ID;
    this.#address.set({
      marked: isDefault ? undefined : String(this.#problemLinks.indexOf(link)),
      select: this.#names.name(this.#selection),
      zoom: this.view.field,
      'messages-zoom': this.#diagram?.view.field,
    });
  }

  /** If the address lacks a field or has a wrong one, the page shows its default: the failure, if there is one. */
  #readAddress(): void {
    const address = this.#address;
    const named = this.#problemLinks.find((_, index) => String(index) === address.get('marked'));
    const problem = named ?? this.#problemLinks.find(({ id }) => id === FAILURE_ID);
    this.view.reset();
    this.#diagram?.showStart();
    this.#mark(undefined);
    // Showing a problem selects its culprit, which stays selected unless the address names something else.
    if (problem !== undefined) this.#showProblem(problem);
    const culprit = problem && this.#selection;
    const selection = this.#names.find(address.get('select'), culprit);
    const isSelectedAlready = culprit !== undefined && selection === culprit;
    if (!isSelectedAlready) this.#select(selection);
    this.view.showField(address.get('zoom'));
    this.#diagram?.view.showField(address.get('messages-zoom'));
  }

  #mark(problem: MarkedProblem | undefined): void {
    this.#marked = problem;
    this.#steps.mark(problem?.calls.map(({ row }) => row) ?? []);
  }

  #isCulprit({ call, title, at, to, isOutage }: Selection): boolean {
    if (this.#marked === undefined) return false;
    const { link, culprits } = this.#marked;
    // One problem reports all outages of the audit. It lasts until the audit ends, and so does each of them.
    if (isOutage === true) return Number(link.dataset.until) === to;
    if (call !== undefined) return culprits.some((culprit) => culprit.call?.row === call.row);
    return culprits.some((culprit) => culprit.title === title && culprit.at === at);
  }

  #select(selection: Selection | undefined): void {
    const { view } = this;
    this.#selection = selection;
    view.anchor = selection?.at;
    if (selection !== undefined && (selection.to < view.from || selection.from > view.to))
      view.show(selection.at - view.span / 2, selection.at + view.span / 2);
    this.#diagram?.select(selection);
    this.#showSelection();
    this.#writeAddress();
  }

  #showSelection(): void {
    const selection = this.#selection;
    const { call, fault, repeat } = selection ?? {};
    const { isShown, isRepeatShown } = this.#filtered;
    const marked = this.#marked?.calls.filter(({ row }) => isShown(row)) ?? [];
    this.#timeline.set({ selection, isShown, marked });
    this.#moment.show(selection, {
      isCulprit: selection !== undefined && this.#isCulprit(selection),
      isHidden: call === undefined ? repeat !== undefined && !isRepeatShown(repeat) : !isShown(call.row),
    });
    this.#steps.show(selection);
    for (const link of document.querySelectorAll<HTMLElement>('[data-operation], [data-fault]')) {
      const { operation, fault: place } = link.dataset;
      const isSelected =
        operation === undefined
          ? this.#faults[Number(place)] === fault
          : Number(operation) === call?.invoke.index;
      link.classList.toggle('selected', isSelected);
    }
    this.#scheduleDraw();
  }

  /** `indices` is an attribute with history indices, such as `3,17`. */
  #findCalls(indices = ''): PlacedCall[] {
    return indices === '' ? [] : this.#calls.named(new Set(indices.split(',').map(Number)));
  }

  /** Marks the link's problem, fits the timeline to it, and selects its last culprit. Returns the problem's calls. */
  #showProblem(link: HTMLElement): PlacedCall[] {
    const { operations, culprits = '', until } = link.dataset;
    const period = this.#names.readLink(link);
    const calls = this.#findCalls(operations);
    const blamed = calls.filter(({ invoke }) => culprits.split(',').includes(String(invoke.index)));
    const call = blamed.at(-1) ?? calls.at(-1);
    this.#mark({ link, calls, culprits: call === undefined ? [period] : blamed.map(callSelection) });
    // A problem with `until` is a state, such as an outage, which lasts longer than its calls.
    if (call === undefined || until !== undefined) this.#showPeriod(period);
    else this.view.show(...periodAround(calls));
    this.#select(call === undefined ? period : callSelection(call));
    return calls;
  }

  /** Selects the link's operation, fault or period, and brings it into view. Returns the call that it names, if any. */
  #showItem(link: HTMLElement): PlacedCall[] {
    const { operation, fault, until } = link.dataset;
    const calls = this.#findCalls(operation);
    let selection = calls.length === 0 ? this.#names.readLink(link) : callSelection(calls[0]);
    if (fault !== undefined) selection = faultSelection(this.#faults[Number(fault)]);
    const period = until === undefined ? selection : this.#names.readLink(link);
    if (period.from < this.view.from || period.to > this.view.to) this.#showPeriod(period);
    this.#select(selection);
    return calls;
  }

  #showPeriod({ from, to }: Selection): void {
    const end = Math.min(to, this.view.max);
    const margin = Math.max((end - from) / 5, this.view.max * CONTEXT_SHARE);
    this.view.show(from - margin, end + margin);
  }

  /** Returns the calls that the reader must now be able to see. */
  #followLink(link: HTMLElement): PlacedCall[] {
    if (link.matches(PROBLEM_LINKS)) return this.#showProblem(link);
    // What is red in a problem's figure or table must also be red in the viewer, so that problem is marked first.
    const section = link.closest('.problem, .first-screen');
    const problem = section?.querySelector<HTMLElement>(`.actions ${PROBLEM_LINKS}`);
    const problemCalls = problem ? this.#showProblem(problem) : [];
    return [...problemCalls, ...this.#showItem(link)];
  }

  #listenToPage(): void {
    onClick('zoom-in', () => this.view.zoom(0.5));
    onClick('zoom-out', () => this.view.zoom(2));
    onClick('zoom-all', () => this.view.reset());
    document.addEventListener('click', ({ target }) => {
      const link = target instanceof Element ? target.closest<HTMLElement>(LINKS) : null;
      // A reader who has highlighted text in a row wants to copy it.
      if (link === null || (link.tagName !== 'BUTTON' && getSelection()?.type === 'Range')) return;
      goTo(this.#address, 'viewer', this.#steps.frame);
      element('pictures', HTMLElement).scrollTop = 0;
      const calls = this.#followLink(link);
      if (!calls.every(({ row }) => this.#filtered.isShown(row))) this.#filters.clear();
    });
  }

  #listenToTimeline(): void {
    const { surface } = this.#timeline;
    const tip = element('tip', HTMLElement);
    listenToPointer(surface, {
      hover: (place) => {
        const found = place && this.#timeline.hit(place);
        showTip(tip, surface, place, found && tipWords(found));
      },
      click: (place) => this.#select(this.#timeline.hit(place) ?? momentSelection(surface.timeAt(place.x))),
    });
    listenToKeys(surface.canvas, this.view, {
      step: (direction, where) => {
        const next = stepFrom(this.#lanes, this.#selection?.call, this.view, direction, where);
        if (next !== undefined) this.#select(callSelection(next));
      },
      clear: () => this.#select(undefined),
    });
  }
}
