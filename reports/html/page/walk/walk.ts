/**
 * Walks through a linearization by keys, buttons and clicks. The walk begins at the impossible step. Only the steps
 * around the current one are drawn, so the picture has the same size for an order of any length.
 */
import { formatCount } from '../../../../harness/base/words.ts';
import { callWords, nodeOf, showKey } from '../../../../harness/history/words.ts';
import type { Address } from '../address.ts';
import type { CallTable } from '../call-table.ts';
import type { WalkData } from '../data.ts';
import { element, facts, make, onClick } from '../dom.ts';
import { isTransaction } from '../keys.ts';
import { goTo } from '../tabs.ts';
import { formatSeconds, clamp } from '../view.ts';
import { onKeys } from '../input.ts';
import { walkPicture } from './picture.ts';
import { Steps, type Step } from './steps.ts';

const STEPS_AROUND = 24;

/** Shows the first linearization, if there is one. Each `button[data-walk]` opens the one of its problem group. */
export function startWalk(walks: readonly WalkData[], calls: CallTable, address: Address): Walk | undefined {
  const view = walks.length === 0 ? undefined : new Walk(walks, calls, address);
  for (const button of document.querySelectorAll<HTMLButtonElement>('button[data-walk]')) {
    const walk = walks.find(({ number }) => number === Number(button.dataset.walk));
    if (walk === undefined) button.hidden = true;
    else button.addEventListener('click', () => view?.visit(walk));
  }
  return view;
}

class Walk {
  readonly #picture = element('walk-picture', HTMLElement);
  readonly #number = element('walk-number', HTMLInputElement);
  readonly #calls: CallTable;
  readonly #address: Address;
  #walk: WalkData;
  /** The possible steps come first, so their count, `possible`, is the position of the first impossible one. */
  #steps: Steps;
  #current = 0;
  /** The step around which the picture was drawn. Undefined if the picture is out of date. */
  #drawnAround: number | undefined;

  constructor(walks: readonly WalkData[], calls: CallTable, address: Address) {
    const findNamed = (): WalkData =>
      walks.find(({ number }) => String(number) === address.get('walk')) ?? walks[0];
    this.#calls = calls;
    this.#address = address;
    this.#walk = findNamed();
    this.#steps = new Steps(this.#walk, calls);
    this.#showSubject();
    address.follow(() => {
      if (findNamed() !== this.#walk) this.#open(findNamed());
      const step = Number.parseInt(address.get('walk-step') ?? '');
      this.#moveTo(Number.isNaN(step) ? this.#steps.possible : step - 1);
    });
    this.#listen();
  }

  /** Takes the reader to the impossible step of this walk. */
  visit(walk: WalkData): void {
    goTo(this.#address, 'walk', this.#picture);
    this.#open(walk);
    this.#moveTo(this.#steps.possible);
  }

  /** Scrolls the picture, and not the page, until the current step's point is in the middle. */
  centre(): void {
    const picture = this.#picture;
    const point = picture.querySelector<HTMLElement>('.walk-point.walk-current');
    const names = picture.querySelector('.walk-names');
    if (point === null || names === null) return;
    const width = picture.clientWidth - names.clientWidth;
    picture.scrollTo(point.offsetLeft - width / 2, point.offsetTop - picture.clientHeight / 2);
  }

  #open(walk: WalkData): void {
    this.#walk = walk;
    this.#steps = new Steps(walk, this.#calls);
    this.#drawnAround = undefined;
    this.#showSubject();
  }

  #showSubject(): void {
    const { f, key, value } = this.#steps.at(this.#steps.count - 1).call.invoke;
    const subject = isTransaction(f, value) ? 'group of keys' : 'key';
    element('walk-subject', HTMLElement).textContent =
      `: problem ${this.#walk.number}${key === undefined ? '' : `, ${subject} ${showKey(key)}`}`;
    this.#number.max = String(this.#steps.count);
  }

  #moveTo(wanted: number): void {
    const steps = this.#steps;
    const current = clamp(wanted, 0, steps.count - 1);
    this.#current = current;
    if (this.#drawnAround === undefined || Math.abs(current - this.#drawnAround) > STEPS_AROUND / 2) {
      this.#drawnAround = current;
      const from = Math.max(0, current - STEPS_AROUND);
      const to = Math.min(steps.count, current + STEPS_AROUND + 1);
      const near = Array.from({ length: to - from }, (_, index) => steps.at(from + index));
      this.#picture.replaceChildren(walkPicture(near, steps.othersDuring(near)));
    }
    for (const part of this.#picture.querySelectorAll<HTMLElement>('[data-step]'))
      part.classList.toggle('walk-current', Number(part.dataset.step) === current);
    this.#number.value = String(current + 1);
    this.#address.set({ walk: String(this.#walk.number), 'walk-step': this.#number.value });
    element('walk-step', HTMLElement).replaceChildren(...describe(steps.at(current), steps));
    this.centre();
  }

  #listen(): void {
    const by = (distance: number) => () => this.#moveTo(this.#current + distance);
    const first = (): void => this.#moveTo(0);
    const last = (): void => this.#moveTo(this.#steps.possible);
    const back = by(-1);
    const next = by(1);
    for (const [name, move] of Object.entries({ first, back, next, last })) onClick(`walk-${name}`, move);
    onKeys(this.#picture, {
      Home: first,
      ArrowLeft: back,
      p: back,
      ArrowRight: next,
      n: next,
      End: last,
      PageUp: by(-10),
      PageDown: by(10),
    });
    this.#number.addEventListener('change', () => this.#moveTo(Math.round(Number(this.#number.value)) - 1));
    this.#picture.addEventListener('click', ({ target }) => {
      const part = target instanceof Element ? target.closest<HTMLElement>('[data-step]') : null;
      if (part !== null) this.#moveTo(Number(part.dataset.step));
    });
    new ResizeObserver(() => this.centre()).observe(this.#picture);
  }
}

/** The impossible steps are alternatives, so they all have the number after the last possible step. */
function describe({ number, call, possible, before, after }: Step, steps: Steps): HTMLElement[] {
  const candidates = steps.count - steps.possible;
  const last = formatCount(steps.possible + Math.min(1, candidates));
  const choice = candidates > 1 ? ` (candidate ${number - steps.possible + 1} of ${candidates})` : '';
  const title = possible
    ? `Step ${formatCount(number + 1)} of ${last}`
    : `Step ${last} is impossible${choice}`;
  const node = nodeOf(call);
  const caller = `process ${call.invoke.process}${node === undefined ? '' : ` on ${node}`}`;
  return [
    make('strong', { className: possible ? '' : 'walk-stuck' }, `${title}: ${callWords(call)}`),
    facts([
      ['State before', before],
      [possible ? 'State after' : 'Why it is impossible', after],
      ['Called', `by ${caller} at ${formatSeconds(call.invoke.time)}`],
    ]),
  ];
}
