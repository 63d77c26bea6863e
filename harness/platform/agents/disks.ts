/**
 * Damages, copies and empties the disks of nodes from outside. Disks are volumes, and one helper container mounts them
 * all. The work is done there (disk-main.ts), so no file has to be copied to the harness.
 */
import { moduleBeside } from '../../base/module-url.ts';
import type { NodeId } from '../../node/program.ts';
import type { NodeState } from '../../cluster/cluster.ts';
import { type DiskFaults, createDiskFaults } from '../disk-faults.ts';
import type { Remote } from './agent.ts';
import type { Disk } from './disk-main.ts';
import { HelperContainer, type HelperSite } from './helper-container.ts';
import { type Volume, volumeMount, describeNodeVolume } from '../docker/volumes.ts';

export interface DisksOptions extends HelperSite {
  /** All nodes, spares included. */
  readonly nodes: readonly NodeId[];
  /** The volumes of nodes, where they differ from `describeNodeVolume`. */
  readonly volumes?: ReadonlyMap<NodeId, Volume>;
  readonly state: (node: NodeId) => Promise<NodeState>;
}

export class Disks {
  readonly faults: DiskFaults;
  readonly #volumes: DisksOptions['volumes'];
  readonly #helper: HelperContainer<Disk>;

  constructor(options: DisksOptions) {
    const { runId, nodes, volumes } = options;
    this.#volumes = volumes;
    this.faults = createDiskFaults((node) => this.of(node), options.state);
    this.#helper = new HelperContainer(options, {
      name: 'disks',
      script: moduleBeside(import.meta.url, './disk-main'),
      mounts: nodes.map((node) =>
        volumeMount(volumes?.get(node) ?? describeNodeVolume(runId, node), `/disks/${node}`),
      ),
    });
  }

  /** Creates the volumes and keeps them mounted. If a volume has a size, call this before creating its node. */
  async mount(): Promise<void> {
    await this.#helper.start();
  }

  of(node: NodeId): Remote<Disk> {
    return this.#helper.at(`/disks/${node}`, String(this.sizeMiB(node) ?? 0));
  }

  /** Undefined unless the test may fill the disk. */
  sizeMiB(node: NodeId): number | undefined {
    return this.#volumes?.get(node)?.sizeMiB;
  }
}
