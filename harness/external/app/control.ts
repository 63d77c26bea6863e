/**
 * A running application, as faults see it (cluster/application.ts). It reaches the statement proxies through the
 * deployment and the steps through the instances' own ports, so it works alike for processes and containers.
 */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { sum } from '../../base/collections.ts';
import { eventually } from '../../base/polling.ts';
import { sleep } from '../../base/time.ts';
import { hideInJson } from '../../base/secrets/hide.ts';
import type { Access } from '../../cluster/access.ts';
import type {
  Application,
  Breakpoint,
  DatabaseAddress,
  StatementTally,
  StatementTrouble,
  Trace,
} from '../../cluster/application.ts';
import type { Remote } from '../../platform/agents/agent.ts';
import { STATEMENTS_FILE } from '../../history/external/statement.ts';
import type { NodeId } from '../../node/program.ts';
import type { Tracer } from '../origins/tracer.ts';
import { listFactsToSave } from '../../databases/statements/decode.ts';
import type { StatementProxy } from '../../databases/statements/proxy.ts';
import { findKind } from '../service-kinds.ts';
import { CONTROL, CONTROL_PORT, type InstanceInfo } from './instance-protocol.ts';

const SAVE_INTERVAL_MS = 500;
/** Statements are only evidence for reports, so a long run at full speed must not fill the disk with them. */
const SAVED_BYTES_MAX = 200 * 2 ** 20;
/** A pool that connects only on demand never reconnects by itself, so the wait has a limit. */
const RECONNECT = { withinMs: 400, everyMs: 10 };
const ANSWER_MS = 1000;

export interface ControlOptions extends Pick<Application, 'instances' | 'databases' | 'services'> {
  readonly proxy: (database: NodeId) => Remote<StatementProxy>;
  /** Where the harness reaches the database. */
  readonly locate: (database: NodeId) => Pick<DatabaseAddress, 'wire' | 'address'>;
  readonly access: (node: NodeId, timeoutMs: number) => Access;
  /** The instances that splitbrain runs from a `start` function. Only they can call `step()`. */
  readonly instancesWithSteps: readonly NodeId[];
  /** The run's directory; empty for a simulation in memory. */
  readonly directory: string;
  readonly findTracer?: () => Tracer | undefined;
}

export class ApplicationControl implements Application {
  readonly instances: readonly NodeId[];
  readonly databases: readonly NodeId[];
  readonly services: readonly NodeId[];
  readonly #options: ControlOptions;
  readonly #databasesWithCatalog = new Set<NodeId>();
  #lastTroubleId = 0;
  #savedBytes = 0;
  #hasSteps = false;

  constructor(options: ControlOptions) {
    this.instances = options.instances;
    this.databases = options.databases;
    this.services = options.services;
    this.#options = options;
  }

