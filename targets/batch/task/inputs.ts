/**
 * Reads the inputs of an attempt for its task (io.ts): splits, spills, and map output. Map output can be of any size,
 * so it comes in parts. The first piece of a block tells its size, and only first pieces are fetched ahead.
 */
import { sometimes } from '../../../harness/node/assertions.ts';
import type { FileSystem } from '../../dfs/file-system.ts';
import type { Calls, WithBytes } from '../../lib/calls.ts';
import { fetchPiece, assembleBlock, type MapOutputs } from '../map-outputs.ts';
import {
  JobError,
  Lost,
  MIB,
  throwAsLost,
  type Assignment,
  type Input,
  type Limits,
  type Location,
} from '../protocol.ts';
import { readSplit } from '../splits.ts';
import type { Given } from './io.ts';

/** A part ends with the block that reaches this size. The node's heap limit does not cover buffers. */
const PART_BYTES = 4 * MIB;

export interface InputParts {
  readonly files: FileSystem;
  readonly calls: Calls;
  readonly outputs: MapOutputs;
  readonly limits: Limits;
}

export const spillsOf = ({ attempt }: Assignment): string => `${attempt}/spills`;

export class Inputs {
  readonly #assignment: Assignment;
  readonly #parts: InputParts;
  /** The first pieces of the next blocks, by `stage/partition/block`. */
  readonly #ahead = new Map<string, WithBytes>();

  constructor(assignment: Assignment, parts: InputParts) {
    this.#assignment = assignment;
    this.#parts = parts;
  }

  async read(input: Input): Promise<Given> {
    if ('stage' in input) return this.#fetch(input);
    const { files, outputs, limits } = this.#parts;
    const block =
      'split' in input
        ? await readSplit(files, input.split, limits.beyondBytes).catch(throwAsLost)
        : await assembleBlock((offset) =>
            outputs.read(spillsOf(this.#assignment), input.block, offset, input.spill),
          );
    if (block === undefined) throw new Lost('a spill on the disk is damaged');
    return { input, blocks: [block], isPart: false };
  }

  async #fetch(input: Extract<Input, { stage: number }>): Promise<Given> {
    const { stage, partition, from } = input;
    const { fetchMs, spillBytes } = this.#assignment;
    const { calls, limits } = this.#parts;
    const { [stage]: locations = [] } = this.#assignment.sources;
    if (locations.length === 0)
      throw new JobError(
        "the job's driver is not deterministic: it created different stages when it was run again; " +
          'do not use random numbers or the time in it',
      );
    const sources = locations.flatMap((location) =>
      Array.from({ length: location.files ?? 1 }, (_, file) => ({ location, file })),
    );
    const piece = async (at: number, offset: number): Promise<WithBytes> => {
      const { location, file } = sources[at];
      const wanted = { attempt: location.attempt, file, partition, offset };
      const fetched = await fetchPiece(calls, location.worker, wanted, fetchMs, limits.pieceBytes);
      return fetched ?? throwUnfetched(location);
    };
    const cacheKey = (at: number): string => `${stage}/${partition}/${at}`;
    const blocks: Uint8Array[] = [];
    let at = from;
    for (let bytes = 0; at < sources.length && bytes < Math.min(PART_BYTES, spillBytes); at++) {
      if (!this.#ahead.has(cacheKey(at))) {
        const next = sources.slice(at, at + limits.fetchesAtOnce).map((_, index) => at + index);
        await Promise.all(next.map(async (each) => this.#ahead.set(cacheKey(each), await piece(each, 0))));
      }
      const first = this.#ahead.get(cacheKey(at));
      this.#ahead.delete(cacheKey(at));
      const block = await assembleBlock((offset) => (offset === 0 ? first : piece(at, offset)));
      if (block === undefined) throwUnfetched(sources[at].location);
      blocks.push(block);
      bytes += block.length;
    }
    sometimes(from > 0, 'map output comes in parts');
    return { input, blocks, isPart: at < sources.length };
  }
}

function throwUnfetched(source: Location): never {
  throw new Lost(`no map output came from ${source.worker}`, source);
}
