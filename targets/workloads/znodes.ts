/**
 * The tree of a coordination service. Clients create, read, change and delete nodes under one parent, which
 * is the operation's key. Some changes require a version, and some nodes get a number from their parent. All
 * operations must be linearizable, and the numbers must increase.
 *
 * Every change writes unique data, so a read identifies the change that it saw.
 *
 * `nested-znodes` uses a few nodes on three levels, and its refusals are judged too.
 */
import { nestedNodes } from '../../checkers/coordination/nested-znodes.ts';
import { sequentialOrder } from '../../checkers/coordination/sequential-order.ts';
import { linearizable } from '../../checkers/linearizable/index.ts';
import { models } from '../../checkers/models/index.ts';
import {
  type Generator,
  concurrentKeys,
  fromFunction,
  op,
  repeat,
  sequence,
} from '../../harness/generator/index.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import type { Random } from '../../harness/base/random.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { onManyKeys, updateAndRead } from './keys.ts';
import { attempts } from './contention.ts';

/** Nodes that are created by name, deleted, and created again. */
const NAMES = ['a', 'b', 'c'] as const;
const SEQUENTIAL = 's-';
const DIGITS = 10;
/** Every nth update creates a sequential node, so clients can guess which ones exist. */
const SEQUENTIAL_EVERY = 5;
/** Operations on a sequential node pick one of the latest `RECENT` ones. */
const RECENT = 4;
const NUMBERED_SHARE = 0.3;
const CONDITIONAL_SHARE = 0.4;
/** Required versions are guessed below this number. */
const VERSIONS = 3;
/** All nodes under one parent are checked together, so there are few clients. */
const SMALL = { threadsMax: 4, operations: 120, processes: 10 };

/** The name of a node that may exist after this many updates. */
function pickName(index: number, random: Random): string {
  if (!random.chance(NUMBERED_SHARE)) return random.pick(NAMES);
  const number = Math.max(0, Math.floor(index / SEQUENTIAL_EVERY) - random.int(RECENT));
  return `${SEQUENTIAL}${String(number).padStart(DIGITS, '0')}`;
}

const pickVersion = (random: Random): number | null =>
  random.chance(CONDITIONAL_SHARE) ? random.int(VERSIONS) : null;

const updates: Generator = fromFunction((index, { random }) => {
  if (index % SEQUENTIAL_EVERY === 0) {
    return { f: 'create', value: { name: SEQUENTIAL, data: index, sequential: true } };
  }
  const name = pickName(index, random);
  const draw = random.next();
  if (draw < 0.3) return { f: 'create', value: { name: random.pick(NAMES), data: index, sequential: false } };
  if (draw < 0.65) return { f: 'set', value: { name, data: index, version: pickVersion(random) } };
  if (draw < 0.8) return { f: 'delete', value: { name, version: pickVersion(random) } };
  return draw < 0.95 ? { f: 'get', value: { name } } : { f: 'children', value: null };
});

const reads: Generator = repeat(
  fromFunction((_index, { random }) =>
    random.chance(0.8) ? { f: 'get', value: { name: random.pick(NAMES) } } : { f: 'children', value: null },
  ),
);

const finalReads = (): Generator =>
  sequence(attempts(op('children')), ...NAMES.map((name) => attempts(op('get', { name }))));

const PROGRESS: JsonObject = { name: SEQUENTIAL, data: 'progress', sequential: true };

export const znodes: Workload = {
  name: 'znodes',
  summary:
    'create, read, update and delete tree nodes (znodes); the history must be linearizable; ' +
    'sequence numbers must increase',
  operations: {
    create:
      '{ key, value: { name, data, sequential } } creates a node; if `sequential` is true, a number is ' +
      'appended to the name; returns { name, zxid }; fails if the node exists',
    set:
      '{ key, value: { name, data, version } } changes the data if the node has this version, or if ' +
      '`version` is null; returns { version, zxid }',
    get: '{ key, value: { name } } returns { data, version, zxid }, or null if the node does not exist',
    delete:
      '{ key, value: { name, version } } deletes the node if it has this version, or if `version` is null; ' +
      'returns { zxid }',
    children: '{ key } returns the names of all nodes, sorted',
  },
  generator: (options) => onManyKeys(options, () => ({ updates, reads }), SMALL),
  progressGenerator: () => updateAndRead(repeat(op('create', PROGRESS)), repeat(op('children'))),
  finalGenerator: ({ keys }) => concurrentKeys(1, keys, finalReads),
  checkers: [linearizable(models.znodes), sequentialOrder],
};

/** `ab` begins like `a`, but is not below it. */
const PATHS = ['a', 'a/b', 'a/c', 'a/b/d', 'ab'] as const;

const nestedReads: Generator = fromFunction((_index, { random }) => ({
  f: random.pick(['get', 'children']),
  value: { name: random.pick(PATHS) },
}));

const nestedUpdates: Generator = fromFunction((data, { random }) => {
  const name = random.pick(PATHS);
  const draw = random.next();
  if (draw < 0.25) return { f: 'try-create', value: { name, data } };
  if (draw < 0.45) return { f: 'try-set', value: { name, data, version: pickVersion(random) } };
  if (draw < 0.8) return { f: 'try-delete', value: { name, version: pickVersion(random) } };
  return { f: random.pick(['get', 'children']), value: { name } };
});

export const nestedZnodes: Workload = {
  name: 'nested-znodes',
  summary:
    'create, read, update and delete nested tree nodes (znodes); must be linearizable, including rejected requests',
  operations: nestedNodes.operations,
  generator: (options) => onManyKeys(options, () => ({ updates: nestedUpdates, reads: nestedReads }), SMALL),
  progressGenerator: () =>
    updateAndRead(repeat(op('try-create', { name: 'a', data: 0 })), repeat(op('get', { name: 'a' }))),
  finalGenerator: ({ keys }) =>
    concurrentKeys(1, keys, () => sequence(...PATHS.map((name) => attempts(op('get', { name }))))),
  checkers: [linearizable(nestedNodes)],
};
