/** An image of Docker as an image of the guest. Docker pulls or builds it, and exports its files. */
import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { UsageError } from '../../../base/errors.ts';
import { Container } from '../../../platform/docker/container.ts';
import { findEngine } from '../../../platform/docker/engine.ts';
import { labelsFor } from '../../../platform/docker/labels.ts';
import type { BuildWatch } from '../../../platform/image/build.ts';
import { ensureUserImage } from '../../pods/image.ts';
import type { Image } from '../../system.ts';
import { SIGNALS } from '../guest/linux.ts';
import { type Entry, provide } from './cache.ts';
import type { Defaults, ProgramFacts } from './program.ts';
import { squashArchive } from './squash.ts';

/** Docker gives null, or nothing, for what an image does not set. */
interface ImageConfig {
  readonly Entrypoint?: string | readonly string[] | null | undefined;
  readonly Cmd?: readonly string[] | null;
  readonly Env?: readonly string[] | null;
  readonly WorkingDir?: string;
  readonly User?: string;
  readonly StopSignal?: string;
}

export async function provideDockerImage(image: Image, watch: BuildWatch): Promise<Entry<ProgramFacts>> {
  const engine = findEngine();
  const name = await ensureUserImage(engine, image, watch);
  const { Id, Architecture, Config } = await engine.ask(`inspect image ${name}`, (docker) =>
    docker.getImage(name).inspect(),
  );
  if (Architecture !== 'amd64')
    throw new UsageError(`--runtime vm: image: ${name} is built for ${Architecture}, and the guest is amd64`);
  const build = async (directory: string): Promise<ProgramFacts> => {
    const archive = join(directory, 'image.tar');
    // It never starts, but Docker demands a command.
    const options = { Image: Id, Cmd: ['unused'], Labels: labelsFor('image') };
    const container = await Container.make(engine, `a container of ${name}`, options);
    try {
      await container.askPatiently('export', async (made) =>
        pipeline(await made.export(), createWriteStream(archive)),
      );
    } finally {
      await container.remove();
    }
    return { ...(await squashArchive(archive, directory, watch.signal)), defaults: readDefaults(Config) };
  };
  return provide(
    { kind: 'docker', inputs: [Id], doing: `converting the image ${name} for the guest`, build },
    watch,
  );
}

function readDefaults({ Entrypoint, Cmd, Env, WorkingDir, User = '', StopSignal }: ImageConfig): Defaults {
  const variables = (Env ?? []).map(
    (line) => [line.split('=')[0], line.slice(line.indexOf('=') + 1)] as const,
  );
  const signal = Object.entries(SIGNALS).find(([name, number]) =>
    [name, name.slice(3), `${number}`].includes(StopSignal ?? ''),
  );
  return {
    entrypoint: [Entrypoint ?? []].flat(),
    args: Cmd ?? [],
    env: Object.fromEntries(variables),
    workingDirectory: WorkingDir || '/',
    user: User,
    stopSignal: signal?.[0] as NodeJS.Signals | undefined,
  };
}
