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

type Field = readonly [name: string, value: unknown];
/** The name under which a result itself is recorded among its fields. */
const WHOLE_RESULT = '';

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

  /** Records a result of the client's function `code`. */
  returned({ f, value }: Invocation, result: unknown, code: unknown): void {
    const expected = this.#findShapeToCheck(f);
    if (expected === undefined) return;
    const flags = listFlags(result, value);
    const hasFlipped = this.#recordTruthValues(f, [[WHOLE_RESULT, result], ...flags]);
    const signalsFailure = hasFlipped || hasOnlyFalseFlags(result, flags);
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
    if (!this.#watch.isCalm()) return;
    // A function such as `cas` may return anything for a success, but only `false` for a failure, and not 0, null or
    // `{ swapped: false }`. Any other function may return nothing for no data.
    const mayReturnAnything = expected.fits(undefined);
    const isAmbiguous = mayReturnAnything ? !signalsFailure : result === undefined;
    this.#suspect(f, { isAmbiguous, describe: () => describeWrongResult(f, result, expected, code) });
  }

  #suspect(f: string, wrong: Pick<Suspicion, 'isAmbiguous' | 'describe'>): void {
    const { time, found } = this.#watch;
    const suspicion = this.#suspicions.getOrInsert(f, { sinceNs: time.now(), times: 0, ...wrong });
    suspicion.times++;
    if (wrong.isAmbiguous) return;
    // The message describes the first result that is certainly wrong.
    if (suspicion.isAmbiguous) Object.assign(suspicion, wrong);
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

  /** Returns whether one of the fields has now been both truthy and falsy, like 1 and 0, or 'OK' and null. */
  #recordTruthValues(f: string, fields: readonly Field[]): boolean {
    for (const [name, field] of fields) this.#seenTruthValues.add(`${f} ${name} ${Boolean(field)}`);
    return fields.some(([name, field]) => this.#seenTruthValues.has(`${f} ${name} ${!field}`));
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

const listFields = (result: unknown): Field[] => Object.entries(isJsonObject(result) ? result : {});

/** The fields of a result that are booleans, 0 or 1. A number that repeats an argument is data, and not a flag. */
function listFlags(result: unknown, argument: Json): Field[] {
  const inputs = [argument].flat();
  const isFlag = (field: unknown): boolean =>
    typeof field === 'boolean' || ((field === 0 || field === 1) && !inputs.includes(field));
  return listFields(result).filter(([, field]) => isFlag(field));
}

/** A result such as `{ swapped: false }` reports a failure even if the function has never returned the opposite. */
function hasOnlyFalseFlags(result: unknown, flags: readonly Field[]): boolean {
  const values = flags.map(([, value]) => value);
  return (
    values.includes(false) && !values.includes(true) && !ERROR_FIELD.test(Object.keys(result ?? {}).join())
  );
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
  const flag = listFields(result).find(([, field]) => typeof field === 'boolean');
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
