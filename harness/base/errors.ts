/**
 * The two kinds of error that the command line distinguishes: mistakes in the user's request, and failures of the
 * harness while it handles a correct request. Both have a message for people. Only a bug in the harness itself shows
 * a stack trace.
 */

export const EXIT = { valid: 0, invalid: 1, unknown: 2, usage: 254, harness: 255 } as const;

/**
 * The request is wrong: an unknown name, a malformed file, a fault that the runtime does not support. Exit code 254.
 */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** A value in `--param` does not fit its declaration. */
export class ParamError extends UsageError {}

/** The harness could not do its work: no container engine, a node that never starts, a full disk. Exit code 255. */
export class HarnessError extends Error {
  override readonly name = 'HarnessError';
}

/** The machine that runs the nodes has failed. The nodes are not to blame for that, so the run gets no verdict. */
export class MachineFailure extends HarnessError {}

/** For `catch`: turns an error of these classes into undefined, and rethrows any other. */
export function ignoreErrors(...classes: readonly (new () => Error)[]): (error: unknown) => undefined {
  return (error) => {
    if (!classes.some((ignored) => error instanceof ignored)) throw error;
  };
}

/** Never throws, although a user's code can throw anything, such as an object without a prototype. */
export function messageOf(error: unknown): string {
  try {
    return String(error instanceof Error ? error.message : error);
  } catch {
    return 'an object that has no text';
  }
}

/** Whether `fetch` has failed to connect, or has lost its connection. It reports that as a TypeError. */
export function isFetchFailure(error: unknown): error is TypeError {
  if (!(error instanceof Error) || error.name !== 'TypeError' || error.cause === undefined) return false;
  // These two causes come from a wrong URL.
  return (
    /^(?:fetch failed|terminated)$/.test(error.message) &&
    !/^(?:unknown scheme|bad port)$/.test(messageOf(error.cause))
  );
}

/** Like `messageOf`, but adds the cause for `fetch` and for an AggregateError, whose own messages do not name it. */
export function describeNetworkError(error: unknown): string {
  if (isFetchFailure(error)) return `${error.message}: ${describeNetworkError(error.cause)}`;
  return messageOf(error) || (error instanceof AggregateError ? messageOf(error.errors[0]) : '');
}

/** Returns ` (did you mean raft?)` if a known name is similar to the typed one, and an empty text otherwise. */
export function didYouMean(typed: string, known: readonly string[]): string {
  const meant = findSimilarName(typed, known);
  return meant === undefined ? '' : ` (did you mean ${meant}?)`;
}

/**
 * Ignores case, `-` and `_`, and allows one typing error for every three letters: a letter that is missing, wrong,
 * added or swapped.
 */
export function findSimilarName(typed: string, known: readonly string[]): string | undefined {
  const plain = (name: string): string => name.toLowerCase().replaceAll(/[-_]/g, '');
  const distances = known.map((name) => editDistance(plain(typed), plain(name)));
  const least = Math.min(...distances);
  const nearest = known[distances.indexOf(least)];
  const { length } = plain(typed);
  const typosMax = Math.max(1, Math.floor(length / 3));
  return least < length && least <= typosMax ? nearest : undefined;
}

/**
 * The number of typing errors between two names, where each place is edited at most once (optimal string alignment).
 */
function editDistance(left: string, right: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: right.length + 1 }, (_, column) => column);
  for (let row = 1; row <= left.length; row++) {
    const line = [row];
    for (let column = 1; column <= right.length; column++) {
      const same = left[row - 1] === right[column - 1];
      const exchanged = left[row - 1] === right[column - 2] && left[row - 2] === right[column - 1];
      const costs = [line[column - 1], last[column], last[column - 1]].map((cost) => cost + 1);
      if (same) costs.push(last[column - 1]);
      if (exchanged) costs.push(beforeLast[column - 2] + 1);
      line.push(Math.min(...costs));
    }
    [beforeLast, last] = [last, line];
  }
  return last[right.length];
}
