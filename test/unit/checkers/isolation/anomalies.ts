/**
 * Known anomalies as small histories, each with the levels that forbid it, and the same history mended. Most are from
 * Adya ("Weak Consistency", 1999) and from Cerone, Bernardi and Gotsman ("A Framework for Transactional Consistency
 * Models with Atomic Visibility", 2015).
 */
import type { Level } from '../../../../checkers/isolation/levels.ts';
import type { History } from '../../../../harness/history/operation.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { history, type Entry } from '../histories.ts';
import { isRead, type Step } from '../../../support/isolation/committed.ts';

export interface Anomaly {
  readonly name: string;
  /** The weakest levels that forbid it. The others that do so are stronger than one of these. */
  readonly forbiddenBy: readonly Level[];
  /** The history, in which one read returns this. */
  readonly history: (result: Json) => History;
  readonly wrong: Json;
  readonly right: Json;
}

type Outcome = 'ok' | 'fail' | 'info';

export const read = (key: string, value: Json): Step => ['r', key, value];
export const write = (key: string, value: Json): Step => ['w', key, value];
export const append = (key: string, element: Json): Step => ['append', key, element];

/** A transaction of a process, with its outcome. */
export const run = (process: number, steps: readonly Step[], outcome: Outcome = 'ok'): Entry[] => {
  const asked = steps.map((step): Step => (isRead(step) ? [step[0], step[1], null] : step));
  return [
    [process, 'invoke', 'txn', asked],
    [process, outcome, 'txn', outcome === 'ok' ? steps : asked],
  ];
};

/** Transactions that all overlap. Each has its own process. */
export function concurrent(...transactions: readonly (readonly Step[])[]): History {
  const entries = transactions.map((steps, process) => run(process, steps));
  return history(...entries.map(([invoke]) => invoke), ...entries.map(([, completion]) => completion));
}

export const inTurn = (...transactions: readonly Entry[][]): History => history(...transactions.flat());

