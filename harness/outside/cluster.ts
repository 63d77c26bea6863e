/**
 * A cluster of programs that know nothing of splitbrain: a deployment (deployment.ts), and the user's functions that
 * talk to the system. Node programs answer the harness's probes themselves. Here, this class and the deployment answer
 * them instead, so the nemesis needs no second way to confirm a fault.
 *
 * A node that is *healthy* runs and listens. A node that is *ready* also serves clients, which may need a majority of
 * its peers. So a fault can require health of the nodes that it gives back, and only a whole cluster must be ready.
 */
import {
  type Cluster,
  type ClusterPlan,
  type NodeState,
  PARTS,
  type Parts,
  type Reply,
} from '../cluster/cluster.ts';
import { settledWithin, within } from '../base/settle.ts';
import { HarnessError, UsageError, messageOf } from '../base/errors.ts';
import type { Json, JsonObject } from '../base/json.ts';
import { isProgrammingError, describeThrown } from '../base/mistake.ts';
import { unreachable } from '../cluster/node-group.ts';
import type { NodeId } from '../node/program.ts';
import { realTime, sleep } from '../base/time.ts';
import { type Access, NeverSent, type NodeAccess, type SystemAccess } from '../cluster/access.ts';
import { ClientProxies } from './client-proxies.ts';
import { notUnderFaketime, tryClock } from './clock-trial.ts';
import type { Deployment, Site } from './deployment.ts';
import { HttpClient } from './http.ts';
import { strictly } from './launch.ts';
import { OutputLog } from './output-log.ts';
import { ClientWatch, WatchedSockets } from './sockets.ts';
import type { Protocol } from './system.ts';

const READY_MS = 60_000;
const ANSWER_MS = 2000;
const POLL_MS = 100;
/** Interval of the progress lines about a node that is not ready. */
const PROGRESS_MS = 5000;
/**
 * How long a restart waits for the program to listen. The wait is short because it delays the healing of other faults,
 * and the program may not listen until they are healed.
 */
const LISTEN_MS = 5000;
const START_SETTLE_MS = 20_000;

export class OutsideCluster implements Cluster {
  readonly runtime: string;
  readonly nodes: readonly NodeId[];
  readonly spares = [];
  readonly time = realTime();
  readonly system: SystemAccess;
  readonly #plan: ClusterPlan;
  readonly #protocol: Protocol;
  readonly #deployment: Deployment;
  readonly #http: HttpClient;
  readonly #watch = new ClientWatch();
  readonly #proxies: ClientProxies | undefined;
  readonly #logs = new Map<NodeId, OutputLog>();
  readonly #killed = new Set<NodeId>();
  readonly #stopping = new AbortController();
  /** The shortest silence that shows a node to be unavailable. On a working node, `ready` can take almost this long. */
  #silenceMs = 0;
  #starting: Promise<void> | undefined;
  #hasStarted = false;
  readonly #notes = new Map<'await' | 'leads', string>();

