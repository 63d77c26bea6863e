/**
 * Taps the connections of a simulated application, and reports them as requests, messages and timers (README.md). It
 * changes nothing, and exists only in runs that are observed.
 */
import { callers } from '../../../client/caller.ts';
import { type Link, linkName } from '../../../cluster/cluster.ts';
import type { NodeId } from '../../../node/program.ts';
import type { EndTap, Tap } from '../../../simulator/application/tap.ts';
import { HARNESS } from '../../../simulator/application/tcp.ts';
import { type TurnCause, supervisor } from '../../../simulator/guard/supervisor.ts';
import type { Endpoint } from '../../../simulator/builtins/network/endpoint.ts';
import type { Segment } from '../../../simulator/builtins/network/stream-end.ts';
import type { World } from '../../../simulator/world.ts';
import type { Role } from '../../system.ts';
import { type Flow, MessageFlow, RequestFlow, type FlowContext } from './flows.ts';
import { ConnectionDecoder } from './words.ts';

interface Connection {
  readonly name: string;
  readonly forth: Flow;
  readonly back: Flow;
}

type Holder = 'client' | 'instance' | 'entrance' | 'exit' | 'server';
type Side = 'near' | 'far';

/** A segment passes up to four ends. Data is reported at the programs, and signals between a program and its proxy. */
function isReportedAt(holder: Holder, segment: Segment): boolean {
  if (holder === 'exit') return false;
  const isSignal = typeof segment === 'string';
  return isSignal ? holder !== 'server' : holder !== 'entrance';
}

const isNode = (holder: Holder): boolean => holder === 'instance' || holder === 'server';
const findHolder = (sender: NodeId): Holder => (sender === HARNESS ? 'client' : 'instance');

function isProbing({ forth }: Connection): boolean {
  return forth instanceof RequestFlow && forth.operation === undefined;
}

interface Arrival {
  readonly holder: Holder;
  readonly connection: Connection;
  readonly flow: Flow;
  readonly segment: Segment;
  /** The number of bytes that the end has received. */
  readonly position: number;
}

export class Narrator implements Tap, FlowContext {
  readonly world: World;
  readonly #roles: ReadonlyMap<NodeId, Role>;
  readonly #callsFunctions: boolean;
  readonly #ids = new WeakMap<object, number>();
  /** The last datagram from each port of the harness to each node. The next one back is its response. */
  readonly #lastDatagrams = new Map<string, Connection>();
  #lastId = 0;
  #connections = 0;
  /** Set only while a segment is delivered. Whatever is dialled or run meanwhile was caused by that segment. */
  #arrival: Arrival | undefined;
  /** Most timers only poll, so a timer is reported only if its callback sends something. */
  #timer: { readonly node: NodeId; readonly event: number } | undefined;

  /** @param callsFunctions whether requests go to the functions that `start` has returned, and not to a server */
  constructor(world: World, roles: ReadonlyMap<NodeId, Role>, callsFunctions: boolean) {
    this.#callsFunctions = callsFunctions;
    this.world = world;
    this.#roles = roles;
  }

  getId(message: object): number {
    return this.#ids.getOrInsertComputed(message, () => ++this.#lastId);
  }

