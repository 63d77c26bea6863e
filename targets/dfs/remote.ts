/**
 * The file system for a program outside the cluster. Files travel in pieces, so they can have any size. An operation
 * rejects with a `Refusal` if the node has refused it. After any other error its outcome is unknown.
 */
import type { Reply } from '../../harness/cluster/cluster.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import { Refusal } from '../../harness/node/program.ts';
import type { FileInfo } from './file-system.ts';
import type { Moves } from './messages.ts';
import { encode, PIECE_BYTES } from './requests.ts';

type Call = (path: string, body: JsonObject) => Promise<Reply>;
type Pieces = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** A client for the files of a `dfs` cluster. Strings are stored as UTF-8. */
export class RemoteFiles {
  readonly #call: Call;

  constructor(call: Call) {
    this.#call = call;
  }

  /** Creates a file, which appears only when it is complete. Rejects with a `Refusal` if the path is in use. */
  async write(path: string, content: string | Uint8Array): Promise<void> {
    await this.put(path, [bytesOf(content)]);
  }

  /** Reads the whole file. Rejects with a `Refusal` if the file does not exist. */
  async read(path: string): Promise<Uint8Array> {
    const pieces: Uint8Array[] = [];
    for await (const piece of this.get(path)) pieces.push(piece);
    return Buffer.concat(pieces);
  }

  /** Reads the whole file as a UTF-8 string. */
  async readText(path: string): Promise<string> {
    return encode(await this.read(path), 'utf8');
  }

  /** Creates a file from a stream of pieces of any size. Otherwise it behaves like `write`. */
  async put(path: string, pieces: Pieces): Promise<void> {
    let upload: number | undefined;
    let offset = 0;
    for await (const piece of evenPieces(pieces)) {
      const base64 = encode(piece, 'base64');
      if (offset === 0 && piece.length < PIECE_BYTES) {
        await this.#ask('write', { path, base64 });
      } else {
        upload ??= ((await this.#ask('begin-upload', { path })) as { upload: number }).upload;
        await this.#ask('upload', { upload, offset, base64 }).catch((error: unknown) => {
          // A piece that was retried at a second node may be stored already. The refusal then has the new length.
          if (!(error instanceof Refusal && error.details.length === offset + piece.length)) throw error;
        });
      }
      offset += piece.length;
    }
    if (upload !== undefined) await this.#ask('finish-upload', { upload, path });
  }

  /** Reads a file as a stream. Fails if the file is replaced during the read. */
  async *get(path: string): AsyncGenerator<Uint8Array> {
    let first: number | undefined;
    for (let offset = 0; ; offset += PIECE_BYTES) {
      const answer = await this.#ask('read', { path, offset, as: 'base64' });
      const { file, base64 } = answer as { file: number; base64: string };
      first ??= file;
      if (file !== first) throw new Error(`${path} was replaced while it was read; read it again`);
      const bytes = Buffer.from(base64, 'base64');
      const { length } = bytes;
      if (length > 0) yield bytes;
      if (length < PIECE_BYTES) return;
    }
  }

  /** Appends the record at least once, and returns its offset. Creates the file if it is missing. */
  async append(path: string, record: string | Uint8Array): Promise<number> {
    const answer = await this.#ask('append', { path, base64: encode(bytesOf(record), 'base64') });
    return (answer as { offset: number }).offset;
  }

  /** Lists the file with this path, or all files under it, ordered by path. */
  async list(path: string): Promise<readonly FileInfo[]> {
    return (await this.#ask('list', { path })) as FileInfo[];
  }

  /** Renames files atomically (all or none), for example `[['/old', '/new']]`. */
  async rename(moves: Moves): Promise<void> {
    await this.#ask('rename', { moves });
  }

  /** Removes the file with this path, or all files under it. */
  async remove(path: string): Promise<void> {
    await this.#ask('remove', { path });
  }

  async #ask(request: string, body: JsonObject): Promise<unknown> {
    const reply = await this.#call(request, body);
    if (reply.kind === 'answer') return reply.body;
    if (reply.kind === 'refused' && reply.unreachable !== true) throw new Refusal(reply.error, reply.details);
    throw new Error(reply.error);
  }
}

function bytesOf(content: string | Uint8Array): Uint8Array {
  if (typeof content === 'string') return Buffer.from(content);
  if (content instanceof Uint8Array) return content;
  throw new Refusal('bad-request: the content must be a string or a Uint8Array');
}

/** The same bytes in pieces of `PIECE_BYTES`, and a last one that is shorter and can be empty. */
async function* evenPieces(pieces: Pieces): AsyncGenerator<Uint8Array> {
  const parts: Uint8Array[] = [];
  let room = PIECE_BYTES;
  for await (let rest of pieces) {
    while (rest.length >= room) {
      yield Buffer.concat([...parts.splice(0), rest.subarray(0, room)]);
      rest = rest.subarray(room);
      room = PIECE_BYTES;
    }
    // A copy, because the source may use its buffer again.
    parts.push(Buffer.from(rest));
    room -= rest.length;
  }
  yield Buffer.concat(parts);
}
