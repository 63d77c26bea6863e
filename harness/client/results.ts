/**
 * Tells a bug in a client from corrupt data. Node.js runs a target without a type check, and a read that returns the
 * text "5" for the number 5 would fail a correct database.
 *
 * The history keeps every result as it is. A client's function is blamed only if it has returned the wrong type while
 * no fault was active, and has never shown that it can return the right type. So a system that begins to return garbage
 * in the middle of a run still fails its checks.
 *
 * Some results are *ambiguous*. A correct read may return nothing for an empty key, and a correct `cas` may return
 * anything when it matches. A system that has lost all data, or that always matches, then looks like a buggy client. So
 * the checkers judge such results, and a run with many of them cannot pass.
 */
import { inspect } from 'node:util';
import { UsageError } from '../base/errors.ts';
import { type Json, isJsonObject } from '../base/json.ts';
import { atFunction } from '../base/mistake.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import type { Invocation } from './client.ts';
import { LEAST_MS, LEAST_TIMES, type TargetBugWatch } from './mistakes.ts';
import type { Shape, Signatures } from './signature.ts';
import { attempt } from '../base/attempt.ts';

const AMBIGUOUS_RESULTS_MIN = 10;

/** Matches the fields whose value `false` means success, as in `{ conflict: false }`. */
const ERROR_FIELD = /err|fail|conflict|mismatch|stale|dup|replay|cache|reject/i;

/** The wrong results of a function that has not yet returned data of the right type. */
interface Suspicion {
  readonly sinceNs: number;
  times: number;
  /** Whether a correct function may have returned all of them. */
  isAmbiguous: boolean;
  describe: () => string;
}

export class ResultValidator {
  readonly #signatures: Signatures;
  readonly #watch: TargetBugWatch;
  /** The functions that have shown that they return the right type. They are no longer checked. */
  readonly #trusted = new Set<string>();
  /** Which truth values each function's result, and each of its fields, has had: `cas swapped false`. */
  readonly #seenTruthValues = new Set<string>();
  readonly #suspicions = new Map<string, Suspicion>();

  constructor(signatures: Signatures, watch: TargetBugWatch) {
    this.#signatures = signatures;
    this.#watch = watch;
  }

