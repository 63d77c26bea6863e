/**
 * Injects the faults that a real node causes in itself (harness/node/faults.ts), for all runtimes of real nodes.
 * `NodeFaultInjector` has a method for each fault, grouped like the cluster's parts.
 *
 * A running node gets its fault state by a request. A node that is down reads it from a file when it starts. A paused
 * node gets it when its runtime resumes it and calls `tell`.
 */
import { defined, type JsonObject } from '../base/json.ts';
import { HarnessError } from '../base/errors.ts';
import { eventually, poll } from '../base/polling.ts';
import { sleep } from '../base/time.ts';
import { DIED_AT_MOMENT, type Ambush, type FaultState } from '../node/fault-state.ts';
import type { NodeId } from '../node/program.ts';
import type { ClockSkew, Cluster, CrashPoint, DiskTrouble } from './cluster.ts';

/** Timeout for a running node to accept its fault state. A slow node takes a while. */
const DELIVERY_TIMEOUT_MS = 10_000;
/** Timeout of one request. After it, the state of the node is checked again. */
const REQUEST_TIMEOUT_MS = 1000;
const DEATH_TIMEOUT_MS = 3000;
const MEMORY_TIMEOUT_MS = 30_000;
const POLL_MS = 5;
const AMBUSH_POLL_MS = 10;

export interface InjectableCluster extends Pick<Cluster, 'call' | 'state' | 'kill'> {
  /** Writes the text to `NodeConfig.troubleFile`. A slow node also reads the file after each event. */
  writeFaultFile(node: NodeId, text: string): Promise<void>;
  readLog(node: NodeId): Promise<string>;
}

interface ActiveAmbush {
  readonly id: number;
  readonly node: NodeId;
  readonly died: (moment: string) => void;
}

export class NodeFaultInjector {
  readonly #cluster: InjectableCluster;
  readonly #faultStates = new Map<NodeId, FaultState>();
  readonly #activeAmbushes = new Map<Ambush, ActiveAmbush>();
  #lastCrashId = 0;

  constructor(cluster: InjectableCluster) {
    this.#cluster = cluster;
  }

  readonly disks = {
    break: (node: NodeId, trouble: DiskTrouble): Promise<void> =>
      this.#change(node, { disk: Object.keys(trouble).length === 0 ? undefined : trouble }),
  };

  readonly processors = {
    slow: (node: NodeId, busyMs: number): Promise<void> =>
      this.#change(node, { busyMs: busyMs === 0 ? undefined : busyMs }),
  };

  readonly clocks = {
    /** @param since when the skew began, by the clock of the node's system, which may be wrong as well */
    skew: (node: NodeId, skew: ClockSkew, since: number = Date.now()): Promise<void> =>
      this.#change(node, { clock: Object.keys(skew).length === 0 ? undefined : { ...skew, since } }),
  };

  readonly crashes = {
    arm: (node: NodeId, crash: CrashPoint | undefined): Promise<void> =>
      this.#change(node, { crash: crash === undefined ? undefined : { ...crash, id: ++this.#lastCrashId } }),
    ambush: async (node: NodeId, ambush: Ambush, died: (moment: string) => void): Promise<void> => {
      const id = ++this.#lastCrashId;
      this.#activeAmbushes.set(ambush, { id, node, died });
      await this.#change(node, { ambush: { ...ambush, id } });
      // If the runtime fails, `callOff` meets the same error and reports it.
      this.#watchForDeath(node, ambush).catch(() => undefined);
    },
    callOff: async (node: NodeId, ambush: Ambush): Promise<void> => {
      try {
        // A later ambush, which has another seed, may have replaced this one.
        const isCurrent = this.#faultStates.get(node)?.ambush?.seed === ambush.seed;
        if (isCurrent) await this.#change(node, { ambush: undefined });
        await this.#reportDeath(ambush);
      } finally {
        this.#activeAmbushes.delete(ambush);
      }
    },
  };

