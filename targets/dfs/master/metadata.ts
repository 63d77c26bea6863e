/**
 * The master's durable state: files, their chunks with versions and leases, and the outcomes of recent changes. One log
 * entry has both the effect and the outcome of a change. So a repeated request gets the same response and has no second
 * effect, even at a later master.
 */
import { equal, type Json } from '../../../harness/base/json.ts';
import { always } from '../../../harness/node/assertions.ts';
import type { NodeId } from '../../../harness/node/program.ts';
import type { Change, Chunk, ChunkId, Located, Moves, Outcome, Ticket } from '../messages.ts';
import { foldersOf, ancestorIsFile, pathIsFolder, missing, taken } from '../paths.ts';

/** An image is checked up to this many files. The check is costly, and small states reveal bugs too. */
const AUDITED_FILES_MAX = 12;

export type Entry = Readonly<{
  /** Counts the masters: each start or change of leader makes a new one. */
  epoch?: number;
  change?: Change;
  chunk?: Chunk;
  answered?: Readonly<{ node: NodeId; ticket: Ticket; outcome: Outcome }>;
}>;

/** A file stays the same object when it is renamed. */
export interface File {
  path: string;
  readonly chunks: ChunkId[];
  /** The offset of each chunk. Only the last chunk can grow, so these never change. */
  readonly starts: number[];
}

interface Session {
  readonly session: number;
  oldest: number;
  readonly outcomes: Map<number, Outcome>;
}

type Observer = (id: ChunkId, before: Chunk | undefined, after: Chunk | undefined) => void;

type Paths = Pick<ReadonlySet<string>, 'has'>;

/** Why no file can be created at this path, if none can. A path is a file or a folder, never both. */
function findConflict(path: string, files: Paths, folders: Paths): string | undefined {
  if (files.has(path)) return taken(path);
  if (folders.has(path)) return pathIsFolder(path);
  const above = foldersOf(path).find((folder) => files.has(folder));
  return above === undefined ? undefined : ancestorIsFile(above, path);
}

function refusal(refused: string | undefined): Outcome | undefined {
  return refused === undefined ? undefined : { refused };
}

export class Metadata {
  readonly #files = new Map<string, File>();
  /** The files under each folder, at any depth. */
  readonly #folders = new Map<string, Set<File>>();
  readonly #chunks = new Map<ChunkId, Chunk>();
  readonly #sessions = new Map<NodeId, Session>();
  readonly #observers: Observer[] = [];
  #epoch = 0;

  get epoch(): number {
    return this.#epoch;
  }

  get files(): ReadonlyMap<string, File> {
    return this.#files;
  }

  get chunks(): ReadonlyMap<ChunkId, Chunk> {
    return this.#chunks;
  }

  observe(observer: Observer): void {
    this.#observers.push(observer);
  }

