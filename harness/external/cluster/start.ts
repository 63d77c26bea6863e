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
import { NotStarted } from '../../cluster/not-started.ts';
import type { NodeId } from '../../node/program.ts';
import { DisturbedStart } from '../app/start-trouble.ts';
import type { Site, Unready } from '../deployment.ts';
import { type Probes, notUnderFaketime } from '../probes.ts';
import { Readiness } from '../readiness.ts';
import { READY_MS, splitApplication } from '../roles.ts';
import type { Protocol } from '../system.ts';
import { awaitMigration } from './migration-job.ts';
import type { ClusterParts } from './parts.ts';
import { StartOrder } from './start-order.ts';

const SETTLE_MS = 20_000;

export class ClusterStart {
  readonly readiness: Readiness;
  /** Whether a program has been started. The statement proxies are open by then. */
  hasLaunched = false;
  hasStarted = false;
  readonly #parts: ClusterParts;
  readonly #order: StartOrder;
  readonly #disturbed: DisturbedStart | undefined;
  #starting: Promise<void> | undefined;
  /** Whether all nodes have been ready once. A retry with one instance stops there, so it cannot show a later exit. */
  #wasReady = false;

  constructor(parts: ClusterParts) {
    const { plan, spec, application, supervisor, stopped } = parts;
    this.#parts = parts;
    this.#order = new StartOrder(
      spec,
      async (role) => {
        if (role.spec.runs === 'once') return awaitMigration(role.nodes[0], parts);
        await this.#requireReady(role.nodes);
        if (role.spec.initialData === undefined) await this.#setUp(role.spec.setup, role.nodes[0]);
      },
      plan.startAttempt?.alone,
    );
    this.readiness = new Readiness(parts, () => this.hasStarted);
    if (plan.startTrouble !== undefined && application !== undefined)
      this.#disturbed = new DisturbedStart(plan.startTrouble, application, supervisor, stopped);
  }

  /** The nodes that must be ready. */
  get serving(): NodeId[] {
    const { plan, access } = this.#parts;
    return [...new Set([...plan.nodes, ...access.entries])].filter((node) => this.#order.starts(node));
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
    if (plan.startAttempt?.alone !== undefined) return;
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

  /**
   * Creates the error for a node that did not get ready.
   *
   * @param isUnderTest false if what failed is not the system under test, such as an application's database
   */
  explain(
    { node, isLate, message }: Unready,
    isUnderTest = splitApplication(this.#parts.spec.roles)?.services.includes(node) !== true,
  ): Error {
    const { deployment, supervisor, output, stopped, usesFaketime } = this.#parts;
    const { isBorrowed = false, isExclusive = false, simulation } = deployment;
    if (isBorrowed || stopped.aborted) return new HarnessError(message);
    if (usesFaketime) return notUnderFaketime(message);
    const exit = isLate && supervisor.hasOutlivedExit(node) ? undefined : output.log(node).lastExit;
    return new NotStarted(message, {
      failure: isUnderTest ? { node, message, ...defined({ exit }) } : undefined,
      alone: isUnderTest && !this.#wasReady && this.#order.mayStartAlone(node) ? node : undefined,
      isLate,
      awaitLonger: async (ms) => (await this.readiness.awaitAll([node], stopped, ms)) === undefined,
      isExclusive: isExclusive || simulation !== undefined,
    });
  }

  async #requireReady(nodes: readonly NodeId[]): Promise<void> {
    const { stopped } = this.#parts;
    const starting = nodes.filter((node) => this.#order.starts(node));
    const unready = await this.readiness.awaitAll(starting, stopped);
    if (unready !== undefined) throw this.explain(unready);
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
      const nodeOutput = deployment.isBorrowed === true ? '' : `\n  ${node}: ${output.log(node).lastWords()}`;
      const message = `system.setup failed: ${describeThrown(error)}${nodeOutput}`;
      throw this.explain({ node, isLate: false, message }, false);
    });
  }
}
