/**
 * Makes a client from one function for each kind of operation. The functions only talk to the system. This file
 * decides the outcome, and it says `fail` only when the operation cannot have had an effect:
 *
 * - the function returns: `ok`, unless it was unexpectedly redirected to a login page;
 * - it throws a `Refusal`, the system's own word that nothing happened: `fail`;
 * - a request of a `user` gets a status from 400 to 499, and no other request may have written: `fail`;
 * - `connect` throws, or the function throws `NeverSent` before any of its bytes has left: `fail`;
 * - anything else: `info`. The next process opens a new connection, unless the target keeps them (kept-connections.ts).
 */
import type { EventEmitter } from 'node:events';
import type { Client, ClientContext, ClientFactory, Completion, Invocation } from '../../client/client.ts';
import type { ResultValidator } from '../../client/results.ts';
import { keyText } from '../../history/words.ts';
import { within } from '../../base/settle.ts';
import { describeNetworkError } from '../../base/errors.ts';
import { type Json, equal, received } from '../../base/json.ts';
import { isProgrammingError } from '../../base/mistake.ts';
import { Refusal } from '../../node/program.ts';
import { type Access, NeverSent } from '../../cluster/access.ts';
import { OperationLog } from '../exchanges/operation-log.ts';
import { addCountedTraffic } from '../exchanges/traffic.ts';
import type { ExchangeWatch } from '../exchanges/watch.ts';
import { withSession } from '../http/callable-name.ts';
import { assertLoggedIn } from '../http/login-redirects.ts';
import { HttpRefusal } from '../http/users.ts';
import { type ConnectionLife, type Slot, borrowSlot } from './kept-connections.ts';
import { type Visit, duringVisit } from '../visit.ts';

/** The argument of `connect`: access to the client's node, and the client's name, clock and random number generator. */
export type Session<Port extends string = string> = Access<Port> &
  Pick<ClientContext, 'process' | 'session' | 'random'> & {
    /** An object that identifies the run. Use it as the key of a WeakMap to share state between the run's clients. */
    readonly run: object;
    /** Aborts when the client's connection closes. Use it to end work that outlives an operation. */
    readonly signal: AbortSignal;
    /** Returns the time in milliseconds on the harness's monotonic clock. Use it to measure durations. */
    readonly now: () => number;
    /** Waits for `ms` milliseconds. In the simulator, the time is simulated. */
    readonly sleep: (ms: number) => Promise<void>;
  };

/**
 * The argument of a client function: the operation's key and value, the connection, and access to the node.
 * @example
 * async function write({ put, key, value }: Call<number>) {
 *   await put('http', `/keys/${key}`, value);
 * }
 */
export type Call<Value = Json, Connection = unknown, Port extends string = string> = Session<Port> & {
  /** The operation's key as a string. With a `running` cluster, it begins with the id of the run. */
  readonly key: string;
  /** The operation's argument, such as the number to write. Null if the operation has no argument. */
  readonly value: Value;
  /** The value that the target's `connect` returned, such as a driver's client. */
  readonly connection: Connection;
};

/**
 * A client function that performs one operation. It is declared as a method, so that it may name the type of its value:
 * `({ value }: Call<number>) => …`.
 */
export type Perform<Value, Connection, Port extends string> = {
  perform(call: Call<Value, Connection, Port>): unknown;
}['perform'];

/**
 * A client as one function per operation name. Each returns the operation's result, or nothing to keep its argument as
 * the result.
 */
export interface Operations<Connection = unknown, Port extends string = string> {
  /** Internal: never set. It tells the compiler that an object with a spread of these may have any function. */
  readonly 'is open'?: never;
  /** Performs a compare-and-set, and returns whether the comparison succeeded. */
  readonly cas?: Perform<readonly [expected: Json, next: Json], Connection, Port>;
  readonly [f: string]: Perform<Json, Connection, Port> | undefined;
}

