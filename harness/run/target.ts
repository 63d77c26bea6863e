/**
 * The contract of a target: the system under test, the clients' operations, the promises it makes, and broken variants.
 * docs/guides/node-programs.md describes each part.
 */
import type { ClientFactory } from '../client/client.ts';
import type { Membership } from '../cluster/membership.ts';
import type { Generator } from '../generator/generator.ts';
import type { AllowedErrors, CheckContext, Checker } from '../history/checker.ts';
import type { History } from '../history/operation.ts';
import type { TagsOf } from '../history/tag.ts';
import type { Json, JsonObject } from '../base/json.ts';
import type { NodeId, NodeStatus } from '../node/program.ts';
import { forwardToInstance } from '../external/app/instance-client.ts';
import { listNodes, placeRoles } from '../external/roles.ts';
import type { DataInvariant } from '../external/invariants/invariant.ts';
import { type Driver, type Operations, clientOf } from '../external/client.ts';
import type { Role, System } from '../external/system.ts';
import type { Requests } from '../external/app/requests.ts';
import type { CheckResult, FaultRecord } from '../store/results.ts';
import type { Complete, DeclaredBy, Fits, Replacing, Takes } from './client-types.ts';
import type { Among, Faults, StandardCheckerName } from './names.ts';
import type { OptionRanges } from './search-options.ts';

/** The argument of a workload's generator functions. */
export interface WorkloadOptions {
  /** The number of concurrent clients. */
  readonly concurrency: number;
  /** The planned duration of the workload. The run can take longer if clients stall. */
  readonly timeLimitMs?: number | undefined;
  /**
   * A multiplier, set by a search, for the number of clients per key, lock or account. Limit the result to what the
   * checkers can handle. Default: 1.
   */
  readonly contention?: number | undefined;
  /** A multiplier, set by a search, for the number of operations per key. Default: 1. */
  readonly keyLife?: number | undefined;
  /** True with an external system, which gets few runs: vary the data within this one. */
  readonly varies?: boolean | undefined;
}

/** What the instances of an application do in the background, for a workload that checks it. */
export interface Background {
  /** Operations that only start the instance's function. The instance responds without waiting for its end. */
  readonly detached?: readonly string[];
  /**
   * Events that each instance must report again after a fault, each with what it means if none comes: `{ ran: 'ran no
   * job' }`. Until then, the instance has not recovered.
   */
  readonly recurring?: Readonly<Record<string, string>>;
  /** Work that must be done before the run ends. The run waits as long as its amount falls. */
  readonly backlog?: {
    /** Returns the amount of work that is left. */
    count(history: History): number;
    /** The run gives up when the amount has not fallen for this long. */
    readonly patienceMs: number;
    /** Whether the run goes on for `patienceMs` after the work is done, because some of it may yet come again. */
    mayRecur?(history: History): boolean;
  };
  /** Present if the instances are devices that sync. They go offline by default, and each is read at the end. */
  readonly devices?: {
    /** The operation that returns a device's state. Its value is null, and in the final read the device's name. */
    readonly read: string;
    /** Whether the latest reads leave nothing to wait for. */
    isSettled(history: History): boolean;
    /** How long the devices may take to catch up after the faults. */
    readonly settleMs: number;
    /** How long the run goes on after that. Default: 100 s in the simulator, and otherwise 30 s. */
    readonly watchMs?: number | undefined;
    /** The restarts that lose nothing. The default faults depend on them. */
    readonly survives: Readonly<Record<'device' | 'server', boolean>>;
  };
}

export type Devices = NonNullable<Background['devices']>;

