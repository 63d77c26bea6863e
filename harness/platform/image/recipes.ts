/**
 * Two ways to make the base image, with the same result: a small Debian with the tools of faults (`PACKAGES`)
 * and Node at /usr/local/bin/node. Where no registry can be reached, as on many build machines, mmdebstrap makes it
 * from a Debian mirror; elsewhere an ordinary Dockerfile does.
 */
import { chmodSync, copyFileSync, createReadStream, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type Docker from 'dockerode';
import { attempt, tryReadFile } from '../../base/attempt.ts';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { lastLines } from '../../cluster/not-started.ts';
import { findOnPath } from '../executable.ts';
import { isAlive, ownMark } from '../owner.ts';
import { BUILD_TIMEOUT_MS, buildImage, packDockerfile, waitForProgressEnd } from './build.ts';
import { runCommand } from '../run-command.ts';
import type { DockerEngine } from '../docker/engine.ts';
import { FAKETIME_PACKAGE } from './faketime.ts';
import { findLogin } from './pull.ts';
import { LABEL } from '../docker/labels.ts';

/** The tools of faults, and a library without which Node does not start. */
const PACKAGES = ['iptables', 'iproute2', FAKETIME_PACKAGE, 'procps', 'strace', 'libatomic1'];
const NODE_MAJOR = Number.parseInt(process.versions.node);
const WORK_PREFIX = 'splitbrain-image-';

export interface BuildOrder {
  readonly engine: DockerEngine;
  readonly hash: string;
  readonly repository: string;
  readonly tag: string;
  readonly signal: AbortSignal;
}

export interface Recipe {
  /** For people: "with mmdebstrap, from a Debian mirror". */
  readonly how: string;
  /** Everything that determines the result, for the image's hash. */
  readonly text: string;
  /** Why the recipe does not work here; undefined when it does. */
  obstacle(architecture: string): string | undefined;
  /** Makes the whole image or none. Rejects with an error that names the cause and the remedy. */
  build(order: BuildOrder): Promise<void>;
}

const CUSTOMIZE = [
  'mkdir -p "$1/data" "$1/splitbrain"',
  'install -m 0755 "$SPLITBRAIN_NODE_BINARY" "$1/usr/local/bin/node"',
];
const BOOTSTRAP = [
  '--mode=root',
  '--variant=minbase',
  `--include=${PACKAGES.join(',')}`,
  '--dpkgopt=path-exclude=/usr/share/doc/*',
  '--dpkgopt=path-exclude=/usr/share/man/*',
  '--dpkgopt=path-exclude=/usr/share/locale/*',
  ...CUSTOMIZE.map((hook) => `--customize-hook=${hook}`),
];

/** For Debian, without a registry. */
const bootstrap: Recipe = {
  how: 'with mmdebstrap and this Node, from a Debian mirror',
  text: BOOTSTRAP.join(' '),
  obstacle(architecture) {
    if (process.platform !== 'linux' || osRelease('ID') !== 'debian')
      return 'this machine does not run Debian';
    if ((process.arch === 'x64' ? 'amd64' : process.arch) !== architecture)
      return `Node.js is built for ${process.arch}, but Docker runs on ${architecture}`;
    if (findOnPath('mmdebstrap') === undefined)
      return 'mmdebstrap is not installed (apt-get install mmdebstrap)';
    if (!isRoot() && findOnPath('newuidmap') === undefined)
      return 'without root, mmdebstrap needs newuidmap (apt-get install uidmap)';
    return undefined;
  },
  async build({ engine, hash, repository, tag, signal }) {
    const directory = createWorkDirectory();
    try {
      const rootfs = join(directory, 'rootfs.tar');
      const suite = osRelease('VERSION_CODENAME') ?? 'stable';
      // Without root, mmdebstrap works as a subordinate user, who cannot enter a private home or directory.
      const node = join(directory, 'node');
      copyFileSync(process.execPath, node);
      for (const path of [directory, node]) chmodSync(path, 0o755);
      const mode = isRoot() ? [] : ['--mode=unshare'];
      const { code, output } = await runCommand('mmdebstrap', [...BOOTSTRAP, ...mode, suite, rootfs], {
        timeoutMs: BUILD_TIMEOUT_MS,
        environment: { TMPDIR: directory, SPLITBRAIN_NODE_BINARY: node },
        signal,
      });
      if (code !== 0)
        throw new HarnessError(`mmdebstrap failed (exit code ${code}): ${lastLines(output, 5)}`);
      // Podman 4 ignores the parameter `tag`.
      const options = { repo: `${repository}:${tag}`, changes: `LABEL ${LABEL.image}=${hash}` };
      await engine.within(BUILD_TIMEOUT_MS, signal).ask('import the base image', async (docker) => {
        await waitForProgressEnd(docker, await docker.importImage(createReadStream(rootfs), options));
      });
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  },
};

const BASE = `node:${NODE_MAJOR}-bookworm-slim`;
const INSTALL = [
  `RUN apt-get update && apt-get install -y --no-install-recommends ${PACKAGES.join(' ')} \\`,
  ' && rm -rf /var/lib/apt/lists/* && mkdir -p /data /splitbrain',
  '',
].join('\n');

/** For any machine that reaches a registry. */
const dockerfile: Recipe = {
  how: `from the registry image ${BASE}`,
  text: `FROM ${BASE}\n${INSTALL}`,
  obstacle: () => undefined,
  async build({ engine, hash, repository, tag, signal }) {
    const { ImageName } = await import('testcontainers');
    // The image's name in the mirror of TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX, if set.
    const base = ImageName.fromString(BASE);
    const text = `FROM ${base.string}\n${INSTALL}LABEL ${LABEL.image}=${hash}\n`;
    const login = await findLogin(engine, base.registry);
    const registryconfig = (login ? { [login.serveraddress]: login } : {}) as Docker.RegistryConfig;
    const options = { t: `${repository}:${tag}`, registryconfig };
    try {
      await buildImage(engine, packDockerfile(text), options, signal);
    } catch (error) {
      const remedy = `check whether \`docker pull ${base.string}\` works`;
      throw new HarnessError(`${messageOf(error)}; ${remedy}`, { cause: error });
    }
  },
};

/** Also removes the directories of builders that have died. */
function createWorkDirectory(): string {
  for (const name of readdirSync(tmpdir())) {
    const owner = name.startsWith(WORK_PREFIX) ? name.slice(WORK_PREFIX.length).split('_')[0] : undefined;
    // The files may belong to another user.
    if (owner !== undefined && !isAlive(owner))
      attempt(() => rmSync(join(tmpdir(), name), { recursive: true, force: true }));
  }
  return mkdtempSync(join(tmpdir(), `${WORK_PREFIX}${ownMark()}_`));
}

/** In the order in which they are tried. */
export const RECIPES: readonly Recipe[] = [bootstrap, dockerfile];

function isRoot(): boolean {
  return process.getuid?.() === 0;
}

/** A field of /etc/os-release; undefined when it is missing. */
export function osRelease(field: string): string | undefined {
  const text = tryReadFile('/etc/os-release');
  return new RegExp(`^${field}="?([^"\n]*)"?$`, 'm').exec(text)?.[1];
}