  async disturb(trouble: StatementTrouble): Promise<() => Promise<StatementTally>> {
    const id = ++this.#lastTroubleId;
    if (trouble.kind === 'commit')
      await Promise.all(this.databases.map((database) => this.#sendCatalog(database)));
    await this.#atEachProxy((proxy) => proxy('begin', id, trouble));
    return async () => {
      const tallies = await this.#atEachProxy((proxy) => proxy('end', id));
      return {
        affected: sum(tallies.map(({ affected }) => affected)),
        doubtful: sum(tallies.map(({ doubtful = 0 }) => doubtful)),
        hasWrites: tallies.some(({ hasWrites }) => hasWrites),
        wasUsed: tallies.some(({ wasUsed }) => wasUsed),
      };
    };
  }

  async awaitsCommit(isPatient = false): Promise<boolean> {
    return (await this.#atEachProxy((proxy) => proxy('awaitsCommit', isPatient))).includes(true);
  }

  async listUsedServices(): Promise<NodeId[]> {
    const used = await this.#atEachProxy((proxy) => proxy('wasUsed'));
    return this.services.filter((_, at) => used[at]);
  }

  async listCallers(): Promise<NodeId[]> {
    return (await this.#atEachProxy((proxy) => proxy('listCallers'))).flat();
  }

  /** Call after a migration, whose connections say nothing about those of the instances. */
  async forgetCallers(): Promise<void> {
    await this.#atEachProxy((proxy) => proxy('forgetCallers'));
  }

  async resetConnections(instance: NodeId): Promise<number> {
    const count = sum(await this.#atEachProxy((proxy) => proxy('reset', instance)));
    const isBack = async (): Promise<boolean> =>
      sum(await this.#atEachProxy((proxy) => proxy('countWorking', instance))) >= count;
    await eventually(isBack, RECONNECT);
    return count;
  }

  async turnAway(instance: NodeId): Promise<() => Promise<number>> {
    await this.#atEachProxy((proxy) => proxy('turnAway', instance));
    return async () => sum(await this.#atEachProxy((proxy) => proxy('letIn', instance)));
  }

  async steer(breakpoint?: Breakpoint): Promise<void> {
    const { proxy } = this.#options;
    await Promise.all(
      this.services.map((id) => proxy(id)('steer', id === breakpoint?.service ? breakpoint : null)),
    );
  }

  async gate(names: readonly string[]): Promise<void> {
    await this.#atEachProxy((proxy) => proxy('gate', names));
  }

  async admit(service: NodeId, id: number): Promise<void> {
    await this.#options.proxy(service)('admit', id);
  }

  async drop(instance: NodeId): Promise<void> {
    await this.#atEachProxy((proxy) => proxy('drop', instance));
  }

  async listEarlyPolls(): Promise<string[]> {
    return (await this.#atEachProxy((proxy) => proxy('listEarlyPolls'))).flat();
  }

  takeTraces(): Promise<Trace[]> {
    return this.#atEachProxy((proxy) => proxy('takeTrace'));
  }

  async hasSteps(): Promise<boolean> {
    const { instancesWithSteps, access } = this.#options;
    const ask = (node: NodeId): Promise<InstanceInfo> =>
      access(node, ANSWER_MS).get(CONTROL_PORT, CONTROL.info);
    this.#hasSteps ||= (await Promise.allSettled(instancesWithSteps.map(ask))).some(
      (info) => info.status === 'fulfilled' && info.value.hasSteps,
    );
    return this.#hasSteps;
  }

  async holdStep(
    instance: NodeId,
    waitMs: number,
    holdMs: number,
  ): Promise<(() => Promise<void>) | undefined> {
    const post = (path: string, body: Record<string, number>): Promise<number | null> =>
      this.#options
        .access(instance, waitMs + ANSWER_MS)
        .post<number | null>(CONTROL_PORT, path, body)
        .catch(() => null);
    const id = await post(CONTROL.hold, { waitMs, holdMs });
    if (id === null) return undefined;
    return async () => {
      await post(CONTROL.release, { id });
    };
  }

  async setReachable(node: NodeId, isUp: boolean): Promise<void> {
    if (this.databases.includes(node)) await this.#options.proxy(node)(isUp ? 'open' : 'refuse');
  }

  /** Call after the start. Saves the statements from time to time, so that no proxy holds many. Never rejects. */
  async keepSaving(stopped: AbortSignal): Promise<void> {
    void this.#atEachProxy((proxy) => proxy('forgetWrites')).catch(() => undefined);
    while (!stopped.aborted) {
      await this.saveStatements({ isLast: false }).catch(() => undefined);
      await sleep(SAVE_INTERVAL_MS, stopped);
    }
  }

  async saveStatements({ isLast }: { isLast: boolean }): Promise<void> {
    const taken = await this.#atEachProxy((proxy) => proxy('takeStatements', isLast));
    if (this.#options.directory === '' || this.#savedBytes > SAVED_BYTES_MAX) return;
    const tracer = this.#options.findTracer?.();
    const flushing = isLast ? tracer?.flush() : undefined;
    if (flushing !== undefined) await flushing;
    const statements = this.services.flatMap((to, at) => {
      const { wire } = this.#options.locate(to);
      return taken[at].map((statement) => Object.assign(statement, { to }, listFactsToSave(statement, wire)));
    });
    const withOrigins =
      tracer?.origins.join(statements, isLast) ?? statements.map((statement) => [statement, {}] as const);
    const text = withOrigins
      .map(([statement, origin]) => `${JSON.stringify({ ...statement, ...origin })}\n`)
      .join('');
    this.#savedBytes += text.length;
    appendFileSync(join(this.#options.directory, STATEMENTS_FILE), hideInJson(text));
  }

  /**
   * Gives the proxy the database's catalog, from which it can tell which statements write. If the server is down or
   * wants a password, the next fault tries again.
   */
  async #sendCatalog(database: NodeId): Promise<void> {
    if (this.#databasesWithCatalog.has(database)) return;
    const service = this.#options.locate(database);
    const catalog = await findKind(service)
      .readCatalog?.(service.address, ANSWER_MS)
      .catch(() => undefined);
    if (catalog === undefined) return;
    await this.#options.proxy(database)('learn', catalog);
    this.#databasesWithCatalog.add(database);
  }

  #atEachProxy<T>(work: (proxy: Remote<StatementProxy>) => Promise<T>): Promise<T[]> {
    return Promise.all(this.services.map((service) => work(this.#options.proxy(service))));
  }
}
