/**
 * The monitors for registers with read, write and compare-and-set. `registerMonitor` needs each value that a call found
 * to be produced by a single call. `registerAttempt` has no such condition, but may give up.
 */
import type { Json } from '../../../../harness/base/json.ts';
import { ABSENT, type Calls, NEVER } from '../../calls.ts';
import { inapplicable, type Monitor, type MonitorVerdict } from '../monitor.ts';
import { attemptRegister } from './attempt.ts';
import { decideRegister } from './decide.ts';
import { SmallNumbers } from './numbers.ts';
import { MISS, NOTHING, OBSERVE, SET, type Steps, SWAP } from './steps.ts';

export interface RegisterFunctions {
  readonly read: readonly string[];
  readonly write: readonly string[];
  /** Takes `[expected, next]`. Returns false if the value did not match. */
  readonly cas?: readonly string[];
}

const READ = 1;
const WRITE = 2;
const CAS = 3;
const UNKNOWN = 0;

/** A monitor for models whose state is the register's value. */
export function registerMonitor(names: RegisterFunctions): Monitor {
  return { name: 'register-zones', check: checkViaSteps(names, decideRegister) };
}

/** The general searches decide shorter histories at once. */
const ATTEMPT_CALLS_MIN = 2000;

/** Decides a long history if an order or a stale read is easy to find. */
export function registerAttempt(names: RegisterFunctions, lengthMin = ATTEMPT_CALLS_MIN): Monitor {
  const check = checkViaSteps(names, attemptRegister);
  return {
    name: 'register-attempt',
    check: (calls, initial) =>
      calls.length < lengthMin
        ? inapplicable('the history is short enough for the general search')
        : check(calls, initial),
  };
}

function checkViaSteps(names: RegisterFunctions, decide: (steps: Steps) => MonitorVerdict): Monitor['check'] {
  return (calls, initial) => {
    if (!isJson(initial)) return inapplicable('the state is not a JSON value');
    const steps = new RegisterReader(calls, names).read(initial);
    return 'valid' in steps ? steps : decide(steps);
  };
}

function isJson(value: unknown): value is Json {
  return value === null || ['boolean', 'number', 'string', 'object'].includes(typeof value);
}

class RegisterReader {
  readonly #calls: Calls;
  readonly #functionKinds: Uint8Array;
  readonly #numbers: SmallNumbers;
  readonly #role: Uint8Array;
  readonly #value: Int32Array;
  readonly #next: Int32Array;
  readonly #misses: number[] = [];
  /** The id of the value false: the result of a compare-and-set that did not match. */
  readonly #falseId: number;

  constructor(calls: Calls, { read, write, cas = [] }: RegisterFunctions) {
    this.#calls = calls;
    const kinds = calls.functions.map((f) => {
      if (read.includes(f)) return READ;
      if (write.includes(f)) return WRITE;
      return cas.includes(f) ? CAS : UNKNOWN;
    });
    this.#functionKinds = Uint8Array.from(kinds);
    const hasCas = kinds.includes(CAS);
    this.#falseId = hasCas ? calls.values.idOf(false) : ABSENT;
    this.#numbers = new SmallNumbers(calls.values, 1 + calls.length);
    this.#role = new Uint8Array(calls.length);
    this.#value = new Int32Array(calls.length);
    this.#next = new Int32Array(hasCas ? calls.length : 0);
  }

  /** The steps; or a verdict if a call is not a register's. */
  read(initial: Json): Steps | MonitorVerdict {
    try {
      // The initial value must get the number 0.
      this.#numbers.ofValue(initial);
      const unsupported = this.#readCalls();
      if (unsupported !== undefined) return inapplicable(unsupported);
    } finally {
      this.#numbers.release();
    }
    const numbers = this.#numbers;
    return {
      calls: this.#calls,
      role: this.#role,
      value: this.#value,
      next: this.#next,
      valueCount: numbers.count,
      hasSwaps: this.#role.includes(SWAP),
      misses: this.#misses,
      swapName: 'compare-and-set',
      readsShowSwaps: false,
      valueAt: (value) => numbers.at(value),
    };
  }

  /** Fills the columns of the steps. Returns a reason if a call is not supported. */
  #readCalls(): string | undefined {
    const { f, argument, result, returned } = this.#calls.columns;
    for (let call = 0; call < this.#calls.length; call++) {
      const kind = this.#functionKinds[f[call]];
      if (kind === READ) {
        // A crashed read keeps the role NOTHING, which is 0.
        if (returned[call] === NEVER) continue;
        this.#role[call] = OBSERVE;
        this.#value[call] = this.#numbers.of(result[call]);
      } else if (kind === WRITE) {
        this.#role[call] = SET;
        this.#value[call] = this.#numbers.of(argument[call]);
      } else if (kind === CAS) {
        if (!this.#readCas(call)) return 'the argument of a compare-and-set is not a pair';
      } else {
        return `a register does not support ${this.#calls.functions[f[call]]}`;
      }
    }
    return undefined;
  }

  /** False if the argument is not a pair. */
  #readCas(call: number): boolean {
    const { argument, result, returned } = this.#calls.columns;
    const pair = this.#calls.values.at(argument[call]);
    if (!Array.isArray(pair) || pair.length !== 2) return false;
    const expected = this.#numbers.ofValue(pair[0] as Json);
    const next = this.#numbers.ofValue(pair[1] as Json);
    this.#value[call] = expected;
    this.#next[call] = next;
    if (result[call] === this.#falseId) {
      this.#role[call] = MISS;
      this.#misses.push(call);
    } else if (expected !== next) {
      this.#role[call] = SWAP;
    } else {
      // A swap of a value for itself only observes it.
      this.#role[call] = returned[call] === NEVER ? NOTHING : OBSERVE;
    }
    return true;
  }
}
