/**
 * The start of a cluster, from the first program to the user's `setup`, and the error for a start that fails.
 *
 * A node that is *healthy* runs and listens. A node that is *ready* also serves clients, which may need a majority of
 * its peers. So a fault can require health of the nodes that it gives back, and only a whole cluster must be ready.
 */
import { HarnessError, UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { describeThrown } from '../../base/mistake.ts';
import { settledWithin } from '../../base/settle.ts';
import type { ClusterPlan } from '../../cluster/cluster.ts';
import { NotStarted } from '../../cluster/not-started.ts';
import type { NodeId } from '../../node/program.ts';
import type { ApplicationControl } from '../app/control.ts';
import { awaitMigration } from '../app/migration-job.ts';
import { DisturbedStart } from '../app/start-trouble.ts';
import type { Supervisor } from '../app/supervisor.ts';
import type { Workers } from '../app/workers.ts';
import type { ClientProxies } from '../client-proxies.ts';
import type { Deployment, Site, Unready } from '../deployment.ts';
import { type Probes, notUnderFaketime } from '../probes.ts';
import { Readiness } from '../readiness.ts';
import { type SystemSpec, findRole, splitApplication } from '../roles.ts';
import type { Protocol } from '../system.ts';
import { type ClusterAccess, READY_MS } from './access.ts';
import type { ClusterOutput } from './output.ts';
import { StartOrder } from './start-order.ts';

const SETTLE_MS = 20_000;

interface StartParts {
  readonly plan: ClusterPlan;
  readonly spec: SystemSpec;
  readonly deployment: Deployment;
  readonly supervisor: Supervisor;
  readonly application: ApplicationControl | undefined;
  readonly workers: Workers | undefined;
  readonly proxies: ClientProxies | undefined;
  readonly access: ClusterAccess;
  readonly output: ClusterOutput;
  readonly stopped: AbortSignal;
}

export class ClusterStart {
  readonly readiness: Readiness;
  /** Whether a program has been started. The statement proxies are open by then. */
  hasLaunched = false;
  hasStarted = false;
  readonly #parts: StartParts;
  readonly #order: StartOrder;
  readonly #disturbed: DisturbedStart | undefined;
  #starting: Promise<void> | undefined;
  /** Whether all nodes have been ready once. A trial of one instance ends there, and cannot show a later exit. */
  #wasReady = false;

  constructor(parts: StartParts) {
    const { plan, spec, application, supervisor, stopped } = parts;
    this.#parts = parts;
    this.#order = new StartOrder(
      spec,
      async (role) => {
        if (role.spec.runs === 'once') return this.#requireSuccess(role.nodes[0]);
        await this.#requireReady(role.nodes);
        if (role.spec.initialData === undefined) await this.#setUp(role.spec.setup, role.nodes[0]);
      },
      plan.trial?.alone,
    );
    this.readiness = this.#createReadiness();
    if (plan.startTrouble !== undefined && application !== undefined)
      this.#disturbed = new DisturbedStart(plan.startTrouble, application, supervisor, stopped);
  }

  /** The nodes that must be ready. */
  get serving(): NodeId[] {
    const { plan, access } = this.#parts;
    return [...new Set([...plan.nodes, ...access.entries])].filter((node) => this.#order.starts(node));
  }

  get usesFaketime(): boolean {
    const { plan, deployment } = this.#parts;
    return plan.abilities?.has('clock') === true && deployment.readClock === undefined;
  }

  readonly launch: Site['launch'] = (node, start) => {
    this.hasLaunched = true;
    return this.#order.launch(node, this.#disturbed?.wrap(node, start) ?? start);
  };

  async run(probes: Probes): Promise<void> {
    const { plan, spec, deployment, workers, proxies, access } = this.#parts;
    this.#starting = deployment.start();
    await this.#starting;
    await this.#requireReady(this.serving);
    this.#wasReady = true;
    if (plan.trial?.alone !== undefined) return;
    await workers?.awaitConnections(() => this.#requireUp());
    if (this.#disturbed !== undefined)
      await this.#disturbed.end().then(() => this.#requireReady(this.serving));
    await probes.tryOut();
    for (const role of this.#order.unprepared) await this.#setUp(role.spec.setup, role.nodes[0]);
    await this.#setUp(spec.protocol.setup, access.entries[0]);
    await deployment.settle?.();
    for (const id of access.everyone) await proxies?.open(id, deployment.addresses(id));
    await this.#requireUp();
    this.hasStarted = true;
  }

  /** Waits a while for a start that is under way. */
  async settle(): Promise<void> {
    if (this.#starting !== undefined) await settledWithin(this.#starting, SETTLE_MS);
  }

  /** @param isUnderTest false if what failed is not the system under test */
  explain(
    { node, isLate, message }: Unready,
    isUnderTest = splitApplication(this.#parts.spec.roles)?.services.includes(node) !== true,
  ): Error {
    const { deployment, supervisor, output, stopped } = this.#parts;
    const { isBorrowed = false, isExclusive = false, simulation } = deployment;
    if (isBorrowed || stopped.aborted) return new HarnessError(message);
    if (this.usesFaketime) return notUnderFaketime(message);
    const exit = isLate && supervisor.hasOutlivedExit(node) ? undefined : output.log(node).lastExit;
    return new NotStarted(message, {
      failure: isUnderTest ? { node, message, ...defined({ exit }) } : undefined,
      alone: isUnderTest && !this.#wasReady && this.#order.mayStartAlone(node) ? node : undefined,
      isLate,
      awaitLonger: async (ms) => (await this.readiness.awaitAll([node], stopped, ms)) === undefined,
      isExclusive: isExclusive || simulation !== undefined,
    });
  }

  #createReadiness(): Readiness {
    const { plan, spec, deployment, supervisor, access, output } = this.#parts;
    const how = this.usesFaketime ? ' under libfaketime' : '';
    return new Readiness({
      deployment,
      timeoutMs: spec.protocol.readyTimeoutMs ?? READY_MS,
      findCheck: (node) =>
        findRole(spec.roles, node)?.spec.ready ??
        (access.entries.includes(node) ? spec.protocol.ready : undefined),
      ask: (check, node, timeoutMs) => access.ask(check, node, timeoutMs),
      needsPort: (node) => findRole(spec.roles, node)?.spec.runs !== 'background',
      log: (node) => output.log(node),
      hasStarted: () => this.hasStarted,
      comesBack: async (node) => {
        if (!supervisor.covers(node)) return false;
        if (!this.hasStarted) await supervisor.retryStart(node, deployment);
        return true;
      },
      progress: (nodes, reason) => {
        // A simulated wait takes no time that a person would notice.
        if (deployment.simulation === undefined)
          plan.progress(`waiting for ${nodes.join(' ')} to be ready${how}: ${reason}`);
      },
    });
  }

  async #requireReady(nodes: readonly NodeId[]): Promise<void> {
    const { stopped } = this.#parts;
    const starting = nodes.filter((node) => this.#order.starts(node));
    const unready = await this.readiness.awaitAll(starting, stopped);
    if (unready !== undefined) throw this.explain(unready);
  }

  #requireSuccess(job: NodeId): Promise<void> {
    const { plan, spec, deployment, application, output, stopped } = this.#parts;
    return awaitMigration(job, {
      spec,
      deployment,
      application,
      log: output.log(job),
      progress: plan.progress,
      stopped,
    });
  }

  /** A program may listen first, and exit later in its start. */
  async #requireUp(): Promise<void> {
    const { plan, deployment } = this.#parts;
    const states = await Promise.all(plan.nodes.map((node) => deployment.state(node)));
    const down = plan.nodes.filter((_, at) => states[at] === 'down');
    if (down.length > 0) await this.#requireReady(down);
  }

  async #setUp(setup: Protocol['setup'], node: NodeId): Promise<void> {
    const { spec, deployment, access, output } = this.#parts;
    await access.ask(setup, node, spec.protocol.readyTimeoutMs ?? READY_MS).catch(async (error: unknown) => {
      if (error instanceof UsageError) throw error;
      if ((await deployment.state(node)) === 'down') await this.#requireReady([node]);
      const words = deployment.isBorrowed === true ? '' : `\n  ${node}: ${output.log(node).lastWords()}`;
      const message = `system.setup failed: ${describeThrown(error)}${words}`;
      throw this.explain({ node, isLate: false, message }, false);
    });
  }
}
