/**
 * Tests the state of node programs, which node-watch.ts obtains, and reports each violation once. A *violation* is a
 * failed `always` assertion inside a node, or a broken status invariant.
 */
import { UsageError } from '../../base/errors.ts';
import { received as copyAsJson, type JsonObject } from '../../base/json.ts';
import { describeValue, describeThrown } from '../../base/mistake.ts';
import type { Inspection } from '../../cluster/cluster.ts';
import type { Broken } from '../../history/assertions.ts';
import type { NodeId } from '../../node/program.ts';
import type { Invariant, ProgramTarget } from '../../run/target/target.ts';

export type Violation =
  | { readonly kind: 'assertion'; readonly name: string; readonly node: NodeId }
  | { readonly kind: 'invariant'; readonly name: string; readonly statuses: JsonObject };

export interface InvariantCheckerOptions {
  readonly target: Pick<ProgramTarget, 'name' | 'invariants'>;
  /** Called once with the names of the invariants, when the first statuses are tested. */
  readonly onFirstCheck: (names: readonly string[]) => void;
  /** Whether to keep watching the other invariants after an invariant has broken. */
  readonly continuesAfterViolation?: boolean;
  /** Called for the first invariant that breaks or, with `continuesAfterViolation`, for each invariant that breaks. */
  readonly onBroken: (value: Broken) => void;
  /** Called if an invariant throws, or does not return a boolean. The watch then ends. */
  readonly onTargetBug: (error: UsageError) => void;
  readonly signal: AbortSignal;
}

export class InvariantChecker {
  readonly invariants: Readonly<Record<string, Invariant>>;
  readonly #options: InvariantCheckerOptions;
  readonly #names: readonly string[];
  readonly #reported = new Set<string>();
  #hasSeenStatuses = false;
  #isOver: boolean;

  constructor(options: InvariantCheckerOptions) {
    this.#options = options;
    this.invariants = options.target.invariants ?? {};
    this.#names = Object.keys(this.invariants);
    // A signal that has aborted already calls no listener.
    this.#isOver = options.signal.aborted;
    options.signal.addEventListener('abort', () => (this.#isOver = true), { once: true });
  }

  /** Whether the watch has ended, because of the signal, a violation or a buggy invariant. */
  get isOver(): boolean {
    return this.#isOver;
  }

  get hasInvariants(): boolean {
    return this.#names.length > 0;
  }

  findViolation({ failures, statuses }: Inspection): Violation | undefined {
    if (this.#isOver) return undefined;
    return this.#findFailedAssertion(failures) ?? this.#findBrokenInvariant(statuses);
  }

  /** @param isConfirmed false if the statuses may be a mixture of moments, so that the violation is not certain */
  report(violation: Violation, { isConfirmed }: { isConfirmed: boolean }): void {
    if (this.#isOver) return;
    this.#isOver = this.#options.continuesAfterViolation !== true;
    this.#reported.add(violation.name);
    const evidence =
      violation.kind === 'assertion' ? { node: violation.node } : { statuses: violation.statuses };
    this.#options.onBroken({
      broken: violation.name,
      ...evidence,
      ...(!isConfirmed && { unconfirmed: true }),
    });
  }

  #findFailedAssertion(failures: Inspection['failures']): Violation | undefined {
    for (const node in failures) {
      const failure = failures[node];
      // A user's own cluster may respond to the request for failures with an empty object.
      if (Object.hasOwn(failure, 'name') && !this.#reported.has(failure.name))
        return { kind: 'assertion', name: failure.name, node };
    }
    return undefined;
  }

  #findBrokenInvariant(statuses: Inspection['statuses']): Violation | undefined {
    if (!this.#hasSeenStatuses) {
      if (Object.keys(statuses).length === 0) return undefined;
      this.#hasSeenStatuses = true;
      this.#options.onFirstCheck(this.#names);
    }
    for (const name of this.#names)
      if (!this.#reported.has(name) && !this.#holds(name, statuses))
        return { kind: 'invariant', name, statuses: copyStatuses(statuses) };
    return undefined;
  }

  /** Evaluates one invariant. A buggy invariant ends the watch and counts as true: the system is not to blame. */
  #holds(name: string, statuses: Inspection['statuses']): boolean {
    const invariant = this.invariants[name];
    let why: string;
    try {
      const result: unknown = invariant(statuses);
      if (typeof result === 'boolean') return result;
      why = `expected the invariant to return true or false, got ${describeValue(result)}`;
    } catch (error) {
      why = `it threw ${describeThrown(error, invariant)}; a node that is down has no status`;
    }
    const { target, onTargetBug } = this.#options;
    this.#isOver = true;
    onTargetBug(new UsageError(`${target.name}: invariants: "${name}": ${why}`));
    return true;
  }
}

/** A simulated node's status may share objects with the node, which goes on changing them, so it is copied. */
function copyStatuses(statuses: Inspection['statuses']): JsonObject {
  return copyAsJson(statuses as JsonObject) as JsonObject;
}
