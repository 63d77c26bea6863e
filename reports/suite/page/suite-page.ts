/**
 * Applies the filters to failures, table and runs. The query of the address is the only state of the view, so a link,
 * a reload and the back button all show the same. Listeners are on the document, because the server replaces regions.
 */
import { element, make } from '../../html/page/dom.ts';
import {
  FILTERS,
  groupByTarget,
  cellAttributes,
  listFilterValues,
  matches,
  readFilter,
  tallyRuns,
  filterByFamily,
  unpackRuns,
  type Filter,
  type FilterName,
  type PackedRuns,
  type SuiteRun,
} from '../runs.ts';
import { RunList, link } from './run-list.ts';

/** Failures shown at first: few enough to keep the table near the top of the page. */
const FIRST_FAILURES = 5;
const FIRST_RUNS = 50;

export class SuitePage {
  /** Whether `splitbrain serve` has sent the page. Otherwise it was opened as a file. */
  readonly #served: boolean;
  readonly #list: RunList;
  #runs: readonly SuiteRun[] = [];
  /** The field in which the reader is typing. Back undoes all its letters together. */
  #typedField: string | undefined;

  constructor(served: boolean) {
    this.#served = served;
    this.#list = new RunList(served);
    document.addEventListener('input', ({ target }) => {
      if (target instanceof HTMLInputElement || target instanceof HTMLSelectElement) this.#onInput(target);
    });
    document.addEventListener('click', ({ target }) => {
      if (target instanceof HTMLElement) this.#onClick(target.id);
    });
    window.addEventListener('popstate', () => {
      this.#typedField = undefined;
      this.load();
    });
    this.load();
  }

  load(): void {
    this.#runs = unpackRuns(JSON.parse(element('suite-data', HTMLElement).textContent) as PackedRuns);
    for (const control of listControls()) {
      const value = readQuery().get(control.name) ?? '';
      if (control instanceof HTMLSelectElement) this.#offerValues(control, value);
      // Setting the same text again would move the caret.
      if (control.value !== value) control.value = value;
    }
    this.#show();
  }

  /** The paths of the runs to compare. They stay while the filters change. */
  get #picked(): string[] {
    const paths = [...new Set(readQuery().getAll('run'))];
    return paths.filter((path) => this.#runs.some((run) => run.path === path));
  }

  /** Only adds options, so that an open list stays as it is. The address may name a value that no run has. */
  #offerValues(select: HTMLSelectElement, chosen: string): void {
    const name = select.name as Exclude<FilterName, 'text'>;
    const values = new Set([chosen, ...this.#runs.flatMap((run) => listFilterValues(run, name))]);
    const offered = new Set([...select.options].map((option) => option.value));
    for (const value of values.difference(offered)) {
      const successor = [...select.options].find((option) => option.value > value);
      select.add(new Option(value, value), successor);
    }
  }

  #onClick(id: string): void {
    if (id === 'more-failures') this.#setQuery('failures', ['all']);
    if (id === 'more-runs') this.#setQuery('rows', [String(4 * readRowsMax())]);
    if (id === 'compare')
      location.assign(`/compare?${new URLSearchParams(this.#picked.map((path) => ['run', path]))}`);
  }

