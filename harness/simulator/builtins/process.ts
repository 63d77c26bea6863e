/** The `process` and `console` of one start of an application's instance, and the ways in which it ends. */
import { EventEmitter } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import { Readable, Writable } from 'node:stream';
import util, { inspect, parseEnv } from 'node:util';
import { currentRejection } from '../guard/blame.ts';
import { type Host, runOnHost } from '../guard/host.ts';
import type { Disk } from './files/disk.ts';
import { FileThreads } from './files/file-threads.ts';
import { type NodeFiles, systemError } from './files/node-files.ts';
import { mounts, SystemCalls } from './files/system-calls.ts';
import { createConsole } from './program-output.ts';
import { type AnyFunction, refuse, replace, replaceValue } from './replace.ts';
import { completeLater } from './timers.ts';

export interface ProcessPlan {
  readonly argv: readonly string[];
  readonly execArgv: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  readonly pid: number;
  readonly files: NodeFiles;
  readonly disk?: Disk;
  /** Takes stdout and stderr. */
  readonly write: (text: string) => void;
  /** Must end the host. The ending reads `exit code 1` or `SIGTERM`. */
  readonly exit: (ending: string) => void;
}

/** The signals that do not end a process without a listener. */
const IGNORED_SIGNALS = new Set(['SIGCHLD', 'SIGCONT', 'SIGPIPE', 'SIGURG', 'SIGUSR1', 'SIGWINCH']);
/** Node's exit code when a listener for uncaught errors throws. */
const LISTENER_FAILED = 7;
/** The real process's IPC channel to a search, and its main module. */
const NOT_INHERITED = /^(_?send|_?disconnect|connected|_?channel|mainModule)$/;

const processes = new WeakMap<Host, NodeJS.Process>();

/** The current event cannot be stopped. Throwing skips most of it, and the ended host ignores the rest. */
function endAndUnwind(end: () => void): never {
  end();
  throw new Error('the process has exited');
}

/** The methods of this class must be called in an event of its host. */
export class SimProcess {
  readonly process: NodeJS.Process;
  readonly console: Console;
  readonly #host: Host;
  readonly #plan: ProcessPlan;
  readonly #events = new EventEmitter();
  /** Newest first. The first that returns true has handled an uncaught error. */
  readonly #extraCaptures: AnyFunction[] = [];
  #capture: AnyFunction | null = null;
  #isExiting = false;
  /** Whether `beforeExit` was emitted, and its listeners may still start work from a microtask. */
  #isInBeforeExit = false;

