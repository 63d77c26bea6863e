/**
 * The rules for the processes of a history, checked entry by entry. A process has one operation at a time. A
 * completion has the same function as its invocation. A process ends with an `info`. The recorder checks the engine
 * against these rules, and the readers check files.
 */
import { isClient, type Operation } from './operation.ts';

interface ProcessState {
  open: Operation | undefined;
  openPlace: number;
  /** The position of the `info` that ended this process, if it has ended. */
  retiredPlace: number | undefined;
}

export interface Violation {
  /** For example "process 3 invokes read, but its write of line 12 is not completed: expected a completion first". */
  readonly message: string;
  /**
   * `reused`: the process continues after an `info`. Some writers do that, and checkers can cope. `orphaned`: the
   * process completes an operation that it never invoked.
   */
  readonly kind: 'reused' | 'orphaned' | 'other';
}

/** Follows the client processes of one history. The nemesis has no rules. */
export class Processes {
  /** Indexed by process. Every entry looks here, and an array is faster than a map. */
  readonly #states: (ProcessState | undefined)[] = [];
  readonly #unit: string;
  readonly #nameOf: (process: number) => string;

  /**
   * @param unit how errors refer to positions, such as "line"
   * @param nameOf how errors refer to a process
   */
  constructor(unit: string, nameOf: (process: number) => string = String) {
    this.#unit = unit;
    this.#nameOf = nameOf;
  }

  has(process: number): boolean {
    return this.#states[process] !== undefined;
  }

  open(process: number): Operation | undefined {
    return this.#states[process]?.open;
  }

  /** Takes the next entry. Returns the rule that it breaks, if any. */
  take(operation: Operation, place: number): Violation | undefined {
    if (!isClient(operation)) return undefined;
    const state = (this.#states[operation.process] ??= {
      open: undefined,
      openPlace: 0,
      retiredPlace: undefined,
    });
    if (operation.type === 'invoke') return this.#invoke(operation, place, state);
    return this.#complete(operation, place, state);
  }

  #invoke(operation: Operation, place: number, state: ProcessState): Violation | undefined {
    const { open, openPlace, retiredPlace } = state;
    state.open = operation;
    state.openPlace = place;
    if (open !== undefined) {
      const where = `${this.#unit} ${openPlace}`;
      return this.#violation(
        operation,
        `but its ${open.f} of ${where} is not completed: expected a completion first`,
      );
    }
    if (retiredPlace === undefined) return undefined;
    state.retiredPlace = undefined;
    const where = `${this.#unit} ${retiredPlace}`;
    return this.#violation(
      operation,
      `but ended in info at ${where}: expected a new process number`,
      'reused',
    );
  }

  #complete(operation: Operation, place: number, state: ProcessState): Violation | undefined {
    const { open } = state;
    state.open = undefined;
    if (operation.type === 'info') state.retiredPlace = place;
    if (open === undefined) {
      return this.#violation(
        operation,
        'but has no operation open: expected an invocation first',
        'orphaned',
      );
    }
    if (open.f !== operation.f) {
      const where = `${this.#unit} ${state.openPlace}`;
      return this.#violation(
        operation,
        `but invoked ${open.f} at ${where}: expected a completion of that operation`,
      );
    }
    return undefined;
  }

  #violation({ process, type, f }: Operation, rest: string, kind: Violation['kind'] = 'other'): Violation {
    const name = process === 'nemesis' ? process : this.#nameOf(process);
    return { message: `process ${name} ${VERBS[type]} ${f}, ${rest}`, kind };
  }
}

const VERBS = { invoke: 'invokes', ok: 'completes', fail: 'fails', info: 'gives up' } as const;