  readonly power = {
    /** A node that is paused or too busy to tear its last write is killed instead. */
    cut: async (node: NodeId): Promise<void> => {
      if ((await this.#cluster.state(node)) === 'running') {
        await this.#cluster.call(node, '_/power-cut', {}, DEATH_TIMEOUT_MS);
        if (await this.#isDownWithin(node, DEATH_TIMEOUT_MS)) return;
      }
      await this.#cluster.kill(node);
    },
  };

  readonly memory = {
    /** @param limitMiB resident memory at which the node kills itself, if the system does not kill it before */
    exhaust: async (node: NodeId, limitMiB: number): Promise<void> => {
      const state = await this.#cluster.state(node);
      if (state !== 'running')
        throw new HarnessError(
          `cannot make ${node} run out of memory: the node is ${state}, and must be running`,
        );
      const reply = await this.#cluster.call(node, '_/eat', { limitMiB }, REQUEST_TIMEOUT_MS);
      if (reply.kind === 'refused')
        throw new HarnessError(`cannot make ${node} run out of memory: ${reply.error}`);
      if (await this.#isDownWithin(node, MEMORY_TIMEOUT_MS)) return;
      throw new HarnessError(
        `the out-of-memory fault failed: ${node} did not reach its limit of ${limitMiB} MiB within ` +
          `${MEMORY_TIMEOUT_MS} ms`,
      );
    },
  };

  /** The content of the node's fault file, for a runtime that has to write it before a start. */
  textFor(node: NodeId): string {
    return JSON.stringify(this.#faultStates.get(node) ?? { revision: 0 });
  }

  /**
   * Sends a running node its fault state. Resolves when the node accepts it, or is down or paused. Rejects with a
   * HarnessError when neither happens in time.
   */
  async tell(node: NodeId): Promise<void> {
    const faultState = this.#faultStates.get(node);
    if (faultState === undefined) return;
    // Returns the error, if the request has to be repeated.
    const send = async (): Promise<string | undefined> => {
      if ((await this.#cluster.state(node)) !== 'running') return undefined;
      const body = faultState as unknown as JsonObject;
      const reply = await this.#cluster.call(node, '_/trouble', body, REQUEST_TIMEOUT_MS);
      return reply.kind === 'answer' ? undefined : reply.error;
    };
    const limits = { withinMs: DELIVERY_TIMEOUT_MS, everyMs: POLL_MS };
    const error = await poll(send, (sendError) => sendError === undefined, limits);
    if (error !== undefined) throw new HarnessError(`cannot change the fault settings of ${node}: ${error}`);
  }

  async #change(
    node: NodeId,
    change: { readonly [Field in keyof FaultState]?: FaultState[Field] | undefined },
  ): Promise<void> {
    const { revision = 0, ...old } = this.#faultStates.get(node) ?? {};
    this.#faultStates.set(node, { ...defined({ ...old, ...change }), revision: revision + 1 });
    // The file comes first: a slow node reads it, and a node that dies now starts with it.
    await this.#cluster.writeFaultFile(node, this.textFor(node));
    await this.tell(node);
  }

  async #watchForDeath(node: NodeId, ambush: Ambush): Promise<void> {
    while (this.#activeAmbushes.has(ambush)) {
      if ((await this.#cluster.state(node)) === 'down') await this.#reportDeath(ambush);
      await sleep(AMBUSH_POLL_MS);
    }
  }

  /** Calls `died` if the node's log says that it died in this ambush, once the node is down. */
  async #reportDeath(ambush: Ambush): Promise<void> {
    const active = this.#activeAmbushes.get(ambush);
    if (active === undefined) return;
    const { id, node, died } = active;
    const moment = findMomentOfDeath(await this.#cluster.readLog(node), id);
    if (moment === undefined || !(await this.#isDownWithin(node, DEATH_TIMEOUT_MS))) return;
    if (this.#activeAmbushes.delete(ambush)) died(moment);
  }

  #isDownWithin(node: NodeId, withinMs: number): Promise<boolean> {
    const isDown = async (): Promise<boolean> => (await this.#cluster.state(node)) === 'down';
    return eventually(isDown, { withinMs, everyMs: POLL_MS });
  }
}

/** Reads the last line of the JSON log that reports a death, if that line is complete and names this ambush. */
function findMomentOfDeath(log: string, id: number): string | undefined {
  const start = log.lastIndexOf(`"${DIED_AT_MOMENT}"`);
  const end = log.indexOf('\n', start);
  if (start === -1 || end === -1) return undefined;
  const { ambush, moment } = JSON.parse(log.slice(log.lastIndexOf('\n', start) + 1, end)) as JsonObject;
  return ambush === id && typeof moment === 'string' ? moment : undefined;
}
