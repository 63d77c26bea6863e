/**
 * Converts times of other programs to whole nanoseconds. They may be seconds with a fraction, dates, or clocks that
 * count from 1970 in any unit. Nanoseconds since 1970 are too large for an exact number, so they are counted from the
 * first entry. So are seconds since 1970, which leaves room for nine decimals.
 *
 * A *plain* time is a number that a double holds. A *big* time is a date or a longer integer, read as a bigint.
 * A single plain time does not show its unit: Python writes 0.5 seconds and then 1.0, which JSON reads as the integer
 * 1. So callers `read` the first times, `settle` the unit from them together, and then `convert` them.
 */
import { NANOS_PER_MS, NANOS_PER_SECOND } from '../../../base/time.ts';
import type { Json } from '../../../base/json.ts';
import { parseDate } from './dates.ts';

const NUMBER = /^[+-]?\d+(?:\.\d+)?(?:e-\d+)?$/;
/** An integer that is too large for an exact number, such as nanoseconds since 1970. */
const LONG_INTEGER = /^[+-]?[1-9]\d{16,22}$/;

const EXPECTED_TIME =
  'nanoseconds since the start of the test, seconds with a fraction, or dates, all in one unit ' +
  'and close together (dates in several zones need offsets)';

export interface Unit {
  readonly name: string;
  readonly nanos: number;
}

/** The times from which the unit is found. `unit`: what the name of their field says. */
interface Sample {
  readonly first: number;
  readonly last: number;
  readonly count: number;
  readonly unit: Unit | undefined;
}

const NANOSECONDS: Unit = { name: 'nanoseconds', nanos: 1 };
const SECONDS: Unit = { name: 'seconds', nanos: NANOS_PER_SECOND };
const UNITS: readonly Unit[] = [
  SECONDS,
  { name: 'milliseconds', nanos: NANOS_PER_MS },
  { name: 'microseconds', nanos: 1e3 },
];
/** The years 2001 and 2096 in nanoseconds since 1970. A time between them is taken to be a wall-clock time. */
const EPOCH = { from: 1e18, to: 4e18 };
/** Whole numbers with at least this mean gap, which start below this limit, are nanoseconds since the test began. */
const MEAN_GAP_NS_MIN = 10_000;
const START_NS_MAX = 1e15;
/** Below this, a number is exact to nine decimals. */
const EXACT_MAX = 2 ** 22;

export class Times {
  #firstBigTime: bigint | undefined;
  /** Whether times are plain numbers; undefined before the first one. One history cannot mix both kinds. */
  #arePlain: boolean | undefined;
  /** A whole number near the first plain time. It is subtracted from each, so that fractions keep their digits. */
  #base: number | undefined;
  #firstZone: string | undefined;
  #hasFractions = false;
  #settled = false;
  #isUnitNamed = false;
  /** The unconverted result of `read` that becomes time 0. */
  #origin = 0;
  #nanosPerUnit = 1;

  constructor(base?: number) {
    this.#base = base;
  }

  /** Whether plain numbers mean something other than nanoseconds since the start of the test. */
  get areConverted(): boolean {
    return this.#nanosPerUnit !== 1;
  }

