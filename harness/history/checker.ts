/**
 * The checker's contract: a history in, a verdict with evidence out. Checkers are pure functions; their caller limits
 * their time and memory. The contract lives beside the history because checkers depend on nothing else.
 */
import type { Json, JsonObject } from '../base/json.ts';
import type { CodePlace } from './code-place.ts';
import type { Figure, Linearization } from './figure.ts';
import type { History, Operation } from './operation.ts';

/**
 * `true`: nothing wrong was found. `false`: a violation was found. `unknown`: the checker could not decide, for
 * example because it ran out of time; reports never show that as a pass.
 */
export type Validity = true | false | 'unknown';

/**
 * A violation or another finding, explained so that a person can act on it. A title and an explanation are enough. Each
 * further field makes the first screen of a report sharper.
 */
export interface Problem {
  /** A few words, such as "Stale read of key 7". */
  readonly title: string;
  /** What happened and why it is wrong, in full sentences. */
  readonly explanation: string;
  /** The operations to look at, by their index in the history. */
  readonly operations?: readonly number[];
  /** Start and end, in nanoseconds since the start of the test. */
  readonly window?: readonly [number, number];
  /** One plain sentence: "Read on n5 missed write 5, which had finished 6 ms earlier." Default: the title. */
  readonly sentence?: string;
  /** Equal for equal problems, which reports group: `stale read`. Default: the title without numbers and values. */
  readonly kind?: string;
  /** A message or a place without values, if unrelated bugs can have this kind. Known failures must match it too. */
  readonly origin?: string;
  /** Set by a run: the node that returned the wrong value had served the right one, and crashed in between. */
  readonly afterCrash?: true;
  /** How many more problems of this kind the checker found and did not list. Reports add these numbers up. */
  readonly unlisted?: number;
  /** The object that is concerned. Default: the key that all of `operations` have. */
  readonly key?: Json;
  /** The impossible step: the index of its invocation or completion. */
  readonly culprit?: number;
  /** What the impossible step should have given, and what it gave, in a few words each. */
  readonly mismatch?: { readonly expected: string; readonly got: string };
  /** The nodes that acted wrongly. Reports name the faults that struck them. Default: the node of the culprit. */
  readonly nodes?: readonly string[];
  /** Pictures of the evidence, the most telling one first. Default: up to five of `operations` on lanes. */
  readonly figures?: readonly Figure[];
  readonly linearization?: Linearization;
  /** The verdict of another algorithm on the same operations. */
  readonly secondOpinion?: { readonly algorithm: string; readonly valid: Validity };
  /** The stack of an error, or just `/path/file.ts:12`. A run replaces it by the `place` in the target's own code. */
  readonly stack?: string;
  /** The line of code at which the problem showed. Reports print it with the lines around it. */
  readonly place?: CodePlace;
}

/** Operations of one function that a checker did not judge. */
export interface LeftOut {
  readonly f: string;
  readonly count: number;
  /** Whether these operations could change the checker's answer. If so, there is no verdict. */
  readonly matters: boolean;
}

/** What a checker examined. examined.ts has the rule that turns too little into `unknown`. */
export interface Examined {
  /** How many things the checker compared with its rule. Count only those that could have shown a violation. */
  readonly judged: number;
  /** What these things are, in the plural: `reads`, `log entries`. Default: `operations`. */
  readonly what?: string;
  readonly leftOut?: readonly LeftOut[];
  /** What the user can do if nothing was judged, or if left-out operations matter. One or two sentences. */
  readonly remedy?: string;
  /**
   * Says which acknowledged writes no final read has tested, with the remedy. A run with final operations then cannot
   * pass, and neither can its search or suite entry.
   */
  readonly unread?: string;
}

/** The result of a check. */
export interface Verdict {
  readonly valid: Validity;
  /** One sentence: what was checked, and the result. */
  readonly summary: string;
  readonly problems: readonly Problem[];
  /** The evidence for a pass. Every stock checker gives it. Without it, a verdict is taken as it is. */
  readonly examined?: Examined;
  /** Evidence for machines. Each checker defines its own shape. */
  readonly details?: JsonObject;
}