export interface Driver<Connection = unknown, Port extends string = string> {
  /** Opens a driver's connection before a client's first operation. It must not change the system's data. */
  connect?(this: void, session: Session<Port>): Connection | Promise<Connection>;
  /** Closes a connection that `connect` opened. */
  disconnect?(this: void, connection: Connection): unknown;
  /**
   * How long a connection lasts. With `replaced` (default), a client closes its connection after an error and opens a
   * new connection. With `kept`, each client's connection lasts for the whole run, as in an application. With `shared`,
   * all clients of a node use one connection for the whole run.
   */
  readonly connections?: ConnectionLife;
}

const definitions = new WeakMap<ClientFactory, { operations: Operations; driver: Driver }>();

/** The parts of a run that look for bugs in the client's functions. */
export interface ClientObservers {
  readonly results?: ResultValidator;
  readonly exchanges?: ExchangeWatch | undefined;
}

export function clientOf(
  operations: Operations,
  driver: Driver,
  observers: ClientObservers = {},
): ClientFactory {
  const factory: ClientFactory = (context) => new OperationsClient(operations, driver, context, observers);
  definitions.set(factory, { operations, driver });
  return factory;
}

/** The functions of a client. Undefined unless `clientOf` has made it. */
export function findFunctions(factory: ClientFactory | undefined): Operations | undefined {
  return factory && definitions.get(factory)?.operations;
}

/** The same client, whose functions report to `observers`. A client that `clientOf` has not made stays as it is. */
export function withObservers(factory: ClientFactory, observers: ClientObservers): ClientFactory {
  const definition = definitions.get(factory);
  return definition === undefined ? factory : clientOf(definition.operations, definition.driver, observers);
}

class OperationsClient implements Client {
  readonly #operations: Operations;
  readonly #driver: Driver;
  readonly #context: ClientContext;
  readonly #outside: NonNullable<ClientContext['outside']>;
  readonly #slot: Slot;
  readonly #observers: ClientObservers;
  #connection: unknown;

  constructor(operations: Operations, driver: Driver, context: ClientContext, observers: ClientObservers) {
    if (context.outside === undefined)
      throw new TypeError('`client: { … }` needs a system created by service(), compose() or running()');
    this.#operations = operations;
    this.#driver = driver;
    this.#context = context;
    this.#observers = observers;
    this.#outside = context.outside;
    const { slot, giveBack } = borrowSlot(context.outside.system, context.node, driver);
    this.#slot = slot;
    context.outside.onClose(giveBack);
  }

  async invoke(invocation: Invocation, timeoutMs: number): Promise<Completion> {
    const { node } = this.#context;
    const { results, exchanges } = this.#observers;
    const code = this.#operations[invocation.f];
    const index = this.#outside.findInvocationIndex() ?? -1;
    const log = exchanges?.begin(index < 0 ? undefined : index, node);
    let completion: Completion | undefined;
    try {
      // A copy, because a function may fill in the steps of a transaction, and the history holds the original.
      const given = received(invocation.value);
      const returned = await this.#perform(invocation, given, timeoutMs, log);
      // A function that returns nothing may have filled in its argument instead.
      const result = returned === undefined && !equal(given, invocation.value) ? given : returned;
      results?.returned(invocation, result, code);
      // The checkers must see the value exactly as the history file stores it.
      const value = result === undefined ? invocation.value : (JSON.parse(JSON.stringify(result)) as Json);
      completion = { type: 'ok', value, node };
      return completion;
    } catch (error) {
      if (isProgrammingError(error)) throw error;
      if (error instanceof Refusal) results?.refused(invocation.f);
      else this.#outside.moveOn();
      const hadNoEffect = error instanceof Refusal || error instanceof NeverSent;
      const type = hadNoEffect ? 'fail' : 'info';
      const failure: Completion = { type, error: describeNetworkError(error), node };
      completion = failure;
      return failure;
    } finally {
      if (log !== undefined) exchanges?.end(log, invocation, completion, code);
    }
  }

