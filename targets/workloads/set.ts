/**
 * Sets under many keys, of two kinds. Every other set only grows and is read whole, so every later read
 * reveals a lost addition. The rest also have removals, and clients ask for one element at a time. That reveals a
 * removal that was lost, or repeated after a later addition. Whole reads would make such a set hard to check, so only a
 * search in steps, whose sets are small, uses them there.
 */
import { linearizable } from '../../checkers/linearizable/index.ts';
import { models } from '../../checkers/models/index.ts';
import { type Generator, fromFunction, op, repeat } from '../../harness/generator/index.ts';
import type { Json } from '../../harness/base/json.ts';
import { defineWorkload, is } from '../../harness/run/target/define-workload.ts';
import { type KeyedOperations, numbered, numberOf, onManyKeys, readEveryKey, updateAndRead } from './keys.ts';

const READ_SHARE = 0.15;
/** Shares of the operations on a set with removals. */
const ADD_SHARE = 0.45;
const REMOVE_SHARE = 0.25;
const RECENT = 4;
/** Clients that only read, and the final reads, ask for one of the first `ASKED_FOR` elements. */
const ASKED_FOR = 60;

const growing = fromFunction((index, { random }) =>
  random.chance(READ_SHARE) ? { f: 'read', value: null } : { f: 'add', value: index },
);

const changing = fromFunction((index, { random }) => {
  const draw = random.next();
  if (draw < ADD_SHARE || index === 0) return { f: 'add', value: index };
  const value = Math.max(0, index - 1 - random.int(RECENT));
  return { f: draw < ADD_SHARE + REMOVE_SHARE ? 'remove' : 'contains', value };
});

const containsAny = repeat(op('contains', (random) => random.int(ASKED_FOR)));

const isGrowing = (index: number): boolean => index % 2 === 0;

function operationsOn(index: number): KeyedOperations {
  return isGrowing(index)
    ? { updates: growing }
    : { updates: changing, reads: containsAny, stepReads: repeat(op('read')) };
}

const finalReadOf = (key: Json): Generator => (isGrowing(numberOf(key)) ? repeat(op('read')) : containsAny);

const ELEMENTS = is.list(is.number);

export const set = defineWorkload({
  name: 'set',
  summary: 'change and read sets under many keys; the history must be linearizable',
  operations: {
    read: {
      does: '{ key: ["set", name] } returns the elements as a list, in any order',
      returns: is.either(ELEMENTS, is.object({ $set: ELEMENTS }), is.null),
    },
    contains: {
      does: '{ key: ["set", name], value } returns whether the set contains the value',
      value: is.number,
      returns: is.boolean,
    },
    add: { does: '{ key: ["set", name], value } adds the element', value: is.number },
    remove: { does: '{ key: ["set", name], value } removes the element', value: is.number },
  },
  generator: (options) => onManyKeys(options, operationsOn, { keyOf: (index) => ['set', index] }),
  progressGenerator: () => updateAndRead(numbered('add'), repeat(op('read')), ['set', 'progress']),
  repeatable: ['add', 'remove'],
  finalGenerator: ({ keys }) => readEveryKey(keys, finalReadOf),
  checkers: [linearizable(models.set)],
});
