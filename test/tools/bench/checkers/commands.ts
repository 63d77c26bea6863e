/** Measures whole commands, ours and those of other checkers, in the same way. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { getOrInsert } from '../../../../harness/base/collections.ts';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));

const launchers = new Map<string, string>();

/** The command `splitbrain` of the package, which starts faster than the checkout. It is packed on the first call. */
export function packagedCommand(checkout = ROOT): readonly string[] {
  const launcher = getOrInsert(launchers, checkout, () => {
    const directory = mkdtempSync(join(tmpdir(), 'splitbrain-package-'));
    process.once('exit', () => rmSync(directory, { recursive: true }));
    execFileSync('npm', ['pack', '--silent', '--pack-destination', directory], { cwd: checkout });
    execFileSync('tar', ['xf', readdirSync(directory)[0]], { cwd: directory });
    symlinkSync(join(ROOT, 'node_modules'), join(directory, 'node_modules'));
    return join(directory, 'package/harness/cli/splitbrain.js');
  });
  return [process.execPath, launcher];
}

export interface CommandRun {
  readonly ms: number;
  /** With that of the children that the command has waited for. */
  readonly cpuMs: number;
  readonly peakMiB: number;
  /** 124 if the time limit ended the command. */
  readonly code: number | null;
  readonly stdout: string;
}

/** Runs a command once. Needs GNU time, because Node does not tell the memory of a child. */
export function runCommand(command: readonly string[], limitS = 600): CommandRun {
  const begun = performance.now();
  const { status, stdout, stderr, error } = spawnSync(
    'time',
    ['-f', '\n%M %U %S', 'timeout', `${limitS}`, ...command],
    {
      encoding: 'utf8',
      maxBuffer: 1 << 28,
    },
  );
  const ms = performance.now() - begun;
  if (error !== undefined)
    throw new Error('this benchmark needs GNU time: apt-get install time', { cause: error });
  const [peakKiB, userS, systemS] = stderr.trim().split('\n').at(-1).split(' ').map(Number);
  return { ms, cpuMs: 1000 * (userS + systemS), peakMiB: peakKiB / 1024, code: status, stdout };
}

/** The median run of each command. The commands take turns, so that a busy moment slows all of them. */
export function runInTurns(
  commands: readonly (readonly string[])[],
  rounds: number,
  limitS?: number,
): readonly CommandRun[] {
  const all = Array.from({ length: rounds }, () => commands.map((command) => runCommand(command, limitS)));
  return commands.map((_, at) => all.map((round) => round[at]).sort((a, b) => a.ms - b.ms)[rounds >> 1]);
}
