/**
 * The checker's contract: a history in, a verdict with evidence out. Checkers are pure functions; their caller limits
 * their time and memory. The contract lives beside the history because checkers depend on nothing else.
 */
import type { Json, JsonObject } from '../base/json.ts';
import type { CodePlace } from './code-place.ts';
import type { Figure, Linearization } from './figure.ts';
import type { History, Operation } from './operation.ts';

/**
 * The verdict of a check. `true`: nothing wrong was found. `false`: a violation was found. `unknown`: the checker could
 * not decide, for example because it ran out of time; reports never show that as a pass.
 */
export type Validity = true | false | 'unknown';

/** A violation, explained so that a person can act on it. Only `title` and `explanation` are required. */
export interface Problem {
  /** A few words, such as "Stale read of key 7". */
  readonly title: string;
  /** What happened and why it is wrong, in full sentences. */
  readonly explanation: string;
  /** The operations to look at, by their index in the history. */
  readonly operations?: readonly number[];
  /** The start and end of the problem, in nanoseconds since the start of the test. */
  readonly window?: readonly [number, number];
  /** The report's headline, such as "Read on n5 missed write 5, which had finished earlier." Default: `title`. */
  readonly sentence?: string;
  /** The category in reports, such as `stale read`. Default: the title without its numbers and values. */
  readonly kind?: string;
  /** A broader kind that replaces `kind` in the failure's name. Known failures and shrinking match that name. */
  readonly namedAs?: string;
  /**
   * A text that tells unrelated bugs of the same `kind` apart, such as an error message or a code location. Leave out
   * values that vary between runs. The text becomes part of the failure's name, which `--known-failure` takes.
   */
  readonly origin?: string;
  /** Set by splitbrain if the node returned the right value, crashed, and then returned the wrong one. */
  readonly afterCrash?: true;
  /** How many more problems of this kind the checker found but did not list. Reports show the total. */
  readonly unlisted?: number;
  /** The affected key. Default: the key that all `operations` share. */
  readonly key?: Json;
  /** The history index of the operation that violates the property. It may be the invocation or the completion. */
  readonly culprit?: number;
  /** The history index of the write that `culprit` missed. Reports name the faults between the two operations. */
  readonly missed?: number;
  /** The expected and the actual result of the `culprit` operation, in a few words each. */
  readonly mismatch?: { readonly expected: string; readonly got: string };
  /**
   * Short labels for some of the `operations`, by the index of their invocation, such as "read lacks 40". The report
   * shows a label in place of a long result, which it would otherwise cut.
   */
  readonly labels?: Readonly<Record<number, string>>;
  /** The nodes that misbehaved. Reports list the faults injected into them. Default: the node of `culprit`. */
  readonly nodes?: readonly string[];
  /** Diagrams of the evidence, most important first. Default: a timeline of up to five of `operations`. */
  readonly figures?: readonly Figure[];
  /**
   * For an application: values that identify the problem, such as the id of a wrong row. Reports show the workers'
   * statements that contain these values.
   */
  readonly clues?: readonly string[];
  /** Set by splitbrain for an application: the statements that `operations` sent to the databases. */
  readonly statements?: Figure;
  /** Set by splitbrain for an application: a few sentences that explain the `statements`. */
  readonly remark?: string;
  /** Set by splitbrain for a server: why the target's client may have caused the problem. */
  readonly clientHint?: string;
  /** For a linearizability violation: the data for the report's diagram of the attempted order. */
  readonly linearization?: Linearization;
  /** The verdict of another algorithm on the same operations. */
  readonly secondOpinion?: { readonly algorithm: string; readonly valid: Validity };
  /** An error's stack trace, or a location such as `/path/file.ts:12`. splitbrain derives `place` from it. */
  readonly stack?: string;
  /** The line of code at which the problem was detected. Reports print it with the lines around it. */
  readonly place?: CodePlace;
}

/** How often a checker skipped one kind of operation, such as `ping`. */
export interface LeftOut {
  /** The name of the skipped operations. */
  readonly f: string;
  /** The number of skipped operations. */
  readonly count: number;
  /** Whether these operations could change the verdict. If so, the verdict is `unknown`. */
  readonly matters: boolean;
}

/** How much a checker examined. A pass with too little evidence becomes `unknown`. */
export interface Examined {
  /** The number of items checked. Count only the items that could have shown a violation. */
  readonly judged: number;
  /** A plural noun for the checked items: `reads`, `log entries`. Default: `operations`. */
  readonly what?: string;
  /** The operations that the checker skipped. */
  readonly leftOut?: readonly LeftOut[];
  /** What the user can do if nothing was checked, or if skipped operations matter. One or two sentences. */
  readonly remedy?: string;
  /**
   * A message that says which acknowledged writes were never read back, and how to fix that. If you set it, the run
   * cannot pass, unless the run has no final operations. A search or a suite's test that contains the run cannot pass
   * either.
   */
  readonly unread?: string;
  /** For each of the target's invariants: true if it was tested, or else the reason why it was not tested. */
  readonly invariants?: Readonly<Record<string, true | string>>;
}

