/** Installs Debian packages. Only apt-get runs as root, so users' code does not, and leaves no files that root owns. */
import { HarnessError } from '../base/errors.ts';
import { lastLines } from '../cluster/not-started.ts';
import { findOnPath } from './executable.ts';
import { runCommand } from './run-command.ts';

const TIMEOUT_MS = 10 * 60_000;
const OUTPUT_LINES = 8;

/** Rejects with a HarnessError that shows the end of apt's output. */
export async function installPackages(
  packages: readonly string[],
  progress: (line: string) => void,
): Promise<void> {
  if (packages.length === 0) return;
  const needed = `the Debian packages ${packages.join(' ')} are missing`;
  if (findOnPath('apt-get') === undefined)
    throw new HarnessError(`${needed}, and this machine has no apt-get; install the same programs yourself`);
  const sudo = process.getuid?.() === 0 || findOnPath('sudo') === undefined ? [] : ['sudo', '-n'];
  const [program, ...first] = [...sudo, 'env', 'DEBIAN_FRONTEND=noninteractive', 'apt-get'];
  progress(`installing ${packages.join(', ')} with apt-get`);
  const runApt = (...words: string[]) =>
    runCommand(program, [...first, '-o', 'DPkg::Lock::Timeout=120', ...words], { timeoutMs: TIMEOUT_MS });
  // An update fails if any source is away, also one that these packages do not come from.
  const update = await runApt('update');
  const { code, output } = await runApt('install', '-y', '--no-install-recommends', ...packages);
  if (code === 0) return;
  throw new HarnessError(
    `${needed}, and apt-get failed; install them as root: apt-get update && apt-get install ${packages.join(' ')}\n` +
      lastLines(update.code === 0 ? output : update.output, OUTPUT_LINES),
  );
}