/** The operations that clients perform, and the checks that the history must pass. */
export interface Workload {
  /** The name that `--workload` selects. */
  readonly name: string;
  /** One sentence for `splitbrain list`. */
  readonly summary: string;
  /**
   * The names of the operations, each with a description of what it takes and returns. The target's client must support
   * them.
   */
  readonly operations: Readonly<Record<string, string>>;
  /** The default of `--rate`: operations per second across all clients. Without it, there is no limit. */
  readonly rate?: number;
  /** The clients' operations. The harness adds the rate, the time limit and the nemesis. */
  generator(options: WorkloadOptions): Generator;
  /**
   * Operations after all faults are healed, such as a read of each of the `keys` that the test used, or on each of the
   * `nodes`. `clientNodes` leaves out those whose role serves no clients. They may take `finalLimitMs`.
   */
  finalGenerator?(
    options: WorkloadOptions & {
      readonly keys: readonly Json[];
      readonly nodes?: readonly NodeId[];
      readonly clientNodes?: readonly NodeId[];
    },
  ): Generator;
  /** Time limit for all final operations together. Default: 15 s. Raise it if they wait for work that has piled up. */
  readonly finalLimitMs?: number;
  /**
   * Operations that prove progress. Each is retried on any client until it succeeds; when all have succeeded, the
   * healthy majority has made progress. Begin with a write, which reads may follow. Omit operations that a correct
   * system may reject for a long time. Use `delay` to limit retries on a cluster that is stuck.
   */
  progressGenerator?(options: WorkloadOptions): Generator;
  /**
   * Operations besides `cas` and `dequeue` that a healthy system may reject for a long time, such as a `create` of a
   * name that is taken. If any other operation stops succeeding, the nemesis waits for it, and a run in which it rarely
   * succeeds does not pass.
   */
  readonly mayFail?: readonly string[];
  /** Present if the workload checks the background work of an application. */
  readonly background?: Background;
  /** Ranges that replace those of `Target.searchOptions`, where this workload needs other limits. */
  readonly searchOptions?: OptionRanges;
  /** The checkers that run on this workload's history. */
  readonly checkers: readonly Checker[];
  /**
   * The default client for targets that define none. Set it if the workload has its own protocol, as Maelstrom's do.
   */
  readonly client?: ClientFactory;
}

/** What happened in a run. */
export interface Happenings {
  /** All operations of the run. */
  readonly history: History;
  /** Each node's log entries, by node name. */
  readonly logs: CheckContext['logs'];
  /** The faults that a probe confirmed. */
  readonly faults: readonly FaultRecord[];
  /** The results of the checkers. */
  readonly checks: readonly CheckResult[];
}

/** An event that must occur in a run for a claim to count as tested. */
export interface Need {
  /** Completes "not tested, because …": `no data moved`. */
  readonly unmet: string;
  /** How to make the event occur, such as `add --nemesis membership`. */
  readonly remedy?: string;
  /** Returns whether the event occurred in the run. */
  isMet(run: Happenings): boolean;
}

/** A property that the target guarantees, and the faults under which it must hold. */
export interface Claim<CheckerName = string, Family = string> {
  /** The name of the property in reports, such as `linearizable`. */
  readonly property: string;
  /** Name of the checker that checks the claim. A workload tests only the claims whose checkers it runs. */
  readonly checker: CheckerName;
  /** Fault types under which the claim holds: a list, all, or all except some. */
  readonly under: readonly Family[] | 'any' | { readonly except: readonly Family[] };
  /** What must have happened in a run. Otherwise the claim is NOT TESTED, though its checker found nothing. */
  readonly needs?: readonly Need[];
  /** The kinds of problems that violate the claim, if its checker tests other claims too. Default: every kind. */
  readonly violatedBy?: readonly string[];
}

/** A condition on the statuses of all nodes at one moment, by node. A node that is down has none. */
export type Invariant = (statuses: Readonly<Record<NodeId, NodeStatus>>) => boolean;

