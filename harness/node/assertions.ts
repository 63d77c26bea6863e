/**
 * What a node program tells a test about itself: invariants (`always`), states worth reaching (`sometimes`), and legal
 * paths that are rare in practice (`rarely`). The first two follow Antithesis, the third FoundationDB's BUGGIFY.
 *
 * They are plain functions and no part of the context, because they belong deep inside a program, in classes that have
 * no context. The runtime knows whose code is running. Results go to the node's log, which every runtime keeps.
 */
import type { JsonObject } from '../base/json.ts';
import { createRandom, type Random } from '../base/random.ts';
import { placeName, userPlaceIn } from '../base/stack.ts';
import type { NodeLog } from './program.ts';

/** The fields of the log events `always` and `sometimes`. `at` is the file and line of a failure. */
export type Asserted = {
  readonly name: string;
  readonly held: boolean;
  readonly at?: string;
  readonly details?: JsonObject;
};

/** Which rare paths a run takes. The same on all of its nodes. */
export type RarePaths = {
  readonly seed: string;
  /** The share of the points that are open. */
  readonly share: number;
};

/** How often an open point takes its rare path. Never always, because the usual path must make progress. */
const CHANCES = [0.03, 0.15, 0.5];

let ofRunningNode: () => NodeAssertions | undefined = () => undefined;

/**
 * States an invariant of a node: a false condition fails the run, and the report names the moment and this line. The
 * node goes on, so no `catch` can hide the failure. Outside a test, it throws.
 *
 * @example always(applied <= committed, 'only committed entries are applied')
 */
export function always(condition: boolean, name: string, details?: JsonObject): void {
  const assertions = ofRunningNode();
  if (assertions !== undefined) assertions.always(condition, name, details);
  else if (!condition) throw new Error(`the invariant "${name}" is broken`);
}

/**
 * Names a state that tests should reach: a search lists it if its condition was true in no run. Write the name as a
 * plain string, so that a search can also list a call that never ran.
 *
 * @example sometimes(offset > 0, 'a snapshot arrives in pieces')
 */
export function sometimes(condition: boolean, name: string): void {
  if (condition) ofRunningNode()?.reached(name);
}

/**
 * Whether to take a rare but legal path, such as an early compaction. Some runs of a search open this point by their
 * seed, and it is then often true. Anywhere else it is false. Nodes get different answers, so keep it out of
 * replicated state machines.
 *
 * @example if (log.length > LIMIT || rarely('compact early')) compact();
 */
export function rarely(name: string): boolean {
  return ofRunningNode()?.isRare(name) ?? false;
}

/** For runtimes: says how to find the assertions of the node whose code is running. */
export function hostAssertions(find: () => NodeAssertions | undefined): void {
  ofRunningNode = find;
}

export interface AssertionsPlan {
  readonly log: (level: keyof NodeLog, event: string, fields: JsonObject) => void;
  /** Absent if the run takes no rare paths. */
  readonly rare?: (RarePaths & { readonly random: () => Random }) | undefined;
}

/** The assertions of one node. Each name is logged once when it holds, and once when it fails. */
export class NodeAssertions {
  /** The first `always` that failed. */
  failure: Asserted | undefined;
  readonly #plan: AssertionsPlan;
  readonly #held = new Set<string>();
  readonly #failed = new Set<string>();
  readonly #reached = new Set<string>();
  readonly #chances = new Map<string, number>();

  constructor(plan: AssertionsPlan) {
    this.#plan = plan;
  }

  always(condition: boolean, name: string, details?: JsonObject): void {
    if (!isNew(condition ? this.#held : this.#failed, name)) return;
    if (condition) {
      this.#plan.log('debug', 'always', { name, held: true });
      return;
    }
    const at = placeName(userPlaceIn(new Error().stack ?? ''));
    const failure = { name, held: false, at, ...(details && { details }) };
    this.failure ??= failure;
    this.#plan.log('error', 'always', failure);
  }

  reached(name: string): void {
    if (isNew(this.#reached, name)) this.#plan.log('debug', 'sometimes', { name, held: true });
  }

  isRare(name: string): boolean {
    const { rare, log } = this.#plan;
    if (rare === undefined) return false;
    let chance = this.#chances.get(name);
    if (chance === undefined) {
      const point = createRandom(rare.seed).fork(`rare/${name}`);
      chance = point.chance(rare.share) ? point.pick(CHANCES) : 0;
      this.#chances.set(name, chance);
      if (chance > 0) log('debug', 'rare-path-open', { name, chance });
    }
    return chance > 0 && rare.random().chance(chance);
  }
}

function isNew(names: Set<string>, name: string): boolean {
  if (names.has(name)) return false;
  names.add(name);
  return true;
}
