/**
 * Damages, copies and empties the disks of nodes from outside. Disks are volumes, and one helper container mounts them
 * all. The work is done there (disk-main.ts), so no file has to be copied to the harness.
 */
import { HarnessError } from '../../base/errors.ts';
import { moduleBeside } from '../../base/module-url.ts';
import type { NodeId } from '../../node/program.ts';
import type {
  DiskTrouble,
  FlippedBit,
  NodeState,
  SavedDisk,
  SwappedBlocks,
  TruncatedFile,
} from '../../cluster/cluster.ts';
import type { NodeFaultInjector } from '../../cluster/node-faults.ts';
import type { Disk } from './disk-main.ts';
import { HelperContainer, type HelperSite } from './helper-container.ts';
import type { Remote } from './remote.ts';
import { type Volume, volumeMount, volumeOf } from '../docker/volumes.ts';

export interface DisksOptions extends HelperSite {
  /** All nodes, spares included. */
  readonly nodes: readonly NodeId[];
  /** The volumes of nodes, where they differ from `volumeOf`. */
  readonly volumes?: ReadonlyMap<NodeId, Volume>;
  readonly state: (node: NodeId) => Promise<NodeState>;
  /** Makes disks full, failing or slow. Node programs cause these faults in themselves. */
  readonly injector: Pick<NodeFaultInjector, 'disks'>;
}

export class Disks {
  readonly #options: DisksOptions;
  readonly #helper: HelperContainer<Disk>;
  #saved = 0;

  constructor(options: DisksOptions) {
    const { runId, nodes, volumes } = options;
    this.#options = options;
    this.#helper = new HelperContainer(options, {
      name: 'disks',
      script: moduleBeside(import.meta.url, './disk-main'),
      mounts: nodes.map((node) => volumeMount(volumes?.get(node) ?? volumeOf(runId, node), `/disks/${node}`)),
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
    return this.#options.volumes?.get(node)?.sizeMiB;
  }

  break(node: NodeId, trouble: DiskTrouble): Promise<void> {
    return this.#options.injector.disks.break(node, trouble);
  }

  flip(node: NodeId, places: readonly number[]): Promise<readonly FlippedBit[]> {
    return this.of(node)('flip', places);
  }

  unflip(node: NodeId, bits: readonly FlippedBit[]): Promise<void> {
    return this.of(node)('unflip', bits);
  }

  truncate(node: NodeId, places: readonly number[]): Promise<readonly TruncatedFile[]> {
    return this.of(node)('truncate', places);
  }

  swap(node: NodeId, pairs: readonly (readonly [number, number])[]): Promise<readonly SwappedBlocks[]> {
    return this.of(node)('swap', pairs);
  }

  async save(node: NodeId): Promise<SavedDisk> {
    const id = ++this.#saved;
    await this.of(node)('save', id);
    return { node, id };
  }

  async load({ node, id }: SavedDisk): Promise<void> {
    await this.#requireDown(node, 'put back');
    await this.of(node)('load', id);
  }

  async wipe(node: NodeId): Promise<void> {
    await this.#requireDown(node, 'emptied');
    await this.of(node)('wipe');
  }

  async #requireDown(node: NodeId, what: string): Promise<void> {
    const state = await this.#options.state(node);
    if (state !== 'down')
      throw new HarnessError(`Node ${node} is ${state}: only the disk of one that is down can be ${what}.`);
  }
}