/** An entry of a node's log: an event with its fields (`NodeLog` in harness/node/program.ts writes it). */
export interface LogEntry {
  /** Milliseconds since the epoch by the node's own wall clock, which may be wrong. */
  readonly time: number;
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  /** A fixed name for what happened, such as `became-leader`. */
  readonly event: string;
  readonly [field: string]: Json;
}

/** What a checker can look at besides the history. */
export interface CheckContext {
  /** Each node's log in order, by node. Empty when a history file is checked on its own. */
  readonly logs: Readonly<Record<string, readonly LogEntry[]>>;
  /** Milliseconds since the epoch at time 0 of the history, if known. It places log entries among operations. */
  readonly startedMs?: number | undefined;
  /** The names of the target's `invariants` that the harness tested during the run. */
  readonly watched?: readonly string[] | undefined;
  /** Time limit in milliseconds. A checker should stop by itself before then and answer `unknown`. */
  readonly timeoutMs: number;
}

/** The first moment at which a violation is certain. */
export interface Violation {
  /** Index of the last entry of the shortest prefix that violates the property. */
  readonly index: number;
  /** The object that is concerned, if the history has several. */
  readonly key?: Json;
}

/** A check that follows a history while it grows. It can miss violations, but every violation it reports is certain. */
export interface OnlineCheck {
  /** Takes the next entry of the history. Returns the first violation as soon as it is found. */
  add(entry: Operation): Violation | undefined;
  /** Ends the history: calls that are still open count as crashed. */
  finish(): Violation | undefined;
}

/**
 * A check with a name. `check` is the only part that every checker needs.
 *
 * @example
 *   const noFailures: Checker = {
 *     name: 'no-failures',
 *     check(history) {
 *       const failed = history.filter(({ type }) => type === 'fail');
 *       return { valid: failed.length === 0, summary: `${failed.length} operations failed.`, problems: [] };
 *     },
 *   };
 */
export interface Checker {
  /** The name in results, in claims and on the command line: `linearizable`, `election-safety`, … */
  readonly name: string;
  /**
   * Whether this history has anything to check. If not, the run leaves the checker out and reports its claims as
   * untested. Without this method, the checker always applies.
   */
  applies?(history: History, logs?: CheckContext['logs'], watched?: CheckContext['watched']): boolean;
  check(history: History, context: CheckContext): Verdict | Promise<Verdict>;
  /**
   * True if a violation in the beginning of a run remains one, whatever follows. The checker can then fail a run that
   * was killed before its final operations, or whose logs are incomplete. `online` implies it.
   */
  readonly prefixClosed?: boolean;
  /**
   * True if the checker treats the final operations like any others, so that their absence can cause no violation.
   * Shrinking then removes those that its failure does not need.
   */
  readonly needsNoFinal?: boolean;
  /** Starts a check that follows the run, so that `--fail-fast` can stop at the first violation. Optional. */
  online?(): Promise<OnlineCheck>;
}

/** The worst of several verdicts: `false`, then `unknown`, then `true`. Without any, `true`. */
export function worst(validities: Iterable<Validity>): Validity {
  let result: Validity = true;
  for (const validity of validities) {
    if (validity === false) return false;
    if (validity === 'unknown') result = 'unknown';
  }
  return result;
}

/** `Expected 5, got nothing.` */
export function describeMismatch({ mismatch }: Problem): string | undefined {
  return mismatch && `Expected ${mismatch.expected}, got ${mismatch.got}.`;
}

/** The line with which a report begins: the problem's sentence and mismatch. Empty if the problem has no sentence. */
export function leadLines(problem: Problem): string[] {
  return problem.sentence === undefined
    ? []
    : [`${problem.sentence} ${describeMismatch(problem) ?? ''}`.trimEnd()];
}
