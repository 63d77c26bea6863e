/**
 * The proxies between clients and the nodes of an external system, for the fault `clients`. There is one for each
 * address of a node. This file picks the requests to disturb, and proxy-connection.ts disturbs them.
 */
import type { Socket } from 'node:net';
import {
  type Addresses,
  type ClientTrouble,
  type ClientTroubles,
  type TroubleTally,
  hostAndPort,
} from '../../cluster/access.ts';
import { Gate } from '../../cluster/links/gate.ts';
import { createRandom, type Random } from '../../base/random.ts';
import { Bell } from '../../base/time.ts';
import { TcpProxy } from '../../cluster/links/tcp-proxy.ts';
import type { NodeId } from '../../node/program.ts';
import { ClientConnection, type Relayed } from './proxy-connection.ts';
import type { AllAddresses } from '../deployment.ts';
import type { ClientWatch } from '../sockets.ts';

/** Only HTTP is duplicated. In other protocols, a copy on a new connection could lack its login or transaction. */
const HTTP_REQUEST = /^[A-Z]+ \S+ HTTP\/1\.[01]\r\n/;

const PROXY_REMEDY =
  'make the driver connect only to `reach` addresses; `nodes` lists one for each `advertised` address';

interface NodeProxy {
  readonly nodeAddresses: AllAddresses;
  /** The proxy's own addresses, once it listens. */
  reach?: Addresses;
  /** Cut while clients are cut off. */
  readonly gate: Gate;
  readonly proxy: TcpProxy<ClientConnection>;
}

class ActiveFault {
  readonly over = new Bell();
  requests = 0;
  /** Requests that the fault could not duplicate. */
  nonHttpRequests = 0;
  /** Requests or connections on which the fault had its effect. */
  struck = 0;
  readonly stalled = new WeakSet<ClientConnection>();
  /** The strikes (proxy-connection.ts) that still hold a connection. */
  readonly strikes = new Set<Promise<unknown>>();
}

export class ClientProxies implements ClientTroubles {
  readonly #watch: ClientWatch;
  readonly #random: Random;
  readonly #relayed: Relayed | undefined;
  readonly #nodeProxies = new Map<NodeId, NodeProxy>();
  readonly #activeFaults = new Map<ClientTrouble, ActiveFault>();
  #hasSeenRequest = false;
  #isClosed = false;

  constructor(watch: ClientWatch, seed: string, relayed?: Relayed) {
    this.#relayed = relayed;
    this.#watch = watch;
    this.#random = createRandom(seed).fork('client proxies');
  }

  async open(node: NodeId, nodeAddresses: AllAddresses): Promise<void> {
    // The cluster may be stopped while it starts.
    if (this.#isClosed) return;
    const nodeProxy: NodeProxy = { nodeAddresses, gate: new Gate(this.#random), proxy: new TcpProxy() };
    this.#nodeProxies.set(node, nodeProxy);
    const accept = (inbound: Socket, address: string): ClientConnection =>
      new ClientConnection(inbound, hostAndPort(address), {
        gate: nodeProxy.gate,
        relayed: this.#relayed,
        onStall: (connection) => this.#countStall(node, connection),
        onRequest: (connection, request) => this.#onRequest(node, connection, request),
      });
    nodeProxy.reach = await nodeProxy.proxy.listenAll(nodeAddresses.reach, accept);
  }

  reach(node: NodeId): Addresses | undefined {
    return this.#nodeProxies.get(node)?.reach;
  }

  begin(trouble: ClientTrouble): void {
    this.#activeFaults.set(trouble, new ActiveFault());
    this.#setGates();
  }

  async end(trouble: ClientTrouble): Promise<TroubleTally> {
    const fault = this.#activeFaults.get(trouble) ?? new ActiveFault();
    this.#activeFaults.delete(trouble);
    fault.over.ring();
    this.#setGates();
    await Promise.all(fault.strikes);
    return { requests: fault.requests, struck: fault.struck, obstacle: this.#findObstacle(trouble, fault) };
  }

  close(): void {
    this.#isClosed = true;
    for (const { over } of this.#activeFaults.values()) over.ring();
    this.#activeFaults.clear();
    for (const { proxy } of this.#nodeProxies.values()) proxy.close();
  }

  #countStall(node: NodeId, connection: ClientConnection): void {
    this.#hasSeenRequest = true;
    for (const [{ kind, nodes }, fault] of this.#activeFaults) {
      if (kind !== 'cut-off' || !nodes.includes(node) || fault.stalled.has(connection)) continue;
      fault.stalled.add(connection);
      fault.struck++;
    }
  }

  #onRequest(node: NodeId, connection: ClientConnection, request: Buffer): void {
    // A driver's handshake is not disturbed. Otherwise few real requests would reach the node.
    if (this.#watch.isConnecting(connection.inbound.remotePort)) return;
    this.#hasSeenRequest = true;
    for (const [{ kind, nodes, share, delayMs }, fault] of this.#activeFaults) {
      if (kind === 'cut-off' || !nodes.includes(node) || connection.isStruck) continue;
      if (kind === 'twice' && !HTTP_REQUEST.test(request.toString('latin1'))) {
        fault.nonHttpRequests++;
        continue;
      }
      fault.requests++;
      // The first request is always disturbed, so that even a very short run meets the fault.
      const isFirst = fault.struck + fault.strikes.size === 0;
      if (!isFirst && !this.#random.chance(share)) continue;
      const strike = connection.strike(kind, {
        request,
        delayMs,
        isEarly: isFirst || this.#random.chance(0.5),
        over: fault.over,
        onEffect: () => fault.struck++,
      });
      fault.strikes.add(strike);
      void strike.then(() => fault.strikes.delete(strike));
    }
  }

  #setGates(): void {
    const cutOff = [...this.#activeFaults.keys()].flatMap(({ kind, nodes }) =>
      kind === 'cut-off' ? nodes : [],
    );
    for (const [node, { gate, proxy }] of this.#nodeProxies) {
      const wasCut = gate.isCut;
      gate.isCut = cutOff.includes(node);
      // Relays are woken only when a cut ends. Waking one at the start would stop its reads, and stalls could not be
      // counted.
      if (wasCut && !gate.isCut) for (const relay of proxy.connections) relay.proceed();
    }
  }

  /** Explains why the fault could not work, if the clients bypassed the proxies or used another protocol. */
  #findObstacle({ nodes }: ClientTrouble, { requests, nonHttpRequests }: ActiveFault): string | undefined {
    for (const [node, { nodeAddresses }] of this.#nodeProxies) {
      const direct = [
        ...Object.values(nodeAddresses.reach),
        ...Object.values(nodeAddresses.advertised),
        ...(nodeAddresses.published ?? []),
      ].find((address) => this.#watch.dialled.has(address.replace(/[[\]]/g, '')));
      if (direct !== undefined && nodes.includes(node))
        return `a client connected to ${node} at ${direct}, bypassing the proxy that injects faults: ${PROXY_REMEDY}`;
    }
    if (this.#watch.hasSucceeded && !this.#hasSeenRequest)
      return `no request went through the proxies that inject faults: ${PROXY_REMEDY}`;
    if (nonHttpRequests > 0 && requests === 0)
      return 'only unencrypted HTTP/1 requests can be duplicated: use clients:drop+cut';
    return undefined;
  }
}
