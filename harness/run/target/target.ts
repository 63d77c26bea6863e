/**
 * The contract of a target. It describes a node program, by `nodeModule`, or an external system, by `system`. Users
 * write a target with `defineTarget` (define-target.ts), and the comments on `DefinedTarget` are their reference.
 */
import type { JsonObject } from '../../base/json.ts';
import type { ClientFactory } from '../../client/client.ts';
import type { Membership } from '../../cluster/membership.ts';
import type { Requests } from '../../external/app/requests.ts';
import type { DataInvariant } from '../../invariants/external/invariant.ts';
import { listNodes, placeRoles } from '../../external/roles.ts';
import type { System } from '../../external/system.ts';
import type { AllowedErrors, Checker } from '../../history/checker.ts';
import type { NodeId, NodeStatus } from '../../node/program.ts';
import type { Claim } from './claim.ts';
import type { OptionRanges } from './search-options.ts';
import type { Workload } from './workload.ts';

/** A condition on the statuses of all nodes at one moment. A node that is down has no status. */
export type Invariant = (statuses: Readonly<Record<NodeId, NodeStatus>>) => boolean;

/** A version of the target with a deliberate bug. */
export interface Variant {
  /** The URL of the module that exports the variant's `node`. If only the client differs, use the target's module. */
  readonly nodeModule: string;
  /** The external system to run. Default: the target's `system`. */
  readonly system?: System;
  /** Opens a client for each process. Default: the target's `client`. */
  readonly client?: ClientFactory;
  /** The bug in one sentence. */
  readonly mistake: string;
  /** Name of the checker that should find the bug. */
  readonly caughtBy: string;
}

/** A system under test, with its client, workloads and claims. It is the default export of the target's module. */
export interface DefinedTarget {
  /** The target's name in reports and in the results directory. */
  readonly name: string;
  /** One sentence for `splitbrain list`. */
  readonly summary: string;
  /** The URL of the module that exports the `NodeProgram` as `node`. Use `import.meta.url` for the target's file. */
  readonly nodeModule: string;
  /** An external system, which was not written for splitbrain. The target then has no `nodeModule`. */
  readonly system?: System;
  /** Default number of nodes. */
  readonly nodes: number;
  /**
   * The minimum number of nodes. Default: 1. A search on real clusters also crashes a cluster of this size, but only if
   * you set the field. So to let the search try a single node, write `nodesMin: 1`.
   */
  readonly nodesMin?: number;
  /**
   * Returns how many nodes the system can lose and still complete operations. The liveness check (`--progress-limit`)
   * and the recovery audit take that many nodes away. Default: the largest minority, such as 2 of 5.
   */
  readonly mayMiss?: (nodes: number) => number;
  /**
   * Set to true if the claims require messages to arrive on time. Simulated searches then drop and delay messages only
   * during faults.
   */
  readonly needsTimelyMessages?: boolean;
  /**
   * Set to true if the system never replaces a leader. Tests and searches then skip the attacks on the leader, and the
   * sequences of faults that aim at leaders.
   */
  readonly hasNoElections?: boolean;
  /**
   * The default of `--nemesis`. Choose faults that could break the target's main claim if the system had a bug. The
   * claim's `under` must cover these faults. Default: those of partitions, kills and pauses that the claims cover.
   */
  readonly nemesis?: string;
  /** Passed to every node as `NodeContext.options`. */
  readonly options?: JsonObject;
  /**
   * Overrides of `options` for `splitbrain up`. Values that provoke bugs in a short test rarely suit interactive use.
   * `up --option` can set any option in `options` or `upOptions`.
   */
  readonly upOptions?: JsonObject;
  /**
   * The options that a search picks at random, each with the values under which the claims hold. Any combination of
   * these values must work. Use dots for a nested option:
   * `{ 'raft.maxBatch': { least: 1, most: 16 }, leases: { oneOf: [true] } }`.
   */
  readonly searchOptions?: OptionRanges;
  /** Conditions that must hold at every moment, by name. A run fails as soon as a condition is seen to be false. */
  readonly invariants?: Readonly<Record<string, Invariant>>;
  /**
   * The share of an operation's calls that may end in an error while no fault is active, from 0 to 1. Give one number,
   * or a number for each operation. Default: 0.1, or 0.5 for a node program.
   */
  readonly allowedErrors?: AllowedErrors;
  /**
   * The fields of a node's status, at any depth, that only `invariants` read. The progress check omits these fields
   * when it records statuses in the history.
   */
  readonly unrecorded?: readonly string[];
  /** Opens a client for each process. Default: `plainClient`. */
  readonly client?: ClientFactory;
  /** The workloads that the target supports. The first is the default. */
  readonly workloads: readonly Workload[];
  /** The properties that the target guarantees. */
  readonly claims: readonly Claim[];
  /** Checkers that run with every workload. */
  readonly checkers?: readonly Checker[];
  /** Deliberately broken versions of the target, by name. */
  readonly variants?: Readonly<Record<string, Variant>>;
  /**
   * Functions that add and remove nodes while the cluster runs. The fault type `membership` uses them to make nodes
   * join, leave and replace one another. `NodeContext.spares` names the nodes that are not members at first.
   */
  readonly membership?: Membership;
  /**
   * For `splitbrain races`: a function that prepares the starting state once, and returns the requests to race by name.
   * A target with `requests` needs no `client`, `workloads` or `invariants`.
   */
  readonly requests?: Requests;
  /**
   * For `splitbrain races`: data that is only bookkeeping, and that the search does not compare. Each entry is a table
   * (`access_log`), a column (`users.last_seen`), a Redis key (`rate:*`) or a call to a mock (`POST /tax/quote`). `*`
   * matches any text. If the search runs inside your tests, an entry can also be a route to skip.
   */
  readonly ignore?: readonly string[];
}

