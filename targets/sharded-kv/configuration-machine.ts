/** The state of the configuration group: the owner of each shard. It also numbers the sessions for all groups. */
import {
  NOTHING,
  type Command,
  type Outcome,
  type StateMachine,
} from '../lib/replicated-log/state-machine.ts';
import { moved, type Configuration, type Move } from './configuration.ts';

export type ConfigurationCommand =
  /** Opens a session. The session's number is the index of this entry. */
  | { readonly f: 'open-session' }
  /** Ends this epoch and begins the next. */
  | { readonly f: 'move'; readonly epoch: number; readonly moves: readonly Move[] };

export class ConfigurationMachine implements StateMachine {
  #configuration: Configuration;

  constructor(first: Configuration) {
    this.#configuration = first;
  }

  get configuration(): Configuration {
    return this.#configuration;
  }

  read(): Outcome {
    return { ok: true, value: this.#configuration };
  }

  apply(index: number, given: Command | null): Outcome {
    if (given === null) return NOTHING;
    const command = given as ConfigurationCommand;
    if (command.f === 'open-session') return { ok: true, value: index };
    // Two leaders may have decided on moves in the same epoch. The first one counts.
    if (command.epoch !== this.#configuration.epoch) return { ok: false, error: 'another epoch has begun' };
    this.#configuration = moved(this.#configuration, command.moves);
    return { ok: true, value: this.#configuration };
  }

  save(): string {
    return JSON.stringify(this.#configuration);
  }

  restore(text: string): void {
    this.#configuration = JSON.parse(text) as Configuration;
  }
}
