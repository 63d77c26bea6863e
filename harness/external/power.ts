/**
 * Power loss for the nodes of an external system, as processes or in containers. In a test that needs it, each data
 * directory lies on a disk of its own (platform/process/loop-disk.ts), which the harness mounts on its machine.
 *
 * A program that acknowledges a write while its sync is still under way is exposed for a millisecond, which a cut
 * hardly ever hits. So the node's syncs are held back for a moment first, as on a disk that is busy.
 */
import { UsageError, messageOf } from '../base/errors.ts';
import type { JsonObject } from '../base/json.ts';
import { oneAtATime, settleAll } from '../base/settle.ts';
import { sleep } from '../base/time.ts';
import type { DiskTrouble, Parts } from '../cluster/cluster.ts';
import type { Interception } from '../cluster/file-calls.ts';
import type { DiskFaults } from '../platform/disk-faults.ts';
import { LOOP_MIB_MIN, LoopDisk, explainLoopDiskFailure } from '../platform/process/loop-disk.ts';
import type { RunMarks } from '../platform/process/marks.ts';
import type { NodeId } from '../node/program.ts';
import type { Site } from './deployment.ts';

/** The image is sparse, so only the part in use takes space. */
const DISK_MIB = 4096;
/** Long enough for some writes to arrive, and too short for most systems to elect another leader. */
export const HOLD_MS = 250;

type Disks = DiskFaults & Pick<Parts['disks'], 'break'>;

interface PoweredDisk {
  readonly disk: LoopDisk;
  /** Cuts and other faults change the files one after another. */
  readonly serially: ReturnType<typeof oneAtATime>;
  trouble?: DiskTrouble;
  /** The response to the probe `power`. */
  lastCut?: JsonObject;
}

export class Power {
  /** The deployment's other disk faults. Their damage is durable, so that a cut neither undoes nor worsens it. */
  readonly disks: Disks;
  readonly #inner: Disks;
  readonly #site: Pick<Site, 'kill'>;
  readonly #poweredDisks = new Map<NodeId, PoweredDisk>();
  readonly #fileCalls: Parts['fileCalls'] | string;

  /** @param fileCalls holds back syncs, or says why this machine cannot */
  constructor(disks: Disks, site: Pick<Site, 'kill'>, fileCalls: Parts['fileCalls'] | string) {
    this.#fileCalls = fileCalls;
    this.#inner = disks;
    this.#site = site;
    this.disks = {
      flip: (node, places) => this.#durably(node, () => disks.flip(node, places)),
      unflip: (node, bits) => this.#durably(node, () => disks.unflip(node, bits)),
      truncate: (node, places) => this.#durably(node, () => disks.truncate(node, places)),
      swap: (node, pairs) => this.#durably(node, () => disks.swap(node, pairs)),
      load: (saved) => this.#durably(saved.node, () => disks.load(saved)),
      wipe: (node) => this.#durably(node, () => disks.wipe(node)),
      save: (node) => this.inTurn(node, () => disks.save(node)),
      ...(disks.break && { break: (node, trouble) => this.inTurn(node, () => this.#break(node, trouble)) }),
    };
  }

  /** Makes the node's disk, and returns the path of its empty data directory. Removing the marks removes the disk. */
  mount(node: NodeId, marks: RunMarks, sizeMiB = DISK_MIB): string {
    if (sizeMiB < LOOP_MIB_MIN)
      throw new UsageError(`system.diskMiB: the power fault needs at least ${LOOP_MIB_MIN}, not ${sizeMiB}`);
    try {
      const disk = new LoopDisk(marks.privateDirectory(node, 'disk'), sizeMiB);
      this.#poweredDisks.set(node, { disk, serially: oneAtATime() });
      return disk.data;
    } catch (error) {
      const message = `the power fault cannot be injected, because ${explainLoopDiskFailure(error)}`;
      throw new UsageError(message, { cause: error });
    }
  }

  /** Call when the test begins. A real machine would have written the files of its installation long ago. */
  flush(): Promise<void> {
    return settleAll(
      [...this.#poweredDisks.keys()].map((node) => this.#durably(node, () => Promise.resolve())),
    );
  }

  async cut(node: NodeId, onPowerOff?: () => void): Promise<void> {
    const powered = this.#poweredDisks.get(node);
    if (powered === undefined)
      throw new UsageError(
        "The nodes were started without support for the power fault: add it to `abilities` in the test's plan.",
      );
    await powered.serially(async () => {
      const { disk, trouble = {} } = powered;
      const isFull = trouble.full === true;
      let hadFiles = false;
      // A string is the reason why the syncs could not be held, which the probe reports in place of their count.
      const hold = await this.#holdSyncs(node);
      try {
        const isLost = await disk.cut(async () => {
          await this.#site.kill(node);
          onPowerOff?.();
          hadFiles = disk.hasFiles;
          // Restoring the synced state of the files needs free space.
          if (isFull) await this.#inner.break?.(node, {});
        });
        const heldSyncs = typeof hold === 'string' ? hold : (await hold.met()).count;
        powered.lastCut = { isLost, hadFiles, heldSyncs };
      } finally {
        if (typeof hold !== 'string') await hold.end();
        if (isFull) await this.#inner.break?.(node, trouble);
      }
    });
  }

  probe(node: NodeId): JsonObject {
    return this.#poweredDisks.get(node)?.lastCut ?? {};
  }

  /** Runs work that needs the node's files, after any cut that is under way. */
  inTurn<T>(node: NodeId, work: () => Promise<T>): Promise<T> {
    return this.#poweredDisks.get(node)?.serially(work) ?? work();
  }

  /** Waits for the cuts that are under way, which must end before the disks are removed. */
  async idle(): Promise<void> {
    for (const node of this.#poweredDisks.keys()) await this.inTurn(node, () => Promise.resolve());
  }

  /** Returns the reason if the syncs cannot be held back. */
  async #holdSyncs(node: NodeId): Promise<Interception | string> {
    const calls = this.#fileCalls;
    const hold =
      typeof calls === 'string' ? calls : await calls.intercept(node, { effect: 'hold' }).catch(messageOf);
    if (typeof hold !== 'string') await sleep(HOLD_MS);
    return hold;
  }

  async #break(node: NodeId, trouble: DiskTrouble): Promise<void> {
    await this.#inner.break?.(node, trouble);
    const powered = this.#poweredDisks.get(node);
    if (powered !== undefined) powered.trouble = trouble;
  }

  /** Changes the node's files, and then syncs them, so that the change survives a cut. */
  #durably<T>(node: NodeId, change: () => Promise<T>): Promise<T> {
    return this.inTurn(node, async () => {
      const result = await change();
      await this.#poweredDisks.get(node)?.disk.flush();
      return result;
    });
  }
}