  under(path: string): File[] {
    return [this.#files.get(path), ...(this.#folders.get(path) ?? [])].filter((file) => file !== undefined);
  }

  /** The chunks of a file from index `from` to before index `to`, counted as by `slice`. */
  locate({ chunks, starts }: File, from = 0, to = chunks.length): Located[] {
    const offsets = starts.slice(from, to);
    return chunks.slice(from, to).flatMap((id, index) => {
      const chunk = this.#chunks.get(id);
      return chunk === undefined ? [] : { chunk, start: offsets[index] };
    });
  }

  lengthOf(file: File): number {
    const last = this.locate(file, -1).at(0);
    return last === undefined ? 0 : last.start + last.chunk.length;
  }

  /** The earlier outcome of a change. Null if its sender has stopped waiting, and undefined if the change is new. */
  outcomeOf(node: NodeId, { session, serial }: Ticket): Outcome | null | undefined {
    const known = this.#sessions.get(node);
    if (known === undefined || known.session < session) return undefined;
    return session < known.session || serial < known.oldest ? null : known.outcomes.get(serial);
  }

  objectionTo(change: Change): Outcome | undefined {
    if (change.f === 'remove') return undefined;
    if (change.f === 'rename') return refusal(this.#objectionToMoves(change.moves));
    const { path, offset } = change;
    if (offset === undefined) return refusal(this.objectionToNew(path));
    const file = this.#files.get(path);
    if (file === undefined) return { refused: missing(path) };
    const length = this.lengthOf(file);
    if (offset === length) return undefined;
    return { refused: `bad-request: "offset" must be ${length}, where the upload ends`, details: { length } };
  }

  objectionToNew(path: string): string | undefined {
    return findConflict(path, this.#files, this.#folders);
  }

  /** A new path must be free before the rename, and must not clash with another new path. */
  #objectionToMoves(moves: Moves): string | undefined {
    const sources = new Set<string>();
    const destinations = new Set<string>();
    const folders = new Set<string>();
    for (const [from, to] of moves) {
      if (!this.#files.has(from) || sources.has(from)) return missing(from);
      const conflict = this.objectionToNew(to) ?? findConflict(to, destinations, folders);
      if (conflict !== undefined) return conflict;
      sources.add(from);
      destinations.add(to);
      for (const folder of foldersOf(to)) folders.add(folder);
    }
    return undefined;
  }

  apply({ epoch, change, chunk, answered }: Entry): void {
    if (epoch !== undefined) always(epoch > this.#epoch || this.#epoch === 0, 'each master has a new epoch');
    this.#epoch = epoch ?? this.#epoch;
    if (chunk !== undefined) this.#update(chunk);
    if (answered !== undefined) this.#remember(answered.node, answered.ticket, answered.outcome);
    if (change?.f === 'add') this.#add(change);
    if (change?.f === 'rename') for (const [from, to] of change.moves) this.#rename(from, to);
    if (change?.f === 'remove') for (const file of this.under(change.path)) this.#remove(file);
  }

  #update(chunk: Chunk): void {
    const { id, version, length, lease } = chunk;
    const before = this.#chunks.get(id);
    always(before !== undefined, 'a removed chunk never returns', { id });
    if (before !== undefined) {
      const hadLease = before.lease !== undefined;
      const leaseChanges = hadLease !== (lease !== undefined);
      const states = { before, after: chunk };
      always(version === before.version + Number(leaseChanges), 'each end of a lease is one version', states);
      const isValidLength = hadLease ? length >= before.length : length === before.length;
      always(isValidLength, 'a chunk only grows, under a lease', states);
      always(!hadLease || leaseChanges, 'a lease keeps its primary and its replicas', states);
      const hasNoNewServer = chunk.servers.every((server) => before.servers.includes(server));
      always(!leaseChanges || hasNoNewServer, 'only current replicas get the next version', states);
    }
    this.#setChunk(id, chunk);
  }

  #add({ path, offset, chunks }: Extract<Change, { f: 'add' }>): void {
    const known = this.#files.get(path);
    const end = known && this.lengthOf(known);
    always(offset === end, 'a file is created once, and grows at its end', { path });
    const file = known ?? { path, chunks: [], starts: [] };
    this.#link(file);
    for (const chunk of chunks) {
      always(!this.#chunks.has(chunk.id), 'a chunk is in one file, once', { id: chunk.id });
      const last = this.#chunks.get(file.chunks[file.chunks.length - 1]);
      always(last?.lease === undefined, 'only the last chunk of a file has a lease', { path });
      file.starts.push(this.lengthOf(file));
      file.chunks.push(chunk.id);
      this.#setChunk(chunk.id, chunk);
    }
  }

  #rename(from: string, to: string): void {
    const file = this.#files.get(from);
    if (file === undefined) throw new Error(`assertion failed: the log renames ${from}, which is missing`);
    this.#unlink(file);
    file.path = to;
    this.#link(file);
  }

  #remove(file: File): void {
    this.#unlink(file);
    for (const id of file.chunks) this.#setChunk(id, undefined);
  }

  #link(file: File): void {
    const isFree = (this.#files.get(file.path) ?? file) === file && !this.#folders.has(file.path);
    always(isFree, 'a path names one file or one folder', { path: file.path });
    this.#files.set(file.path, file);
    for (const folder of foldersOf(file.path)) this.#folders.getOrInsert(folder, new Set()).add(file);
  }

  #unlink(file: File): void {
    this.#files.delete(file.path);
    for (const folder of foldersOf(file.path)) {
      const files = this.#folders.get(folder);
      files?.delete(file);
      if (files?.size === 0) this.#folders.delete(folder);
    }
  }

  #setChunk(id: ChunkId, chunk: Chunk | undefined): void {
    const before = this.#chunks.get(id);
    if (chunk === undefined) this.#chunks.delete(id);
    else {
      always(chunk.servers.length > 0, 'a chunk has a replica', { id });
      this.#chunks.set(id, chunk);
    }
    for (const observer of this.#observers) observer(id, before, chunk);
  }

  #remember(node: NodeId, { session, serial, oldest }: Ticket, outcome: Outcome): void {
    let known = this.#sessions.get(node);
    const isNew = known?.session === session ? !known.outcomes.has(serial) : session > (known?.session ?? 0);
    always(isNew, 'a change is decided once', { node, session, serial });
    if (known?.session !== session) known = { session, oldest, outcomes: new Map() };
    this.#sessions.set(node, known);
    known.outcomes.set(serial, outcome);
    while (known.oldest < oldest) known.outcomes.delete(known.oldest++);
  }

  image(): Entry[] {
    const entries = [...this.#entries()];
    if (this.#files.size <= AUDITED_FILES_MAX) {
      const rebuilt = new Metadata();
      for (const entry of entries) rebuilt.apply(entry);
      always(equal(rebuilt.#summary(), this.#summary()), 'an image rebuilds the whole state');
    }
    return entries;
  }

  #summary(): Json {
    const files = Array.from(this.#files.values(), ({ path, chunks, starts }) => [path, chunks, starts]);
    const sessions = Array.from(this.#sessions, ([node, { outcomes, ...rest }]) => [
      node,
      rest,
      [...outcomes],
    ]);
    const chunks = [...this.#chunks].sort(([a], [b]) => a - b);
    return [this.#epoch, files, chunks, this.#folders.size, sessions];
  }

  *#entries(): Iterable<Entry> {
    yield { epoch: this.#epoch };
    for (const file of this.#files.values()) {
      const chunks = this.locate(file).map(({ chunk }) => chunk);
      yield { change: { f: 'add', path: file.path, chunks } };
    }
    for (const [node, { session, oldest, outcomes }] of this.#sessions) {
      for (const [serial, outcome] of outcomes) {
        yield { answered: { node, ticket: { session, serial, oldest }, outcome } };
      }
    }
  }
}
