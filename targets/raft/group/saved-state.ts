/**
 * Saves a user's state as JSON, without loss. A node that starts from a snapshot must not differ from one that applied
 * the log, as it would if NaN became null, or one shared object became two. Rejecting such a state is not possible,
 * because its commands were acknowledged long before the snapshot.
 *
 * A state that JSON preserves is saved as it is. Any other becomes a flat table with a row for each object. Objects
 * refer to each other by row number, so neither cycles nor depth are a problem.
 */
import { isJsonObject, type Json } from '../../../harness/base/json.ts';

/** The only field of a saved table. */
const TABLE = 'splitbrain:objects';
/** A deeper state is saved as a table, because `JSON.stringify` could overflow the stack. */
const DEPTH_MAX = 512;

type Scalar = null | boolean | number | string;
type Cell = Scalar | ['undefined'] | ['number' | 'bigint', string] | ['row', number];
type Row = [kind: string, entries: [Cell, Cell][]];

/** How to take one kind of object apart into keys and values, and how to rebuild it. */
interface Kind<T extends object = object> {
  create(): T;
  list(object: T): Iterable<readonly [unknown, unknown]>;
  put(object: T, key: unknown, value: unknown): unknown;
}

const FIELDS: Omit<Kind, 'create'> = {
  list: Object.entries,
  // An assignment to `__proto__` would set the prototype.
  put: (object, key: string, value) =>
    Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true }),
};

const KINDS: Readonly<Record<string, Kind>> = {
  object: { ...FIELDS, create: () => ({}) },
  dictionary: { ...FIELDS, create: () => Object.create(null) as object },
  array: {
    create: () => [],
    list: (array: unknown[]) => [...Object.entries(array), ['length', array.length]],
    put: Reflect.set,
  },
  map: {
    create: () => new Map(),
    list: (map: Map<unknown, unknown>) => map,
    put: (map: Map<unknown, unknown>, key, value) => map.set(key, value),
  },
  set: {
    create: () => new Set(),
    list: (set: Set<unknown>) => Array.from(set, (item) => [item, null]),
    put: (set: Set<unknown>, item) => set.add(item),
  },
  date: {
    create: () => new Date(0),
    list: (date: Date) => [[date.getTime(), null]],
    put: (date: Date, time: number) => date.setTime(time),
  },
};

const KIND_NAMES = new Map<unknown, string>(
  Object.entries(KINDS).map(([name, kind]) => [Object.getPrototypeOf(kind.create()), name]),
);

/** Throws an Error if the state holds code: a function, a getter, a symbol, or an instance of another class. */
export function saveState(state: unknown): Json {
  if (isJsonTree(state, new Set(), 0) && !isTable(state as Json)) return state as Json;
  const objects: object[] = [{ state }];
  const rows = new Map<unknown, number>();
  const encode = (value: unknown, key: unknown): Cell => {
    if (isScalar(value)) return value;
    if (value === undefined) return ['undefined'];
    if (typeof value === 'number') return ['number', Object.is(value, -0) ? '-0' : String(value)];
    if (typeof value === 'bigint') return ['bigint', String(value)];
    let row = rows.get(value);
    if (row === undefined) {
      const unsupported = describeUnsupported(value);
      const place = isScalar(key) ? ` in "${key}"` : '';
      if (unsupported !== undefined) throw new Error(`it holds ${unsupported}${place}`);
      row = objects.push(value) - 1;
      rows.set(value, row);
    }
    return ['row', row];
  };
  const table: Row[] = [];
  // The loop also visits the objects that `encode` adds.
  for (const object of objects) {
    const kind = KIND_NAMES.get(Object.getPrototypeOf(object)) as string;
    const entries = KINDS[kind].list(object);
    table.push([kind, Array.from(entries, ([key, value]) => [encode(key, key), encode(value, key)])]);
  }
  return { [TABLE]: table };
}

export function restoreState(saved: Json): unknown {
  if (!isTable(saved)) return saved;
  const objects = saved[TABLE].map(([kind]) => KINDS[kind].create());
  const decode = (cell: Cell): unknown => {
    if (!Array.isArray(cell)) return cell;
    if (cell[0] === 'undefined') return undefined;
    if (cell[0] === 'row') return objects[cell[1]];
    return cell[0] === 'bigint' ? BigInt(cell[1]) : Number(cell[1]);
  };
  for (const [row, [kind, entries]] of saved[TABLE].entries())
    for (const [key, value] of entries) KINDS[kind].put(objects[row], decode(key), decode(value));
  return (objects[0] as { state: unknown }).state;
}

function isTable(saved: Json): saved is { [TABLE]: Row[] } {
  return isJsonObject(saved) && Object.hasOwn(saved, TABLE);
}

function isScalar(value: unknown): value is Scalar {
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0);
  return value === null || typeof value === 'string' || typeof value === 'boolean';
}

function isJsonTree(value: unknown, seen: Set<object>, depth: number): boolean {
  if (typeof value !== 'object' || value === null) return isScalar(value);
  if (depth === DEPTH_MAX || seen.has(value) || describeUnsupported(value) !== undefined) return false;
  seen.add(value);
  const parts = Object.values(value);
  const isPlain = Array.isArray(value)
    ? parts.length === value.length && !value.includes(undefined)
    : Object.getPrototypeOf(value) === Object.prototype;
  return isPlain && parts.every((part) => isJsonTree(part, seen, depth + 1));
}

/** Describes a value that no row can hold. It does not look at the values of fields. */
function describeUnsupported(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return `a ${typeof value}`;
  if (!KIND_NAMES.has(Object.getPrototypeOf(value))) return `an instance of ${value.constructor.name}`;
  if (Array.isArray(value)) return undefined;
  for (const key of Reflect.ownKeys(value)) {
    const field = Object.getOwnPropertyDescriptor(value, key);
    if (typeof key === 'symbol' || field?.enumerable !== true || !('value' in field))
      return `the getter or hidden field "${String(key)}"`;
  }
  return undefined;
}
