/**
 * What a run needs in the engine before its first container: the base image, a network, and an address for published
 * ports. At its end, the run removes everything that carries its label.
 */
import { HarnessError, messageOf } from '../base/errors.ts';
import type { Cluster, ClusterPlan } from '../cluster/cluster.ts';
import { findCgroupLacks } from './docker/cgroups.ts';
import { findEngine, type DockerEngine } from './docker/engine.ts';
import { ensureImage } from './image/image.ts';
import { labelsFor } from './docker/labels.ts';
import { createNetwork, type RunNetwork, type Subnet } from './docker/network.ts';
import { findPublishedPorts, type PublishedPorts } from './docker/reach.ts';
import { removeRun } from './docker/reap.ts';

export interface Infrastructure {
  readonly engine: DockerEngine;
  readonly runId: string;
  readonly image: string;
  readonly network: RunNetwork;
  readonly published: PublishedPorts;
}

/** Only tests set `engine` and `published`. */
export interface EngineOptions extends Partial<Pick<Infrastructure, 'engine' | 'published'>> {
  readonly subnet?: Subnet | undefined;
}

export class EngineRun {
  /** The run's id, reduced to the characters that the engine allows in names. */
  readonly id: string;
  readonly engine: DockerEngine;
  /** The faults that this engine cannot inject. Known once the network is open. */
  lacks: Cluster['lacks'];
  readonly #published: PublishedPorts | undefined;
  readonly #subnet: Subnet | undefined;
  readonly #progress: ClusterPlan['progress'];
  #mayHaveResources = false;

  constructor({ runId, progress }: ClusterPlan, { engine = findEngine(), published, subnet }: EngineOptions) {
    this.id = runId.replaceAll(/[^\w.-]/g, '-');
    this.engine = engine;
    this.#published = published;
    this.#subnet = subnet;
    this.#progress = progress;
  }

  async prepare(signal: AbortSignal): Promise<Infrastructure> {
    const { engine, id: runId } = this;
    const progress = this.#progress;
    const image = await ensureImage(engine, { progress, signal });
    const network = await this.openNetwork(signal);
    const labels = labelsFor(runId);
    const published =
      this.#published ?? (await findPublishedPorts(network, { engine, image, labels, progress, signal }));
    return { engine, runId, image, network, published };
  }

  /** The part of `prepare` that every container needs. */
  async openNetwork(signal: AbortSignal): Promise<RunNetwork> {
    this.lacks = await findCgroupLacks(this.engine);
    if (signal.aborted) throw new HarnessError(`Run ${this.id} was stopped while it was starting.`);
    this.#mayHaveResources = true;
    return createNetwork(this.engine, this.id, labelsFor(this.id), this.#subnet);
  }

  /** Safe to repeat. Rejects with a HarnessError that lists what is left. */
  async remove(): Promise<void> {
    if (!this.#mayHaveResources) return;
    const { failed } = await removeRun(this.engine, labelsFor(this.id)).catch((error: unknown) => ({
      failed: [messageOf(error)],
    }));
    this.#mayHaveResources = failed.length > 0;
    if (!this.#mayHaveResources) return;
    throw new HarnessError(
      `Could not remove these Docker resources of run ${this.id}. ` +
        `The next run or \`splitbrain doctor --fix\` will remove them:\n` +
        failed.map((line) => `  - ${line}`).join('\n'),
    );
  }
}
