/**
 * The agent (platform/agents/agent.ts) in the holder of a pod. It responds to probes on behalf of the user's program,
 * reads its assertions, and disturbs the packets that leave the pod. Beside a database, it runs the statement proxy.
 */
import { chmodSync } from 'node:fs';
import type { Socket } from 'node:net';
import { dirname } from 'node:path';
import type { LinkShape } from '../../../cluster/cluster.ts';
import type { Wire } from '../../../databases/wire.ts';
import { invoke, serve } from '../../../platform/agents/agent.ts';
import type { NodeId } from '../../../node/program.ts';
import { createRandom } from '../../../base/random.ts';
import { AssertionFile } from '../../assertions/file.ts';
import { StatementProxy } from '../../../databases/statements/proxy.ts';
import { Detour } from './detour.ts';
import { ProbeListener } from './probe-listener.ts';

/** The agent's only argument, as JSON. */
export interface AgentConfig {
  readonly ip: string;
  /** The addresses of the other nodes. */
  readonly peers: Readonly<Record<NodeId, string>>;
  readonly port: number;
  readonly seed: string;
  /** The file with the assertions of the user's program. */
  readonly assertions: string;
}

const { ip, peers, seed, assertions } = JSON.parse(process.argv[2]) as AgentConfig;
// The program may run as any user, and the SDK for C++ must own its file.
chmodSync(dirname(assertions), 0o777);

class PodAgent extends ProbeListener {
  readonly #assertions = new AssertionFile(assertions);
  #detour: Detour | undefined;
  #proxy: StatementProxy | undefined;

  /** Listens on `port` for the connections that the holder redirects from `databasePort`. */
  async proxyStatements(wire: Wire, databasePort: number, port: number): Promise<void> {
    const names = new Map(Object.entries(peers).map(([node, address]) => [address, node]));
    const identify = ({ remoteAddress = '' }: Socket): NodeId => names.get(remoteAddress) ?? remoteAddress;
    const entrance = { host: '0.0.0.0', port, identify };
    this.#proxy = new StatementProxy(wire, { host: ip, port: databasePort }, [entrance], seed);
    await this.#proxy.open();
  }

  statements(...call: [method: string, ...args: unknown[]]): unknown {
    return this.#proxy && invoke(this.#proxy, call);
  }

  takeAssertions(hasExited: boolean): string[] {
    return this.#assertions.take(hasExited);
  }

  shape(receivers: readonly string[], shape: LinkShape): void {
    this.#detour ??= new Detour(ip, createRandom(seed));
    this.#detour.shape(receivers, shape);
  }
}

export type { PodAgent };

await serve(new PodAgent(peers));
