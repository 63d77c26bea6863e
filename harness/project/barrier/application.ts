/**
 * The barrier around one cluster of an application. The target tells its programs where their databases are, so a
 * connection to another database is a bug in the target, and is refused. Only the migration for a project's own tests
 * is redirected, like those tests.
 */
import { randomUUID } from 'node:crypto';
import { attempt } from '../../base/attempt.ts';
import { UsageError } from '../../base/errors.ts';
import { hostAndPort } from '../../cluster/access.ts';
import type { Barrier, BarrierSite, EnclosedNode, ProcessStart } from '../../external/barrier.ts';
import { RunMarks } from '../../platform/process/marks.ts';
import { type NamedAddress, listNamedAddresses } from '../addresses.ts';
import { type Foreign, describeForeign, suggestRemedy } from '../foreign.ts';
import { KINDS, REDIRECTIONS } from '../kinds.ts';
import { OTHER_DATABASES, recognizeAddress } from '../recognize.ts';
import { ROUTES_VARIABLE, type Routes } from '../routes.ts';
import { BARRIER_VARIABLE, type Enclose, isSwitchedOff, prepareBarrier, readReports } from './barrier.ts';
import { WITHOUT_DOCKER } from './closed.ts';
import { findExposure } from './exposure.ts';
import { guardHooks } from './hooks.ts';
import type { EnclosedCommand } from './protocol.ts';

const POLL_MS = 100;
const HOOK = 'a function of the target';
const CHILD_OF_HOOK = `a program that ${HOOK} has started`;

const addressesByProject = new Map<string, readonly NamedAddress[]>();

/** @param project the target's folder */
export async function raiseBarrier(project: string, site: BarrierSite): Promise<Barrier | undefined> {
  if (isSwitchedOff()) return undefined;
  const exposure = await findExposure(project);
  if (exposure !== undefined && site.isLocal) throw exposure;
  // With the barrier, these addresses only help to recognize a connection, so an unreadable file does no harm.
  const named = addressesByProject.getOrInsertComputed(
    project,
    () => attempt(() => listNamedAddresses(project, process.env)) ?? [],
  );
  return new ApplicationBarrier(site, named, await prepareBarrier(), exposure);
}

class ApplicationBarrier implements Barrier {
  readonly closedPorts: readonly number[];
  readonly #site: BarrierSite;
  readonly #namedAddresses: readonly NamedAddress[];
  readonly #enclose: Enclose;
  readonly #exposure: UsageError | undefined;
  /** These routes name no servers, so connections are only recognized and refused, and never redirected. */
  readonly #routes: Routes;
  /** Maps each directory of reports to the name of the program that they are about. */
  readonly #callers = new Map<string, string>();
  readonly #poll = setInterval(() => this.check(), POLL_MS).unref();
  readonly #releaseHooks: () => void;
  #hookMarks: RunMarks | undefined;

  constructor(
    site: BarrierSite,
    named: readonly NamedAddress[],
    enclose: Enclose,
    exposure: UsageError | undefined,
  ) {
    this.#site = site;
    this.#namedAddresses = named;
    this.#enclose = enclose;
    this.#exposure = exposure;
    const kinds = Object.fromEntries(named.flatMap(({ kind, to }) => (to ? [[to.endpoint, kind]] : [])));
    this.#routes = { servers: {}, ownPorts: [], kinds };
    const usualPorts = KINDS.map((kind) => REDIRECTIONS[kind].port);
    const ports = [...usualPorts, ...Object.keys({ ...OTHER_DATABASES, ...kinds }).map(Number)];
    // The project's variables may have placeholders in place of ports.
    this.closedPorts = [...new Set(ports)].filter((port) => URL.canParse(`tcp://host:${port}`));
    this.#releaseHooks = guardHooks(site.state, {
      routes: this.#routes,
      listOwnAddresses: site.listAddresses,
      refuse: (foreign) => this.#refuse(HOOK, foreign),
      enclose: (start, descriptors) => this.#encloseChild(start, descriptors),
    });
  }

  enclose(
    start: ProcessStart,
    { node, isMigration, guardsFiles, directory, ownPorts }: EnclosedNode,
  ): ProcessStart {
    this.#callers.set(directory, node);
    const env = { ...start.env, ...(isMigration && WITHOUT_DOCKER) };
    const testRoutes = start.env[ROUTES_VARIABLE];
    const settings =
      testRoutes === undefined
        ? { routes: { ...this.#routes, ownPorts }, closesOtherDatabases: true }
        : { routes: JSON.parse(testRoutes) as Routes, endsAtForeign: true };
    return this.#enclose(
      { ...start, env },
      { ...settings, directory, guardsFiles, closesDocker: isMigration, forwardsSignals: true },
    );
  }

  refusePort(node: string, port: number): void {
    const to = { host: 'another host', endpoint: String(port) };
    const kind = recognizeAddress(to, this.#routes);
    const title = kind === undefined ? String(OTHER_DATABASES[port]) : REDIRECTIONS[kind].title;
    this.#refuse(node, { cause: 'other database', title, address: `a host outside the test, port ${port}` });
  }

  check(): void {
    for (const [directory, caller] of this.#callers) {
      const foreign = readReports(directory, 'foreign').at(0);
      if (foreign !== undefined) this.#refuse(caller, foreign);
    }
  }

  close(): void {
    clearInterval(this.#poll);
    this.#releaseHooks();
    this.#hookMarks?.remove();
  }

  /** A hook starts a program to fill our database, as a migration does, so that program gets no Docker either. */
  #encloseChild(start: ProcessStart, descriptors: EnclosedCommand['descriptors']): ProcessStart {
    if (this.#exposure !== undefined) {
      this.#site.onRefusal(this.#exposure);
      throw this.#exposure;
    }
    const directory = (this.#hookMarks ??= new RunMarks(`hooks-${randomUUID()}`)).privateDirectory();
    this.#callers.set(directory, CHILD_OF_HOOK);
    const ownAddresses = this.#site.listAddresses().map(hostAndPort);
    const settings = {
      directory,
      routes: { ...this.#routes, ownPorts: ownAddresses.map(({ port }) => port) },
      ownHosts: [...new Set(ownAddresses.map(({ host }) => host))],
      closesOtherDatabases: true,
      closesDocker: true,
      forwardsSignals: true,
    };
    return this.#enclose({ ...start, env: { ...start.env, ...WITHOUT_DOCKER } }, settings, descriptors);
  }

  #refuse(caller: string, foreign: Foreign): UsageError {
    const refusal = `${caller} connects to ${describeForeign(foreign)}`;
    const error = new UsageError(
      foreign.cause === 'docker'
        ? `${refusal}, and was refused.\n${suggestRemedy(foreign)}.`
        : `${refusal}, which splitbrain has not started, and was refused.\n${this.#suggestRemedy(caller, foreign)}`,
    );
    this.#site.onRefusal(error);
    return error;
  }

  #suggestRemedy(caller: string, foreign: Foreign): string {
    const port = 'address' in foreign ? /\d+$/.exec(foreign.address)?.[0] : undefined;
    const source = this.#namedAddresses.find(
      ({ to, isHint }) => !isHint && port !== undefined && to?.endpoint === port,
    )?.source;
    const origin = source === undefined ? '' : `That address is ${source}. `;
    const remedy = [HOOK, CHILD_OF_HOOK].includes(caller)
      ? 'Move that work into `migrate`, which gets the addresses of the services in `uses`'
      : "In the target's `env`, set the variable to the address of a service in `uses`";
    return `${origin}${remedy}.\nOr set ${BARRIER_VARIABLE}=off, if the data of that server may be lost.`;
  }
}
