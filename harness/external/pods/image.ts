/**
 * The images of the user's programs. An image with a name is pulled only if it is missing, so that all runs test the
 * same one, also offline. An image of Debian's packages is built once, and found again by a hash of its Dockerfile.
 * The user's own Dockerfile is built for every run, and the engine's cache tells what has changed.
 */
import type { Readable } from 'node:stream';
import type Docker from 'dockerode';
import {
  BUILDKIT,
  BuildError,
  type BuildWatch,
  buildImage,
  packDockerfile,
  hashOf,
  withBuildLock,
  withProgress,
} from '../../platform/image/build.ts';
import { type DockerEngine, isRefusal } from '../../platform/docker/engine.ts';
import { LABEL } from '../../platform/docker/labels.ts';
import { ensureImage, hasImage } from '../../platform/image/image.ts';
import { pullImage } from '../../platform/image/pull.ts';
import { HarnessError, UsageError } from '../../base/errors.ts';
import type { Image } from '../system.ts';
import { readContext } from './image-context.ts';
import type { PodImage } from './spec.ts';

/** Debian Policy, 5.6.1. apt takes a minus at the end as an order to remove the package. */
const PACKAGE_NAME = /^[a-z0-9][a-z0-9+.-]*[a-z0-9+]$/;
const UNKNOWN_PACKAGE =
  /\bE: (?:Unable to locate package (\S+)|Package '(\S+)' has no installation candidate)/g;
const OUTPUT_LINES = 12;

/** Installs the packages that are its arguments. */
const INSTALL = [
  'export DEBIAN_FRONTEND=noninteractive',
  // Packages would start their services during the build.
  "printf '#!/bin/sh\\nexit 101\\n' > /usr/sbin/policy-rc.d",
  'chmod +x /usr/sbin/policy-rc.d',
  // Java and PostgreSQL link their manuals, for which the base image has no directories.
  'mkdir -p /usr/share/man/man1 /usr/share/man/man7',
  'apt-get -q update --error-on=any -o Acquire::Languages=none',
  // Without Pattern-Only, apt takes an unknown name with a dot as a regular expression.
  'apt-get -qy install --no-install-recommends -o APT::Cmd::Pattern-Only=true ' +
    '-o Dpkg::Options::=--force-unsafe-io "$@"',
  'apt-get clean',
  'rm -rf /var/lib/apt/lists/*',
].join(' && ');

/**
 * The pulls and builds in progress. All pods of a cluster pass the same signal, so each image is prepared only once.
 */
const pendingImages = new WeakMap<AbortSignal, Map<string, Promise<string>>>();

/** Returns the name of the image in this engine, and pulls or builds it if necessary. */
export function ensureUserImage(engine: DockerEngine, image: PodImage, watch: BuildWatch): Promise<string> {
  const known = pendingImages.getOrInsertComputed(watch.signal, () => new Map<string, Promise<string>>());
  return known.getOrInsertComputed(JSON.stringify(image), () => {
    if (typeof image === 'string') return pullIfMissing(engine, image, watch);
    if ('local' in image) return requireLocal(engine, image);
    return 'debian' in image
      ? buildFromPackages(engine, image.debian, watch)
      : buildFromDockerfile(engine, image, watch);
  });
}

async function pullIfMissing(engine: DockerEngine, name: string, watch: BuildWatch): Promise<string> {
  if (!(await hasNamedImage(engine, name))) await pullImage(engine, name, watch);
  return name;
}

async function requireLocal(
  engine: DockerEngine,
  { local: name, place }: Extract<PodImage, { local: string }>,
): Promise<string> {
  if (await hasNamedImage(engine, name)) return name;
  throw new UsageError(
    `${place}: Docker at ${engine.address} has no image ${name}, and this policy forbids pulling it; run ` +
      `\`docker pull ${name}\`, or build it`,
  );
}

async function hasNamedImage(engine: DockerEngine, name: string): Promise<boolean> {
  const invalid = new UsageError(
    `image: ${JSON.stringify(name)} is not a valid image name, such as my-etcd:3.4`,
  );
  // The name becomes a part of a URL.
  if (!/^\w[\w.:@-]*(\/\w[\w.:@-]*)*$/.test(name)) throw invalid;
  return hasImage(engine, name).catch((error: unknown) => {
    throw isRefusal(error, 400) ? invalid : error;
  });
}