  /** Notes an unhandled rejection in a driver or client. Node.js would otherwise exit, with all faults in force. */
  readonly #noteUnawaited = (error: unknown): void => {
    this.#notes.set(
      'await',
      `Unhandled promise rejection; the target may be missing an await: ${describeThrown(error)}`,
    );
  };

  constructor(plan: ClusterPlan, protocol: Protocol, deploy: (site: Site) => Deployment) {
    this.#plan = plan;
    this.#protocol = protocol;
    this.#http = new HttpClient(protocol.http);
    this.nodes = plan.nodes;
    const deployment = deploy({
      log: (node) => this.#log(node),
      access: (node, timeoutMs) => this.#access(node, timeoutMs),
      kill: (node) => this.kill(node),
      stopped: this.#stopping.signal,
    });
    this.#deployment = deployment;
    this.runtime = deployment.runtime;
    for (const part of Object.keys(PARTS) as (keyof Parts)[])
      Object.assign(this, { [part]: deployment[part] });
    if (plan.abilities?.has('client-proxy') === true)
      this.#proxies = new ClientProxies(this.#watch, plan.seed);
    this.system = {
      entries: deployment.entries ?? plan.nodes,
      keyPrefix: deployment.isBorrowed === true ? `${plan.runId}-` : '',
      access: (node, timeoutMs) => this.#access(node, timeoutMs, true),
      isKilled: (node) => this.#killed.has(node),
      sockets: () => new WatchedSockets(this.#watch),
      troubles: this.#proxies,
    };
  }

  get notes(): readonly string[] {
    return [...(this.#deployment.notes ?? []), ...this.#watch.notes, ...this.#notes.values()];
  }

  async start(): Promise<void> {
    const { setup, readyTimeoutMs = READY_MS } = this.#protocol;
    process.on('unhandledRejection', this.#noteUnawaited);
    this.#starting = this.#deployment.start();
    await this.#starting;
    const flaw = await this.awaitReady();
    if (flaw !== undefined) throw this.#skewsClocks ? notUnderFaketime(flaw) : new HarnessError(flaw);
    await this.#tryProbes();
    await this.#ask(setup, this.system.entries[0], readyTimeoutMs).catch((error: unknown) => {
      throw new HarnessError(`system.setup failed: ${describeThrown(error)}`, { cause: error });
    });
    await this.#deployment.settle?.();
    for (const id of this.#everyone) await this.#proxies?.open(id, this.#deployment.addresses(id));
    this.#hasStarted = true;
  }

  async awaitReady(signal = this.#stopping.signal): Promise<string | undefined> {
    const { readyTimeoutMs = READY_MS } = this.#protocol;
    const begun = performance.now();
    let waiting = [...new Set([...this.nodes, ...this.system.entries])];
    let told = 0;
    while (!signal.aborted) {
      const reasons = await Promise.all(waiting.map((node) => this.#whyUnready(node, ANSWER_MS)));
      waiting = waiting.filter((_, index) => reasons[index] !== undefined);
      if (waiting.length === 0) return undefined;
      for (const node of waiting) if ((await this.state(node)) === 'down') return this.#endedWords(node);
      await sleep(POLL_MS);
      const waitedMs = performance.now() - begun;
      if (waitedMs < Math.min(told + PROGRESS_MS, readyTimeoutMs)) continue;
      const reason = [reasons.find(Boolean), await this.#deployment.hint?.(waiting[0])]
        .filter(Boolean)
        .join('; ');
      if (waitedMs >= readyTimeoutMs) {
        const output = this.#deployment.isBorrowed === true ? '' : `. ${this.#log(waiting[0]).lastWords()}`;
        return `${waiting[0]} was not ready within ${readyTimeoutMs / 1000} s (readyTimeoutMs): ${reason}${output}`;
      }
      told = waitedMs;
      const how = this.#skewsClocks ? ' under libfaketime' : '';
      this.#plan.progress(`waiting for ${waiting.join(' ')} to be ready${how}: ${reason}`);
    }
    return 'the cluster was stopped before it was ready';
  }

  endpoint(node: NodeId): string {
    return Object.values(this.#deployment.addresses(node).reach).at(0) ?? '-';
  }

  /** Any path that is not a probe becomes a `POST` to the node's first port. */
  async call(node: NodeId, path: string, body: JsonObject, timeoutMs: number): Promise<Reply> {
    try {
      if (path === '_/health') return { kind: 'answer', body: await this.#health(node, timeoutMs) };
      if (path === '_/status') return { kind: 'answer', body: await this.#status(node, timeoutMs) };
      if (path.startsWith('_/'))
        return { kind: 'answer', body: await this.#deployment.probe(node, path.slice(2), body, timeoutMs) };
      const { post, reach } = this.system.access(node, timeoutMs);
      return { kind: 'answer', body: await post<Json>(Object.keys(reach)[0], `/${encodeURI(path)}`, body) };
    } catch (error) {
      if (error instanceof NeverSent) return unreachable(error.message);
      return { kind: 'lost', error: messageOf(error) };
    }
  }

  state(node: NodeId): Promise<NodeState> {
    return this.#deployment.state(node);
  }

  async kill(node: NodeId): Promise<void> {
    await this.#deployment.kill(node);
    this.#killed.add(node);
  }

  async restart(node: NodeId): Promise<void> {
    this.#killed.delete(node);
    await this.#deployment.restart(node);
    const deadline = performance.now() + LISTEN_MS;
    while (performance.now() < deadline && !(await this.#deployment.isListening(node))) {
      if (this.#killed.has(node) || this.#stopping.signal.aborted) return;
      if ((await this.state(node)) === 'down') throw new HarnessError(await this.#endedWords(node));
      await sleep(POLL_MS);
    }
  }

  pause(node: NodeId): Promise<void> {
    return this.#deployment.pause(node);
  }

  resume(node: NodeId): Promise<void> {
    return this.#deployment.resume(node);
  }

  async collect(options: { readonly disks: boolean }): Promise<void> {
    await this.#deployment.collect(options);
    for (const log of this.#logs.values()) log.requireWhole();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#proxies?.close();
    if (this.#starting !== undefined) await settledWithin(this.#starting, START_SETTLE_MS);
    try {
      await this.#deployment.stop();
    } finally {
      this.#http.close();
      // Closing rejects the open requests. Wait for those rejections before the listener is removed.
      await sleep(POLL_MS);
      process.off('unhandledRejection', this.#noteUnawaited);
    }
  }

  /** Tests the user's probes while no fault is in force. Later, a fault would mask their errors and delays. */
  async #tryProbes(): Promise<void> {
    const { leads, clock } = this.#protocol;
    const asked = this.nodes.find((node) => this.system.entries.includes(node)) ?? this.nodes[0];
    await this.#ask(leads, asked, ANSWER_MS).catch((error: unknown) => {
      if (isProgrammingError(error))
        throw new UsageError(`system.leads: ${describeThrown(error, leads)}`, { cause: error });
    });
    if (this.#skewsClocks)
      for (const node of this.nodes) await tryClock(this, node, () => this.#ask(clock, node, ANSWER_MS));
    if (this.#deployment.isBorrowed !== true) return;
    const begun = performance.now();
    await Promise.all(this.nodes.map((node) => this.#whyUnready(node, ANSWER_MS)));
    this.#silenceMs = Math.ceil(3 * (performance.now() - begun));
  }

  /** Also asks a node that should be paused or down: an answer shows that the fault had no effect. */
  async #health(node: NodeId, timeoutMs: number): Promise<JsonObject> {
    const isRunning = (await this.state(node)) === 'running';
    if (!isRunning || !(await this.#deployment.isListening(node))) {
      const reason = await this.#whyUnready(node, Math.max(timeoutMs, this.#silenceMs));
      if (reason !== undefined) throw new Error(reason);
    }
    const clock = this.#skewsClocks ? this.#protocol.clock : undefined;
    return { healthy: true, wall: (await this.#ask(clock, node, timeoutMs).catch(() => null)) ?? null };
  }

  async #status(node: NodeId, timeoutMs: number): Promise<JsonObject> {
    if (this.#protocol.leads === undefined) {
      this.#notes.set(
        'leads',
        'Faults aimed at the leader were skipped, because the system has no `leads` function to identify the leader.',
      );
      return {};
    }
    const leads = await this.#ask(this.#protocol.leads, node, timeoutMs);
    return typeof leads === 'number'
      ? { role: 'leader', epoch: leads }
      : { role: leads ? 'leader' : 'follower' };
  }

  async #whyUnready(node: NodeId, timeoutMs: number): Promise<string | undefined> {
    const { ready } = this.#protocol;
    if (ready === undefined || !this.system.entries.includes(node)) {
      const listens = (await this.state(node)) === 'running' && (await this.#deployment.isListening(node));
      return listens ? undefined : 'it does not listen on its first port';
    }
    try {
      return (await this.#ask(ready, node, timeoutMs)) === false ? '`ready` returned false' : undefined;
    } catch (error) {
      // Only a ReferenceError is surely a bug. A TypeError, for example, may come from an incomplete answer.
      if (error instanceof ReferenceError && !this.#hasStarted)
        throw new UsageError(`system.ready: ${describeThrown(error, ready)}`, { cause: error });
      return isProgrammingError(error) ? describeThrown(error) : messageOf(error);
    }
  }

  get #skewsClocks(): boolean {
    return this.#plan.abilities?.has('clock') === true;
  }

  async #ask<T>(
    question: ((node: Access) => T | Promise<T>) | undefined,
    node: NodeId,
    timeoutMs: number,
  ): Promise<T | undefined> {
    return within(timeoutMs, question?.(this.#access(node, timeoutMs)));
  }

  get #everyone(): NodeId[] {
    return [...this.nodes, ...(this.#deployment.bystanders ?? [])];
  }

  /** Only clients go through the proxies, so the probes suffer no fault of theirs. */
  #access(node: NodeId, timeoutMs: number, isClient = false): Access {
    const deadline = performance.now() + timeoutMs;
    const accessOf = (id: NodeId): NodeAccess => {
      const addresses = this.#deployment.addresses(id);
      const reach = strictly((isClient ? this.#proxies?.reach(id) : undefined) ?? addresses.reach);
      const http = this.#http.to((port) => {
        // A proxy would accept the request, and leave its outcome unknown.
        if (isClient && this.#killed.has(id)) throw new NeverSent(`${id} is down`);
        return { dial: reach[port], address: addresses.reach[port] };
      }, deadline);
      return { id, reach, advertised: strictly(addresses.advertised), ...http };
    };
    const nodes = this.#everyone.map(accessOf);
    return { ...accessOf(node), nodes, timeoutMs };
  }

  async #endedWords(node: NodeId): Promise<string> {
    const ending = await this.#deployment.ending(node);
    return `the program of ${node} exited (${ending}). ${this.#log(node).lastWords()}`;
  }

  #log(node: NodeId): OutputLog {
    const log = this.#logs.get(node) ?? new OutputLog(this.#plan.directory, node, () => this.#hasStarted);
    this.#logs.set(node, log);
    return log;
  }
}
