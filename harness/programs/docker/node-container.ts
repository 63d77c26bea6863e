/**
 * One node as a container. testcontainers creates and starts it. Its builder has no methods for a fixed address, a port
 * on one address only or a labelled volume, so these are set in the options that it passes on to the engine.
 *
 * The container is started through the harness's own connection to the engine (platform/docker/engine.ts), with the
 * client that the library would create for it.
 *
 * Import this module late: the library takes a while to load, and most commands do not need it.
 */
import { GenericContainer, type WaitStrategy } from 'testcontainers';
import { DockerContainerClient } from 'testcontainers/build/container-runtime/clients/container/docker-container-client.js';
import type { DockerEngine } from '../../platform/docker/engine.ts';
import { labelsFor } from '../../platform/docker/labels.ts';
import {
  CAPABILITIES,
  CLIENT_PORT,
  DATA_DIRECTORY,
  START_PATH,
  STOP_TIMEOUT_S,
} from '../../platform/docker/layout.ts';
import { createVolumes, volumeMount, describeNodeVolume } from '../../platform/docker/volumes.ts';
import type { Infrastructure } from '../../platform/engine-run.ts';
import type { NodeId } from '../../node/program.ts';

const START_TIMEOUT_MS = 60_000;

export interface NodeContainerOptions {
  readonly id: NodeId;
  readonly infra: Infrastructure;
  readonly ip: string;
  /** The port of the engine's machine on which the client port is published. */
  readonly port: number;
  readonly memoryMiB: number;
  /** Files that exist from the container's first moment: text by absolute path. */
  readonly files: ReadonlyMap<string, string>;
  /** Called with the container's id once it is made, before it starts. */
  readonly onCreated: (id: string) => void;
}

/** The cluster waits for the node itself, in the same way at a start and a restart. */
const DO_NOT_WAIT: WaitStrategy = {
  waitUntilReady: () => Promise.resolve(),
  withStartupTimeout: () => DO_NOT_WAIT,
  isStartupTimeoutSet: () => true,
  getStartupTimeout: () => 0,
};

export class NodeContainer extends GenericContainer {
  readonly #onCreated: (id: string) => void;

  constructor(options: NodeContainerOptions) {
    const { runId, image, network, published } = options.infra;
    super(image);
    this.#onCreated = options.onCreated;
    this.withCommand(['sh', START_PATH])
      .withName(`splitbrain-${runId}-${options.id}`)
      .withLabels(labelsFor(runId, options.id))
      .withWorkingDir(DATA_DIRECTORY)
      .withCopyContentToContainer([...options.files].map(([target, content]) => ({ content, target })))
      .withAddedCapabilities(...CAPABILITIES)
      .withNetworkMode(network.name)
      .withWaitStrategy(DO_NOT_WAIT);
    // The library puts the prefix of a mirror before image names, and this image is in no registry.
    this.createOpts.Image = image;
    this.createOpts.StopTimeout = STOP_TIMEOUT_S;
    this.createOpts.NetworkingConfig = {
      EndpointsConfig: { [network.name]: { IPAMConfig: { IPv4Address: options.ip } } },
    };
    this.createOpts.ExposedPorts = { [`${CLIENT_PORT}/tcp`]: {} };
    this.hostConfig.PortBindings = {
      [`${CLIENT_PORT}/tcp`]: [{ HostIp: published.boundTo, HostPort: String(options.port) }],
    };
    this.hostConfig.Mounts = [volumeMount(describeNodeVolume(runId, options.id), DATA_DIRECTORY)];
    this.hostConfig.Memory = options.memoryMiB * 2 ** 20;
    // The limit is the same with swap as without: a node that uses up its memory must die, not become slow.
    this.hostConfig.MemorySwap = this.hostConfig.Memory;
  }

  /** Creates the container too. Rejects with an EngineError if the engine refuses or does not respond in time. */
  async startOn(engine: DockerEngine): Promise<void> {
    await createVolumes(engine, this.hostConfig.Mounts);
    await engine.within(START_TIMEOUT_MS).ask('start a container', async (docker) => {
      const address = { address: '127.0.0.1', family: 4 };
      const client = {
        container: new DockerContainerClient(docker),
        info: { containerRuntime: { host: address.address, hostIps: [address] } },
      };
      // The library's own `start` looks for an engine, and removes a container that fails, with its log. It calls this
      // private method in between. Check it when the library is updated.
      const start = this['startCreatedContainer'] as (...args: object[]) => Promise<unknown>;
      const container = await client.container.create({ ...this.createOpts, HostConfig: this.hostConfig });
      await start.call(this, client, container);
    });
  }

  protected override containerCreated(id: string): Promise<void> {
    this.#onCreated(id);
    return Promise.resolve();
  }
}
