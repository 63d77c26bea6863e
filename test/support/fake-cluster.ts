/**
 * A cluster in memory for tests of code that uses the cluster contract. It records what it is told to do, and its nodes
 * answer probes truthfully, but run no program. Its time is virtual, so that a busy machine does not disturb tests.
 * Tests with threads, files or timers pass `realTime()`.
 */
import { type Abilities, type Ability, native } from '../../harness/cluster/abilities.ts';
import {
  linkName,
  type Cluster,
  type Link,
  type LinkShape,
  type NodeState,
  type Reply,
} from '../../harness/cluster/cluster.ts';
import { World } from '../../harness/simulator/world.ts';
import { HarnessError, UsageError } from '../../harness/base/errors.ts';
import { type JsonObject, canonical } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { ClusterTime } from '../../harness/base/time.ts';

/** Tests of other faults use simulated clusters. */
export const FAKE_ABILITIES: Abilities = abilitiesNamed('kill', 'pause', 'cut', 'delay');

/** These abilities, as of a runtime that has them. */
export function abilitiesNamed(...names: readonly Ability[]): Abilities {
  return new Map(names.map((name) => [name, native('said to be there')]));
}

/** A cluster whose state tests can read, and whose answers they can replace. */
export class FakeCluster implements Cluster {
  readonly runtime = 'fake';
  readonly nodes: readonly NodeId[];
  readonly spares: readonly NodeId[] = [];
  readonly time: ClusterTime;
  readonly cutNow = new Set<string>();
  readonly slowNow = new Map<string, number>();
  readonly states = new Map<NodeId, NodeState>();
  readonly statuses = new Map<NodeId, JsonObject>();
  /** Set to make cuts do nothing: the fault that silently does not happen. */
  leaky = false;
  /** Times that an action is still to fail, by what it does: `restart n1`, `cut`, `heal`. */
  readonly mishaps = new Map<string, number>();
  /** Replaces the nodes' answers to everything but the harness's own questions. */
  answer: (node: NodeId, path: string, body: JsonObject) => Promise<Reply> = () =>
    Promise.resolve({ kind: 'answer', body: {} });
  stopped = false;
  readonly #heard = new Map<string, number>();

  constructor(nodes: readonly NodeId[], time: ClusterTime = new World('fake').time) {
    this.time = time;
    this.nodes = nodes;
    for (const node of nodes) this.states.set(node, 'running');
  }

  start(): Promise<void> {
    return Promise.resolve();
  }

  endpoint(node: NodeId): string {
    return `fake://${node}`;
  }

  async call(node: NodeId, path: string, body: JsonObject): Promise<Reply> {
    await this.time.sleep(1);
    if (this.states.get(node) === 'down') {
      return { kind: 'refused', error: 'connection refused', details: {}, unreachable: true };
    }
    if (this.states.get(node) === 'paused') {
      await this.time.sleep(20);
      return { kind: 'lost', error: 'timed out' };
    }
    if (!path.startsWith('_/')) return this.answer(node, path, body);
    return { kind: 'answer', body: this.#answer(node, path, body) };
  }

  #answer(node: NodeId, path: string, body: JsonObject): JsonObject {
    const nonce = canonical(body['nonce'] ?? null);
    if (path === '_/status') return this.statuses.get(node) ?? {};
    if (path === '_/ping') {
      const link = linkName({ from: node, to: body['to'] as NodeId });
      if (!this.cutNow.has(link))
        this.#heard.set(nonce, this.time.now() + (this.slowNow.get(link) ?? 0) * 1e6);
    }
    if (path === '_/heard') return { heard: (this.#heard.get(nonce) ?? Infinity) <= this.time.now() };
    return {};
  }

  state(node: NodeId): Promise<NodeState> {
    return Promise.resolve(this.states.get(node) ?? 'down');
  }

  kill(node: NodeId): Promise<void> {
    return this.#become(node, 'down', `kill ${node}`);
  }

  restart(node: NodeId): Promise<void> {
    return this.#become(node, 'running', `restart ${node}`);
  }

  pause(node: NodeId): Promise<void> {
    return this.#become(node, 'paused', `pause ${node}`);
  }

  resume(node: NodeId): Promise<void> {
    return this.#become(node, 'running', `resume ${node}`);
  }

  async #become(node: NodeId, state: NodeState, action: string): Promise<void> {
    await this.#unlessMishap(action);
    this.states.set(node, state);
  }

  #unlessMishap(action: string): Promise<void> {
    const left = this.mishaps.get(action) ?? 0;
    this.mishaps.set(action, left - 1);
    return left > 0 ? Promise.reject(new HarnessError(`${action} failed`)) : Promise.resolve();
  }

  readonly links = {
    cut: async (links: readonly Link[]): Promise<void> => {
      await this.#unlessMishap('cut');
      if (!this.leaky) for (const link of links) this.cutNow.add(linkName(link));
    },
    heal: async (links: readonly Link[]): Promise<void> => {
      await this.#unlessMishap('heal');
      for (const link of links) this.cutNow.delete(linkName(link));
    },
    shape: (links: readonly Link[], shape: LinkShape): Promise<void> => {
      const { delayMs = 0, jitterMs: _, ...others } = shape;
      if (Object.keys(others).length > 0)
        return Promise.reject(new UsageError('The fake runtime cannot shape links, except by a delay.'));
      for (const link of links) this.slowNow.set(linkName(link), delayMs);
      return Promise.resolve();
    },
  };

  collect(): Promise<void> {
    return Promise.resolve();
  }

  stop(): Promise<void> {
    this.stopped = true;
    return Promise.resolve();
  }
}
