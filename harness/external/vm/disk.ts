/**
 * A node's disk: ext4 on a RAM disk of the guest, with the device mapper in between (guest/layout.ts).
 *
 * A power loss first suspends the device, so that syncs wait, as on a busy disk. The node is then killed, and all
 * writes that have waited fail. A new mount shows only what had reached the RAM disk, after ext4 has replayed its
 * journal.
 */
import type { JsonObject } from '../../base/json.ts';
import type { GuestFiles } from './guest/files.ts';
import type { Guest } from './guest/guest.ts';
import { CANARY, DISK_OPTIONS, DISK_SECTORS, type Slot } from './guest/layout.ts';
import { OPEN, packInts, packLongs } from './guest/linux.ts';

/** `struct dm_ioctl` and `struct dm_target_spec` */
const MAPPER = { headerBytes: 312, nameOffset: 48, version: 4, typeBytes: 16, parameterBytes: 64 };
const REQUEST = { suspendOrResume: 0xc138_fd06, loadTable: 0xc138_fd09 };
/** Suspends without syncing the file system, and without waiting for writes. */
const SUSPEND_AT_ONCE = (1 << 1) | (1 << 10) | (1 << 11);

export class GuestDisk {
  /** The node's data directory, as the agent sees it. */
  readonly data: string;
  /** Responds to the probe `power`, which is about the latest cut. */
  lastCut: JsonObject = {};
  readonly #guest: Guest;
  readonly #files: GuestFiles;
  readonly #disk: Slot['disk'];
  readonly #canary: string;
  #hadFiles = false;
  #isPowered = true;

  constructor(guest: Guest, files: GuestFiles, { disk }: Slot) {
    this.#guest = guest;
    this.#files = files;
    this.#disk = disk;
    this.#canary = `${disk.path}/${CANARY.name}`;
    this.data = `${disk.path}/data`;
  }

  hasFiles(): boolean {
    return this.#files.hasFiles(this.data);
  }

  /** The node must be down. */
  wipe(): void {
    this.#files.empty(this.data);
    this.flush();
  }

  /** Call at the end of a run. Makes the disk usable again, and returns whether a power loss was in progress. */
  reconnect(): boolean {
    if (!this.#isPowered) this.#switchTo('linear', `${this.#disk.ram} 0`);
    return !this.#isPowered;
  }

  /** Call at the end of a run. */
  copyOut(to: string, except: readonly string[]): void {
    this.reconnect();
    this.#files.copyOut(this.data, to, except);
  }

  flush(): void {
    this.#files.withFile(this.#disk.path, OPEN.read, (file) => this.#guest.call('syncfs', file));
  }

  /** Until `dropWrites`, the agent must not touch the disk, or it would wait for ever. */
  holdWrites(): void {
    this.#hadFiles = this.hasFiles();
    this.#isPowered = false;
    // This write is never synced. If `powerOn` finds the old content, the power loss has really lost data.
    this.#files.write(this.#canary, CANARY.synced.toUpperCase(), OPEN.write);
    this.#control(REQUEST.suspendOrResume, SUSPEND_AT_ONCE);
  }

  /** Fails all writes, so that the processes that wait for them can die. */
  dropWrites(): void {
    this.#switchTo('error', '');
  }

  /** Call when nothing uses the disk any more. */
  powerOn(): void {
    const { device, path, ram } = this.#disk;
    this.#guest.call('umount', path, 0);
    this.#switchTo('linear', `${ram} 0`);
    this.#guest.call('mount', device, path, 'ext4', 0, DISK_OPTIONS);
    this.#isPowered = true;
    const isLost = this.#files.readText(this.#canary) === CANARY.synced;
    this.lastCut = { hadFiles: this.#hadFiles, isLost, heldSyncs: 0 };
  }

  #switchTo(type: string, parameters: string): void {
    const target = Buffer.concat([
      packLongs(0, DISK_SECTORS, 0),
      Buffer.concat([Buffer.from(type)], MAPPER.typeBytes),
      Buffer.concat([Buffer.from(parameters)], MAPPER.parameterBytes),
    ]);
    this.#control(REQUEST.loadTable, 0, target);
    this.#control(REQUEST.suspendOrResume, 0);
  }

  #control(request: number, flags: number, target = Buffer.alloc(0)): void {
    const { headerBytes, version, nameOffset } = MAPPER;
    const bytes = headerBytes + target.length;
    const targets = Number(target.length > 0);
    const header = Buffer.concat(
      [packInts(version, 0, 0, bytes, headerBytes, targets, 0, flags)],
      headerBytes,
    );
    header.write(this.#disk.name, nameOffset);
    const structure = Buffer.concat([header, target]);
    this.#files.withFile('/dev/mapper/control', OPEN.read, (file) =>
      this.#guest.call('ioctl', file, request, structure),
    );
  }
}
