/** Runs the user's test command with the preloaded script, and keeps the connections to its processes. */
import { randomUUID } from 'node:crypto';
import { realpathSync, rmSync, writeFileSync } from 'node:fs';
import { type Socket, createServer } from 'node:net';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { moduleBeside } from '../../../base/module-url.ts';
import { settledWithin } from '../../../base/settle.ts';
import { sleep } from '../../../base/time.ts';
import type { InstanceSettings } from '../../../cluster/access.ts';
import { listenOnLoopback } from '../../../cluster/ports.ts';
import { PRELOAD_FILE } from '../../../external/origins/frames.ts';
import { prepareBarrier, readReports } from '../../../project/barrier/barrier.ts';
import { bundleRedirect } from '../../../project/tests-system.ts';
import { socketsOf } from '../../../platform/process/socket-table.ts';
import type { Foreign } from '../../../project/foreign.ts';
import { ROUTES_VARIABLE, type Routes, redirectUrls } from '../../../project/routes.ts';
import { writeWrappers } from '../../../project/wrappers.ts';
import { RunMarks } from '../../../platform/process/marks.ts';
import { listSearchPath, runSender } from '../record/senders.ts';
import { PATIENT_MS } from '../../profile/profile.ts';
import { UNCACHED } from './monorepo.ts';
import {
  type Caller,
  type HarnessCalls,
  type ProcessCalls,
  RACING_FILE,
  type Settings,
  listEvents,
  openChannel,
} from './protocol.ts';

const MAIN = fileURLToPath(moduleBeside(import.meta.url, './preload/preload-main'));
/** A process that waits for its child with `execSync` does not respond. */
const RESPONSE_MS = 10_000;
const FOREIGN_POLL_MS = 100;
/** Without /proc, each look starts a program. */
const NATIVE_POLL_MS = 500;

export type TestProcess = Caller<ProcessCalls>;

interface NativeConnection {
  readonly from: TestProcess;
  /** Of the server. */
  readonly port: number;
}

interface CommandOptions
  extends InstanceSettings, Pick<Settings, 'allowed' | 'files' | 'timeoutMsMin' | 'tracer'> {
  readonly command: string;
  readonly outputFile: string;
  readonly signal: AbortSignal;
  readonly createCalls: (from: TestProcess) => Omit<HarnessCalls, 'greet'>;
}

export class TestCommand {
  readonly #marks = new RunMarks(`tests-${randomUUID()}`);
  readonly #directory = realpathSync(this.#marks.privateDirectory());
  readonly #secret = randomUUID();
  readonly #server = createServer();
  readonly #sockets = new Set<Socket>();
  /** Of the processes that have tests or a server. */
  readonly #pids = new Map<TestProcess, number>();
  /** Those that have served a request. */
  readonly #serving = new Set<TestProcess>();
  #ownPorts: readonly number[] = [];
  #native: Foreign | undefined;

