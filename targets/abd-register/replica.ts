/** The newest values that a node holds as an owner of their keys. They are on its disk before it acknowledges them. */
import { equal, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeDisk } from '../../harness/node/program.ts';
import { assertDurable, DurableState } from '../lib/storage/durable-state.ts';
import { unknownRecord } from '../lib/storage/record.ts';
import { isNewer, UNWRITTEN, versionedIn, type Versioned } from './versions.ts';

const FILE = 'values';

export class Replica {
  protected readonly values = new Map<string, Versioned>();
  readonly #state: DurableState;
  #incarnation = 0;

  constructor(disk: NodeDisk, journalBytes?: number) {
    this.#state = new DurableState(disk, FILE, () => this.#checkedImage(disk), journalBytes);
  }

  /** How often this node has restarted. The journal calls it `life`. */
  get incarnation(): number {
    return this.#incarnation;
  }

  /** Reads the disk. Call it once, before anything else. */
  recover(): Promise<void> {
    return this.#state.recover((record) => this.#apply(record));
  }

  #apply(record: Json): void {
    const { key, life } = isJsonObject(record) ? record : {};
    const versioned = isJsonObject(record) ? versionedIn(record) : undefined;
    // Recovery ends by writing this number to the disk, so the next incarnation gets a higher one.
    if (typeof life === 'number') this.#incarnation = life + 1;
    else if (typeof key === 'string' && versioned !== undefined) this.values.set(key, versioned);
    else throw unknownRecord(FILE, record);
  }

  #checkedImage(disk: NodeDisk): JsonObject[] {
    const records = [...this.#image()];
    const restored = new Replica(disk);
    for (const record of records) restored.#apply(record);
    always(equal([...restored.values], [...this.values]), 'a new journal restores every value');
    always(restored.#incarnation > this.#incarnation, 'the next incarnation gets a higher number');
    return records;
  }

  *#image(): Iterable<JsonObject> {
    yield { life: this.#incarnation };
    for (const [key, versioned] of this.values) yield { key, ...versioned };
  }

  keys(): string[] {
    return [...this.values.keys()];
  }

  get(key: string): Versioned {
    return this.values.get(key) ?? UNWRITTEN;
  }

  /**
   * Replaces an older value. Resolves when this value or a newer one is on disk. The value in memory is compared and
   * replaced in one step, so that no newer one can arrive in between and be overwritten.
   */
  async keep(key: string, versioned: Versioned): Promise<void> {
    if (!isNewer(versioned, this.get(key))) {
      await this.durable();
      return;
    }
    this.values.set(key, versioned);
    await this.record({ key, ...versioned });
  }

  /** Like `keep`, with assertions. They are separate so that they also check a variant that overrides `keep`. */
  keepChecked(key: string, versioned: Versioned): Promise<void> {
    const before = this.get(key);
    const kept = assertDurable(this.#state, this.keep(key, versioned));
    const after = this.get(key);
    const isBehind = ({ counter, write }: Versioned): boolean =>
      after.counter === counter ? after.write < write : after.counter < counter;
    const holdsNewest = !isBehind(before) && !isBehind(versioned);
    always(holdsNewest, 'an owner holds the newest value that it was given', { key });
    const isSameWrite = before.counter === versioned.counter && before.write === versioned.write;
    always(!isSameWrite || equal(before.value, versioned.value), 'a version has one value', { key });
    sometimes(before.counter === versioned.counter && !isSameWrite, 'two writes have the same counter');
    sometimes(before.counter > versioned.counter, 'an old value arrives after a newer one');
    return kept;
  }

  /**
   * Drops the keys that this node does not own, and returns how many. A restart can bring them back, which does no
   * harm: a majority of the owners has values that are at least as new.
   */
  retain(isOwn: (key: string) => boolean): number {
    const others = this.keys().filter((key) => !isOwn(key));
    for (const key of others) this.values.delete(key);
    return others.length;
  }

  protected record(record: JsonObject): Promise<void> {
    this.#state.record(record);
    return this.durable();
  }

  durable(): Promise<void> {
    return this.#state.durable();
  }
}
