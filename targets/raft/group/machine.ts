/** A user's state machine: a state, and functions that change or read it. It takes the place of the store. */
import { messageOf, UsageError } from '../../../harness/base/errors.ts';
import { received, type Json } from '../../../harness/base/json.ts';
import { Refusal } from '../../../harness/node/program.ts';
import type { Service } from '../../lib/replicated-log/sessions.ts';
import type { Outcome } from '../../lib/replicated-log/state-machine.ts';
import { fits, VALUE_BYTES_MAX } from '../../lib/sizes.ts';
import { nonJsonPart, shortened } from '../../lib/user-values.ts';
import { restoreState, saveState } from './saved-state.ts';

/**
 * A command or query. It gets the state and the request's `value` and `key`. It may return JSON or throw a `Refusal`.
 */
export type MachineFunction<State> = (state: State, value: never, key: never) => unknown;

/** A state machine for `raftNode`. Its functions are synchronous, and use no clock, randomness, file or network. */
export interface Machine<State = unknown> {
  /** The initial state, as JSON. Commands may add other data, but no functions or instances of your own classes. */
  readonly initial: State;
  /** Functions that change the state in place. To reject a request, throw a `Refusal` before changing anything. */
  readonly commands: Readonly<Record<string, MachineFunction<State>>>;
  /** Functions that read the state. They must not change it. */
  readonly queries?: Readonly<Record<string, MachineFunction<State>>>;
}

/** The prefix of the error from a function that has a bug. Unlike a refusal, it may have changed the state. */
export const FAILED = 'function-failed';

/** The requests that every group serves. `then` would make a client look like a promise. */
const RESERVED_NAMES = ['open-session', 'members', 'transfer', 'then'];

/** An error is cut to this length, because sessions keep it and it must fit into a response. */
const ERROR_LENGTH_MAX = 65_536;

/** Throws a UsageError that names the first mistake. */
export function requireMachine<State>({ initial, commands, queries = {} }: Machine<State>): void {
  const flaw = nonJsonPart(initial);
  if (flaw !== undefined) throw new UsageError(`raftNode: "initial" must be JSON, but contains ${flaw}`);
  const names = [...RESERVED_NAMES];
  for (const [name, run] of [commands, queries].flatMap(Object.entries<unknown>)) {
    if (typeof run !== 'function')
      throw new UsageError(`raftNode: "${name}" is not a function; every command and query must be one`);
    if (names.includes(name))
      throw new UsageError(
        `raftNode: the name "${name}" is reserved or already used; rename this command or query`,
      );
    names.push(name);
  }
}

type Request = { readonly f: string; readonly key: Json; readonly value: Json };

export class MachineService<State> implements Service {
  readonly #functions: ReadonlyMap<string, MachineFunction<State>>;
  #state: State;

  constructor({ initial, commands, queries }: Machine<State>) {
    this.#functions = new Map(Object.entries({ ...commands, ...queries }));
    this.#state = structuredClone(initial);
  }

  answer(query: Request): Outcome {
    return this.update(query);
  }

  /** Copies what goes in and out, because the log and the sessions keep both while the state changes. */
  update({ f, key, value }: Request): Outcome {
    const run = this.#functions.get(f);
    // A replica that skipped the command would differ from the others for ever.
    if (run === undefined) throw new Error(`the log has the command "${f}", which this node's machine lacks`);
    const failed = (why: string): Outcome => ({ ok: false, error: `${FAILED}: ${f} ${why}` });
    try {
      const result = run(this.#state, received(value) as never, received(key) as never) ?? null;
      // An unhandled rejection would end the process, and again whenever it applies the log.
      if (result instanceof Promise) result.catch(() => undefined);
      const flaw = nonJsonPart(result);
      if (flaw !== undefined) return failed(`returned ${flaw}, which is not JSON`);
      if (!fits(result as Json)) return failed(`returned more than ${VALUE_BYTES_MAX} bytes`);
      return { ok: true, value: received(result as Json) };
    } catch (error) {
      const message = shortened(messageOf(error), ERROR_LENGTH_MAX);
      if (!(error instanceof Refusal)) return failed(`threw: ${message}`);
      // Without a prefix, the client would take this message for the real error and keep opening sessions.
      const prefix = message === 'session-expired' ? `${f} refused: ` : '';
      return { ok: false, error: prefix + message };
    }
  }

  save(): Json {
    return saveState(this.#state);
  }

  restore(saved: Json): void {
    this.#state = restoreState(saved) as State;
  }
}