/** A version of the target with a deliberate bug. */
export interface Variant {
  /** URL of the module that exports `node` (a NodeProgram); the target's own when only the client is wrong. */
  readonly nodeModule: string;
  /** The external system to run. Default: the target's. */
  readonly system?: System;
  /** Opens a client for each process; default: the target's own. */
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
  /** URL of the module that exports `node` (a NodeProgram); `import.meta.url` when it is this file. */
  readonly nodeModule: string;
  /** An external system, which was not written for splitbrain. The target then has no `nodeModule`. */
  readonly system?: System;
  /** Default number of nodes. */
  readonly nodes: number;
  /** The minimum number of nodes. Default: 1. */
  readonly nodesMin?: number;
  /**
   * For a claim of progress: given the cluster size, returns how many nodes may be unavailable. Default: the largest
   * minority.
   */
  readonly mayMiss?: (nodes: number) => number;
  /**
   * Set to true if the claims require messages to arrive on time. Simulated searches then drop and delay messages only
   * during faults.
   */
  readonly needsTimelyMessages?: boolean;
  /**
   * Set to true if the system never replaces a leader. Tests and searches then skip the attacks that wait for a
   * failover, and the runs that consist of fault sequences aimed at leaders.
   */
  readonly hasNoElections?: boolean;
  /**
   * The default of `--nemesis`: faults under which the target's main claim holds, and which exercise that claim.
   * Default: partitions, kills and pauses.
   */
  readonly nemesis?: string;
  /** Passed to every node as `NodeContext.options`. */
  readonly options?: JsonObject;
  /**
   * Overrides of `options` for `splitbrain up`, because values that provoke bugs in a short test rarely suit
   * interactive use. `up --option` can set any option that appears in either.
   */
  readonly upOptions?: JsonObject;
  /**
   * The options that a search picks at random, each with the values under which the claims hold. Any combination of
   * them must work. A name with dots is a path: `{ 'raft.maxBatch': { least: 1, most: 16 }, leases: { oneOf: [true] }
   * }`.
   */
  readonly searchOptions?: OptionRanges;
  /** Conditions that must hold at every moment, by name. A run fails as soon as one is seen to be false. */
  readonly invariants?: Readonly<Record<string, Invariant>>;
  /**
   * The share of an operation's calls that may end in an error while no fault explains it, from 0 to 1: one number, or
   * one for each operation. Default: 0.1, and 0.5 for a node program.
   */
  readonly allowedErrors?: AllowedErrors;
  /**
   * Fields of a status, at any depth, that only `invariants` read. They are omitted from the statuses that the progress
   * check records in the history.
   */
  readonly unrecorded?: readonly string[];
  /** Opens a client for each process; default: `plainClient`. */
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
   * How nodes are added and removed while the cluster runs, for targets that can do so. The fault type `membership`
   * then has nodes join, leave and replace one another. `NodeContext.spares` names the nodes that are not members at
   * first.
   */
  readonly membership?: Membership;
  /**
   * For `splitbrain races` on an application: runs once, and returns the requests to race by name. The data that it
   * leaves is the starting state. A target with it needs no `client`, `workloads` or `invariants`.
   */
  readonly requests?: Requests;
  /**
   * For `splitbrain races`: data that is only bookkeeping, and is not compared. Each entry is a table (`access_log`), a
   * column (`users.last_seen`), a Redis key (`rate:*`) or a call to a mock (`POST /tax/quote`). `*` matches any text.
   * Inside tests, an entry can also be a route that is not to be raced.
   */
  readonly ignore?: readonly string[];
}

type OfBothKinds =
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

/** A server or an application, as `defineTarget` makes it. */
interface ExternalFields extends Pick<
  DefinedTarget,
  OfBothKinds | 'summary' | 'nodes' | 'claims' | 'client' | 'requests' | 'ignore'
> {
  readonly system: System;
  readonly invariants?: Readonly<Record<string, DataInvariant>>;
  readonly variants?: Readonly<Record<string, Partial<Variant>>>;
}

export type ExternalTarget = ExternalFields &
  Partial<Record<Exclude<keyof DefinedTarget, keyof ExternalFields>, never>>;

/**
 * A loaded target. The package exports `DefinedTarget` under this name, because users' programs extend that interface,
 * which a union would not allow.
 */
export type Target = ProgramTarget | ExternalTarget;

interface OutsideParts<Connection, Port extends string> extends Driver<Connection, Port> {
  /** How to start or reach the nodes, for example the result of `service` or `compose`. */
  readonly system: System<Port>;
  /** How clients perform operations: one function per operation name, or a `ClientFactory`. */
  readonly client?: Operations<Connection, Port> | ClientFactory;
}

