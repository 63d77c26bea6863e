/** The log of changes of a whole application: one log for each of its services (change.ts), moved together. */
import type { DatabaseAddress } from '../cluster/application.ts';
import type { Change, IdRange, LogOptions, ServiceLog, SqlLog } from '../databases/change.ts';
import { findKind } from './service-kinds.ts';

/** A moment, as a position in the log of each service. */
export type Position = readonly number[];

export class ChangeLog {
  /** By the name of the service. */
  readonly sql = new Map<string, SqlLog>();
  /** The services whose data is neither read nor taken back. */
  readonly unlogged: string[] = [];
  readonly #logs: ServiceLog[] = [];

  /** The log changes the databases, so splitbrain must have started them itself. */
  static async open(services: readonly DatabaseAddress[], options?: LogOptions): Promise<ChangeLog> {
    const log = new ChangeLog();
    try {
      for (const service of services) await log.#add(service, options);
    } catch (error) {
      await log.close();
      throw error;
    }
    return log;
  }

  mark(): Promise<Position> {
    return Promise.all(this.#logs.map((log) => log.mark()));
  }

  async read(since: Position): Promise<Change[]> {
    return (await Promise.all(this.#logs.map((log, at) => log.read(since[at])))).flat();
  }

  async undo(to: Position): Promise<void> {
    await Promise.all(this.#logs.map((log, at) => log.undo(to[at])));
  }

  /** Returns a function that brings back the present data, after undos that have reached no further than `since`. */
  async prepareRedo(since: Position): Promise<() => Promise<void>> {
    const redos = await Promise.all(this.#logs.map((log, at) => log.prepareRedo(since[at])));
    return async () => {
      await this.undo(since);
      await Promise.all(redos.map((redo) => redo()));
    };
  }

  findBarrier(position: Position): string | undefined {
    return this.#logs.map((log, at) => log.findBarrier?.(position[at])).find(Boolean);
  }

  listIds(since: Position): IdRange[] {
    return this.#logs.flatMap((log, at) => log.listIds?.(since[at]) ?? []);
  }

  async skipIds(ranges: readonly IdRange[]): Promise<void> {
    for (const log of this.#logs) await log.skipIds?.(ranges);
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#logs.map((log) => log.close()));
  }

  async #add(service: DatabaseAddress, options?: LogOptions): Promise<void> {
    const { name } = service;
    const log = await findKind(service).openLog?.(service, options);
    if (log === undefined) this.unlogged.push(name);
    else this.#logs.push(log);
    if (log !== undefined && 'schema' in log) this.sql.set(name, log);
  }
}
