/**
 * Applies the filters to failures, table and runs. The address is the only state of the filters, so a link, a reload
 * and the back button all show the same. Listeners are on the document, because the server replaces regions.
 */
import { element, make } from '../../html/page/dom.ts';
import {
  byTarget,
  cellAttributes,
  describeSeed,
  matches,
  reportLink,
  serverLink,
  startedWords,
  tallyOf,
  under,
  type SuiteRun,
} from '../runs.ts';

/** Failures shown at first: few enough to keep the table near the top of the page. */
const FIRST_FAILURES = 5;
const FIRST_RUNS = 50;

export class SuitePage {
  readonly #served: boolean;
  /** The paths of the runs to compare. They stay while the filters change. */
  readonly #ticked = new Set<string>();
  #runs: readonly SuiteRun[] = [];
  #failuresMax = FIRST_FAILURES;
  #runsMax = FIRST_RUNS;

  constructor(served: boolean) {
    this.#served = served;
    element('region-filters', HTMLElement).addEventListener('input', () => this.#filter());
    document.addEventListener('click', ({ target }) => {
      if (target instanceof HTMLButtonElement) this.#press(target.id);
    });
    this.load();
  }

  /** Reads the runs from the page, and the filters from the address. */
  load(): void {
    this.#runs = JSON.parse(element('suite-data', HTMLElement).textContent) as SuiteRun[];
    for (const path of this.#ticked)
      if (!this.#runs.some((run) => run.path === path)) this.#ticked.delete(path);
    for (const control of controls()) {
      const value = new URLSearchParams(location.search).get(control.name) ?? '';
      control.value = value;
      // The address may name a value that no run has.
      if (control.value !== value) control.append(new Option(value, value, false, true));
    }
    this.#show();
  }

  #filter(): void {
    const chosen = controls().flatMap(({ name, value }) => (value === '' ? [] : [[name, value]]));
    history.replaceState(null, '', `?${new URLSearchParams(chosen).toString()}`);
    this.#show();
  }

  #press(button: string): void {
    if (button === 'compare') {
      location.assign(
        `/compare?${new URLSearchParams([...this.#ticked].map((path) => ['run', path])).toString()}`,
      );
    }
    if (button === 'more-failures') this.#failuresMax = Infinity;
    if (button === 'more-runs') this.#runsMax *= 4;
    this.#show();
  }

  #show(): void {
    const filter = new URLSearchParams(location.search);
    const runs = this.#runs.filter((run) => matches(run, filter));
    element('clear', HTMLElement).hidden = filter.size === 0;
    this.#showFailures(byTarget(runs));
    this.#showMatrix(byTarget(runs), filter);
    const rows = runs.slice(0, this.#runsMax).map((run) => this.#row(run));
    element('run-rows', HTMLElement).replaceChildren(...rows);
    showCount('runs', rows.length, runs.length);
    this.#offerComparison();
  }

  #showFailures(targets: ReadonlyMap<string, readonly SuiteRun[]>): void {
    const items = [...document.querySelectorAll<HTMLElement>('#failures .failure')];
    if (items.length === 0) return;
    const matching = items.filter(({ dataset }) =>
      targets.get(dataset.target ?? '')?.some(({ failure }) => failure === dataset.failure),
    );
    const shown = new Set(matching.slice(0, this.#failuresMax));
    for (const item of items) item.hidden = !shown.has(item);
    showCount('failures', shown.size, matching.length);
    element('failures-shown', HTMLElement).hidden = shown.size === items.length;
  }

  /**
   * Updates the table. Only the filters for commit and runtime change its counts. If the verdict filter did too, a cell
   * that passed would read "not tested".
   */
  #showMatrix(targets: ReadonlyMap<string, unknown>, filter: URLSearchParams): void {
    const scope = new URLSearchParams(
      [...filter].filter(([name]) => name === 'commit' || name === 'runtime'),
    );
    const counted = byTarget(this.#runs.filter((run) => matches(run, scope)));
    const [head, ...rows] = document.querySelectorAll<HTMLTableRowElement>('#matrix tr');
    for (const row of rows) {
      const [{ textContent: target }, ...cells] = row.cells;
      row.hidden = !targets.has(target);
      for (const cell of row.hidden ? [] : cells) {
        const { family } = head.cells[cell.cellIndex].dataset;
        const runs = under(family, counted.get(target) ?? []);
        cell.replaceChildren(link(tallyOf(runs).signs, cellAttributes(runs, family, scope, this.#served)));
      }
    }
  }

  #row(run: SuiteRun): HTMLElement {
    const hint = (...parts: (Node | string)[]): Node => make('span', { className: 'hint' }, ...parts);
    const badge = make('span', { className: `badge is-${run.state}` }, run.state.toUpperCase());
    const files =
      this.#served && run.path !== '' ? [' · ', link('files', { href: serverLink('run', run.path) })] : [];
    const cells = [
      this.#served ? [this.#checkbox(run), badge] : [badge],
      [link(run.target, { href: reportLink(run, this.#served) }), hint(seedWords(run), ...files)],
      [startedWords(run), hint([run.runtime, run.commit].filter(Boolean).join(' · '))],
      [run.sentence],
    ];
    return make('tr', {}, ...cells.map((parts) => make('td', {}, ...parts)));
  }

  #checkbox({ path, runtime }: SuiteRun): HTMLElement {
    const box = Object.assign(make('input'), {
      type: 'checkbox',
      ariaLabel: `Compare ${path}`,
      checked: this.#ticked.has(path),
      // Only a directory with a readable plan names its runtime.
      disabled: runtime === undefined || path === '',
    });
    box.addEventListener('change', () => {
      if (!this.#ticked.delete(path)) this.#ticked.add(path);
      this.#offerComparison();
    });
    return box;
  }

  #offerComparison(): void {
    if (this.#served) element('compare', HTMLButtonElement).disabled = this.#ticked.size !== 2;
  }
}

function seedWords(run: SuiteRun): string {
  const { path, seed, count } = run;
  if (seed === undefined) return path;
  if (count === undefined) return describeSeed(run);
  return `seed ${seed}${count === 1 ? '' : ` and ${count - 1} more`}, not stored`;
}

function controls(): (HTMLInputElement | HTMLSelectElement)[] {
  return [...document.querySelectorAll<HTMLInputElement | HTMLSelectElement>('#filters [name]')];
}

function showCount(list: 'runs' | 'failures', shown: number, all: number): void {
  element(`${list}-shown`, HTMLElement).textContent =
    all === 0 ? 'No runs to show.' : `Showing ${shown} of ${all}.`;
  element(`more-${list}`, HTMLElement).hidden = shown === all;
}

function link(text: string, attributes: Readonly<Record<string, string>>): HTMLElement {
  const made = make('a', {}, text);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  return made;
}