  async #perform(
    { f, key = '' }: Invocation,
    value: Json,
    timeoutMs: number,
    log?: OperationLog,
  ): Promise<unknown> {
    const context = this.#context;
    const { system } = this.#outside;
    const perform = this.#operations[f];
    if (perform === undefined)
      throw new TypeError(
        `the client has no function "${f}", only ${Object.keys(this.#operations).join(', ')}`,
      );
    const { sockets } = this.#slot;
    const access = system.access(context.node, timeoutMs);
    // One object with the spread at its end: V8 takes microseconds to add a field after a spread.
    const call = {
      key: system.keyPrefix + keyText(key),
      value,
      connection: this.#connection,
      run: system,
      signal: sockets.closed.signal,
      process: context.process,
      random: context.random,
      now: () => context.now(),
      sleep: (ms: number) => context.sleep(ms),
      ...access,
    } as Call & { connection: unknown };
    if (call.connection === undefined && this.#driver.connect !== undefined) {
      const { key: _key, value: _value, connection: _connection, ...session } = call;
      call.connection = this.#connection = await this.#ensureConnected(session);
    }
    const visit: Visit = { access, harmless: 0, log };
    let isRetried = false as boolean;
    const onDriverRetry = (): void => {
      isRetried = true;
      // A target that keeps its connections tests the driver too, with its retries.
      if (log !== undefined && !this.#keepsConnections) this.#observers.exchanges?.noteDriverRetry(log, f);
    };
    try {
      const result = await sockets.during(f, () => this.#call(perform, call, visit), onDriverRetry);
      assertLoggedIn(system, f, visit);
      return result;
    } catch (error) {
      if (!(error instanceof NeverSent || error instanceof HttpRefusal)) throw error;
      // A plain Error makes the outcome unknown. On a shared connection, sent bytes may belong to any client.
      if (sockets.hasSent(visit.harmless) || this.#driver.connections === 'shared')
        throw new Error(`${error.message}, after a part of the operation was sent`, { cause: error });
      visit.isOver = true;
      throw error;
    } finally {
      // Where no exchange was recorded, or the driver has resent one unseen, the sockets' counters show what was sent.
      if (log !== undefined && (log.exchanges.length === 0 || isRetried))
        for (const traffic of sockets.listTraffic()) addCountedTraffic(log, traffic);
    }
  }

  get #keepsConnections(): boolean {
    return (this.#driver.connections ?? 'replaced') !== 'replaced';
  }

  #call<Argument extends Session>(
    code: (argument: Argument) => unknown,
    argument: Argument,
    visit: Visit,
  ): Promise<unknown> {
    const hasSent = (): boolean => this.#slot.sockets.hasSent();
    return withSession(this.#outside.system.users, this.#context.session, hasSent, (session) =>
      duringVisit(visit, () => code(Object.assign(argument, { session }))),
    );
  }

  /** Connects within the operation's timeout, so that a failure can be reported as `NeverSent`. */
  async #ensureConnected(session: Session): Promise<unknown> {
    const { connect } = this.#driver;
    const slot = this.#slot;
    if (connect === undefined || slot.isConnected) return slot.connection;
    if (slot.connection === undefined) {
      if (this.#outside.system.isKilled(session.id)) throw new NeverSent(`${session.id} is down`);
      // This log is not stored. It only shows which nodes the driver reaches.
      const { exchanges } = this.#observers;
      const visit = { access: session, harmless: 0, log: exchanges && new OperationLog(exchanges) };
      slot.connection = slot.sockets.during('connect', async () =>
        withErrorListener(await this.#call(connect, session, visit)),
      );
      // A slot that outlives its client must not keep a failure.
      const forgetFailure = (): void => {
        if (this.#keepsConnections) slot.connection = undefined;
      };
      slot.connection.then(() => (slot.isConnected = true), forgetFailure);
    }
    try {
      return await within(session.timeoutMs, slot.connection);
    } catch (error) {
      if (isProgrammingError(error)) throw error;
      throw new NeverSent(`no connection: ${describeNetworkError(error)}`, { cause: error });
    }
  }
}

/** Adds an `error` listener. Drivers emit that event for a broken connection, and it would crash the harness. */
function withErrorListener(connection: unknown): unknown {
  // Not `instanceof`: ioredis only copies the methods of EventEmitter.
  const emitter = connection as Partial<EventEmitter> | null | undefined;
  if (emitter?.listenerCount?.('error') === 0) emitter.on?.('error', () => undefined);
  return connection;
}