  returned({ f, value }: Invocation, result: unknown, code: unknown): void {
    const expected = this.#findShapeToCheck(f);
    if (expected === undefined) return;
    const { time, isCalm, found } = this.#watch;
    const signalsFailure = this.#noteTruthValues(f, result, value);
    const fits: boolean = expected.fits(result);
    if (result !== undefined && fits) {
      if (hasSystemData(result, value)) this.#trust(f);
      return;
    }
    // A driver's class for numbers becomes a number in the history.
    const stored = attempt<unknown>(() => JSON.parse(JSON.stringify(result)));
    if (expected.fits(stored) && hasSystemData(stored, value)) {
      this.#trust(f);
      return;
    }
    if (!isCalm()) return;

    const describe = (): string => describeWrongResult(f, result, expected, code);
    const suspicion = this.#suspicions.getOrInsert(f, {
      sinceNs: time.now(),
      times: 0,
      isAmbiguous: true,
      describe,
    });
    suspicion.times++;
    // A function such as `cas` may return anything for a success. Any other function may return nothing for no data.
    const mayReturnAnything = expected.fits(undefined);
    const isAmbiguous = mayReturnAnything ? !signalsFailure : result === undefined;
    if (isAmbiguous) return;
    if (suspicion.isAmbiguous) Object.assign(suspicion, { isAmbiguous: false, describe });
    if (suspicion.times >= LEAST_TIMES && time.now() - suspicion.sinceNs >= LEAST_MS * NANOS_PER_MS)
      found(toUsageError(suspicion));
  }

  /** Records a `Refusal`. A function that reports failures in this way need not return false. */
  refused(f: string): void {
    if (this.#findShapeToCheck(f)?.fits(undefined) === true) this.#trust(f);
  }

  /**
   * Throws a UsageError if a function is still suspected when the run ends. Returns a note for each function that has
   * only returned ambiguous results.
   *
   * @param isCutShort whether a violation has ended the run, which a single wrong result may have caused
   */
  conclude(isCutShort: boolean): string[] {
    const suspicions = [...this.#suspicions.values()];
    const certain = suspicions.find(({ isAmbiguous }) => !isAmbiguous);
    if (certain !== undefined) throw toUsageError(certain);
    return suspicions
      .filter(({ times }) => isCutShort || times >= AMBIGUOUS_RESULTS_MIN)
      .map(({ describe }) => `Check the client first: ${describe()}.`);
  }

  /**
   * Returns whether the function seems to report failures by its result: by 1 and 0, by 'OK' and null, or by a field of
   * an object. That is a bug in a `cas`, because only `false` counts as a failure there.
   */
  #noteTruthValues(f: string, result: unknown, argument: Json): boolean {
    const inputs = [argument].flat();
    // A 0 or 1 that repeats an argument, such as the previous value, is data and not a flag.
    const isFlag = (field: unknown): boolean =>
      typeof field === 'boolean' || ((field === 0 || field === 1) && !inputs.includes(field));
    const flags = Object.entries(isJsonObject(result) ? result : {}).filter(([, field]) => isFlag(field));
    const truthValues = [['', result], ...flags].map(([name, field]) => ({
      name: `${f} ${String(name)}`,
      isTruthy: Boolean(field),
    }));
    for (const { name, isTruthy } of truthValues) this.#seenTruthValues.add(`${name} ${isTruthy}`);
    if (truthValues.some(({ name, isTruthy }) => this.#seenTruthValues.has(`${name} ${!isTruthy}`)))
      return true;
    // A result such as `{ swapped: false }` reports a failure even if the function has never returned the opposite.
    const booleans = flags.flatMap(([, field]) => (typeof field === 'boolean' ? field : []));
    return (
      booleans.length > 0 && !booleans.includes(true) && !ERROR_FIELD.test(Object.keys(result ?? {}).join())
    );
  }

  #findShapeToCheck(f: string): Shape | undefined {
    const needsCheck = !this.#trusted.has(f) && Object.hasOwn(this.#signatures, f);
    return needsCheck ? this.#signatures[f].returns : undefined;
  }

  #trust(f: string): void {
    this.#trusted.add(f);
    this.#suspicions.delete(f);
  }
}

/**
 * Whether a result contains data from the system. The values null, 0, [] and true do not count, and neither does a copy
 * of the argument, because a buggy function may return those too.
 */
function hasSystemData(result: unknown, argument: Json | undefined): boolean {
  if (typeof result === 'boolean') return !result;
  if (typeof result !== 'object' || result === null) return Boolean(result) && result !== argument;
  const argumentFields: Readonly<Partial<Record<string, Json>>> = Object(argument) as Record<string, Json>;
  return Object.entries(result).some(([name, field]) => hasSystemData(field, argumentFields[name]));
}

function toUsageError({ describe }: Suspicion): UsageError {
  return new UsageError(
    `the client's ${describe()}. If the system really returns this value, it is broken even without faults`,
  );
}

function describeWrongResult(f: string, result: unknown, expected: Shape, code: unknown): string {
  const limits = { depth: 2, breakLength: Infinity, compact: true, maxArrayLength: 4, maxStringLength: 50 };
  const given = result === undefined ? 'nothing' : inspect(result, limits);
  return (
    `function "${f}"${atFunction(code)} returned ${given}, and the workload expects ` +
    `${expected.words.replace(' | undefined', '')}; ${suggestFix(result, expected)}`
  );
}

function suggestFix(result: unknown, expected: Shape): string {
  const flag = Object.entries(isJsonObject(result) ? result : {}).find(
    ([, part]) => typeof part === 'boolean',
  );
  if (expected.fits(false))
    return `return true or false, as in \`return ${flag ? `response.${flag[0]}` : 'count === 1'}\``;
  if (result === undefined)
    return "return the value from the system's response, even for a key that has no value";
  if (result === null) return 'return a value even for a key that was never written';
  if (result instanceof Uint8Array) return 'decode the bytes, as in JSON.parse(String(…))';
  if (typeof result === 'object' && expected.fits(0))
    return 'return the value itself, as in rows[0]?.value ?? null';
  if (typeof result === 'string' && !expected.fits(0)) return 'parse the string, as in JSON.parse(…)';
  if (typeof result !== 'object') return 'convert it, as in Number(…)';
  return 'extract the values from the response, and convert strings as in Number(…)';
}
