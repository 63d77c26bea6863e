/**
 * Finds the handler for a client's request: one of the program's, or one of the harness's under `_/`. All runtimes
 * share this router. Only the transport differs: HTTP in client-port.ts, events in harness/simulator.
 */
import { inspect } from 'node:util';
import type { Json, JsonObject } from '../base/json.ts';
import { messageOf } from '../base/errors.ts';
import { atFunction, describeValue, isProgrammingError, describeThrown } from '../base/mistake.ts';
import { placeName, userPlaceIn } from '../base/stack.ts';
import { numberNonces, tallyProbes } from './network/heard-probes.ts';
import type { PeerNetwork } from './network/network.ts';
import { Refusal, type RequestHandler, type RunningNode } from './program.ts';
import type { NodeClients, NodeClock, NodeDisk, NodeId, NodeLog } from './program.ts';

const PINGS_MAX = 100;

export interface RouterOptions {
  readonly id: NodeId;
  readonly network: Pick<PeerNetwork, 'probe' | 'heard' | 'connections' | 'hangUp'>;
  readonly clock: NodeClock;
  readonly disk: NodeDisk;
  /** Part of the answer to `_/health`. Changes when the node restarts. */
  readonly identity: JsonObject;
  /** Additional probes, by their full name, such as `_/points`. */
  readonly probeHandlers?: Readonly<Record<string, RequestHandler>>;
}

/** Describes the bug in the program that caused this error. Undefined if the error does not point to a bug. */
export function findProgramBug(error: unknown): string | undefined {
  if (error instanceof Refused || error instanceof NoAnswer) return error.mistake;
  return isProgrammingError(error) ? `a handler threw: ${describeThrown(error)}` : undefined;
}

/** For each log, the handlers whose stack trace was logged already. A trace for every request would fill the disk. */
const tracedPaths = new WeakMap<NodeLog, Set<string>>();
/** For each log, how often each handler has thrown an error that may be deliberate. */
const failureCounts = new WeakMap<NodeLog, Map<string, number>>();
/** A handler that keeps failing can fail the run, so its tenth error is logged with a stack trace, which is costly. */
const TRACED_FAILURE_NUMBER = 10;

/**
 * Logs that a handler threw. A program may throw on purpose, to say that the outcome is unknown. But a built-in error,
 * such as a TypeError, is a bug whatever the faults did, so its entry fails the run.
 */
export function logThrown(log: NodeLog, path: string, error: unknown): void {
  const fields = { path, error: messageOf(error) };
  if (isProgrammingError(error)) logBug(log, fields, error);
  else logFailure(log, fields, error);
}

type ErrorFields = { readonly path: string; readonly error: string };

function logBug(log: NodeLog, fields: ErrorFields, error: unknown): void {
  const traced = tracedPaths.getOrInsertComputed(log, () => new Set());
  if (traced.has(fields.path)) {
    log.error('handler-threw', fields);
    return;
  }
  traced.add(fields.path);
  const stack = inspect(error);
  const place = userPlaceIn(stack);
  log.error('handler-threw', { ...fields, ...(place && { at: placeName(place) }), stack });
}

function logFailure(log: NodeLog, fields: ErrorFields, error: unknown): void {
  const counts = failureCounts.getOrInsertComputed(log, () => new Map());
  const count = (counts.get(fields.path) ?? 0) + 1;
  counts.set(fields.path, count);
  // A message about an assertion may fail the run at once (checkers/standard/log-patterns.ts).
  const isEarlyAssertion = count < TRACED_FAILURE_NUMBER && /assertion/i.test(fields.error);
  const isTraced = count === TRACED_FAILURE_NUMBER || isEarlyAssertion;
  const stack = isTraced && error instanceof Error ? error.stack : undefined;
  log.warn('request-failed', stack === undefined ? fields : { ...fields, stack });
}

/** A refusal with an HTTP status, made before the program sees the request. */
export class Refused extends Refusal {
  readonly status: number;
  mistake: string | undefined;

  constructor(status: number, message: string, details: JsonObject = {}) {
    super(message, details);
    this.status = status;
  }
}

const NON_JSON_TYPES: ReadonlySet<string> = new Set(['undefined', 'function', 'symbol', 'bigint']);

/** The handler's answer is not JSON. The request may have had an effect. */
class NoAnswer extends TypeError {
  readonly mistake: string;

  constructor(path: string, answer: unknown, handler: RequestHandler) {
    const what = `the handler '${path}' gave ${describeValue(answer)}`;
    super(`${what}, which is no JSON`);
    this.mistake = `${what}${atFunction(handler)}, which is not a JSON value: return null for an empty response`;
  }
}

export function encodeAnswer<T>(
  path: string,
  handler: RequestHandler,
  answer: unknown,
  encode: (answer: Json) => T,
): T {
  if (NON_JSON_TYPES.has(typeof answer) || answer instanceof Map || answer instanceof Set)
    throw new NoAnswer(path, answer, handler);
  try {
    return encode(answer as Json);
  } catch {
    throw new NoAnswer(path, answer, handler);
  }
}

export class RequestRouter implements NodeClients {
  readonly #options: RouterOptions;
  readonly #probeHandlers: ReadonlyMap<string, RequestHandler>;
  #handlers: ReadonlyMap<string, RequestHandler> | undefined;
  #program: RunningNode | undefined;
  #diskProbes = 0;

