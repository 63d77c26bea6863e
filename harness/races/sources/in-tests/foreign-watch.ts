/**
 * Watches the user's tests for foreign connections, which may lead to the user's real data and cannot be redirected.
 *
 * The preload script and the barrier report those that they see. A native driver, such as pg-native, bypasses the
 * script. So this file also lists the processes' sockets, and counts each unreported socket as foreign.
 */
import { sleep } from '../../../base/time.ts';
import { socketsOf } from '../../../platform/process/socket-table.ts';
import { readReports } from '../../../project/barrier/barrier.ts';
import type { Foreign } from '../../../project/foreign.ts';
import type { ProcessChannels, TestProcess } from './process-channels.ts';
import { listEvents } from './shared-files.ts';

/** How often the reports of foreign connections are read. That only takes a look at two files. */
const REPORTS_POLL_MS = 100;
/** How often the processes' sockets are listed. That is costly where /proc is missing, because it starts `lsof`. */
const NATIVE_POLL_MS = 500;

/** A connection that a process has open, although its JavaScript code has not opened it. */
interface NativeConnection {
  readonly testProcess: TestProcess;
  readonly serverPort: number;
}

export class ForeignWatch {
  readonly #directory: string;
  readonly #channels: ProcessChannels;
  /** The loopback ports of the harness and of its services. `start` sets them. */
  #harnessPorts: readonly number[] = [];
  #firstNativeConnection: Foreign | undefined;

  constructor(directory: string, channels: ProcessChannels) {
    this.#directory = directory;
    this.#channels = channels;
  }

  /** Watches until the signal aborts. It calls `onFound` repeatedly once there has been a foreign connection. */
  start(harnessPorts: readonly number[], signal: AbortSignal, onFound: () => void): void {
    this.#harnessPorts = harnessPorts;
    const reportsPoll = setInterval(() => {
      if (this.#findReported() !== undefined) onFound();
    }, REPORTS_POLL_MS);
    signal.addEventListener('abort', () => clearInterval(reportsPoll));
    void this.#pollNativeConnections(signal);
  }

  /** Checks the processes' sockets once more, and returns a foreign connection if there has been any. */
  async check(): Promise<Foreign | undefined> {
    for (const connection of await this.#listNativeConnections())
      await this.#reportNativeConnection(connection);
    return this.#findReported();
  }

  #findReported(): Foreign | undefined {
    return (
      listEvents(this.#directory, 'foreign').at(0) ??
      readReports(this.#directory, 'foreign').at(0) ??
      this.#firstNativeConnection
    );
  }

  /**
   * A connection that JavaScript has opened may show in the system's list a moment before its process reports it. So a
   * connection counts as native only if two successive polls see it.
   */
  async #pollNativeConnections(signal: AbortSignal): Promise<void> {
    let previousPorts: number[] = [];
    while (!signal.aborted) {
      const connections = await this.#listNativeConnections().catch(() => []);
      const lasting = connections.find(({ serverPort }) => previousPorts.includes(serverPort));
      if (lasting !== undefined) await this.#reportNativeConnection(lasting);
      previousPorts = connections.map(({ serverPort }) => serverPort);
      await sleep(NATIVE_POLL_MS, signal);
    }
  }

  async #listNativeConnections(): Promise<NativeConnection[]> {
    const { pids } = this.#channels;
    const includesRemoteHosts = true;
    const sockets = await socketsOf([...pids.values()], includesRemoteHosts);
    const listeningPorts = new Set(listEvents(this.#directory, 'listens').map(Number));
    const dialledPorts = listEvents(this.#directory, 'dials').map(Number);
    const knownPorts = new Set([...this.#harnessPorts, ...listeningPorts, ...dialledPorts]);
    const unknownSockets = sockets.flatMap(({ pid, port, peerPort }) => {
      const isServerSide = peerPort === undefined || listeningPorts.has(port);
      return isServerSide || knownPorts.has(peerPort) ? [] : { pid, peerPort };
    });
    if (unknownSockets.length === 0) return [];
    // Behind the barrier, a socket's peer is a relay in front of the real server, whose port may be known after all.
    const serverPortsByRelayPort = new Map(readReports(this.#directory, 'relays'));
    return [...pids].flatMap(([testProcess, pid]) =>
      unknownSockets
        .filter((socket) => socket.pid === pid)
        .map(({ peerPort }) => ({
          testProcess,
          serverPort: serverPortsByRelayPort.get(peerPort) ?? peerPort,
        }))
        .filter(({ serverPort }) => !knownPorts.has(serverPort)),
    );
  }

  async #reportNativeConnection({ testProcess, serverPort }: NativeConnection): Promise<void> {
    const variables = await testProcess('findVariables', serverPort).catch(() => []);
    this.#firstNativeConnection ??= { cause: 'native', port: serverPort, variables };
  }
}
