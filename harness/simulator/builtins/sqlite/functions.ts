/**
 * SQL's clock and randomness. A connection's own functions take the place of SQLite's, also in defaults, triggers and
 * views. They only put the simulated time in the place of 'now', and leave all arithmetic to SQLite.
 */
import type { Host } from '../../guard/host.ts';
import { fillRandomly } from '../randomness.ts';

/** Integers are bigints in both directions, because the drivers take any number for a REAL. */
export interface SqlFunction {
  readonly name: string;
  readonly run: (...args: unknown[]) => unknown;
  /** Whether the function takes any number of arguments, and not only as many as `run` declares. */
  readonly varargs?: boolean;
  /** Indexes and generated columns need this. SQLite still calls the function anew for each run of a statement. */
  readonly deterministic?: boolean;
}

/** The value of an expression on a connection that has SQLite's own functions. */
export type Evaluate = (expression: string, args: readonly unknown[]) => unknown;

/** The position of the time among the arguments. Modifiers follow it. */
const TIME_POSITIONS = { date: 0, time: 0, datetime: 0, julianday: 0, unixepoch: 0, strftime: 1 };
const KEYWORDS = { current_date: 'date', current_time: 'time', current_timestamp: 'datetime' };

export function listFunctions(host: Host, evaluate: Evaluate): SqlFunction[] {
  const call = (name: string, args: readonly unknown[]): unknown =>
    evaluate(`${name}(${args.map(() => '?').join()})`, args);
  const replaceNow = (time: unknown = 'now'): unknown[] => {
    const text = toText(time);
    if (!/^(now|subsec(ond)?)$/i.test(text)) return [time];
    const now = new Date(host.wall()).toISOString();
    return /^now/i.test(text) ? [now] : [now, 'subsec'];
  };
  // A missing time means 'now'. If even earlier arguments are missing, SQLite handles the call as it is.
  const replaceNowAt = (args: unknown[], index: number): unknown[] =>
    args.length < index ? args : args.toSpliced(index, 1, ...replaceNow(args[index]));
  const pickBlob = (size: unknown): Buffer => {
    const length = evaluate('length(zeroblob(?))', [size]);
    return fillRandomly(host, Buffer.alloc(Math.max(1, Number(length))));
  };
  return [
    ...Object.entries(TIME_POSITIONS).map(([name, timeIndex]): SqlFunction => ({
      name,
      run: (...args) => call(name, replaceNowAt(args, timeIndex)),
      varargs: true,
      deterministic: true,
    })),
    ...Object.entries(KEYWORDS).map(([name, alias]) => ({ name, run: () => call(alias, replaceNow()) })),
    {
      name: 'timediff',
      run: (a, b) => call('timediff', [replaceNow(a)[0], replaceNow(b)[0]]),
      deterministic: true,
    },
    { name: 'random', run: () => fillRandomly(host, Buffer.alloc(8)).readBigInt64LE() },
    { name: 'randomblob', run: pickBlob },
  ];
}

export function toText(value: unknown): string {
  return String(value instanceof Uint8Array ? Buffer.from(value) : value);
}