  constructor(options: RouterOptions) {
    this.#options = options;
    const { network } = options;
    this.#probeHandlers = new Map<string, RequestHandler>([
      ['_/status', () => this.#status()],
      ['_/health', () => this.#health()],
      ['_/ping', ({ to, nonce, times }) => this.#ping(to, parseNonces(nonce, times))],
      [
        '_/heard',
        ({ nonce, times }) => tallyProbes(parseNonces(nonce, times).map((id) => network.heard(id))),
      ],
      ['_/disk', ({ file, offset }) => this.#disk(file, offset)],
      ['_/connections', () => network.connections()],
      ['_/hang-up', ({ to }) => withPeer(to, (peer) => ({ closed: network.hangUp(peer) }))],
      ...Object.entries(options.probeHandlers ?? {}),
    ]);
  }

  serve(handlers: Readonly<Record<string, RequestHandler>>): void {
    this.#handlers = new Map(Object.entries(handlers));
  }

  /** Tells the router that the program has started. From now on, the node is healthy and has a status. */
  started(program: RunningNode): void {
    this.#program = program;
  }

  isProbe(name: string): boolean {
    return this.#probeHandlers.has(name);
  }

  find(name: string): RequestHandler {
    const handler = this.#probeHandlers.get(name) ?? this.#handlers?.get(name);
    if (handler !== undefined) return handler;
    const refused =
      this.#handlers === undefined
        ? new Refused(503, `${this.#options.id} does not serve yet`)
        : new Refused(404, `no handler '${name}'`, { handlers: this.names });
    // A missing handler is a bug only once the program has started.
    if (this.#program !== undefined) refused.mistake = this.#describeMissingHandler(name, this.#program);
    throw refused;
  }

  #describeMissingHandler(name: string, program: RunningNode): string {
    const served = this.#handlers === undefined ? 'nothing' : `only ${this.names.join(', ')}`;
    // Any function of the program leads the user to the file in which the handler is missing.
    const anyHandler = this.#handlers?.values().next().value;
    const place = atFunction(anyHandler ?? Reflect.get(program, 'status'));
    return (
      `the nodes have no handler '${name}' and serve ${served}${place}: add the handler to clients.serve({ … ` +
      '}), or change the name that the client calls'
    );
  }

  get names(): string[] {
    return [...(this.#handlers?.keys() ?? [])];
  }

  get role(): string | undefined {
    return this.#program?.status().role;
  }

  #requireStarted(): RunningNode {
    if (this.#program === undefined) throw new Refused(503, `${this.#options.id} is starting`);
    return this.#program;
  }

  #health(): Json {
    this.#requireStarted();
    const { id, clock, identity } = this.#options;
    return { healthy: true, node: id, wall: clock.wall(), ...identity };
  }

  #status(): JsonObject {
    const status = this.#requireStarted().status();
    // Simulations ask for the status all the time, and this loop is faster than `defined`.
    const fields: Record<string, Json> = {};
    for (const name of Object.keys(status)) {
      const value = status[name];
      if (value !== undefined) fields[name] = value;
    }
    return fields;
  }

  #ping(to: Json | undefined, nonces: readonly string[]): Json {
    return withPeer(to, (peer) => {
      for (const nonce of nonces) this.#options.network.probe(peer, nonce);
      return { sent: true };
    });
  }

  #disk(file: Json | undefined, offset: Json | undefined): Promise<JsonObject> {
    if (file === undefined) return this.#probeDisk();
    if (typeof file !== 'string' || typeof offset !== 'number')
      throw new Refused(400, 'expected a text file and a number offset, or neither');
    return this.#readByte(file, offset);
  }

  async #probeDisk(): Promise<JsonObject> {
    const { disk, clock } = this.#options;
    // Uses a new file each time, because a file stays unusable after one failure (durable-file.ts).
    const name = `disk-probe-${this.#diskProbes++}`;
    const begun = clock.monotonic();
    const ms = (): number => clock.monotonic() - begun;
    try {
      await disk.replace(name, new TextEncoder().encode('probe'));
      await disk.read(name);
      await disk.remove(name);
    } catch (error) {
      return { written: false, ms: ms(), error: messageOf(error) };
    }
    return { written: true, ms: ms() };
  }

  async #readByte(file: string, offset: number): Promise<JsonObject> {
    const bytes = await this.#options.disk.read(file);
    return { byte: bytes?.[offset] ?? null };
  }
}

function withPeer(to: Json | undefined, act: (peer: NodeId) => Json): Json {
  if (typeof to !== 'string') throw new Refused(400, 'expected a text to');
  try {
    return act(to);
  } catch (error) {
    throw new Refused(400, messageOf(error));
  }
}

/** The nonces of a probe request: `nonce` itself, or with `times` the series `nonce#0`, `nonce#1`, … */
function parseNonces(nonce: Json | undefined, times: Json | undefined): string[] {
  if (typeof nonce !== 'string') throw new Refused(400, 'expected a text nonce');
  if (times === undefined) return [nonce];
  if (typeof times !== 'number' || !(times >= 1 && times <= PINGS_MAX))
    throw new Refused(400, `expected times from 1 to ${PINGS_MAX}`);
  return numberNonces(nonce, times);
}