async function buildFromPackages(
  engine: DockerEngine,
  names: readonly string[],
  watch: BuildWatch,
): Promise<string> {
  const packages = listPackages(names);
  const base = await ensureImage(engine, watch);
  if (names.length === 0) return base;
  const dockerfile = `FROM ${base}\nRUN ${JSON.stringify(['sh', '-c', INSTALL, 'sh', ...packages])}\n`;
  const name = `splitbrain-debian:${hashOf([dockerfile])}`;
  const what = `the image with ${packages.join(' ')}`;
  try {
    await withBuildLock(name, what, watch, async () => {
      if (!(await hasImage(engine, name)))
        await build(engine, what, packDockerfile(dockerfile), { t: name }, watch);
    });
    return name;
  } catch (error) {
    if (!(error instanceof BuildError)) throw error;
    throw (
      explainUnknownPackages(error.output) ??
      new HarnessError(
        `Cannot build ${what}. Check that containers can reach Debian's package mirror:${quoteLastLines(error)}`,
      )
    );
  }
}

export function listPackages(names: readonly string[]): string[] {
  const invalid = names.find((name) => !PACKAGE_NAME.test(name));
  if (invalid === undefined) return [...new Set(names)].sort();
  throw new UsageError(
    `image.debian: ${JSON.stringify(invalid)} is not a valid package name, such as etcd-server`,
  );
}

/** Undefined if apt's output names no unknown package. */
export function explainUnknownPackages(output: string): UsageError | undefined {
  const unknown = [...output.matchAll(UNKNOWN_PACKAGE)].map((match) => match.at(1) ?? match[2]);
  if (unknown.length === 0) return undefined;
  return new UsageError(
    `image.debian: Debian has no package ${unknown.join(' or ')}; look the name up with \`apt-cache search\``,
  );
}

async function buildFromDockerfile(
  engine: DockerEngine,
  { build: directory, dockerfile = 'Dockerfile', args = {}, target }: Extract<Image, { build: string }>,
  watch: BuildWatch,
): Promise<string> {
  const context = await readContext(directory, dockerfile);
  const name = `splitbrain-build:${hashOf([directory, context.dockerfile, args, target])}`;
  const options = {
    t: name,
    labels: { [LABEL.built]: name },
    dockerfile: context.dockerfile,
    buildargs: args,
    ...(target !== undefined && { target }),
  };
  const what = `the image of ${directory}`;
  let obstacle = undefined as string | undefined;
  const buildWithEitherBuilder = async (): Promise<void> => {
    try {
      await build(engine, what, context.pack(), { ...options, version: BUILDKIT }, watch);
    } catch (error) {
      obstacle = findBuildKitObstacle(error);
      if (obstacle === undefined) throw error;
      watch.progress(`${obstacle}; using its classic builder`);
      await build(engine, what, context.pack(), options, watch);
    }
  };
  try {
    await withBuildLock(name, what, watch, buildWithEitherBuilder);
    return name;
  } catch (error) {
    const problem = `image.build: cannot build ${dockerfile} in ${directory}`;
    if (!isRefusal(error) && !(error instanceof BuildError)) throw error;
    const reason = error instanceof BuildError ? error.message + quoteLastLines(error) : error.reason;
    const remedy =
      obstacle === undefined
        ? 'If the build needs a login or a secret'
        : `${obstacle}. If the build needs BuildKit, a login or a secret`;
    throw new UsageError(`${problem}: ${reason}\n${remedy}, run \`docker build\` and give the image's name.`);
  }
}

/** Says why BuildKit cannot be used, if that is what the error of a build means. */
function findBuildKitObstacle(error: unknown): string | undefined {
  // A build with BuildKit begins by opening a session. Podman, for one, has no such request.
  if ([400, 404, 501].some((status) => isRefusal(error, status))) return 'Docker has no BuildKit';
  // The containerd image store of older engines takes the context only from the command line's client (moby#47717).
  if (error instanceof BuildError && error.message.includes('failed to read downloaded context'))
    return 'With the containerd image store, this Docker is too old to let splitbrain use BuildKit';
  return undefined;
}

async function build(
  engine: DockerEngine,
  what: string,
  context: Readable,
  options: Docker.ImageBuildOptions & { readonly t: string },
  watch: BuildWatch,
): Promise<void> {
  watch.progress(`building ${what}`);
  const duration = await withProgress(`building ${what}`, watch, () =>
    buildImage(engine, context, options, watch.signal),
  );
  watch.progress(`image ${options.t} built in ${duration}`);
}

function quoteLastLines({ output }: BuildError): string {
  const lines = output.split(/[\r\n]+/).filter((line) => !/^( --->|Removing intermediate|$)/.test(line));
  return lines
    .slice(-OUTPUT_LINES)
    .map((line) => `\n  ${line}`)
    .join('');
}
