/**
 * A node that runs in a container beside local processes. It has ports on loopback, so the proxies in front of it treat
 * it like a local program. The subclasses make the container.
 *
 * All else goes through Docker's API. Docker Desktop keeps containers in a virtual machine, where this machine reaches
 * neither their addresses nor their processes, and where mounted files have other owners.
 */
import assert from 'node:assert/strict';
import type { NodeState } from '../../cluster/cluster.ts';
import { type ReservedPort, reservePort } from '../../cluster/ports.ts';
import type { Container } from '../../platform/docker/container.ts';
import type { EngineRun } from '../../platform/engine-run.ts';
import type { NodeId } from '../../node/program.ts';
import type { Site } from '../deployment.ts';
import { Program, type ProgramOptions } from '../pods/program.ts';
import type { Placement } from '../system.ts';
import { findListener, staysConnected } from './container-ports.ts';

export abstract class ContainerMember {
  readonly id: NodeId;
  /** The ports of this machine, by name. They keep other runs away, also while the node is down. */
  readonly ports = new Map<string, ReservedPort>();
  protected readonly run: EngineRun;
  protected readonly site: Site;
  protected made: Program | undefined;
  /** The first port, as the program in the container knows it. */
  protected abstract innerPort: number;
  #isDown = true;

  constructor(id: NodeId, run: EngineRun, site: Site) {
    this.id = id;
    this.run = run;
    this.site = site;
  }

  /** Makes the container, before any program of the cluster starts. */
  abstract make(peers: Omit<Placement, 'data' | 'config' | 'listen'>): Promise<void>;
  abstract start(): Promise<void>;
  abstract storeData(directory: string): Promise<void>;

  get isDown(): boolean {
    return this.#isDown;
  }

  /** No process of this machine belongs to the node. */
  pids(): number[] {
    return [];
  }

  async reservePorts(names: readonly string[]): Promise<void> {
    for (const name of new Set(names)) this.ports.set(name, await reservePort());
  }

  async state(): Promise<NodeState> {
    return this.made?.state() ?? 'down';
  }

  kill(): Promise<void> {
    return this.program.kill();
  }

  terminate(graceMs: number): Promise<void> {
    return this.program.terminate(graceMs);
  }

  pause(): Promise<void> {
    return this.program.pause();
  }

  resume(): Promise<void> {
    return this.program.resume();
  }

  ending(): Promise<string> {
    return this.program.ending();
  }

  async isListening(): Promise<boolean> {
    if (this.#isDown) return false;
    const listener = await this.#findListener();
    const [{ port }] = this.ports.values();
    return listener === undefined ? staysConnected(port) : listener === 'reachable';
  }

  async hint(): Promise<string | undefined> {
    const port = this.innerPort;
    const listener = await this.#findListener();
    if (listener === 'none') return `nothing listens on port ${port} in its container`;
    if (listener !== 'loopback') return undefined;
    return `it listens only on its container's loopback, which nothing can reach; make it listen on 0.0.0.0:${port}`;
  }

  /** The container itself is removed with everything else that has the run's label. */
  stop(): Promise<void> {
    this.made = undefined;
    this.#isDown = true;
    for (const port of this.ports.values()) port.release();
    return Promise.resolve();
  }

  protected watch(container: Container, assertions?: ProgramOptions['assertions']): void {
    this.made = new Program(container, {
      log: this.site.log(this.id),
      restart: undefined,
      tty: false,
      mayComplete: false,
      onStart: () => (this.#isDown = false),
      causeOfExit: () => void (this.#isDown = true),
      causeOfRestart: () => undefined,
      assertions,
      stopped: this.site.stopped,
    });
  }

  protected get program(): Program {
    assert(this.made !== undefined, `${this.id} has no container yet`);
    return this.made;
  }

  #findListener(): ReturnType<typeof findListener> {
    return findListener(this.run.engine, this.program.container.id, this.innerPort);
  }
}
