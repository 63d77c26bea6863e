/** Every way to ask for the time. */
import os from 'node:os';
import { NANOS_PER_MS, NANOS_PER_SECOND } from '../../base/time.ts';
import { currentHost, type Host, perHost } from '../guard/host.ts';
import { type AnyFunction, define, replace, replaceValue } from './replace.ts';

/** After this many readings at one instant, each further one takes time. A busy wait would otherwise never end. */
const SPIN = { readings: 10_000, stepMs: 0.01 };

interface Entry {
  readonly name: unknown;
  readonly entryType: string;
  readonly startTime: number;
  readonly duration: number;
  readonly detail: unknown;
}

interface EntryOptions extends Partial<Entry> {
  readonly start?: unknown;
  readonly end?: unknown;
}

const spins = perHost(() => ({ atMs: 0, readings: 0, untilMs: 0 }));
const timelines = perHost(() => new Set<Entry>());
const origins = perHost((host) => host.wall() - host.monotonic());

function readMonotonic(host: Host): number {
  const spin = spins(host);
  const ms = host.monotonic();
  spin.readings = ms === spin.atMs ? spin.readings + 1 : 0;
  spin.atMs = ms;
  spin.untilMs = Math.max(spin.untilMs, ms) + (spin.readings > SPIN.readings ? SPIN.stepMs : 0);
  return spin.untilMs;
}

function readWall(host: Host): number {
  return Math.floor(host.wall() + (readMonotonic(host) - host.monotonic()));
}

function readNanos(host: Host): number {
  return Math.round(readMonotonic(host) * NANOS_PER_MS);
}

export function replaceClocks(): void {
  replaceDates();
  replaceTimeline();
  replace(performance, 'now', readMonotonic);
  replaceValue(performance, 'timeOrigin', origins);
  replace(process.hrtime, 'bigint', (host) => BigInt(readNanos(host)));
  replace(process, 'hrtime', (host, [since = [0, 0]]) => {
    const [seconds, nanos] = since as number[];
    const passed = readNanos(host) - seconds * NANOS_PER_SECOND - nanos;
    return [Math.floor(passed / NANOS_PER_SECOND), passed % NANOS_PER_SECOND];
  });
  for (const holder of [process, os]) replace(holder, 'uptime', (host) => readMonotonic(host) / 1000);
}

function replaceDates(): void {
  const RealDate = Date;
  replace(Date, 'now', readWall);
  replace(globalThis, 'Date', (host, args, _, real) => {
    // Called without `new`.
    if (real === RealDate) return new RealDate(readWall(host)).toString();
    return args.length === 0 ? real(readWall(host)) : real(...args);
  });
  // Libraries test `value.constructor === Date`.
  define(Date.prototype, 'constructor', { value: Date, writable: true });
  const formats = Intl.DateTimeFormat.prototype;
  replace(formats, 'formatToParts', (host, [date = readWall(host)], self, real) => real.call(self, date));
  const original = Object.create(null, Object.getOwnPropertyDescriptors(formats)) as object;
  define(formats, 'format', {
    get(): AnyFunction {
      const format = Reflect.get(original, 'format', this) as AnyFunction;
      return currentHost() === undefined ? format : (date = Date.now()) => format(date);
    },
  });
}

function findEntries(host: Host, name?: unknown, type?: unknown): Entry[] {
  return [...timelines(host)].filter(
    (entry) => entry.name === (name ?? entry.name) && entry.entryType === (type ?? entry.entryType),
  );
}

function addEntry(host: Host, entry: Entry): Entry {
  timelines(host).add(entry);
  return entry;
}

function measure(host: Host, [name, from, to]: unknown[]): Entry {
  const options = (typeof from === 'object' && from !== null ? from : { start: from }) as EntryOptions;
  const [start, end] = [options.start, options.end ?? to].map((mark) => {
    if (typeof mark !== 'string') return mark as number | undefined;
    const entry = findEntries(host, mark, 'mark').at(-1);
    if (entry !== undefined) return entry.startTime;
    throw new DOMException(`The "${mark}" performance mark has not been set`, 'SyntaxError');
  });
  const endTime = end ?? readMonotonic(host);
  const { duration = endTime - (start ?? 0), detail = null } = options;
  return addEntry(host, {
    name,
    entryType: 'measure',
    startTime: start ?? endTime - duration,
    duration,
    detail,
  });
}

/** Node.js keeps marks and measures in one list for the whole process. */
function replaceTimeline(): void {
  replace(performance, 'mark', (host, [name, options]) => {
    const { startTime = readMonotonic(host), detail = null } = (options ?? {}) as EntryOptions;
    return addEntry(host, { name, entryType: 'mark', startTime, duration: 0, detail });
  });
  replace(performance, 'measure', measure);
  replace(performance, 'getEntries', (host) => findEntries(host));
  replace(performance, 'getEntriesByName', (host, [name, type]) => findEntries(host, name, type));
  replace(performance, 'getEntriesByType', (host, [type]) => findEntries(host, undefined, type));
  for (const [method, type] of Object.entries({ clearMarks: 'mark', clearMeasures: 'measure' }))
    replace(performance, method, (host, [name]) => {
      for (const entry of findEntries(host, name, type)) timelines(host).delete(entry);
    });
}
