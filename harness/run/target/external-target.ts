/**
 * The target of an external system as users write it, and `completeExternal`, which gives it the form of a `Target`.
 *
 * Most of the work is to give the target and each of its variants a `ClientFactory`. Users may write a client as one
 * function per operation. They may also write no client, if a role of their application has a `start` function: each
 * instance then performs the operations itself, and a *forwarding* client only passes them on to an instance.
 *
 * The target is not validated yet (load-target.ts does that), so any part of it may be missing.
 */
import type { ClientFactory } from '../../client/client.ts';
import { forwardToInstance } from '../../external/app/instance-client.ts';
import { type Driver, type Operations, clientOf } from '../../external/clients/client.ts';
import type { DataInvariant } from '../../invariants/external/invariant.ts';
import type { Role, System } from '../../external/system.ts';
import type { Claim } from './claim.ts';
import type { DefinedTarget, ExternalTarget, CommonField, Target, Variant } from './target.ts';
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

/** Three nodes are the fewest that keep a majority when one node fails. */
const DEFAULT_NODE_COUNT = 3;

/** Fills in the defaults of an external system's target, and builds the clients of the target and its variants. */
export function completeExternal(target: OutsideTarget): ExternalTarget {
  const variants = Object.entries(target.variants ?? {}).map(
    ([name, variant]) => [name, withClientFactory(variant, target)] as const,
  );
  // Some kinds of system have a `count` of nodes.
  const { count = DEFAULT_NODE_COUNT } = target.system as { count?: number };
  const defaults = { summary: 'an external system', nodes: count, workloads: [], claims: [] };
  return { ...defaults, ...withClientFactory(target, target), variants: Object.fromEntries(variants) };
}

/** Returns client functions that forward each operation to an instance. Undefined if no role has `start`. */
function createForwardingFunctions({ system, workloads }: Partial<OutsideTarget>): Operations | undefined {
  const roles = system?.kind === 'roles' ? Object.values<Partial<Role> | undefined>({ ...system.roles }) : [];
  if (!roles.some((role) => role?.start)) return undefined;
  const workloadList: readonly (Partial<Workload> | undefined)[] = Array.isArray(workloads) ? workloads : [];
  const operationNames = workloadList.flatMap((workload) => Object.keys({ ...workload?.operations }));
  const detachedNames = workloadList.flatMap((workload) => workload?.background?.detached ?? []);
  return forwardToInstance(operationNames, detachedNames);
}

/**
 * Returns `owner`, which is the target or one of its variants, with a ClientFactory as its `client`. The client is the
 * first of these that exists:
 *
 * 1. the owner's own client;
 * 2. a forwarding client;
 * 3. the target's client.
 *
 * If that client is a set of functions, the target's functions fill in the missing names.
 */
function withClientFactory<Owner extends Partial<OutsideParts<unknown, string>>>(
  owner: Owner,
  target: OutsideTarget,
): Omit<Owner, 'client'> & Pick<Target, 'client'> {
  const { client: ownClient, ...otherFields } = owner;
  const merged = { ...target, ...owner };
  // If the target has both `start` and `client`, then `start` runs a server for that client. So its variants get no
  // forwarding client either.
  const startsServer = target.client !== undefined && createForwardingFunctions(target) !== undefined;
  const forwarding = ownClient === undefined && !startsServer ? createForwardingFunctions(merged) : undefined;
  const client = ownClient ?? forwarding ?? target.client;
  // The client is a factory already, or there is none.
  if (typeof client !== 'object') return { ...otherFields, ...(client && { client }) };
  const inheritedFunctions = typeof target.client === 'object' ? target.client : {};
  const factory = clientOf({ ...inheritedFunctions, ...client }, merged);
  return { ...otherFields, client: Object.assign(factory, forwarding && { forwards: true }) };
}
