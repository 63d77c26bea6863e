/**
 * Watches: a client reads a node, and the service reports the first change after that read, once. Other
 * clients change the node, sometimes in quick succession. At the end, after all faults are healed, every
 * watch must report the last change.
 */
import { watches as watchesChecker } from '../../checkers/coordination/watches.ts';
import {
  type Generator,
  concurrentKeys,
  defer,
  flipFlop,
  fromFunction,
  onKey,
  op,
  once,
  repeat,
  reserve,
  sequence,
  sleep,
  stagger,
} from '../../harness/generator/index.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { attempts, byContenders } from './contention.ts';

const CONTENDERS = 4;
/** Mean time between two changes. Many changes come while a client sets its watch, and some long after. */
const CHANGE_GAP_MS = 80;
/** A healthy cluster takes at most this long to set a watch, and to report a change. Both must fit in a timeout. */
const TOLD_WITHIN_MS = 1200;
const RECOVERED_WITHIN_MS = 5000;
const FINAL_KEYS = 8;

const watch = op('watch');
const changes: Generator = fromFunction((index) => ({ f: 'set', value: { data: index } }));

const changeAndWatch: Generator = defer(({ threads }) => {
  const changing = stagger(CHANGE_GAP_MS, changes);
  if (threads.length === 1) return flipFlop(changing, repeat(watch));
  return reserve([[Math.floor(threads.length / 2), changing]], repeat(watch));
});

/** One client sets a watch. When that is certainly done, another client changes the node. */
const watchedChange: Generator = defer(({ threads }) => {
  const change = attempts(op('set', { data: 'last' }));
  if (threads.length === 1) return change;
  return reserve([[1, once(watch)]], sequence(sleep(TOLD_WITHIN_MS), change));
});

export const watches: Workload = {
  name: 'watches',
  summary:
    'watch tree nodes (znodes) that other clients change; ' +
    "a watch must report the first change after the client's read",
  operations: {
    set: '{ key, value: { data } } changes the node; returns { version, zxid }',
    watch:
      '{ key } reads the node and waits for its next change; returns the state read and the change, { ' +
      "seen: { version, zxid }, event: { version, zxid } }; fails with 'no-event' if there is no change",
  },
  generator: (options) => byContenders(options, changeAndWatch, CONTENDERS),
  progressGenerator: () => onKey('progress', attempts(op('set', { data: 'progress' }))),
  finalGenerator: ({ keys }) =>
    sequence(
      sleep(RECOVERED_WITHIN_MS),
      concurrentKeys(2, keys.slice(-FINAL_KEYS), () => watchedChange),
    ),
  checkers: [watchesChecker({ toldWithinMs: TOLD_WITHIN_MS, recoveredWithinMs: RECOVERED_WITHIN_MS })],
};
