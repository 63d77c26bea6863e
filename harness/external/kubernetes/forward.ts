/**
 * A node's addresses on this machine. They lead through `kubectl port-forward` to the node's present pod. kubectl ends
 * when its pod does, and also when a single connection is refused or reset. So splitbrain owns the listeners, and
 * starts a new kubectl behind them when a client needs one.
 */
import { HarnessError } from '../../base/errors.ts';
import { sleep } from '../../base/time.ts';
import type { Addresses } from '../../cluster/access.ts';
import { ProxyConnection, TcpProxy } from '../../cluster/links/tcp-proxy.ts';
import { LOOPBACK } from '../../cluster/ports.ts';
import type { Kubectl } from '../../platform/kubectl.ts';

/** The least time between two starts of kubectl for one node. */
const RETRY_MS = 500;
/** How long every kubectl may fail to reach a running pod. */
const FAILING_MS_MAX = 10_000;

interface Tunnel {
  /** kubectl's port for each port of the pod. Undefined if kubectl ended before it listened. */
  readonly opened: Promise<ReadonlyMap<number, number> | undefined>;
  readonly end: AbortController;
}

export class Forward {
  /** Why the last kubectl ended by itself. */
  failure: string | undefined;
  readonly #kubectl: Kubectl;
  readonly #ports: Readonly<Record<string, number>>;
  readonly #proxy = new TcpProxy({ pauseOnConnect: false });
  #pod: string | undefined;
  #tunnel: Tunnel | undefined;
  /** Present while one kubectl after another ends before it listens. */
  #outage: { readonly since: number; readonly until: number } | undefined;
  /** Resolves when the next kubectl may start. */
  #retryDelay: Promise<unknown> = Promise.resolve();

  constructor(kubectl: Kubectl, ports: Readonly<Record<string, number>>) {
    this.#kubectl = kubectl;
    this.#ports = ports;
  }

  listen(): Promise<Addresses> {
    return this.#proxy.listenAll(this.#ports, (inbound, port) => {
      const connection = new ProxyConnection(inbound);
      void this.#serve(connection, port);
      return connection;
    });
  }

  /** Leads new connections to the pod of this name, or nowhere. A change breaks the open connections. */
  leadTo(pod: string | undefined): void {
    if (pod === this.#pod) return;
    this.#pod = pod;
    this.#outage = undefined;
    this.#tunnel?.end.abort();
    this.#tunnel = undefined;
    for (const { inbound, outbound } of this.#proxy.connections) {
      inbound.destroy();
      outbound?.destroy();
    }
  }

  /** Starts kubectl if none runs. Resolves to its ports. */
  open(): Tunnel['opened'] {
    if (this.#pod !== undefined) this.#tunnel ??= this.#startTunnel(this.#pod);
    return this.#tunnel?.opened ?? Promise.resolve(undefined);
  }

  /** Throws if kubectl no longer reaches the pod. Clients then fail for a reason that is not the system's. */
  requireWorking(): void {
    if (this.#outage !== undefined && this.#outage.until - this.#outage.since > FAILING_MS_MAX)
      throw new HarnessError(`kubectl cannot forward ports to the pod ${this.#pod}: ${this.failure}`);
  }

  close(): void {
    this.leadTo(undefined);
    this.#proxy.close();
  }

  #startTunnel(pod: string): Tunnel {
    const end = new AbortController();
    const wanted = new Set(Object.values(this.#ports));
    const ports = new Map<number, number>();
    const { promise: opened, resolve } = Promise.withResolvers<typeof ports | undefined>();
    const readPortLine = (line: string): void => {
      const match = /^Forwarding from \S+:(\d+) -> (\d+)/.exec(line);
      if (match === null) return;
      ports.set(Number(match[2]), Number(match[1]));
      if (ports.size < wanted.size) return;
      this.failure = undefined;
      this.#outage = undefined;
      resolve(ports);
    };
    const args = [
      'port-forward',
      `pod/${pod}`,
      `--address=${LOOPBACK}`,
      ...[...wanted].map((port) => `:${port}`),
    ];
    void this.#retryDelay
      .then(async () => {
        this.#retryDelay = sleep(RETRY_MS);
        const since = this.#outage?.since ?? performance.now();
        const { reason } = await this.#kubectl.follow(args, readPortLine, end.signal);
        if (end.signal.aborted) return;
        this.failure = reason;
        if (ports.size < wanted.size) this.#outage = { since, until: performance.now() };
      })
      .finally(() => {
        resolve(undefined);
        if (this.#tunnel?.end !== end) return;
        this.#tunnel = undefined;
        // Clients move on to other nodes, so they would not find out whether the outage lasts.
        if (this.#outage !== undefined) void this.open();
      });
    return { opened, end };
  }

  async #serve(connection: ProxyConnection, port: number): Promise<void> {
    const client = connection.inbound;
    const local = (await this.open())?.get(port);
    if (local === undefined || client.destroyed) return void client.destroy();
    const pod = connection.connect({ host: LOOPBACK, port: local }, false);
    client.pipe(pod).pipe(client);
    pod.on('close', () => client.destroySoon());
    // A reset would end kubectl, and with it the connections of all other clients.
    client.on('close', () => pod.unpipe(client).resume().end());
  }
}
