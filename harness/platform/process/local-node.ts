/** A node that runs as processes of this machine, across restarts. Subclasses start each incarnation. */
import { HarnessError } from '../../base/errors.ts';
import type { NodeState } from '../../cluster/cluster.ts';
import type { GroupMember } from '../../cluster/node-group.ts';
import { type ReservedPort, reservePort } from '../../cluster/ports.ts';
import type { NodeId } from '../../node/program.ts';
import type { NodeProcess } from './node-process.ts';

export abstract class LocalNode implements GroupMember {
  readonly id: NodeId;
  /** The reservations keep other runs from these ports, also while the node is down. */
  readonly ports = new Map<string, ReservedPort>();
  /** The latest incarnation, which may have exited. */
  protected process: NodeProcess | undefined;

  constructor(id: NodeId) {
    this.id = id;
  }

  /** As `process`, for a node that must have been started. */
  get incarnation(): NodeProcess {
    if (this.process === undefined) throw new HarnessError(`${this.id} has not been started`);
    return this.process;
  }

  get isDown(): boolean {
    return this.process?.isDown ?? true;
  }

  state(): NodeState {
    return this.process?.state() ?? 'down';
  }

  async kill(): Promise<void> {
    await this.process?.kill();
  }

  pause(): Promise<void> {
    return this.incarnation.pause();
  }

  resume(): Promise<void> {
    return this.incarnation.resume();
  }

  async reservePorts(names: readonly string[]): Promise<void> {
    this.releasePorts();
    for (const name of new Set(names)) this.ports.set(name, await reservePort());
  }

  protected releasePorts(): void {
    for (const port of this.ports.values()) port.release();
  }

  async whileStill<T>(act: () => T): Promise<T> {
    return this.process === undefined ? act() : this.process.whileStill(act);
  }
}
