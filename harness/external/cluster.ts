/**
 * A cluster of programs that know nothing of splitbrain: a deployment (deployment.ts), and the user's functions that
 * talk to the system. Node programs answer the harness's probes themselves. Here, probes.ts answers them instead,
 * so the nemesis needs no second way to confirm a fault.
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
import { getOrInsert } from '../base/collections.ts';
import { settledWithin, within } from '../base/settle.ts';
import { HarnessError, UsageError, messageOf } from '../base/errors.ts';
import { type Json, type JsonObject, defined } from '../base/json.ts';
import { describeThrown } from '../base/mistake.ts';
import { unreachable } from '../cluster/node-group.ts';
import { NotStarted } from '../cluster/not-started.ts';
import { UPGRADE } from '../cluster/operator.ts';
import type { NodeId } from '../node/program.ts';
import { type ClusterTime, realTime, sleep } from '../base/time.ts';
import { type Access, NeverSent, type NodeAccess, type SystemAccess } from '../cluster/access.ts';
import type { DatabaseAddress } from '../cluster/application.ts';
import { type BackgroundEvent, RESTARTED, UNCAUGHT } from '../history/external/background.ts';
import { isCrash } from '../history/external/crashes.ts';
import type { LogEntry } from '../history/checker.ts';
import { ApplicationControl } from './app/control.ts';
import { CONTROL_PORT } from './app/instance-protocol.ts';
import { awaitMigration } from './app/migration-job.ts';
import { DisturbedStart } from './app/start-trouble.ts';
import { Supervisor } from './app/supervisor.ts';
import { Workers } from './app/workers.ts';
import { ClientProxies } from './client-proxies.ts';
import type { Deployment, Site, Unready } from './deployment.ts';
import { HttpClient } from './http/client.ts';
import { Users, duringVisit } from './http/users.ts';
import { strictly } from './launch.ts';
import { SystemOperator } from './operator.ts';
import { OutputLog } from './output-log.ts';
import { Probes, notUnderFaketime } from './probes.ts';
import { POLL_MS, Readiness } from './readiness.ts';
import { type SystemSpec, findRole, isMock, splitApplication } from './roles.ts';
import { ClientWatch, WatchedSockets } from './sockets.ts';
import { Startup } from './startup.ts';
import type { Protocol } from './system.ts';
import { describeUncaught } from './uncaught.ts';

const READY_MS = 60_000;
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
  readonly time: ClusterTime;
  readonly enter: Cluster['enter'];
  readonly system: SystemAccess;
  readonly #plan: ClusterPlan;
  readonly #spec: SystemSpec;
  readonly #deployment: Deployment;
  readonly #readiness: Readiness;
  readonly #probes: Probes;
  readonly #operator: SystemOperator;
  readonly #startup: Startup;
  readonly #supervisor: Supervisor;
  readonly #application: ApplicationControl | undefined;
  readonly #workers: Workers | undefined;
  readonly #disturbed: DisturbedStart | undefined;
  /** Created on first use, because a simulation loads the target's settings anew as it starts. */
  #http: HttpClient | undefined;
  readonly #users = new Users({
    findAccess: () => this.#access(this.system.entries[0], READY_MS),
    // The credentials of a borrowed cluster outlive the run, so no file may get them.
    report: (event) => (this.#deployment.isBorrowed === true ? undefined : this.#report(event)),
  });
  readonly #state = {};
  readonly #watch = new ClientWatch((error) => this.#report({ f: UNCAUGHT, value: describeUncaught(error) }));
  readonly #proxies: ClientProxies | undefined;
  readonly #logs = new Map<NodeId, OutputLog>();
  readonly #killed = new Set<NodeId>();
  readonly #stopping = new AbortController();
  #starting: Promise<void> | undefined;
  /** Work that goes on until the cluster stops, and then what `onStop` has asked for. */
  readonly #beforeStop: (() => Promise<unknown>)[] = [];
  /** Events that came before the first listener. Undefined from then on. */
  #earlyEvents: BackgroundEvent[] | undefined = [];
  readonly #listeners = new Set<(event: BackgroundEvent) => void>();
  readonly #report = (event: BackgroundEvent): void => {
    this.#earlyEvents?.push(event);
    for (const listener of this.#listeners) listener(event);
  };
  /** Whether a program has been started. The statement proxies are open by then. */
  #hasLaunched = false;
  /** Whether all nodes have been ready once. A trial of one instance ends there, and cannot show a later exit. */
  #wasReady = false;
  #hasStarted = false;
  #unawaitedNote: string | undefined;

  /** Notes an unhandled rejection in a driver or client. Node.js would otherwise exit, with all faults in force. */
  readonly #noteUnawaited = (error: unknown): void => {
    this.#unawaitedNote = `Unhandled promise rejection; the target may be missing an await: ${describeThrown(error)}`;
  };

  constructor(plan: ClusterPlan, spec: SystemSpec, deploy: (site: Site) => Deployment) {
    this.#plan = plan;
    this.#spec = spec;
    this.#startup = new Startup(
      spec,
      async (role) => {
        if (role.spec.runs === 'once') return this.#requireSuccess(role.nodes[0]);
        await this.#requireReady(role.nodes);
        if (role.spec.initialData === undefined) await this.#setUp(role.spec.setup, role.nodes[0]);
      },
      plan.trial?.alone,
    );
    const supervised = spec.roles.flatMap((role) => (role.spec.supervised === true ? role.nodes : []));
    this.#supervisor = new Supervisor(supervised, (node) => {
      const message = this.#log(node).tellingLine ?? 'it printed nothing';
      if (this.#supervisor.isAdopted(node)) this.#report({ f: RESTARTED, node, value: null });
      else this.#log(node).event('warn', RESTARTED, { message });
    });
    this.nodes = plan.nodes;
    const deployment = deploy({
      log: (node) => this.#log(node),
      access: (node, timeoutMs) => this.#access(node, timeoutMs),
      kill: (node) => this.kill(node),
      launch: (node, start) => {
        this.#hasLaunched = true;
        return this.#startup.launch(node, this.#disturbed?.wrap(node, start) ?? start);
      },
      explain: (unready) => this.#explain(unready),
      stopped: this.#stopping.signal,
    });
    this.#deployment = deployment;
    this.time = deployment.simulation?.time ?? realTime();
    this.enter = deployment.simulation?.enter.bind(deployment.simulation);
    this.#readiness = this.#createReadiness();
    const system = { spec, deployment, readiness: this.#readiness, ask: this.#ask.bind(this) };
    this.#probes = new Probes(this, system, this.#usesFaketime);
    this.#operator = new SystemOperator(system);
    this.#application = this.#createApplication();
    this.#workers = this.#application && new Workers(spec.roles, this.#application);
    if (plan.startTrouble !== undefined && this.#application !== undefined)
      this.#disturbed = new DisturbedStart(
        plan.startTrouble,
        this.#application,
        this.#supervisor,
        this.#stopping.signal,
      );
    this.runtime = deployment.runtime;
    for (const part of Object.keys(PARTS) as (keyof Parts)[])
      Object.assign(this, { [part]: deployment[part] });
    const { shutdowns } = deployment;
    if (shutdowns !== undefined) {
      const terminate = (node: NodeId, graceMs: number): Promise<void> => {
        this.#killed.add(node);
        return this.#takeDown(node, shutdowns.terminate(node, graceMs));
      };
      Object.assign(this, { shutdowns: { terminate } });
    }
    if (plan.abilities?.has('client-proxy') === true)
      this.#proxies = new ClientProxies(this.#watch, plan.seed, (...link) =>
        deployment.tracer?.origins.relay(...link),
      );
    this.system = {
      entries: deployment.entries ?? plan.nodes,
      keyPrefix: deployment.isBorrowed === true ? `${plan.runId}-` : '',
      access: (node, timeoutMs) => this.#access(node, timeoutMs, true),
      users: this.#users,
      isKilled: (node) => this.#killed.has(node),
      supervised,
      sockets: () => new WatchedSockets(this.#watch),
      troubles: this.#proxies,
      application: this.#application,
      operator: this.#operator,
      tracer: deployment.tracer,
      databases: () => this.#listDatabases(),
      listen: (listener) => {
        const early = this.#earlyEvents ?? [];
        this.#earlyEvents = undefined;
        this.#listeners.add(listener);
        for (const event of early) listener(event);
        return () => this.#listeners.delete(listener);
      },
      onStop: (close) => this.#beforeStop.push(close),
    };
  }

  get followsCallers(): boolean {
    return this.#deployment.tracer !== undefined;
  }

  get notes(): readonly string[] {
    const parts = [this.#deployment, this.#watch, this.#probes, this.#workers];
    return parts.flatMap((part) => part?.notes ?? []).concat(this.#unawaitedNote ?? []);
  }

  start(): Promise<void> {
    process.on('unhandledRejection', this.#noteUnawaited);
    return this.#enter(() => this.#start());
  }

  async #start(): Promise<void> {
    this.#starting = this.#deployment.start();
    await this.#starting;
    await this.#requireReady(this.#serving);
    this.#wasReady = true;
    if (this.#plan.trial?.alone !== undefined) return;
    await this.#workers?.awaitConnections(() => this.#requireUp());
    if (this.#disturbed !== undefined)
      await this.#disturbed.end().then(() => this.#requireReady(this.#serving));
    await this.#probes.tryOut();
    for (const { spec, nodes } of this.#startup.unprepared) await this.#setUp(spec.setup, nodes[0]);
    await this.#setUp(this.#spec.protocol.setup, this.system.entries[0]);
    await this.#deployment.settle?.();
    for (const id of this.#everyone) await this.#proxies?.open(id, this.#deployment.addresses(id));
    await this.#requireUp();
    this.#hasStarted = true;
    if (this.#spec.roles.length < 2 && !this.nodes.some((node) => this.#supervisor.covers(node))) return;
    const { signal } = this.#stopping;
    const watching = this.#supervisor.watch(
      this.#deployment,
      this.#readiness,
      (node) => this.#killed.has(node),
      signal,
    );
    const saving = this.#application?.keepSaving(signal);
    const connecting = this.#workers?.watch(signal);
    this.#beforeStop.push(() => Promise.all([watching, saving, connecting]));
  }

  async awaitReady(signal = this.#stopping.signal): Promise<string | undefined> {
    return (await this.#readiness.awaitAll(this.#serving, signal))?.message;
  }

  endpoint(node: NodeId): string {
    const ports = Object.entries(this.#deployment.addresses(node).reach);
    return ports.find(([name]) => name !== CONTROL_PORT)?.[1] ?? '-';
  }

  /** The entries of the node's log, in a run without a directory. */
  entries(node: NodeId): LogEntry[] {
    return this.#log(node).entries;
  }

  call(node: NodeId, path: string, body: JsonObject, timeoutMs: number): Promise<Reply> {
    return this.#enter(() => this.#call(node, path, body, timeoutMs));
  }

  /** Any path that is not a probe becomes a `POST` to the node's first port. */
  async #call(node: NodeId, path: string, body: JsonObject, timeoutMs: number): Promise<Reply> {
    try {
      if (path.startsWith('_/'))
        return { kind: 'answer', body: await this.#probes.answer(node, path.slice(2), body, timeoutMs) };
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

  kill(node: NodeId): Promise<void> {
    // The supervisor must not take the kill for a crash.
    if (this.#supervisor.covers(node)) this.#killed.add(node);
    return this.#takeDown(node, this.#deployment.kill(node));
  }

  async restart(node: NodeId, version?: string): Promise<void> {
    if (version === UPGRADE) await this.#operator.upgrade(node);
    const isCovered = this.#application?.instances.includes(node) === true || this.#supervisor.covers(node);
    if (!isCovered) this.#killed.delete(node);
    else this.#supervisor.cover(node);
    await this.#deployment.restart(node).finally(() => isCovered && this.#killed.delete(node));
    const deadline = performance.now() + LISTEN_MS;
    while (performance.now() < deadline && !(await this.#readiness.isListening(node))) {
      if (this.#killed.has(node) || this.#stopping.signal.aborted) return;
      if ((await this.state(node)) === 'down') {
        if (isCovered) return;
        throw new HarnessError(await this.#readiness.describeExit(node));
      }
      await sleep(POLL_MS);
    }
    if (performance.now() < deadline) this.#supervisor.release(node);
    await this.#application?.setReachable(node, true);
  }

  pause(node: NodeId): Promise<void> {
    return this.#deployment.pause(node);
  }

  resume(node: NodeId): Promise<void> {
    return this.#deployment.resume(node);
  }

  async collect(options: { readonly disks: boolean }): Promise<void> {
    if (this.#hasLaunched) await this.#application?.saveStatements(true);
    await this.#deployment.collect(options);
    for (const log of this.#logs.values()) log.requireWhole();
  }

  async stop(): Promise<void> {
    if (this.enter !== undefined && this.#stopping.signal.aborted) return;
    try {
      await this.#enter(() => this.#stop());
    } finally {
      // Closing rejects the open requests. Wait for those rejections before the listener is removed.
      await (this.#deployment.simulation?.end() ?? sleep(POLL_MS));
      process.off('unhandledRejection', this.#noteUnawaited);
    }
  }

  async #stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.allSettled(this.#beforeStop.splice(0).map((close) => close()));
    this.#proxies?.close();
    if (this.#starting !== undefined) await settledWithin(this.#starting, START_SETTLE_MS);
    await this.#deployment.stop().finally(() => this.#http?.close());
  }

  #enter<T>(work: () => Promise<T>): Promise<T> {
    return this.enter?.(work) ?? work();
  }

  #createReadiness(): Readiness {
    const how = this.#usesFaketime ? ' under libfaketime' : '';
    return new Readiness({
      deployment: this.#deployment,
      timeoutMs: this.#spec.protocol.readyTimeoutMs ?? READY_MS,
      findCheck: (node) =>
        findRole(this.#spec.roles, node)?.spec.ready ??
        (this.system.entries.includes(node) ? this.#spec.protocol.ready : undefined),
      ask: (check, node, timeoutMs) => this.#ask(check, node, timeoutMs),
      needsPort: (node) => findRole(this.#spec.roles, node)?.spec.runs !== 'background',
      log: (node) => this.#log(node),
      hasStarted: () => this.#hasStarted,
      comesBack: async (node) => {
        if (!this.#supervisor.covers(node)) return false;
        if (!this.#hasStarted) await this.#supervisor.retryStart(node, this.#deployment);
        return true;
      },
      progress: (nodes, reason) => {
        // A simulated wait takes no time that a person would notice.
        if (this.enter === undefined)
          this.#plan.progress(`waiting for ${nodes.join(' ')} to be ready${how}: ${reason}`);
      },
    });
  }

  #createApplication(): ApplicationControl | undefined {
    const nodes = splitApplication(this.#spec.roles);
    const proxy = this.#deployment.statements?.bind(this.#deployment);
    if (nodes === undefined || proxy === undefined) return undefined;
    return new ApplicationControl({
      ...nodes,
      proxy,
      locate: (node) => ({
        wire: this.#spec.roles.find((role) => role.nodes.includes(node))?.spec.protocol ?? 'bytes',
        address: this.endpoint(node),
      }),
      access: (node, timeoutMs) => this.#access(node, timeoutMs),
      stepping: this.#spec.roles.flatMap((role) => (role.spec.start === undefined ? [] : role.nodes)),
      directory: this.#plan.directory,
      findTracer: () => this.#deployment.tracer,
    });
  }

  #listDatabases(): DatabaseAddress[] {
    return this.#spec.roles.flatMap(({ name, nodes: [first], spec }) =>
      spec.protocol === undefined
        ? []
        : { name: name || 'db', wire: spec.protocol, address: this.endpoint(first), isMock: isMock(spec) },
    );
  }

  async #requireReady(nodes: readonly NodeId[]): Promise<void> {
    const starting = nodes.filter((node) => this.#startup.starts(node));
    const unready = await this.#readiness.awaitAll(starting, this.#stopping.signal);
    if (unready !== undefined) throw this.#explain(unready);
  }

  #requireSuccess(job: NodeId): Promise<void> {
    return awaitMigration(job, {
      spec: this.#spec,
      deployment: this.#deployment,
      application: this.#application,
      log: this.#log(job),
      progress: this.#plan.progress,
      stopped: this.#stopping.signal,
    });
  }

  /** A program may listen first, and exit later in its start. */
  async #requireUp(): Promise<void> {
    const states = await Promise.all(this.nodes.map((node) => this.state(node)));
    const down = this.nodes.filter((_, at) => states[at] === 'down');
    if (down.length > 0) await this.#requireReady(down);
  }

  async #setUp(setup: Protocol['setup'], node: NodeId): Promise<void> {
    await this.#ask(setup, node, this.#spec.protocol.readyTimeoutMs ?? READY_MS).catch(
      async (error: unknown) => {
        if (error instanceof UsageError) throw error;
        if ((await this.state(node)) === 'down') await this.#requireReady([node]);
        const output =
          this.#deployment.isBorrowed === true ? '' : `\n  ${node}: ${this.#log(node).lastWords()}`;
        const message = `system.setup failed: ${describeThrown(error)}${output}`;
        throw this.#explain({ node, isLate: false, message }, false);
      },
    );
  }

  /** @param isUnderTest false if what failed is not the system under test */
  #explain(
    { node, isLate, message }: Unready,
    isUnderTest = splitApplication(this.#spec.roles)?.services.includes(node) !== true,
  ): Error {
    const { isBorrowed = false, isExclusive = false, simulation } = this.#deployment;
    const { signal } = this.#stopping;
    if (isBorrowed || signal.aborted) return new HarnessError(message);
    if (this.#usesFaketime) return notUnderFaketime(message);
    const exit = isLate && this.#supervisor.hasOutlivedExit(node) ? undefined : this.#log(node).lastExit;
    return new NotStarted(message, {
      failure: isUnderTest ? { node, message, ...defined({ exit }) } : undefined,
      alone: isUnderTest && !this.#wasReady && this.#startup.mayStartAlone(node) ? node : undefined,
      isLate,
      awaitLonger: async (ms) => (await this.#readiness.awaitAll([node], signal, ms)) === undefined,
      isExclusive: isExclusive || simulation !== undefined,
    });
  }

  async #takeDown(node: NodeId, dying: Promise<void>): Promise<void> {
    await dying;
    this.#killed.add(node);
    await this.#application?.setReachable(node, false);
  }

  get #usesFaketime(): boolean {
    return this.#plan.abilities?.has('clock') === true && this.#deployment.readClock === undefined;
  }

  async #ask<T>(
    question: ((node: Access) => T | Promise<T>) | undefined,
    node: NodeId,
    timeoutMs: number,
  ): Promise<T | undefined> {
    if (question === undefined) return undefined;
    const access = this.#access(node, timeoutMs);
    // A role's own functions see only its nodes, so that a service works unchanged as a role.
    const role = this.#spec.roles.find(
      ({ nodes, spec }) => nodes.includes(node) && Object.values(spec).includes(question),
    );
    const nodes = access.nodes.filter(({ id }) => role?.nodes.includes(id) ?? true);
    return within(
      timeoutMs,
      duringVisit({ access, harmless: 0 }, () => question({ ...access, nodes })),
    );
  }

  /** The nodes that must be ready. */
  get #serving(): NodeId[] {
    return [...new Set([...this.nodes, ...this.system.entries])];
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
      this.#http ??= new HttpClient(this.#spec.protocol.http);
      const http = this.#http.to((port) => {
        // A proxy would accept the request, and leave its outcome unknown.
        if (isClient && this.#killed.has(id)) throw new NeverSent(`${id} is down`);
        return { dial: reach[port], address: addresses.reach[port] };
      }, deadline);
      return { id, reach, advertised: strictly(addresses.advertised), ...http };
    };
    const nodes = this.#everyone.map(accessOf);
    const own = nodes.find(({ id }) => id === node) ?? accessOf(node);
    // Every operation comes here, and V8 is slow to add fields after a spread.
    return { nodes, timeoutMs, session: this.#users.session, state: this.#state, ...own };
  }

  #log(node: NodeId): OutputLog {
    const countsErrors = (isServing = false): boolean =>
      this.#hasStarted &&
      (!this.#supervisor.excuses(node) || (isServing && this.#supervisor.isAdopted(node)));
    const isInstance = splitApplication(this.#spec.roles)?.instances.includes(node) === true;
    const report = (event: BackgroundEvent): void => {
      if (isInstance && this.#plan.keepsGoing === true && isCrash(event)) this.#supervisor.adopt(node);
      this.#report({ ...event, node });
    };
    const hasEvents = isInstance || isMock(findRole(this.#spec.roles, node)?.spec ?? {});
    return getOrInsert(
      this.#logs,
      node,
      () => new OutputLog(this.#plan.directory, node, countsErrors, hasEvents ? report : undefined),
    );
  }
}
