/**
 * Installs Debian packages, and never removes any: apt would replace an installed MySQL with MariaDB, for example.
 * Only apt-get runs as root, so users' code does not, and leaves no files that root owns.
 */
import { HarnessError, UsageError } from '../base/errors.ts';
import { lastLines } from '../cluster/not-started.ts';
import { findOnPath } from './executable.ts';
import { runCommand } from './run-command.ts';

const TIMEOUT_MS = 10 * 60_000;
const OUTPUT_LINES = 8;

export interface Package {
  readonly name: string;
  /** The prefix that the package's version must have, such as `7.2`. If absent, every version is accepted. */
  readonly version?: string | undefined;
}

/** A program is missing that this package may provide. */
export class MissingPackage extends UsageError {
  readonly wanted: Package;

  constructor(message: string, wanted: Package) {
    super(message);
    this.wanted = wanted;
  }
}

interface Refusal {
  readonly wanted: Package;
  readonly reason: string;
}

/**
 * Returns the packages that it has left out, because they have another version or would replace installed packages.
 * Rejects with a HarnessError that shows the end of apt's output.
 */
export async function installPackages(
  packages: readonly Package[],
  progress: (line: string) => void,
): Promise<Refusal[]> {
  if (packages.length === 0) return [];
  if (findOnPath('apt-get') === undefined)
    throw new HarnessError(
      `${describeMissing(packages)}, and this machine has no apt-get; install the same programs yourself`,
    );
  progress(`looking for ${listNames(packages).join(', ')} with apt-get`);
  // An update fails if any source is unreachable, even one that these packages do not come from.
  const update = await runApt('update');
  const refusals: Refusal[] = [];
  for (const wanted of packages) {
    const simulation = await runApt('install', '--simulate', '--no-install-recommends', wanted.name);
    // Without its lists, apt knows nothing about the package. The installation then reports the failed update.
    const reason =
      simulation.code !== 0 && update.code !== 0 ? undefined : explainRefusal(wanted, simulation.output);
    if (reason !== undefined) refusals.push({ wanted, reason });
  }
  const accepted = packages.filter((wanted) => !refusals.some((refusal) => refusal.wanted === wanted));
  const names = listNames(accepted);
  if (names.length === 0) return refusals;
  progress(`installing ${names.join(', ')}`);
  const { code, output } = await runApt('install', '-y', '--no-remove', '--no-install-recommends', ...names);
  if (code === 0) return refusals;
  throw new HarnessError(
    `${describeMissing(accepted)}, and apt-get failed; install them as root: ` +
      `apt-get update && apt-get install --no-remove ${names.join(' ')}\n` +
      lastLines(update.code === 0 ? output : update.output, OUTPUT_LINES),
  );
}

/** @param plan the output of apt's simulation, with lines such as `Inst redis [old version] (5:7.0.15-1 …)` */
function explainRefusal({ name, version }: Package, plan: string): string | undefined {
  const removed = [...plan.matchAll(/^(?:Remv|Purg) (\S+)/gm)].map(([, other]) => other);
  if (removed.length > 0) return `installing ${name} would remove ${removed.join(', ')}`;
  if (version === undefined) return undefined;
  const line = plan.split('\n').find((step) => step.startsWith(`Inst ${name} `));
  const offered = /\((?:\d+:)?(\d+(?:\.\d+)*)/.exec(line ?? '')?.[1];
  if (offered === undefined) return `apt offers no ${name} with version ${version}`;
  return `${offered}.`.startsWith(`${version}.`)
    ? undefined
    : `apt offers ${name} ${offered}, and not ${version}`;
}

function runApt(...args: string[]): ReturnType<typeof runCommand> {
  const sudo = process.getuid?.() === 0 || findOnPath('sudo') === undefined ? [] : ['sudo', '-n'];
  const [program, ...prefix] = [...sudo, 'env', 'DEBIAN_FRONTEND=noninteractive', 'apt-get'];
  return runCommand(program, [...prefix, '-o', 'DPkg::Lock::Timeout=120', ...args], {
    timeoutMs: TIMEOUT_MS,
  });
}

function listNames(packages: readonly Package[]): string[] {
  return [...new Set(packages.map(({ name }) => name))];
}

function describeMissing(packages: readonly Package[]): string {
  return `the Debian packages ${listNames(packages).join(' ')} are missing`;
}