/** A target whose system was not written for splitbrain: see docs/guides/external-systems.md. */
export interface OutsideTarget<Connection = unknown, Port extends string = string>
  extends OutsideParts<Connection, Port>, Pick<DefinedTarget, OfBothKinds | 'requests' | 'ignore'> {
  /** A one-sentence description of the target. */
  readonly summary?: string;
  /** The number of nodes. Default: 3. Roles, a compose file and a running cluster name their nodes themselves. */
  readonly nodes?: number;
  /** Conditions on the data in the system's databases, by name. They are checked during the run and at its end. */
  readonly invariants?: Readonly<Record<string, DataInvariant>>;
  /** The properties that the target guarantees. Default: none, so every checker must pass under every fault. */
  readonly claims?: readonly Claim[];
  /**
   * Other settings or clients by name. A variant's operations replace those of the same name. Reports call a variant
   * wrong on purpose if it names a `mistake`.
   */
  readonly variants?: Readonly<
    Record<string, Partial<OutsideParts<Connection, Port> & Pick<Variant, 'mistake' | 'caughtBy'>>>
  >;
}

/** The names of the checkers in a list, or `string` if the compiler does not know them all. */
type NamesOf<Checkers extends readonly Checker[]> = Checkers extends unknown
  ? string extends TagsOf<Checkers>
    ? number extends Checkers['length']
      ? string
      : TagsOf<Checkers[number]['name']>
    : TagsOf<Checkers>
  : never;

/** The name of one of a target's checkers. A node program can also fail as `run-away`. */
type CheckerOf<
  Given extends string,
  Workloads extends readonly Workload[],
  Checkers extends readonly Checker[],
  Module,
> = Among<
  Given,
  number extends Workloads['length']
    ? string
    : | NamesOf<Workloads[number]['checkers'] | Checkers>
      | StandardCheckerName
      | ([Module] extends [never] ? never : 'run-away')
>;

/** The fields in which both kinds of target name checkers and faults. */
interface Naming<Workloads, Checkers, CheckerName, Family, Nemesis> {
  /** `Workload` refuses a misspelt field. `[]` keeps a list that begins with a spread a tuple. */
  readonly workloads?: (Workloads & readonly Workload[]) | readonly [];
  readonly checkers?: Checkers;
  readonly claims?: readonly Claim<CheckerName, Family>[];
  readonly nemesis?: Nemesis;
  readonly variants?: Readonly<
    Record<
      string,
      Partial<Record<keyof Variant | keyof Driver, unknown>> & { readonly caughtBy?: CheckerName }
    >
  >;
}

type Unnamed<Kind> = Omit<Kind, keyof Naming<0, 0, 0, 0, 0>>;

type ClientFor<Declared, Given, Rule, Connection, Port extends string> =
  | ClientFactory
  | (Given & Takes<Declared, Connection, Port> & NoInfer<Rule>);

/**
 * The other fields of either kind of target. Overloads would be simpler, but the compiler reports a mistake in an
 * overloaded call far from its place. `Client` is the type of the client as it is written, and `Own` has those of the
 * variants by name.
 */
type Parts<Declared, Client, Own, Connection, Port extends string, Module, CheckerName> = (
  | (Omit<Unnamed<OutsideTarget<Connection, Port>>, 'client' | 'invariants'> & {
      readonly client?: ClientFor<Declared, Client, Complete<Declared, Client>, Connection, Port>;
    })
  | (Omit<Unnamed<DefinedTarget>, 'invariants'> & {
      readonly nodeModule: Module;
      readonly claims: unknown;
      readonly workloads: unknown;
    })
) & {
  // In the union above, a function would get the parameters of neither kind.
  readonly invariants?: Readonly<Record<string, [Module] extends [never] ? DataInvariant : Invariant>>;
  readonly variants?: {
    readonly [Name in keyof Own]: Driver<Connection, Port> &
      ([Module] extends [never] ? unknown : Pick<Variant, 'nodeModule' | 'mistake' | 'caughtBy'>) & {
        readonly mistake?: string;
        readonly caughtBy?: CheckerName;
        readonly system?: System<Port>;
        readonly client?: ClientFor<
          Declared,
          Own[Name],
          Replacing<Declared, Client, Own[Name]>,
          Connection,
          Port
        >;
      };
  };
};

/**
 * Defines a target, and type-checks it against the operations and checkers of its workloads. Use it for the default
 * export of the target's module.
 */
