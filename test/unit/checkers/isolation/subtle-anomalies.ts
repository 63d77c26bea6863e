/**
 * Anomalies that a checker easily gets wrong: with predicate reads, with `init`, with crashed transactions, and with
 * lists that disagree. Elle 0.2.8 misses most of these kinds.
 */
import type { Json } from '../../../../harness/base/json.ts';
import { alone, history, type Entry } from '../histories.ts';
import { append, concurrent, inTurn, read, run, write, type Anomaly } from './anomalies.ts';
import type { Step } from '../../../support/isolation/committed.ts';

const ODD = ['mod', 2, 1];
const search = (predicate: Json, found: Json): Step => ['rp', predicate, found];
const remove = (key: string): Step => ['delete', key, null];

/** Transactions that all overlap, after `init`. */
function after(initial: Json, ...transactions: readonly Entry[][]) {
  const [invocations, completions] = [0, 1].map((end) => transactions.map((entries) => entries[end]));
  return history(...alone(0, 'init', initial), ...invocations, ...completions);
}

export const SUBTLE_ANOMALIES: readonly Anomaly[] = [
  {
    name: 'write skew on a row that a predicate read returned',
    forbiddenBy: ['repeatable-read', 'update-serializable'],
    history: (found) =>
      after({ x: 1, y: 0 }, run(1, [read('y', 0), write('x', 3)]), run(2, [search(ODD, found), remove('y')])),
    wrong: { x: 1 },
    right: { x: 3 },
  },
  {
    name: 'write skew with one phantom',
    forbiddenBy: ['update-serializable'],
    history: (found) =>
      after({ y: 0 }, run(1, [read('y', 0), write('x', 3)]), run(2, [search(ODD, found), remove('y')])),
    wrong: {},
    right: { x: 3 },
  },
  {
    name: 'a phantom between two predicate reads',
    forbiddenBy: ['read-atomic', 'monotonic-view'],
    history: (found) =>
      after(
        {},
        run(1, [write('x', 1), write('y', 3)]),
        run(2, [search(['=', 1], { x: 1 }), search(ODD, found)]),
      ),
    wrong: { x: 1 },
    right: { x: 1, y: 3 },
  },
  {
    name: 'a lost update of a row that predicate reads returned',
    forbiddenBy: ['cursor-stability', 'update-atomic'],
    history: (found) =>
      after(
        { x: 1 },
        run(1, [search(ODD, { x: 1 }), write('x', 3)]),
        run(2, [search(ODD, found), write('x', 5)]),
      ),
    wrong: { x: 1 },
    right: { x: 3 },
  },
  {
    name: 'a predicate read that misses a row of the initial state',
    forbiddenBy: ['read-atomic', 'monotonic-view'],
    history: (found) =>
      after({ x: 1, y: 1 }, run(1, [remove('y')]), run(2, [search(ODD, found), read('y', null)])),
    wrong: {},
    right: { x: 1 },
  },
  {
    name: 'a read that misses a key of the initial state',
    forbiddenBy: ['monotonic-atomic-view', 'monotonic-view'],
    history: (value) =>
      after({ x: 4, y: 4 }, run(1, [write('y', 5)]), run(2, [read('y', 5), read('x', value)])),
    wrong: null,
    right: 4,
  },
  {
    name: 'a predicate read that misses an insertion of its own',
    forbiddenBy: ['monotonic-atomic-view'],
    history: (found) => after({ y: 1 }, run(1, [write('x', 3), search(ODD, found)])),
    wrong: { y: 1 },
    right: { x: 3, y: 1 },
  },
  {
    name: 'a predicate read that sees an aborted deletion',
    forbiddenBy: ['read-committed'],
    history: (found) => after({ x: 1 }, run(1, [remove('x')], 'fail'), run(2, [search(ODD, found)])),
    wrong: {},
    right: { x: 1 },
  },
  {
    name: 'a predicate read that returns a row which does not match',
    forbiddenBy: ['read-committed'],
    history: (found) => after({ x: 1, y: 2 }, run(1, [search(ODD, found)])),
    wrong: { x: 1, y: 2 },
    right: { x: 1 },
  },
  {
    name: 'a part of a crashed transaction, which only a missing row shows',
    forbiddenBy: ['monotonic-atomic-view', 'monotonic-view'],
    history: (value) =>
      after(
        { x: 1 },
        run(1, [write('x', 2), write('y', 4), read('x', null)], 'info'),
        run(2, [search(ODD, {}), read('y', value)]),
      ),
    wrong: null,
    right: 4,
  },
  {
    name: 'a row that is missing although it came back',
    forbiddenBy: ['strong-snapshot-isolation'],
    history: (found) =>
      inTurn(
        run(0, [write('x', 1)]),
        run(1, [remove('x')]),
        run(2, [write('x', 3)]),
        run(3, [search(ODD, found)]),
      ),
    wrong: {},
    right: { x: 3 },
  },
  {
    name: 'lists that disagree on committed elements',
    forbiddenBy: ['read-uncommitted'],
    history: (list) => concurrent([append('x', 1)], [append('x', 2)], [read('x', [1])], [read('x', list)]),
    wrong: [2],
    right: [1, 2],
  },
  {
    name: 'a write cycle beside a longer list of elements that may have been undone',
    forbiddenBy: ['read-committed', 'strong-session-read-uncommitted'],
    history: (list) =>
      inTurn(
        run(0, [append('x', 7), append('x', 8)], 'info'),
        run(1, [read('x', [7, 8])]),
        run(2, [read('x', list), append('x', 1)]),
        run(2, [append('x', 2)]),
      ),
    wrong: [2],
    right: [7, 8],
  },
];
