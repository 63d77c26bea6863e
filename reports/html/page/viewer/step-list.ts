/**
 * The run's steps in order of time: operations, faults, and the events of ../../viewer/events.ts. A run can have a
 * million steps. So the list has elements only for those near the selection and for the problem's operations, and one
 * line stands for each stretch between them.
 */
import { firstIndexWhere } from '../../../../harness/base/searching.ts';
import { formatCount } from '../../../../harness/base/words.ts';
import { nodeOf } from '../../../../harness/history/words.ts';
import type { CallTable } from '../call-table.ts';
import { element, make, scrollWithin } from '../dom.ts';
import { UNFILTERED, type Filtered } from '../filters.ts';
import { onKeys } from '../input.ts';
import { clamp } from '../view.ts';
import { callSelection, type Selection, isSentByAudit } from './selection.ts';

const STEPS_AROUND = 60;
const MARKED_MAX = 50;
const PAGE_STEPS = 10;

export interface StepStyle {
  readonly isMarked: boolean;
  readonly isCulprit: boolean;
  readonly hasCode: boolean;
}

interface StepHandlers {
  choose(step: Selection): void;
  findStyle(step: Selection): StepStyle;
}

/**
 * A step's code is one integer, so that a million steps fit into a typed array. A call's code is its row. The other
 * steps have negative codes. This function converts their position to their code, and back.
 */
const flipOther = (positionOrCode: number): number => -1 - positionOrCode;

export class StepList {
  readonly frame = element('step-list', HTMLElement);
  readonly #calls: CallTable;
  /** The steps that are not operations, in order of time. */
  readonly #others: readonly Selection[];
  readonly #handlers: StepHandlers;
  /** The codes of the steps that pass the filters, in order of time. */
  #order = new Int32Array();
  #markedRows: readonly number[] = [];
  #selection: Selection | undefined;
  /** The position around which the list was drawn. Undefined if the list is out of date. */
  #drawnAround: number | undefined;

  constructor(calls: CallTable, others: readonly Selection[], handlers: StepHandlers) {
    this.#calls = calls;
    this.#others = others.toSorted((a, b) => a.from - b.from);
    this.#handlers = handlers;
    this.filter(UNFILTERED);
    const by = (distance: number) => () => this.#move(distance);
    onKeys(this.frame, {
      ArrowUp: by(-1),
      ArrowDown: by(1),
      PageUp: by(-PAGE_STEPS),
      PageDown: by(PAGE_STEPS),
      Home: by(-Infinity),
      End: by(Infinity),
    });
  }