  dialled({ from, to }: Link): ReturnType<Tap['dialled']> {
    const role = this.#roles.get(to);
    const isUnreported = from !== HARNESS && (role === undefined || from === to);
    if (isUnreported) return [];
    // A proxy dials while it accepts, so this TCP connection continues the one whose `open` has just arrived.
    const arrival = this.#arrival;
    const isRelayed = arrival?.holder === 'entrance' && arrival.segment === 'open';
    const connection = isRelayed ? arrival.connection : this.#createConnection({ from, to });
    const { forth } = connection;
    const isToInstance = role !== undefined && role.protocol === undefined;
    if (forth instanceof RequestFlow && isToInstance)
      forth.instance = { node: to, callsFunctions: this.#callsFunctions };
    const near = isRelayed ? 'exit' : findHolder(from);
    if (isToInstance) return this.#tapBothEnds(connection, { near, far: 'instance' });
    const hasPassedStatementProxy = isRelayed && forth instanceof MessageFlow;
    return this.#tapBothEnds(connection, { near, far: hasPassedStatementProxy ? 'server' : 'entrance' });
  }

  posted(from: Endpoint, to: Endpoint): ReturnType<Tap['posted']> {
    if (from.node === to.node) return [];
    if (to.node === HARNESS) {
      const request = this.#lastDatagrams.get(`${to.port} ${from.node}`);
      return request === undefined ? [] : [this.#tap(request, 'far', { near: 'client', far: 'instance' })];
    }
    const link = { from: from.node, to: to.node };
    // The datagrams of a link share one name, so that a rerun can delay them together, like the bytes of a connection.
    const connection = this.#createConnection(link, `datagrams ${linkName(link)}`);
    if (connection.forth instanceof RequestFlow) {
      connection.forth.instance = { node: to.node, callsFunctions: false };
      this.#lastDatagrams.set(`${from.port} ${to.node}`, connection);
    }
    return this.#tapBothEnds(connection, { near: findHolder(from.node), far: 'instance' });
  }

  turn(node: NodeId, what: 'start' | 'timer' | 'io', run: () => void): () => void {
    const { world } = this;
    // The arrival is reported only when the turn runs, which is later if the instance is paused.
    const arrival = this.#arrival;
    this.#arrival = undefined;
    return () => {
      const cause: TurnCause = arrival?.flow.arrived?.(arrival.segment) ?? { what };
      if (what === 'timer') this.#timer = { node, event: world.events };
      if (supervisor === undefined) run();
      else supervisor.turn({ id: node, world }, cause, run);
    };
  }

  /** Reports the arriving message as dropped by a fault. Returns false in a rerun that leaves out this fault. */
  readonly tryDropMessage = (): boolean => {
    if (this.world.isSparing) return false;
    this.#arrival?.flow.dropped?.(this.#arrival.position);
    return true;
  };

  #createConnection({ from, to }: Link, name = `connection ${++this.#connections}`): Connection {
    if (from === HARNESS) {
      // A fault that duplicates a request dials while the original arrives. The copy belongs to the same operation.
      const original = this.#arrival?.flow instanceof RequestFlow ? this.#arrival.flow.operation : undefined;
      const forth = new RequestFlow(this, () => original ?? callers.getStore()?.thread.operation);
      return { name, forth, back: forth.responses };
    }
    const decoder = new ConnectionDecoder(this.#roles.get(to)?.protocol);
    return {
      name,
      forth: new MessageFlow(this, { from, to }, (bytes) => decoder.decodeRequests(bytes)),
      back: new MessageFlow(this, { from: to, to: from }, (bytes) => decoder.decodeResponses(bytes)),
    };
  }

  #tapBothEnds(connection: Connection, holders: Record<Side, Holder>): [EndTap, EndTap] {
    return [this.#tap(connection, 'near', holders), this.#tap(connection, 'far', holders)];
  }

  #tap(connection: Connection, side: Side, holders: Record<Side, Holder>): EndTap {
    const holder = holders[side];
    const peer = holders[side === 'near' ? 'far' : 'near'];
    const incoming = side === 'near' ? connection.back : connection.forth;
    const outgoing = side === 'near' ? connection.forth : connection.back;
    let position = 0;
    return {
      sent: (segment) => {
        if (holder === 'instance' && !isProbing(connection)) this.#reportTimer();
        const kind = isReportedAt(holder, segment) ? outgoing.sent(segment) : undefined;
        const isDataForNode = isNode(peer) && typeof segment !== 'string' && !isProbing(connection);
        return { kind, connection: isDataForNode ? connection.name : undefined };
      },
      receive: (segment, deliver) => {
        if (typeof segment !== 'string') position += segment.length;
        // `turn` reports what reaches an instance, except a new connection, which the kernel accepts by itself.
        const awaitsTurn = holder === 'instance' && !(segment === 'open' && side === 'far');
        if (!awaitsTurn && isReportedAt(holder, segment)) incoming.arrived?.(segment);
        this.#arrival = { holder, connection, flow: incoming, segment, position };
        deliver();
        this.#arrival = undefined;
      },
      closed: (why) => {
        if (isNode(holder)) incoming.closed?.(why);
      },
    };
  }

  #reportTimer(): void {
    const timer = this.#timer;
    this.#timer = undefined;
    if (timer?.event === this.world.events)
      this.world.note({ time: this.world.now, what: 'timer', node: timer.node });
  }
}
