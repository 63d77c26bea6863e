/**
 * What a node program tells a test about itself: invariants (`always`), states worth reaching (`sometimes`), and legal
 * paths that are rare in practice (`rarely`). The first two follow Antithesis, the third FoundationDB's BUGGIFY.
 *
 * They are plain functions and no part of the context, because they belong deep inside a program, in classes that have
 * no context. The runtime knows whose code is running. Results go to the node's log, which every runtime keeps.
 */
import { inspect } from 'node:util';
import type { Json, JsonObject } from '../base/json.ts';
import { describeValue } from '../base/mistake.ts';
import { createRandom, type Random } from '../base/random.ts';
import { placeName, stackHere } from '../base/stack.ts';
import type { NodeLog } from './program.ts';

/** Which rare paths a run takes. The same on all of its nodes. */
export type RarePaths = {
  readonly seed: string;
  /** The share of the `rarely` calls, by name, that are enabled. */
  readonly share: number;
};

/** The possible chances that an enabled `rarely` returns true. None is 1, because the usual path must make progress. */
const RARE_PATH_CHANCES = [0.03, 0.15, 0.5];

/** The most names of `always` that a node logs. A name with a changing value in it must not fill the log. */
const NAMES_MAX = { held: 1000, failed: 100, failedAlike: 10 };
/** The most characters of details. A log line that is too long may be split or cut. */
const DETAILS_MAX = 2000;

let findAssertions: () => NodeAssertions | undefined = () => undefined;

/**
 * Asserts an invariant in a node program. A false condition fails the run, and the report shows the time and this line.
 * In a node under test it does not throw, so no `catch` can hide the failure. Anywhere else, a false condition throws.
 * @example
 * const log = { applied: 4, committed: 5 };
 * always(log.applied <= log.committed, 'only committed entries are applied', log);
 */
export function always(condition: boolean, name: string, details?: JsonObject): void {
  const assertions = findAssertions();
  if (assertions !== undefined) assertions.always(condition, name, details);
  else if (!condition || describeMisuse(condition, name) !== undefined)
    throw new Error(`the invariant "${name}" is broken`);
}

/**
 * Declares a state that tests should reach, so that a search can warn you if the condition was never true. Write the
 * name as a string literal, so that a search can also list a call that never ran.
 * @example
 * const onSnapshotChunk = (offset: number) => sometimes(offset > 0, 'a snapshot arrives in pieces');
 */
export function sometimes(condition: boolean, name: string): void {
  if (condition) findAssertions()?.reached(name);
}

/**
 * Returns whether to take a rare but valid code path, such as an early compaction. Some runs of `splitbrain explore`
 * enable the path, depending on their seed, and it then often returns true. Otherwise it returns false. Nodes get
 * different results, so do not use it in replicated state machines.
 *
 * @example if (log.length > LIMIT || rarely('compact early')) compact();
 */
export function rarely(name: string): boolean {
  return findAssertions()?.isRare(name) ?? false;
}

export function setAssertionsFinder(find: () => NodeAssertions | undefined): void {
  findAssertions = find;
}

export type Logged = readonly [level: keyof NodeLog, event: string, fields: JsonObject];

export interface AssertionsPlan {
  readonly log: (...entry: Logged) => void;
  /** Milliseconds since the epoch, without clock faults. A container's system clock still includes their offsets. */
  readonly wall: () => number;
  readonly rare?: (RarePaths & { readonly random: () => Random }) | undefined;
}

/** The assertions of one node. Each name is logged once when it holds, and once when it fails. */
export class NodeAssertions {
  failure: { readonly name: string } | undefined;
  readonly #plan: AssertionsPlan;
  readonly #held = new Set<string>();
  readonly #failed = new Set<string>();
  readonly #reached = new Set<string>();
  readonly #chances = new Map<string, number>();

  constructor(plan: AssertionsPlan) {
    this.#plan = plan;
  }

  always(condition: unknown, name: unknown, details?: unknown): void {
    const misuse = describeMisuse(condition, name);
    if (misuse !== undefined) this.#fail(String(name), { mistake: misuse });
    else if (!condition) this.#fail(name as string, details);
    else if (this.#held.size < NAMES_MAX.held) this.#logHeldOnce('always', name as string, this.#held);
  }

  #fail(name: string, details: unknown): void {
    if (this.#failed.has(name) || this.#failed.size >= NAMES_MAX.failed) return;
    // Names that differ only in numbers and quoted text must not use up the limit for other names.
    const withoutValues = (text: string): string => text.replaceAll(/\d+|".*"/g, '');
    const alike = [...this.#failed].filter((other) => withoutValues(other) === withoutValues(name));
    if (alike.length >= NAMES_MAX.failedAlike) return;
    // A bundle has no folders that tell the harness from the program, so the caller is the first frame in another file.
    const stack = stackHere();
    const at = placeName(stack.find(({ file }) => file !== stack[0].file && file !== ''));
    const loggedDetails = details === undefined ? {} : { details: toLoggable(details) };
    this.record('error', 'always', { name, held: false, at, trueTime: this.#plan.wall(), ...loggedDetails });
    // This comes last: a `NodeFunction` can be stopped at any line, and its retry must then still log the failure.
    this.#failed.add(name);
  }

  /** Logs an entry of these assertions, or of those in the node's thread for functions. */
  record(...[level, event, fields]: Logged): void {
    if (fields['held'] === false) this.failure ??= { name: fields['name'] as string };
    this.#plan.log(level, event, fields);
  }

  reached(name: string): void {
    this.#logHeldOnce('sometimes', name, this.#reached);
  }

  #logHeldOnce(event: 'always' | 'sometimes', name: string, logged: Set<string>): void {
    if (logged.has(name)) return;
    logged.add(name);
    this.#plan.log('debug', event, { name, held: true });
  }

  isRare(name: string): boolean {
    const { rare, log } = this.#plan;
    if (rare === undefined) return false;
    let chance = this.#chances.get(name);
    if (chance === undefined) {
      const point = createRandom(rare.seed).fork(`rare/${name}`);
      chance = point.chance(rare.share) ? point.pick(RARE_PATH_CHANCES) : 0;
      this.#chances.set(name, chance);
      if (chance > 0) log('debug', 'rare-path-open', { name, chance });
    }
    return chance > 0 && rare.random().chance(chance);
  }
}

/** Finds the wrong arguments with which an `always` could never fail. Programs run without a type check. */
function describeMisuse(condition: unknown, name: unknown): string | undefined {
  if (typeof name !== 'string') return `expected always(condition, name), got ${describeValue(name)} as name`;
  if (typeof condition === 'function') return 'expected true or false, got a function; call it';
  return condition instanceof Promise ? 'expected true or false, got a promise; await it' : undefined;
}

/** The details as JSON, or else as text. Bad details must not lose the failure. */
export function toLoggable(details: unknown): Json {
  let text: string;
  try {
    text = JSON.stringify(details);
    if (text.length <= DETAILS_MAX) return JSON.parse(text) as Json;
  } catch {
    text = inspect(details, { breakLength: Infinity });
  }
  return text.length <= DETAILS_MAX ? text : `${text.slice(0, DETAILS_MAX)}…`;
}
