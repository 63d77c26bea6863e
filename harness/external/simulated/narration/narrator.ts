/**
 * Reports what a simulated application does to observers and the debugger, as the events of node programs: requests,
 * messages and timers. It changes nothing, and exists only in runs that are observed.
 *
 * The harness's proxies count as part of the network, so a statement arrives when the server gets it. A proxy dials in
 * the same event in which it accepts, which shows that the two connections belong together.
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

/** Who holds an end of TCP. A proxy accepts at its `entrance`, and dials from its `exit`. */
type Holder = 'client' | 'instance' | 'entrance' | 'exit' | 'server';

/** Data is reported at the programs. Opening and closing are reported as an instance sees them, up to its proxy. */
function isReportedAt(holder: Holder, segment: Segment): boolean {
  if (holder === 'exit') return false;
  const isSignal = typeof segment === 'string';
  return isSignal ? holder !== 'server' : holder !== 'entrance';
}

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
  readonly #hasStart: boolean;
  readonly #ids = new WeakMap<object, number>();
  /** The last datagram from each port of the harness to each node. The next one back is its response. */
  readonly #lastDatagrams = new Map<string, Connection>();
  #lastId = 0;
  #connections = 0;
  #arrival: Arrival | undefined;
  /** Most timers only poll, so a timer is reported only if its callback sends something. */
  #timer: { readonly node: NodeId; readonly event: number } | undefined;

  /** @param hasStart whether requests go to the functions that `start` has returned, and not to a server */
  constructor(world: World, roles: ReadonlyMap<NodeId, Role>, hasStart: boolean) {
    this.#hasStart = hasStart;
    this.world = world;
    this.#roles = roles;
  }

  getId(thing: object): number {
    if (!this.#ids.has(thing)) this.#ids.set(thing, ++this.#lastId);
    return this.#ids.get(thing) as number;
  }

  dialled({ from, to }: Link): ReturnType<Tap['dialled']> {
    const role = this.#roles.get(to);
    const isToInstance = role !== undefined && role.protocol === undefined;
    if (from !== HARNESS && (role === undefined || from === to)) return [];
    const arrival = this.#arrival;
    const isRelayed = arrival?.holder === 'entrance' && arrival.segment === 'open';
    const connection = isRelayed ? arrival.connection : this.#open({ from, to });
    const { forth, back } = connection;
    if (forth instanceof RequestFlow && isToInstance) forth.instance = { node: to, hasStart: this.#hasStart };
    const dialler = from === HARNESS ? 'client' : 'instance';
    const near = isRelayed ? 'exit' : dialler;
    const serviceEnd = isRelayed && forth instanceof MessageFlow ? 'server' : 'entrance';
    const far = isToInstance ? 'instance' : serviceEnd;
    return [this.#tap(connection, back, near, far), this.#tap(connection, forth, far, near)];
  }

  posted(from: Endpoint, to: Endpoint): ReturnType<Tap['posted']> {
    if (from.node === to.node) return [];
    if (to.node === HARNESS) {
      const asked = this.#lastDatagrams.get(`${to.port} ${from.node}`);
      return asked === undefined ? [] : [this.#tap(asked, asked.forth, 'instance', 'client')];
    }
    const link = { from: from.node, to: to.node };
    // The datagrams of a link share one name, so that a rerun can delay them together, like the bytes of a connection.
    const connection = this.#open(link, `datagrams ${linkName(link)}`);
    const { forth, back } = connection;
    if (forth instanceof RequestFlow) {
      forth.instance = { node: to.node, hasStart: false };
      this.#lastDatagrams.set(`${from.port} ${to.node}`, connection);
    }
    const near = from.node === HARNESS ? 'client' : 'instance';
    return [this.#tap(connection, back, near, 'instance'), this.#tap(connection, forth, 'instance', near)];
  }

  turn(node: NodeId, what: 'start' | 'timer' | 'io', run: () => void): () => void {
    const { world } = this;
    // A paused instance gets its input only later.
    const arrival = this.#arrival;
    this.#arrival = undefined;
    return () => {
      const cause: TurnCause = arrival?.flow.arrived?.(arrival.segment) ?? { what };
      if (what === 'timer') this.#timer = { node, event: world.events };
      if (supervisor === undefined) run();
      else supervisor.turn({ id: node, world }, cause, run);
    };
  }

  /** Call before a statement proxy breaks a connection. Returns false in a rerun that leaves out this fault. */
  readonly mayBreak = (): boolean => {
    if (this.world.isSparing) return false;
    this.#arrival?.flow.dropped?.(this.#arrival.position);
    return true;
  };

  #open({ from, to }: Link, name = `connection ${++this.#connections}`): Connection {
    if (from === HARNESS) {
      // A fault sends the copy of a request while the original reaches the proxy.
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

  /** @param flow the direction that this end receives */
  #tap(connection: Connection, flow: Flow, holder: Holder, peer: Holder): EndTap {
    const { forth, back, name } = connection;
    const outgoing = flow === forth ? back : forth;
    let position = 0;
    return {
      sent: (segment) => {
        if (holder === 'instance' && !isProbing(connection)) this.#reportTimer();
        const kind = isReportedAt(holder, segment) ? outgoing.sent(segment) : undefined;
        const isInput = (peer === 'instance' || peer === 'server') && !isProbing(connection);
        return { kind, connection: isInput && typeof segment !== 'string' ? name : undefined };
      },
      receive: (segment, deliver) => {
        if (typeof segment !== 'string') position += segment.length;
        // The kernel accepts or refuses a connection without the program.
        const awaitsTurn = holder === 'instance' && !(segment === 'open' && flow === forth);
        if (!awaitsTurn && isReportedAt(holder, segment)) flow.arrived?.(segment);
        this.#arrival = { holder, connection, flow, segment, position };
        deliver();
        this.#arrival = undefined;
      },
      closed: (why) => {
        if (holder === 'instance' || holder === 'server') flow.closed?.(why);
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
