/** The image of `image.debian`, which mmdebstrap installs without Docker. */
import { join } from 'node:path';
import { HarnessError, messageOf } from '../../../base/errors.ts';
import type { BuildWatch } from '../../../platform/image/build.ts';
import { osRelease } from '../../../platform/image/recipes.ts';
import { EPOCH_MS } from '../../../simulator/world.ts';
import { explainUnknownPackages, listPackages } from '../../pods/image.ts';
import { type Entry, provide } from './cache.ts';
import { NO_DEFAULTS, type ProgramFacts } from './program.ts';
import { runTool, squashArchive } from './squash.ts';
import { SUITE } from './system.ts';

/**
 * They differ from one build to the next, or come from this machine. /tmp must stay: it has apt's settings, without
 * which mmdebstrap would clean this machine's lists of packages.
 */
const UNREPEATABLE = ['etc/hostname', 'etc/resolv.conf', 'etc/ssl/certs/java/cacerts', 'var/log/*.log'];
/** The packages' scripts write some variables into their files, so they get only those that a download needs. */
const INHERITED = /^(?:PATH|TMPDIR|\w+_proxy)$/i;
const ENVIRONMENT = { HOME: '/root', SOURCE_DATE_EPOCH: String(EPOCH_MS / 1000) };
const FLAGS = [
  '--variant=minbase',
  '--dpkgopt=force-unsafe-io',
  '--aptopt=APT::Cmd::Pattern-Only "true"',
  ...['doc', 'locale'].map((name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`),
  `--customize-hook=cd "$1" && rm -rf ${UNREPEATABLE.join(' ')}`,
];

export function provideDebianImage(
  names: readonly string[],
  watch: BuildWatch,
): Promise<Entry<ProgramFacts>> {
  const packages = listPackages(names);
  // The same release as in containers.
  const suite = (osRelease('ID') === 'debian' ? osRelease('VERSION_CODENAME') : undefined) ?? SUITE;
  const doing = `building the image with ${packages.join(' ') || 'Debian'} (once, a minute or more)`;
  const build = async (directory: string): Promise<ProgramFacts> => {
    const isRoot = process.getuid?.() === 0;
    const archive = join(directory, 'image.tar');
    const flags = [
      ...FLAGS,
      `--mode=${isRoot ? 'root' : 'unshare'}`,
      ...packages.map((name) => `--include=${name}`),
    ];
    const others = Object.keys(process.env).filter((name) => !INHERITED.test(name));
    const environment = { ...Object.fromEntries(others.map((name) => [name, undefined])), ...ENVIRONMENT };
    try {
      // The installation would notice a misspelt package only after a minute.
      await runTool(['mmdebstrap', '--simulate', ...flags, suite, archive], { ...watch, environment });
      await runTool(['mmdebstrap', ...flags, suite, archive], { ...watch, environment });
    } catch (error) {
      const message = messageOf(error);
      throw (
        explainUnknownPackages(message) ??
        new HarnessError(`image.debian: cannot build the image: ${message}`)
      );
    }
    return { ...(await squashArchive(archive, directory, watch.signal)), defaults: NO_DEFAULTS };
  };
  return provide({ kind: 'debian', inputs: [suite, packages, FLAGS, ENVIRONMENT], doing, build }, watch);
}
