/**
 * Finds the operation and the user's line behind each statement of a Node application. The proxy knows at which byte of
 * a connection each response ends, and the instances note the promises that they settle there (recorder.ts). Responses
 * come in order, so those of one read are paired with its promises. Whatever is ambiguous gets no origin.
 */
import type { Socket } from 'node:net';
import { getOrInsert } from '../../base/collections.ts';
import { SCRIPT } from '../../base/loading/compile.ts';
import { type StackFrame, isOfPackage, placeName } from '../../base/stack.ts';
import { callers } from '../../client/caller.ts';
import type { Position } from '../../cluster/application.ts';
import type { Statement } from '../../history/external/statement.ts';
import { findPosition } from '../../databases/statements/connection.ts';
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
  /** Stands for the instance's process. */
  readonly process: object;
  readonly number: number;
  readonly writes: Write[];
  readonly settled: Settled[];
  read: number;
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
  /** By name: the operation that has sent the request, or the request that has caused it. */
  readonly #requests = new Map<string, number | string | null>();
  /** For each connection that a proxy has dialled, the client's connection that it relays. */
  readonly #relayed = new Map<string, string>();
  /** The latest request on each connection. */
  readonly #latest = new Map<string, string>();
  readonly #connections = new Map<string, Connection>();
  /** The lines that have several callers. Most applications send all statements through one, which tells nothing. */
  readonly #helperLines = new Set<string>();
  /** The first caller that was seen for each line. */
  readonly #callers = new Map<string, string>();
  /** For each frame in a library, the different stacks that have it. */
  readonly #stacks = new Map<string, Set<string>>();
  /** The statements on connections of which no instance has told yet. */
  #unmatched: Entry[] = [];
  #count = 0;
  readonly #withWaiting = new Set<Connection>();
  /** By text: the statements whose callers went on waiting when their connections ended. A driver may resend them. */
  readonly #orphans = new Map<string, (Entry & { readonly process: object })[]>();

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
    const original = this.#latest.get(client);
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
        this.#learnHelpers(promise.frames ?? []);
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
    const unmatched = this.#unmatched.splice(0);
    const enter = (entry: Entry, mayWait: boolean): void => {
      const connection = this.#connections.get(entry.position.ports);
      if (connection !== undefined) {
        connection.waiting.push(entry);
        this.#withWaiting.add(connection);
      } else if (mayWait) this.#unmatched.push(entry);
      else done.push(entry);
    };
    for (const entry of unmatched) enter(entry, false);
    for (const statement of statements) {
      const position = locate(statement);
      const order = this.#count++;
      if (position === undefined) done.push({ statement, order });
      else enter({ statement, order, position, writes: [] }, !isLast);
    }
    // A copy comes on a later connection than its original.
    for (const connection of [...this.#withWaiting].sort((a, b) => a.number - b.number)) {
      while (connection.waiting.length > 0 && (isLast || findEnd(connection.waiting[0]) <= connection.read))
        for (const entry of this.#pairNextRead(connection)) done.push(entry);
      if (connection.waiting.length === 0) this.#withWaiting.delete(connection);
    }
    if (isLast) {
      for (const orphan of [...this.#orphans.values()].flat()) done.push(orphan);
      this.#orphans.clear();
    }
    done.sort((a, b) => a.order - b.order);
    return done.map(({ statement, origin = {} }) => [statement as Item, origin]);
  }

  /** Pairs the oldest statements with the promises of the read that has completed their responses. */
  #pairNextRead({ waiting, writes, settled, process, ...connection }: Connection): Entry[] {
    // Find the first read that reaches the end of the oldest response. Reads are identified by the bytes read so far.
    const isAfter = ({ read }: Write | Settled): boolean => read >= findEnd(waiting[0]);
    const last = connection.read < findEnd(waiting[0]) ? END : connection.read;
    const read = Math.min(writes.find(isAfter)?.read ?? last, settled.find(isAfter)?.read ?? last);
    const entries = removeWhile(waiting, (entry) => findEnd(entry) <= read);
    removeWhile(writes, ({ end }) => end <= entries[0].position.bytes[0]);
    for (const entry of entries) {
      const [startByte, endByte] = entry.position.bytes;
      const firstWrite = writes.findIndex(({ end }) => end > startByte);
      const lastWrite = writes.findIndex(({ end }) => end >= endByte);
      entry.writes = lastWrite < 0 ? [] : writes.slice(firstWrite, lastWrite + 1);
    }
    // A promise that is younger than the statement, or was settled before it, is not the driver's promise for it.
    const fits = (promise: Settled, entry: Entry): boolean =>
      entry.writes.some(({ order }) => promise.order < order);
    const readBefore = writes.at(0)?.read ?? END;
    const calls = removeWhile(settled, (promise) => promise.read <= read).filter(
      (promise) => promise.read > readBefore && entries.some((entry) => fits(promise, entry)),
    );
    if (calls.length === 0 && read === END) {
      for (const entry of entries)
        getOrInsert(this.#orphans, entry.statement.text, () => []).push({ ...entry, process });
      return [];
    }
    const isPaired =
      calls.length === entries.length && calls.every((promise, at) => fits(promise, entries[at]));
    // With more promises than statements, each statement gets only what all the promises agree on.
    const sharedCandidates = calls.length > entries.length ? calls : [];
    for (const [at, entry] of entries.entries()) {
      const candidates = isPaired ? [calls[at]] : sharedCandidates;
      // Without a stack, the promise could be another caller's, unless the context of the write agrees.
      if (
        candidates.some(
          ({ frames, cause }) => !frames && !entry.writes.some((write) => write.cause === cause),
        )
      )
        continue;
      if (candidates.length > 0) entry.origin = this.#findCommonOrigin(candidates);
      if (candidates.length === 1) this.#adoptOrphans(entry, candidates[0], process);
    }
    return entries;
  }

  /** A promise that is older than an earlier copy of its statement shows that the driver has sent both for one call. */
  #adoptOrphans(entry: Entry, call: Settled, process: object): void {
    const { origin } = entry;
    const copies: Entry[] = [];
    for (const orphan of this.#orphans.get(entry.statement.text) ?? []) {
      const { writes, statement, position } = orphan;
      if (
        orphan.process !== process ||
        orphan.origin !== undefined ||
        statement.connection === entry.statement.connection
      )
        continue;
      const isSameCall = writes.some(
        ({ order, cause }) => call.order < order && (cause ?? call.cause) === call.cause,
      );
      if (isSameCall && !copies.some((other) => other.position.ports === position.ports)) copies.push(orphan);
    }
    for (const [at, copy] of [...copies, entry].entries())
      copy.origin = at === 0 ? { ...origin } : { ...origin, copyOf: copies[at - 1].statement.connection };
  }

  /** What all these promises agree on. */
  #findCommonOrigin(calls: readonly Settled[]): Origin {
    const operations = new Set(calls.map(({ cause }) => this.#findOperation(cause)));
    const operation = operations.size === 1 ? [...operations][0] : undefined;
    const frames = findCommonFrames(calls.map((promise) => promise.frames ?? []));
    const frame = this.#pickFrame(frames);
    // Reports get published, and a source map can name any file.
    const line = frame && SCRIPT.test(frame.file) && { column: 1, ...frame };
    return { ...(operation !== undefined && { operation }), ...(line && { line }) };
  }

  /**
   * Picks the frame to report. In the user's code, that is the innermost frame that is not in a shared helper. In a
   * library, all statements pass the same layers, so it is the innermost of the frames that the fewest stacks have.
   */
  #pickFrame(frames: readonly StackFrame[]): StackFrame | undefined {
    if (!frames.some(isOfPackage))
      return frames.find((frame) => !this.#helperLines.has(placeName(frame))) ?? frames.at(0);
    const stackCounts = frames.map((frame) => this.#stacks.get(nameCall(frame))?.size ?? 0);
    return frames[stackCounts.indexOf(Math.min(...stackCounts))];
  }

  #findOperation(start: Cause): Origin['operation'] {
    let cause: Cause | number = start;
    // Ports are used again, so the chain could be a circle.
    for (let hops = 0; typeof cause === 'string' && hops < HOPS_MAX; hops++) {
      const [connection, number]: string[] = cause.split('#');
      cause = this.#requests.get(`${this.#relayed.get(connection) ?? connection}#${number}`);
    }
    return typeof cause === 'string' ? undefined : cause;
  }

  #addRequest(request: string, cause: number | string | null): void {
    const [connection] = request.split('#');
    setBounded(this.#requests, request, cause);
    setBounded(this.#latest, connection, request);
    this.#relayed.delete(connection);
  }

  #learnHelpers(frames: readonly StackFrame[]): void {
    if (frames.some(isOfPackage)) {
      const calls = frames.map(nameCall);
      const stack = calls.join();
      for (const call of calls) getOrInsert(this.#stacks, call, () => new Set()).add(stack);
      return;
    }
    const lines = frames.map(placeName);
    for (const [at, caller] of lines.slice(1).entries())
      if (getOrInsert(this.#callers, lines[at], () => caller) !== caller) this.#helperLines.add(lines[at]);
  }
}

/** A library may be minified, so that one line has many calls. */
const nameCall = (frame: StackFrame): string => `${placeName(frame)}:${frame.column}`;

const findEnd = ({ position }: Entry): number => position.received ?? END;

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
