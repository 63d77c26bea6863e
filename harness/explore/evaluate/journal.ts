/**
 * The journal of a simulated run: every event, with the checksum of the run up to that event. determinism.ts compares
 * the journals of two runs to find the first event at which they differ.
 *
 * A run has hundreds of thousands of events. So the journal keeps a few numbers for each in one typed array, and stores
 * each description only once.
 */
import { isJsonObject } from '../../base/json.ts';
import { NANOS_PER_SECOND } from '../../base/time.ts';
import { computeChecksum } from '../../simulator/checksum.ts';
import type { SimEvent } from '../../simulator/event-queue.ts';
import { EVENT, type SimJournal } from '../../simulator/world.ts';

const INITIAL_CAPACITY = 16_384;
const TIME_DECIMALS = 9;
const KIND_NAMES = new Map<number, string>(Object.entries(EVENT).map(([name, kind]) => [kind, name]));

/**
 * The offsets of an event's numbers. `label` is an index into `#labels`. `checksum` covers all random numbers and
 * events of the run so far, but not their contents.
 */
const FIELD = { timeNs: 0, label: 1, checksum: 2, contentHash: 3 };
const FIELD_COUNT = Object.keys(FIELD).length;

export class Journal implements SimJournal {
  length = 0;
  #numbers = new Float64Array(INITIAL_CAPACITY * FIELD_COUNT);
  readonly #labels = new Map<string, number>();

  event({ time, kind, subject, content }: SimEvent, checksum: number): void {
    const offset = this.length++ * FIELD_COUNT;
    if (offset === this.#numbers.length)
      this.#numbers = new Float64Array(this.#numbers.buffer.transfer(2 * this.#numbers.byteLength));
    const label = `${KIND_NAMES.get(kind) ?? 'event'} ${subject.name} ${labelContent(content)}`;
    this.#numbers[offset + FIELD.timeNs] = time;
    this.#numbers[offset + FIELD.label] = this.#labels.getOrInsert(label, this.#labels.size);
    this.#numbers[offset + FIELD.checksum] = checksum;
    this.#numbers[offset + FIELD.contentHash] =
      content === undefined ? 0 : computeChecksum(JSON.stringify(content));
  }

  findFirstDifference(that: Journal): number | undefined {
    const sharedLength = Math.min(this.length, that.length);
    for (let index = 0; index < sharedLength; index++) {
      const hasSameContent = this.#read(index, 'contentHash') === that.#read(index, 'contentHash');
      if (!hasSameContent || !this.hasSameChecksum(index, that)) return index;
    }
    return this.length === that.length ? undefined : sharedLength;
  }

  /** If the checksums agree at an event, that event can differ between the two journals only in its content. */
  hasSameChecksum(index: number, that: Journal): boolean {
    return this.#read(index, 'checksum') === that.#read(index, 'checksum');
  }

  /** An event as a line, such as `1.250000000 s  request n1 read`. Undefined if the index is past the last event. */
  describe(index: number): string | undefined {
    if (index >= this.length) return undefined;
    const seconds = (this.#read(index, 'timeNs') / NANOS_PER_SECOND).toFixed(TIME_DECIMALS);
    return `${seconds} s  ${[...this.#labels.keys()][this.#read(index, 'label')]}`.trimEnd();
  }

  #read(index: number, field: keyof typeof FIELD): number {
    return this.#numbers[index * FIELD_COUNT + FIELD[field]];
  }
}

function labelContent(content: unknown): string {
  if (!isJsonObject(content)) return '';
  const { message, path, kind } = content;
  const messageType = isJsonObject(message) ? message['type'] : undefined;
  return [messageType, path, kind].find((word) => typeof word === 'string') ?? '';
}
