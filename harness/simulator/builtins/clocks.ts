/** Makes every clock of Node.js read its host's virtual time. */
import os from 'node:os';
import hooks from 'node:perf_hooks';
import zlib from 'node:zlib';
import { NANOS_PER_MS, NANOS_PER_SECOND } from '../../base/time.ts';
import { currentHost, type Host, perHost } from '../guard/host.ts';
import { type AnyFunction, define, refuse, replace, replaceValue, type Simulated } from './replace.ts';

/**
 * Virtual time stands still within an event, so a busy wait would never end. After this many readings at one instant,
 * each further reading advances the host's clock by a step.
 */
const BUSY_WAIT = { readings: 10_000, stepMs: 0.01 };
/** The resolution of times in a ZIP archive. */
const ZIP_TICK_MS = 2000;

interface TimelineEntry {
  readonly name: unknown;
  readonly entryType: string;
  readonly startTime: number;
  readonly duration: number;
  readonly detail: unknown;
}

interface EntryOptions extends Partial<TimelineEntry> {
  readonly start?: unknown;
  readonly end?: unknown;
}

const getBusyWait = perHost(() => ({ atMs: 0, readings: 0, reportedMs: 0 }));
const getTimeline = perHost(() => new Set<TimelineEntry>());
const getTimeOrigin = perHost((host) => host.wall() - host.monotonic());

function readMonotonic(host: Host): number {
  const busyWait = getBusyWait(host);
  const ms = host.monotonic();
  busyWait.readings = ms === busyWait.atMs ? busyWait.readings + 1 : 0;
  busyWait.atMs = ms;
  const stepMs = busyWait.readings > BUSY_WAIT.readings ? BUSY_WAIT.stepMs : 0;
  busyWait.reportedMs = Math.max(busyWait.reportedMs, ms) + stepMs;
  return busyWait.reportedMs;
}

function readWall(host: Host): number {
  const busyWaitMs = readMonotonic(host) - host.monotonic();
  return Math.floor(host.wall() + busyWaitMs);
}

function readNanos(host: Host): number {
  return Math.round(readMonotonic(host) * NANOS_PER_MS);
}

export function replaceClocks(): void {
  replaceDates();
  replaceTemporal();
  replaceHiddenClocks();
  replaceTimeline();
  replace(performance, 'now', readMonotonic);
  replaceValue(performance, 'timeOrigin', getTimeOrigin);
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
    // `real` is the class itself only in a call without `new`, which returns a string.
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

/** `Temporal.Now` has the time and the time zone of `Date`. */
function replaceTemporal(): void {
  // Node.js can be built without it.
  if (!('Temporal' in globalThis)) return;
  const { Now, Instant } = Temporal;
  const readZoned = (host: Host, zone: unknown = Now.timeZoneId()): Temporal.ZonedDateTime =>
    Instant.fromEpochMilliseconds(readWall(host)).toZonedDateTimeISO(zone as Temporal.TimeZoneLike);
  const methods: Partial<Record<string, Simulated>> = {
    timeZoneId: (_, __, self, real) => real.call(self),
    instant: (host) => Instant.fromEpochMilliseconds(readWall(host)),
    zonedDateTimeISO: (host, [zone]) => readZoned(host, zone),
    plainDateTimeISO: (host, [zone]) => readZoned(host, zone).toPlainDateTime(),
    plainDateISO: (host, [zone]) => readZoned(host, zone).toPlainDate(),
    plainTimeISO: (host, [zone]) => readZoned(host, zone).toPlainTime(),
  };
  for (const name of Object.getOwnPropertyNames(Now)) {
    const refuseCall: Simulated = (host) => refuse(host, `Temporal.Now.${name}()`, 'it is not simulated');
    replace(Now, name, methods[name] ?? refuseCall);
  }
}

/** Handles the functions that read the real clock inside Node.js, where `Date` is not replaced. */
function replaceHiddenClocks(): void {
  replace(hooks, 'createSlidingWindowHistogram', (host, [options], _, real) =>
    Reflect.get(Object(options), 'chunkDuration') === undefined
      ? real(options)
      : refuse(host, 'perf_hooks.createSlidingWindowHistogram()', '`chunkDuration` would use real time'),
  );
  const entries = Reflect.get(zlib, 'ZipEntry') as object | undefined;
  if (entries === undefined) return;
  // Archives create their entries with the base class.
  for (const holder of [entries, Reflect.getPrototypeOf(entries) as object])
    for (const name of ['create', 'createSync', 'createStream', 'createSymlink'])
      replace(holder, name, (host, [path, content, options], self, real) => {
        const given = options as { modified?: Date } | undefined;
        const modified = given?.modified ?? new Date(Math.floor(readWall(host) / ZIP_TICK_MS) * ZIP_TICK_MS);
        return real.call(self, path, content, { ...given, modified });
      });
}

function findEntries(host: Host, name?: unknown, type?: unknown): TimelineEntry[] {
  return [...getTimeline(host)].filter(
    (entry) => entry.name === (name ?? entry.name) && entry.entryType === (type ?? entry.entryType),
  );
}

function addEntry(host: Host, entry: TimelineEntry): TimelineEntry {
  getTimeline(host).add(entry);
  return entry;
}

/** The time of the latest mark of this name. A number is a time already. */
function resolveMark(host: Host, mark: unknown): number | undefined {
  if (typeof mark !== 'string') return mark as number | undefined;
  const entry = findEntries(host, mark, 'mark').at(-1);
  if (entry !== undefined) return entry.startTime;
  throw new DOMException(`The "${mark}" performance mark has not been set`, 'SyntaxError');
}

function measure(host: Host, [name, from, to]: unknown[]): TimelineEntry {
  const options = (typeof from === 'object' && from !== null ? from : { start: from }) as EntryOptions;
  const start = resolveMark(host, options.start);
  const end = resolveMark(host, options.end ?? to);
  const endTime = end ?? readMonotonic(host);
  const { duration = endTime - (start ?? 0), detail = null } = options;
  const startTime = start ?? endTime - duration;
  return addEntry(host, { name, entryType: 'measure', startTime, duration, detail });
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
      for (const entry of findEntries(host, name, type)) getTimeline(host).delete(entry);
    });
}