  constructor(host: Host, plan: ProcessPlan) {
    this.#host = host;
    this.#plan = plan;
    const calls = new SystemCalls(host, plan.files, plan.cwd, (text) => this.#write(text), plan.disk);
    const { disk } = plan;
    const readPoolSize = (): string | undefined => this.process.env['UV_THREADPOOL_SIZE'];
    if (disk !== undefined) calls.threads = new FileThreads(host, () => disk.random, readPoolSize);
    const overrides = { ...this.#createProperties(), ...this.#createMethods(calls) };
    for (const name of Object.keys(process))
      if (!(name in overrides) && !(name in this.#events) && !NOT_INHERITED.test(name))
        Reflect.set(this.#events, name, Reflect.get(process, name));
    this.process = Object.assign(this.#events, overrides) as NodeJS.Process;
    this.console = createConsole(this.process.stdout, this.process.stderr);
    mounts.set(host, calls);
    processes.set(host, this.process);
  }

  signal(name: string): void {
    this.#runOnHost(() => {
      const isHandled =
        name !== 'SIGKILL' && this.#events.emit(name, name, Reflect.get(os.constants.signals, name));
      if (!isHandled && !IGNORED_SIGNALS.has(name)) this.#terminate(name);
    });
  }

  uncaught(error: unknown): void {
    const promise = currentRejection();
    this.#runOnHost(() => {
      if (promise === undefined) this.#handleUncaught(error, 'uncaughtException');
      else if (!this.#events.emit('unhandledRejection', error, promise))
        this.#handleUncaught(error, 'unhandledRejection');
    });
  }

  /** Call when nothing keeps the process alive. It exits, unless a listener of `beforeExit` starts new work. */
  idle(): void {
    this.#runOnHost(() => {
      if (this.#isInBeforeExit) return;
      if (!this.#events.emit('beforeExit', Number(this.process.exitCode ?? 0))) this.#emitAndExit();
      this.#isInBeforeExit = true;
      this.#host.after(0, () => {
        this.#isInBeforeExit = false;
        if (this.#host.handles.size === 0) this.#emitAndExit();
      });
    });
  }

  #runOnHost(code: () => void): void {
    if (this.#host.hasEnded) return;
    runOnHost(this.#host, () => {
      try {
        code();
      } catch (error) {
        this.#handleUncaught(error, 'uncaughtException');
      }
    });
  }

  #handleUncaught(error: unknown, origin: string): void {
    if (this.#host.hasEnded) return;
    try {
      this.#events.emit('uncaughtExceptionMonitor', error, origin);
      if (this.#capture !== null) return void this.#capture(error);
      if (this.#extraCaptures.some((capture) => capture(error) === true)) return;
      if (this.#events.emit('uncaughtException', error, origin)) return;
      this.#write(`${inspect(error)}\n`);
      this.#emitAndExit(1);
    } catch (listenerError) {
      this.#write(`${inspect(listenerError)}\n`);
      this.#terminate(`exit code ${LISTENER_FAILED}`);
    }
  }

  #emitAndExit(code = this.process.exitCode): void {
    this.process.exitCode = code;
    try {
      if (this.#isExiting || this.#host.hasEnded) return;
      this.#isExiting = true;
      this.#events.emit('exit', Number(code ?? 0));
    } catch (error) {
      this.#write(`${inspect(error)}\n`);
      this.process.exitCode ??= 1;
    } finally {
      mounts.get(this.#host)?.threads?.join();
      this.#terminate(`exit code ${Number(this.process.exitCode ?? 0) & 0xff}`);
    }
  }

  #terminate(ending: string): void {
    if (!this.#host.hasEnded) this.#plan.exit(ending);
  }

  #write(text: string): void {
    if (!this.#host.hasEnded) runOnHost(undefined, () => this.#plan.write(text));
  }

  #createProperties(): object {
    const { argv, execArgv, env, pid } = this.#plan;
    return {
      [Symbol.toStringTag]: 'process',
      argv: [...argv],
      execArgv: [...execArgv],
      env: new Proxy({ ...env }, { set: (values, name, value) => Reflect.set(values, name, String(value)) }),
      pid,
      ppid: 1,
      title: 'node',
      argv0: 'node',
      exitCode: undefined,
      stdin: Object.assign(Readable.from([], { objectMode: false }), { fd: 0 }),
      stdout: this.#createOutput(1),
      stderr: this.#createOutput(2),
    };
  }

  #createOutput(fd: number): Writable {
    const write = (chunk: Buffer, _: unknown, done: () => void): void => {
      this.#write(chunk.toString());
      done();
    };
    const output = new Writable({ write, emitClose: false });
    // `pipe` ends any destination but the real stdout and stderr, so this stream stays open.
    const end = (...given: unknown[]): Writable => {
      const [chunk] = given;
      if (typeof chunk === 'string' || chunk instanceof Uint8Array) output.write(chunk);
      const done = given.find((argument) => typeof argument === 'function');
      if (done !== undefined) output.once('finish', done as () => void);
      process.nextTick(() => output.emit('finish'));
      return output;
    };
    return Object.assign(output, { fd, end });
  }

  #createMethods(calls: SystemCalls): object {
    return {
      exit: (code?: number) => endAndUnwind(() => this.#emitAndExit(code)),
      reallyExit: (code = 0) => endAndUnwind(() => this.#terminate(`exit code ${code}`)),
      abort: () => endAndUnwind(() => this.#terminate('SIGABRT')),
      kill: (pid: number, signal: string | number = 'SIGTERM') => this.#kill(pid, signal),
      cwd: () => calls.cwd,
      chdir: (path: string) => calls.chdir(path),
      umask: (mask?: string | number) => calls.umask(mask),
      openStdin: () => this.process.stdin,
      loadEnvFile: (path: fs.PathLike = '.env') => {
        const values = parseEnv(fs.readFileSync(path, 'utf8'));
        for (const [name, value] of Object.entries(values)) this.process.env[name] ??= value;
      },
      emitWarning: (warning: string | Error, type?: unknown, code?: unknown) =>
        this.#warn(warning, type, code),
      setUncaughtExceptionCaptureCallback: (capture: AnyFunction | null) => void (this.#capture = capture),
      hasUncaughtExceptionCaptureCallback: () => this.#capture !== null,
      addUncaughtExceptionCaptureCallback: (capture: AnyFunction) =>
        void this.#extraCaptures.unshift(capture),
    };
  }

  #kill(pid: number, signal: string | number): true {
    if (pid !== this.#plan.pid) {
      // Programs use signal 0 to ask whether the owner of a lock file is alive. A node has no other process.
      if (signal === 0) throw systemError('ESRCH', 'kill');
      refuse(this.#host, 'process.kill()', 'signals to other processes are not simulated');
    }
    if (signal === 0) return true;
    const name = Object.entries(os.constants.signals).find((entry) => entry.includes(signal))?.[0];
    if (name === undefined) throw new TypeError(`Unknown signal: ${signal}`);
    // The default action takes effect at once, but a listener runs in a later event.
    if (this.#events.listenerCount(name) === 0) this.signal(name);
    else completeLater(this.#host, () => this.signal(name));
    return true;
  }

  #warn(given: string | Error, type: unknown, code: unknown): void {
    const options = typeof type === 'string' ? { type, code } : type;
    const { type: name = 'Warning', ...details } = Object(options) as { type?: string };
    const warning = typeof given === 'string' ? Object.assign(new Error(given), { name }, details) : given;
    process.nextTick(() => {
      this.#write(`(node:${this.#plan.pid}) ${warning.name}: ${warning.message}\n`);
      this.#events.emit('warning', warning);
    });
  }
}

/** Redirects the real `process` to the current host's, because Node's own modules, such as `path`, use the real one. */
export function replaceProcess(): void {
  const redirect = (
    holder: object,
    name: string,
    call: (simulated: NodeJS.Process, args: unknown[]) => unknown,
  ): void => {
    replace(holder, name, (host, args, self, real) => {
      const simulated = processes.get(host);
      return simulated === undefined ? real.apply(self, args) : call(simulated, args);
    });
  };
  for (const name of ['cwd', 'chdir', 'umask', 'loadEnvFile', 'exit', 'reallyExit', 'abort', 'kill'])
    redirect(process, name, (target, args) => (Reflect.get(target, name) as AnyFunction).apply(target, args));
  // Node.js gives most of its own warnings once in a process, so they would be in the log of only one run.
  redirect(process, 'emitWarning', () => undefined);
  // `util.parseArgs` reads the arguments, for example, and `util.styleText` the variables.
  for (const name of ['argv', 'execArgv', 'env'] as const)
    replaceValue(process, name, (host, readReal) => processes.get(host)?.[name] ?? readReal());
  // These two read the variables in native code.
  redirect(os, 'tmpdir', ({ env }) =>
    ([env['TMPDIR'], env['TMP'], env['TEMP']].find(Boolean) ?? '/tmp').replace(/(?<=.)\/$/, ''),
  );
  replace(os, 'homedir', (host, _, self, real) => processes.get(host)?.env['HOME'] ?? real.call(self));
  // By default it asks whether the real stdout is a terminal.
  replace(util, 'styleText', (host, [format, text, options], self, real) =>
    real.call(self, format, text, { stream: processes.get(host)?.stdout, ...(options as object) }),
  );
  // Packages ask for a report to tell glibc from musl. It would look up the names of all real sockets.
  Object.assign(process.report, { excludeNetwork: true });
  // A report takes longer than a short run, and better-sqlite3 asks for one at each start.
  let report: string | undefined;
  replace(process.report, 'getReport', (_, args, self, real): unknown =>
    args.length > 0 ? real.apply(self, args) : JSON.parse((report ??= JSON.stringify(real.call(self)))),
  );
  // Node.js opens these streams when they are first used, which would count as a host's real work.
  for (const name of ['stdout', 'stderr']) Reflect.get(process, name);
}
