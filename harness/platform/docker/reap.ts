/**
 * Removes everything in the engine that belongs to a run, or to any run whose owner is dead: by label, first
 * containers, then their networks, then volumes.
 */
import { hostname } from 'node:os';
import { messageOf } from '../../base/errors.ts';
import { isAlive } from '../owner.ts';
import { isRefusal, type DockerEngine } from './engine.ts';
import { LABEL } from './labels.ts';

interface Leftover {
  readonly kind: 'container' | 'network' | 'volume';
  readonly id: string;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
}

export interface Removal {
  /** One line for each removed object: "container splitbrain-…-n1". */
  readonly removed: readonly string[];
  /** One line for each object that could not be removed, with the reason. */
  readonly failed: readonly string[];
}

/** Removes what this process made for the run. Rejects with an EngineError if the engine does not respond. */
export async function removeRun(engine: DockerEngine, labels: Leftover['labels']): Promise<Removal> {
  const filters = [LABEL.run, LABEL.owner].map((label) => `${label}=${labels[label]}`);
  return remove(engine, await list(engine, filters));
}

/** Objects whose owner was a harness process on this machine and is dead. */
export async function findLeftovers(engine: DockerEngine): Promise<Leftover[]> {
  const all = await list(engine, [LABEL.owner]);
  return all.filter(({ labels }) => {
    const { [LABEL.host]: host = hostname(), [LABEL.owner]: owner } = labels;
    return host === hostname() && !isAlive(owner);
  });
}

export async function reapLeftovers(engine: DockerEngine): Promise<Removal> {
  return remove(engine, await findLeftovers(engine));
}

async function list(engine: DockerEngine, label: string[]): Promise<Leftover[]> {
  const filters = { label };
  const [containers, networks, volumes] = await Promise.all([
    engine.ask('list containers', (docker) => docker.listContainers({ all: true, filters })),
    engine.ask('list networks', (docker) => docker.listNetworks({ filters })),
    engine.ask('list volumes', (docker) => docker.listVolumes({ filters })),
  ]);
  const describe = (
    kind: Leftover['kind'],
    id: string,
    name: string,
    labels?: Leftover['labels'],
  ): Leftover => ({ kind, id, name, labels: labels ?? {} });
  return [
    ...containers.map(({ Id, Names, Labels }) =>
      describe('container', Id, Names[0]?.replace(/^\//, '') ?? Id, Labels),
    ),
    ...networks.map(({ Id, Name, Labels }) => describe('network', Id, Name, Labels)),
    ...volumes.Volumes.map(({ Name, Labels }) => describe('volume', Name, Name, Labels)),
  ];
}

async function remove(engine: DockerEngine, leftovers: readonly Leftover[]): Promise<Removal> {
  const removed: string[] = [];
  const failed: string[] = [];
  for (const kind of ['container', 'network', 'volume'] as const) {
    const objects = leftovers.filter((object) => object.kind === kind);
    const attempts = objects.map((object) => removeOne(engine, object));
    await Promise.allSettled(attempts);
    for (const [index, object] of objects.entries()) {
      try {
        await attempts[index].catch((error: unknown) => {
          // Podman keeps a container while others share its network. Those are gone by now.
          if (!messageOf(error).includes('has dependent containers')) throw error;
          return removeOne(engine, object);
        });
        removed.push(`${kind} ${object.name}`);
      } catch (error) {
        failed.push(`${kind} ${object.name}: ${messageOf(error)}`);
      }
    }
  }
  return { removed, failed };
}

async function removeOne(engine: DockerEngine, { kind, id, name }: Leftover): Promise<void> {
  try {
    await engine.ask(`remove ${kind} ${name}`, async (docker) => {
      if (kind === 'container') await docker.getContainer(id).remove({ force: true, v: true });
      else if (kind === 'network') await docker.getNetwork(id).remove();
      else await docker.getVolume(id).remove();
    });
  } catch (error) {
    const goneOrGoing =
      isRefusal(error, 404) || (isRefusal(error, 409) && /already in progress/.test(error.message));
    if (!goneOrGoing) throw error;
  }
}
