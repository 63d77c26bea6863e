/**
 * The page's script: reads the payload and fills the linearization, the timeline, the charts, the message diagram and
 * the logs. Verdict, problems and tables are static HTML and readable without it.
 */
import { CallTable, type PlacedCall } from './call-table.ts';
import { toLanes, type Lane, type RowFilter } from './calls.ts';
import { Charts } from './charts.ts';
import { packedEntries, unpackLogs } from './columns.ts';
import { readPayload, type PageData } from './data.ts';
import { showDetails, tipWords } from './details.ts';
import { element, goTo } from './dom.ts';
import { equipFigures } from './figures/tools.ts';
import { Filters } from './filters.ts';
import { listenToKeys, listenToPointer, stepFrom } from './input.ts';
import { LogTable } from './logs.ts';
import { periodAround } from './marked.ts';
import { Overview } from './overview.ts';
import { byCompletion } from './stats.ts';
import { forgetColours, redraws, showTip, type Point } from './surface.ts';
import { watchCopyButtons, watchPrinting, watchTheme } from './buttons.ts';
import { Timeline } from './timeline.ts';
import { DiagramControls } from './diagram/controls.ts';
import { TimeView } from './view.ts';
import { startWalk } from './walk/walk.ts';

class Page {
  readonly #data: PageData;
  readonly #calls: CallTable;
  readonly #view: TimeView;
  readonly #timeline: Timeline;
  readonly #overview: Overview;
  readonly #charts: Charts;
  readonly #filters: Filters;
  /** Undefined if the run was not traced. */
  readonly #trace: DiagramControls | undefined;
  readonly #tip = element('tip', HTMLElement);
  #lanes: readonly Lane[];
  #selected: PlacedCall | undefined;
  readonly #schedule: () => void;

  constructor(data: PageData) {
    this.#data = data;
    this.#calls = new CallTable(packedEntries(data.history), data.concurrency);
    this.#lanes = toLanes(this.#calls);
    const { last } = this.#calls;
    const { faults, problems } = data;
    const end = faults.reduce((latest, fault) => Math.max(latest, fault.end ?? fault.start), last);
    // One nanosecond more, so that the view includes the last event.
    this.#view = new TimeView(end + 1);
    const content = { lanes: this.#lanes, faults, problems, marked: [], selected: undefined };
    this.#timeline = new Timeline(element('timeline-canvas', HTMLCanvasElement), this.#view, content);
    this.#overview = new Overview(element('overview-canvas', HTMLCanvasElement), this.#view, data);
    const completed = byCompletion(this.#calls);
    this.#overview.setCalls(completed);
    this.#charts = new Charts(this.#view, data, completed);
    this.#trace = data.trace && new DiagramControls(data.trace, faults, problems);
    this.#schedule = redraws(this.#timeline.surface, () => this.#draw());
    this.#filters = new Filters(this.#calls, (isShown) => this.#filter(isShown));
  }

  start(): void {
    this.#draw();
    this.#view.onChange(this.#schedule);
    const walk = startWalk(this.#data.walks, this.#calls);
    // Draws synchronously, because the browser prints without waiting for a frame.
    const repaint = (): void => {
      forgetColours();
      this.#draw();
      this.#trace?.draw();
      walk?.centre();
    };
    watchTheme(repaint);
    watchPrinting(repaint);
    this.#listen();
    this.#listenToButtons();
    showDetails(element('details', HTMLElement), undefined, []);
    new LogTable(unpackLogs(this.#data.logs), this.#view);
    this.#trace?.start(this.#view);
  }

  #filter(isShown: RowFilter): void {
    this.#lanes = toLanes(this.#calls, isShown);
    this.#timeline.set({ lanes: this.#lanes });
    const completed = byCompletion(this.#calls, isShown);
    this.#charts.setCalls(completed);
    this.#overview.setCalls(completed);
    this.#schedule();
  }

  #draw(): void {
    this.#timeline.draw();
    this.#overview.draw();
    this.#charts.draw();
  }

  #select(call: PlacedCall | undefined): void {
    this.#selected = call;
    this.#view.anchor = call?.start;
    this.#timeline.set({ selected: call });
    showDetails(element('details', HTMLElement), call, this.#data.faults);
    if (call !== undefined && (call.end < this.#view.from || call.start > this.#view.to)) {
      this.#view.show(call.start - this.#view.span / 2, call.start + this.#view.span / 2);
    }
    this.#schedule();
  }

  /** Clears the selected operation and the marks of a problem. */
  #clear(): void {
    this.#timeline.set({ marked: [] });
    this.#select(undefined);
  }

  #listen(): void {
    const { surface } = this.#timeline;
    listenToPointer(surface, {
      hover: (place) => this.#hover(place),
      click: ({ x, y }) => this.#select(this.#timeline.hit(x, y)),
    });
    listenToKeys(surface.canvas, this.#view, {
      step: (direction, where) => {
        const next = stepFrom(this.#lanes, this.#selected, this.#view, direction, where);
        if (next !== undefined) this.#select(next);
      },
      clear: () => this.#clear(),
    });
  }

  #hover(place: Point | undefined): void {
    const call = place && this.#timeline.hit(place.x, place.y);
    showTip(this.#tip, this.#timeline.surface, place, call && tipWords(call));
  }

  #listenToButtons(): void {
    const zooms: Readonly<Record<string, () => void>> = {
      'zoom-in': () => this.#view.zoom(0.5),
      'zoom-out': () => this.#view.zoom(2),
      'zoom-all': () => {
        this.#view.reset();
        this.#clear();
      },
    };
    for (const [id, zoom] of Object.entries(zooms))
      element(id, HTMLButtonElement).addEventListener('click', zoom);
    for (const button of document.querySelectorAll<HTMLButtonElement>('button[data-from]')) {
      button.addEventListener('click', () => {
        const { from, to, operations = '' } = button.dataset;
        const indices = new Set(operations.split(',').filter(Boolean).map(Number));
        this.#showOnTimeline([Number(from), Number(to)], indices);
      });
    }
  }

  /** Fits the timeline to the calls that have these entries, or to the period if there are none. */
  #showOnTimeline(period: [from: number, to: number], indices: ReadonlySet<number>): void {
    const marked = this.#calls.named(indices);
    this.#filters.reveal(marked);
    this.#timeline.set({ marked });
    this.#select(undefined);
    this.#view.show(...(marked.length === 0 ? period : periodAround(marked)));
    this.#trace?.show(...period);
    // Marks change the height of the canvas, so it is drawn before the page scrolls to it.
    this.#timeline.draw();
    goTo(element('timeline', HTMLElement), this.#timeline.surface.canvas);
  }
}

watchCopyButtons();
equipFigures();
readPayload()
  .then((data) => {
    new Page(data).start();
    document.documentElement.dataset.ready = 'true';
  })
  .catch((error: unknown) => {
    element('script-problem', HTMLElement).hidden = false;
    throw error;
  });
