/**
 * Runs a node program on the real network and disk, inside the present process. main.ts makes a process of its own
 * from this, with the means to inject faults. A user's program gets a node without them, which it can stop.
 */
import { randomUUID } from 'node:crypto';
import { startTimer } from '../base/time.ts';
import { UsageError } from '../base/errors.ts';
import type { JsonObject } from '../base/json.ts';
import { createRandom } from '../base/random.ts';
import type { NodeAssertions } from './assertions.ts';
import { openClientPort } from './client-port.ts';
import { realClock } from './clock.ts';
import { parseAddress, type NodeConfig } from './config.ts';
import { lockDirectory } from './directory-lock.ts';
import { DiskGate } from './disk-gate.ts';
import { openDisk } from './disk.ts';
import type { NodeFaults } from './faults.ts';
import { createEntryLog, createLog } from './log.ts';
import { startNetwork } from './network/network.ts';
import type { NodeContext, NodeFunctions, NodeId, NodeLog, NodeProgram, NodeTimers } from './program.ts';
import { hasFunctions, isProgram, startProgram } from './start.ts';

/** Where and how `startNode` runs a node. */
export interface NodeSettings {
  /** The name of this node. It must be a key of `nodes`. */
  readonly id: NodeId;
  /** The address at which each node listens for its peers, including this node: `{ n1: '10.0.0.1:7000', … }`. */
  readonly nodes: Readonly<Record<NodeId, string>>;
  /** The port for clients, on the same host. The ports for clients and peers have no authentication or encryption. */
  readonly clientPort: number;
  /** The directory for the node's durable files. A running node locks it, so each node needs a separate directory. */
  readonly directory: string;
  /** The nodes that are not members at first. */
  readonly spares?: readonly NodeId[];
  /** The program's options. They must be the same on all nodes. */
  readonly options?: JsonObject;
  /** Receives each line of the node's log. By default, errors become process warnings, and other lines are dropped. */
  readonly log?: (line: string) => void;
}

/** A node that runs inside this process. */
export interface EmbeddedNode {
  /** The address for clients, such as `http://127.0.0.1:41001`. */
  readonly address: string;
  /** Stops the node as a crash would. It can start again on the same directory. */
  stop(): Promise<void>;
}

/** Starts a node inside this process. An uncaught error of the program is an uncaught exception in your process. */
export async function startNode(program: NodeProgram, settings: NodeSettings): Promise<EmbeddedNode> {
  const { id, nodes, clientPort, directory, spares = [], options = {} } = settings;
  if (!isProgram(program)) throw new UsageError('expected a node program, such as raftNode(machine) returns');
  if (hasFunctions(program))
    throw new UsageError(
      'startNode() does not support a node program that has `functions`: start it in its own process with ' +
        'splitbrain up',
    );
  if (!Object.hasOwn(nodes, id)) throw new UsageError(`nodes: expected an address for ${id} itself`);
  // With 0, the system would choose a port, and the node's address would not name it.
  if (!(clientPort > 0)) throw new UsageError(`clientPort: expected 1 to 65535, got ${clientPort}`);
  const { [id]: ownAddress, ...peers } = nodes;
  const { host, port: peerPort } = parseAddress(ownAddress, `nodes.${id}`);
  const seed = randomUUID();
  const noop = (): void => undefined;
  const gate = new DiskGate({ trouble: () => ({}), random: createRandom(seed), beforeEvent: noop });
  const unlock = await lockDirectory(directory);
  const close = await openNode(program, {
    config: { id, peers, spares, host, peerPort, clientPort, dataDirectory: directory, seed, options },
    log: settings.log ? createLog(id, realClock, settings.log) : createEntryLog(id, realClock, warnOfError),
    faults: { clock: realClock, gate, handlers: () => ({}), beforeEvent: noop, failPoint: noop },
  }).catch((error: unknown) => {
    unlock();
    throw error;
  });
  // A second `stop` must not touch the files, which another node may have by then.
  let stopped: Promise<void> | undefined;
  return { address: `http://${host}:${clientPort}`, stop: () => (stopped ??= close().finally(unlock)) };
}

function warnOfError({ level, time: _time, node, event, ...fields }: JsonObject): void {
  if (level !== 'error') return;
  const text = typeof fields['message'] === 'string' ? fields['message'] : JSON.stringify(fields);
  process.emitWarning(`splitbrain node ${node as string}: ${event as string}: ${text}`);
}

interface OpenNodeOptions {
  readonly config: NodeConfig;
  readonly log: NodeLog;
  readonly faults: Pick<NodeFaults, 'clock' | 'gate' | 'handlers' | 'beforeEvent' | 'failPoint'> &
    Partial<Pick<NodeFaults, 'moments' | 'isDying'>>;
  readonly assertions?: NodeAssertions;
  readonly functions?: NodeFunctions;
}

/** Opens disk, network and client port, and starts the program. Returns the function that stops it. */
export async function openNode(
  program: NodeProgram,
  { config, log, faults, assertions, functions }: OpenNodeOptions,
): Promise<() => Promise<void>> {
  const { id, spares = [], options } = config;
  const address = { id, host: config.host, port: config.clientPort };
  const { clock, gate, moments } = faults;
  const beforeEvent = (): void => faults.beforeEvent();
  const disk = await openDisk(config.dataDirectory, gate);
  const timers = createStoppableTimers(beforeEvent);
  const opened: { close(): Promise<void> | void }[] = [timers];
  const stop = async (): Promise<void> => {
    await Promise.all(opened.splice(0).map(async (part) => part.close()));
    await disk.cutPower(createRandom(config.seed));
  };
  try {
    const network = await startNetwork(config, log);
    opened.push(network);
    const probeHandlers = { ...faults.handlers(disk), '_/assertions': () => assertions?.failure ?? null };
    const answered = (name: string): void => moments?.answered(name);
    const services = { network, disk, log, clock };
    const clients = await openClientPort({ ...address, ...services, probeHandlers, beforeEvent, answered });
    opened.push(clients);
    const context: NodeContext = {
      id,
      peers: Object.keys(config.peers),
      spares,
      clock,
      timers: { after: (ms, run) => timers.after(ms, run) },
      random: createRandom(config.seed),
      network: {
        send: (...message) => network.send(...message),
        receive: (handler) =>
          network.receive((...message) => {
            beforeEvent();
            handler(...message);
          }),
      },
      disk,
      log,
      clients: { serve: (handlers) => clients.serve(handlers) },
      ...(functions && { functions }),
      options,
      failPoint: (name) => faults.failPoint(name),
    };
    const running = await startProgram(program, moments?.watch(context) ?? context);
    moments?.started(running);
    clients.started(running);
    // After the node has logged its death, `started` would look like a new process, whose exit has no reason
    // (programs/silent-exit.ts).
    if (faults.isDying !== true) log.info('started');
    return stop;
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Real timers that neither fire nor keep the process alive after `close`. */
function createStoppableTimers(beforeEvent: () => void): NodeTimers & { close(): void } {
  const pending = new Set<() => void>();
  let isClosed = false;
  return {
    after(ms, run) {
      if (isClosed) return () => undefined;
      const clear = startTimer(ms, () => {
        pending.delete(clear);
        beforeEvent();
        run();
      });
      pending.add(clear);
      return () => {
        pending.delete(clear);
        clear();
      };
    },
    close() {
      isClosed = true;
      for (const clear of pending) clear();
    },
  };
}
