/**
 * Reads ordinary entries of JSON or EDN straight from bytes. A program writes all its entries in a few layouts: the
 * same names in the same order, with the same whitespace. A *joint* is the text between two values, such as `,"time":`.
 * The scanner learns the joints from the first entry of each layout, and keeps them in a tree. In later entries it only
 * compares them, four bytes at a time.
 */
import type { Json, JsonObject } from '../../../base/json.ts';
import type { Operation } from '../../operation.ts';
import { ValueScanner } from './value-scanner.ts';

/** The text before the first value of an entry, and behind any value. The group is the name of the next field. */
const JOINTS = {
  json: {
    first: /^\{[ \t\n]*"([\w:?/.-]+)" *: */,
    later: /^[ \t\n]*(?:\}|,[ \t\n]*"([\w:?/.-]+)" *: *)/,
  },
  edn: {
    first: /^(?:#[a-z][\w.]* ?)?\{[ \t\n]*:([\w?/.-]+)[ \t\n]+/,
    later: /^[ \t\n,]*(?:\}|:([\w?/.-]+)[ \t\n]+)/,
  },
};
const JOINT_BYTES_MAX = 100;
/** Limits for a file in which no layout repeats: the joints in all, and those that may follow one joint. */
const JOINTS_MAX = 2000;
const BRANCHES_MAX = 16;

/** The fields of an operation, in the order of their slots. */
const FIELDS = ['index', 'time', 'process', 'type', 'f', 'value', 'key', 'error', 'node'];
const [INDEX, TIME, PROCESS, TYPE, F, VALUE, KEY, ERROR, NODE] = FIELDS.keys();
/** Sets of fields, with a bit for each slot. All other fields share one bit. */
const CORE = (1 << PROCESS) | (1 << TYPE) | (1 << F) | (1 << VALUE);
const REQUIRED = CORE | (1 << INDEX) | (1 << TIME);
const OTHER = 1 << FIELDS.length;
const END = -1;

interface Joint {
  /** The text as groups of four bytes, of which the last two may overlap. A shorter text has single bytes. */
  readonly parts: Int32Array;
  readonly length: number;
  readonly lines: number;
  /** Where the next value is kept, or END. */
  readonly slot: number;
  /** The fields of the entry so far, as a list of slots and as a set. */
  readonly slots: readonly number[];
  readonly fields: number;
  /** The joints that have followed this one. */
  readonly next: Joint[];
}

export class EntryScanner {
  /** The place in the text. After an entry that the scanner could not read, it means nothing. */
  readonly cursor: ValueScanner;
  readonly #patterns: (typeof JOINTS)['json'];
  readonly #root = createJoint(Buffer.alloc(0), 0, []);
  #jointCount = 0;
  #view: DataView = new DataView(new ArrayBuffer(0));
  /** Names and latest values of fields, by slot. */
  readonly #names = [...FIELDS];
  readonly #values: Json[] = FIELDS.map(() => null);
  #lastFieldSet = 0;

  constructor(notation: keyof typeof JOINTS) {
    this.cursor = new ValueScanner(notation === 'edn');
    this.#patterns = JOINTS[notation];
  }

