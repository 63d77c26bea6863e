/**
 * A node that runs in a container beside local processes. Its ports are published on loopback, so the proxies in front
 * of it take it for one more local program.
 *
 * All else goes through Docker's API. Docker Desktop keeps containers in a virtual machine, where this machine reaches
 * neither their addresses nor their processes, and where mounted files have other owners.
 */
import assert from 'node:assert/strict';
import { posix } from 'node:path';
import type { NodeState } from '../../cluster/cluster.ts';
import { LOOPBACK, type ReservedPort, reservePort } from '../../cluster/ports.ts';
import { Container } from '../../platform/docker/container.ts';
import type { EngineRun } from '../../platform/engine-run.ts';
import type { NodeId } from '../../node/program.ts';
import type { Site } from '../deployment.ts';
import { furnish } from '../pods/files.ts';
import { addressesAt } from '../pods/holder.ts';
import { describeContainer, explainRefusal } from '../pods/pod.ts';
import { Program } from '../pods/program.ts';
import { CONFIG, containerOf } from '../pods/service.ts';
import type { ContainerSpec, PodSpec } from '../pods/spec.ts';
import type { Placement, Role } from '../system.ts';
import { copyOut } from './container-files.ts';
import { findListener, staysConnected } from './container-ports.ts';

export interface ContainerNodePlan {
  readonly run: EngineRun;
  readonly network: string;
  readonly role: Role;
  readonly spec: PodSpec & { readonly data: string };
  /** The name of the image in Docker. */
  readonly image: string;
  readonly site: Site;
}

export class ContainerNode {
  readonly id: NodeId;
  /** The ports of this machine, by name. They keep other runs away, also while the node is down. */
  readonly ports = new Map<string, ReservedPort>();
  readonly #plan: ContainerNodePlan;
  #inside: ContainerSpec = {};
  #made: Program | undefined;
  #isDown = true;

  constructor(plan: ContainerNodePlan) {
    this.id = plan.spec.id;
    this.#plan = plan;
  }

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

  /** Makes the container, with its files. */
  async make(peers: Omit<Placement, 'data' | 'config' | 'listen'>): Promise<void> {
    const { run, role, spec, image, site } = this.#plan;
    const listen = addressesAt('0.0.0.0', spec.ports);
    const inside = containerOf(role, { ...peers, data: spec.data, config: CONFIG, listen });
    this.#inside = inside;
    const options = describeContainer({ runId: run.id, spec, inside, image });
    const bindings = this.#listBindings();
    try {
      const container = await Container.make(run.engine, `the container of ${this.id}`, {
        ...options,
        ExposedPorts: Object.fromEntries(Object.keys(bindings).map((port) => [port, {}])),
        HostConfig: { ...options.HostConfig, NetworkMode: this.#plan.network, PortBindings: bindings },
      });
      await furnish(container, inside, spec.data, spec.initialData);
      this.#made = new Program(container, {
        log: site.log(this.id),
        restart: undefined,
        tty: false,
        mayComplete: false,
        onStart: () => (this.#isDown = false),
        causeOfExit: () => void (this.#isDown = true),
        causeOfRestart: () => undefined,
        stopped: site.stopped,
      });
    } catch (error) {
      throw explainRefusal(error, this.#plan);
    }
  }

  start(): Promise<void> {
    return this.#program.start().catch((error: unknown) => {
      throw explainRefusal(error, this.#plan);
    });
  }

  async state(): Promise<NodeState> {
    return this.#made?.state() ?? 'down';
  }

  kill(): Promise<void> {
    return this.#program.kill();
  }

  terminate(graceMs: number): Promise<void> {
    return this.#program.terminate(graceMs);
  }

  pause(): Promise<void> {
    return this.#program.pause();
  }

  resume(): Promise<void> {
    return this.#program.resume();
  }

  ending(): Promise<string> {
    return this.#program.ending();
  }

  async isListening(): Promise<boolean> {
    if (this.#isDown) return false;
    const listener = await this.#findListener();
    const [{ port }] = this.ports.values();
    return listener === undefined ? staysConnected(port) : listener === 'reachable';
  }

  async hint(): Promise<string | undefined> {
    const [port] = this.#plan.spec.ports.values();
    const listener = await this.#findListener();
    if (listener === 'none') return `nothing listens on port ${port} in its container`;
    if (listener !== 'loopback') return undefined;
    return `it listens only on its container's loopback, which nothing can reach; make it listen on 0.0.0.0:${port}`;
  }

  /** Leaves out the target's own `files` and `volumes`, which may hold secrets. */
  async storeData(directory: string): Promise<void> {
    const program = this.#made;
    const { data, mounts = [] } = this.#plan.spec;
    const supplied = [...Object.keys(this.#inside.files ?? {}), ...mounts.map(({ target }) => target)];
    const secrets = supplied.map((path) => posix.relative(data, path));
    await program?.whileStill(() => copyOut(program.container, data, directory, secrets));
  }

  /** The container itself is removed with everything else that has the run's label. */
  stop(): Promise<void> {
    this.#made = undefined;
    this.#isDown = true;
    for (const port of this.ports.values()) port.release();
    return Promise.resolve();
  }

  get #program(): Program {
    assert(this.#made !== undefined, `${this.id} has no container yet`);
    return this.#made;
  }

  #findListener(): ReturnType<typeof findListener> {
    const [port] = this.#plan.spec.ports.values();
    return findListener(this.#plan.run.engine, this.#program.container.id, port);
  }

  /** Several names may share a port of the container. */
  #listBindings(): Record<string, { HostIp: string; HostPort: string }[]> {
    const bindings: Record<string, { HostIp: string; HostPort: string }[]> = {};
    for (const [name, { port }] of this.ports)
      (bindings[`${this.#plan.spec.ports.get(name)}/tcp`] ??= []).push({
        HostIp: LOOPBACK,
        HostPort: String(port),
      });
    return bindings;
  }
}
