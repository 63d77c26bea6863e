/**
 * Runs the command line like a user: the launcher, in its own process.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { until } from '../until.ts';

/** The project's root. */
export const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

export interface CliResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface CliOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** The standard input. */
  readonly input?: string;
  /** Another copy of the project. */
  readonly root?: string;
  /** Called with the process once it runs. */
  readonly started?: (child: ChildProcess) => void;
}

/** This process's environment without the variables that make tools print colours: a terminal's settings, and CI. */
export function colourless(): NodeJS.ProcessEnv {
  const { FORCE_COLOR: _force, MOCHA_COLORS: _mocha, ...rest } = process.env;
  return { ...rest, NO_COLOR: '1' };
}

/** Runs `splitbrain <args>` to its end. */
export function splitbrain(args: readonly string[], options: CliOptions = {}): Promise<CliResult> {
  const launcher = join(options.root ?? ROOT, 'harness/cli/splitbrain.js');
  const child = spawn(process.execPath, [launcher, ...args], {
    cwd: options.cwd ?? ROOT,
    env: { ...process.env, ...options.env },
    stdio: [options.input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
  });
  // A command that is refused reads none of it.
  child.stdin?.on('error', () => undefined).end(options.input);
  options.started?.(child);
  let stdout = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => resolve({ code, stdout, stderr }));
  });
}

/** Waits until the current run of Raft in this store has recorded a hundred entries. */
export function untilAtWork(store: string): Promise<void> {
  const history = latest(store, 'history.jsonl');
  return until(() => existsSync(history) && readFileSync(history, 'utf8').split('\n').length > 100);
}

/** A file of the newest run of Raft in this store. */
export function latest(store: string, file: string): string {
  return join(store, 'raft', 'latest', file);
}

/** A temporary directory that is removed after the test suite. */
export function temporaryDirectory(): { readonly path: string; remove(): void } {
  const path = mkdtempSync(join(tmpdir(), 'splitbrain-test-'));
  return { path, remove: () => rmSync(path, { recursive: true, force: true }) };
}
