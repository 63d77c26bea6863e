/**
 * What the containers beside local processes need in Docker: their images, and a network of their own, because a
 * database asks for no password. A run without such containers never contacts Docker.
 */
import assert from 'node:assert/strict';
import { allOrAbort } from '../../base/settle.ts';
import type { Cluster, ClusterPlan } from '../../cluster/cluster.ts';
import { EngineRun } from '../../platform/engine-run.ts';
import type { NodeId } from '../../node/program.ts';
import type { Site } from '../deployment.ts';
import { ensureUserImage } from '../pods/image.ts';
import { podOf } from '../pods/service.ts';
import type { PlacedRole } from '../roles.ts';
import type { Role } from '../system.ts';
import type { ContainerMember } from './container-member.ts';
import { ContainerNode } from './container-node.ts';
import type { InContainer } from './container-role.ts';
import type { Program } from './node.ts';
import { TestcontainerNode } from './testcontainer-node.ts';

type AnyRole = PlacedRole<Role> & { readonly program: Program | InContainer };

export class Containers {
  readonly #plan: ClusterPlan;
  readonly #site: Site;
  #run: EngineRun | undefined;

  constructor(plan: ClusterPlan, site: Site) {
    this.#plan = plan;
    this.#site = site;
  }

  get lacks(): Cluster['lacks'] {
    return this.#run?.lacks;
  }

  /** Returns the nodes of the roles that run in containers. */
  async prepare(roles: readonly AnyRole[]): Promise<Map<NodeId, ContainerMember>> {
    const { progress } = this.#plan;
    const site = this.#site;
    if (!roles.some(({ program }) => 'reason' in program)) return new Map();
    const pods = roles.flatMap(({ nodes, spec: role, program }) =>
      'reason' in program && role.container === undefined
        ? nodes.map((id) => ({ role, spec: podOf(role, program.base, id, roles) }))
        : [],
    );
    progress(describePlaces(roles));
    const run = (this.#run = new EngineRun(this.#plan, {}));
    const images = new Map<NodeId, string>();
    await allOrAbort(pods, site.stopped, async ({ spec: { id, image } }, signal) => {
      images.set(id, await ensureUserImage(run.engine, image, { progress, signal }));
    });
    const { name: network } = await run.openNetwork(site.stopped);
    const members = new Map<NodeId, ContainerMember>(
      pods.map(({ role, spec: { data, ...spec } }) => {
        const image = images.get(spec.id);
        assert(image !== undefined && data !== undefined, 'the node of a service has an image and data');
        return [spec.id, new ContainerNode({ run, network, role, spec: { ...spec, data }, image, site })];
      }),
    );
    for (const { nodes, spec } of roles)
      for (const id of nodes)
        if (spec.container !== undefined)
          members.set(id, new TestcontainerNode(id, run, site, spec.container));
    return members;
  }

  async remove(): Promise<void> {
    await this.#run?.remove();
  }
}

function describePlaces(roles: readonly AnyRole[]): string {
  const local = roles.flatMap(({ nodes, program }) => ('reason' in program ? [] : nodes));
  const contained = roles.flatMap(({ nodes, program }) =>
    // The remedy follows the semicolon, and nothing needs one here.
    'reason' in program ? `${nodes.join(' ')} in Docker (${program.reason.split(';')[0]})` : [],
  );
  return [`${local.join(' ')} on this machine`, ...contained].join(', ');
}
