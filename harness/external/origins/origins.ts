/**
 * Finds the operation and the user's line behind each statement, by pairing the responses that a proxy has seen with
 * the promises that an instance has settled (README.md). An ambiguous statement gets no origin.
 */
import type { Socket } from 'node:net';
import { getOrInsert } from '../../base/collections.ts';
import { SCRIPT } from '../../base/loading/compile.ts';
import { callers } from '../../client/caller.ts';
import type { Position } from '../../cluster/application.ts';
import type { Statement } from '../../history/external/statement.ts';
import { findPosition } from '../../databases/statements/connection.ts';
import { FramePicker } from './frame-picker.ts';
import { findCommonFrames } from './frames.ts';
import { END, type Cause, type Notes, type Settled, type Write } from './recorder.ts';
import { nameAccepted, nameDialled } from '../../cluster/links/connection-name.ts';
import { followSentRequests, whenConnected } from './requests.ts';

/** How many requests, connections, and notes of one connection are kept. Older ones are forgotten. */
const KEPT_MAX = 50_000;
/** The longest chain of requests between instances that is followed. */
const HOPS_MAX = 10;

type Origin = Pick<Statement, 'operation' | 'line' | 'copyOf'>;

interface Connection {
  /** A token that identifies the instance's process. */
  readonly process: object;
  readonly number: number;
  readonly writes: Write[];
  readonly settled: Settled[];
  /** The notes are complete up to this read. */
  read: number;
  /** The statements that have not been paired yet, oldest first. */
  readonly waiting: Entry[];
}

interface Entry {
  readonly statement: Statement;
  /** Its place among all statements, in the order of their responses. */
  readonly order: number;
  readonly position: Position;
  /** The instance's writes that have carried the statement. */
  writes: readonly Write[];
  origin?: Origin;
}

export class Origins {
  /** For each request: the index of the operation that sent it, the request that caused it, or null for neither. */
  readonly #causeByRequest = new Map<string, number | string | null>();
  /** For each connection that a proxy has dialled, the client's connection that it relays. */
  readonly #relayed = new Map<string, string>();
  readonly #latestRequestByConnection = new Map<string, string>();
  readonly #connections = new Map<string, Connection>();
  readonly #connectionsWithWaiting = new Set<Connection>();
  readonly #orphansByText = new Map<string, (Entry & { readonly process: object })[]>();
  readonly #framePicker = new FramePicker();
  readonly #onUnknownConnections: Entry[] = [];
  #nextOrder = 0;

  /** Notes the operation behind each request of this process, until the returned function is called. */
  followClients(): () => void {
    return followSentRequests(
      () => callers.getStore()?.index ?? null,
      (request, operation) => this.#addRequest(request, operation),
    );
  }

