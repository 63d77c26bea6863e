/** What the nodes of a cluster print, and the events that happen outside operations, such as an uncaught error. */
import { getOrInsert } from '../../base/collections.ts';
import type { ClusterPlan } from '../../cluster/cluster.ts';
import { type BackgroundEvent, RESTARTED } from '../../history/external/background.ts';
import { isCrash } from '../../history/external/crashes.ts';
import type { NodeId } from '../../node/program.ts';
import type { Supervisor } from '../app/supervisor.ts';
import { OutputLog } from '../output-log.ts';
import { type SystemSpec, findRole, isMock, splitApplication } from '../roles.ts';

type Listener = (event: BackgroundEvent) => void;

export class ClusterOutput {
  readonly #plan: ClusterPlan;
  readonly #spec: SystemSpec;
  readonly #supervisor: Supervisor;
  readonly #hasStarted: () => boolean;
  readonly #logs = new Map<NodeId, OutputLog>();
  readonly #listeners = new Set<Listener>();
  /** Events that came before the first listener. Undefined from then on. */
  #earlyEvents: BackgroundEvent[] | undefined = [];

  constructor(plan: ClusterPlan, spec: SystemSpec, supervisor: Supervisor, hasStarted: () => boolean) {
    this.#plan = plan;
    this.#spec = spec;
    this.#supervisor = supervisor;
    this.#hasStarted = hasStarted;
  }

  report(event: BackgroundEvent): void {
    this.#earlyEvents?.push(event);
    for (const listener of this.#listeners) listener(event);
  }

  /** Returns a function that removes the listener. */
  listen(listener: Listener): () => void {
    const early = this.#earlyEvents ?? [];
    this.#earlyEvents = undefined;
    this.#listeners.add(listener);
    for (const event of early) listener(event);
    return () => this.#listeners.delete(listener);
  }

  noteRestart(node: NodeId): void {
    const message = this.log(node).tellingLine ?? 'it printed nothing';
    if (this.#supervisor.isAdopted(node)) this.report({ f: RESTARTED, node, value: null });
    else this.log(node).event('warn', RESTARTED, { message });
  }

  /** Reads the latest assertions. Rejects with a HarnessError if a log has lost entries. */
  async complete(): Promise<void> {
    const logs = [...this.#logs.values()];
    await Promise.all(logs.map((log) => log.assertions.read(false)));
    for (const log of logs) log.requireWhole();
  }

  log(node: NodeId): OutputLog {
    // A node that is starting may exit. But after an earlier crash, an error that it throws while it serves counts.
    const countsErrors = ({ isServing = false } = {}): boolean =>
      this.#hasStarted() &&
      (!this.#supervisor.excuses(node) || (isServing && this.#supervisor.isAdopted(node)));
    const isInstance = splitApplication(this.#spec.roles)?.instances.includes(node) === true;
    const report = (event: BackgroundEvent): void => {
      if (isInstance && this.#plan.keepsGoing === true && isCrash(event)) this.#supervisor.adopt(node);
      this.report({ ...event, node });
    };
    const hasEvents = isInstance || isMock(findRole(this.#spec.roles, node)?.spec ?? {});
    return getOrInsert(
      this.#logs,
      node,
      () => new OutputLog(this.#plan.directory, node, countsErrors, hasEvents ? report : undefined),
    );
  }
}