  /**
   * Reads a time as a number that grows with it, or undefined if it is not a time. After `settle`, the number is in
   * whole nanoseconds.
   */
  read(time: Json): number | undefined {
    const isLong = typeof time === 'string' && LONG_INTEGER.test(time);
    const parsed = isLong ? BigInt(time) : (this.#readPlainNumber(time) ?? this.#exactNanos(time));
    if (parsed === undefined) return undefined;
    const isPlain = typeof parsed === 'number';
    this.#arePlain ??= isPlain;
    if (this.#arePlain !== isPlain) return undefined;
    if (isPlain) {
      if (this.#settled) return this.convert(parsed);
      this.#hasFractions ||= !Number.isInteger(parsed);
      return parsed;
    }
    this.#firstBigTime ??= parsed;
    const since = Number(parsed - this.#firstBigTime) - this.#origin;
    return Number.isSafeInteger(since) ? since : undefined;
  }

  /** What an error says was expected in place of a time that `read` refused. */
  describeExpected(time: Json = null): string {
    if (this.#firstBigTime === undefined) return EXPECTED_TIME;
    const isBig = this.#readPlainNumber(time) === undefined && this.#exactNanos(time) !== undefined;
    // A valid big time is refused only if it is 2^53 nanoseconds or more from the first.
    return isBig ? 'a time that is not more than 104 days after or before the first' : EXPECTED_TIME;
  }

  /** The distance of a plain number from the base. Undefined if that would lose a digit. */
  #readPlainNumber(time: Json): number | undefined {
    const number = typeof time === 'string' && NUMBER.test(time) ? Number(time) : time;
    if (typeof number !== 'number' || !(Math.abs(number) <= Number.MAX_SAFE_INTEGER)) return undefined;
    // A clock that starts well below the limit needs no base, and has room to run.
    const base = (this.#base ??= Math.abs(number) < EXACT_MAX / 4 ? 0 : Math.trunc(number));
    if (Number.isInteger(time) || (base === 0 && Math.abs(number) < EXACT_MAX)) return number - base;
    // A double is too coarse for a large time with a fraction, so the base is subtracted before the fraction is added.
    if (typeof time !== 'string') return Math.trunc(number) - base + printedFraction(number);
    const point = time.indexOf('.');
    if (point === -1 || time.includes('e')) return number - base;
    const since = Number(time.slice(0, point)) - base + Math.sign(number) * Number(time.slice(point));
    const decimals = Math.min(time.length - point - 1, 9);
    return Math.abs(since) < EXACT_MAX * 10 ** (9 - decimals) ? since : undefined;
  }

  /** Nanoseconds since the start of the clock, from an integer or a date. */
  #exactNanos(time: Json): bigint | undefined {
    // The parsers keep a long integer as a number if that prints the same digits. Its binary value may be another.
    const text = typeof time === 'number' ? String(time) : time;
    if (typeof text !== 'string') return undefined;
    if (/^[+-]?\d{1,23}$/.test(text)) return BigInt(text);
    const date = parseDate(text);
    this.#firstZone ??= date?.zone;
    return date?.zone === this.#firstZone ? date?.nanos : undefined;
  }

  /** False if plain numbers were taken for nanoseconds because nothing said otherwise. */
  get isUnitKnown(): boolean {
    return this.#isUnitNamed || this.#firstBigTime !== undefined || this.areConverted;
  }

  get isSettled(): boolean {
    return this.#settled;
  }

  /** Finds the unit of the times so far, which the caller must then `convert`. Returns a note for the user. */
  settle(sample: Sample): string | undefined {
    this.#settled = true;
    this.#isUnitNamed = sample.unit !== undefined;
    const base = this.#base ?? 0;
    const first = base + sample.first;
    // `-base` could be -0, after which V8 would box the time of every entry.
    this.#origin = this.#firstBigTime === undefined ? 0 - base : sample.first;
    if (this.#firstBigTime !== undefined || (sample.unit === NANOSECONDS && !this.#hasFractions))
      return undefined;
    const epochUnit = UNITS.find((unit) => isEpoch(first, unit));
    const unit = sample.unit ?? this.#guessUnit(sample, first, epochUnit);
    if (unit === undefined) {
      if (epochUnit === undefined) return undefined;
      return `times were read as nanoseconds since the start of the test, not as ${epochUnit.name} since 1970`;
    }
    this.#nanosPerUnit = unit.nanos;
    if (Math.abs(first) * unit.nanos >= START_NS_MAX) this.#origin = sample.first;
    const since = unit === epochUnit ? ' since 1970, and counted from the first entry' : '';
    return `times were read as ${unit.name}${since}`;
  }

  /** Undefined for nanoseconds since the start of the test. In `epochUnit`, `start` is a plausible wall-clock time. */
  #guessUnit({ first, last, count }: Sample, start: number, epochUnit: Unit | undefined): Unit | undefined {
    if (this.#hasFractions) return epochUnit ?? SECONDS;
    const areNanos = start < START_NS_MAX && Math.abs(last - first) >= MEAN_GAP_NS_MIN * count;
    return areNanos ? undefined : epochUnit;
  }

  /** Converts a time that was read before `settle`. Undefined if it does not fit the unit. */
  convert(time: number): number | undefined {
    if (this.#nanosPerUnit === 1 && !this.#hasFractions)
      return Number.isInteger(time) ? time - this.#origin : undefined;
    return Math.round((time - this.#origin) * this.#nanosPerUnit);
  }
}

/** The fraction that the number prints. Its binary value may be 100 ns away from that. */
function printedFraction(number: number): number {
  const whole = Math.trunc(number);
  for (let scale = 10; scale <= NANOS_PER_SECOND; scale *= 10) {
    const scaled = (number - whole) * scale;
    // Of two digits that are equally close, the even one is printed.
    const digits = scaled - Math.floor(scaled) === 0.5 ? 2 * Math.round(scaled / 2) : Math.round(scaled);
    if (whole + digits / scale === number) return digits / scale;
  }
  return number - whole;
}

/** The unit with which the name of a field ends, as in `start_ms`, `startMs` and `Start (ms)`. */
export function unitNamed(name: string): Unit | undefined {
  const words = name.replaceAll(/(?<=[a-z])(?=[A-Z])/g, ' ').toLowerCase();
  const found = /[\s_(-](?:(s|secs?|seconds)|(ms|millis?)|(us|micros?)|(ns|nanos?))\)?$/.exec(words);
  // The groups of the pattern are in the order of these units.
  return [...UNITS, NANOSECONDS].find((_, place) => found?.[place + 1] !== undefined);
}

/** The positions of the numbers, from the smallest to the largest. Equal ones keep the order of `places`. */
export function sortedPlaces(
  numbers: readonly number[],
  places = numbers.map((_, place) => place),
): number[] {
  // Histories are nearly in order, and the sort of arrays takes nearly linear time for those.
  return places.toSorted((a, b) => {
    if (numbers[a] < numbers[b]) return -1;
    return numbers[a] > numbers[b] ? 1 : 0;
  });
}

function isEpoch(time: number, { nanos }: Unit): boolean {
  return time * nanos >= EPOCH.from && time * nanos <= EPOCH.to;
}