export const ANOMALIES: readonly Anomaly[] = [
  {
    name: 'a dirty write',
    forbiddenBy: ['read-uncommitted'],
    history: (result) =>
      concurrent(
        [append('x', 1), append('y', 1)],
        [append('x', 2), append('y', 2)],
        [read('x', [1, 2]), read('y', result)],
      ),
    wrong: [2, 1],
    right: [1, 2],
  },
  {
    name: 'a read of an aborted write',
    forbiddenBy: ['read-committed'],
    history: (result) => inTurn(run(0, [append('x', 1)], 'fail'), run(1, [read('x', result)])),
    wrong: [1],
    right: [],
  },
  {
    name: 'a read of an intermediate write',
    forbiddenBy: ['read-committed'],
    history: (result) => concurrent([write('x', 1), write('x', 2)], [read('x', result)]),
    wrong: 1,
    right: 2,
  },
  {
    name: 'a read of a value that was never written',
    forbiddenBy: ['read-uncommitted'],
    history: (result) => concurrent([write('x', 1)], [read('x', result)]),
    wrong: 2,
    right: 1,
  },
  {
    name: 'a read of a value that the transaction writes later',
    forbiddenBy: ['read-committed'],
    history: (result) => concurrent([read('x', result), append('x', 1)]),
    wrong: [1],
    right: [],
  },
  {
    name: 'two transactions that see each other',
    forbiddenBy: ['read-committed'],
    history: (result) => concurrent([write('x', 1), read('y', 1)], [write('y', 1), read('x', result)]),
    wrong: 1,
    right: null,
  },
  {
    name: 'a transaction that misses its own write',
    forbiddenBy: ['monotonic-atomic-view'],
    history: (result) => concurrent([write('x', 1), read('x', result)]),
    wrong: null,
    right: 1,
  },
  {
    name: 'a read that misses a transaction which an earlier read saw',
    forbiddenBy: ['monotonic-atomic-view', 'monotonic-view'],
    history: (result) => concurrent([append('x', 1), append('y', 1)], [read('x', [1]), read('y', result)]),
    wrong: [],
    right: [1],
  },
  {
    name: 'read skew',
    forbiddenBy: ['read-atomic', 'consistent-view', 'repeatable-read'],
    history: (result) => concurrent([write('x', 1), write('y', 1)], [read('x', result), read('y', 1)]),
    wrong: null,
    right: 1,
  },
  {
    name: 'a read that cannot be repeated',
    forbiddenBy: ['read-atomic', 'consistent-view', 'repeatable-read'],
    history: (result) => concurrent([append('x', 1)], [read('x', result), read('x', [1])]),
    wrong: [],
    right: [1],
  },
  {
    name: 'a lost update',
    forbiddenBy: ['cursor-stability'],
    history: (result) => concurrent([read('x', null), write('x', 1)], [read('x', result), write('x', 2)]),
    wrong: null,
    right: 1,
  },
  {
    name: 'write skew',
    forbiddenBy: ['repeatable-read', 'update-serializable'],
    history: (result) => concurrent([read('x', null), write('y', 1)], [read('y', result), write('x', 1)]),
    wrong: null,
    right: 1,
  },
  {
    name: 'a long fork',
    forbiddenBy: ['prefix', 'repeatable-read'],
    history: (result) =>
      concurrent(
        [write('x', 1)],
        [write('y', 1)],
        [read('x', 1), read('y', null)],
        [read('x', result), read('y', 1)],
      ),
    wrong: null,
    right: 1,
  },
  {
    name: 'an answer without its question',
    forbiddenBy: ['causal-cerone', 'monotonic-view', 'repeatable-read'],
    history: (result) =>
      concurrent([append('x', 1)], [read('x', [1]), append('y', 1)], [read('y', [1]), read('x', result)]),
    wrong: [],
    right: [1],
  },
  {
    name: 'a reader that sees an update without one that had to come before it',
    forbiddenBy: ['update-serializable', 'repeatable-read'],
    history: (result) =>
      concurrent([read('x', null), write('y', 1)], [write('x', 1)], [read('x', 1), read('y', result)]),
    wrong: null,
    right: 1,
  },
  {
    name: 'a read that misses a transaction whose write the reader replaced',
    forbiddenBy: ['monotonic-view', 'repeatable-read'],
    history: (result) =>
      concurrent([append('x', 1), append('y', 1)], [append('x', 2), read('y', result)], [read('x', [1, 2])]),
    wrong: [],
    right: [1],
  },
  {
    name: 'such a read, if only the reader shows the order of the writes',
    forbiddenBy: ['monotonic-view', 'read-atomic', 'repeatable-read'],
    history: (result) =>
      concurrent(
        [append('x', 1), append('y', 1)],
        [append('x', 2), read('y', result), read('x', [1, 2]), append('x', 3)],
      ),
    wrong: [],
    right: [1],
  },
  {
    name: 'a stale read in a session',
    forbiddenBy: ['causal'],
    history: (result) => inTurn(run(0, [write('x', 1)]), run(0, [read('x', result)])),
    wrong: null,
    right: 1,
  },
  {
    name: 'a stale read in real time',
    forbiddenBy: ['strong-snapshot-isolation'],
    history: (result) => inTurn(run(0, [write('x', 1)]), run(1, [read('x', result)])),
    wrong: null,
    right: 1,
  },
  {
    name: 'writes of a session in the wrong order',
    forbiddenBy: ['strong-session-read-uncommitted'],
    history: (result) =>
      inTurn(run(0, [append('x', 1)]), run(0, [append('x', 2)]), run(1, [read('x', result)])),
    wrong: [2, 1],
    right: [1, 2],
  },
  {
    name: 'writes in the wrong order in real time',
    forbiddenBy: ['strong-read-uncommitted'],
    history: (result) =>
      inTurn(run(0, [append('x', 1)]), run(1, [append('x', 2)]), run(2, [read('x', result)])),
    wrong: [2, 1],
    right: [1, 2],
  },
  {
    name: 'a read of a transaction that had not begun',
    forbiddenBy: ['strong-read-committed'],
    history: (result) => inTurn(run(0, [read('x', result)]), run(1, [write('x', 1)])),
    wrong: 1,
    right: null,
  },
  {
    name: 'half of a transaction with an unknown outcome',
    forbiddenBy: ['read-atomic', 'consistent-view', 'repeatable-read'],
    history: (result) =>
      inTurn(run(0, [write('x', 1), write('y', 1)], 'info'), run(1, [read('x', result), read('y', 1)])),
    wrong: null,
    right: 1,
  },
];
