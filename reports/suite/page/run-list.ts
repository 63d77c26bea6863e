/** The rows of the list of runs. A row stays while its run is unchanged, so a selected command stays selected. */
import { element, make } from '../../html/page/dom.ts';
import {
  describeOutcome,
  describeSeed,
  hasPage,
  isExcused,
  isExcusedRun,
  reportLink,
  serverLink,
  startedWords,
  type SuiteRun,
} from '../runs.ts';

export class RunList {
  readonly #served: boolean;
  #rows = new Map<string, HTMLElement[]>();

  constructor(served: boolean) {
    this.#served = served;
  }

  show(runs: readonly SuiteRun[], picked: readonly string[]): void {
    const body = element('run-rows', HTMLElement);
    const keys = runs.map((run) => JSON.stringify(run));
    const rows = runs.map((run, index) => this.#rows.get(keys[index])?.shift() ?? this.#drawRow(run));
    for (const unused of [...this.#rows.values()].flat()) unused.remove();
    this.#rows = Map.groupBy(rows, (_row, index) => keys[index]);
    // Inserts only the rows that are out of place, because moving a row would clear the text selection in it.
    let next = body.firstElementChild;
    for (const row of rows) {
      if (row === next) next = row.nextElementSibling;
      else body.insertBefore(row, next);
    }
    for (const box of body.querySelectorAll('input')) box.checked = picked.includes(box.value);
  }

  #drawRow(run: SuiteRun): HTMLElement {
    const { path, state, seed, failures = [], command } = run;
    const hint = (...parts: (Node | string)[]): Node => make('span', { className: 'hint' }, ...parts);
    const excuse = isExcusedRun(run) ? failures[0].status : undefined;
    const badge = make(
      'span',
      { className: `badge is-${excuse ? 'excused' : state}` },
      (excuse ?? state).toUpperCase(),
    );
    const files =
      this.#served && path !== '' ? [' · ', link('files', { href: serverLink('run', path) })] : [];
    const origin = seed === undefined ? path : `${describeSeed(run)}${path === '' ? ', not stored' : ''}`;
    const cells = [
      this.#served ? [drawCheckbox(run), badge] : [badge],
      [link(run.target, { href: reportLink(run, this.#served) }), hint(origin, ...files)],
      [startedWords(run), hint([run.runtime, run.commit].filter(Boolean).join(' · '))],
      [
        describeOutcome(run),
        ...failures.map((failure) => hint(failure.name, isExcused(failure) ? ` (${failure.status})` : '')),
        ...(command === undefined ? [] : [make('code', {}, command)]),
      ],
    ];
    return make('tr', {}, ...cells.map((parts) => make('td', {}, ...parts)));
  }
}

function drawCheckbox(run: SuiteRun): HTMLElement {
  const { path, runtime } = run;
  return Object.assign(make('input'), {
    type: 'checkbox',
    value: path,
    autocomplete: 'off',
    ariaLabel: `Compare ${path}`,
    // Only a directory with a readable plan names its runtime.
    disabled: runtime === undefined || !hasPage(run),
  });
}

export function link(text: string, attributes: Readonly<Record<string, string>>): HTMLElement {
  const made = make('a', {}, text);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  return made;
}
