/**
 * The notes that say which filters are on, since their controls may be folded or in another tab. A tab that obeys the
 * filters has a note from `filterNote` (../viewer/viewer.ts). Every other tab gets one which says that it does not.
 */
import { formatCount, plural } from '../../../harness/base/words.ts';
import { shortened } from './calls.ts';
import { make } from './dom.ts';

const VALUE_LENGTH_MAX = 60;

/** `node n2, key 1, without ok`. Empty if no filter is on. */
export function nameFilters(
  values: Readonly<Record<string, string | undefined>>,
  hidden: readonly string[],
): string {
  const chosen = Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : `${name} ${shortened(value, VALUE_LENGTH_MAX)}`,
  );
  return [...chosen, ...hidden.map((name) => `without ${name}`)].join(', ');
}

export function countMatches(count: number, total: number, noun: string): string {
  if (count === 0) return `No ${noun} matches.`;
  return `${formatCount(count)} of ${plural(total, noun)} ${count === 1 ? 'matches' : 'match'}.`;
}

/** Empty if `active`, which is from `nameFilters`, is empty. */
export function drawNote(active: string, ...rest: readonly (Node | string)[]): (Node | string)[] {
  return active === '' ? [] : [make('strong', {}, `Filters: ${active}.`), ' ', ...rest];
}

/** Shows the notes of all tabs, or removes them if `active` is empty. */
export function showTabNotes(active: string, matches: string, clear: () => void): void {
  for (const tab of document.querySelectorAll<HTMLElement>('.tab')) {
    const existing = tab.querySelector<HTMLElement>('.filter-note[data-reach], :scope > .filter-note');
    const note = existing ?? make('div', { className: 'filter-note' });
    if (existing === null) tab.prepend(note);
    const { reach } = note.dataset;
    const button = Object.assign(make('button', {}, 'Clear filters'), { type: 'button' });
    button.addEventListener('click', () => {
      // The button is about to disappear.
      tab.focus({ preventScroll: true });
      clear();
    });
    const words = reach === undefined ? 'They do not apply to this tab.' : `${matches} ${reach}`;
    note.replaceChildren(...drawNote(active, words, ' ', button));
  }
}
