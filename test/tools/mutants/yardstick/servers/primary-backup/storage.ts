/** What a primary or backup keeps on disk: its promise, the latest configuration that it knows, and its data. */
import { NODES } from '../common/cluster.ts';
import { type Command, type Registers, execute } from '../common/registers.ts';
import { WriteAheadLog } from '../common/wal.ts';

/** The primary of an epoch numbers its updates, and also its configurations. */
export interface Position {
  readonly epoch: number;
  readonly sequence: number;
}

export interface Configuration extends Position {
  /** The nodes that have every acknowledged update, including the primary. */
  readonly inSync: readonly number[];
}

export interface State extends Position {
  readonly registers: readonly [string, number][];
}

type Change =
  | { readonly type: 'promise'; readonly epoch: number }
  | { readonly type: 'configuration'; readonly configuration: Configuration }
  | { readonly type: 'state'; readonly state: State }
  | { readonly type: 'update'; readonly command: Command };

export function isAfter(a: Position, b: Position): boolean {
  return a.epoch === b.epoch ? a.sequence > b.sequence : a.epoch > b.epoch;
}

export class Storage {
  /** The node ignores the primaries of earlier epochs. */
  promisedEpoch = 0;
  configuration: Configuration = { epoch: 0, sequence: 0, inSync: [...NODES.keys()] };
  position: Position = { epoch: 0, sequence: 0 };
  /** With all updates up to `position`, whether or not they are acknowledged. */
  registers: Registers = new Map();
  readonly #wal = new WriteAheadLog<Change>((change) => this.#apply(change));

  get state(): State {
    return { ...this.position, registers: [...this.registers] };
  }

  save(change: Change): void {
    this.#wal.append(change);
    this.#apply(change);
    if (this.#wal.isLong) this.#compact();
  }

  #compact(): void {
    this.#wal.rewrite([
      { type: 'promise', epoch: this.promisedEpoch },
      { type: 'configuration', configuration: this.configuration },
      { type: 'state', state: this.state },
    ]);
  }

  #apply(change: Change): void {
    if (change.type === 'promise') this.promisedEpoch = change.epoch;
    else if (change.type === 'configuration') this.configuration = change.configuration;
    else if (change.type === 'state') {
      const { registers, ...position } = change.state;
      this.position = position;
      this.registers = new Map(registers);
    } else {
      execute(this.registers, change.command);
      this.position = { ...this.position, sequence: this.position.sequence + 1 };
    }
  }
}
