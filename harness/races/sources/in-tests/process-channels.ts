/**
 * The harness's end of the channels to the tests' processes. A process opens one only if it runs tests or serves
 * requests. Any program on this machine can connect to the port, so a process must first call `greet` with a secret.
 */
import { randomUUID } from 'node:crypto';
import { type Socket, createServer } from 'node:net';
import { settledWithin } from '../../../base/settle.ts';
import { listenOnLoopback } from '../../../cluster/ports.ts';
import { type RemoteCaller, openChannel } from './channel.ts';
import type { HarnessCalls, ProcessCalls } from './protocol.ts';

/** How long a broadcast waits for replies. A process that is blocked in `execSync` does not reply at all. */
const BROADCAST_TIMEOUT_MS = 10_000;

/** Calls a function in one process of the tests. It also serves as the identity of that process. */
export type TestProcess = RemoteCaller<ProcessCalls>;
/** The functions that a process may call once it has sent the secret. */
export type OfferedCalls = Omit<HarnessCalls, 'greet'>;

export class ProcessChannels {
  readonly secret = randomUUID();
  readonly #server = createServer();
  readonly #sockets = new Set<Socket>();
  readonly #pids = new Map<TestProcess, number>();
  /** The connected processes that have received a test's request, and so may be asked to send it again. */
  readonly #servingProcesses = new Set<TestProcess>();

  /** The process id of each connected process. The map changes as processes come and go. */
  get pids(): ReadonlyMap<TestProcess, number> {
    return this.#pids;
  }

  listServingPids(): number[] {
    return [...this.#servingProcesses].flatMap((testProcess) => this.#pids.get(testProcess) ?? []);
  }

  /** Begins to accept channels, and returns the loopback port for them. */
  listen(createCalls: (testProcess: TestProcess) => OfferedCalls): Promise<number> {
    this.#server.on('connection', (socket) => this.#accept(socket, createCalls));
    return listenOnLoopback(this.#server);
  }

  /** Calls a function in each process that has received a request. Errors and missing replies are ignored. */
  broadcast(name: 'beginRace' | 'endSegment'): Promise<void> {
    const replies = [...this.#servingProcesses].map((testProcess) => testProcess(name));
    return settledWithin(Promise.allSettled(replies), BROADCAST_TIMEOUT_MS);
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** A new channel offers only `greet`, which adds the other functions to the same object. */
  #accept(socket: Socket, createCalls: (testProcess: TestProcess) => OfferedCalls): void {
    const localCalls: Partial<HarnessCalls> = {};
    const testProcess = openChannel<ProcessCalls>(socket, localCalls);
    localCalls.greet = (secret, pid) => {
      if (secret !== this.secret) return void socket.destroy();
      this.#pids.set(testProcess, pid);
      const calls = createCalls(testProcess);
      const announceRequest: OfferedCalls['announceRequest'] = (...args) => {
        this.#servingProcesses.add(testProcess);
        return calls.announceRequest(...args);
      };
      Object.assign(localCalls, calls, { announceRequest });
    };
    this.#sockets.add(socket);
    socket.on('close', () => {
      this.#sockets.delete(socket);
      this.#servingProcesses.delete(testProcess);
      this.#pids.delete(testProcess);
    });
  }
}
