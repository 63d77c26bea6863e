/**
 * Whole files in a small tree, which several clients write, upload, rename and remove at once. Each key is a tree of
 * its own. It has few names, and each can be a file or a folder, so that changes often collide.
 */
import { linearizable } from '../../checkers/linearizable/index.ts';
import { files as model } from '../../checkers/models/files.ts';
import type { Json } from '../../harness/base/json.ts';
import type { Random } from '../../harness/base/random.ts';
import {
  fromFunction,
  op,
  repeat,
  sequence,
  untilOk,
  concurrentKeys,
  type Generator,
} from '../../harness/generator/index.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { large } from '../lib/large-values.ts';
import { onManyKeys, updateAndRead } from './keys.ts';

const PATHS = ['/a', '/a/x', '/a/y', '/b', '/b/x', '/c'];
const ROOT = { path: '' };
const FUNCTIONS = ['write', 'write', 'upload', 'rename', 'rename', 'remove', 'list', 'read'];
/** A large file has several chunks in a test. Each costs a transfer to three servers, so few files are large. */
const LARGE = { share: 0.2, bytes: [20_000, 50_000] };
const SMALL_BYTES = 100;
/** The limits are low, because each operation with an unknown outcome doubles the orders that the checker must try. */
const PER_KEY = { operations: 60, processes: 10 };

function content(id: number, bytes: number): { text: string; length: number } {
  return { text: large(id, bytes), length: bytes };
}

function pickArgument(f: string, index: number, random: Random): Json {
  const path = (): string => random.pick(PATHS);
  if (f === 'rename') return { moves: Array.from({ length: 1 + random.int(2) }, () => [path(), path()]) };
  if (f === 'list') return { path: random.pick([ROOT.path, path()]) };
  if (f !== 'write' && f !== 'upload') return { path: path() };
  const bytes = random.chance(LARGE.share) ? random.pick(LARGE.bytes) : SMALL_BYTES;
  return { path: path(), ...content(index, bytes) };
}

const listAll = repeat(op('list', ROOT));

const randomCalls = (functions: readonly string[]): Generator =>
  fromFunction((index, { random }) => {
    const f = random.pick(functions);
    return { f, value: pickArgument(f, index, random) };
  });

export const files: Workload = {
  name: 'files',
  summary:
    'write, upload, rename, remove, list and read files; the history must be linearizable, including rejected requests',
  operations: model.operations,
  generator: (options) =>
    onManyKeys(
      options,
      () => ({ updates: randomCalls(FUNCTIONS), reads: randomCalls(['list', 'read']) }),
      PER_KEY,
    ),
  progressGenerator: () =>
    updateAndRead(
      fromFunction((index) => ({ f: 'write', value: { path: `/${index}`, ...content(index, SMALL_BYTES) } })),
      listAll,
    ),
  finalGenerator: ({ keys }) =>
    concurrentKeys(1, keys, () =>
      sequence(...PATHS.map((path) => untilOk(repeat(op('read', { path })))), untilOk(listAll)),
    ),
  checkers: [linearizable(model)],
};

/** Sizes at and next to the boundaries of the chunks and blocks that a test uses. */
const ODD_BYTES = [0, 0, 99, 100, 256, 257, 1000, 4000, 4001, 8192, 16_383, 16_384, 20_000];
const PIECE_BYTES = [2000, 2048, 3999, 4001, 8192, 16_383];
/** Fewer names, so that most reads find a file. */
const ODD = {
  paths: ['/a', '/b', '/b/x'],
  functions: ['write', 'upload', 'rename', 'remove', 'list', 'read', 'read'],
};

function oddOperation(f: string, index: number, random: Random): { f: string; value: Json } {
  const path = random.pick(ODD.paths);
  if (f === 'read') return { f, value: { path, pieceBytes: random.pick(PIECE_BYTES) } };
  if (f !== 'write' && f !== 'upload') return { f, value: pickArgument(f, index, random) };
  const bytes = random.pick(ODD_BYTES);
  const file = bytes === 0 ? { text: '', length: 0 } : content(index, bytes);
  return { f, value: { path, ...file, ...(f === 'upload' && { repeats: random.chance(0.5) }) } };
}

const oddOperations = {
  updates: fromFunction((index, { random }) => oddOperation(random.pick(ODD.functions), index, random)),
  reads: fromFunction((index, { random }) => oddOperation('read', index, random)),
};

export const pieces: Workload = {
  ...files,
  name: 'pieces',
  summary:
    'run the files workload on files that are empty or end at a chunk boundary, and read them in byte ranges',
  operations: {
    ...model.operations,
    upload: 'writes a file in several pieces; with { repeats: true }, sends each piece twice',
    read: '{ path, pieceBytes } reads the file in ranges of pieceBytes bytes, and returns its whole content',
  },
  generator: (options) => onManyKeys(options, () => oddOperations, PER_KEY),
};
