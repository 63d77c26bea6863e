/**
 * Removes everything in the engine that belongs to a run, or to any run whose owner is dead: by label, first
 * containers, then their networks, then volumes.
 */
import { hostname } from 'node:os';
import { messageOf } from '../../base/errors.ts';
import { isAlive } from '../owner.ts';
import { isRefusal, type DockerEngine } from './engine.ts';
import { LABEL } from './labels.ts';

/** An object in the engine with splitbrain's labels. */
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

/**
 * Removes everything that this process made for the run. Rejects with an EngineError when the engine does not answer.
 */
export async function removeRun(
  engine: DockerEngine,
  labels: Readonly<Record<string, string>>,
): Promise<Removal> {
  return remove(
    engine,
    await list(engine, [`${LABEL.run}=${labels[LABEL.run]}`, `${LABEL.owner}=${labels[LABEL.owner]}`]),
  );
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
  return [
    ...containers.map((it) =>
      leftover('container', it.Id, it.Names[0]?.replace(/^\//, '') ?? it.Id, it.Labels),
    ),
    ...networks.map((it) => leftover('network', it.Id, it.Name, it.Labels)),
    ...volumes.Volumes.map((it) => leftover('volume', it.Name, it.Name, it.Labels)),
  ];
}

function leftover(
  kind: Leftover['kind'],
  id: string,
  name: string,
  labels: Readonly<Record<string, string>> | undefined,
): Leftover {
  return { kind, id, name, labels: labels ?? {} };
}

async function remove(engine: DockerEngine, leftovers: readonly Leftover[]): Promise<Removal> {
  const removed: string[] = [];
  const failed: string[] = [];
  for (const kind of ['container', 'network', 'volume'] as const) {
    const those = leftovers.filter((it) => it.kind === kind);
    const attempts = those.map((it) => removeOne(engine, it));
    await Promise.allSettled(attempts);
    for (const [index, it] of those.entries()) {
      try {
        await attempts[index].catch((error: unknown) => {
          // Podman keeps a container while others share its network. Those are gone by now.
          if (!messageOf(error).includes('has dependent containers')) throw error;
          return removeOne(engine, it);
        });
        removed.push(`${kind} ${it.name}`);
      } catch (error) {
        failed.push(`${kind} ${it.name}: ${messageOf(error)}`);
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
