/**
 * The disk of a simulated node, across restarts. As on a real node (harness/node/durable-file.ts), appends wait in
 * memory until a sync writes them, overlapping syncs share one write, and operations on one file take effect one after
 * another, each after a drawn time.
 *
 * A crash loses everything that was not synced. If a sync was under way, any number of its bytes may have reached the
 * disk, so even a kill can tear an append. A real kill does that only at the boundary of a page, and seldom. Here it
 * happens at any byte, so that short runs test a program's recovery. A replacement or removal under way has either
 * happened or not.
 *
 * After a power failure, the last sector of a torn write may be empty. After a failed change, the file refuses every
 * operation until the node restarts. Both rules are those of a real node.
 *
 * Damage changes the durable bytes (harness/cluster/damage.ts), as on real disks.
 */
import { defined } from '../base/json.ts';
import { type FileOperation, type SystemError, listDiskOperations, systemError } from '../node/disk-gate.ts';
import { requireFlatName, requireRange } from '../node/disk.ts';
import { outOfUse, perhapsEmptyLastSector } from '../node/durable-file.ts';
import type { ByteRange, NodeId } from '../node/program.ts';
import type { DiskTrouble, FlippedBit, LostBytes, SwappedBlocks, TruncatedFile } from '../cluster/cluster.ts';
import {
  applyEdit,
  flipBits,
  swapBlocks,
  truncateFiles,
  unflipBits,
  type Edit,
  type Damage,
} from '../cluster/damage.ts';
import { subjectOf, type Subject } from './event-queue.ts';
import type { MomentRandom } from './moment-random.ts';
import type { SimEntry } from './observer.ts';
import { drawMs, type Distribution, type SimSettings } from './options.ts';
import { EVENT, type World } from './world.ts';
import { filePattern } from '../cluster/file-calls.ts';

/** Called with the error of an operation, if any, and the bytes of a read. */
export type DiskAnswer = (error: Error | undefined, bytes?: Uint8Array) => void;

type DiskAction = Extract<SimEntry, { readonly what: 'disk' }>['action'];

/** The lines that made the appends of a run that is being diagnosed. */
const placesOfAppends = new WeakMap<Uint8Array, string>();

/** An operation on a file. */
interface Task {
  readonly takes: Distribution;
  /** The number of the event that asked for it. */
  asked?: number;
  begin?(): void;
  end(): void;
  /** Called when the node crashes between `begin` and `end`. */
  crash?(): void;
}

export interface SimDiskPlan {
  readonly node: NodeId;
  readonly world: World;
  readonly settings: SimSettings;
}

/** The faults of a disk, which all of its files share. */
type DiskFaults = Readonly<Pick<SimDisk, 'trouble' | 'limited'>>;

/** One file, across restarts. */
class SimFile {
  readonly #name: string;
  readonly #subject: Subject;
  readonly #world: World;
  readonly #node: NodeId;
  readonly #settings: SimSettings;
  readonly #random: MomentRandom;
  readonly #faults: DiskFaults;
  /** The durable bytes; undefined when the file does not exist. */
  #durable: Uint8Array[] | undefined;
  /** Counts replacements of the whole file, so that a bit flip is not undone in newer content. */
  #edition = 0;
  /** Whether a descriptor for appends is open. */
  #opened = false;
  /** The answer to every operation after a failed change, until the node restarts. */
  #outOfUse: Error | undefined;
  #committing: Uint8Array[] = [];
  #unsynced: Uint8Array[] = [];
  #tasks: Task[] = [];
  #current: Task | undefined;
  /** Callbacks for the next commit, which later syncs may join until it begins. */
  #nextCommit: DiskAnswer[] | undefined;

  constructor(name: string, { node, world, settings }: SimDiskPlan, faults: DiskFaults) {
    this.#name = name;
    this.#node = node;
    this.#faults = faults;
    this.#world = world;
    this.#settings = settings;
    this.#subject = subjectOf(`${node} ${name}`);
    this.#random = world.place(`disk/${node}/${name}`);
  }

  get durable(): Uint8Array | undefined {
    return this.#durable === undefined ? undefined : joined(this.#durable);
  }

