/** Pulls an image as `docker pull` does, with the login that the user has stored for its registry. */
import type Docker from 'dockerode';
import { UsageError } from '../../base/errors.ts';
import { type DockerEngine, isRefusal } from '../docker/engine.ts';
import { BuildError, type BuildWatch, waitForProgressEnd, withProgress } from './build.ts';

const PULL_TIMEOUT_MS = 30 * 60_000;

/** What registries and Docker say, and the remedy. Docker Hub denies access to a repository that does not exist. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/toomanyrequests|rate limit/i, 'wait, or run `docker login`'],
  [/no matching manifest/i, 'pull it for another platform with `docker pull --platform`'],
  [
    /denied|forbidden|unauthorized|authentication|credentials/i,
    'correct the name, build the image, or run `docker login`',
  ],
  [/not found|manifest unknown/i, 'correct the name or the tag, or build the image'],
];

/** Rejects with a UsageError that names the cause, if Docker responds but cannot get the image. */
export async function pullImage(engine: DockerEngine, name: string, watch: BuildWatch): Promise<void> {
  const what = `the image ${name}`;
  watch.progress(`pulling ${what}`);
  // A broken credential helper must not prevent the pull of a public image.
  const authconfig = await findLogin(engine, findRegistry(name)).catch(() => undefined);
  const pull = (): Promise<void> =>
    engine.within(PULL_TIMEOUT_MS, watch.signal).ask(`pull ${what}`, async (docker) => {
      await waitForProgressEnd(docker, await docker.pull(name, { authconfig, abortSignal: watch.signal }));
    });
  try {
    watch.progress(`image ${name} pulled in ${await withProgress(`pulling ${what}`, watch, pull)}`);
  } catch (error) {
    if (!isRefusal(error) && !(error instanceof BuildError)) throw error;
    const reason = (isRefusal(error) ? error.reason : error.message).replace(/^\(HTTP .*? - /, '');
    const remedy =
      REMEDIES.find(([words]) => words.test(reason))?.[1] ?? `check whether \`docker pull ${name}\` works`;
    throw new UsageError(`image: cannot pull ${name}: ${reason.trim()}; ${remedy}`, { cause: error });
  }
}

/** The credentials that `docker login` has stored for this registry; default: the engine's own. */
export async function findLogin(
  engine: DockerEngine,
  registry: string | undefined,
): Promise<(Docker.AuthConfig & { readonly serveraddress: string }) | undefined> {
  const { getAuthConfig } = await import('testcontainers/build/container-runtime/auth/get-auth-config.js');
  const info = (await engine.ask('name its registry', (docker) => docker.info())) as {
    IndexServerAddress?: string;
  };
  const ownRegistry = info.IndexServerAddress ?? '';
  // Names of images spell the engine's own registry without its subdomain.
  const isOwn = registry === undefined || ownRegistry.includes(`.${registry}/`);
  const login = await getAuthConfig(isOwn ? ownRegistry : registry);
  return login && { ...login, serveraddress: login.registryAddress };
}

/** As in Docker, the first part of a name is a registry only if it looks like a host. */
function findRegistry(name: string): string | undefined {
  return /^(localhost|[^/]*[.:][^/]*)\//.exec(name)?.[1];
}