  /** Call when a proxy passes on a client's connection, or sends a copy of its latest request. */
  relay(inbound: Socket, outbound: Socket, isCopy: boolean): void {
    const client = nameAccepted(inbound);
    const original = this.#latestRequestByConnection.get(client);
    whenConnected(outbound, () => {
      if (!isCopy) setBounded(this.#relayed, nameDialled(outbound), client);
      else if (original !== undefined) this.#addRequest(`${nameDialled(outbound)}#1`, original);
    });
  }

  add({ connections, requests }: Notes, process: object): void {
    for (const [request, cause] of requests) this.#addRequest(request, cause);
    for (const { name, number, read, writes, settled } of connections) {
      let connection = this.#connections.get(name);
      if (connection?.process !== process || connection.number !== number) {
        connection = { process, number, read, writes: [], settled: [], waiting: [] };
        setBounded(this.#connections, name, connection);
      }
      connection.read = read;
      if (connection.writes.length > KEPT_MAX) connection.writes.length = connection.settled.length = 0;
      for (const write of writes) connection.writes.push(write);
      for (const promise of settled) {
        connection.settled.push(promise);
        this.#framePicker.learn(promise.frames ?? []);
      }
    }
  }

  /**
   * Takes statements in the order of their responses, and returns them with their origins. Those whose notes may still
   * come are returned by a later call, unless this is the last.
   */
  join<Item extends Statement>(
    statements: readonly Item[],
    isLast: boolean,
    locate: (statement: Item) => Position | undefined = findPosition,
  ): (readonly [Item, Origin])[] {
    const done: Pick<Entry, 'statement' | 'order' | 'origin'>[] = [];
    // A statement waits for the first notes of its connection during one call only, as it may not come from Node.
    for (const entry of this.#onUnknownConnections.splice(0)) {
      if (this.#connections.has(entry.position.ports)) this.#enqueue(entry);
      else done.push(entry);
    }
    for (const statement of statements) {
      const position = locate(statement);
      const order = this.#nextOrder++;
      const isTraceable = position !== undefined && (!isLast || this.#connections.has(position.ports));
      if (isTraceable) this.#enqueue({ statement, order, position, writes: [] });
      else done.push({ statement, order });
    }
    // Older connections go first, so that an orphan is known before its copy.
    for (const connection of [...this.#connectionsWithWaiting].sort((a, b) => a.number - b.number)) {
      const { waiting } = connection;
      while (waiting.length > 0 && (isLast || findResponseEnd(waiting[0]) <= connection.read))
        for (const entry of this.#pairNextRead(connection)) done.push(entry);
      if (waiting.length === 0) this.#connectionsWithWaiting.delete(connection);
    }
    if (isLast) {
      for (const orphan of [...this.#orphansByText.values()].flat()) done.push(orphan);
      this.#orphansByText.clear();
    }
    done.sort((a, b) => a.order - b.order);
    return done.map(({ statement, origin = {} }) => [statement as Item, origin]);
  }

  #enqueue(entry: Entry): void {
    const connection = this.#connections.get(entry.position.ports);
    if (connection === undefined) return void this.#onUnknownConnections.push(entry);
    connection.waiting.push(entry);
    this.#connectionsWithWaiting.add(connection);
  }

  /** Pairs the oldest statements with the promises of their read. Returns them, unless they have become orphans. */
  #pairNextRead(connection: Connection): Entry[] {
    const { waiting, writes, settled, process } = connection;
    const read = findReadThatReaches(findResponseEnd(waiting[0]), connection);
    const entries = removeWhile(waiting, (entry) => findResponseEnd(entry) <= read);
    removeWhile(writes, ({ end }) => end <= entries[0].position.bytes[0]);
    for (const entry of entries) entry.writes = findWritesAt(entry.position, writes);
    // The driver's promise for a statement is created before the statement is sent, and settled afterwards.
    const lastReadBeforeSending = writes.at(0)?.read ?? END;
    const promises = removeWhile(settled, (promise) => promise.read <= read)
      .filter((promise) => promise.read > lastReadBeforeSending)
      .filter((promise) => entries.some((entry) => predates(promise, entry)));
    if (promises.length === 0 && read === END) {
      for (const entry of entries)
        getOrInsert(this.#orphansByText, entry.statement.text, () => []).push({ ...entry, process });
      return [];
    }
    const isOneToOne =
      promises.length === entries.length && promises.every((promise, at) => predates(promise, entries[at]));
    if (isOneToOne) entries.forEach((entry, at) => this.#assignOrigin(entry, [promises[at]], process));
    else if (promises.length > entries.length)
      for (const entry of entries) this.#assignOrigin(entry, promises, process);
    return entries;
  }

  #assignOrigin(entry: Entry, candidates: readonly Settled[], process: object): void {
    // A promise without a stack could be a pool's promise to another caller, unless a write has the same cause.
    const mayBeUnrelated = ({ frames, cause }: Settled): boolean =>
      !frames && !entry.writes.some((write) => write.cause === cause);
    if (candidates.some(mayBeUnrelated)) return;
    entry.origin = this.#findCommonOrigin(candidates);
    if (candidates.length === 1) this.#adoptOrphans(entry, candidates[0], process);
  }

  /**
   * If the entry's promise existed when an orphan with the same text was sent, the driver has sent both for one call.
   * They then share the origin, and each is marked as a copy of the one before. A driver tries once per connection.
   */
  #adoptOrphans(entry: Entry, promise: Settled, process: object): void {
    const { origin } = entry;
    const attempts: Entry[] = [];
    for (const orphan of this.#orphansByText.get(entry.statement.text) ?? []) {
      if (orphan.process !== process || orphan.origin !== undefined) continue;
      const isOtherConnection =
        orphan.statement.connection !== entry.statement.connection &&
        !attempts.some(({ position }) => position.ports === orphan.position.ports);
      const isSameCall = orphan.writes.some(
        ({ order, cause }) => promise.order < order && (cause ?? promise.cause) === promise.cause,
      );
      if (isOtherConnection && isSameCall) attempts.push(orphan);
    }
    for (const [at, attempt] of [...attempts, entry].entries())
      attempt.origin =
        at === 0 ? { ...origin } : { ...origin, copyOf: attempts[at - 1].statement.connection };
  }

  #findCommonOrigin(promises: readonly Settled[]): Origin {
    const operations = new Set(promises.map(({ cause }) => this.#findOperation(cause)));
    const operation = operations.size === 1 ? [...operations][0] : undefined;
    const frames = findCommonFrames(promises.map((promise) => promise.frames ?? []));
    const frame = this.#framePicker.pick(frames);
    // Reports get published, and a source map can name any file.
    const line = frame && SCRIPT.test(frame.file) && { column: 1, ...frame };
    return { ...(operation !== undefined && { operation }), ...(line && { line }) };
  }

  #findOperation(start: Cause): Origin['operation'] {
    let cause: Cause | number = start;
    // Ports are used again, so the chain could be a circle.
    for (let hops = 0; typeof cause === 'string' && hops < HOPS_MAX; hops++) {
      const [connection, number]: string[] = cause.split('#');
      cause = this.#causeByRequest.get(`${this.#relayed.get(connection) ?? connection}#${number}`);
    }
    return typeof cause === 'string' ? undefined : cause;
  }

  #addRequest(request: string, cause: number | string | null): void {
    const [connection] = request.split('#');
    setBounded(this.#causeByRequest, request, cause);
    setBounded(this.#latestRequestByConnection, connection, request);
    this.#relayed.delete(connection);
  }
}

const findResponseEnd = ({ position }: Entry): number => position.received ?? END;

const predates = (promise: Settled, { writes }: Entry): boolean =>
  writes.some(({ order }) => promise.order < order);

/** The first noted read that has received the stream up to this byte, or END if the connection ended before. */
function findReadThatReaches(byte: number, { writes, settled, read: latestRead }: Connection): number {
  const reaches = ({ read }: Write | Settled): boolean => read >= byte;
  const fallback = latestRead >= byte ? latestRead : END;
  return Math.min(writes.find(reaches)?.read ?? fallback, settled.find(reaches)?.read ?? fallback);
}

function findWritesAt({ bytes: [startByte, endByte] }: Position, writes: readonly Write[]): Write[] {
  const first = writes.findIndex(({ end }) => end > startByte);
  const last = writes.findIndex(({ end }) => end >= endByte);
  return last < 0 ? [] : writes.slice(first, last + 1);
}

function removeWhile<T>(list: T[], matches: (item: T) => boolean): T[] {
  const end = list.findIndex((item) => !matches(item));
  return list.splice(0, end < 0 ? list.length : end);
}

/** Sets the entry as the youngest, and now and then drops the older half. */
function setBounded<T>(map: Map<string, T>, key: string, value: T): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > 2 * KEPT_MAX) for (const old of [...map.keys()].slice(0, KEPT_MAX)) map.delete(old);
}