  /** Sets the text to read, as UTF-8. */
  begin(bytes: Buffer): void {
    this.cursor.bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** Reads the entry at the cursor. Undefined if it is incomplete, invalid or unusual. */
  scan(): JsonObject | undefined {
    const { cursor } = this;
    for (
      let joint = this.#matchNextJoint(this.#root);
      joint !== undefined;
      joint = this.#matchNextJoint(joint)
    ) {
      cursor.position += joint.length;
      cursor.lines += joint.lines;
      if (joint.slot === END) return this.#createEntry(joint);
      const value = cursor.value(0, 0);
      if (value === undefined) return undefined;
      this.#values[joint.slot] = value;
    }
    return undefined;
  }

  /** Whether the latest entry is an operation as it stands, with every field as our recorder would write it. */
  isWhole(entry: JsonObject): entry is JsonObject & Operation {
    if ((this.#lastFieldSet & (REQUIRED | OTHER)) !== REQUIRED) return false;
    const { index, time, process, type, f, error, node = '' } = entry;
    return (
      Number.isSafeInteger(index) &&
      Number.isSafeInteger(time) &&
      (typeof process === 'number' ? isUint31(process) : process === 'nemesis') &&
      (type === 'invoke' || type === 'ok' || type === 'fail' || type === 'info') &&
      typeof f === 'string' &&
      f !== '' &&
      f[0] !== ':' &&
      error !== null &&
      typeof node === 'string'
    );
  }

  #matchNextJoint(previous: Joint): Joint | undefined {
    const { next } = previous;
    for (let at = 0; at < next.length; at++) if (this.#isAt(next[at])) return next[at];
    return this.#learn(previous);
  }

  #isAt({ parts, length }: Joint): boolean {
    const { bytes, position } = this.cursor;
    const end = position + length;
    if (end > bytes.length) return false;
    if (length < 4) {
      for (let at = 0; at < length; at++) if (bytes[position + at] !== parts[at]) return false;
      return true;
    }
    const view = this.#view;
    let part = 0;
    for (let at = position; at < end - 4; at += 4)
      if (view.getInt32(at, true) !== parts[part++]) return false;
    return view.getInt32(end - 4, true) === parts[part];
  }

  #learn(previous: Joint): Joint | undefined {
    if (this.#jointCount === JOINTS_MAX || previous.next.length === BRANCHES_MAX) return undefined;
    const { bytes, position } = this.cursor;
    const pattern = previous === this.#root ? this.#patterns.first : this.#patterns.later;
    const match = pattern.exec(bytes.toString('latin1', position, position + JOINT_BYTES_MAX));
    const name = match?.at(1);
    if (match === null || name === '__proto__') return undefined;
    if (name !== undefined && !this.#names.includes(name)) {
      this.#names.push(name);
      this.#values.push(null);
    }
    const slot = name === undefined ? END : this.#names.indexOf(name);
    const joint = createJoint(
      Buffer.from(match[0]),
      slot,
      slot === END ? previous.slots : [...previous.slots, slot],
    );
    previous.next.push(joint);
    this.#jointCount += 1;
    return joint;
  }

  /** Makes the entry. A literal is several times as fast as adding fields by names that vary. */
  #createEntry({ fields, slots }: Joint): JsonObject {
    this.#lastFieldSet = fields;
    const values = this.#values;
    if ((fields & CORE) !== CORE) return this.#copySlots({}, slots, 0);
    const process = values[PROCESS];
    const type = values[TYPE];
    const f = values[F];
    const value = values[VALUE];
    if (fields === (REQUIRED | (1 << KEY)))
      return { index: values[INDEX], time: values[TIME], process, type, f, value, key: values[KEY] };
    let entry: Record<string, Json>;
    if ((fields & REQUIRED) === REQUIRED) {
      entry = { index: values[INDEX], time: values[TIME], process, type, f, value };
    } else {
      entry = { process, type, f, value };
      if ((fields & (1 << INDEX)) !== 0) entry.index = values[INDEX];
      if ((fields & (1 << TIME)) !== 0) entry.time = values[TIME];
    }
    if ((fields & (1 << KEY)) !== 0) entry.key = values[KEY];
    if ((fields & (1 << ERROR)) !== 0) entry.error = values[ERROR];
    if ((fields & (1 << NODE)) !== 0) entry.node = values[NODE];
    return (fields & OTHER) === 0 ? entry : this.#copySlots(entry, slots, FIELDS.length);
  }

  #copySlots(entry: Record<string, Json>, slots: readonly number[], firstSlot: number): JsonObject {
    for (const slot of slots) if (slot >= firstSlot) entry[this.#names[slot]] = this.#values[slot];
    return entry;
  }
}

const isUint31 = (number: number): boolean => (number & 0x7fffffff) === number;

function createJoint(text: Buffer, slot: number, slots: readonly number[]): Joint {
  const group = (_: unknown, at: number): number => text.readInt32LE(Math.min(4 * at, text.length - 4));
  return {
    parts:
      text.length < 4
        ? Int32Array.from(text)
        : Int32Array.from({ length: Math.ceil(text.length / 4) }, group),
    length: text.length,
    lines: text.toString().split('\n').length - 1,
    slot,
    slots,
    fields: slots.reduce((fields, each) => fields | (1 << Math.min(each, FIELDS.length)), 0),
    next: [],
  };
}
