/**
 * The client library, which runs on every node. It asks the master where the chunks are, and exchanges the bytes with
 * the chunk servers. It caches no locations, so each operation sees every write that was acknowledged before it began.
 *
 * A write stores its chunks first, and then adds them to the namespace in one step. So these chunks need no lease.
 */
import { equal } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type ByteRange, type NodeContext } from '../../harness/node/program.ts';
import { pause } from '../lib/calls.ts';
import type { FileInfo, FileSystem } from './file-system.ts';
import type { MasterLink } from './master-link.ts';
import type {
  Answer,
  Change,
  Chunk,
  ChunkId,
  Located,
  MasterProtocol,
  Moves,
  Receipt,
  Request,
} from './messages.ts';
import { fileOrFolder, filePath, missing, taken, UPLOADS } from './paths.ts';
import type { Peers } from './peers.ts';
import { MUTATION_MS } from './primary.ts';
import { RECORD_BYTES_MAX, settingsOf, type Settings } from './settings.ts';
import { inWindows, Transfers } from './transfers.ts';

/** No attempt begins later than `forMs` after the first. The pause between attempts doubles. */
const RETRY = { forMs: 4000, pauseMs: 5 };
/** Longest wait for a primary, which may wait for its replicas. */
const PRIMARY_MS = 1.2 * MUTATION_MS;

class Unavailable extends Error {
  constructor(what: string) {
    super(`unavailable: ${what}`);
  }
}

export class Files implements FileSystem {
  readonly #context: NodeContext;
  readonly #peers: Peers;
  readonly #master: MasterLink;
  readonly #settings: Settings;
  readonly #transfers: Transfers;
  /** The serial numbers of the changes that wait for an answer, the oldest first. */
  readonly #open = new Set<number>();
  #session: number | undefined;
  #changes = 0;
  #records = 0;

  constructor(context: NodeContext, peers: Peers, master: MasterLink) {
    this.#context = context;
    this.#peers = peers;
    this.#master = master;
    this.#settings = settingsOf(context);
    this.#transfers = new Transfers(this.#settings.transferBytes);
  }

  list(path: string): Promise<readonly FileInfo[]> {
    return this.#retry(async () => {
      const files = await this.#askMaster('list', fileOrFolder(path));
      if (files === 'too-long')
        throw new Refusal(`too-long: ${path} has too many files to list; list one of its subfolders instead`);
      return Promise.all(files.map((file) => this.#describe(file.path, file.chunks)));
    });
  }

  async read(path: string, range: ByteRange): Promise<Uint8Array> {
    return (await this.readIdentified(path, range)).bytes;
  }

