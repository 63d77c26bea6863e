/**
 * Starts the user's test command for run.ts, with the preload script (preload/) in each of its Node processes, and
 * keeps the channels over which those processes and the harness call each other (protocol.ts).
 *
 * It also watches for *foreign* connections, and stops the command at the first one. A connection is foreign if it may
 * lead to a database that splitbrain has not started, and cannot be redirected. A request that is sent again for a race
 * (a *copy*) could then change the user's real data. There are three sources of such reports: the preload script, the
 * barrier (which intercepts `connect` on Linux), and this file, which looks for the connections of native drivers.
 */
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
import { buildSearchPath, runSender } from '../record/senders.ts';
import { LATE_WORK_WAIT_MS } from '../../profile/profile.ts';
import { MONOREPO_VARIABLES } from './monorepo.ts';
import {
  type HarnessCalls,
  type PreloadSettings,
  type ProcessCalls,
  RACING_FILE,
  type RemoteCaller,
  listEvents,
  openChannel,
} from './protocol.ts';

const PRELOAD_ENTRY = fileURLToPath(moduleBeside(import.meta.url, './preload/preload-main'));
/** How long a broadcast waits for replies. A process that is blocked in `execSync` does not reply at all. */
const BROADCAST_TIMEOUT_MS = 10_000;
/** How often the reports of foreign connections are read. That only takes a look at two files. */
const FOREIGN_POLL_MS = 100;
/** How often the processes' sockets are listed. That is costly where /proc is missing, because it starts `lsof`. */
const NATIVE_POLL_MS = 500;

/** Calls a function in one process of the tests. It also serves as the identity of that process. */
export type TestProcess = RemoteCaller<ProcessCalls>;

/** A connection that a process has open, although its JavaScript code has not opened it. */
interface NativeConnection {
  readonly testProcess: TestProcess;
  readonly serverPort: number;
}

interface CommandOptions
  extends InstanceSettings, Pick<PreloadSettings, 'allowed' | 'files' | 'timeoutMsMin' | 'tracer'> {
  /** A command line for the shell. */
  readonly command: string;
  readonly outputFile: string;
  /** Stops the command. */
  readonly signal: AbortSignal;
  /** Returns the functions that a newly connected process may call. */
  readonly createCalls: (testProcess: TestProcess) => Omit<HarnessCalls, 'greet'>;
}

/** Call `run` once, and `close` in any case. */
export class TestCommand {
  readonly #marks = new RunMarks(`tests-${randomUUID()}`);
  /** The directory that the harness shares with the tests' processes. */
  readonly #directory = realpathSync(this.#marks.privateDirectory());
  readonly #secret = randomUUID();
  readonly #server = createServer();
  readonly #sockets = new Set<Socket>();
  /** The process id of each connected process. A process connects if it runs tests or serves requests. */
  readonly #pids = new Map<TestProcess, number>();
  /** The connected processes that have received a test's request, and so may be asked for copies. */
  readonly #servingProcesses = new Set<TestProcess>();
  /** The loopback ports of the harness and of its services. */
  #harnessPorts: readonly number[] = [];
  #firstNativeConnection: Foreign | undefined;

