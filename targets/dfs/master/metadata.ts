/**
 * The master's durable state: files, their chunks with versions and leases, and the outcomes of recent changes. Each
 * step is one entry in the operation log, so a crash leaves all of it or nothing.
 *
 * The log has the outcome of a change together with its effect. So a copy of the request gets the same answer and has
 * no effect, even at a later master.
 */
import type { NodeId } from '../../../harness/node/program.ts';
import type { Change, Chunk, ChunkId, Located, Moves, Outcome, Ticket } from '../messages.ts';
import { foldersOf, isFile, isFolder, missing, taken } from '../paths.ts';

export type Entry = Readonly<{
  /** Counts the masters: each start or change of leader makes a new one. */
  epoch?: number;
  change?: Change;
  /** The new state of an existing chunk. */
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

/** Called for each chunk that is added, changed or removed. */
type Observer = (id: ChunkId, before: Chunk | undefined, after: Chunk | undefined) => void;

type Paths = Pick<ReadonlySet<string>, 'has'>;

/** A name stands for a file or for a folder, never for both. */
function clashOf(path: string, files: Paths, folders: Paths): string | undefined {
  if (files.has(path)) return taken(path);
  if (folders.has(path)) return isFolder(path);
  const above = foldersOf(path).find((folder) => files.has(folder));
  return above === undefined ? undefined : isFile(above, path);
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

  /** The file with this path, and the files under it. */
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

  /** The refusal of the change, if it is impossible. */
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

  /** Why no file can get this path, if none can. */
  objectionToNew(path: string): string | undefined {
    return clashOf(path, this.#files, this.#folders);
  }

  /** A new path must be free before the rename, and must not clash with another new path. */
  #objectionToMoves(moves: Moves): string | undefined {
    const [left, entered, folders] = [new Set<string>(), new Set<string>(), new Set<string>()];
    for (const [from, to] of moves) {
      if (!this.#files.has(from) || left.has(from)) return missing(from);
      const clash = this.objectionToNew(to) ?? clashOf(to, entered, folders);
      if (clash !== undefined) return clash;
      left.add(from);
      entered.add(to);
      for (const folder of foldersOf(to)) folders.add(folder);
    }
    return undefined;
  }

  apply({ epoch, change, chunk, answered }: Entry): void {
    this.#epoch = epoch ?? this.#epoch;
    if (chunk !== undefined) this.#setChunk(chunk.id, chunk);
    if (answered !== undefined) this.#remember(answered.node, answered.ticket, answered.outcome);
    if (change?.f === 'add') this.#add(change.path, change.chunks);
    if (change?.f === 'rename') for (const [from, to] of change.moves) this.#rename(from, to);
    if (change?.f === 'remove') for (const file of this.under(change.path)) this.#remove(file);
  }

  #add(path: string, chunks: readonly Chunk[]): void {
    const file = this.#files.get(path) ?? { path, chunks: [], starts: [] };
    this.#link(file);
    for (const chunk of chunks) {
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
    this.#files.set(file.path, file);
    for (const folder of foldersOf(file.path)) {
      this.#folders.set(folder, (this.#folders.get(folder) ?? new Set<File>()).add(file));
    }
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
    else this.#chunks.set(id, chunk);
    for (const observer of this.#observers) observer(id, before, chunk);
  }

  #remember(node: NodeId, { session, serial, oldest }: Ticket, outcome: Outcome): void {
    let known = this.#sessions.get(node);
    if (known?.session !== session) known = { session, oldest, outcomes: new Map() };
    this.#sessions.set(node, known);
    known.outcomes.set(serial, outcome);
    while (known.oldest < oldest) known.outcomes.delete(known.oldest++);
  }

  /** The entries that rebuild this state. */
  *image(): Iterable<Entry> {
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
