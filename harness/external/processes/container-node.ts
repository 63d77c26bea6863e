/** A container beside local processes that splitbrain makes from the role's image. Docker publishes its ports. */
import { posix } from 'node:path';
import { LOOPBACK } from '../../cluster/ports.ts';
import { Container } from '../../platform/docker/container.ts';
import type { EngineRun } from '../../platform/engine-run.ts';
import { SDK_OUTPUT } from '../assertions/file.ts';
import type { Site } from '../deployment.ts';
import { locateAssertions } from '../pods/assertions.ts';
import { writeContainerFiles, readText } from '../pods/files.ts';
import { addressesAt } from '../pods/holder.ts';
import { describeContainer, explainRefusal } from '../pods/pod.ts';
import { CONFIG, containerOf } from '../pods/service.ts';
import type { ContainerSpec, PodSpec } from '../pods/spec.ts';
import type { Placement, Role } from '../system.ts';
import { copyOut } from './container-files.ts';
import { ContainerMember } from './container-member.ts';

export interface ContainerNodePlan {
  readonly run: EngineRun;
  readonly network: string;
  readonly role: Role;
  readonly spec: PodSpec & { readonly data: string };
  readonly image: string;
  readonly site: Site;
}

export class ContainerNode extends ContainerMember {
  protected innerPort: number;
  readonly #plan: ContainerNodePlan;
  #inside: ContainerSpec = {};

  constructor(plan: ContainerNodePlan) {
    super(plan.spec.id, plan.run, plan.site);
    [this.innerPort] = plan.spec.ports.values();
    this.#plan = plan;
  }

  async make(peers: Omit<Placement, 'data' | 'config' | 'listen'>): Promise<void> {
    const { run, role, spec, image } = this.#plan;
    const listen = addressesAt('0.0.0.0', spec.ports);
    const inside = containerOf(role, { ...peers, data: spec.data, config: CONFIG, listen });
    this.#inside = inside;
    const sdkFile = locateAssertions(this.id);
    const additions = { mounts: [], env: { [SDK_OUTPUT]: sdkFile } };
    const options = describeContainer({ runId: run.id, spec, inside, image, additions });
    const bindings = this.#listBindings();
    try {
      const container = await Container.make(run.engine, `the container of ${this.id}`, {
        ...options,
        ExposedPorts: Object.fromEntries(Object.keys(bindings).map((port) => [port, {}])),
        HostConfig: { ...options.HostConfig, NetworkMode: this.#plan.network, PortBindings: bindings },
      });
      // An entry point may switch to any user.
      const files = {
        files: { ...inside.files, [sdkFile]: '' },
        permissions: { [sdkFile]: { mode: 0o666 } },
      };
      await writeContainerFiles(container, files, spec.data, spec.initialData);
      const source = async (): Promise<string[]> => (await readText(container, sdkFile)).split('\n');
      this.watch(container, { source, isPolled: false });
    } catch (error) {
      throw explainRefusal(error, this.#plan);
    }
  }

  start(): Promise<void> {
    return this.program.start().catch((error: unknown) => {
      throw explainRefusal(error, this.#plan);
    });
  }

  /** Leaves out the target's own `files` and `volumes`, which may hold secrets. */
  async storeData(directory: string): Promise<void> {
    const program = this.made;
    const { data, mounts = [] } = this.#plan.spec;
    const supplied = [...Object.keys(this.#inside.files ?? {}), ...mounts.map(({ target }) => target)];
    const secrets = supplied.map((path) => posix.relative(data, path));
    await program?.whileStill(() => copyOut(program.container, data, directory, secrets));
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
