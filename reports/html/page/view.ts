/** The period that a picture shows, and the labels of time axes. Times are in nanoseconds since the test began. */

const SPAN_MIN_NS = 1000;

export class TimeView {
  readonly min: number;
  readonly max: number;
  #from: number;
  #to: number;
  /** Zooming keeps this time in place if it is visible. Otherwise it keeps the middle. */
  anchor: number | undefined;
  readonly #listeners: (() => void)[] = [];

  constructor(max: number, min = 0) {
    this.min = min;
    this.max = Math.max(min + SPAN_MIN_NS, max);
    this.#from = min;
    this.#to = this.max;
  }

  get from(): number {
    return this.#from;
  }

  get to(): number {
    return this.#to;
  }

  get span(): number {
    return this.#to - this.#from;
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Shows this period, moved into the bounds and made long enough to see. */
  show(from: number, to: number): void {
    const span = this.#bounded(to - from);
    const centre = (from + to) / 2;
    const start = clamp(centre - span / 2, this.min, this.max - span);
    if (start === this.#from && start + span === this.#to) return;
    this.#from = start;
    this.#to = start + span;
    for (const listener of this.#listeners) listener();
  }

  reset(): void {
    this.show(this.min, this.max);
  }

  /** Multiplies the length by `factor` (below 1 zooms in) and keeps the time `around` in place on the screen. */
  zoom(factor: number, around: number = this.#centre): void {
    const span = this.#bounded(this.span * factor);
    const share = (around - this.#from) / this.span;
    const from = around - share * span;
    this.show(from, from + span);
  }

  /** Moves by a share of the length: 0.5 is half a screen later. */
  pan(share: number): void {
    const from = clamp(this.#from + this.span * share, this.min, this.max - this.span);
    this.show(from, from + this.span);
  }

  /** The period in seconds, as an address has it: `1.5..2.25`. */
  get field(): string {
    return [this.#from, this.#to].map(toSecondsField).join('..');
  }

  /** Ignores a text that is not such a period. */
  showField(field = ''): void {
    const [from = NaN, to = NaN] = field.split('..').map(fromSecondsField);
    const start = Math.max(this.min, from);
    const end = Math.min(this.max, to);
    if (start < end) this.show(start, end);
  }

  get #centre(): number {
    const { anchor } = this;
    const shown = anchor !== undefined && anchor >= this.#from && anchor <= this.#to;
    return shown ? anchor : (this.#from + this.#to) / 2;
  }

  #bounded(span: number): number {
    return clamp(span, SPAN_MIN_NS, this.max - this.min);
  }
}

/** If the bounds cross, `max` wins. */
export function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(min, value), max);
}

export function toSecondsField(time: number): string {
  return String(Math.round(time) / 1e9);
}

/** NaN unless the text is a number that can be a time. */
export function fromSecondsField(field: string): number {
  const time = Math.round(Number.parseFloat(field) * 1e9);
  return Number.isSafeInteger(time) ? time : NaN;
}

/** About `count` times for the labels of an axis: multiples of 1, 2 or 5 times a power of ten. */
export function timeTicks(from: number, to: number, count: number): number[] {
  const step = niceStep((to - from) / Math.max(1, count));
  const first = Math.ceil(from / step);
  const length = Math.max(0, Math.floor(to / step) - first + 1);
  return Array.from({ length }, (_, index) => (first + index) * step);
}

/** The smallest number >= `least` that is 1, 2 or 5 times a power of ten. */
export function niceStep(least: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(least, Number.MIN_VALUE)));
  return ([1, 2, 5].find((multiple) => multiple * power >= least) ?? 10) * power;
}

/** `12.3 s`, with as many decimals as matter in a period of `span` nanoseconds. */
export function formatMoment(time: number, span: number): string {
  const decimals = clamp(Math.ceil(-Math.log10(span / 1e9 / 20)), 0, 6);
  return formatSeconds(time, decimals);
}

export function formatSeconds(time: number, decimals = 3): string {
  return `${(time / 1e9).toFixed(decimals)} s`;
}

/** `12 µs`, `3.2 ms`, `1.20 s`. */
export function formatNanos(nanos: number): string {
  if (nanos < 1e6) return `${Math.round(nanos / 1e3)} µs`;
  if (nanos < 1e8) return `${(nanos / 1e6).toFixed(1)} ms`;
  if (nanos < 1e9) return `${Math.round(nanos / 1e6)} ms`;
  return `${(nanos / 1e9).toFixed(2)} s`;
}
