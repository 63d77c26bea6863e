/**
 * The proxy between the instances of an application and one database node. It decides which statements the active
 * troubles affect, and connection.ts affects them.
 *
 * A fault breaks only a few connections. If chance alone picked them, they might all belong to an application's most
 * frequent write, and its other transactions would go untested. So each shape of commit loses some replies for certain
 * (turns.ts). Commits that may be mere reads are counted apart, so that they do not use up the faults of real writes.
 *
 * For processes it runs in the harness, and for containers in the agent of the database's pod. So its methods take and
 * return JSON, except those that set it up.
 */
import type { Socket } from 'node:net';
import { createRandom, type Random } from '../../base/random.ts';
import type {
  Catalog,
  Breakpoint,
  StatementTally,
  StatementTrouble,
  Trace,
} from '../../cluster/application.ts';
import type { Relay, Route } from '../../cluster/links/relay.ts';
import { TcpProxy } from '../../cluster/links/tcp-proxy.ts';
import type { Statement } from '../../history/external/statement.ts';
import type { Address } from '../../node/config.ts';
import type { NodeId } from '../../node/program.ts';
import type { LoginFilter } from '../login-filter.ts';
import { DatabaseConnection, type TroubleKind, findPosition } from './connection.ts';
import type { Effects } from '../framing.ts';
import { PROTOCOLS, type Wire } from '../wire.ts';
import { Steering } from './steering.ts';
import { Turns } from './turns.ts';

/** The least time between two broken connections of one trouble, so that drivers can reconnect and get work done. */
const BREAK_GAP_MS = 100;
/** How often a trouble looks for idle connections. */
const IDLE_MS = 110;
const EARLY_POLLS_MAX = 100;

/** A port on which instances reach the database. */
export interface Entrance extends Address {
  /** The instance that has opened this connection. */
  readonly identify: (inbound: Socket) => NodeId;
  /** The gates of link faults, unless the kernel applies those. */
  readonly route?: Route;
  readonly accepted?: (connection: Relay) => void;
}

interface FaultCount {
  affected: number;
  lastMs: number;
}

interface ActiveTrouble {
  readonly trouble: StatementTrouble;
  readonly timer: NodeJS.Timeout | undefined;
  readonly turns: Turns;
  /** The faults on commits that may not have written anything are `doubtful`. All others are `certain`. */
  readonly certain: FaultCount;
  readonly doubtful: FaultCount;
}

export class StatementProxy {
  /** Follows a simulated run, and is asked before a trouble breaks a connection. */
  follower: { mayBreak(): boolean; record(statement: Statement): void } | undefined;
  createLoginFilter: (() => LoginFilter) | undefined;
  readonly #wire: Wire;
  readonly #database: Address;
  readonly #entrances: readonly Entrance[];
  readonly #random: Random;
  readonly #proxy = new TcpProxy<DatabaseConnection>();
  readonly #active = new Map<number, ActiveTrouble>();
  readonly #statements: Statement[] = [];
  readonly #callers = new Set<NodeId>();
  /** The instances that are turned away, each with the number of connections that it has lost by that. */
  readonly #turnedAway = new Map<NodeId, number>();
  /** The polls for work that found nothing before the steering began. They identify an application's idle workers. */
  readonly #earlyPolls = new Set<string>();
  #effects: Effects | undefined;
  #steering: Steering | undefined;
  #hasWrites = false;
  #connections = 0;
  #isOpen = false;

  constructor(wire: Wire, database: Address, entrances: readonly Entrance[], seed: string) {
    this.#wire = wire;
    this.#database = database;
    this.#entrances = entrances;
    this.#random = createRandom(seed).fork('statements');
  }

  async open(): Promise<void> {
    if (this.#isOpen) return;
    this.#isOpen = true;
    for (const entrance of this.#entrances)
      await this.#proxy.listen((inbound) => this.#accept(inbound, entrance), entrance.port, entrance.host);
  }

  /** Call while the database is down. A driver backs off after a refusal, but not after a connection that was reset. */
  refuse(): void {
    this.#isOpen = false;
    this.#proxy.stopListening();
  }

  learn({ reads, writes }: Catalog): void {
    this.#effects = new Map([
      ...reads.map((name) => [name, 'read'] as const),
      ...writes.map((name) => [name, 'write'] as const),
    ]);
  }

  /** Call when the clients begin. Migrations say nothing about the way in which operations write. */
  forgetWrites(): void {
    this.#hasWrites = false;
  }