  read(answer: DiskAnswer, range?: ByteRange): void {
    requireRange(range);
    const end = (): void => {
      const error = this.#outOfUse ?? this.#failure('read');
      const appended = [...this.#committing, ...this.#unsynced];
      const none = (this.#durable === undefined && appended.length === 0) || error !== undefined;
      const bytes = none ? undefined : joined([...(this.#durable ?? []), ...appended], range);
      this.#note('read', bytes?.length, error);
      // Real nodes read a Buffer too. The type matters, because a Buffer's `slice` makes no copy.
      answer(error, bytes && Buffer.from(bytes.buffer));
    };
    this.#enqueue({ takes: this.#settings.readMs, end });
  }

  append(bytes: Uint8Array): void {
    // A Buffer comes from a shared pool, so it is several times cheaper to create than a Uint8Array.
    const copy = Buffer.from(bytes);
    this.#unsynced.push(copy);
    const place = this.#world.observer?.locateCaller?.();
    if (place !== undefined) placesOfAppends.set(copy, place);
  }

  /** The latest unsynced append with its line. A crash that loses any bytes loses the end of that append. */
  describeUnsynced(): string | undefined {
    const last = this.#unsynced.at(-1) ?? this.#committing.at(-1);
    const place = last && placesOfAppends.get(last);
    return place && `a write to ${this.#name} at ${place}`;
  }

  sync(answer: DiskAnswer): void {
    if (this.#nextCommit !== undefined) {
      this.#nextCommit.push(answer);
      return;
    }
    const answers = (this.#nextCommit = [answer]);
    this.#enqueue({
      takes: this.#settings.syncMs,
      begin: () => {
        this.#nextCommit = undefined;
        this.#committing = this.#unsynced;
        this.#unsynced = [];
      },
      end: () => {
        const error = this.#committing.length === 0 ? this.#outOfUse : this.#failureOfChange('sync');
        if (error === undefined) this.#keep(this.#committing);
        this.#opened ||= error === undefined && this.#committing.length > 0;
        this.#note('sync', sizeOf(this.#committing), error);
        this.#committing = [];
        for (const done of answers) done(error);
      },
      crash: () => {
        if (this.#takesWrites) this.#keep(this.#torn(this.#committing));
      },
    });
  }

  replace(bytes: Uint8Array, answer: DiskAnswer): void {
    const content = new Uint8Array(bytes);
    const apply = (): void => this.load(content);
    this.#enqueueChange('replace', apply, answer, () =>
      this.#unsynced.length === 0
        ? undefined
        : new Error(`replace of ${this.#name} with appends unsynced: sync first`),
    );
  }

  remove(answer: DiskAnswer): void {
    const apply = (): void => this.load(undefined);
    this.#enqueueChange('remove', apply, answer, () => {
      this.#unsynced = [];
      return undefined;
    });
  }

  /** The node died. After a power failure, any part of the unsynced appends may be on the disk, torn. */
  crash(byPowerFailure: boolean): LostBytes | undefined {
    const appended = [...this.#committing, ...this.#unsynced];
    const syncedChunks = this.#durable?.length ?? 0;
    const edition = this.#edition;
    let zeros = 0;
    if (byPowerFailure && appended.length > 0) {
      const torn = this.#takesWrites ? this.#torn(appended) : [];
      for (const bytes of torn)
        zeros = perhapsEmptyLastSector(bytes, sizeOf(this.#durable ?? []), this.#random.here());
      this.#keep(torn);
    } else this.#current?.crash?.();
    this.#current = undefined;
    this.#outOfUse = undefined;
    this.#opened = false;
    this.#tasks = [];
    this.#nextCommit = undefined;
    this.#committing = [];
    this.#unsynced = [];
    const written = edition === this.#edition ? sizeOf(this.#durable?.slice(syncedChunks) ?? []) : 0;
    return this.#describeLoss(appended, written - zeros, zeros);
  }

  /** Call after a crash. Of the appends, `intact` bytes are on the disk, and after them `zeros`. */
  #describeLoss(appended: readonly Uint8Array[], intact: number, zeros: number): LostBytes | undefined {
    const length = sizeOf(appended) - intact;
    if (length === 0) return undefined;
    let kept = intact;
    for (const append of appended) {
      if (kept < append.length) break;
      kept -= append.length;
    }
    const offset = sizeOf(this.#durable ?? []) - zeros;
    return {
      node: this.#node,
      file: this.#name,
      offset,
      length,
      ...(kept > 0 && { kept }),
      ...(zeros > 0 && { zeros }),
    };
  }

  /** Queues an atomic change. */
  #enqueueChange(
    action: 'replace' | 'remove',
    apply: () => void,
    answer: DiskAnswer,
    prepare: () => Error | undefined,
  ): void {
    let error: Error | undefined;
    this.#enqueue({
      takes: this.#settings.syncMs,
      begin: () => {
        error = this.#outOfUse ?? prepare();
      },
      end: () => {
        error ??= this.#failureOfChange(action);
        if (error === undefined) apply();
        this.#note(action, this.#durable === undefined ? undefined : sizeOf(this.#durable), error);
        answer(error);
      },
      crash: () => {
        const full = action === 'replace' && this.#faults.trouble.full === true;
        if (error === undefined && !full && this.#random.here().chance(0.5)) apply();
      },
    });
  }

  #enqueue(task: Task): void {
    task.asked = this.#world.events;
    this.#tasks.push(task);
    if (this.#current === undefined) this.#next();
  }

  #next(): void {
    const task = this.#tasks.shift();
    this.#current = task;
    if (task === undefined) return;
    task.begin?.();
    const takesMs = drawMs(task.takes, this.#random.here()) + (this.#faults.trouble.slowMs ?? 0);
    const done = (): void => {
      // If the node has died meanwhile, this task is obsolete.
      if (this.#current !== task) return;
      task.end();
      this.#next();
    };
    this.#world.after(takesMs, EVENT.disk, done, this.#subject).parent = task.asked ?? 0;
  }

  get edition(): number {
    return this.#edition;
  }

  /** Replaces the durable bytes as a whole; undefined removes the file. */
  load(bytes: Uint8Array | undefined): void {
    this.#durable = bytes === undefined ? undefined : [bytes];
    this.#opened = false;
    this.#edition++;
  }

  /** Damages the durable bytes. */
  edit(edit: Edit): void {
    const changed = applyEdit(this.durable ?? new Uint8Array(), edit);
    this.#durable = [changed];
    const size = 'length' in edit ? edit.length : edit.bytes.length;
    this.#note('damage', Math.min(size, changed.length));
  }

  get #takesWrites(): boolean {
    return this.#outOfUse === undefined && this.#faults.trouble.full !== true;
  }

  #failureOfChange(action: 'sync' | 'replace' | 'remove'): Error | undefined {
    const failure = this.#outOfUse === undefined ? this.#failure(action) : undefined;
    if (failure !== undefined) this.#outOfUse = outOfUse(this.#name, failure);
    return this.#outOfUse;
  }

  /** The error that the disk's faults cause for this action, if any. `failing` applies at random. */
  #failure(action: FileOperation): SystemError | undefined {
    const { limited, trouble } = this.#faults;
    const { full = false, failing = 0, failingOn } = trouble;
    if (limited && !(action === 'sync' && this.#opened)) return systemError('EMFILE', `open ${this.#name}`);
    if (full && (action === 'sync' || action === 'replace'))
      return systemError('ENOSPC', `write ${this.#name}`);
    const step =
      failingOn === undefined ? action : listDiskOperations(action).find((one) => failingOn.includes(one));
    const fails = step !== undefined && failing > 0 && this.#random.here().chance(failing);
    return fails ? systemError('EIO', `${step} ${this.#name}`) : undefined;
  }

  #note(action: DiskAction, bytes: number | undefined, error?: Error): void {
    const hasChanged = error === undefined && action !== 'read' && action !== 'damage';
    if (hasChanged && this.#world.onActivity !== undefined) {
      const what = action === 'sync' ? 'synced' : 'replaced';
      this.#world.reportActivity({ node: this.#node, what, file: filePattern(this.#name) });
    }
    if (this.#world.observer === undefined) return;
    const details = defined({ bytes, error: error?.message });
    const time = this.#world.now;
    this.#world.note({ time, what: 'disk', node: this.#node, action, file: this.#name, ...details });
  }

  #keep(chunks: readonly Uint8Array[]): void {
    if (chunks.length > 0) (this.#durable ??= []).push(...chunks);
  }

  /** A random prefix of the bytes that were being written: none, some, or all. */
  #torn(appended: readonly Uint8Array[]): Uint8Array[] {
    const written = joined(appended);
    const length = this.#random.here().int(written.length + 1);
    return length === 0 ? [] : [written.slice(0, length)];
  }
}

/** All files of one node. */
export class SimDisk {
  trouble: DiskTrouble = {};
  /** Whether the node has no descriptor left for a file that is not open. */
  limited = false;
  readonly #files = new Map<string, SimFile>();
  readonly #plan: SimDiskPlan;
  /** The flipped bits, each with the edition of its file. */
  readonly #flipped = new Map<FlippedBit, number>();

  constructor(plan: SimDiskPlan) {
    this.#plan = plan;
  }

  /** The file of this name, whether it exists or not. Throws an Error for an invalid name. */
  file(name: string): SimFile {
    const known = this.#files.get(name);
    if (known !== undefined) return known;
    requireFlatName(name);
    const made = new SimFile(name, this.#plan, this);
    this.#files.set(name, made);
    return made;
  }

  /** The node died and loses everything that was not synced; after a power failure, a part of it may be left. */
  crash(byPowerFailure = false): LostBytes[] {
    return [...this.#files.values()].flatMap((file) => file.crash(byPowerFailure) ?? []);
  }

  /** By the name of the file. Only a run that is being diagnosed has descriptions. */
  describeUnsynced(): Map<string, string | undefined> {
    return new Map([...this.#files].map(([name, file]) => [name, file.describeUnsynced()]));
  }

  flip(places: readonly number[]): readonly FlippedBit[] {
    const done = this.#apply(flipBits(this.contents(), places));
    for (const bit of done) this.#flipped.set(bit, this.file(bit.file).edition);
    return done;
  }

  unflip(bits: readonly FlippedBit[]): void {
    const standing = bits.filter((bit) => this.#flipped.get(bit) === this.file(bit.file).edition);
    this.#apply({ edits: unflipBits(this.contents(), standing), done: [] });
    for (const bit of bits) this.#flipped.delete(bit);
  }

  truncate(places: readonly number[]): readonly TruncatedFile[] {
    return this.#apply(truncateFiles(this.contents(), places));
  }

  swap(pairs: readonly (readonly [number, number])[]): readonly SwappedBlocks[] {
    return this.#apply(swapBlocks(this.contents(), pairs));
  }

  load(contents: ReadonlyMap<string, Uint8Array>): void {
    for (const [name, file] of this.#files) if (!contents.has(name)) file.load(undefined);
    for (const [name, bytes] of contents) this.file(name).load(new Uint8Array(bytes));
  }

  #apply<T>({ edits, done }: Damage<T>): readonly T[] {
    for (const edit of edits) this.file(edit.file).edit(edit);
    return done;
  }

  /** The durable bytes by file name. */
  contents(): Map<string, Uint8Array> {
    const contents = new Map<string, Uint8Array>();
    for (const [name, file] of this.#files) {
      const bytes = file.durable;
      if (bytes !== undefined) contents.set(name, bytes);
    }
    return contents;
  }
}

function sizeOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((sum, chunk) => sum + chunk.length, 0);
}

function joined(chunks: readonly Uint8Array[], range?: ByteRange): Uint8Array {
  const { offset = 0, length = Infinity } = range ?? {};
  const bytes = new Uint8Array(Math.max(0, Math.min(length, sizeOf(chunks) - offset)));
  let at = -offset;
  for (const chunk of chunks) {
    if (at >= bytes.length) break;
    // A view of a chunk costs more than its copy, and most chunks are wanted whole.
    if (at >= 0 && at + chunk.length <= bytes.length) bytes.set(chunk, at);
    else if (at + chunk.length > 0)
      bytes.set(chunk.subarray(Math.max(0, -at), bytes.length - at), Math.max(0, at));
    at += chunk.length;
  }
  return bytes;
}
