/**
 * The contract of faults in the system calls with which an unmodified program makes its files durable. A fault sets a
 * rule, and learns which calls the rule has matched. harness/external/strace implements it.
 */

export type FileCall = 'sync' | 'rename' | 'unlink';

/** Stops the whole node inside one call, until the rule ends. The caller then kills it there. */
export interface Trap {
  readonly effect: 'trap';
  readonly call: FileCall;
  /** The trap closes at the nth call that it meets. */
  readonly nth: number;
  /** The `filePattern` of each file whose calls pass. */
  readonly except: readonly string[];
  /** If given, all calls pass whose file does not have this text in its path. */
  readonly only?: string;
}

/** A rule that delays, blocks or fails a node's syncs, or that stops the node inside a file operation. */
export type CallRule =
  | { readonly effect: 'delay'; readonly delayMs: number }
  /** No sync begins until the rule ends. */
  | { readonly effect: 'hold' }
  /** Every sync returns EIO, and syncs nothing. */
  | { readonly effect: 'fail' }
  | Trap;

export interface MetCalls {
  /** The calls that the rule has affected. For a trap, 1 once it has closed. */
  readonly count: number;
  /** The file of the latest one, relative to the data directory if it lies there. Empty if it has none. */
  readonly file: string;
}

export interface Interception {
  /** Returns the calls that the rule has affected so far. Throws if the rule could not be kept active. */
  met(): Promise<MetCalls>;
  /** Ends this rule, and leaves the node's other rules active. It is safe to call twice. */
  end(): Promise<void>;
}

/** Files that differ only in numbers, as the segments of a log do, have the same pattern. */
export function filePattern(file: string): string {
  return file.replaceAll(/[\da-f]+/gi, (digits) => (/\d/.test(digits) ? '*' : digits));
}
