/**
 * Runs many command lines in one process. Output and exit codes are those of the real commands, but splitbrain is
 * loaded and optimised only once, which takes longer than most short runs. Tests of signals, of the launcher and of
 * what a process leaves behind use cli.ts.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type CliOptions, type CliResult, ROOT, splitbrain } from './cli.ts';

const RUNNER = join(ROOT, 'test/support/e2e/command-lines-main.ts');
const END = '<end of the command>';

class CommandProcess {
  readonly #env: NodeJS.ProcessEnv;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  /** The text of each source file that a command may have loaded. */
  readonly #sources = new Map<string, string>();
  #stdout = '';
  #stderr = '';
  #pending: PromiseWithResolvers<CliResult> | undefined;

  constructor(env = process.env) {
    this.#env = env;
    this.#child = fork(RUNNER, [END], {
      cwd: ROOT,
      env,
      execArgv: [],
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    });
    this.#child.stdout.setEncoding('utf8').on('data', (text) => this.#receive(text, ''));
    this.#child.stderr.setEncoding('utf8').on('data', (text) => this.#receive('', text));
    this.#exited = new Promise((resolve) => this.#child.on('exit', resolve));
    this.#child.on('error', (error) => this.#pending?.reject(error));
    this.#child.on('close', (code) => this.#finish({ code, stdout: this.#stdout, stderr: this.#stderr }));
  }

  /** Node.js loads a file only once, so a process cannot run a command after an edit. */
  canRun(env: NodeJS.ProcessEnv, sources: Map<string, string>): boolean {
    const isEdited = [...sources].some(([file, text]) => (this.#sources.get(file) ?? text) !== text);
    return (
      this.#child.connected && this.#pending === undefined && !isEdited && isDeepStrictEqual(env, this.#env)
    );
  }

  run(args: readonly string[], cwd = ROOT, sources = new Map<string, string>()): Promise<CliResult> {
    for (const [file, text] of sources) this.#sources.set(file, text);
    this.#pending = Promise.withResolvers();
    this.#child.send({ args, cwd });
    return this.#pending.promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A command is still running only if its test has timed out.
    if (this.#pending !== undefined) this.#child.kill('SIGKILL');
    else if (this.#child.connected) this.#child.disconnect();
    await this.#exited;
  }

  #receive(stdout: string, stderr: string): void {
    this.#stdout += stdout;
    this.#stderr += stderr;
    const [out, err] = [this.#stdout, this.#stderr].map((text) => text.split(END));
    const code = /^\d+(?=\n)/.exec(out[1] ?? '')?.[0];
    if (code !== undefined && err.length > 1)
      this.#finish({ code: Number(code), stdout: out[0], stderr: err[0] });
  }

  #finish(result: CliResult): void {
    this.#pending?.resolve(result);
    this.#pending = undefined;
    this.#stdout = this.#stderr = '';
  }
}

/** The results, in the order of the command lines. */
export async function runCommandLines(lines: readonly (readonly string[])[]): Promise<readonly CliResult[]> {
  await using commands = new CommandProcess();
  const results: CliResult[] = [];
  for (const args of lines) results.push(await commands.run(args));
  return results;
}

let isSharing = false;
let shared: CommandProcess | undefined;

/** Call it inside `describe`. The suite's calls of `runCommand` then share a process, and must not overlap. */
export function shareCommandProcess(): void {
  before(() => void (isSharing = true));
  after(() => {
    isSharing = false;
    return shared?.[Symbol.asyncDispose]();
  });
}

/** Like `splitbrain`, but in the suite's shared process if it has one. */
export async function runCommand(args: readonly string[], options: CliOptions = {}): Promise<CliResult> {
  if (!isSharing || options.started !== undefined || options.root !== undefined)
    return splitbrain(args, options);
  const { cwd = ROOT } = options;
  const env = { ...process.env, ...options.env };
  const sources = readSources(cwd);
  if (shared?.canRun(env, sources) !== true) {
    await shared?.[Symbol.asyncDispose]();
    shared = new CommandProcess(env);
  }
  return shared.run(args, cwd, sources);
}

/** No test edits this checkout. */
function readSources(cwd: string): Map<string, string> {
  if (cwd.startsWith(ROOT)) return new Map();
  const exclude = (path: string): boolean => ['node_modules', 'store'].includes(basename(path));
  const files = globSync('**/*.{ts,mts,cts,js,mjs,cjs}', { cwd, exclude }).map((name) => join(cwd, name));
  return new Map(files.map((file) => [file, readFileSync(file, 'utf8')]));
}