  /** Like `read`, and also identifies the file: `file` changes if another file takes the path. */
  readIdentified(
    path: string,
    { offset, length }: ByteRange,
  ): Promise<{ file: ChunkId | null; bytes: Uint8Array }> {
    const range = { offset, length: Math.min(length, Number.MAX_SAFE_INTEGER) };
    return this.#retry(async () => {
      if (![offset, range.length].every((bytes) => Number.isSafeInteger(bytes) && bytes >= 0)) {
        throw new Refusal(
          `bad-request: the offset and length of a range must be non-negative integers, got ${offset} and ${length}`,
        );
      }
      const found = await this.#askMaster('locate', { path: filePath(path), range });
      if (found === 'missing') throw new Refusal(missing(path));
      const parts = await inWindows(found.chunks, (located) => this.#readChunk(path, located, range));
      const bytes = parts.length === 1 ? parts[0] : Buffer.concat(parts);
      always(bytes.length <= range.length, 'a read stays within its range');
      sometimes(offset > 0 && parts.length > 1, 'a read begins within a file and spans chunks');
      return { file: found.first, bytes };
    });
  }

  async write(path: string, bytes: Uint8Array): Promise<void> {
    await this.create(path, bytes);
  }

  create(path: string, bytes: Uint8Array): Promise<Receipt[]> {
    return this.#add({ path: filePath(path) }, bytes);
  }

  async rename(moves: Moves): Promise<void> {
    await this.#change({ f: 'rename', moves: moves.map(([from, to]) => [filePath(from), filePath(to)]) });
  }

  async remove(path: string): Promise<void> {
    await this.#change({ f: 'remove', path: fileOrFolder(path) });
  }

  /** Appends the record in one piece, and returns its offset. A failed attempt can leave another copy of it. */
  async append(path: string, bytes: Uint8Array): Promise<{ offset: number; chunk: Receipt }> {
    filePath(path);
    if (bytes.length === 0 || bytes.length > RECORD_BYTES_MAX) {
      throw new Refusal(
        `bad-request: a record must have 1 to ${RECORD_BYTES_MAX} bytes, got ${bytes.length}`,
      );
    }
    const record = `${await this.#openSession()}/${++this.#records}`;
    let wasSent = false;
    return this.#retry(async () => {
      const { chunk, start } = await this.#lease(path).catch((error: unknown) => {
        // A refusal means that nothing has happened, but an earlier attempt may have left the record.
        throw wasSent && error instanceof Refusal ? new Error(error.message) : error;
      });
      wasSent = true;
      const at = await this.#transfers.run(bytes.length, () =>
        this.#askPrimary(chunk, 'append', { chunk, record }, bytes),
      );
      always(at >= chunk.length, 'a record comes after those of earlier leases');
      const receipt = { id: chunk.id, version: chunk.version, length: at + bytes.length };
      return { offset: start + at, chunk: receipt };
    });
  }

  /** Returns the number of a new upload: a hidden file that grows piece by piece. Fails early if the path is in use. */
  async beginUpload(path: string): Promise<number> {
    const objection = await this.#askMaster('objection', filePath(path));
    if (objection !== false) throw new Refusal(objection);
    const upload = await this.#askMaster('number', null);
    await this.#change({ f: 'add', path: `${UPLOADS}/${upload}`, chunks: [] });
    return upload;
  }

  upload(upload: number, offset: number, bytes: Uint8Array): Promise<Receipt[]> {
    return this.#add({ path: `${UPLOADS}/${upload}`, offset }, bytes);
  }

  async finishUpload(upload: number, path: string): Promise<void> {
    await this.#change({ f: 'rename', moves: [[`${UPLOADS}/${upload}`, filePath(path)]] });
  }

  async #describe(path: string, stored: readonly Chunk[]): Promise<FileInfo> {
    const chunks = await Promise.all(
      stored.map(async (chunk) => ({ length: await this.#lengthOf(chunk), servers: chunk.servers })),
    );
    return { path, length: chunks.reduce((sum, { length }) => sum + length, 0), chunks };
  }

  /** The committed length of a chunk. A replica may have further bytes that are not committed. */
  async #lengthOf(chunk: Chunk): Promise<number> {
    return chunk.lease === undefined ? chunk.length : this.#askPrimary(chunk, 'committed', chunk);
  }

  async #readChunk(path: string, { chunk, start }: Located, wanted: ByteRange): Promise<Uint8Array> {
    const { id, version, servers } = chunk;
    const offset = Math.max(0, wanted.offset - start);
    const length = Math.min(await this.#lengthOf(chunk), wanted.offset + wanted.length - start) - offset;
    if (length <= 0) return new Uint8Array();
    const bytes = await this.#transfers.run(length, () =>
      this.#peers.read(servers, { id, version, range: { offset, length } }),
    );
    always(bytes === undefined || bytes.length === length, 'a server sends all bytes of a range');
    if (bytes !== undefined) return bytes;
    throw new Unavailable(
      `the replicas of ${path} at byte ${start} are damaged or out of reach (${servers.join(' ')})`,
    );
  }

  #add(place: { path: string; offset?: number }, bytes: Uint8Array): Promise<Receipt[]> {
    const { chunkBytes } = this.#settings;
    const pieces = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, index) =>
      bytes.subarray(index * chunkBytes, (index + 1) * chunkBytes),
    );
    return this.#retry(async () => {
      const chunks = await inWindows(pieces, (piece) =>
        this.#transfers.run(piece.length, () => this.#store(piece)),
      );
      await this.#change({ f: 'add', ...place, chunks });
      return chunks.map(({ id, version, length }) => ({ id, version, length }));
    });
  }

  async #store(bytes: Uint8Array): Promise<Chunk> {
    const { replicas: wanted, replicasMin: needed } = this.#settings;
    const { id, servers } = await this.#askMaster('allocate', null);
    const stored = await this.#peers.gather(servers, 'store', id, { wanted, needed, bytes });
    if (stored.size < needed)
      throw new Unavailable(`a write needs ${needed} chunk servers, and reached ${stored.size}`);
    return { id, version: 0, servers: [...stored.keys()], length: bytes.length };
  }

  async #lease(path: string): Promise<Located> {
    const found = await this.#askMaster('lease', path);
    if (found !== 'missing') return found;
    await this.#change({ f: 'add', path, chunks: [] }).catch((error: unknown) => {
      // Another client may have just created the file.
      if (!(error instanceof Refusal && error.message === taken(path))) throw error;
    });
    return this.#lease(path);
  }

  /** If the primary fails, asks the master to revoke the lease, so that the next attempt can succeed. */
  async #askPrimary<F extends 'append' | 'committed'>(
    chunk: Chunk,
    f: F,
    request: Request<F>,
    bytes: Uint8Array = new Uint8Array(),
  ): Promise<number> {
    if (chunk.lease === undefined) throw new Error(`assertion failed: chunk ${chunk.id} has no lease`);
    const { primary } = chunk.lease;
    const answer = await this.#peers.ask(primary, f, request, { bytes, timeoutMs: PRIMARY_MS });
    if (typeof answer === 'number') return answer;
    await this.#askMaster('revoke', chunk);
    throw new Unavailable(`the primary ${primary} or one of its replicas does not answer`);
  }

  async #change(change: Change): Promise<void> {
    const session = await this.#openSession();
    const serial = ++this.#changes;
    const [oldest] = this.#open.add(serial);
    const ask = (): Promise<Answer<'change'>> =>
      this.#askMaster('change', { ticket: { session, serial, oldest }, change });
    // A search sometimes repeats a change, as if the first response were lost. The outcome must be the same.
    const repeat = async (first: Answer<'change'>): Promise<Answer<'change'>> => {
      const second = await ask();
      always(equal(first, second), 'a repeated change has the same outcome', { first, second });
      return second;
    };
    const asked = rarely('repeat a change') ? ask().then(repeat) : ask();
    const { refused, details, expired } = await asked.finally(() => this.#open.delete(serial));
    if (refused !== undefined) throw new Refusal(refused, details);
    sometimes(expired === true, 'a write must store its chunks again');
    if (expired) throw new Unavailable('the master has changed during the write, or the write took too long');
  }

  /** Returns the session of this incarnation of the node. Concurrent first calls all get the same one. */
  async #openSession(): Promise<number> {
    const session = this.#session ?? (await this.#askMaster('number', null));
    return (this.#session ??= session);
  }

  async #askMaster<F extends keyof MasterProtocol>(f: F, request: Request<F>): Promise<Answer<F>> {
    const answer = await this.#master.ask(f, request);
    // No retry follows: the first request may have taken effect, and a second could be refused for that reason.
    if (answer === undefined)
      throw new Error(`unavailable: no master answers (${this.#settings.masters.join(' ')})`);
    if (answer === null) throw new Unavailable('the master reaches too few chunk servers');
    return answer;
  }

  async #retry<T>(attempt: () => Promise<T>): Promise<T> {
    const { clock, timers } = this.#context;
    const deadline = clock.monotonic() + RETRY.forMs;
    for (let pauseMs = RETRY.pauseMs; ; pauseMs *= 2) {
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof Unavailable) || clock.monotonic() + pauseMs > deadline) throw error;
      }
      await pause(timers, pauseMs);
    }
  }
}
