/**
 * `splitbrain doctor`: tells what this machine lacks for runs, what that prevents, and how to fix it. `--fix` does so
 * where it can. The modules for Docker are loaded only when the command runs.
 */
import { statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { Command } from 'commander';
import type { Finding } from '../runtimes/docker/diagnose.ts';
import { EXIT, messageOf } from '../base/errors.ts';

export type { Finding };

const NODE_LEAST: readonly [number, number] = [22, 22];
const DISK_LEAST_GIB = 2;
const MEMORY_LEAST_GIB = 1;
const GIB = 1024 ** 3;

const NODE_FINDING = 'Node';

const HELP = `
Examples:
  splitbrain doctor           report, and change nothing
  splitbrain doctor --fix     install and start Docker (Debian and Ubuntu, as root), build the base image,
                              remove what dead runs left behind
  splitbrain doctor --json    the findings as JSON

Exit codes: 0 nothing is missing, 2 something is missing for containers but --runtime process works, 255 nothing runs.`;

/** Examines everything that runs need. Never rejects. */
export async function diagnose(): Promise<Finding[]> {
  const { diagnoseDocker } = await import('../runtimes/docker/diagnose.ts');
  const [disk, docker] = await Promise.all([diagnoseDisk([process.cwd(), tmpdir()]), diagnoseDocker()]);
  // Unlike the machine's free memory, this respects the limit of a container in which the harness runs.
  const memory = diagnoseMemory(process.availableMemory());
  return [diagnoseNode(process.versions.node), disk, memory, ...docker, await diagnoseLoopDevices()];
}

async function diagnoseLoopDevices(): Promise<Finding> {
  const name = 'Loop devices';
  const { tryLoopDisk } = await import('../engine/process/loop-disk.ts');
  const obstacle = tryLoopDisk();
  if (obstacle === undefined) return { name, status: 'ok', detail: 'ext4 can be mounted' };
  return { name, status: 'limited', detail: obstacle, cost: 'outside systems cannot suffer the fault power' };
}

export function exitCodeOf(findings: readonly Finding[]): number {
  const missing = findings.filter(({ status }) => status === 'missing');
  if (missing.some(({ name }) => name === NODE_FINDING)) return EXIT.harness;
  return missing.length === 0 ? EXIT.valid : EXIT.unknown;
}

export function render(findings: readonly Finding[]): string {
  const width = Math.max(...findings.map(({ name }) => name.length));
  const indent = ' '.repeat('limited'.length + width + 4);
  return findings
    .flatMap(({ name, status, detail, cost, remedy }) => [
      `${status.padEnd('limited'.length)}  ${name.padEnd(width)}  ${detail}`,
      ...(cost === undefined ? [] : [`${indent}cost: ${cost}`]),
      ...(remedy === undefined ? [] : [`${indent}do:   ${remedy}`]),
    ])
    .join('\n');
}

export function diagnoseNode(version: string): Finding {
  const [major, minor] = version.split('.').map(Number);
  const [majorLeast, minorLeast] = NODE_LEAST;
  if (major > majorLeast || (major === majorLeast && minor >= minorLeast)) {
    return { name: NODE_FINDING, status: 'ok', detail: version };
  }
  return {
    name: NODE_FINDING,
    status: 'missing',
    detail: `${version}, older than ${NODE_LEAST.join('.')}`,
    cost: 'nothing runs',
    remedy:
      'start through npm (npm start, npm test, npx splitbrain), which brings Node 24 along, or install it',
  };
}

export function diagnoseMemory(bytesFree: number): Finding {
  const detail = `${(bytesFree / GIB).toFixed(1)} GiB free`;
  if (bytesFree >= MEMORY_LEAST_GIB * GIB) return { name: 'Memory', status: 'ok', detail };
  return {
    name: 'Memory',
    status: 'limited',
    detail,
    cost: 'nodes may be ended by the system, which looks like a crash of theirs',
    remedy: `free some (at least ${MEMORY_LEAST_GIB} GiB), or use fewer nodes (--nodes)`,
  };
}

export async function diagnoseDisk(paths: readonly string[], gibLeast = DISK_LEAST_GIB): Promise<Finding> {
  const missing = {
    name: 'Disk',
    status: 'missing',
    cost: 'the base image cannot be built, and histories may be cut short',
  } as const;
  const places = await Promise.all(paths.map(freeSpace)).catch(messageOf);
  if (typeof places === 'string')
    return { ...missing, detail: places, remedy: 'create the directory, or name another in TMPDIR' };
  const least = places.reduce((a, b) => (b.gibFree < a.gibFree ? b : a));
  const detail = `${least.gibFree.toFixed(1)} GiB free in ${least.path}`;
  if (least.gibFree >= gibLeast) return { name: 'Disk', status: 'ok', detail };
  return {
    ...missing,
    detail,
    remedy: `free some (at least ${gibLeast} GiB), or write runs elsewhere (--out DIR)`,
  };
}

async function freeSpace(path: string): Promise<{ path: string; gibFree: number }> {
  const { bavail, bsize } = await statfs(path);
  return { path, gibFree: (bavail * bsize) / GIB };
}

/** Repairs what it can. Returns a line for each problem that is left. */
async function fix(progress: (line: string) => void): Promise<string[]> {
  const { findEngine } = await import('../engine/docker/engine.ts');
  const { ensureImage, hasImage, imageName } = await import('../engine/image/image.ts');
  const { reapLeftovers } = await import('../engine/docker/reap.ts');
  const setup = await import('../runtimes/docker/setup.ts');
  try {
    const engine = findEngine();
    const obstacle = setup.setupObstacle();
    if (!(await setup.answers(engine))) {
      if (obstacle !== undefined) return [obstacle];
      await setup.installPackages([...setup.ENGINE_PROGRAMS, ...setup.BUILDER_PROGRAMS], progress);
      // On machines with an init system, the package starts the engine.
      if (!(await setup.answers(engine))) await setup.startEngine(progress);
    }
    if (!(await hasImage(engine, await imageName(engine)))) {
      if (obstacle === undefined) await setup.installPackages(setup.BUILDER_PROGRAMS, progress);
      const interrupted = new AbortController();
      process.once('SIGINT', () => {
        interrupted.abort();
      });
      await ensureImage(engine, { progress, signal: interrupted.signal });
    }
    const { removed, failed } = await reapLeftovers(engine);
    for (const line of removed) progress(`removed ${line} of a dead run`);
    return [...failed];
  } catch (error) {
    return [messageOf(error)];
  }
}

async function runDoctor(options: { readonly fix?: boolean; readonly json?: boolean }): Promise<void> {
  if (options.fix === true) {
    const say = (line: string): void => void process.stderr.write(`· ${line}\n`);
    for (const problem of await fix(say)) say(`could not fix: ${problem}`);
  }
  const findings = await diagnose();
  process.exitCode = exitCodeOf(findings);
  process.stdout.write(`${options.json === true ? JSON.stringify(findings, null, 2) : render(findings)}\n`);
}

export function doctorCommand(): Command {
  return new Command('doctor')
    .description('tell what is missing for runs on this machine, what that costs and what to do')
    .option('--fix', 'repair what can be repaired')
    .option('--json', 'print JSON')
    .addHelpText('after', HELP)
    .action(runDoctor);
}
