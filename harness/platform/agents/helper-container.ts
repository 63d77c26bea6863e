/**
 * A helper container runs the base image, mounts volumes of nodes, and runs a splitbrain script on them. The script
 * therefore works whether a node is running, paused or down. An in-memory volume also keeps its files while the helper
 * runs. A helper starts on first use, carries the run's labels and is removed with the run.
 */
import type Docker from 'dockerode';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { bundleScript } from '../bundle.ts';
import { Container } from '../docker/container.ts';
import { Agent, type Remote } from './agent.ts';
import type { DockerEngine } from '../docker/engine.ts';
import { labelsFor } from '../docker/labels.ts';

const SCRIPT_PATH = '/splitbrain/keeper.mjs';

export interface HelperSite {
  readonly engine: DockerEngine;
  /** The base image. Undefined until the cluster has started. */
  readonly image: () => string | undefined;
  readonly runId: string;
}

interface HelperJob {
  /** What it works on, for names and messages: `disks`. */
  readonly name: string;
  /** URL of a module that serves an object (agent.ts). */
  readonly script: string;
  readonly mounts: Docker.MountSettings[];
  readonly hostConfig?: Docker.HostConfig;
}

export class HelperContainer<Served> {
  readonly start = memoizeSuccess(() => this.#start());
  readonly #site: HelperSite;
  readonly #job: HelperJob;
  readonly #agents = new Map<string, () => Promise<Agent<Served>>>();

  constructor(site: HelperSite, job: HelperJob) {
    this.#site = site;
    this.#job = job;
  }

  /** A proxy for the script's object for this directory. Each directory has its own process, so none blocks another. */
  at(directory: string, ...settings: string[]): Remote<Served> {
    const command = ['node', SCRIPT_PATH, directory, ...settings];
    const startAgent = async (): Promise<Agent<Served>> =>
      new Agent(await (await this.start()).spawn(command));
    const ensureAgent = this.#agents.getOrInsertComputed(directory, () => memoizeSuccess(startAgent));
    return (method, ...args) =>
      ensureAgent().then((agent) =>
        agent.call(method, ...args).catch((error: unknown) => {
          throw new HarnessError(`${messageOf(error)} (${method} in ${directory})`, { cause: error });
        }),
      );
  }

  async #start(): Promise<Container> {
    const { engine, runId } = this.#site;
    const { name, script, mounts, hostConfig } = this.#job;
    const image = this.#site.image();
    if (image === undefined)
      throw new HarnessError(`Cannot access the nodes' ${name}, because the nodes have not been started.`);
    const files = new Map([[SCRIPT_PATH, await bundleScript(script)]]);
    const container = await Container.make(engine, `the helper container for the ${name}`, {
      Image: image,
      // Containers of nodes have a hyphen in place of the dot, so a node called `disks` does not clash.
      name: `splitbrain-${runId}.${name}`,
      Cmd: ['sleep', 'infinity'],
      Labels: labelsFor(runId),
      HostConfig: { ...hostConfig, NetworkMode: 'none', Mounts: mounts },
    });
    await container.putFiles(files);
    await container.start();
    return container;
  }
}

/** Does the work at the first call, and again only if it has failed. */
function memoizeSuccess<T>(work: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined;
  return () =>
    (result ??= work().catch((error: unknown) => {
      result = undefined;
      throw error;
    }));
}
