/**
 * The node of a `testcontainer`. The user's testcontainers starts it first, and splitbrain takes over from there.
 * Docker publishes another port at each start, so a relay gives the node an address that stays.
 */
import { join } from 'node:path';
import type Docker from 'dockerode';
import { UsageError } from '../../base/errors.ts';
import { poll } from '../../base/polling.ts';
import { learnVariables } from '../../base/secrets/variables.ts';
import { Relay } from '../../cluster/links/relay.ts';
import { TcpProxy } from '../../cluster/links/tcp-proxy.ts';
import { LOOPBACK } from '../../cluster/ports.ts';
import { Container } from '../../platform/docker/container.ts';
import { ifMissing } from '../../platform/docker/engine.ts';
import { labelsFor } from '../../platform/docker/labels.ts';
import type { EngineRun } from '../../platform/engine-run.ts';
import type { NodeId } from '../../node/program.ts';
import { type Testcontainer, readCredentials, startTestcontainer } from '../app/start-testcontainer.ts';
import { CREDENTIALS } from '../../databases/credentials.ts';
import type { DatabaseKind } from '../../databases/database.ts';
import { DATABASES } from '../../databases/kinds.ts';
import type { Site } from '../deployment.ts';
import { ANSWER_MS } from '../readiness.ts';
import { copyOut } from './container-files.ts';
import { ContainerMember } from './container-member.ts';

/** Docker Desktop publishes a port shortly after the start. */
const PUBLISHING = { withinMs: 10_000, everyMs: 50 };

export class TestcontainerNode extends ContainerMember {
  /** The addresses that lead to the node, under which its credentials are stored. The deployment adds its proxies'. */
  readonly addresses: string[] = [];
  readonly notes = new Set<string>();
  protected innerPort = 0;
  readonly #spec: Testcontainer;
  readonly #relay = new TcpProxy<Relay>();
  #publishedPort: number | undefined;
  #dataLossReason: string | undefined;

  constructor(id: NodeId, run: EngineRun, site: Site, spec: Testcontainer) {
    super(id, run, site);
    this.#spec = spec;
  }

  /** Also starts the container, because the other programs need its credentials. */
  async make(): Promise<void> {
    const { id, run, site } = this;
    const field = `uses.${id}`;
    const started = await startTestcontainer(this.#spec, run.engine.endpoint, labelsFor(run.id, id), field);
    const container = new Container(run.engine, started.getId(), `the container of ${id}`);
    const details = await container.ask('inspect', (made) => made.inspect()).catch(ifMissing);
    // The run's cleanup would miss a container in another engine, or one that started after the cluster stopped.
    if (details === undefined || site.stopped.aborted) await started.stop();
    site.stopped.throwIfAborted();
    if (details === undefined)
      throw new UsageError(
        `${field}: testcontainers has used another engine than splitbrain, which uses ${run.engine.address}; ` +
          'remove tc.host from ~/.testcontainers.properties, and set DOCKER_HOST if your own tests use testcontainers',
      );
    this.innerPort = choosePort(details, this.#spec.port, field);
    const [{ port }] = this.ports.values();
    const address = `${LOOPBACK}:${port}`;
    const credentials = readCredentials(started, this.#spec, field);
    learnVariables({ password: credentials.password, rootPassword: credentials.rootPassword }, 'login');
    this.addresses.push(address);
    for (const known of this.addresses) CREDENTIALS.set(known, credentials);
    this.watch(container);
    await this.program.adopt();
    await this.#refreshPublishedPort();
    await this.#relay.listen((inbound) => {
      const relay = new Relay(inbound, { forth: [], back: [] });
      relay.open(this.isDown ? undefined : this.#publishedPort);
      return relay;
    }, port);
    this.#dataLossReason = await explainDataLoss(details, DATABASES[this.#spec.protocol ?? 'bytes'], address);
  }

  async start(): Promise<void> {
    if (!this.isDown) return;
    if (this.#dataLossReason !== undefined)
      this.notes.add(`${this.id} was restarted, ${this.#dataLossReason}.`);
    // Another container may have the old port by now.
    this.#publishedPort = undefined;
    await this.program.start();
    await this.#refreshPublishedPort();
  }

  override async hint(): Promise<string | undefined> {
    const login = 'if the database refuses the login, give testcontainer(…) a `login`';
    return (await super.hint()) ?? login;
  }

  /** The image's volumes, at their paths in the container. Nothing tells where else the program keeps data. */
  async storeData(directory: string): Promise<void> {
    await this.made?.whileStill(async () => {
      const volumes = (await this.#inspect()).Mounts.filter(({ Type }) => Type === 'volume');
      for (const { Destination: path } of volumes)
        await copyOut(this.program.container, path, join(directory, path), []);
    });
  }

  override stop(): Promise<void> {
    this.#relay.close();
    for (const address of this.addresses) CREDENTIALS.delete(address);
    return super.stop();
  }

  #inspect(): Promise<Docker.ContainerInspectInfo> {
    return this.program.container.ask('inspect', (container) => container.inspect());
  }

  async #refreshPublishedPort(): Promise<void> {
    const readPort = async (): Promise<number | undefined> => {
      const ports: Partial<Record<string, Docker.PortBinding[] | null>> = {
        ...(await this.#inspect()).NetworkSettings.Ports,
      };
      // IPv6 may have another port.
      const binding = ports[`${this.innerPort}/tcp`]?.find(({ HostIp }) => HostIp !== '::');
      return binding && Number(binding.HostPort);
    };
    this.#publishedPort = await poll(readPort, (port) => port !== undefined || this.isDown, PUBLISHING);
  }
}

function choosePort(
  { HostConfig }: Docker.ContainerInspectInfo,
  wanted: number | undefined,
  field: string,
): number {
  const bound = Object.keys({ ...(HostConfig.PortBindings as object) });
  // Before version 11, testcontainers leaves out the `/tcp`.
  const exposed = bound.filter((port) => !port.endsWith('/udp')).map((port) => Number.parseInt(port, 10));
  const fitting = exposed.filter((port) => wanted === undefined || port === wanted);
  if (fitting.length === 1) return fitting[0];
  throw new UsageError(
    fitting.length === 0
      ? `${field}: the container does not expose the application's port; add .withExposedPorts(${wanted ?? '…'})`
      : `${field}: the container exposes the ports ${exposed.join(', ')}; name the one that the application uses, ` +
          `as in testcontainer(…, { port: ${exposed[0]} })`,
  );
}

/** Why a restart would lose data. Tests often use a tmpfs or turn durability off, which is not a bug. */
async function explainDataLoss(
  { HostConfig }: Docker.ContainerInspectInfo,
  database: DatabaseKind,
  address: string,
): Promise<string | undefined> {
  const [tmpfs] = Object.keys({ ...HostConfig.Tmpfs }) as (string | undefined)[];
  if (tmpfs !== undefined) return `which has emptied ${tmpfs}; if its data is there, remove .withTmpFs(…)`;
  return database.explainVolatility?.(address, ANSWER_MS);
}
