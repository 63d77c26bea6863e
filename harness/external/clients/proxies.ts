/**
 * The proxies between the clients of an outside system and its nodes, for the fault `clients`. One stands in front of
 * each address that a deployment gives, so they work alike for containers, processes and running clusters. This file
 * decides which requests are struck, and proxy-connection.ts strikes them.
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

/** Other protocols keep state in a connection: a copy on a new one could miss its login, database or transaction. */
const HTTP_REQUEST = /^[A-Z]+ \S+ HTTP\/1\.[01]\r\n/;

const DIAL_REACH =
  'make the driver connect only to `reach` addresses; `nodes` lists one for each `advertised` address';

interface Front {
  readonly own: AllAddresses;
  reach?: Addresses;
  /** Cut while clients are cut off. */
  readonly gate: Gate;
  readonly proxy: TcpProxy<ClientConnection>;
}

class Course {
  readonly over = new Bell();
  requests = 0;
  /** Requests that the kind of trouble cannot strike. */
  unfit = 0;
  struck = 0;
  readonly stalled = new WeakSet<ClientConnection>();
  /** The strikes that still hold a connection. */
  readonly strikes = new Set<Promise<unknown>>();
}

export class ClientProxies implements ClientTroubles {
  readonly #watch: ClientWatch;
  readonly #random: Random;
  readonly #relayed: Relayed | undefined;
  readonly #fronts = new Map<NodeId, Front>();
  readonly #inForce = new Map<ClientTrouble, Course>();
  #wasAsked = false;
  #isClosed = false;

  constructor(watch: ClientWatch, seed: string, relayed?: Relayed) {
    this.#relayed = relayed;
    this.#watch = watch;
    this.#random = createRandom(seed).fork('client proxies');
  }

  async open(node: NodeId, own: AllAddresses): Promise<void> {
    // The cluster may be stopped while it starts.
    if (this.#isClosed) return;
    const front: Front = { own, gate: new Gate(this.#random), proxy: new TcpProxy() };
    this.#fronts.set(node, front);
    const accept = (inbound: Socket, address: string): ClientConnection =>
      new ClientConnection(inbound, hostAndPort(address), {
        gate: front.gate,
        relayed: this.#relayed,
        stalled: (connection) => this.#countStall(node, connection),
        asked: (connection, request) => this.#asked(node, connection, request),
      });
    front.reach = await front.proxy.listenAll(own.reach, accept);
  }

  reach(node: NodeId): Addresses | undefined {
    return this.#fronts.get(node)?.reach;
  }

  begin(trouble: ClientTrouble): void {
    this.#inForce.set(trouble, new Course());
    this.#setGates();
  }

  async end(trouble: ClientTrouble): Promise<TroubleTally> {
    const course = this.#inForce.get(trouble) ?? new Course();
    this.#inForce.delete(trouble);
    course.over.ring();
    this.#setGates();
    await Promise.all(course.strikes);
    return { requests: course.requests, struck: course.struck, obstacle: this.#obstacle(trouble, course) };
  }

  close(): void {
    this.#isClosed = true;
    for (const { over } of this.#inForce.values()) over.ring();
    this.#inForce.clear();
    for (const { proxy } of this.#fronts.values()) proxy.close();
  }

  #countStall(node: NodeId, connection: ClientConnection): void {
    this.#wasAsked = true;
    for (const [{ kind, nodes }, course] of this.#inForce) {
      if (kind !== 'cut-off' || !nodes.includes(node) || course.stalled.has(connection)) continue;
      course.stalled.add(connection);
      course.struck++;
    }
  }

  #asked(node: NodeId, connection: ClientConnection, request: Buffer): void {
    // A handshake is spared, or the request behind it would seldom arrive.
    if (this.#watch.isConnecting(connection.inbound.remotePort)) return;
    this.#wasAsked = true;
    for (const [{ kind, nodes, share, delayMs }, course] of this.#inForce) {
      if (kind === 'cut-off' || !nodes.includes(node) || connection.isStruck) continue;
      if (kind === 'twice' && !HTTP_REQUEST.test(request.toString('latin1'))) {
        course.unfit++;
        continue;
      }
      course.requests++;
      // The first answer is always struck, so that a run of a few operations meets the fault every time.
      const isFirst = course.struck + course.strikes.size === 0;
      if (!isFirst && !this.#random.chance(share)) continue;
      const strike = connection.strike(kind, {
        request,
        delayMs,
        isEarly: isFirst || this.#random.chance(0.5),
        over: course.over,
        struck: () => course.struck++,
      });
      course.strikes.add(strike);
      void strike.then(() => course.strikes.delete(strike));
    }
  }

  #setGates(): void {
    const cutOff = [...this.#inForce.keys()].flatMap(({ kind, nodes }) => (kind === 'cut-off' ? nodes : []));
    for (const [node, { gate, proxy }] of this.#fronts) {
      const wasCut = gate.isCut;
      gate.isCut = cutOff.includes(node);
      // A relay notices a new cut at its next bytes. Told now, it would stop reading, and nothing could be counted.
      if (wasCut && !gate.isCut) for (const relay of proxy.connections) relay.proceed();
    }
  }

  #obstacle({ nodes }: ClientTrouble, { requests, unfit }: Course): string | undefined {
    for (const [node, { own }] of this.#fronts) {
      const direct = [
        ...Object.values(own.reach),
        ...Object.values(own.advertised),
        ...(own.published ?? []),
      ].find((address) => this.#watch.dialled.has(address.replace(/[[\]]/g, '')));
      if (direct !== undefined && nodes.includes(node))
        return `a client connected to ${node} at ${direct}, bypassing the proxy that injects faults: ${DIAL_REACH}`;
    }
    if (this.#watch.hasSucceeded && !this.#wasAsked)
      return `no request went through the proxies that inject faults: ${DIAL_REACH}`;
    if (unfit > 0 && requests === 0)
      return 'only unencrypted HTTP/1 requests can be duplicated: use clients:drop+cut';
    return undefined;
  }
}