  /** Whether any process has loaded the script. */
  get wasLoaded(): boolean {
    return listEvents(this.#directory, 'loaded').length > 0;
  }

  get loadedTasks(): string[] {
    return listEvents(this.#directory, 'task');
  }

  /** Returns the exit code, or the name of the signal. */
  async run(options: CommandOptions): Promise<number | string> {
    const { command, env, ports, files, timeoutMsMin, tracer, outputFile, signal } = options;
    this.#server.on('connection', (socket) => this.#accept(socket, options));
    const port = await listenOnLoopback(this.#server);
    this.#ownPorts = [port, tracer?.port ?? port, ...ports];
    const routes = JSON.parse(env[ROUTES_VARIABLE]) as Routes;
    const settings: Settings = {
      directory: this.#directory,
      port,
      secret: this.#secret,
      ownPorts: this.#ownPorts,
      routes,
      allowed: options.allowed,
      lateMsMax: PATIENT_MS,
      files,
      timeoutMsMin,
      tracer,
    };
    const script = join(this.#directory, PRELOAD_FILE);
    writeFileSync(script, `const SETTINGS = ${JSON.stringify(settings)};\n${await bundleRedirect(MAIN)}`);
    const option = `--require ${JSON.stringify(script)}`;
    const { NODE_OPTIONS: given = '', PATH: path } = { ...process.env, ...env };
    const wrappers = join(this.#directory, 'bin');
    writeWrappers(wrappers, listSearchPath(path), option, routes, env);
    const PATH = [wrappers, listSearchPath(path)].join(delimiter);
    const NODE_OPTIONS = `${option} ${given}`.trim();
    const enclose = await prepareBarrier();
    const barrier = {
      directory: this.#directory,
      routes: { ...routes, ownPorts: [...routes.ownPorts, ...this.#ownPorts] },
    };
    // Drivers retry a refused connection for minutes.
    const stop = new AbortController();
    const watch = setInterval(() => this.#foreign && stop.abort(), FOREIGN_POLL_MS);
    const variables = { ...env, ...UNCACHED, PATH, NODE_OPTIONS };
    const running = runSender(
      redirectUrls(command, routes),
      variables,
      outputFile,
      AbortSignal.any([signal, stop.signal]),
      { enclose: (start) => enclose(start, barrier) },
    );
    void this.#watchNative(stop.signal);
    return running.finally(() => {
      clearInterval(watch);
      stop.abort();
    });
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    this.#marks.remove();
  }

  /** After an error the guard stays, because a copy may still be at work. */
  async whileRacing(work: () => Promise<void>): Promise<void> {
    const flag = join(this.#directory, RACING_FILE);
    writeFileSync(flag, '');
    await this.tellAll('beginRace');
    await work();
    rmSync(flag);
  }

  tellAll(name: 'beginRace' | 'endSegment'): Promise<void> {
    const responses = [...this.#serving].map((call) => call(name));
    return settledWithin(Promise.allSettled(responses), RESPONSE_MS);
  }

  async findForeign(): Promise<Foreign | undefined> {
    for (const connection of await this.#listNative()) await this.#noteNative(connection);
    return this.#foreign;
  }

  /** A connection of Node may show a moment before its process has told of it, so only a lasting connection counts. */
  async #watchNative(signal: AbortSignal): Promise<void> {
    let earlier: NativeConnection[] = [];
    while (!signal.aborted) {
      const present = await this.#listNative().catch(() => []);
      const lasting = present.find(({ port }) => earlier.some((connection) => connection.port === port));
      if (lasting !== undefined) await this.#noteNative(lasting);
      earlier = present;
      await sleep(NATIVE_POLL_MS, signal);
    }
  }

  /** A native driver, such as pg-native, connects past the guard. Only the system knows such connections. */
  async #listNative(): Promise<NativeConnection[]> {
    const sockets = await socketsOf([...this.#pids.values()], true);
    const listening = new Set(listEvents(this.#directory, 'listens').map(Number));
    const dialled = listEvents(this.#directory, 'dials').map(Number);
    const known = new Set([...this.#ownPorts, ...listening, ...dialled]);
    let serverPorts: ReadonlyMap<number, number> | undefined;
    const unknown = sockets.flatMap(({ pid, port, peerPort }) => {
      if (peerPort === undefined || listening.has(port) || known.has(peerPort)) return [];
      serverPorts ??= new Map(readReports(this.#directory, 'relays'));
      const serverPort = serverPorts.get(peerPort) ?? peerPort;
      return known.has(serverPort) ? [] : { pid, port: serverPort };
    });
    return [...this.#pids].flatMap(([from, pid]) =>
      unknown.filter((socket) => socket.pid === pid).map(({ port }) => ({ from, port })),
    );
  }

  async #noteNative({ from, port }: NativeConnection): Promise<void> {
    const variables = await from('findVariables', port).catch(() => []);
    this.#native ??= { cause: 'native', port, variables };
  }

  get #foreign(): Foreign | undefined {
    return (
      listEvents(this.#directory, 'foreign').at(0) ??
      readReports(this.#directory, 'foreign').at(0) ??
      this.#native
    );
  }

  #accept(socket: Socket, { createCalls }: CommandOptions): void {
    const calls: Partial<HarnessCalls> = {
      greet: (secret, pid) => {
        if (secret !== this.#secret) return void socket.destroy();
        this.#pids.set(from, pid);
        const allowed = createCalls(from);
        Object.assign(calls, allowed);
        calls.request = (...args) => {
          this.#serving.add(from);
          return allowed.request(...args);
        };
      },
    };
    const from = openChannel<ProcessCalls>(socket, calls);
    this.#sockets.add(socket);
    socket.on('close', () => {
      this.#sockets.delete(socket);
      this.#serving.delete(from);
      this.#pids.delete(from);
    });
  }
}
