/**
 * Tells a slip in a client from corrupt data. Node.js runs a target without a type check, and a read that returns the
 * text "5" for the number 5 would fail a correct database.
 *
 * The history keeps every result as it is. A function is blamed only if it has returned the wrong type while no fault
 * was in force, and has never shown that it can return the right one. So a system that begins to return garbage in the
 * middle of a run still fails its checks.
 *
 * A correct read may return nothing for an empty key, and a correct `cas` anything when it matches. A system that has
 * lost all data or matches always then looks like a slip. So the checkers judge such results, and a run
 * with many of them cannot pass.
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

/** Fewer doubtful results are not reported, unless a violation has ended the run. */
const DOUBTFUL_TIMES = 10;

/** In `{ conflict: false }`, false means yes. */
const NAMES_TROUBLE = /err|fail|conflict|mismatch|stale|dup|replay|cache|reject/i;

/** The wrong results of a function that has not yet returned a telling one. */
interface Suspicion {
  readonly since: number;
  times: number;
  /** Whether a correct function may have returned all of them. */
  isDoubtful: boolean;
  words: () => string;
}

export class ResultValidator {
  readonly #signatures: Signatures;
  readonly #watch: TargetBugWatch;
  readonly #proven = new Set<string>();
  /** Each function with the truth of a result, or of one of its fields: `cas swapped false`. */
  readonly #truths = new Set<string>();
  readonly #suspicions = new Map<string, Suspicion>();

  constructor(signatures: Signatures, watch: TargetBugWatch) {
    this.#signatures = signatures;
    this.#watch = watch;
  }

  /** Records what the client's function `code` has returned. */
  returned({ f, value }: Invocation, result: unknown, code: unknown): void {
    const wanted = this.#wanted(f);
    if (wanted === undefined) return;
    const { time, isCalm, found } = this.#watch;
    const isTwofold = this.#noteTruths(f, result, value);
    const fits: boolean = wanted.fits(result);
    if (result !== undefined && fits) {
      if (isTelling(result, value)) this.#prove(f);
      return;
    }
    // A driver's class for numbers becomes a number in the history.
    const stored = attempt<unknown>(() => JSON.parse(JSON.stringify(result)));
    if (wanted.fits(stored) && isTelling(stored, value)) {
      this.#prove(f);
      return;
    }
    if (!isCalm()) return;
    const words = (): string => wordsOn(f, result, wanted, code);
    const suspicion = this.#suspicions.get(f) ?? { since: time.now(), times: 0, isDoubtful: true, words };
    this.#suspicions.set(f, suspicion);
    suspicion.times++;
    if (wanted.fits(undefined) ? !isTwofold : result === undefined) return;
    if (suspicion.isDoubtful) Object.assign(suspicion, { isDoubtful: false, words });
    if (suspicion.times >= LEAST_TIMES && time.now() - suspicion.since >= LEAST_MS * NANOS_PER_MS)
      found(mistakeOf(suspicion));
  }

  /** Records a `Refusal`. A function that says no in this way need not return false. */
  refused(f: string): void {
    if (this.#wanted(f)?.fits(undefined) === true) this.#prove(f);
  }

  /**
   * Throws a UsageError if a function is still suspected when the run ends. Describes the doubtful ones.
   *
   * @param isCutShort whether a violation has ended the run, which a single slip may have caused
   */
  conclude(isCutShort: boolean): string[] {
    const all = [...this.#suspicions.values()];
    const certain = all.find(({ isDoubtful }) => !isDoubtful);
    if (certain !== undefined) throw mistakeOf(certain);
    return all
      .filter(({ times }) => isCutShort || times >= DOUBTFUL_TIMES)
      .map(({ words }) => `Check the client first: ${words()}.`);
  }

  /**
   * Returns whether the function says yes and no with its results: 1 and 0, 'OK' and null, or a field of an object. A
   * `cas` that does so means no by one of them, which only `false` says.
   */
  #noteTruths(f: string, result: unknown, given: Json): boolean {
    const inputs = [given].flat();
    // A field that repeats an argument, such as the previous value 0, says neither.
    const fields = Object.entries(isJsonObject(result) ? result : {}).filter(
      ([, part]) => typeof part === 'boolean' || ((part === 0 || part === 1) && !inputs.includes(part)),
    );
    const flags = fields.flatMap(([, part]) => (typeof part === 'boolean' ? part : []));
    const truths = [['', result], ...fields].map(([name, part]) => ({
      name: `${f} ${String(name)}`,
      truth: Boolean(part),
    }));
    for (const { name, truth } of truths) this.#truths.add(`${name} ${truth}`);
    const isDenial =
      flags.length > 0 && !flags.includes(true) && !NAMES_TROUBLE.test(Object.keys(result ?? {}).join());
    return isDenial || truths.some(({ name, truth }) => this.#truths.has(`${name} ${!truth}`));
  }

  #wanted(f: string): Shape | undefined {
    return this.#proven.has(f) || !Object.hasOwn(this.#signatures, f)
      ? undefined
      : this.#signatures[f].returns;
  }

  #prove(f: string): void {
    this.#proven.add(f);
    this.#suspicions.delete(f);
  }
}

/**
 * Whether a result has data of the system in it. A wrong function may return null, 0 or [] for an empty key too, repeat
 * what it was given, and say true.
 */
function isTelling(result: unknown, given: Json | undefined): boolean {
  if (typeof result === 'boolean') return !result;
  if (typeof result !== 'object' || result === null) return Boolean(result) && result !== given;
  const parts: Readonly<Partial<Record<string, Json>>> = Object(given) as Record<string, Json>;
  return Object.entries(result).some(([name, part]) => isTelling(part, parts[name]));
}

function mistakeOf({ words }: Suspicion): UsageError {
  return new UsageError(
    `the client's ${words()}. If the system really returns this value, it is broken even without faults`,
  );
}

function wordsOn(f: string, result: unknown, wanted: Shape, code: unknown): string {
  const limits = { depth: 2, breakLength: Infinity, compact: true, maxArrayLength: 4, maxStringLength: 50 };
  const given = result === undefined ? 'nothing' : inspect(result, limits);
  return (
    `function "${f}"${atFunction(code)} returned ${given}, and the workload expects ` +
    `${wanted.words.replace(' | undefined', '')}; ${remedyFor(result, wanted)}`
  );
}

function remedyFor(result: unknown, wanted: Shape): string {
  const flag = Object.entries(isJsonObject(result) ? result : {}).find(
    ([, part]) => typeof part === 'boolean',
  );
  if (wanted.fits(false))
    return `return true or false, as in \`return ${flag ? `response.${flag[0]}` : 'count === 1'}\``;
  if (result === undefined)
    return "return the value from the system's response, even for a key that has no value";
  if (result === null) return 'return a value even for a key that was never written';
  if (result instanceof Uint8Array) return 'decode the bytes, as in JSON.parse(String(…))';
  if (typeof result === 'object' && wanted.fits(0))
    return 'return the value itself, as in rows[0]?.value ?? null';
  if (typeof result === 'string' && !wanted.fits(0)) return 'parse the string, as in JSON.parse(…)';
  if (typeof result !== 'object') return 'convert it, as in Number(…)';
  return 'extract the values from the response, and convert strings as in Number(…)';
}