/** The result of a check. */
export interface Verdict {
  /** `true` for a pass, `false` for a violation, or `'unknown'` if the checker could not decide. */
  readonly valid: Validity;
  /** One sentence: what was checked, and the result. */
  readonly summary: string;
  /** The violations and other findings to show in the report. */
  readonly problems: readonly Problem[];
  /**
   * How much the checker examined. splitbrain changes a pass to `unknown` if the checker examined too little. If you
   * omit this field, a pass stays a pass.
   */
  readonly examined?: Examined;
  /** Remarks on a pass, of one or two sentences each. The summaries of runs, searches and suites show them. */
  readonly notes?: readonly string[];
  /** Machine-readable details. Each checker defines its own shape. */
  readonly details?: JsonObject;
}

/** An entry in a node's log, as written through `NodeContext.log`. */
export interface LogEntry {
  /** Milliseconds since the epoch by the node's own wall clock, which may be wrong. */
  readonly time: number;
  /** The severity of the entry. */
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  /** A fixed name for what happened, such as `became-leader`. */
  readonly event: string;
  /** The fields that were logged with the event. */
  readonly [field: string]: Json;
}

/** The share of calls that may end in an error, from 0 to 1, as one number or as a number for each operation. */
export type AllowedErrors = number | Readonly<Record<string, number>>;

/** The unsupported outcomes of one kind that a client function has reported (misreports.ts). */
export interface Misreport {
  /** The indices of the invocations. `sentence` describes the first of these operations. */
  readonly operations: readonly number[];
  /** `once` is an operation that the client's driver has sent again. `operations` has it once for each retry. */
  readonly reported: 'ok' | 'fail' | 'once';
  /** Whether the outcome is wrong under every workload, so that the run cannot pass. */
  readonly isCertain: boolean;
  /** Names the function, its place, and what it has reported after which exchange. */
  readonly sentence: string;
  readonly remedy: string;
}

/** What a checker can look at besides the history. */
export interface CheckContext {
  /** The log entries of each node, in order. Empty if you check a history file without its run. */
  readonly logs: Readonly<Record<string, readonly LogEntry[]>>;
  /** The history's time 0 in milliseconds since the epoch, if known. Use it to align log entries with operations. */
  readonly startedMs?: number | undefined;
  /** The names of the target's `invariants` that the harness tested during the run. */
  readonly watched?: readonly string[] | undefined;
  /** Internal: the outcomes in the history that the client's exchanges with the nodes do not support. */
  readonly misreports?: readonly Misreport[] | undefined;
  /** Whether the target is an external system, which was not written for splitbrain. */
  readonly isExternal?: boolean | undefined;
  /** Whether one of the target's claims names this checker. */
  readonly hasClaim?: boolean | undefined;
  /** The nodes whose role serves no clients. */
  readonly nodesWithoutClients?: readonly string[] | undefined;
  /** The share of calls that may end in an error while no fault is active. This is the target's `allowedErrors`. */
  readonly allowedErrors?: AllowedErrors | undefined;
  /** The time limit in milliseconds. A checker should stop before this time is up, and return `unknown`. */
  readonly timeoutMs: number;
}

/** The first moment at which a violation is certain. */
export interface Violation {
  /** Index of the last entry of the shortest prefix that violates the property. */
  readonly index: number;
  /** The affected key, if the history has several. */
  readonly key?: Json;
}

/** A check that follows a history while it grows. It can miss violations, but every violation it reports is certain. */
export interface OnlineCheck {
  /** Takes the next entry of the history. Returns the first violation as soon as it is found. */
  add(entry: Operation): Violation | undefined;
  /** Internal: takes several entries at once. If present, a run outside the simulator calls only this method. */
  addBatch?(entries: History): Violation | undefined;
  /** Call this method when the history ends. Operations that are still open count as having unknown outcomes. */
  finish(): Violation | undefined;
}

/**
 * A named check of a history. Only `name` and `check` are required.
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
  /** The name in results, in claims and on the command line, such as `linearizable`. */
  readonly name: string;
  /**
   * Returns whether this history has anything to check. If it returns false, the run skips the checker and reports its
   * claims as not tested. By default, the checker always applies.
   */
  applies?(history: History, logs?: CheckContext['logs'], watched?: CheckContext['watched']): boolean;
  /** Checks the history and returns the verdict. */
  check(history: History, context: CheckContext): Verdict | Promise<Verdict>;
  /**
   * Set to true if a violation in a prefix of the history is always a violation in the whole history. The checker can
   * then fail a run that was killed before its final operations, or whose logs are incomplete. A checker with `online`
   * need not set this field.
   */
  readonly prefixClosed?: boolean;
  /**
   * Set to true if missing final operations can never cause a violation. Shrinking then removes the final operations
   * that the failure does not need.
   */
  readonly needsNoFinal?: boolean;
  /** Starts a check that watches the run, so that `--fail-fast` can stop at the first violation. */
  online?(): Promise<OnlineCheck>;
}

/** The worst of several verdicts: `false`, then `unknown`, then `true`. Without any, `true`. */
export function worst(validities: Iterable<Validity>): Validity {
  const found = new Set(validities);
  if (found.has(false)) return false;
  return found.has('unknown') ? 'unknown' : true;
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

/** The checkers that run with every workload. A test compares the list with their registry. */
// prettier-ignore
export const STANDARD_CHECKER_NAMES = [
  'assertions', 'uncaught', 'invariants', 'stats', 'errors', 'log-patterns', 'recovery', 'startup', 'leader-terms',
] as const;
