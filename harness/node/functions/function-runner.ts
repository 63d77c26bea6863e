/**
 * Calls the functions of a program with a deadline, in the current thread. A real node runs this code in a second
 * thread (function-thread.ts), and the simulator within an event. V8 can stop a script at any point, so both the thread
 * and the functions' shared cache survive a function that never ends.
 *
 * V8's timeout counts real time, but the deadline counts processor time. If V8 stops a function before the deadline,
 * the function starts again with a longer timeout.
 */
import { createContext, Script } from 'node:vm';
import { messageOf } from '../../base/errors.ts';
import { received } from '../../base/json.ts';
import { formatDuration, timerMs } from '../../base/time.ts';
import { usedCpuMs } from '../clock.ts';
import type { FunctionData, FunctionOutcome, NodeFunction } from '../program.ts';

const FIRST_TIMEOUT_FACTOR = 1.5;

export interface FunctionCall {
  readonly name: string;
  readonly input: FunctionData;
  readonly deadlineMs: number;
}

export class FunctionRunner {
  readonly #functions: Readonly<Record<string, NodeFunction>>;
  readonly #steps: Uint32Array;
  readonly #readCpuMs: () => number;
  readonly #memory = new Map<string, unknown>();

  /** @param steps receives, in its first element, how often the latest call has called `step` */
  constructor(
    functions: Readonly<Record<string, NodeFunction>>,
    steps: Uint32Array,
    readCpuMs: () => number = usedCpuMs,
  ) {
    this.#functions = functions;
    this.#steps = steps;
    this.#readCpuMs = readCpuMs;
  }

  run(call: FunctionCall): FunctionOutcome {
    if (call.deadlineMs === Infinity) return this.#callOnce(call);
    for (let limitMs = Math.max(1, FIRST_TIMEOUT_FACTOR * call.deadlineMs); ; limitMs *= 2) {
      const before = this.#readCpuMs();
      const outcome = runWithTimeout(limitMs, () => this.#callOnce(call));
      if (outcome !== undefined) return outcome;
      if (this.#readCpuMs() - before >= call.deadlineMs) {
        const error = `did not end within ${formatDuration(call.deadlineMs)}`;
        return { kind: 'timed-out', error, steps: this.#steps[0] };
      }
    }
  }

  #callOnce({ name, input }: FunctionCall): FunctionOutcome {
    const steps = this.#steps.fill(0);
    try {
      if (!Object.hasOwn(this.#functions, name)) throw new Error(`the program has no function '${name}'`);
      const result: unknown = this.#functions[name](input, {
        step: () => {
          steps[0]++;
        },
        memory: this.#memory,
      });
      // A promise that rejects later would end the node.
      if (result instanceof Promise) result.catch(() => undefined);
      if (!isData(result)) throw new TypeError(`'${name}' must return { value, blocks? }, and not a promise`);
      return { kind: 'returned', ...copyFunctionData(result) };
    } catch (error) {
      const type = error instanceof Error ? `${error.name}: ` : '';
      return { kind: 'threw', error: `threw ${type}${messageOf(error)}`, steps: steps[0] };
    }
  }
}

/** Copies the data, and gives each block its own buffer. */
export function copyFunctionData({ value, blocks = [] }: FunctionData): {
  readonly value: FunctionData['value'];
  readonly blocks: readonly Uint8Array<ArrayBuffer>[];
} {
  return { value: received(value), blocks: blocks.map((block) => new Uint8Array(block)) };
}

function isData(result: unknown): result is FunctionData {
  return (result as Partial<FunctionData> | null | undefined)?.value !== undefined;
}

/** Made when it is first needed, because most programs have no functions. */
let timeoutScript: { readonly script: Script; readonly globals: { run?: unknown } } | undefined;

/** The result of `run`, or undefined if it was stopped after this much real time. */
function runWithTimeout<T>(limitMs: number, run: () => T): T | undefined {
  const { script, globals } = (timeoutScript ??= { script: new Script('run()'), globals: createContext() });
  globals.run = run;
  try {
    return script.runInContext(globals, { timeout: timerMs(Math.ceil(limitMs)) }) as T;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return undefined;
    throw error;
  } finally {
    globals.run = undefined;
  }
}
