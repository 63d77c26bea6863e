/**
 * Maintenance, changes of members and upgrades. Only the target knows how its system does these, so it brings the
 * functions and settings, and the nemesis decides when.
 */
import { describeValue } from '../base/mistake.ts';
import type { Access } from '../cluster/access.ts';
import { withoutAbilities } from '../cluster/abilities.ts';
import type { Runtime } from '../cluster/cluster.ts';
import type { MemberGroup, Operator } from '../cluster/operator.ts';
import type { NodeId } from '../node/program.ts';
import type { ClusterParts } from './cluster/parts.ts';
import { FIRST_STAGE, type Stage } from './launch.ts';
import { ANSWER_MS, type Readiness } from './readiness.ts';
import { findRole } from './roles.ts';
import type { Protocol, Service, System } from './system.ts';

const MAINTENANCE_MS = 30_000;
const CHANGE_MS = 10_000;

export function listSettings(
  system: System | undefined,
): Pick<Service, 'maintenance' | 'members' | 'upgrade' | 'leads' | 'readyTimeoutMs'>[] {
  if (system === undefined || system.kind === 'maelstrom') return [];
  return system.kind === 'roles' ? Object.values(system.roles) : [system];
}

export function listMaintenance(system: System): string[] {
  return [...new Set(listSettings(system).flatMap(({ maintenance = {} }) => Object.keys(maintenance)))];
}

/** Removes the abilities for which the target has no functions or settings. */
export function withOperator(runtime: Runtime, system: System): Runtime {
  const program = runtime.name === 'docker' || runtime.name === 'vm' ? 'image' : 'command';
  const upgrades = listSettings(system).flatMap(({ upgrade }) => upgrade ?? []);
  // An upgrade that names only an image would restart a process with its old program.
  const canUpgrade =
    upgrades.length > 0 && upgrades.every((upgrade) => program in upgrade || !('image' in upgrade));
  const upgrade = `that needs service(…) with \`upgrade: { ${program} }\``;
  const operated = withoutAbilities(runtime, ['upgrade'], canUpgrade ? undefined : upgrade);
  if (listMaintenance(system).length > 0) return operated;
  return withoutAbilities(operated, ['maintenance'], 'that needs `maintenance` in the system');
}

export class SystemOperator implements Operator {
  readonly #parts: ClusterParts;
  readonly #readiness: Readiness;
  readonly #stages = new Map<NodeId, Stage>();

  constructor(parts: ClusterParts, readiness: Readiness) {
    this.#parts = parts;
    this.#readiness = readiness;
  }

  listActions(node: NodeId): string[] {
    return Object.keys(this.#findActions(node));
  }

  async maintain(node: NodeId, action: string): Promise<boolean> {
    return (await this.#ask(this.#findActions(node)[action], node, MAINTENANCE_MS)) !== false;
  }

  findGroup(node: NodeId): MemberGroup | undefined {
    const { spec, deployment } = this.#parts;
    const { nodes = [], spec: { members } = {} } = findRole(spec.roles, node) ?? {};
    if (members === undefined) return undefined;
    return {
      nodes,
      isReady: async (member) => (await this.#readiness.whyUnready(member, ANSWER_MS)) === undefined,
      startsFirst: members.startsFirst === true,
      list: async (at) => parseMembers(await this.#ask(members.list, at, ANSWER_MS), nodes),
      change: (how, at, member) =>
        this.#ask((access) => members[how](access, access.nodes[nodes.indexOf(member)]), at, CHANGE_MS),
      reset: async (member) => {
        await deployment.disks?.wipe?.(member);
        await this.#reinstall(member, { rejoins: true });
      },
    };
  }

  /** The node must be down. It keeps the new version, because few systems can go back. */
  async upgrade(node: NodeId): Promise<void> {
    const hasUpgrade = findRole(this.#parts.spec.roles, node)?.spec.upgrade !== undefined;
    if (hasUpgrade && this.#stages.get(node)?.isUpgraded !== true)
      await this.#reinstall(node, { isUpgraded: true });
  }

  async #reinstall(node: NodeId, change: Partial<Stage>): Promise<void> {
    const stage = { ...FIRST_STAGE, ...this.#stages.get(node), ...change };
    await this.#parts.deployment.reinstall?.(node, stage);
    this.#stages.set(node, stage);
  }

  #findActions(node: NodeId): NonNullable<Protocol['maintenance']> {
    const { roles, protocol } = this.#parts.spec;
    return findRole(roles, node)?.spec.maintenance ?? protocol.maintenance ?? {};
  }

  /** A role's functions see only its nodes. Those of a whole system see all. */
  #ask(userFunction: (node: Access) => unknown, node: NodeId, timeoutMs: number): Promise<unknown> {
    const { roles, protocol } = this.#parts.spec;
    const roleNodes = protocol.maintenance === undefined ? findRole(roles, node)?.nodes : undefined;
    const narrow = (access: Access): Access => ({
      ...access,
      nodes: access.nodes.filter(({ id }) => roleNodes?.includes(id) ?? true),
    });
    return this.#parts.access.ask((access) => userFunction(narrow(access)), node, timeoutMs);
  }
}

/** Rejects unknown names. A list of such names would contain no node, and so would seem to confirm every removal. */
function parseMembers(listed: unknown, nodes: readonly NodeId[]): NodeId[] {
  if (Array.isArray(listed) && listed.every((name) => nodes.includes(name as NodeId)))
    return listed as NodeId[];
  throw new TypeError(
    `members.list must return some of ${nodes.join(', ')}, but returned ${describeValue(listed)}`,
  );
}
