/**
 * The first start of a system with roles: each role starts when those that it comes `after` are ready and set up. It
 * works alike for processes and containers, because deployments hand over each start (`Site.launch`). If that start
 * fails, run/start.ts decides what it means.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { NodeId } from '../../node/program.ts';
import { type PlacedRole, type SystemSpec, findRole, splitApplication } from '../roles.ts';

const noop = (): undefined => undefined;

export class StartOrder {
  readonly #system: Pick<SystemSpec, 'roles'>;
  readonly #prepare: (role: PlacedRole) => Promise<void>;
  readonly #leftOut: readonly NodeId[];
  readonly #launches = new Map<NodeId, PromiseWithResolvers<void>>();
  readonly #prepared = new Map<PlacedRole, Promise<void>>();

  /**
   * @param prepare waits until the role's nodes, which have been started, are ready, and runs its `setup`
   * @param alone the only node of its role that starts. The roles that come after it stay down too.
   */
  constructor(
    system: Pick<SystemSpec, 'roles'>,
    prepare: (role: PlacedRole) => Promise<void>,
    alone?: NodeId,
  ) {
    this.#system = system;
    this.#prepare = prepare;
    const aloneRole = alone === undefined ? undefined : findRole(system.roles, alone);
    const skippedRoles = system.roles.filter(
      (role) =>
        role === aloneRole ||
        role.spec.runs === 'tests' ||
        role.spec.after?.includes(aloneRole?.name ?? '') === true,
    );
    this.#leftOut = skippedRoles.flatMap(({ nodes }) => nodes).filter((node) => node !== alone);
  }

  starts(node: NodeId): boolean {
    return !this.#leftOut.includes(node);
  }

  /** Whether the node is an instance with replicas. Unlike the members of a cluster, it needs no peer to get ready. */
  mayStartAlone(node: NodeId): boolean {
    const isInstance = splitApplication(this.#system.roles)?.instances.includes(node) === true;
    return isInstance && findRole(this.#system.roles, node)?.nodes.length !== 1;
  }

  launch(node: NodeId, start: () => Promise<void>): Promise<void> {
    const { after = [], runs } = findRole(this.#system.roles, node)?.spec ?? {};
    const earlier = this.#system.roles.filter(({ name }) => after.includes(name));
    const { promise, resolve } = this.#getLaunch(node);
    // A node that stays down need not wait, unless tests use its services, or the earlier role is a migration.
    const awaited = earlier.filter(
      (role) => this.starts(node) || runs === 'tests' || role.spec.runs === 'once',
    );
    resolve(
      Promise.all(awaited.map((role) => this.#awaitPrepared(role))).then(this.starts(node) ? start : noop),
    );
    return promise;
  }

  /** The roles that no other role has waited for. */
  get unprepared(): PlacedRole[] {
    return this.#system.roles.filter((role) => !this.#prepared.has(role));
  }

  #awaitPrepared(role: PlacedRole): Promise<void> {
    return getOrInsert(this.#prepared, role, async () => {
      await Promise.all(role.nodes.map((node) => this.#getLaunch(node).promise));
      await this.#prepare(role);
    });
  }

  #getLaunch(node: NodeId): PromiseWithResolvers<void> {
    return getOrInsert(this.#launches, node, () => Promise.withResolvers());
  }
}
