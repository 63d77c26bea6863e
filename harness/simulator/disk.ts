/**
 * The disk of a simulated node program, across restarts. It follows the rules of a real node's files
 * (harness/node/durable-file.ts), and each operation takes a random time.
 *
 * A crash loses everything that was not synced, but a sync in progress may have written any number of its bytes. A real
 * kill tears an append only at a page boundary, and seldom. Here it can tear at any byte, so that short runs test a
 * program's recovery.
 */
import { defined } from '../base/json.ts';
import { type FileOperation, type SystemError, listDiskOperations, systemError } from '../node/disk-gate.ts';
import { requireFlatName, requireRange } from '../node/disk.ts';
import { createUnusableFileError, maybeZeroLastSector } from '../node/durable-file.ts';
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
import { createSubject, type Subject } from './event-queue.ts';
import type { MomentRandom } from './moment-random.ts';
import type { SimEntry } from './observer.ts';
import { drawMs, type Distribution, type SimSettings } from './options.ts';
import { EVENT, type World } from './world.ts';
import { filePattern } from '../cluster/file-calls.ts';

export type DiskAnswer = (error: Error | undefined, bytes?: Uint8Array) => void;

type DiskAction = Extract<SimEntry, { readonly what: 'disk' }>['action'];

/** The source line that made each append. It is filled only while a run is being diagnosed. */
const appendLocations = new WeakMap<Uint8Array, string>();

interface Operation {
  readonly duration: Distribution;
  /** The number of the event that requested the operation. */
  parentEvent?: number;
  begin?(): void;
  end(): void;
  crashMidway?(): void;
}

export interface SimDiskPlan {
  readonly node: NodeId;
  readonly world: World;
  readonly settings: SimSettings;
}

type DiskFaults = Readonly<Pick<SimDisk, 'trouble' | 'isOutOfDescriptors'>>;

class SimFile {
  readonly #name: string;
  readonly #subject: Subject;
  readonly #world: World;
  readonly #node: NodeId;
  readonly #settings: SimSettings;
  readonly #random: MomentRandom;
  readonly #faults: DiskFaults;
  /** Undefined if the file does not exist. Appends go from `#unsynced` to `#committing` during a sync, and end here. */
  #durable: Uint8Array[] | undefined;
  /** Counts replacements of the whole file, so that a bit flip is not undone in newer content. */
  #generation = 0;
  #hasAppendDescriptor = false;
  /** After a failed change, every operation gets this error until the node restarts. */
  #permanentError: Error | undefined;
  #committing: Uint8Array[] = [];
  #unsynced: Uint8Array[] = [];
  #queue: Operation[] = [];
  #current: Operation | undefined;
  /** Callbacks for the next commit, which later syncs may join until it begins. */
  #nextCommit: DiskAnswer[] | undefined;

  constructor(name: string, { node, world, settings }: SimDiskPlan, faults: DiskFaults) {
    this.#name = name;
    this.#node = node;
    this.#faults = faults;
    this.#world = world;
    this.#settings = settings;
    this.#subject = createSubject(`${node} ${name}`);
    this.#random = world.place(`disk/${node}/${name}`);
  }

  get durable(): Uint8Array | undefined {
    return this.#durable === undefined ? undefined : concatChunks(this.#durable);
  }