  filter({ isShown, isRepeatShown }: Filtered): void {
    const { length, starts } = this.#calls;
    const order = new Int32Array(length + this.#others.length);
    let count = 0;
    let other = 0;
    // Merges the calls and the other steps by time. The last round adds the other steps that follow all calls.
    for (let row = 0; row <= length; row++) {
      const time = row < length ? starts[row] : Infinity;
      for (; other < this.#others.length && this.#others[other].from <= time; other++) {
        const { repeat } = this.#others[other];
        if (repeat === undefined || isRepeatShown(repeat)) order[count++] = flipOther(other);
      }
      if (row < length && isShown(row)) order[count++] = row;
    }
    this.#order = order.subarray(0, count);
    this.mark(this.#markedRows);
  }

  /** Keeps these calls in the list, however far they are from the selection. Takes effect at the next `show`. */
  mark(rows: readonly number[]): void {
    this.#markedRows = rows.slice(-MARKED_MAX);
    this.#drawnAround = undefined;
  }

  show(selection: Selection | undefined): void {
    this.#selection = selection;
    const { position, isListed } = this.#locate();
    const isDrawn =
      this.#drawnAround !== undefined && Math.abs(position - this.#drawnAround) <= STEPS_AROUND / 2;
    if (!isDrawn) this.#draw(position);
    const id = `step-${position}`;
    for (const line of this.frame.children) line.ariaSelected = String(isListed && line.id === id);
    if (isListed) this.frame.setAttribute('aria-activedescendant', id);
    else this.frame.removeAttribute('aria-activedescendant');
    const line = document.getElementById(id);
    if (line !== null) scrollWithin(this.frame, line);
  }

  /** The position of the selection. If it is not a step, that of the first step after it. */
  #locate(): { position: number; isListed: boolean } {
    const selection = this.#selection;
    if (selection === undefined) return { position: 0, isListed: false };
    // Links make their own selections, so a step is found by its fields and not by identity.
    const other = this.#others.findIndex(
      ({ fault, repeat, title, at }) =>
        fault === selection.fault &&
        repeat === selection.repeat &&
        title === selection.title &&
        at === selection.at,
    );
    const code = selection.call?.row ?? (other === -1 ? undefined : flipOther(other));
    const position = code === undefined ? -1 : this.#order.indexOf(code);
    if (position !== -1) return { position, isListed: true };
    const isLater = (place: number): boolean => this.#stepAt(place).from > selection.at;
    return { position: firstIndexWhere(0, this.#order.length, isLater), isListed: false };
  }

  #move(distance: number): void {
    if (this.#order.length === 0) return;
    const { position, isListed } = this.#locate();
    // If the selection is between two steps, `position` is already one step forward.
    const isAhead = !isListed && distance >= 0;
    const wanted = position + distance - (isAhead ? 1 : 0);
    this.#handlers.choose(this.#stepAt(clamp(wanted, 0, this.#order.length - 1)));
  }

  #stepAt(position: number): Selection {
    const code = this.#order[position];
    return code < 0 ? this.#others[flipOther(code)] : callSelection(this.#calls.at(code));
  }

  #draw(middle: number): void {
    this.#drawnAround = middle;
    const count = this.#order.length;
    const near = Array.from({ length: 2 * STEPS_AROUND + 1 }, (_, index) => middle - STEPS_AROUND + index);
    const marked = this.#markedRows.map((row) => this.#order.indexOf(row));
    const positions = [...new Set([...near, ...marked])].filter((place) => place >= 0 && place < count);
    const lines: HTMLElement[] = [];
    let next = 0;
    // The last round, at `count`, only adds the gap after the last line.
    for (const position of [...positions.sort((a, b) => a - b), count]) {
      const words = `… ${formatCount(position - next)} more`;
      // A click on a gap selects its step that is nearest to the selection.
      if (position > next) lines.push(this.#option(next > middle ? next : position - 1, 'gap', words));
      if (position < count) lines.push(this.#line(position));
      next = position + 1;
    }
    this.frame.replaceChildren(...lines);
    this.frame.hidden = count === 0;
  }

  #line(position: number): HTMLElement {
    const step = this.#stepAt(position);
    const { call, fault, repeat, title, from } = step;
    const { isMarked, isCulprit, hasCode } = this.#handlers.findStyle(step);
    const kind = call?.outcome ?? repeat?.type ?? (fault === undefined ? 'event' : 'fault');
    const sender = isSentByAudit(step) ? 'audit' : call && `process ${call.invoke.process}`;
    const who = sender && [sender, call ? nodeOf(call) : repeat?.node].filter(Boolean).join(' · ');
    const outcome = kind === 'fail' || kind === 'info' ? `${kind}: ` : '';
    const line = this.#option(
      position,
      `step-${kind}${isMarked ? ' marked' : ''}${isCulprit ? ' culprit' : ''}`,
      make('small', {}, (from / 1e9).toFixed(3)),
      make('span', { title }, `${isCulprit ? '✗ ' : ''}${outcome}${title}`),
      make('small', {}, who ?? (hasCode ? '</>' : '')),
    );
    return Object.assign(line, { id: `step-${position}` });
  }

  #option(position: number, className: string, ...children: readonly (Node | string)[]): HTMLElement {
    const option = Object.assign(make('div', { className }, ...children), { role: 'option' });
    option.addEventListener('click', () => this.#handlers.choose(this.#stepAt(position)));
    return option;
  }
}
