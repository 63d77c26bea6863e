/**
 * `defineTarget`, with which users write a target (target.ts). It accepts a node program, which has a `nodeModule`, or
 * an external system, which has a `system`.
 *
 * Most of this file is types. They infer what the target's workloads offer, so that the compiler can check the client's
 * functions (client-types.ts) and the names of checkers and faults (names.ts). At run time, `defineTarget` only fills
 * in the defaults of an external system and builds its client, so that all other code sees one complete target.
 */
import type { ClientFactory } from '../../client/client.ts';
import { forwardToInstance } from '../../external/app/instance-client.ts';
import { type Driver, type Operations, clientOf } from '../../external/clients/client.ts';
import type { DataInvariant } from '../../external/invariants/invariant.ts';
import type { Role, System } from '../../external/system.ts';
import type { Checker } from '../../history/checker.ts';
import type { TagsOf } from '../../history/tag.ts';
import type { Claim } from './claim.ts';
import type {
  RequireAllFunctions,
  DeclaredSignatures,
  RequireMatchingTypes,
  RejectUnknownFunctions,
  TypedFunctions,
} from './client-types.ts';
import type { CheckedName, CheckedFaults, StandardCheckerName } from './names.ts';
import type { DefinedTarget, ExternalTarget, Invariant, CommonField, Target, Variant } from './target.ts';
import type { Workload } from './workload.ts';

/** The fields of an external system's target that a variant can replace. */
interface OutsideParts<Connection, Port extends string> extends Driver<Connection, Port> {
  /** How to start or reach the nodes, for example the result of `service` or `compose`. */
  readonly system: System<Port>;
  /** How clients perform operations: one function per operation name, or a `ClientFactory`. */
  readonly client?: Operations<Connection, Port> | ClientFactory;
}

/** A target for an external system, whose code does not know about splitbrain. */
export interface OutsideTarget<Connection = unknown, Port extends string = string>
  extends OutsideParts<Connection, Port>, Pick<DefinedTarget, CommonField | 'requests' | 'ignore'> {
  /** A one-sentence description of the target. */
  readonly summary?: string;
  /** The number of nodes. Default: 3. A system with `roles`, a Compose file and a running cluster ignore it. */
  readonly nodes?: number;
  /** Conditions on the data in the system's databases, by name. They are checked during the run and at its end. */
  readonly invariants?: Readonly<Record<string, DataInvariant>>;
  /** The properties that the target guarantees. Without claims, every checker must pass under every fault. */
  readonly claims?: readonly Claim[];
  /**
   * Other versions of the target by name, each with a different system or client. A variant's client functions replace
   * the target's functions of the same name. If a variant has a `mistake`, reports say that its bug is deliberate.
   */
  readonly variants?: Readonly<
    Record<string, Partial<OutsideParts<Connection, Port> & Pick<Variant, 'mistake' | 'caughtBy'>>>
  >;
}

/**
 * The names of the checkers in a list, or `string` if the compiler does not know them all. The names are in type tags
 * (history/tag.ts): on the list itself if `defineWorkload` has made it, or else on each checker of a tuple.
 */
type CheckerNames<Checkers extends readonly Checker[]> = Checkers extends unknown
  ? string extends TagsOf<Checkers>
    ? number extends Checkers['length']
      ? string
      : TagsOf<Checkers[number]['name']>
    : TagsOf<Checkers>
  : never;

/** `Module` is the type of the field `nodeModule`. It stays `never` for an external system, which lacks that field. */
type IfNodeProgram<Module, Then, Else> = [Module] extends [never] ? Else : Then;

/**
 * Checks that `Given` names one of the target's checkers. Any name passes if the workloads are not a tuple. A node
 * program can also fail as `run-away`, if it never stops computing.
 */
type CheckedCheckerName<
  Given extends string,
  Workloads extends readonly Workload[],
  Checkers extends readonly Checker[],
  Module,