  read(answer: DiskAnswer, range?: ByteRange): void {
    requireRange(range);
    const end = (): void => {
      const error = this.#permanentError ?? this.#injectError('read');
      const appended = [...this.#committing, ...this.#unsynced];
      const hasNoContent = (this.#durable === undefined && appended.length === 0) || error !== undefined;
      const bytes = hasNoContent ? undefined : concatChunks([...(this.#durable ?? []), ...appended], range);
      this.#note('read', bytes?.length, error);
      // Real nodes read a Buffer too. The type matters, because a Buffer's `slice` makes no copy.
      answer(error, bytes && Buffer.from(bytes.buffer));
    };
    this.#enqueue({ duration: this.#settings.readMs, end });
  }

  append(bytes: Uint8Array): void {
    // A Buffer comes from a shared pool, so it is several times cheaper to create than a Uint8Array.
    const copy = Buffer.from(bytes);
    this.#unsynced.push(copy);
    const place = this.#world.observer?.locateCaller?.();
    if (place !== undefined) appendLocations.set(copy, place);
  }

  /** Names the latest unsynced append and its source line. If a crash loses any bytes, it loses the end of that one. */
  describeUnsynced(): string | undefined {
    const last = this.#unsynced.at(-1) ?? this.#committing.at(-1);
    const place = last && appendLocations.get(last);
    return place && `a write to ${this.#name} at ${place}`;
  }

  sync(answer: DiskAnswer): void {
    if (this.#nextCommit !== undefined) {
      this.#nextCommit.push(answer);
      return;
    }
    const answers = (this.#nextCommit = [answer]);
    this.#enqueue({
      duration: this.#settings.syncMs,
      begin: () => {
        this.#nextCommit = undefined;
        this.#committing = this.#unsynced;
        this.#unsynced = [];
      },
      end: () => {
        const error = this.#committing.length === 0 ? this.#permanentError : this.#attemptChange('sync');
        if (error === undefined) this.#makeDurable(this.#committing);
        this.#hasAppendDescriptor ||= error === undefined && this.#committing.length > 0;
        this.#note('sync', totalBytes(this.#committing), error);
        this.#committing = [];
        for (const done of answers) done(error);
      },
      crashMidway: () => {
        const torn = this.#pickTornPrefix(this.#committing);
        if (torn !== undefined) this.#makeDurable([torn]);
      },
    });
  }

  replace(bytes: Uint8Array, answer: DiskAnswer): void {
    this.#enqueueChange('replace', new Uint8Array(bytes), answer);
  }

  remove(answer: DiskAnswer): void {
    this.#enqueueChange('remove', undefined, answer);
  }

  crash(byPowerFailure: boolean): LostBytes | undefined {
    const appended = [...this.#committing, ...this.#unsynced];
    const syncedChunks = this.#durable?.length ?? 0;
    const generation = this.#generation;
    let zeros = 0;
    if (byPowerFailure && appended.length > 0) {
      const torn = this.#pickTornPrefix(appended);
      if (torn !== undefined) {
        zeros = maybeZeroLastSector(torn, totalBytes(this.#durable ?? []), this.#random.here());
        this.#makeDurable([torn]);
      }
    } else this.#current?.crashMidway?.();
    this.#current = undefined;
    this.#permanentError = undefined;
    this.#hasAppendDescriptor = false;
    this.#queue = [];
    this.#nextCommit = undefined;
    this.#committing = [];
    this.#unsynced = [];
    const wasReplaced = generation !== this.#generation;
    const written = wasReplaced ? 0 : totalBytes(this.#durable?.slice(syncedChunks) ?? []);
    return this.#describeLoss(appended, written - zeros, zeros);
  }

  /** After a crash, the disk has the first `intact` bytes of the appends, followed by `zeros` zeroed bytes. */
  #describeLoss(appended: readonly Uint8Array[], intact: number, zeros: number): LostBytes | undefined {
    const length = totalBytes(appended) - intact;
    if (length === 0) return undefined;
    // Subtract the appends that survived whole. The remainder is what survived of the torn one.
    let kept = intact;
    for (const append of appended) {
      if (kept < append.length) break;
      kept -= append.length;
    }
    const offset = totalBytes(this.#durable ?? []) - zeros;
    return withTear({ node: this.#node, file: this.#name, offset, length }, kept, zeros);
  }

  #enqueueChange(action: 'replace' | 'remove', content: Uint8Array | undefined, answer: DiskAnswer): void {
    let error: Error | undefined;
    this.#enqueue({
      duration: this.#settings.syncMs,
      begin: () => {
        if (this.#permanentError !== undefined) error = this.#permanentError;
        else if (action === 'remove') this.#unsynced = [];
        else if (this.#unsynced.length > 0)
          error = new Error(`replace of ${this.#name} with appends unsynced: sync first`);
      },
      end: () => {
        error ??= this.#attemptChange(action);
        if (error === undefined) this.load(content);
        this.#note(action, this.#durable === undefined ? undefined : totalBytes(this.#durable), error);
        answer(error);
      },
      crashMidway: () => {
        // The change is atomic, so it has happened either wholly or not at all.
        const lacksSpace = action === 'replace' && this.#faults.trouble.full === true;
        if (error === undefined && !lacksSpace && this.#random.here().chance(0.5)) this.load(content);
      },
    });
  }

  #enqueue(operation: Operation): void {
    operation.parentEvent = this.#world.events;
    this.#queue.push(operation);
    if (this.#current === undefined) this.#startNext();
  }

  #startNext(): void {
    const operation = this.#queue.shift();
    this.#current = operation;
    if (operation === undefined) return;
    operation.begin?.();
    const durationMs = drawMs(operation.duration, this.#random.here()) + (this.#faults.trouble.slowMs ?? 0);
    const done = (): void => {
      // The node has died since the operation began.
      if (this.#current !== operation) return;
      operation.end();
      this.#startNext();
    };
    this.#world.after(durationMs, EVENT.disk, done, this.#subject).parent = operation.parentEvent ?? 0;
  }

  get generation(): number {
    return this.#generation;
  }

  /** Replaces the durable bytes as a whole; undefined removes the file. */
  load(bytes: Uint8Array | undefined): void {
    this.#durable = bytes === undefined ? undefined : [bytes];
    this.#hasAppendDescriptor = false;
    this.#generation++;
  }

  edit(edit: Edit): void {
    const changed = applyEdit(this.durable ?? new Uint8Array(), edit);
    this.#durable = [changed];
    const size = 'length' in edit ? edit.length : edit.bytes.length;
    this.#note('damage', Math.min(size, changed.length));
  }

  /** Returns the error of this change, if it fails. The file then stays unusable. */
  #attemptChange(action: 'sync' | 'replace' | 'remove'): Error | undefined {
    const failure = this.#permanentError === undefined ? this.#injectError(action) : undefined;
    if (failure !== undefined) this.#permanentError = createUnusableFileError(this.#name, failure);
    return this.#permanentError;
  }

  #injectError(action: FileOperation): SystemError | undefined {
    const { isOutOfDescriptors, trouble } = this.#faults;
    const { full = false, failing = 0, failingOn } = trouble;
    const needsDescriptor = action !== 'sync' || !this.#hasAppendDescriptor;
    if (isOutOfDescriptors && needsDescriptor) return systemError('EMFILE', `open ${this.#name}`);
    const needsSpace = action === 'sync' || action === 'replace';
    if (full && needsSpace) return systemError('ENOSPC', `write ${this.#name}`);
    const step = failingOn ? listDiskOperations(action).find((name) => failingOn.includes(name)) : action;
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

  #makeDurable(chunks: readonly Uint8Array[]): void {
    if (chunks.length > 0) (this.#durable ??= []).push(...chunks);
  }

  /** The part of these appends that has reached the disk when the node dies, if any. */
  #pickTornPrefix(appended: readonly Uint8Array[]): Uint8Array | undefined {
    if (this.#permanentError !== undefined || this.#faults.trouble.full === true) return undefined;
    const written = concatChunks(appended);
    const length = this.#random.here().int(written.length + 1);
    return length === 0 ? undefined : written.slice(0, length);
  }
}

export class SimDisk {
  trouble: DiskTrouble = {};
  isOutOfDescriptors = false;
  readonly #files = new Map<string, SimFile>();
  readonly #plan: SimDiskPlan;
  /** The generation of its file in which each bit was flipped. */
  readonly #flippedIn = new Map<FlippedBit, number>();

  constructor(plan: SimDiskPlan) {
    this.#plan = plan;
  }

  /** The file of this name, whether it exists or not. Throws an Error for an invalid name. */
  file(name: string): SimFile {
    return this.#files.getOrInsertComputed(name, () => {
      requireFlatName(name);
      return new SimFile(name, this.#plan, this);
    });
  }

  /** The node died and loses everything that was not synced; after a power failure, a part of it may be left. */
  crash({ byPowerFailure = false } = {}): LostBytes[] {
    return [...this.#files.values()].flatMap((file) => file.crash(byPowerFailure) ?? []);
  }

  /** Describes the latest unsynced append of each file, if the run is being diagnosed. */
  describeUnsynced(): Map<string, string | undefined> {
    return new Map([...this.#files].map(([name, file]) => [name, file.describeUnsynced()]));
  }

  flip(places: readonly number[]): readonly FlippedBit[] {
    const done = this.#apply(flipBits(this.contents(), places));
    for (const bit of done) this.#flippedIn.set(bit, this.file(bit.file).generation);
    return done;
  }

  unflip(bits: readonly FlippedBit[]): void {
    const stillFlipped = bits.filter((bit) => this.#flippedIn.get(bit) === this.file(bit.file).generation);
    this.#apply({ edits: unflipBits(this.contents(), stillFlipped), done: [] });
    for (const bit of bits) this.#flippedIn.delete(bit);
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

  contents(): Map<string, Uint8Array> {
    const contents = new Map<string, Uint8Array>();
    for (const [name, file] of this.#files) {
      const bytes = file.durable;
      if (bytes !== undefined) contents.set(name, bytes);
    }
    return contents;
  }
}

export function withTear(lost: LostBytes, kept: number, zeros: number): LostBytes {
  return { ...lost, ...(kept > 0 && { kept }), ...(zeros > 0 && { zeros }) };
}

function totalBytes(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((sum, chunk) => sum + chunk.length, 0);
}

function concatChunks(chunks: readonly Uint8Array[], range?: ByteRange): Uint8Array {
  const { offset = 0, length = Infinity } = range ?? {};
  const bytes = new Uint8Array(Math.max(0, Math.min(length, totalBytes(chunks) - offset)));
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