  #onInput(control: HTMLInputElement | HTMLSelectElement): void {
    const { name, value, type } = control;
    if (control instanceof HTMLInputElement && type === 'checkbox') {
      const others = this.#picked.filter((path) => path !== value);
      this.#setQuery('run', control.checked ? [...others, value] : others);
    } else this.#setQuery(name, value === '' ? [] : [value], { isTyped: type === 'search' });
  }

  #setQuery(field: string, values: readonly string[], { isTyped = false } = {}): void {
    const url = new URL(location.href);
    url.searchParams.delete(field);
    for (const value of values) url.searchParams.append(field, value);
    history[isTyped && field === this.#typedField ? 'replaceState' : 'pushState'](null, '', url);
    this.#typedField = isTyped ? field : undefined;
    this.#show();
  }

  #show(): void {
    const filter = readFilter(readQuery());
    const runs = this.#runs.filter((run) => matches(run, filter));
    const active = Object.entries(filter).map(([name, value]) => `${FILTERS[name as FilterName]}: ${value}`);
    for (const { name, parentElement } of listControls())
      parentElement?.classList.toggle('is-active', name in filter);
    const clear = element('clear', HTMLAnchorElement);
    clear.hidden = active.length === 0;
    const kept = [...readQuery()].filter(([name]) => !Object.hasOwn(FILTERS, name));
    clear.href = `?${new URLSearchParams(kept).toString()}`;
    showFailures(runs, filter);
    this.#showMatrix(groupByTarget(runs), filter);
    const shown = runs.slice(0, readRowsMax());
    this.#list.show(shown, this.#picked);
    showCount('run', shown.length, runs.length, this.#runs.length);
    if (active.length > 0)
      element('runs-shown', HTMLElement).append(' ', make('strong', {}, active.join('; ')));
    if (this.#served) element('compare', HTMLButtonElement).disabled = this.#picked.length !== 2;
  }

  /**
   * Updates the table. Only the filters for commit, runtime and suite change its counts. If the verdict filter did too,
   * a cell that passed would read "not tested".
   */
  #showMatrix(
    shownTargets: ReadonlyMap<string, unknown>,
    { commit, runtime, suite, ...others }: Filter,
  ): void {
    const scope = { commit, runtime, suite };
    const counted = groupByTarget(this.#runs.filter((run) => matches(run, scope)));
    const [head, ...rows] = document.querySelectorAll<HTMLTableRowElement>('#matrix tr');
    for (const row of rows) {
      const [{ textContent: target }, ...cells] = row.cells;
      row.hidden = !shownTargets.has(target);
      if (row.hidden) continue;
      for (const cell of cells) {
        const { family } = head.cells[cell.cellIndex].dataset;
        const runs = filterByFamily(family, counted.get(target) ?? []);
        cell.replaceChildren(link(tallyRuns(runs).signs, cellAttributes(runs, family, scope, this.#served)));
      }
    }
    const isPartlyFiltered = Object.keys(others).some((name) => name !== 'target');
    const remark = isPartlyFiltered ? 'The counts obey only the filters for runtime, commit and suite.' : '';
    element('matrix-shown', HTMLElement).textContent =
      rows.length > 0 && shownTargets.size === 0 ? 'No target matches the filters.' : remark;
  }
}

/** Shows the failures that have one of these runs. The limit does not apply to folded failures, which take no room. */
function showFailures(runs: readonly SuiteRun[], { failure, status }: Filter): void {
  const items = [...document.querySelectorAll<HTMLElement>('#failures .failure')];
  if (items.length === 0) return;
  const matching = items.filter(({ dataset }) => {
    // Each failure has the link to its runs, which is a filter. The page's filter must not contradict it.
    const itemFilter = readFilter(new URL(dataset.runs ?? '', location.href).searchParams);
    const isWanted =
      (failure ?? itemFilter.failure) === itemFilter.failure &&
      (status ?? itemFilter.status) === itemFilter.status;
    return isWanted && runs.some((run) => matches(run, itemFilter));
  });
  const unfolded = matching.filter((item) => item.closest('details') === null);
  const beyondLimit = readQuery().has('failures') ? [] : unfolded.slice(FIRST_FAILURES);
  for (const item of items) item.hidden = !matching.includes(item) || beyondLimit.includes(item);
  showCount('failure', matching.length - beyondLimit.length, matching.length, items.length);
  element('failures-shown', HTMLElement).hidden = items.every(({ hidden }) => !hidden);
}

function showCount(noun: 'run' | 'failure', shown: number, matching: number, total: number): void {
  const counted = `${matching} ${noun}${matching === 1 ? '' : 's'}`;
  const hidden = matching === total ? '' : ` The filters hide ${total - matching} more.`;
  const nothing = total === 0 ? `No ${noun}s to show.` : `No ${noun} matches the filters.`;
  element(`${noun}s-shown`, HTMLElement).textContent =
    matching === 0 ? nothing : `Showing ${shown} of ${counted}.${hidden}`;
  element(`more-${noun}s`, HTMLElement).hidden = shown === matching;
}

function readQuery(): URLSearchParams {
  return new URLSearchParams(location.search);
}

function readRowsMax(): number {
  return Math.max(FIRST_RUNS, Number(readQuery().get('rows')) || 0);
}

function listControls(): (HTMLInputElement | HTMLSelectElement)[] {
  return [...document.querySelectorAll<HTMLInputElement | HTMLSelectElement>('#filters [name]')];
}