> = CheckedName<
  Given,
  number extends Workloads['length']
    ? string
    : | CheckerNames<Workloads[number]['checkers'] | Checkers>
      | StandardCheckerName
      | IfNodeProgram<Module, 'run-away', never>
>;

/** The fields that define or use the names of checkers and faults. They are the same for both kinds of target. */
interface FieldsWithNames<Workloads, Checkers, CheckerName, Family, Nemesis> {
  // `Workload[]` rejects a misspelt field of a workload. `[]` makes the compiler infer a tuple even after a spread.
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

type WithoutNameFields<Fields> = Omit<
  Fields,
  keyof FieldsWithNames<unknown, unknown, unknown, unknown, unknown>
>;

/** The type of a field `client`: a factory, or functions whose type is inferred as `Given` and must obey `Rule`. */
type ClientField<Declared, Given, Rule, Connection, Port extends string> =
  | ClientFactory
  | (Given & TypedFunctions<Declared, Connection, Port> & NoInfer<Rule>);

/**
 * The fields besides `FieldsWithNames`, as a union of an external system and a node program. Overloads would be
 * simpler, but the compiler reports an error in an overloaded call far from the wrong field.
 */
type RemainingFields<
  Declared,
  Client,
  VariantClients,
  Connection,
  Port extends string,
  Module,
  CheckerName,
> = (
  | (Omit<WithoutNameFields<OutsideTarget<Connection, Port>>, 'client' | 'invariants'> & {
      readonly client?: ClientField<
        Declared,
        Client,
        RequireAllFunctions<Declared, Client>,
        Connection,
        Port
      >;
    })
  | (Omit<WithoutNameFields<DefinedTarget>, 'invariants'> & {
      readonly nodeModule: Module;
      // A node program must have these two fields. `FieldsWithNames` has their types.
      readonly claims: unknown;
      readonly workloads: unknown;
    })
) & {
  // Inside the union above, the parameters of an invariant's function would get no types.
  readonly invariants?: Readonly<Record<string, IfNodeProgram<Module, Invariant, DataInvariant>>>;
  readonly variants?: {
    readonly [Name in keyof VariantClients]: Driver<Connection, Port> &
      IfNodeProgram<Module, Pick<Variant, 'nodeModule' | 'mistake' | 'caughtBy'>, unknown> & {
        readonly mistake?: string;
        readonly caughtBy?: CheckerName;
        readonly system?: System<Port>;
        readonly client?: ClientField<
          Declared,
          VariantClients[Name],
          RejectUnknownFunctions<Declared, Client, VariantClients[Name]>,
          Connection,
          Port
        >;
      };
  };
};

/**
 * Defines a target, and type-checks it against the operations and checkers of its workloads. Use it for the default
 * export of the target's module.
 * @example
 * export default defineTarget({
 *   name: 'store',
 *   system: compose('compose.yaml', { ports: { http: 8080 } }),
 *   client: {
 *     read: ({ get, key }) => get<number | null>('http', `/keys/${key}`),
 *     write: async ({ put, key, value }) => void (await put('http', `/keys/${key}`, value)),
 *   },
 *   workloads: [readWrite],
 *   claims: [{ property: 'linearizable', checker: 'linearizable', under: ['partition', 'kill'] }],
 * });
 */
export function defineTarget<
  // All type parameters are inferred. `Connection` is what `connect` returns, and `Port` has the system's port names.
  Connection,
  Port extends string,
  const Workloads extends readonly Workload[] = readonly Workload[],
  const Checkers extends readonly Checker[] = [],
  // The type of the client as it is written, and the types of the variants' clients by the variants' names.
  Client = Record<string, unknown>,
  VariantClients = Record<string, Record<string, unknown>>,
  // The literal names that the user has written in `claims`, `caughtBy` and `nemesis`.
  CheckerName extends string = string,
  Family extends string = string,
  Nemesis extends string = string,
  Module extends string = never,
>(
  target: FieldsWithNames<
    Workloads,
    Checkers,
    CheckedCheckerName<CheckerName, Workloads, Checkers, Module>,
    // Without this condition, TypeScript 7 infers no names from the list in a claim.
    string extends Family ? Family : CheckedFaults<Family, IfNodeProgram<Module, true, false>>,
    CheckedFaults<Nemesis>
  > &
    RemainingFields<
      DeclaredSignatures<Workloads>,
      Client,
      VariantClients,
      Connection,
      Port,
      Module,
      CheckedCheckerName<CheckerName, Workloads, Checkers, Module>
    > &
    NoInfer<RequireMatchingTypes<DeclaredSignatures<Workloads>, Client, VariantClients>>,
): DefinedTarget {
  // The parameter's type only serves the compiler's checks. load-target.ts validates the value.
  const given: object = target;
  return (target.system === undefined ? given : completeExternal(given as OutsideTarget)) as DefinedTarget;
}

/** Three nodes are the fewest that keep a majority when one node fails. */
const DEFAULT_NODE_COUNT = 3;

/** Fills in the defaults of an external system's target, and builds the clients of the target and its variants. */
export function completeExternal(target: OutsideTarget): ExternalTarget {
  const variants = Object.entries(target.variants ?? {}).map(
    ([name, variant]) => [name, withClientFactory(variant, target)] as const,
  );
  const { count = DEFAULT_NODE_COUNT } = target.system as { count?: number };
  const defaults = { summary: 'an external system', nodes: count, workloads: [], claims: [] };
  return { ...defaults, ...withClientFactory(target, target), variants: Object.fromEntries(variants) };
}

/**
 * An application whose role has a `start` function can perform the operations inside its instances. Returns client
 * functions that forward each operation to an instance, or undefined if no role has `start`. The target is not
 * validated yet, so any part of it may be missing.
 */
function createForwardingFunctions({ system, workloads }: Partial<OutsideTarget>): Operations | undefined {
  const roles = system?.kind === 'roles' ? Object.values<Partial<Role> | undefined>({ ...system.roles }) : [];
  if (!roles.some((role) => role?.start)) return undefined;
  const workloadList = (Array.isArray(workloads) ? workloads : []) as readonly (
    | Partial<Workload>
    | undefined
  )[];
  const operationNames = workloadList.flatMap((workload) => Object.keys({ ...workload?.operations }));
  const detachedNames = workloadList.flatMap((workload) => workload?.background?.detached ?? []);
  return forwardToInstance(operationNames, detachedNames);
}

/**
 * Returns `owner`, which is the target or one of its variants, with a ClientFactory as its `client`. The client is the
 * owner's if it has one, or else one that forwards to the instances, or else the target's. Where the client is a set
 * of functions, the target's functions fill in the missing names.
 */
function withClientFactory<Owner extends Partial<OutsideParts<unknown, string>>>(
  owner: Owner,
  target: OutsideTarget,
): Omit<Owner, 'client'> & Pick<Target, 'client'> {
  const { client: ownClient, ...otherFields } = owner;
  const merged = { ...target, ...owner };
  // If the target has both `start` and `client`, then `start` runs a server for that client, also in the variants.
  const startsServer = target.client !== undefined && createForwardingFunctions(target) !== undefined;
  const forwarding = ownClient === undefined && !startsServer ? createForwardingFunctions(merged) : undefined;
  const client = ownClient ?? forwarding ?? target.client;
  // The client is a factory already, or there is none.
  if (typeof client !== 'object') return { ...otherFields, ...(client && { client }) };
  const inheritedFunctions = typeof target.client === 'object' ? target.client : {};
  const factory = clientOf({ ...inheritedFunctions, ...client }, merged);
  return { ...otherFields, client: Object.assign(factory, forwarding && { forwards: true }) };
}