export function defineTarget<
  Connection,
  Port extends string,
  const Workloads extends readonly Workload[] = readonly Workload[],
  const Checkers extends readonly Checker[] = [],
  Client = Record<string, unknown>,
  VariantClients = Record<string, Record<string, unknown>>,
  CheckerName extends string = string,
  Family extends string = string,
  Nemesis extends string = string,
  Module extends string = never,
>(
  target: Naming<
    Workloads,
    Checkers,
    CheckerOf<CheckerName, Workloads, Checkers, Module>,
    // Without this condition, TypeScript 7 infers no names from the list in a claim.
    string extends Family ? Family : Faults<Family, [Module] extends [never] ? false : true>,
    Faults<Nemesis>
  > &
    Parts<
      DeclaredBy<Workloads>,
      Client,
      VariantClients,
      Connection,
      Port,
      Module,
      CheckerOf<CheckerName, Workloads, Checkers, Module>
    > &
    NoInfer<Fits<DeclaredBy<Workloads>, Client, VariantClients>>,
): DefinedTarget {
  const given: object = target;
  return (target.system === undefined ? given : completeExternal(given as OutsideTarget)) as DefinedTarget;
}

export function completeExternal(target: OutsideTarget): ExternalTarget {
  const variants = Object.entries(target.variants ?? {}).map(
    ([name, variant]) => [name, withClient(variant, target)] as const,
  );
  const { count = 3 } = target.system as { count?: number };
  const defaults = { summary: 'an external system', nodes: count, workloads: [], claims: [] };
  return { ...defaults, ...withClient(target, target), variants: Object.fromEntries(variants) };
}

/** The URL of the module that the nodes run. Undefined for an external system. */
export function findProgram(target: Target, variant = ''): string | undefined {
  // The external targets of earlier releases may have an empty one.
  return (target.variants?.[variant]?.nodeModule ?? target.nodeModule) || undefined;
}

/** The external system that runs. Undefined for a node program. */
export function findSystem(target: Target, variant = ''): System | undefined {
  return target.variants?.[variant]?.system ?? target.system;
}

/** The nodes whose role serves no clients. No workload can demand a read from them. */
export function listNodesWithoutClients(target: Target, variant?: string): NodeId[] {
  const system = findSystem(target, variant);
  return system?.kind === 'roles' ? listNodes(placeRoles(system), ({ clients }) => clients !== true) : [];
}

/** The invariants of an external system. They share their field with those of a node program. */
export function listDataInvariants(target: Target): [string, DataInvariant][] {
  return target.system === undefined ? [] : Object.entries({ ...target.invariants });
}

/** The client of an application whose instances perform the operations themselves. The target is not validated yet. */
function findInstanceClient({ system, workloads }: Partial<OutsideTarget>): Operations | undefined {
  const roles = system?.kind === 'roles' ? Object.values<Partial<Role> | undefined>({ ...system.roles }) : [];
  if (!roles.some((role) => role?.start)) return undefined;
  const all = (Array.isArray(workloads) ? workloads : []) as readonly (Partial<Workload> | undefined)[];
  return forwardToInstance(
    all.flatMap((workload) => Object.keys({ ...workload?.operations })),
    all.flatMap((workload) => workload?.background?.detached ?? []),
  );
}

/** A target or one of its variants, with a client in place of its operations. */
function withClient<Own extends Partial<OutsideParts<unknown, string>>>(
  parts: Own,
  target: OutsideTarget,
): Omit<Own, 'client'> & Pick<Target, 'client'> {
  const { client: own, ...rest } = parts;
  // A `start` beside a `client` runs a server, and so does that of a variant.
  const hasServer = target.client !== undefined && findInstanceClient(target) !== undefined;
  const forwarding =
    own === undefined && !hasServer ? findInstanceClient({ ...target, ...parts }) : undefined;
  const client = own ?? forwarding ?? target.client;
  if (typeof client !== 'object') return { ...rest, ...(client && { client }) };
  const inherited = typeof target.client === 'object' ? target.client : {};
  const factory = clientOf({ ...inherited, ...client }, { ...target, ...parts });
  return { ...rest, client: Object.assign(factory, forwarding && { forwards: true }) };
}