  begin(id: number, trouble: StatementTrouble): void {
    const timer = trouble.kind === 'idle' ? setInterval(() => this.#breakIdle(), IDLE_MS).unref() : undefined;
    const none = { affected: 0, lastMs: -Infinity };
    this.#active.set(id, {
      trouble,
      timer,
      turns: new Turns(trouble.turns),
      certain: { ...none },
      doubtful: { ...none },
    });
  }

  /** Whether a trouble of commits should go on, because it is not done with a shape that the instances are using. */
  awaitsCommit(isPatient = false): boolean {
    return [...this.#active.values()].some(({ trouble: { kind, from }, turns }) => {
      if (kind !== 'commit') return false;
      const shapes = from.flatMap((instance) => this.#listConnections(instance)).map(({ shape }) => shape);
      const openShapes = shapes.filter((shape) => shape !== '');
      return turns.awaits(openShapes, isPatient);
    });
  }

  end(id: number): StatementTally {
    const active = this.#active.get(id);
    this.#active.delete(id);
    clearInterval(active?.timer);
    const tally = { affected: active?.certain.affected ?? 0, wasUsed: this.wasUsed() };
    if (active?.trouble.kind !== 'commit') return tally;
    return { ...tally, doubtful: active.doubtful.affected, hasWrites: this.#hasWrites };
  }

  wasUsed(): boolean {
    return this.#callers.size > 0;
  }

  listCallers(): NodeId[] {
    return [...this.#callers];
  }

  forgetCallers(): void {
    this.#callers.clear();
  }

  /** Breaks all connections of the instance, and returns their number. */
  reset(from: NodeId): number {
    const connections = this.#listConnections(from);
    for (const connection of connections) connection.break();
    return connections.length;
  }

  /** Breaks the connections of the instance, and resets its new ones until `letIn`. */
  turnAway(from: NodeId): void {
    this.#turnedAway.set(from, this.reset(from));
  }

  /** Returns the number of connections that `turnAway` has ended. */
  letIn(from: NodeId): number {
    const count = this.#turnedAway.get(from) ?? 0;
    this.#turnedAway.delete(from);
    return count;
  }

  /** The number of the instance's connections on which the database has spoken. */
  countWorking(from: NodeId): number {
    return this.#listConnections(from).filter(({ heardMs }) => heardMs !== undefined).length;
  }

  /** The statements that have ended since the last call. With `isLast`, also those that still await a reply. */
  takeStatements(isLast: boolean): Statement[] {
    if (isLast) for (const connection of this.#proxy.connections) connection.flush();
    return this.#statements.splice(0);
  }

  steer(breakpoint: Breakpoint | null): void {
    this.#beginSteering().setBreakpoint(breakpoint ?? undefined);
  }

  gate(names: readonly string[]): void {
    this.#beginSteering().setGate(names);
  }

  admit(id: number): void {
    this.#steering?.admit(id);
  }

  drop(from: NodeId): void {
    this.#steering?.drop(from);
  }

  listEarlyPolls(): string[] {
    return [...this.#earlyPolls];
  }

  takeTrace(): Trace {
    return this.#beginSteering().take();
  }

  close(): void {
    for (const id of this.#active.keys()) this.end(id);
    this.#proxy.close();
  }

  #beginSteering(): Steering {
    if (this.#steering !== undefined) return this.#steering;
    this.#steering = new Steering(this.#wire);
    for (const connection of this.#proxy.connections) connection.introduce(this.#steering);
    return this.#steering;
  }

  #record(statement: Statement, source: string | undefined): void {
    this.#statements.push(statement);
    if (statement.reply?.rows !== 0 || this.#earlyPolls.size >= EARLY_POLLS_MAX) return;
    const { takesWork, template, pollName } = PROTOCOLS[this.#wire].readTraits(statement.text, source);
    if (takesWork === true) this.#earlyPolls.add(pollName ?? template);
  }

  #listConnections(from: NodeId): DatabaseConnection[] {
    return [...this.#proxy.connections].filter(
      (connection) => connection.from === from && connection.inbound.writable,
    );
  }

  #accept(
    inbound: Socket,
    { identify, route = { forth: [], back: [] }, accepted }: Entrance,
  ): DatabaseConnection {
    const from = identify(inbound);
    this.#callers.add(from);
    const connection = new DatabaseConnection(inbound, {
      from,
      number: ++this.#connections,
      wire: this.#wire,
      route,
      random: this.#random,
      login: this.createLoginFilter?.(),
      getEffects: () => this.#effects,
      getSteering: () => this.#steering,
      tryFault: (kind, shape, doubt) => this.#tryFault(kind, from, shape, doubt),
      record: (statement, checksum, source) => {
        if (this.#steering === undefined) this.#record(statement, source);
        else this.#steering.end(statement, findPosition(statement), checksum);
        this.follower?.record(statement);
      },
    });
    accepted?.(connection);
    const lost = this.#turnedAway.get(from);
    if (lost !== undefined) this.#turnedAway.set(from, lost + 1);
    // Without a port, `open` resets the connection.
    connection.open(lost === undefined ? this.#database.port : undefined, this.#database.host);
    return connection;
  }

  /** Decides whether to inject a fault of this kind now. If so, counts the fault and returns its trouble. */
  #tryFault(kind: TroubleKind, from: NodeId, verbs = '', doubt = ''): StatementTrouble | undefined {
    const isCertain = doubt === '';
    const shape = isCertain ? verbs : `${verbs} (${doubt})`;
    this.#hasWrites ||= kind === 'commit' && isCertain;
    for (const { trouble, turns, certain, doubtful } of this.#active.values()) {
      if (trouble.kind !== kind || !trouble.from.includes(from)) continue;
      const count = isCertain ? certain : doubtful;
      const isTooSoon = kind !== 'delay' && performance.now() - count.lastMs < BREAK_GAP_MS;
      const turn = turns.meet(shape);
      // A shape's first fault is injected at once, a later turn waits for the gap, and any other also needs chance.
      if (turn !== 'first' && isTooSoon) continue;
      if (turn === 'none' && !this.#random.chance(trouble.share)) continue;
      if (kind !== 'delay' && this.follower?.mayBreak() === false) continue;
      turns.take(shape);
      count.affected++;
      count.lastMs = performance.now();
      return trouble;
    }
    return undefined;
  }

  #breakIdle(): void {
    for (const connection of this.#random.shuffle([...this.#proxy.connections]))
      if (connection.isIdle && this.#tryFault('idle', connection.from) !== undefined) connection.break();
  }
}
