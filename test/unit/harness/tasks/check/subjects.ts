/** A small valid history for each model, property and checker of `splitbrain check`. */
import { consistencies } from '../../../../../harness/tasks/check/properties.ts';

/** An operation of process 0. `more` has further fields of both its entries. */
export const call = (f, argument, result = argument, more = {}) => ({ f, argument, result, more });
/** The operation whose response gets damaged. */
const marked = (f, result, argument = null) => ({ ...call(f, argument, result), isMarked: true });
export const read = (result) => call('read', null, result);

export const REGISTER = [call('write', 2), call('write', 1), read(1), marked('read', 1), read(1)];
export const COUNTER = [call('add', 3), read(3), marked('read', 3), read(3)];
export const BANK = [
  call('transfer', { from: 0, to: 1, amount: 2 }),
  read([3, 7]),
  marked('read', [3, 7]),
  read([3, 7]),
];
export const set = (f) => [call(f, 1), read([1]), marked('read', [1])];
export const transactions = (write, shown) => {
  const [asked, got] = [[['r', 'x', null]], [['r', 'x', shown]]];
  return [call('txn', [[write, 'x', 1]]), marked('txn', got, asked), call('txn', asked, got)];
};
const container = (put, take) => [call(put, 1), marked(take, 1), call(take, null)];
const PUT = { Type: 'put-operation', Put: { Key: 'x', Value: { Value: '1' } } };
const FOUND = { Count: 1, KVs: [{ Key: 'x', Value: { Value: '1' }, ModRevision: 2 }] };

/** The options, the operations, and an initial value other than the default, if the check takes one. */
export const SUBJECTS = [
  [{ model: 'register' }, REGISTER, '0'],
  [{ model: 'cas-register' }, REGISTER, '0'],
  [{ model: 'kv' }, [call('put', 'a'), marked('get', 'a'), call('get', null, 'a')], '""'],
  [{ model: 'multi-register' }, transactions('w', 1), '{"x":0}'],
  [{ model: 'multi-list' }, transactions('append', [1]), '{"y":[0]}'],
  [{ model: 'fenced-lock' }, [call('acquire', null, 1), call('release', null), marked('acquire', 2)], '0'],
  [{ model: 'fifo-queue' }, container('enqueue', 'dequeue'), '[]'],
  [{ model: 'stack' }, container('push', 'pop'), '[]'],
  [{ model: 'priority-queue' }, container('insert', 'poll'), '[]'],
  [{ model: 'set' }, [...set('add'), read([1])], '[1]'],
  [{ model: 'set' }, [call('add', 1), marked('contains', true, 1), read([1])], '[1]'],
  [{ model: 'counter' }, COUNTER, '0'],
  [{ model: 'add-and-get' }, [call('add', 3), marked('add', 5, 2), read(5)], '0'],
  [{ model: 'list-append' }, [...set('append'), read([1])], '[]'],
  [{ model: 'bank', init: '[5,5]' }, BANK],
  [
    { model: 'znodes' },
    [
      call('create', { name: 'x', data: 1 }, { name: 'x', zxid: 1 }),
      marked('get', { data: 1, version: 0, zxid: 1 }, { name: 'x' }),
      call('children', null, ['x']),
    ],
  ],
  [
    { model: 'etcd', fields: { input: 'value', output: 'value' } },
    [
      call('txn', { Txn: { OperationsOnSuccess: [PUT] } }, { Revision: 2, Txn: { Results: [{}] } }),
      marked('range', { Revision: 2, Range: FOUND }, { Range: { Start: 'x' } }),
    ],
  ],
  ...consistencies.map((consistency) => [{ consistency, model: 'register' }, REGISTER, '0']),
  [{ levels: ['strict-serializable'] }, transactions('w', 1), '0'],
  [{ levels: ['strict-serializable'] }, transactions('append', [1])],
  [{ checker: 'set' }, set('add')],
  [{ checker: 'set-full' }, set('add')],
  [{ checker: 'set-full', maxStalenessNs: 0 }, [...set('add'), read([1])]],
  [{ checker: 'counter' }, COUNTER, '0'],
  [{ checker: 'bank' }, BANK],
  [{ checker: 'causal-reverse' }, set('write')],
  [{ checker: 'subkeys' }, [call('write', 1), marked('read', ['1_1', '1_0'])]],
  [{ checker: 'total-queue' }, container('enqueue', 'dequeue')],
  [{ checker: 'total-queue' }, [call('enqueue', 1), marked('drain', [1])]],
  [{ checker: 'long-fork' }, transactions('w', 1)],
  [{ checker: 'durability' }, REGISTER.slice(0, -1)],
  [{ checker: 'durability', siblings: true }, set('write')],
  [{ checker: 'durability' }, transactions('append', [1]).slice(0, -1)],
  [
    { checker: 'kafka' },
    [
      call('send', 'a', [0, 'a'], { key: 'x' }),
      call('poll', { x: 0 }, { x: [[0, 'a']] }),
      marked('final-poll', { x: [[0, 'a']] }, { x: 0 }),
    ],
  ],
  [{ checker: 'echo' }, [call('echo', 'a'), marked('echo', 'b', 'b')]],
  ...[
    ['broadcast', 'broadcast', [1]],
    ['g-set', 'add', [1]],
    ['g-counter', 'add', 1],
    ['pn-counter', 'add', 1],
  ].map(([checker, f, whole]) => [
    { checker },
    [call(f, 1), marked('final-read', whole, 'n1'), call('final-read', 'n1', whole)],
  ]),
];

export function toEntries(calls) {
  return calls.flatMap(({ f, argument, result, more }) => [
    { process: 0, type: 'invoke', f, value: argument, ...more },
    { process: 0, type: 'ok', f, value: result, ...more },
  ]);
}
