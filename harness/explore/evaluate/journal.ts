/**
 * The journal of a simulated run: every event, with the checksum of the run up to that event. determinism.ts compares
 * the journals of two runs to find the first event at which they differ.
 *
 * A run has hundreds of thousands of events. So the journal has one typed array for each field, about 20 bytes per
 * event in total, and stores each string only once.
 */
import { isJsonObject } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { checksumOf } from '../../simulator/checksum.ts';
import type { SimEvent } from '../../simulator/event-queue.ts';
import { EVENT, type SimJournal } from '../../simulator/world.ts';

/** The number of events for which there is room at first. The arrays double whenever they are full. */
const INITIAL_CAPACITY = 16_384;
const NANOS_PER_SECOND = 1000 * NANOS_PER_MS;
/** Times are printed in seconds, with enough decimals to show nanoseconds. */
const TIME_DECIMALS = 9;
const KIND_NAMES = new Map<number, string>(Object.entries(EVENT).map(([name, kind]) => [kind, name]));

export class Journal implements SimJournal {
  #length = 0;
  #timesNs = new Float64Array(INITIAL_CAPACITY);
  #kinds = new Uint8Array(INITIAL_CAPACITY);
  /** The name of the node or link that each event concerns, as an index into `#strings`. */
  #subjects = new Uint16Array(INITIAL_CAPACITY);
  /** A word for the content of each event, as an index into `#strings`. */
  #contentLabels = new Uint16Array(INITIAL_CAPACITY);
  /** The run's checksum at each event. It covers all random numbers and events so far, but not their contents. */
  #checksums = new Uint32Array(INITIAL_CAPACITY);
  #contentHashes = new Uint32Array(INITIAL_CAPACITY);
  readonly #strings: string[] = [];
  readonly #indexByString = new Map<string, number>();

  get length(): number {
    return this.#length;
  }

  event({ time, kind, subject, content }: SimEvent, checksum: number): void {
    if (this.#length === this.#timesNs.length) this.#grow();
    const index = this.#length++;
    this.#timesNs[index] = time;
    this.#kinds[index] = kind;
    this.#subjects[index] = this.#intern(subject.name);
    this.#contentLabels[index] = this.#intern(labelContent(content));
    this.#checksums[index] = checksum;
    this.#contentHashes[index] = content === undefined ? 0 : checksumOf(JSON.stringify(content));
  }

  /** The index of the first event that differs between the two journals. Undefined if the journals are equal. */
  findFirstDifference(that: Journal): number | undefined {
    const sharedLength = Math.min(this.#length, that.#length);
    for (let index = 0; index < sharedLength; index++) {
      const hasSameContent = this.#contentHashes[index] === that.#contentHashes[index];
      if (!hasSameContent || !this.hasSameChecksum(index, that)) return index;
    }
    return this.#length === that.#length ? undefined : sharedLength;
  }

  /** If the checksums agree at an event, that event can differ between the two journals only in its content. */
  hasSameChecksum(index: number, that: Journal): boolean {
    return this.#checksums[index] === that.#checksums[index];
  }

  /** An event as a line, such as `1.250000000 s  request n1 read`. Undefined if the index is past the last event. */
  describe(index: number): string | undefined {
    if (index >= this.#length) return undefined;
    const seconds = (this.#timesNs[index] / NANOS_PER_SECOND).toFixed(TIME_DECIMALS);
    const kind = KIND_NAMES.get(this.#kinds[index]) ?? 'event';
    const subject = this.#strings[this.#subjects[index]];
    const contentLabel = this.#strings[this.#contentLabels[index]];
    return `${seconds} s  ${kind} ${subject} ${contentLabel}`.trimEnd();
  }

  /** Returns the index of the text in `#strings`, and adds the text if it is new. */
  #intern(text: string): number {
    const known = this.#indexByString.get(text);
    if (known !== undefined) return known;
    this.#indexByString.set(text, this.#strings.length);
    return this.#strings.push(text) - 1;
  }

  #grow(): void {
    const capacity = 2 * this.#length;
    this.#timesNs = copyInto(new Float64Array(capacity), this.#timesNs);
    this.#kinds = copyInto(new Uint8Array(capacity), this.#kinds);
    this.#subjects = copyInto(new Uint16Array(capacity), this.#subjects);
    this.#contentLabels = copyInto(new Uint16Array(capacity), this.#contentLabels);
    this.#checksums = copyInto(new Uint32Array(capacity), this.#checksums);
    this.#contentHashes = copyInto(new Uint32Array(capacity), this.#contentHashes);
  }
}

function copyInto<T extends { set(source: T): void }>(destination: T, source: T): T {
  destination.set(source);
  return destination;
}

/** One word for the content of an event: the type of a message, the path of a request, or the kind of a response. */
function labelContent(content: unknown): string {
  if (!isJsonObject(content)) return '';
  const { message, path, kind } = content;
  const messageType = isJsonObject(message) ? message['type'] : undefined;
  return [messageType, path, kind].find((word) => typeof word === 'string') ?? '';
}
