/**
 * Starts the user's test command, with the preload script in each of its Node processes. Copies must not reach the
 * user's own databases, so the script redirects connections, and on Linux the barrier does so for programs in any
 * language. If a connection cannot be redirected, the command is stopped (foreign-watch.ts).
 */
import { randomUUID } from 'node:crypto';
import { realpathSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { moduleBeside } from '../../../base/module-url.ts';
import type { InstanceSettings } from '../../../cluster/access.ts';
import { PRELOAD_FILE } from '../../../external/origins/frames.ts';
import { type Group, membersOf } from '../../../platform/process/group.ts';
import { RunMarks } from '../../../platform/process/marks.ts';
import { prepareBarrier } from '../../../project/barrier/barrier.ts';
import type { WatchedProcesses } from '../../../project/files/watch.ts';
import type { Foreign } from '../../../project/foreign.ts';
import { ROUTES_VARIABLE, type Routes, redirectUrls } from '../../../project/routes.ts';
import { bundleRedirect } from '../../../project/tests-system.ts';
import { writeWrappers } from '../../../project/wrappers.ts';
import { LATE_WORK_WAIT_MS } from '../../profile/lags.ts';
import { buildSearchPath, runSender } from '../record/senders.ts';
import { type OfferedCalls, ProcessChannels, type TestProcess } from './process-channels.ts';
import { ForeignWatch } from './foreign-watch.ts';
import { MONOREPO_VARIABLES } from './monorepo.ts';
import type { PreloadSettings } from './protocol.ts';
import { RACING_FILE, listEvents } from './shared-files.ts';

const PRELOAD_ENTRY = fileURLToPath(moduleBeside(import.meta.url, './preload/preload-main'));

export interface CommandOptions
  extends
    InstanceSettings,
    Pick<PreloadSettings, 'allowed' | 'fileRules' | 'files' | 'timeoutMsMin' | 'tracer'> {
  readonly command: string;
  readonly outputFile: string;
  readonly signal: AbortSignal;
  /** Returns the functions that a newly connected process may call. */
  readonly createCalls: (testProcess: TestProcess) => OfferedCalls;
}

/** Call `run` once, and `close` in any case. */
export class TestCommand {
  /** Owns the temporary directory below. */
  readonly #marks = new RunMarks(`tests-${randomUUID()}`);
  /** The directory that the harness shares with the tests' processes (shared-files.ts). */
  readonly #directory = realpathSync(this.#marks.privateDirectory());
  readonly #channels = new ProcessChannels();
  readonly #foreignWatch = new ForeignWatch(this.#directory, this.#channels);
  #group: Group | undefined;
  readonly processes: WatchedProcesses = {
    directories: [this.#directory],
    listPids: () => (this.#group === undefined ? [] : membersOf(this.#group).map(({ pid }) => pid)),
    listServingPids: () => this.#channels.listServingPids(),
  };

  get wasLoaded(): boolean {
    return listEvents(this.#directory, 'loaded').length > 0;
  }

  /** The tasks of Turborepo or Nx in which a process has loaded the preload script. */
  get loadedTasks(): string[] {
    return listEvents(this.#directory, 'task');
  }

  /** Resolves to the command's exit code, or to the name of the signal that has ended it. */
  async run(options: CommandOptions): Promise<number | string> {
    const { env, ports, allowed, fileRules, files, timeoutMsMin, tracer } = options;
    const port = await this.#channels.listen(options.createCalls);
    const tracerPorts = tracer === undefined ? [] : [tracer.port];
    const settings: PreloadSettings = {
      directory: this.#directory,
      port,
      secret: this.#channels.secret,
      harnessPorts: [port, ...tracerPorts, ...ports],
      routes: JSON.parse(env[ROUTES_VARIABLE]) as Routes,
      allowed,
      fileRules,
      lateMsMax: LATE_WORK_WAIT_MS,
      files,
      timeoutMsMin,
      tracer,
    };
    const script = await this.#writePreloadScript(settings);
    const variables = this.#prepareEnvironment(script, settings.routes, env);
    return this.#runBehindBarrier(options, variables, settings);
  }

  close(): void {
    this.#channels.close();
    this.#marks.remove();
  }

  /**
   * Does work that sends copies. Meanwhile, a flag makes every process refuse what copies must not do
   * (preload/guard.ts). If the work throws, the flag stays on purpose, because a copy may still be running.
   */
  async whileRacing(work: () => Promise<void>): Promise<void> {
    const flag = join(this.#directory, RACING_FILE);
    writeFileSync(flag, '');
    await this.#channels.broadcast('beginRace');
    await work();
    rmSync(flag);
  }

  /** Tells the processes that their requests so far get no more copies, and that the tests are about to go on. */
  endSegment(): Promise<void> {
    return this.#channels.broadcast('endSegment');
  }

  /** Returns a connection to a database that could not be redirected, if there has been any. */
  findForeignConnection(): Promise<Foreign | undefined> {
    return this.#foreignWatch.check();
  }

  async #writePreloadScript(settings: PreloadSettings): Promise<string> {
    const script = join(this.#directory, PRELOAD_FILE);
    const bundle = await bundleRedirect(PRELOAD_ENTRY);
    writeFileSync(script, `const SETTINGS = ${JSON.stringify(settings)};\n${bundle}`);
    return script;
  }

  /**
   * Returns the command's environment variables, in which NODE_OPTIONS loads the script. PATH begins with wrappers that
   * redirect clients such as `psql`, and that give the option to `node` again if NODE_OPTIONS gets overwritten.
   */
  #prepareEnvironment(script: string, routes: Routes, env: InstanceSettings['env']): Record<string, string> {
    const requireOption = `--require ${JSON.stringify(script)}`;
    const { NODE_OPTIONS: userOptions = '', PATH: userPath } = { ...process.env, ...env };
    const searchPath = buildSearchPath(userPath);
    const wrapperDirectory = join(this.#directory, 'bin');
    writeWrappers(wrapperDirectory, searchPath, requireOption, routes, env);
    return {
      ...env,
      ...MONOREPO_VARIABLES,
      PATH: [wrapperDirectory, searchPath].join(delimiter),
      NODE_OPTIONS: `${requireOption} ${userOptions}`.trim(),
    };
  }

  async #runBehindBarrier(
    { command, outputFile, signal }: CommandOptions,
    variables: Record<string, string>,
    { directory, routes, harnessPorts }: PreloadSettings,
  ): Promise<number | string> {
    const encloseInBarrier = await prepareBarrier();
    const barrier = { directory, routes: { ...routes, ownPorts: [...routes.ownPorts, ...harnessPorts] } };
    // Aborting it ends both the command and the watch.
    const stop = new AbortController();
    const running = runSender(
      redirectUrls(command, routes),
      variables,
      outputFile,
      AbortSignal.any([signal, stop.signal]),
      {
        enclose: (start) => encloseInBarrier(start, { ...barrier, guardsFiles: true }),
        onStart: (group) => (this.#group = group),
      },
    );
    // Refusing a foreign connection would not end the tests soon, because drivers retry for minutes.
    this.#foreignWatch.start(harnessPorts, stop.signal, () => stop.abort());
    return running.finally(() => stop.abort());
  }
}