  /** Whether any process has loaded the preload script. */
  get wasLoaded(): boolean {
    return listEvents(this.#directory, 'loaded').length > 0;
  }

  /** The tasks of Turborepo or Nx in which a process has loaded the preload script. */
  get loadedTasks(): string[] {
    return listEvents(this.#directory, 'task');
  }

  /** Resolves to the command's exit code, or to the name of the signal that has ended it. */
  async run(options: CommandOptions): Promise<number | string> {
    const { command, env, ports, allowed, files, timeoutMsMin, tracer, outputFile, signal } = options;
    this.#server.on('connection', (socket) => this.#accept(socket, options));
    const port = await listenOnLoopback(this.#server);
    this.#harnessPorts = [port, tracer?.port ?? port, ...ports];
    const routes = JSON.parse(env[ROUTES_VARIABLE]) as Routes;
    const script = await this.#writePreloadScript({
      directory: this.#directory,
      port,
      secret: this.#secret,
      harnessPorts: this.#harnessPorts,
      routes,
      allowed,
      lateMsMax: LATE_WORK_WAIT_MS,
      files,
      timeoutMsMin,
      tracer,
    });
    const variables = this.#prepareEnvironment(script, routes, env);
    const encloseInBarrier = await prepareBarrier();
    const barrier = {
      directory: this.#directory,
      routes: { ...routes, ownPorts: [...routes.ownPorts, ...this.#harnessPorts] },
    };
    // Refusing a foreign connection would not end the tests soon, because drivers retry for minutes.
    const stop = new AbortController();
    const foreignPoll = setInterval(() => {
      if (this.#reportedForeignConnection) stop.abort();
    }, FOREIGN_POLL_MS);
    const running = runSender(
      redirectUrls(command, routes),
      variables,
      outputFile,
      AbortSignal.any([signal, stop.signal]),
      { enclose: (start) => encloseInBarrier(start, barrier) },
    );
    void this.#watchNativeConnections(stop.signal);
    return running.finally(() => {
      clearInterval(foreignPoll);
      stop.abort();
    });
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    this.#marks.remove();
  }

  /**
   * Does work that sends copies. Meanwhile, a flag makes every process refuse what copies must not do
   * (preload/guard.ts). If the work throws, the flag stays on purpose, because a copy may still be running.
   */
  async whileRacing(work: () => Promise<void>): Promise<void> {
    const flag = join(this.#directory, RACING_FILE);
    writeFileSync(flag, '');
    await this.broadcast('beginRace');
    await work();
    rmSync(flag);
  }

  /** Calls a function in each process that has received a request. Errors and missing replies are ignored. */
  broadcast(name: 'beginRace' | 'endSegment'): Promise<void> {
    const replies = [...this.#servingProcesses].map((testProcess) => testProcess(name));
    return settledWithin(Promise.allSettled(replies), BROADCAST_TIMEOUT_MS);
  }

  /** Checks the processes' sockets once more, and returns a foreign connection if there has been any. */
  async findForeignConnection(): Promise<Foreign | undefined> {
    for (const connection of await this.#listNativeConnections())
      await this.#noteNativeConnection(connection);
    return this.#reportedForeignConnection;
  }

  /** Returns the path of the script. */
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

  /**
   * A connection that JavaScript has opened may show in the system's list a moment before its process reports it. So a
   * connection counts as native only if two successive polls see it.
   */
  async #watchNativeConnections(signal: AbortSignal): Promise<void> {
    let previousPorts: number[] = [];
    while (!signal.aborted) {
      const connections = await this.#listNativeConnections().catch(() => []);
      const lasting = connections.find(({ serverPort }) => previousPorts.includes(serverPort));
      if (lasting !== undefined) await this.#noteNativeConnection(lasting);
      previousPorts = connections.map(({ serverPort }) => serverPort);
      await sleep(NATIVE_POLL_MS, signal);
    }
  }

  /**
   * A native driver, such as pg-native, connects without passing the preload script. So this asks the operating system
   * for the processes' sockets, and leaves out each socket that the harness or the script can account for.
   */
  async #listNativeConnections(): Promise<NativeConnection[]> {
    const includesRemoteHosts = true;
    const sockets = await socketsOf([...this.#pids.values()], includesRemoteHosts);
    const listeningPorts = new Set(listEvents(this.#directory, 'listens').map(Number));
    const dialledPorts = listEvents(this.#directory, 'dials').map(Number);
    const knownPorts = new Set([...this.#harnessPorts, ...listeningPorts, ...dialledPorts]);
    let serverPortsByRelayPort: ReadonlyMap<number, number> | undefined;
    const unknownSockets = sockets.flatMap(({ pid, port, peerPort }) => {
      const isServerSide = peerPort === undefined || listeningPorts.has(port);
      if (isServerSide || knownPorts.has(peerPort)) return [];
      // Behind the barrier, the socket's peer is a relay in front of the real server.
      serverPortsByRelayPort ??= new Map(readReports(this.#directory, 'relays'));
      const serverPort = serverPortsByRelayPort.get(peerPort) ?? peerPort;
      return knownPorts.has(serverPort) ? [] : { pid, serverPort };
    });
    return [...this.#pids].flatMap(([testProcess, pid]) =>
      unknownSockets
        .filter((socket) => socket.pid === pid)
        .map(({ serverPort }) => ({ testProcess, serverPort })),
    );
  }

  async #noteNativeConnection({ testProcess, serverPort }: NativeConnection): Promise<void> {
    const variables = await testProcess('findVariables', serverPort).catch(() => []);
    this.#firstNativeConnection ??= { cause: 'native', port: serverPort, variables };
  }

  get #reportedForeignConnection(): Foreign | undefined {
    return (
      listEvents(this.#directory, 'foreign').at(0) ??
      readReports(this.#directory, 'foreign').at(0) ??
      this.#firstNativeConnection
    );
  }

  /** A new channel offers only `greet`. The other functions are added once the process has sent the right secret. */
  #accept(socket: Socket, { createCalls }: CommandOptions): void {
    const offeredCalls: Partial<HarnessCalls> = {
      greet: (secret, pid) => {
        if (secret !== this.#secret) return void socket.destroy();
        this.#pids.set(testProcess, pid);
        const calls = createCalls(testProcess);
        Object.assign(offeredCalls, calls);
        offeredCalls.announceRequest = (...args) => {
          this.#servingProcesses.add(testProcess);
          return calls.announceRequest(...args);
        };
      },
    };
    const testProcess = openChannel<ProcessCalls>(socket, offeredCalls);
    this.#sockets.add(socket);
    socket.on('close', () => {
      this.#sockets.delete(socket);
      this.#servingProcesses.delete(testProcess);
      this.#pids.delete(testProcess);
    });
  }
}