export type CommonField =
  | 'name'
  | 'nodesMin'
  | 'mayMiss'
  | 'hasNoElections'
  | 'nemesis'
  | 'workloads'
  | 'checkers'
  | 'allowedErrors';

export interface ProgramTarget extends DefinedTarget {
  readonly system?: never;
}

/** The fields that the target of an external system has after `defineTarget` has filled in the defaults. */
interface ExternalFields extends Pick<
  DefinedTarget,
  CommonField | 'summary' | 'nodes' | 'claims' | 'client' | 'requests' | 'ignore'
> {
  readonly system: System;
  readonly invariants?: Readonly<Record<string, DataInvariant>>;
  readonly variants?: Readonly<Record<string, Partial<Variant>>>;
}

/** The target of an external system. Fields of node programs are `never`, so they can be read from any `Target`. */
export type ExternalTarget = ExternalFields &
  Partial<Record<Exclude<keyof DefinedTarget, keyof ExternalFields>, never>>;

/**
 * A loaded target of either kind. Test `system` to tell the kinds apart. The package's public type `Target` is
 * `DefinedTarget` instead, because users extend that interface, which a union would not allow.
 */
export type Target = ProgramTarget | ExternalTarget;

/** Returns the URL of the module that the nodes run in this variant. Undefined for an external system. */
export function findProgram(target: Target, variant = ''): string | undefined {
  return target.variants?.[variant]?.nodeModule ?? target.nodeModule;
}

/** Returns the external system that runs in this variant. Undefined for a node program. */
export function findSystem(target: Target, variant = ''): System | undefined {
  return target.variants?.[variant]?.system ?? target.system;
}

/** Returns the nodes whose role serves no clients, such as databases. No check may demand a read from those nodes. */
export function listNodesWithoutClients(target: Target, variant?: string): NodeId[] {
  const system = findSystem(target, variant);
  return system?.kind === 'roles' ? listNodes(placeRoles(system), ({ clients }) => clients !== true) : [];
}

/**
 * Returns an external system's conditions on the data in its databases. Empty for a node program, whose field
 * `invariants` holds conditions on the nodes' statuses instead.
 */
export function listDataInvariants(target: Target): [name: string, invariant: DataInvariant][] {
  return target.system === undefined ? [] : Object.entries({ ...target.invariants });
}
