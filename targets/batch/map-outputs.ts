/**
 * Map output and spills on a worker's own disk, and how other workers fetch map output. These files have no replicas,
 * and their index is only in memory, because recomputing them is cheaper than keeping them safe. So a restart loses
 * them. A block with a wrong checksum also counts as lost.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeDisk, NodeId } from '../../harness/node/program.ts';
import { WithBytes, type Calls } from '../lib/calls.ts';
import { crc32 } from '../lib/storage/checksum.ts';
import type { Piece, WorkerRequest } from './protocol.ts';

/** A disk cannot list its files, so this file has one byte for each output file that was ever created. */
const COUNT_FILE = 'map-outputs';

type Block = { readonly start: number; readonly length: number; readonly checksum: number };

const fileName = (number: number): string => `map-output-${number}`;

/** A failed write ends the node. */
export class MapOutputs {
  readonly #disk: NodeDisk;
  readonly #outputs = new Map<string, { readonly file: number; readonly blocks: readonly Block[] }[]>();
  readonly #freeFiles: number[] = [];
  readonly #usedFiles = new Set<number>();
  readonly #pieceBytes: number;
  #fileCount = 0;

  constructor(disk: NodeDisk, pieceBytes: number) {
    this.#pieceBytes = pieceBytes;
    this.#disk = disk;
  }

  /** Removes the files of earlier incarnations, in the background. */
  async recover(): Promise<void> {
    this.#fileCount = (await this.#disk.read(COUNT_FILE))?.length ?? 0;
    void this.#release(Array.from({ length: this.#fileCount }, (_, file) => file));
  }

  async write(attempt: string, partitions: readonly Uint8Array[]): Promise<void> {
    const file = this.#freeFiles.pop() ?? (await this.#newFile());
    always(!this.#usedFiles.has(file), 'a file holds the output of one attempt', { file });
    this.#usedFiles.add(file);
    const bytes = new Uint8Array(partitions.reduce((sum, { length }) => sum + length, 0));
    let end = 0;
    const blocks = partitions.map((partition): Block => {
      const start = end;
      bytes.set(partition, start);
      end += partition.length;
      return { start, length: partition.length, checksum: crc32(partition) };
    });
    await this.#disk.replace(fileName(file), bytes);
    this.#outputs.getOrInsert(attempt, []).push({ file, blocks });
  }

  /** A piece of a block, with the length and the checksum of the whole block. Undefined if the output is lost. */
  async read(
    attempt: string,
    partition: number,
    offset: number,
    file: number,
  ): Promise<WithBytes | undefined> {
    const output = this.#outputs.get(attempt)?.at(file);
    const block = output?.blocks[partition];
    if (output === undefined || block === undefined) return undefined;
    if (block.length === 0) return new WithBytes(block);
    sometimes(offset > 0, 'a block is read in pieces');
    const range = { offset: block.start + offset, length: Math.min(this.#pieceBytes, block.length - offset) };
    const bytes = await this.#disk.read(fileName(output.file), range).catch(() => undefined);
    return bytes?.length === range.length ? new WithBytes(block, bytes) : undefined;
  }

  remove(attempts: readonly string[]): void {
    const outputs = attempts.flatMap((attempt) => this.#outputs.get(attempt) ?? []);
    void this.#release(outputs.map(({ file }) => file));
    for (const attempt of attempts) this.#outputs.delete(attempt);
  }

  async #release(files: readonly number[]): Promise<void> {
    for (const file of files) {
      await this.#disk.remove(fileName(file));
      this.#usedFiles.delete(file);
      this.#freeFiles.push(file);
    }
  }

  async #newFile(): Promise<number> {
    const number = this.#fileCount++;
    this.#disk.append(COUNT_FILE, new Uint8Array(1));
    await this.#disk.sync(COUNT_FILE);
    return number;
  }
}

/** Resolves with undefined if the block is lost, or if its worker does not answer. */
export async function fetchPiece(
  calls: Calls,
  worker: NodeId,
  piece: Piece,
  timeoutMs: number,
  pieceBytes: number,
): Promise<WithBytes | undefined> {
  const request: WorkerRequest = { kind: 'fetch', ...piece };
  // The first piece tells the block's size. Only a large block has further pieces, which take longer to arrive.
  const answerBytes = piece.offset === 0 ? 0 : pieceBytes;
  const answer = await calls.transfer(worker, request, { timeoutMs, answerBytes });
  return answer === undefined || 'lost' in answer.body ? undefined : answer;
}

/** Puts a block together. Resolves with undefined if a piece is missing or the block is damaged. */
export async function assembleBlock(
  pieceAt: (offset: number) => WithBytes | undefined | Promise<WithBytes | undefined>,
): Promise<Uint8Array | undefined> {
  let bytes: Uint8Array | undefined;
  for (let offset = 0; ;) {
    const piece = await pieceAt(offset);
    if (piece === undefined) return undefined;
    const { length, checksum } = piece.body as Block;
    (bytes ??= new Uint8Array(length)).set(piece.bytes, offset);
    offset += piece.bytes.length;
    if (offset >= length) return crc32(bytes) === checksum ? bytes : undefined;
  }
}
